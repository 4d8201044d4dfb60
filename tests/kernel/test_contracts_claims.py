"""Wrong claims of a node, about symmetry or for reductions, are detected."""

from collections.abc import Callable, Iterable, Iterator
from typing import cast

import pytest

from model_check.kernel.engine import explorer
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import UNLIMITED, AsymmetryError, UnsoundReductionError
from model_check.kernel.node import Outcome
from spec.property_forms import HistoryProperty, Property, Renaming, Step
from tests.support.engines import both_agree, compiled
from tests.support.toys import Counters, NeverCountsDown, Nondeterministic, Ping, counters

ToyEvent = str | Ping
ToyOutcome = Outcome[int, str, Ping]
ToyStep = Step[int, ToyEvent, str]


# --- renaming ----------------------------------------------------------------------------------


class Pair(Counters):
    """Two counters that are interchangeable, as they claim."""

    def renamings(self) -> Iterable[Renaming]:
        return Renaming.all_of(2)

    def rename[T](self, value: T, renaming: Renaming) -> T:
        if not isinstance(value, Ping):
            return value
        source, destination = renaming.node(value.source), renaming.node(value.destination)
        return cast(T, Ping(source, destination, value.number))


def refused_or_explored_without(node: Counters, complaint: str, *properties: Property) -> None:
    system = counters(node, *properties)
    with pytest.raises(AsymmetryError, match=complaint):
        compiled(system, symmetry=True)
    found = both_agree(system)
    assert found.renamings == 1


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("renamings", "complaint"),
    [
        ([(1, 2), (1, 1)], "is not a bijection"),
        ([(1, 2), (2, 3)], "is not a bijection"),
        ([(1, 2), (2,)], "is not a bijection"),
        ([(1, 2), (2, 1), (2, 1)], "no renaming may be given twice"),
        ([(2, 1), (1, 2)], "the first renaming must be the identity"),
    ],
)
def test_renamings_are_a_group(renamings: list[tuple[int, ...]], complaint: str) -> None:
    class Grouped(Pair):
        def renamings(self) -> Iterable[Renaming]:
            return map(Renaming, renamings)

    refused_or_explored_without(Grouped(), complaint)


def test_a_renaming_of_values_is_a_bijection() -> None:
    class Valued(Pair):
        def renamings(self) -> Iterable[Renaming]:
            return Renaming((1, 2), (("a", "a"),)), Renaming((2, 1), (("a", "b"),))

    refused_or_explored_without(Valued(), "is not a bijection")


class Renamer(Pair):
    """Renames by a function that is wrong."""

    def __init__(self, renamed: Callable[[object, Renaming], object]) -> None:
        super().__init__()
        self.renamed = renamed

    def rename[T](self, value: T, renaming: Renaming) -> T:
        return cast(T, self.renamed(super().rename(value, renaming), renaming))


def _raises(value: object, renaming: Renaming) -> object:
    raise LookupError("no such name")


def _changes_all(value: object, renaming: Renaming) -> object:
    return value + 1 if isinstance(value, int) else value


def _makes_one_ping_of_all(value: object, renaming: Renaming) -> object:
    return Ping(1, 2, 9) if isinstance(value, Ping) else value


def _counts_on(value: object, renaming: Renaming) -> object:
    return value + renaming.nodes[0] - 1 if isinstance(value, int) else value


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("renamed", "complaint"),
    [
        (_raises, "0 cannot be renamed: LookupError: no such name"),
        (_changes_all, "the identity renaming changes a value"),
        (_makes_one_ping_of_all, "the identity renaming changes a value"),
        (_counts_on, "the nodes do not all start in the same state"),
    ],
)
def test_a_wrong_renaming_is_detected(
    renamed: Callable[[object, Renaming], object], complaint: str
) -> None:
    refused_or_explored_without(Renamer(renamed), complaint)


class TwoEvents(Pair):
    """Node 2 has an event that no event of node 1 is renamed to."""

    def events(self, node: int, state: int) -> Iterator[str]:
        if state == 0:
            yield from ("tick", "tock" if node == 1 else "jump")

    def step(self, node: int, state: int, event: ToyEvent) -> ToyOutcome:
        return Outcome(2) if event == "jump" else Outcome(max(state, 1))

    def rename[T](self, value: T, renaming: Renaming) -> T:
        return cast(T, "tick") if value == "tock" else super().rename(value, renaming)


class OnlyOneDoes(Pair):
    """The event of node 1 has no outcomes."""

    def outcomes(self, node: int, state: int, event: ToyEvent) -> tuple[ToyOutcome, ...]:
        return () if node == 1 and event == "tick" else super().outcomes(node, state, event)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("node", "complaint"),
    [
        (TwoEvents(), "cannot be renamed|the events enabled in|the identity renaming changes"),
        (OnlyOneDoes(), "node 1 in 0 does something else on tick if the nodes are renamed to"),
    ],
)
def test_an_asymmetric_event_is_detected(node: Counters, complaint: str) -> None:
    refused_or_explored_without(node, complaint)


class Labels(HistoryProperty[int, ToyEvent, str, tuple[int, str], frozenset[tuple[int, str]]]):
    """Remembers which node put out which label."""

    def initial(self) -> frozenset[tuple[int, str]]:
        return frozenset()

    def fact(self, step: ToyStep) -> tuple[int, str] | None:
        return (step.node, step.outputs[0]) if step.outputs else None

    def remember(
        self, memory: frozenset[tuple[int, str]], fact: tuple[int, str]
    ) -> frozenset[tuple[int, str]]:
        return memory | {fact}

    def violation(self, memory: frozenset[tuple[int, str]]) -> str | None:
        return None

    def rename(
        self, memory: frozenset[tuple[int, str]], renaming: Renaming
    ) -> frozenset[tuple[int, str]]:
        return frozenset((renaming.node(node), said) for node, said in memory)


class NondeterministicPair(Pair, Nondeterministic):
    """Counters with two outcomes that differ only in their label."""

    labels = "one", "other"


class PartialPair(NondeterministicPair):
    """Node 2 only has one of these labels."""

    def outcomes(self, node: int, state: int, event: ToyEvent) -> tuple[ToyOutcome, ...]:
        first, one, other = super().outcomes(node, state, event)
        return first, one, one if node == 2 else other


@pytest.mark.expensive
def test_outcomes_may_differ_only_in_a_fact() -> None:
    found = compiled(counters(NondeterministicPair(limit=1), Labels()), symmetry=True)
    assert found.orbits < found.states
    both_agree(counters(NondeterministicPair(limit=1), Labels()), symmetry=True)
    refused_or_explored_without(PartialPair(limit=1), "a renaming changes how|different", Labels())


# --- reductions --------------------------------------------------------------------------------


class Rounds(Counters):
    """Cycles through ``limit`` states, or leaves them. ``is_known`` says which simulate which."""

    def __init__(self, limit: int, is_known: Callable[[int, int], bool]) -> None:
        super().__init__(count=1, limit=limit)
        self.is_known = is_known

    def events(self, node: int, state: int) -> Iterator[str]:
        if state < self.limit:
            yield from ("turn", "leave")

    def step(self, node: int, state: int, event: ToyEvent) -> ToyOutcome:
        return Outcome(self.limit if event == "leave" else (state + 1) % self.limit)

    def simulates(self, state: int, other: int) -> bool:
        return state == other or (max(state, other) < self.limit and self.is_known(state, other))


class NeverLeaves(NeverCountsDown):
    """No node reaches 3."""

    def violation(self, step: ToyStep) -> str | None:
        return "left" if step.after == 3 else None


def test_states_that_simulate_each_other_hide_no_violation() -> None:
    system = counters(Rounds(3, lambda state, other: True), NeverLeaves())
    assert explorer.explore(system, UNLIMITED, EngineOptions(eager=True)).verdict == "violated"


def test_a_simulation_that_is_not_transitive_is_detected() -> None:
    system = counters(Rounds(3, lambda state, other: state == (other + 1) % 3), NeverLeaves())
    with pytest.raises(UnsoundReductionError, match="the relation simulates must be transitive"):
        explorer.explore(system, UNLIMITED, EngineOptions(eager=True))
    assert compiled(system).verdict == "violated"


def test_a_message_without_outcomes_can_be_dead() -> None:
    class Deaf(Counters):
        def outcomes(self, node: int, state: int, event: ToyEvent) -> tuple[ToyOutcome, ...]:
            return () if isinstance(event, Ping) else super().outcomes(node, state, event)

        def is_dead_message(self, state: int, message: Ping) -> bool:
            return True

    plain = compiled(counters(Deaf()))
    found = explorer.explore(counters(Deaf()), UNLIMITED, EngineOptions(forget=True))
    assert (found.verdict, found.states) == (plain.verdict, 9)
    assert plain.states == 9
