"""The reference explorer: its figures, its budgets and its counterexamples."""

import doctest
from typing import Any

import pytest

from model_check import kernel
from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.explore import (
    DEADLINE_INTERVAL,
    PROGRESS_INTERVAL,
    Budget,
    Exploration,
    explore,
)
from model_check.kernel.interning import InternedSystem
from model_check.kernel.monitor import Violation
from model_check.kernel.network import Once
from model_check.kernel.node import Outcome
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.setup import NETWORK_NAMES
from model_check.raft.system import RaftNode, RaftSystem, raft_system
from model_check.support.deadline import Deadline
from raft_ref import NodeState, Restart
from tests.support.engines import compiled, summary
from tests.support.sizes import one_for_each
from tests.support.toys import Counters, FewTicks, NeverBothAtTwo, NeverCountsDown, Ping, counters

TINY = Bounds(servers=2, max_term=1, max_log=1, values=1, restarts=True)


def figures(found: Exploration[Any, Any]) -> tuple[object, ...]:
    return found.verdict, found.states, found.transitions, found.depth, found.reached


def test_the_example_in_the_docstring_of_the_kernel() -> None:
    result = doctest.testmod(kernel)
    assert result.attempted > 0
    assert result.failed == 0


def test_one_counter_has_a_state_for_each_number() -> None:
    found = explore(counters(Counters(count=1, limit=5)))
    assert figures(found) == ("holds", 6, 5, 5, {"counted": 1})
    assert found.frontier == 0


def test_an_action_that_changes_nothing_is_a_transition() -> None:
    found = explore(counters(Counters(count=1, limit=1, resets=True)))
    # At 0: tick, reset (nothing changes). At 1: reset.
    assert figures(found) == ("holds", 2, 3, 1, {"counted": 1})


def test_the_memory_of_a_property_is_part_of_the_state() -> None:
    node = Counters(count=1, limit=1, resets=True)
    found = explore(counters(node, FewTicks()))
    # A third tick breaks the property: tick, reset, tick, reset, tick.
    assert found.violation == Violation("FewTicks", "3 ticks")
    assert found.depth == 5
    # 0 and 1, each after no, one or two ticks, except 1 after no tick.
    assert found.states == 5


def test_two_counters_that_ping_each_other() -> None:
    # By hand: neither has counted (2 transitions); one has (2 each); both have, because one pinged
    # the other (1 each) or each ticked (2). A ping, once sent, may arrive again and again.
    found = explore(counters(Counters(count=2, limit=1)))
    assert figures(found) == ("holds", 6, 10, 2, {"counted": 1})


@pytest.mark.parametrize(
    ("node", "violation", "actions"),
    [
        (
            counters(Counters(count=1, resets=True), NeverCountsDown()),
            Violation("NeverCountsDown", "node 1 went from 1 to 0"),
            [Occur(1, "tick"), Occur(1, "reset")],
        ),
        (
            counters(Counters(count=1, broken_at=1)),
            Violation("Totality", "RuntimeError: cannot count beyond 1"),
            [Occur(1, "tick"), Occur(1, "tick")],
        ),
        (
            counters(Counters(count=2, limit=2), NeverBothAtTwo()),
            Violation("NeverBothAtTwo", "nodes 2 and 1 are at 2"),
            [
                Occur(1, "tick"),
                Occur(1, "tick"),
                Occur(2, "tick"),
                Occur(2, "tick"),
            ],
        ),
    ],
)
def test_a_counterexample_is_shortest(node: Any, violation: Violation, actions: object) -> None:
    found = explore(node)
    assert (found.verdict, found.violation) == ("violated", violation)
    assert found.actions == actions
    assert found.depth == len(found.actions)


@pytest.mark.parametrize(("receiver", "exists"), [(0, False), (1, True), (2, True), (3, False)])
def test_a_message_to_a_node_that_does_not_exist_violates_totality(
    receiver: int, exists: bool
) -> None:
    class Addressing(Counters):
        def step(self, node: int, state: int, event: str | Ping) -> Outcome[int, str, Ping]:
            return Outcome(1, (), (Ping(node, receiver, 1),))

    complaint = f"ValueError: node 1 sent a message to node {receiver}, which does not exist"
    found = explore(counters(Addressing(count=2, limit=1)))
    assert found.violation == (None if exists else Violation("Totality", complaint))


def test_a_violation_of_the_initial_state_needs_no_action() -> None:
    class AtTwo(Counters):
        def initial(self, node: int) -> int:
            return 2

    found = explore(counters(AtTwo(), NeverBothAtTwo()))
    assert (found.verdict, found.depth, found.actions) == ("violated", 0, [])


def test_the_network_once_delivers_a_message_once() -> None:
    found = explore(counters(Counters(count=2, limit=9), FewTicks(), network=Once[Ping]()))
    assert found.violation == Violation("FewTicks", "3 ticks")


def test_a_budget_of_exactly_all_states_suffices() -> None:
    system = counters(Counters(count=1, limit=5))
    assert explore(system, Budget(max_states=6)).verdict == "holds"
    found = explore(system, Budget(max_states=5))
    assert (found.verdict, found.states) == ("inconclusive", 5)
    assert found.stopped_by == "the budget of 5 states"
    assert found.frontier > 0


def test_a_budget_of_seconds_ends_the_exploration() -> None:
    system = InternedSystem(Setup(bounds=Bounds()).system())
    found = explore(system, Budget(deadline=Deadline(1e-6)))
    assert (found.verdict, found.stopped_by) == ("inconclusive", "the budget of 1e-06 seconds")
    assert found.transitions == DEADLINE_INTERVAL


def test_a_budget_of_memory_ends_the_exploration() -> None:
    found = explore(InternedSystem(Setup(bounds=Bounds()).system()), Budget(max_memory=2**20))
    assert (found.verdict, found.transitions) == ("inconclusive", PROGRESS_INTERVAL)
    assert found.stopped_by == "the budget of 0.000977 GiB of memory"


def test_an_interrupt_ends_the_exploration_with_a_report() -> None:
    def interrupt(found: object) -> None:
        raise KeyboardInterrupt

    system = InternedSystem(Setup(bounds=Bounds()).system())
    found = explore(system, on_progress=interrupt)
    assert (found.verdict, found.stopped_by) == ("inconclusive", "an interrupt")
    assert found.transitions == PROGRESS_INTERVAL
    assert found.states > 1


@pytest.mark.expensive
def test_progress_reports_the_figures_so_far() -> None:
    seen: list[tuple[int, int]] = []
    system = InternedSystem(Setup(bounds=Bounds(max_log=0, restarts=True)).system())
    found = explore(system, on_progress=lambda found: seen.append((found.states, found.frontier)))
    assert len(seen) == found.transitions // PROGRESS_INTERVAL > 0
    assert all(0 < frontier < states <= found.states for states, frontier in seen)


# --- Raft ------------------------------------------------------------------------------------

CONFIGURATIONS = [
    Setup(bounds=bounds, network=network, max_in_flight=1)
    for network in NETWORK_NAMES
    for bounds in (
        Bounds(servers=1, max_term=3, max_log=2, restarts=True),
        Bounds(servers=2, max_log=0, restarts=True),
        Bounds(servers=2, values=1),
    )
]


@pytest.mark.expensive
@pytest.mark.parametrize(
    "setup",
    one_for_each(CONFIGURATIONS, lambda it: it.network),
    ids=lambda s: f"{s.network}-{s.bounds}",
)
def test_interning_changes_no_figure(setup: Setup) -> None:
    plain, interned = explore(setup.system()), explore(InternedSystem(setup.system()))
    assert figures(plain) == figures(interned)
    assert plain.verdict == "holds"


def known(setup: Setup) -> tuple[int, int, int]:
    found = explore(InternedSystem(setup.system()))
    assert found.verdict == "holds"
    return found.states, found.transitions, found.depth


@pytest.mark.expensive
def test_one_term_and_one_entry_without_restarts() -> None:
    """An independent explorer of the same system counted these states."""
    setup = Setup(bounds=Bounds(values=1))
    assert summary(compiled(setup.system()))[:4] == ("holds", 20_369, 322_311, 18)


def test_every_successor_can_be_taken() -> None:
    """`System.take` agrees with `System.successors`, also on the loss of messages."""
    setup = Setup(bounds=TINY, network="fifo", max_in_flight=1)
    system: RaftSystem = setup.system()
    state = system.initial()
    for _ in range(6):
        successors = list(system.successors(state))
        for action, after, violation, reached in successors:
            assert system.take(state, action) == (after, violation, reached)
        state = successors[-1][1]


def test_an_action_that_is_not_enabled_cannot_be_taken() -> None:
    system = counters(Counters(count=2, limit=0))
    assert system.take(system.initial(), Occur(1, "tick")) is None
    assert system.take(system.initial(), Deliver(Ping(1, 2, 1))) is None


def test_restarts_are_enabled_unless_excluded() -> None:
    for restarts in (True, False):
        node = raft_system(RaftNode(Bounds(restarts=restarts)), Once()).node
        assert (Restart() in list(node.events(1, NodeState()))) == restarts
