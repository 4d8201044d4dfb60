"""A stateful test does not delete the saved example of another; see also `test_database_slow`."""

import pytest
from hypothesis import Phase, settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import run_state_machine_as_test

import raft_ref
from model_check import step_machine
from tests.stateful.test_machines import forgetful


def test_an_example_is_replayed_after_another_machine_has_passed() -> None:
    database = InMemoryExampleDatabase()

    def run(machine, examples: int, *phases: Phase) -> None:
        chosen = settings(
            machine.TestCase.settings,
            database=database,
            derandomize=False,
            max_examples=examples,
            phases=[Phase.reuse, *phases],
        )
        run_state_machine_as_test(machine, settings=chosen)

    broken, correct = (step_machine(step, servers=3) for step in (forgetful, raft_ref.step))
    with pytest.raises(AssertionError, match="violated"):
        run(broken, 100, Phase.generate)
    run(correct, 2, Phase.generate)
    with pytest.raises(AssertionError, match="violated"):
        run(broken, 1)
