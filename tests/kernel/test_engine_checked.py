"""Details that the compiled explorer must respect, each with a small system that isolates it."""

from collections.abc import Hashable, Iterator
from typing import NamedTuple, cast

import pytest

from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import replay
from model_check.kernel.engine.explorer import explore as explore_compiled
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import UNLIMITED, AsymmetryError, explore
from model_check.kernel.monitor import Memory, PropertyMonitor
from model_check.kernel.network import Network, Once, Replayable
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import System
from spec.property_forms import (
    AtMost,
    GlobalProperty,
    HistoryProperty,
    PairProperty,
    Property,
    Renaming,
    Step,
    StepProperty,
)
from tests.support.engines import assert_replays, summary


class Note(NamedTuple):
    """A message."""

    source: int
    destination: int
    text: str


type Happens = str | Note
type Scripted = System[int, Happens, str, Note, Hashable, Memory]


type Moves = dict[tuple[int, int, str], tuple[int, str]]


class Script(Node[int, Happens, str, Note]):
    """Two nodes whose steps are a table: by node, state and event (or the text of a message), the
    next state and the text of the message to the other node."""

    def __init__(self, moves: Moves) -> None:
        self._moves = moves

    @property
    def count(self) -> int:
        return 2

    def initial(self, node: int) -> int:
        return 0

    def events(self, node: int, state: int) -> Iterator[str]:
        if (node, state, "go") in self._moves:
            yield "go"

    def step(self, node: int, state: int, event: Happens) -> Outcome[int, str, Note]:
        text = event.text if isinstance(event, Note) else event
        after, says = self._moves.get((node, state, text), (state, ""))
        return Outcome(after, (text,), (Note(node, 3 - node, says),) if says else ())

    def arrival(self, message: Note) -> tuple[int, Note]:
        return message.destination, message

    def sender(self, message: Note) -> int:
        return message.source

    def is_restart(self, event: Happens) -> bool:
        return False


class NotBoth(PairProperty[int, int]):
    """Node 1 is never at an even state while node 2 is at an odd one."""

    def view(self, state: int) -> int:
        return state % 2

    def violation(self, node: int, view: int, other: int, other_view: int) -> str | None:
        by_node = {node: view, other: other_view}
        return "not both" if (by_node[1], by_node[2]) == (0, 1) else None


class Never(HistoryProperty[int, Happens, str, int, int]):
    """The event "go" changes nothing at most once."""

    def initial(self) -> int:
        return 0

    def fact(self, step: Step[int, Happens, str]) -> int | None:
        return 1 if step.event == "go" and step.before == step.after else None

    def remember(self, memory: int, fact: int) -> int:
        return min(memory + fact, 2)

    def violation(self, memory: int) -> str | None:
        return "twice" if memory > 1 else None


def scripted(
    node: Script,
    *properties: Property,
    network: object = None,
    limits: tuple[AtMost[Happens], ...] = (),
) -> Scripted:
    monitor: PropertyMonitor[int, Happens, str, Note] = PropertyMonitor(properties, (), limits)
    return System(node, cast("Network[Note, Hashable]", network or Replayable()), monitor)


def assert_both_find(system: Scripted, violated: str) -> None:
    expected, found = explore(system), explore_compiled(system, UNLIMITED, EngineOptions(workers=1))
    assert expected.violation is not None
    assert expected.violation.property == violated
    assert summary(found) == summary(expected)
    assert_replays(system, found)


# --- pairs ---------------------------------------------------------------------------------------


def test_pairs_are_checked_when_a_node_returns_to_an_earlier_view() -> None:
    """Node 2 becomes odd only while node 1 is odd, which then returns to its first view."""
    node = Script({(1, 0, "go"): (1, "come"), (2, 0, "come"): (1, "came"), (1, 1, "came"): (2, "")})
    assert_both_find(scripted(node, NotBoth(), network=Once()), "NotBoth")


def test_pairs_are_checked_when_a_node_gets_a_new_view() -> None:
    assert_both_find(scripted(Script({(2, 0, "go"): (1, "")}), NotBoth()), "NotBoth")


def test_pairs_are_checked_with_lower_and_higher_nodes() -> None:
    """Regardless of which of the two takes the step."""
    node = Script({(1, 0, "go"): (1, "come"), (2, 0, "come"): (1, ""), (1, 1, "go"): (2, "")})
    assert_both_find(scripted(node, NotBoth(), network=Once()), "NotBoth")


class NeverAt(GlobalProperty[int]):
    """The nodes are never in these states at the same time."""

    def __init__(self, *states: int) -> None:
        self._states = states

    def violation(self, states: tuple[int, ...]) -> str | None:
        return f"at {states}" if states == self._states else None


@pytest.mark.parametrize("states", [(1, 0), (2, 0)])
def test_global_properties_are_checked_on_every_state(states: tuple[int, int]) -> None:
    moves: Moves = {(1, 0, "go"): (1, ""), (1, 1, "go"): (2, "")}
    assert_both_find(scripted(Script(moves), NeverAt(*states)), "NeverAt")


# --- eager steps ---------------------------------------------------------------------------------


def test_a_step_that_leaves_a_fact_is_not_eager() -> None:
    """It changes no node, but the memory. To take it alone, without its fact, would hide the
    violation by its second occurrence."""
    system = scripted(Script({(1, 0, "go"): (0, "")}), Never())
    found = explore_compiled(system, UNLIMITED, EngineOptions(workers=1, eager=True))
    assert found.violation is not None
    assert_replays(system, found)
    assert explore(system).violation == found.violation


class NeverGoes(StepProperty[int, Happens, str]):
    """The event "go" never occurs."""

    def violation(self, step: Step[int, Happens, str]) -> str | None:
        return "goes" if step.event == "go" else None


@pytest.mark.parametrize("says", ["", "hello"])
def test_a_step_that_violates_a_property_is_not_eager(says: str) -> None:
    """Even if it changes no node and leaves no fact."""
    system = scripted(Script({(1, 0, "go"): (0, says)}), NeverGoes())
    found = explore_compiled(system, UNLIMITED, EngineOptions(workers=1, eager=True))
    assert found.violation is not None
    assert_replays(system, found)


class TwoEvents(Script):
    """Two events with the same target."""

    def __init__(self, *events: str) -> None:
        super().__init__({(1, 0, event): (1, "") for event in events})
        self._events = events

    def events(self, node: int, state: int) -> Iterator[str]:
        yield from self._events if (node, state) == (1, 0) else ()


@pytest.mark.parametrize("events", [("walk", "go"), ("go", "walk")])
def test_of_two_events_with_the_same_target_one_may_be_a_violation(events: tuple[str, str]) -> None:
    assert_both_find(scripted(TwoEvents(*events), NeverGoes()), "NeverGoes")


# --- symmetry ------------------------------------------------------------------------------------


class Same(Script):
    """Two interchangeable nodes, if the table of steps is symmetric."""

    def renamings(self) -> Iterator[Renaming]:
        return Renaming.all_of(2)

    def rename(self, value: object, renaming: Renaming) -> object:  # type: ignore[override] # of any
        if not isinstance(value, Note):
            return value
        return Note(renaming.node(value.source), renaming.node(value.destination), value.text)


class Went(HistoryProperty[int, Happens, str, int, "frozenset[int]"]):
    """Remembers the nodes at which "go" occurred, and renames them correctly."""

    def initial(self) -> frozenset[int]:
        return frozenset()

    def fact(self, step: Step[int, Happens, str]) -> int | None:
        return step.node if step.event == "go" else None

    def remember(self, memory: frozenset[int], fact: int) -> frozenset[int]:
        return memory | {fact}

    def violation(self, memory: frozenset[int]) -> str | None:
        return None

    def rename(self, memory: frozenset[int], renaming: Renaming) -> frozenset[int]:
        return frozenset(map(renaming.node, memory))


class SecondNeverWent(Went):
    """The event "go" never occurs at node 2 alone: a property that depends on a name."""

    def violation(self, memory: frozenset[int]) -> str | None:
        return "node 2 went" if memory == {2} else None


SAME: Moves = {(1, 0, "go"): (1, ""), (2, 0, "go"): (1, "")}


def test_a_history_property_that_depends_on_names_is_refused() -> None:
    system = scripted(Same(SAME), SecondNeverWent())
    with pytest.raises(AsymmetryError, match="a renaming changes whether the memory"):
        explore_compiled(system, UNLIMITED, EngineOptions(workers=1, symmetry=True))
    assert explore_compiled(system).violation == explore(system).violation is not None


def test_a_history_property_that_renames_its_memory_is_accepted() -> None:
    system = scripted(Same(SAME), Went())
    found = explore_compiled(system, UNLIMITED, EngineOptions(workers=1, symmetry=True))
    assert (found.verdict, found.states) == ("holds", explore(system).states)
    assert found.orbits < found.states


# --- limits --------------------------------------------------------------------------------------


def at_most(name: str, most: int) -> AtMost[Happens]:
    return AtMost(name, most, lambda event: event == name)


FIRST, SECOND = at_most("go", 1), at_most("come", 1)
TWICE: Moves = {(1, 0, "go"): (1, ""), (1, 1, "go"): (2, ""), (1, 2, "go"): (3, "")}


@pytest.mark.parametrize("limits", [(FIRST,), (FIRST, SECOND), (SECOND, FIRST)])
def test_each_limit_is_respected(limits: tuple[AtMost[Happens], ...]) -> None:
    system = scripted(Script(TWICE), limits=limits)
    assert explore(system).states == explore_compiled(system).states == 2
    once: Occur[Happens] = Occur(1, "go")
    run = replay(system, [once, once])
    assert (len(run.moments), run.not_enabled) == (1, once)


def test_an_exceeded_limit_stays_exceeded() -> None:
    """No later event brings a run back within the limit."""
    monitor: PropertyMonitor[int, Happens, str, Note] = PropertyMonitor((), (), (FIRST, SECOND))
    go, come = (True, None), (None, True)
    memory = monitor.initial()
    assert not monitor.exceeds_limit(memory)
    memory = monitor.remember(memory, go)
    assert not monitor.exceeds_limit(memory)
    passed = monitor.remember(memory, go)
    assert monitor.exceeds_limit(passed)
    assert monitor.exceeds_limit(monitor.remember(passed, come))
    assert monitor.exceeds_limit(monitor.remember(passed, go))
    assert monitor.exceeds_limit(monitor.remember(monitor.remember(memory, come), come))
