"""Interning: the same system over numbers, so that each local computation is done once.

A node's step depends on its own state and the event alone. There are few distinct pairs of these: a
few thousand may produce millions of global states. So each local state, event, message, set of
messages in flight and memory gets a number, and each function of them becomes a table that is
filled on demand. `InternedSystem` has the same runs as the system it wraps; engines need not
treat it differently.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from functools import lru_cache
from typing import cast

from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.kernel.contracts import REPEATED_CALLS, attempt, impure_step, sample
from model_check.kernel.monitor import Monitor, Observation, Violation
from model_check.kernel.network import Addressed, Network
from model_check.kernel.node import Node, Outcome
from model_check.kernel.system import LocalStep, State, System
from spec.property_forms import NodeNumber, Renaming

NETWORK_CACHE = 1 << 18
"""The number of results that are kept of each function of a network."""


class Numbering[T]:
    """Numbers values from 0, in the order in which they are first passed to `number`."""

    def __init__(self) -> None:
        self._numbers: dict[T, int] = {}
        self._values: list[T] = []

    def number(self, value: T) -> int:
        """The number of ``value``, which is assigned if ``value`` is new."""
        number = self._numbers.setdefault(value, len(self._values))
        if number == len(self._values):
            self._values.append(value)
        return number

    def __getitem__(self, number: int) -> T:
        return self._values[number]

    def __len__(self) -> int:
        return len(self._values)


class Memo[K: Hashable, T](dict[K, T]):
    """The results of a pure function, each computed when it is first looked up."""

    def __init__(self, function: Callable[[K], T]) -> None:
        super().__init__()
        self._function = function

    def __missing__(self, key: K) -> T:
        value = self[key] = self._function(key)
        return value


class InternedNode[S: Hashable, E: Hashable, O: Hashable, M: Hashable](Node[int, int, int, int]):
    """A `Node` over the numbers of another's states, events and messages."""

    def __init__(self, node: Node[S, E, O, M]) -> None:
        self.node = node
        self.state_numbers: Numbering[S] = Numbering()
        self.event_numbers: Numbering[E] = Numbering()
        self.message_numbers: Numbering[M] = Numbering()
        self.original_outcomes: Numbering[Outcome[S, O, M]] = Numbering()
        self._outcomes = Memo(self._compute_outcomes)
        self._events = Memo(self._compute_events)
        self._arrivals = Memo(self._compute_arrival)

    @property
    def count(self) -> int:
        return self.node.count

    def initial(self, node: NodeNumber) -> int:
        return self.state_numbers.number(self.node.initial(node))

    def events(self, node: NodeNumber, state: int) -> tuple[int, ...]:
        return self._events[node, state]

    def _compute_events(self, key: tuple[NodeNumber, int]) -> tuple[int, ...]:
        node, state = key
        events = self.node.events(node, self.state_numbers[state])
        return tuple(map(self.event_numbers.number, events))

    def outcomes(
        self, node: NodeNumber, state: int, event: int
    ) -> tuple[Outcome[int, int, int], ...]:
        """The interned outcomes. Each puts out the number of the original outcome."""
        return self._outcomes[node, state, event]

    def prefetch(self, steps: Iterable[tuple[NodeNumber, int, int]]) -> None:
        states = self.state_numbers
        events = self.event_numbers
        self.node.prefetch((node, states[state], events[event]) for node, state, event in steps)

    @property
    def calls(self) -> int:
        """The number of calls of the original step function."""
        return len(self._outcomes)

    def _compute_outcomes(
        self, key: tuple[NodeNumber, int, int]
    ) -> tuple[Outcome[int, int, int], ...]:
        node, state, event = key
        outcomes = attempt(self.node, node, self.state_numbers[state], self.event_numbers[event])
        return tuple(map(self._interned, outcomes))

    def check_pure(self, check_deadline: Callable[[], None]) -> None:
        """Repeat some calls of the original node, and compare the results.

        Raises:
            ContractError: if they differ.
        """
        for node, state in sample(tuple(self._events), REPEATED_CALLS):
            known = self._events[node, state]
            again = self._compute_events((node, state))
            if known != again:
                event = max({*known} ^ {*again}, default=known[0])
                raise impure_step(node, self.state_numbers[state], self.event_numbers[event])
        for key in sample(tuple(self._outcomes), REPEATED_CALLS):
            check_deadline()
            if self._compute_outcomes(key) != self._outcomes[key]:
                node, state, event = key
                raise impure_step(node, self.state_numbers[state], self.event_numbers[event])

    def _interned(self, outcome: Outcome[S, O, M]) -> Outcome[int, int, int]:
        return Outcome(
            self.state_numbers.number(outcome.state),
            (self.original_outcomes.number(outcome),),
            tuple(map(self.message_numbers.number, outcome.messages)),
            outcome.failure,
        )

    def arrival(self, message: int) -> tuple[NodeNumber, int]:
        return self._arrivals[message]

    def _compute_arrival(self, message: int) -> tuple[NodeNumber, int]:
        node, event = self.node.arrival(self.message_numbers[message])
        return node, self.event_numbers.number(event)

    def sender(self, message: int) -> NodeNumber:
        return self.node.sender(self.message_numbers[message])

    def simulates(self, state: int, other: int) -> bool:
        return self.node.simulates(self.state_numbers[state], self.state_numbers[other])

    def is_restart(self, event: int) -> bool:
        return self.node.is_restart(self.event_numbers[event])


class InternedNetwork[Q: Hashable](Network[int, int]):
    """A `Network` over the numbers of another's contents.

    There may be nearly as many contents as states, so only the latest results are kept.
    """

    def __init__(self, network: Network[int, Q]) -> None:
        self.contents: Numbering[Q] = Numbering()
        self.keeps_delivered = network.keeps_delivered
        self.keeps_order = network.keeps_order
        self.breaks_on_restart = network.breaks_on_restart
        self._network = network
        self._sent = lru_cache(NETWORK_CACHE)(self._send)
        self._deliveries = lru_cache(NETWORK_CACHE)(self._number_deliveries)

    def empty(self) -> int:
        return self.contents.number(self._network.empty())

    def send(self, in_flight: int, messages: tuple[Addressed[int], ...]) -> int:
        return self._sent(in_flight, messages)

    def messages(self, in_flight: int) -> tuple[int, ...]:
        return self._network.messages(self.contents[in_flight])

    def deliveries(self, in_flight: int) -> tuple[tuple[Deliver[int], int], ...]:
        return self._deliveries(in_flight)

    def without(self, in_flight: int, messages: Collection[int]) -> int:
        return self.contents.number(self._network.without(self.contents[in_flight], messages))

    def losses(self, in_flight: int) -> Iterator[tuple[Lose[int], int]]:
        for lose, remaining in self._network.losses(self.contents[in_flight]):
            yield lose, self.contents.number(remaining)

    def restart(self, in_flight: int, sender: NodeNumber, node: NodeNumber) -> int:
        return self.contents.number(self._network.restart(self.contents[in_flight], sender, node))

    def rename(
        self,
        in_flight: int,
        message: Callable[[int], int],
        node: Callable[[NodeNumber], NodeNumber],
    ) -> int:
        return self.contents.number(self._network.rename(self.contents[in_flight], message, node))

    def _send(self, in_flight: int, messages: tuple[Addressed[int], ...]) -> int:
        return self.contents.number(self._network.send(self.contents[in_flight], messages))

    def _number_deliveries(self, in_flight: int) -> tuple[tuple[Deliver[int], int], ...]:
        deliveries = self._network.deliveries(self.contents[in_flight])
        return tuple(
            (deliver, self.contents.number(remaining)) for deliver, remaining in deliveries
        )


class InternedMonitor[S: Hashable, E: Hashable, O: Hashable, M: Hashable, H: Hashable](
    Monitor[int, int, int, int, int]
):
    """A `Monitor` over the numbers of another's memories, facts and views of states."""

    def __init__(self, monitor: Monitor[S, E, O, M, H], node: InternedNode[S, E, O, M]) -> None:
        self._monitor = monitor
        self._node = node
        self._memories: Numbering[H] = Numbering()
        self._facts: Numbering[Hashable] = Numbering()
        self._views: Numbering[Hashable] = Numbering()
        self._remembered = Memo(self._remember)
        self._history_violations = Memo(self._check_history)
        self._over_limit = Memo(self._exceeds_limit)
        self._views_of_states = Memo(self._view)
        self._pair_violations = Memo(self._check_pair)

    def initial(self) -> int:
        return self.memory_number(self._monitor.initial())

    def memory_number(self, memory: H) -> int:
        """The number of an original memory."""
        return self._memories.number(memory)

    def observe(
        self, node: NodeNumber, before: int, event: int, outcome: Outcome[int, int, int]
    ) -> Observation:
        """Evaluate the original step. Called once a step, so the result is not stored here."""
        (number,) = outcome.outputs
        original = self._monitor.observe(
            node,
            self._node.state_numbers[before],
            self._node.event_numbers[event],
            self._node.original_outcomes[number],
        )
        fact = None if original.fact is None else self._facts.number(original.fact)
        return Observation(fact, original.violation, original.reached)

    def is_limited(self, fact: Hashable) -> bool:
        return self._monitor.is_limited(self._facts[cast(int, fact)])

    def exceeds_limit(self, memory: int) -> bool:
        return self._over_limit[memory]

    @property
    def has_global_properties(self) -> bool:
        return self._monitor.has_global_properties

    def check_global(self, states: tuple[int, ...]) -> Violation | None:
        return self._monitor.check_global(
            tuple(self._node.state_numbers[state] for state in states)
        )

    def rank(self, violation: Violation) -> int:
        return self._monitor.rank(violation)

    def remember(self, memory: int, fact: Hashable) -> int:
        return self._remembered[memory, cast(int, fact)]

    def check_history(self, memory: int) -> Violation | None:
        return self._history_violations[memory]

    def view(self, state: int) -> int:
        return self._views_of_states[state]

    def check_pair(
        self, node: NodeNumber, view: Hashable, other: NodeNumber, other_view: Hashable
    ) -> Violation | None:
        return self._pair_violations[node, cast(int, view), other, cast(int, other_view)]

    def rename(self, memory: int, renaming: Renaming) -> int:
        return self._memories.number(self._monitor.rename(self._memories[memory], renaming))

    def _remember(self, key: tuple[int, int]) -> int:
        memory, fact = key
        return self._memories.number(
            self._monitor.remember(self._memories[memory], self._facts[fact])
        )

    def _check_history(self, memory: int) -> Violation | None:
        return self._monitor.check_history(self._memories[memory])

    def _exceeds_limit(self, memory: int) -> bool:
        return self._monitor.exceeds_limit(self._memories[memory])

    def _view(self, state: int) -> int:
        return self._views.number(self._monitor.view(self._node.state_numbers[state]))

    def _check_pair(self, key: tuple[NodeNumber, int, NodeNumber, int]) -> Violation | None:
        node, view, other, other_view = key
        return self._monitor.check_pair(node, self._views[view], other, self._views[other_view])


class InternedSystem[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    System[int, int, int, int, int, int]
):
    """A system over the numbers of another's values, to which its actions and states translate."""

    def __init__[Q: Hashable, H: Hashable](self, system: System[S, E, O, M, Q, H]) -> None:
        system.check_initial()
        node = InternedNode(system.node)
        # A network never inspects a message, so it can carry numbers instead.
        network = cast("Network[int, Hashable]", system.network)
        monitor = InternedMonitor(system.monitor, node)
        super().__init__(node, InternedNetwork(network), monitor)
        self._interned_node = node
        if system.start is not None:
            nodes, in_flight, memory = system.start
            self.start = State(
                tuple(map(node.state_numbers.number, nodes)),
                tuple(self._sent(system.network.messages(own)) for own in in_flight),
                monitor.memory_number(memory),
            )
        self._local_steps: dict[tuple[NodeNumber, int, int], tuple[LocalStep[int, int], ...]] = {}

    def _sent(self, messages: Iterable[M]) -> int:
        """The interned network contents after one node has sent ``messages``."""
        numbers = tuple(map(self._interned_node.message_numbers.number, messages))
        addressed = tuple((self.node.arrival(number)[0], number) for number in numbers)
        return self.network.send(self.network.empty(), addressed)

    def local_steps(
        self, node: NodeNumber, before: int, event: int
    ) -> tuple[LocalStep[int, int], ...]:
        """The interned local steps, computed once."""
        key = (node, before, event)
        steps = self._local_steps.get(key)
        if steps is None:
            steps = self._local_steps[key] = super().local_steps(node, before, event)
        return steps

    def check_pure(
        self,
        states: Collection[State[int, int, int]],
        check_deadline: Callable[[], None],
        *,
        are_all: bool,
    ) -> None:
        """Check purity by repeating calls of the original node. Repeating interned steps would only
        read the cache."""
        self._interned_node.check_pure(check_deadline)

    @property
    def core_calls(self) -> int:
        """The number of calls of the original step function."""
        return self._interned_node.calls

    def original(self, action: Action[int, int]) -> Action[E, M]:
        """The action of the original system that ``action`` stands for."""
        events = self._interned_node.event_numbers
        messages = self._interned_node.message_numbers
        match action:
            case Occur(node, event, choice):
                return Occur(node, events[event], choice)
            case Deliver(message, choice):
                return Deliver(messages[message], choice)
            case Lose(message):
                return Lose(messages[message])

    def original_nodes(self, state: State[int, int, int]) -> tuple[S, ...]:
        """The local states of the original system in ``state``."""
        return tuple(self._interned_node.state_numbers[local] for local in state.nodes)

    def original_messages(self, state: State[int, int, int]) -> tuple[M, ...]:
        """The messages of the original system that are in flight in ``state``."""
        return tuple(
            self._interned_node.message_numbers[message]
            for in_flight in state.in_flight
            for message in self.network.messages(in_flight)
        )
