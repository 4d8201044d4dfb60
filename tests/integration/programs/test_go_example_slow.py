"""As an ordinary program, the Go example passes and repeats, and its planted bugs are found."""

from pathlib import Path

import pytest

from tests.support.edits import edits_in
from tests.support.go_world import EXAMPLE
from tests.support.linux_programs import program_harness, runs_of

pytestmark = pytest.mark.slow("programs")


HERE = Path(__file__).parent
FILES = *(HERE / "go_example").glob("*.*"), HERE / "line_protocol.py", EXAMPLE / "example.go"
BUILD = "CGO_ENABLED=0 go build -o server ."
BUGS = edits_in(HERE.parent / "goroutine_rafts" / "bugs.toml")
FOUND_EARLY = {
    "commits-an-older-term": "COMMIT-CURRENT-TERM",
    "vote-not-stored": "RESTART-VOTE",
    "counts-a-reply-for-the-whole-log": "COMMIT-QUORUM",
    "reads-at-a-deposed-leader": "LinearizableReads",
    "acknowledges-a-replaced-entry": "ClientAnswers",
    "asserts-by-exiting": "Totality",
}


def test_the_example_recovers_and_repeats(tmp_path):
    harness = program_harness(tmp_path / "project", FILES, BUILD)
    for run in runs_of(harness, tmp_path, 45, is_repeated=True):
        assert (run.findings, run.inconclusive_reason) == ([], ""), run.seed
        assert run.world.difference is None


@pytest.mark.parametrize("bug", FOUND_EARLY)
def test_a_classic_bug_is_found(tmp_path, bug):
    harness = program_harness(tmp_path / "project", FILES, BUILD, BUGS[bug])
    found = (finding.rule for run in runs_of(harness, tmp_path, 100) for finding in run.findings)
    assert FOUND_EARLY[bug] in found
