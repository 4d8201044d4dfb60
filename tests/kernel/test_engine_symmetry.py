"""Symmetry reduction: it saves states, loses none, and is verified."""

from collections.abc import Iterator
from typing import cast

import numpy as np
import pytest

from model_check.kernel.engine.explorer import explore
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.explore import UNLIMITED, AsymmetryError
from model_check.kernel.explore import explore as explore_by_reference
from model_check.kernel.monitor import Memory, PropertyMonitor
from model_check.kernel.network import Replayable
from model_check.kernel.node import Outcome
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from spec.property_forms import HistoryProperty, Milestone, PairProperty, Property, Renaming, Step
from tests.support.engines import by_reference, compiled, orbits
from tests.support.sizes import one_for_each
from tests.support.toys import COUNTED, Counters, NeverAllAtTwo, Ping

SETUPS = [
    Setup(bounds=Bounds(servers=1, max_term=1, max_log=2)),
    Setup(bounds=Bounds(servers=2, values=3, only_timeout=(1,))),
    Setup(bounds=Bounds(servers=3, max_log=0)),
    Setup(bounds=Bounds(servers=4, max_log=0, max_election_timeouts=1, heartbeats=False)),
    Setup(bounds=Bounds(servers=2, max_log=0, restarts=True), network="once"),
    Setup(bounds=Bounds(servers=2), network="fifo", max_in_flight=1),
]


@pytest.mark.expensive
@pytest.mark.parametrize("setup", one_for_each(SETUPS, lambda it: it.network), ids=str)
def test_the_sizes_of_all_orbits_add_up_to_all_states(setup: Setup) -> None:
    plain, symmetric = by_reference(setup.system()), compiled(setup.system(), symmetry=True)
    assert (symmetric.states, symmetric.transitions) == (plain.states, plain.transitions)
    assert symmetric.orbits < plain.states
    assert symmetric.renamings > 1


@pytest.mark.expensive
@pytest.mark.parametrize(
    "setup",
    [
        Setup(bounds=Bounds(servers=3, max_log=0, max_election_timeouts=1)),
        Setup(bounds=Bounds(servers=2, max_log=0), network="once"),
        Setup(bounds=Bounds(servers=2), network="fifo", max_in_flight=1),
    ],
    ids=str,
)
def test_each_orbit_is_stored_once(setup: Setup) -> None:
    assert compiled(setup.system(), symmetry=True).orbits == orbits(setup.system())


# --- wrong claims ------------------------------------------------------------------------------


class Twins(Counters):
    """Two interchangeable counters, each of which pings the other."""

    def renamings(self) -> Iterator[Renaming]:
        return Renaming.all_of(2)

    def rename[T](self, value: T, renaming: Renaming) -> T:
        if isinstance(value, Ping):
            source, destination = renaming.node(value.source), renaming.node(value.destination)
            return cast(T, Ping(source, destination, value.number))
        return value


class OneCountsDouble(Twins):
    """Node 1 has another step function."""

    def step(self, node: int, state: int, event: str | Ping) -> Outcome[int, str, Ping]:
        outcome = super().step(node, state, event)
        return Outcome(2) if node == 1 and event == "tick" else outcome


class OneMayReset(Twins):
    """Node 1 has other events."""

    def events(self, node: int, state: int) -> Iterator[str]:
        yield from super().events(node, state)
        if node == 1:
            yield "reset"


class OneStartsAhead(Twins):
    """Node 1 has another initial state."""

    def initial(self, node: int) -> int:
        return int(node == 1)


class NoGroup(Twins):
    """Renamings that do not begin with the identity."""

    def renamings(self) -> Iterator[Renaming]:
        return reversed(list(super().renamings()))


ToyStep = Step[int, str | Ping, str]


class OnesTicks(HistoryProperty[int, str | Ping, str, int, int]):
    """Remembers a node, but does not rename it."""

    def initial(self) -> int:
        return 0

    def fact(self, step: ToyStep) -> int | None:
        return step.node if step.event == "tick" else None

    def remember(self, memory: int, fact: int) -> int:
        return max(memory, fact)

    def violation(self, memory: int) -> str | None:
        return None


class NeverFarApart(PairProperty[int, int]):
    """No node is five ahead of another."""

    def view(self, state: int) -> int:
        return state

    def violation(self, node: int, view: int, other: int, other_view: int) -> str | None:
        return "far apart" if abs(view - other_view) >= 5 else None


class OneIsNeverBehind(NeverFarApart):
    """Node 1 is never two behind node 2."""

    def violation(self, node: int, view: int, other: int, other_view: int) -> str | None:
        behind = other_view - view if node < other else view - other_view
        return "node 1 is behind" if behind >= 2 else None


ONE_COUNTED = Milestone[int, str | Ping, str](
    "one_counted", "node 1 counted", lambda step: step.node == 1 and step.after > step.before
)

ToySystem = System[int, str | Ping, str, Ping, tuple[Ping, ...], Memory]


def toy(
    node: Counters,
    *properties: Property,
    milestone: Milestone[int, str | Ping, str] = COUNTED,
) -> ToySystem:
    monitor: PropertyMonitor[int, str | Ping, str, Ping] = PropertyMonitor(properties, [milestone])
    return System(node, Replayable(), monitor)


ASYMMETRIC = [
    (toy(OneCountsDouble(count=2)), "node . in . does something else on tick"),
    (toy(OneMayReset(count=2)), "the events enabled in . change under a renaming"),
    (toy(OneStartsAhead(count=2)), "the nodes do not all start in the same state"),
    (toy(NoGroup(count=2)), "the first renaming must be the identity"),
    (toy(Twins(count=2), OnesTicks()), "a renaming changes how|two different images"),
    (toy(Twins(count=2), OneIsNeverBehind()), "a renaming changes how the properties compare"),
    (toy(Twins(count=2), milestone=ONE_COUNTED), "node . in . does something else on"),
    (toy(Twins(count=2), NeverAllAtTwo()), "a global property may depend"),
    (toy(Counters(count=2)), "the system claims no symmetry"),
]


@pytest.mark.expensive
@pytest.mark.parametrize(("system", "complaint"), ASYMMETRIC)
def test_an_asymmetric_system_is_refused_or_explored_without_symmetry(
    system: ToySystem, complaint: str
) -> None:
    with pytest.raises(AsymmetryError, match=complaint):
        explore(system, UNLIMITED, EngineOptions(symmetry=True))
    found, expected = explore(system), explore_by_reference(system)
    assert found.renamings == 1
    assert (found.verdict, found.states, found.transitions, found.depth, found.reached) == (
        expected.verdict,
        expected.states,
        expected.transitions,
        expected.depth,
        expected.reached,
    )
    is_claimed = bool(list(system.node.renamings()))
    assert any(note.startswith("explored without symmetry: ") for note in found.notes) == is_claimed
    is_slow = system.monitor.has_global_properties
    assert any(note.endswith("which is slow") for note in found.notes) == is_slow


@pytest.mark.expensive
def test_a_symmetric_system_is_explored_with_symmetry() -> None:
    system = toy(Twins(count=2, limit=3), NeverFarApart())
    found = explore(system, UNLIMITED, EngineOptions(symmetry=True))
    assert found.states == explore_by_reference(system).states
    assert found.orbits == orbits(system) < found.states


# --- groups ------------------------------------------------------------------------------------


def test_renamings_must_be_closed_under_composition() -> None:
    around = [Renaming((1, 2, 3)), Renaming((2, 3, 1))]
    with pytest.raises(AsymmetryError, match="closed under composition"):
        RenamingGroup(3, around)
    assert len(RenamingGroup(3, [*around, Renaming((3, 1, 2))])) == 3


def test_a_group_without_renamings_is_trivial() -> None:
    group = RenamingGroup(3)
    assert len(group) == 1
    assert group.origins.tolist() == [[0, 1, 2]]


def test_images_are_computed_once_for_each_orbit() -> None:
    group = RenamingGroup(3, Renaming.all_of(3))
    asked: list[int] = []

    def rename(node: int, renaming: int) -> int:
        asked.append(node)
        return group[renaming].node(node)

    images = group.images(rename)
    for node in (1, 2, 3):
        expected = [renaming.node(node) for renaming in group.renamings]
        assert images[node].tolist() == expected
    assert set(asked) == {1}
    with pytest.raises(AsymmetryError, match="two different images"):
        images.enter(np.full(6, 2, np.int32))
    assert images[3].dtype == np.int32
