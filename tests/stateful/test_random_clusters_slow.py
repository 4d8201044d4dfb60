"""The large cases of `tests.stateful.test_random_clusters`."""

import pytest
from hypothesis import given, settings
from hypothesis.stateful import run_state_machine_as_test

from tests.stateful.test_random_clusters import (
    ClusterMachine,
    ExtendedClusterMachine,
    LeaderTerm,
    leader_terms,
    play,
)

pytestmark = pytest.mark.slow("rules")


@pytest.mark.parametrize("machine", [ClusterMachine, ExtendedClusterMachine])
def test_many_runs_of_a_state_machine(machine) -> None:
    run_state_machine_as_test(machine, settings=settings(max_examples=400, stateful_step_count=40))


@given(leader_terms(3))
@settings(max_examples=2000)
def test_successive_leaders_of_three_servers(history: list[LeaderTerm]) -> None:
    play(3, history)


@given(leader_terms(5))
@settings(max_examples=200)
def test_successive_leaders_of_five_servers(history: list[LeaderTerm]) -> None:
    play(5, history)
