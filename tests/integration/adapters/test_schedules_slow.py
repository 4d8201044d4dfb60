"""The large cases of `tests.stepped.test_schedules`."""

from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.kernel.counterexample import replay
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.protocol import core as mutant_adapter
from model_check.stepped.schedules.writer import core_schedule_text
from tests.support.schedules import played

pytestmark = pytest.mark.slow("adapters")


@pytest.mark.parametrize("bug", recorded_runs())
def test_the_run_of_each_bug_shows_it_as_a_schedule(bug: str) -> None:
    setup = Setup(bounds=MUTANTS[bug].bounds, properties=MUTANTS[bug].violable, mutant=bug)
    text = core_schedule_text(setup, replay(setup.system(), recorded_runs()[bug]))
    result = played(f"option mutant={bug}\n{text}", mutant_adapter.COMMAND)
    assert (bool(result.replay.findings), result.reason) == (True, "")


def test_a_counterexample_with_writes_is_saved_and_played(tmp_path: Path) -> None:
    mutant, path = ["--mutant", "vote-sent-before-it-is-durable"], str(tmp_path / "run.txt")
    assert run(["check", *mutant, "--save-schedule", path]) == 1
    assert run(["schedule", path]) == 1
    assert run(["schedule", path, "--core", "raft_ref:step"]) == 4, "the core holds that vote back"
