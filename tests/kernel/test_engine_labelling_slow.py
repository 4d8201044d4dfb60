"""The large cases of `tests.kernel.test_engine_labelling`."""

import pytest
from hypothesis import assume, given, settings

from model_check.kernel.explore import Budget
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from tests.kernel import test_engine_labelling as small
from tests.support.engines import assert_replays, by_reference, compiled, summary
from tests.support.random_systems import (
    MisrenamedNodes,
    RandomSystem,
    SymmetricNodes,
    random_systems,
)

pytestmark = pytest.mark.slow("kernel")


def test_six_servers_have_the_same_figures_without_symmetry() -> None:
    system = Setup(bounds=Bounds(servers=6, max_log=0, max_election_timeouts=1)).system()
    assert summary(compiled(system, symmetry=True)) == summary(compiled(system, symmetry=False))


@given(random_systems(of=SymmetricNodes) | random_systems(of=MisrenamedNodes))
@settings(max_examples=200)
def test_labelling_agrees_with_the_reference(random_system: RandomSystem) -> None:
    system = random_system.system()
    expected = by_reference(system, Budget(max_states=1500))
    assume(expected.stopped_by is None)
    with pytest.MonkeyPatch.context() as monkeypatch:
        small.label_all(monkeypatch)
        found = compiled(system)
    assert summary(found) == summary(expected)
    if found.violation is not None:
        assert_replays(system, found)


LARGER = [
    Setup(bounds=Bounds(servers=4, max_log=0)),
    Setup(bounds=Bounds(restarts=True)),
    Setup(bounds=Bounds(), network="fifo", max_in_flight=1),
    Setup(bounds=Bounds(servers=5, max_log=0, restarts=True)),
]


@pytest.mark.parametrize("setup", LARGER)
def test_labelling_finds_the_same_orbits_as_tables(
    setup: Setup, monkeypatch: pytest.MonkeyPatch
) -> None:
    small.test_labelling_finds_the_same_orbits_as_tables(setup, monkeypatch)


def test_functions_of_seven_nodes_are_counted_up_to_isomorphism() -> None:
    small.test_functions_are_counted_up_to_isomorphism(7, 343)
