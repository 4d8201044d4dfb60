"""A correct program passes under faults with a full state, and with each kind of decoder."""

import pytest

from model_check.world.runs import run_and_check
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = [pytest.mark.slow("programs"), needs_supervisor]


@pytest.mark.parametrize(
    ("changes", "without"),
    [
        (["shows-all"], ""),
        ([], "match_index"),
        (["replies-separately"], ""),
        (["replies-separately"], "match_index"),
    ],
    ids=["full-state", "in-order", "other-connection", "other-connection-without-index"],
)
def test_a_correct_program_passes(tmp_path, changes, without):
    harness = example_harness(tmp_path / "project", "spoils-decoder", *changes)
    options = {"without": without}
    runs = [run_and_check(harness, seed, tmp_path, frozenset(), options) for seed in range(5)]
    for run in runs:
        assert (run.findings, run.inconclusive_reason, run.world.wire_obstacle) == ([], "", "")
    assert any(run.reached["restarts"] for run in runs)
