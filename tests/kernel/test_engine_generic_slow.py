"""The large cases of `tests.kernel.test_engine_generic`."""

from dataclasses import replace

import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st

from model_check.kernel.engine.explorer import explore
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import UNLIMITED
from spec.property_forms import Property
from tests.kernel import test_engine_generic as small
from tests.kernel.test_engine_generic import SMALL_ENOUGH
from tests.support.engines import (
    assert_replays,
    by_reference,
    compiled,
    first_shortest_run,
    named,
    summary,
)
from tests.support.random_systems import (
    NoSuchStep,
    RandomSystem,
    RetiringNodes,
    SymmetricNodes,
    random_systems,
)
from tests.support.toys import NeverAtTen, NeverAtThree

pytestmark = pytest.mark.slow("kernel")


@given(random_systems(), st.integers(1, 3))
@settings(max_examples=150)
def test_both_explorers_agree_on_random_systems(random_system: RandomSystem, workers: int) -> None:
    small.assert_agree(random_system, workers)


@pytest.mark.parametrize("properties", [(), (NeverAtTen(),), (NeverAtThree(),)], ids=named)
@pytest.mark.parametrize("network", small.SELF_NETWORKS)
@pytest.mark.parametrize("nodes", [1, 2, 3])
def test_messages_of_a_node_to_itself(
    nodes: int, network: str, properties: tuple[Property, ...]
) -> None:
    small.test_messages_of_a_node_to_itself(nodes, network, properties)


@given(random_systems(of=SymmetricNodes), st.integers(1, 2))
@settings(max_examples=150)
def test_symmetry_reduction_changes_no_figure(random_system: RandomSystem, workers: int) -> None:
    system = random_system.system()
    expected = by_reference(system, SMALL_ENOUGH)
    assume(expected.verdict != "inconclusive")
    found = compiled(system, workers=workers)
    assert summary(found) == summary(expected)
    assert not found.notes
    assert found.orbits <= found.states
    if found.violation is not None:
        assert_replays(system, found)
        assert found.actions[:-1] == first_shortest_run(system)


@given(random_systems(networks=("replayable",), of=RetiringNodes), st.booleans())
@settings(max_examples=150)
def test_dropping_dead_messages_changes_no_verdict(
    random_system: RandomSystem, eager: bool
) -> None:
    # A limit, or a property of steps, can depend on a step that changes nothing.
    forms = tuple(form for form in random_system.forms if form is not NoSuchStep)
    system = replace(random_system, forms=forms, limits=()).system()
    expected = by_reference(system, SMALL_ENOUGH)
    assume(expected.verdict != "inconclusive")
    found = explore(system, UNLIMITED, EngineOptions(workers=1, eager=eager, forget=True))
    assert not found.notes
    assert found.verdict == expected.verdict
    assert found.states <= expected.states or found.violation is not None
    if found.violation is None:
        assert found.reached.keys() == expected.reached.keys()
    else:
        assert_replays(system, found)


@given(
    random_systems(networks=("replayable",))
    | random_systems(networks=("replayable",), of=SymmetricNodes)
)
@settings(max_examples=150)
def test_eager_steps_change_no_verdict(random_system: RandomSystem) -> None:
    system = random_system.system()
    expected = by_reference(system, SMALL_ENOUGH)
    assume(expected.verdict != "inconclusive")
    found = explore(system, UNLIMITED, EngineOptions(workers=1, eager=True))
    assert found.verdict == expected.verdict
    if found.violation is None:
        assert found.reached.keys() == expected.reached.keys()
    else:
        assert_replays(system, found)
