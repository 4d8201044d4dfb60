"""The closed system: a node, a network and a monitor, and the transitions between global states.

The environment causes an event at a node, or the network delivers or loses a message: each such
choice is an *action*. An action causes one atomic step of at most one node. An event with several
outcomes gives one action for each, so an action determines the next state.
"""

from collections.abc import Callable, Collection, Hashable, Iterator
from typing import NamedTuple

from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.kernel.contracts import (
    REPEATED_CALLS,
    ContractError,
    attempt,
    impure_system,
    require_hashable,
    sample,
)
from model_check.kernel.monitor import Monitor, Violation
from model_check.kernel.network import Addressed, Network
from model_check.kernel.node import Node, Outcome
from spec.property_forms import NodeNumber


class State[S: Hashable, Q: Hashable, H: Hashable](NamedTuple):
    """A global state."""

    nodes: tuple[S, ...]
    """The local state of node ``i`` is at ``i - 1``."""
    in_flight: tuple[Q, ...]
    """The messages that node ``i`` has in flight are at ``i - 1``."""
    memory: H
    """The memory of the monitor."""


class LocalStep[S: Hashable, M: Hashable](NamedTuple):
    """The part of a transition that depends on one node's state and the event alone."""

    state: S
    messages: tuple[Addressed[M], ...]
    is_restart: bool
    fact: Hashable | None
    violation: Violation | None
    reached: tuple[str, ...]


type StepTarget[S: Hashable, Q: Hashable, H: Hashable] = tuple[
    State[S, Q, H], Violation | None, tuple[str, ...]
]
"""The state that a transition leads to, the violation it causes, and the milestones it reaches."""

type Successor[E: Hashable, M: Hashable, S: Hashable, Q: Hashable, H: Hashable] = tuple[
    Action[E, M], State[S, Q, H], Violation | None, tuple[str, ...]
]
"""An action, followed by its `StepTarget`."""


class System[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """A node, a network and a monitor, which must keep the contracts in
    `model_check.kernel.contracts`.

    Raises:
        ContractError: if there are no nodes.
    """

    def __init__(
        self,
        node: Node[S, E, O, M],
        network: Network[M, Q],
        monitor: Monitor[S, E, O, M, H],
        start: State[S, Q, H] | None = None,
    ) -> None:
        """``start`` is the initial state, by default the one that the parts have: all nodes in
        their initial state, and no messages in flight."""
        if node.count < 1:
            raise ContractError(f"a system must have at least one node, not {node.count}")
        self.node = node
        self.network = network
        self.monitor = monitor
        self.start = start

    def initial(self) -> State[S, Q, H]:
        """The initial state."""
        if self.start is not None:
            return self.start
        count = self.node.count
        nodes = tuple(self.node.initial(number) for number in range(1, count + 1))
        return State(nodes, (self.network.empty(),) * count, self.monitor.initial())

    def check_initial(self) -> None:
        """Check that there is exactly one initial state.

        Raises:
            ContractError: if it is not hashable, or differs between two calls.
        """
        initial = self.initial()
        require_hashable(initial, "the initial state")
        if self.initial() != initial:
            raise ContractError("the initial state is not the same when it is computed again")

    def initial_violation(self) -> Violation | None:
        """The violation by the initial state, if any.

        Raises:
            ContractError: as `check_initial` does.
        """
        self.check_initial()
        nodes, _, memory = self.initial()
        violation = self._first(
            self.monitor.check_history(memory), self.monitor.check_global(nodes)
        )
        for node in range(1, len(nodes) + 1):
            violation = self._first(violation, self._check_pairs(nodes, node))
        return violation

    def successors(self, state: State[S, Q, H]) -> Iterator[Successor[E, M, S, Q, H]]:
        """Every action enabled in ``state``, in a fixed order, with its target."""
        nodes, in_flight, memory = state
        for node, before in enumerate(nodes, start=1):
            for event in dict.fromkeys(self.node.events(node, before)):
                for choice, target in self._targets(state, node, event, in_flight):
                    yield Occur(node, event, choice), *target
        for sender, own in enumerate(in_flight, start=1):
            for deliver, rest in self.network.deliveries(own):
                node, event = self.node.arrival(deliver.message)
                remaining = in_flight if rest == own else _replaced(in_flight, sender, rest)
                for choice, target in self._targets(state, node, event, remaining):
                    yield Deliver(deliver.message, choice), *target
        for sender, own in enumerate(in_flight, start=1):
            for lose, rest in self.network.losses(own):
                yield lose, State(nodes, _replaced(in_flight, sender, rest), memory), None, ()

    def _targets(
        self, state: State[S, Q, H], node: NodeNumber, event: E, remaining: tuple[Q, ...]
    ) -> Iterator[tuple[int, StepTarget[S, Q, H]]]:
        """The target of each enabled choice that ``node`` has on ``event``."""
        before = state.nodes[node - 1]
        for choice, local in enumerate(self.local_steps(node, before, event)):
            target = self.apply(state, node, local, remaining)
            if target is not None:
                yield choice, target

    def take(self, state: State[S, Q, H], action: Action[E, M]) -> StepTarget[S, Q, H] | None:
        """The target of ``action``; None if it is not enabled in ``state``."""
        nodes, in_flight, memory = state
        match action:
            case Occur(node, event, choice):
                if not self.node.allows(node, nodes[node - 1], event):
                    return None
                return self._target(state, node, event, choice, in_flight)
            case Deliver(message, choice):
                sender = self.node.sender(message)
                deliveries = dict(self.network.deliveries(in_flight[sender - 1]))
                if Deliver(message) not in deliveries:
                    return None
                node, event = self.node.arrival(message)
                remaining = _replaced(in_flight, sender, deliveries[Deliver(message)])
                return self._target(state, node, event, choice, remaining)
            case Lose(message):
                sender = self.node.sender(message)
                losses = dict(self.network.losses(in_flight[sender - 1]))
                if action not in losses:
                    return None
                return State(nodes, _replaced(in_flight, sender, losses[action]), memory), None, ()

    def _target(
        self,
        state: State[S, Q, H],
        node: NodeNumber,
        event: E,
        choice: int,
        remaining: tuple[Q, ...],
    ) -> StepTarget[S, Q, H] | None:
        """The target of one choice; None if there is no such choice, or it is not enabled."""
        local_steps = self.local_steps(node, state.nodes[node - 1], event)
        if choice >= len(local_steps):
            return None
        return self.apply(state, node, local_steps[choice], remaining)

    def step_of(
        self, state: State[S, Q, H], action: Action[E, M]
    ) -> tuple[NodeNumber, S, E] | None:
        """The local step that ``action`` causes: node, state before, event. None for a loss."""
        match action:
            case Occur(node, event):
                return node, state.nodes[node - 1], event
            case Deliver(message):
                node, event = self.node.arrival(message)
                return node, state.nodes[node - 1], event
            case Lose():
                return None

    def local_steps(self, node: NodeNumber, before: S, event: E) -> tuple[LocalStep[S, M], ...]:
        """The local step for each outcome of an event."""
        outcomes = attempt(self.node, node, before, event)
        return tuple(self._local_step(node, before, event, outcome) for outcome in outcomes)

    def _local_step(
        self, node: NodeNumber, before: S, event: E, outcome: Outcome[S, O, M]
    ) -> LocalStep[S, M]:
        fact, violation, reached = self.monitor.observe(node, before, event, outcome)
        messages = tuple((self.node.arrival(message)[0], message) for message in outcome.messages)
        is_restart = self.node.is_restart(event)
        return LocalStep(outcome.state, messages, is_restart, fact, violation, reached)

    def apply(
        self,
        state: State[S, Q, H],
        node: NodeNumber,
        local: LocalStep[S, M],
        remaining: tuple[Q, ...],
    ) -> StepTarget[S, Q, H] | None:
        """The target of a local step; None if it exceeds a limit, and so is not enabled.

        ``remaining`` is in flight before the step: ``state.in_flight`` without the message that is
        delivered.
        """
        nodes, in_flight, memory = state
        after, messages, is_restart, fact, violation, reached = local
        # A restart breaks the connections before the node sends anything.
        if is_restart and self.network.breaks_on_restart:
            remaining = tuple(
                self.network.restart(own, sender, node)
                for sender, own in enumerate(remaining, start=1)
            )
        if messages:
            sent = self.network.send(remaining[node - 1], messages)
            remaining = _replaced(remaining, node, sent)
        if fact is not None:
            memory = self.monitor.remember(memory, fact)
            if self.monitor.exceeds_limit(memory):
                return None
            violation = self._first(violation, self.monitor.check_history(memory))
        if after != nodes[node - 1]:
            nodes = _replaced(nodes, node, after)
            violation = self._first(violation, self._check_pairs(nodes, node))
            if self.monitor.has_global_properties:
                violation = self._first(violation, self.monitor.check_global(nodes))
        elif remaining == in_flight and memory == state.memory:
            return state, violation, reached
        return State(nodes, remaining, memory), violation, reached

    def _check_pairs(self, nodes: tuple[S, ...], node: NodeNumber) -> Violation | None:
        """The violation by ``node`` together with any other node."""
        view = self.monitor.view(nodes[node - 1])
        violation = None
        for other, state in enumerate(nodes, start=1):
            if other != node:
                found = self.check_pair(node, view, other, self.monitor.view(state))
                violation = self._first(violation, found)
        return violation

    def check_pair(
        self, node: NodeNumber, view: Hashable, other: NodeNumber, other_view: Hashable
    ) -> Violation | None:
        """The violation by two nodes, given in either order."""
        # In both orders, so that the result does not depend on which node moved last, even if a
        # property is not symmetric.
        return self._first(
            self.monitor.check_pair(node, view, other, other_view),
            self.monitor.check_pair(other, other_view, node, view),
        )

    def check_pure(
        self,
        states: Collection[State[S, Q, H]],
        check_deadline: Callable[[], None],
        *,
        are_all: bool,
    ) -> None:
        """Compute the successors of some of ``states`` again, and compare them.

        ``are_all`` says that ``states`` are all reachable states. ``check_deadline`` is called
        regularly, and may raise an exception to stop the check.

        Raises:
            ContractError: if they differ.
        """
        # Fewer than `REPEATED_CALLS`, since each state has several steps.
        for state in sample(tuple(states), REPEATED_CALLS // 8):
            check_deadline()
            once, again = (list(self.successors(state)) for _ in range(2))
            if once != again or (
                are_all and any(each[1] not in states for each in once if each[2] is None)
            ):
                raise impure_system(state)

    def _first(self, violation: Violation | None, other: Violation | None) -> Violation | None:
        """The violation of lower rank, which is the one to report."""
        if violation is None or other is None:
            return violation or other
        return min(violation, other, key=self.monitor.rank)


def _replaced[T](values: tuple[T, ...], node: NodeNumber, value: T) -> tuple[T, ...]:
    """``values`` with that of ``node`` replaced by ``value``."""
    return (*values[: node - 1], value, *values[node:])
