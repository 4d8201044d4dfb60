"""The messages that a program's adapter decodes are judged by the rules of the wire."""

import pytest

from model_check.world.runs import RefusedSettings, RunManner, run_and_check
from raft_ref.support import landlock
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = needs_supervisor

CALM = RunManner(is_calm=True)
ANNOUNCES_ALL = "example.py", "dumps(own[-1])", 'dumps(own[-1] | {"commit": len(raft.log)})'
"""A leader tells its followers that its whole log is committed."""


def test_a_correct_program_passes(tmp_path):
    harness = example_harness(tmp_path / "project", "replies-separately")
    run = run_and_check(harness, 0, tmp_path, frozenset(), {}, CALM)
    assert (run.findings, run.inconclusive_reason, run.world.wire_obstacle) == ([], "", "")


def test_only_the_messages_show_a_bug_that_has_harmed_no_client(tmp_path):
    bug = ANNOUNCES_ALL, "replies-separately"
    harness = example_harness(tmp_path / "a", *bug, "undecoded")
    blind = run_and_check(harness, 0, tmp_path, frozenset(), {}, CALM)
    assert not blind.findings
    assert blind.world.wire_obstacle.endswith("define Program.decode_messages")
    harness = example_harness(tmp_path / "b", *bug)
    findings = run_and_check(harness, 0, tmp_path, frozenset(), {}, CALM).findings
    assert [it.rule for it in findings] == ["COMMIT-QUORUM"]


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"before": "1 / 0"}, r"ZeroDivisionError: .* \(line \d+ of adapter.py\)"),
        ({"without": "last_log_term"}, r"without last_log_term: .* \(line \d+ of adapter.py\)"),
        ({"before": "__import__('os')._exit(1)"}, "its decoder does not answer"),
    ],
)
def test_an_error_of_the_decoder_is_a_mistake_of_the_adapter(tmp_path, options, problem):
    harness = example_harness(tmp_path / "project", "spoils-decoder")
    with pytest.raises(RefusedSettings, match=problem):
        run_and_check(harness, 0, tmp_path, frozenset(), options, CALM)


@pytest.mark.skipif(not landlock.version(), reason="needs Landlock")
def test_the_decoder_cannot_change_the_users_files(tmp_path):
    harness = example_harness(tmp_path / "project", "spoils-decoder")
    (work := tmp_path / "runs").mkdir()
    with pytest.raises(RefusedSettings, match="PermissionError"):
        run_and_check(harness, 0, work, frozenset(), {"before": "open('log', 'w')"}, CALM)
    assert not (tmp_path / "project/log").exists()
