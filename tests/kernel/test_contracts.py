"""Systems that break a contract are refused; unusual but valid ones are explored correctly."""

from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import count, permutations
from typing import Any, cast

import pytest
from hypothesis import assume, given, settings

from model_check.cli.main import run
from model_check.kernel.contracts import ContractError, sample
from model_check.kernel.engine import search
from model_check.kernel.explore import Budget, explore
from model_check.kernel.monitor import TOTALITY, Memory, PropertyMonitor, Violation
from model_check.kernel.network import Fifo, Network, Once, Replayable
from model_check.kernel.node import Outcome
from model_check.kernel.system import System
from raft_ref import Follower
from raft_ref import node as core
from spec.property_forms import AtMost, PairProperty, Property, Step
from tests.support.engines import both_agree, both_refuse, by_reference, compiled, named, summary
from tests.support.random_systems import ImpureNodes, RandomSystem, random_systems
from tests.support.toys import (
    Counters,
    FewTicks,
    NeverAllAtTwo,
    NeverCountsDown,
    Nondeterministic,
    Ping,
    counters,
)

ToyEvent = str | Ping
ToyOutcome = Outcome[int, str, Ping]
ToyStep = Step[int, ToyEvent, str]
ToySystem = System[int, ToyEvent, str, Ping, tuple[Ping, ...], Memory]

SMALL_ENOUGH = Budget(max_states=1500)


# --- nodes: how many, and what happens to them -------------------------------------------------


@pytest.mark.parametrize("nodes", [0, -1])
def test_there_is_at_least_one_node(nodes: int) -> None:
    with pytest.raises(ContractError, match=f"a system must have at least one node, not {nodes}"):
        counters(Counters(count=nodes))


def test_too_many_nodes_are_refused() -> None:
    with pytest.raises(ContractError, match="at most 255 nodes, not 256"):
        compiled(counters(Counters(count=256, limit=0)))


class Repetitive(Counters):
    """Gives every event twice."""

    def events(self, node: int, state: int) -> Iterator[str]:
        yield from (*super().events(node, state), *super().events(node, state))


def test_duplicate_events_count_once() -> None:
    found = both_agree(counters(Repetitive()))
    assert summary(found) == summary(compiled(counters(Counters())))


@pytest.mark.expensive
def test_equal_outcomes_are_separate_transitions() -> None:
    plain = both_agree(counters(Counters()))
    found = both_agree(counters(Nondeterministic()))
    assert (found.states, found.transitions) == (plain.states, 3 * plain.transitions)


class Idle(Counters):
    """Counters whose odd nodes have no outcomes."""

    def outcomes(self, node: int, state: int, event: ToyEvent) -> tuple[ToyOutcome, ...]:
        return () if node % 2 else super().outcomes(node, state, event)


def test_an_event_without_outcomes_is_not_enabled() -> None:
    assert both_agree(counters(Idle())).transitions > 0


class ResetByPing(Counters):
    """Counters whose connections break when a ping arrives."""

    def is_restart(self, event: ToyEvent) -> bool:
        return isinstance(event, Ping)


@pytest.mark.expensive
@pytest.mark.parametrize("nodes", [2, 3])
def test_a_delivery_can_be_a_restart(nodes: int) -> None:
    network = cast("Network[Ping, tuple[Ping, ...]]", Fifo(capacity=2))
    both_agree(counters(ResetByPing(nodes, limit=5 - nodes), network=network))


class Broadcasters(Counters):
    """Node 1 sends a ping to every node, itself included."""

    def step(self, node: int, state: int, event: ToyEvent) -> ToyOutcome:
        everyone = range(1, self.count + 1)
        pings = tuple(Ping(node, to, state) for to in everyone) if event == "tick" else ()
        return Outcome(state + 1 if event == "tick" else state, (), pings)

    def events(self, node: int, state: int) -> Iterator[str]:
        if node == 1 and state == 0:
            yield "tick"


@pytest.mark.expensive
def test_every_link_can_have_a_loss() -> None:
    network = cast("Network[Ping, tuple[Ping, ...]]", Fifo(capacity=1))
    both_agree(counters(Broadcasters(count=9), network=network))


def test_too_many_actions_in_one_state_are_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "ROOM", 2)
    with pytest.raises(ContractError, match="more than 2 actions are possible in one state"):
        compiled(counters(Counters(count=3)))
    assert compiled(counters(Counters(count=1, limit=1, resets=True))).verdict == "holds"


# --- nodes: values ---------------------------------------------------------------------------


class InOneList(list[int]):
    """A list that is hashable, although it can be changed."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(tuple(self))


class Wrong(Counters):
    """Counters whose ticks have an invalid outcome."""

    def __init__(self, outcome: Callable[[Any], Any]) -> None:
        super().__init__()
        self.outcome = outcome

    def initial(self, node: int) -> int:
        return cast(int, InOneList())

    def events(self, node: int, state: int) -> Iterator[str]:
        if not state:
            yield "tick"

    def step(self, node: int, state: int, event: ToyEvent) -> ToyOutcome:
        return cast(ToyOutcome, self.outcome(state))


def _changed_in_place(state: object) -> ToyOutcome:
    cast("list[int]", state).append(1)
    return Outcome(cast(int, state))


def _unhashable_state(state: object) -> ToyOutcome:
    return Outcome(cast(int, [1]))


def _unhashable_output(state: int) -> ToyOutcome:
    return Outcome(state, (cast(str, []),))


def _messages_not_a_tuple(state: int) -> ToyOutcome:
    return Outcome(state, (), cast("tuple[Ping, ...]", iter(())))


@pytest.mark.parametrize(
    ("outcome", "complaint"),
    [
        (_unhashable_state, "the outcome of node 1 in .* on tick: unhashable type"),
        (_unhashable_output, "the outcome of node 1 in .* on tick: unhashable type"),
        (_messages_not_a_tuple, "node 1 in .* on tick: the messages of an outcome must be a tuple"),
        (_changed_in_place, "node 1 in .* on tick: the step changes its arguments in place"),
    ],
)
def test_mutable_values_are_refused(outcome: Callable[[Any], Any], complaint: str) -> None:
    both_refuse(lambda: counters(Wrong(outcome)), complaint)


class Starts(Counters):
    """A counter that has another initial state each time."""

    def __init__(self, states: Iterable[object]) -> None:
        super().__init__(count=1)
        self.states = iter(states)

    def initial(self, node: int) -> int:
        return cast(int, next(self.states))


@pytest.mark.parametrize(
    ("states", "complaint"),
    [
        (([] for _ in count()), "the initial state: unhashable type"),
        (count(), "the initial state is not the same when it is computed again"),
    ],
)
def test_an_unusable_initial_state_is_refused(states: Iterator[object], complaint: str) -> None:
    both_refuse(lambda: counters(Starts(states)), complaint)


class WrongSender(Counters):
    """Counters that send pings in the name of the next node."""

    def sender(self, message: Ping) -> int:
        return message.destination


def test_a_message_in_another_nodes_name_violates_totality() -> None:
    found = both_agree(counters(WrongSender()))
    assert found.violation is not None
    assert found.violation.property == TOTALITY


# --- nodes: purity -----------------------------------------------------------------------------


class Clock(Counters):
    """Counters that depend on a clock from the state ``since`` on."""

    def __init__(self, since: int, limit: int = 3, *, in_events: bool = False) -> None:
        super().__init__(limit=limit)
        self.since = since
        self.in_events = in_events
        self.clock = count()

    def step(self, node: int, state: int, event: ToyEvent) -> ToyOutcome:
        if state < self.since or self.in_events:
            return super().step(node, state, event)
        return Outcome((state + next(self.clock)) % (self.limit + 1))

    def events(self, node: int, state: int) -> Iterator[str]:
        if state < self.since or not self.in_events or next(self.clock) % 3:
            yield from super().events(node, state)


@pytest.mark.expensive
@pytest.mark.parametrize(("since", "in_events"), [(0, False), (2, False), (2, True)])
@pytest.mark.parametrize("properties", [(), (NeverCountsDown(),)], ids=named)
def test_an_impure_step_is_refused(
    since: int, properties: tuple[Property, ...], in_events: bool
) -> None:
    both_refuse(
        lambda: counters(Clock(since, in_events=in_events), *properties),
        "does something else on .* repeated|something else is possible .* again",
    )


@pytest.mark.expensive
@given(random_systems(of=ImpureNodes))
@settings(max_examples=12)
def test_impurity_is_detected_or_harmless(random_system: RandomSystem) -> None:
    node = replace(cast(ImpureNodes, random_system.node), levels=min(random_system.node.levels, 3))

    def system(is_impure: bool) -> Any:
        return replace(
            random_system, node=replace(node, is_impure=is_impure, asked=type(node.asked)())
        ).system()

    expected = by_reference(system(is_impure=False), SMALL_ENOUGH)
    assume(expected.verdict != "inconclusive")
    for find in (by_reference, compiled):
        try:
            found = find(system(is_impure=True))
        except ContractError as error:
            assert "something else" in str(error)  # noqa: PT017
        else:
            assert summary(found) == summary(expected)


def test_a_sample_is_evenly_spaced() -> None:
    assert sample(range(5), 5) == [4, 3, 2, 1, 0]
    assert sample(range(101), 3) == [100, 50, 0]


def test_an_impure_core_is_reported_in_one_line(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    plain, clock = core.step, count()

    def step(*arguments: Any) -> Any:
        transition = plain(*arguments)
        role = replace(transition.state.role) if next(clock) % 2 else Follower()
        return replace(transition, state=replace(transition.state, role=role))

    monkeypatch.setattr(core, "step", step)
    assert run(["check", "--max-term=1", "--servers", "2", "--no-symmetry"]) == 2
    captured = capsys.readouterr()
    assert captured.out == ""
    assert "cannot be explored: node" in captured.err
    assert len(captured.err.splitlines()) == 1


# --- properties --------------------------------------------------------------------------------


class FirstIsNotBehind(PairProperty[int, int]):
    """The node given first is never two behind the other, so the order of arguments matters."""

    def view(self, state: int) -> int:
        return state

    def violation(self, node: int, view: int, other: int, other_view: int) -> str | None:
        return "behind" if other_view - view >= 2 else None


def test_pairs_are_checked_in_both_orders() -> None:
    assert both_agree(counters(Counters(limit=3), FirstIsNotBehind())).depth == 2


class NeverReachesTwo(NeverCountsDown):
    """No node reaches 2."""

    def violation(self, step: ToyStep) -> str | None:
        return "at 2" if step.after == 2 else None


@pytest.mark.parametrize("order", [*permutations([NeverAllAtTwo(), NeverReachesTwo()])], ids=named)
def test_of_several_violations_the_first_property_is_reported(
    order: tuple[Property, ...],
) -> None:
    found = both_agree(counters(Counters(count=1), *order))
    assert found.violation is not None
    assert found.violation.property == order[0].name


def test_two_properties_with_the_same_name_are_refused() -> None:
    with pytest.raises(ValueError, match="two properties have the same name, FewTicks"):
        PropertyMonitor([FewTicks(), FewTicks()])

    class Totality(NeverCountsDown):
        """Has the name of the property that every system has."""

    with pytest.raises(ValueError, match="two properties have the same name, Totality"):
        PropertyMonitor([Totality()])


class InconsistentMonitor(PropertyMonitor[int, ToyEvent, str, Ping]):
    """A monitor that breaks its contract."""

    def __init__(self, rank: int | None = None, *, is_unlimited: bool = False) -> None:
        super().__init__([NeverReachesTwo()], limits=[AtMost("ticks", 1, lambda e: e == "tick")])
        self._rank = rank
        self._is_unlimited = is_unlimited

    def rank(self, violation: Violation) -> int:
        return super().rank(violation) if self._rank is None else self._rank

    def is_limited(self, fact: Hashable) -> bool:
        return not self._is_unlimited and super().is_limited(fact)


def monitored(monitor: InconsistentMonitor) -> ToySystem:
    return System(Counters(), Replayable[Ping](), monitor)


@pytest.mark.parametrize(
    ("monitor", "complaint"),
    [
        (InconsistentMonitor(-1), "NeverReachesTwo.* has rank -1, which is not from 0"),
        (InconsistentMonitor(1 << 20), "NeverReachesTwo.* has rank 1048576, which is not from 0"),
        (InconsistentMonitor(is_unlimited=True), "is_limited is false of"),
    ],
)
def test_an_inconsistent_monitor_is_refused(monitor: InconsistentMonitor, complaint: str) -> None:
    with pytest.raises(ContractError, match=complaint):
        compiled(monitored(monitor))
    assert compiled(monitored(InconsistentMonitor())).verdict == "violated"


# --- networks ----------------------------------------------------------------------------------


class SaysItKeeps(Once[Ping]):
    """A network that wrongly claims to keep what it delivers."""

    keeps_delivered = True


def test_a_wrong_keeps_delivered_is_refused() -> None:
    with pytest.raises(ContractError, match="SaysItKeeps says that it keeps what it delivers, but"):
        compiled(counters(Counters(), network=SaysItKeeps()))


class SaysItKeepsNoOrder(Fifo[Ping]):
    """A network that wrongly claims to keep no order."""

    keeps_order = False


class Twice(Counters):
    """Sends two pings at a time."""

    def step(self, node: int, state: int, event: ToyEvent) -> ToyOutcome:
        to = node % self.count + 1
        return Outcome(state + 1, (), (Ping(node, to, state), Ping(node, to, state + 1)))


def test_a_wrong_keeps_order_is_refused() -> None:
    network = cast("Network[Ping, tuple[Ping, ...]]", SaysItKeepsNoOrder())
    with pytest.raises(ContractError, match="SaysItKeepsNoOrder says that it keeps no order, but"):
        compiled(counters(Twice(), network=network))


class CanKeep(Replayable[Ping]):
    """A network that keeps what it delivers, but does not say so."""

    keeps_delivered = False


def test_a_network_may_keep_what_it_delivers_without_saying_so() -> None:
    both_agree(counters(Counters(), network=CanKeep()))


@dataclass(frozen=True, slots=True)
class Sealed(Ping):
    """A ping whose repr lacks its number."""

    def __repr__(self) -> str:
        return f"Sealed({self.source}, {self.destination})"


class Sealing(Counters):
    """Counters that send such pings."""

    def step(self, node: int, state: int, event: ToyEvent) -> ToyOutcome:
        outcome = super().step(node, state, event)
        sealed = (Sealed(each.source, each.destination, each.number) for each in outcome.messages)
        return replace(outcome, messages=tuple(sealed))


@pytest.mark.expensive
def test_messages_with_the_same_repr() -> None:
    with pytest.raises(ContractError, match=r"two different messages have the same repr, Sealed"):
        explore(counters(Sealing(limit=3)))
    system = counters(Sealing(limit=3))
    assert summary(compiled(system)) == summary(by_reference(system))
    assert compiled(system).states == compiled(counters(Counters(limit=3))).states


def test_the_capacity_of_a_link_is_at_least_1() -> None:
    with pytest.raises(ValueError, match="the capacity of a link must be at least 1, not 0"):
        Fifo[Ping](capacity=0)
