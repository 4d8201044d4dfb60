"""Eager steps and dropping messages, for the reference engine.

`ReducedSystem` has the verdict of the system that it wraps, and far fewer states. The compiled
engine has the same reductions; `model_check.kernel.engine.layout.EAGER` and
`model_check.kernel.forgetting` say why they are sound.

A step is *eager* if it disables nothing, and no property sees it, as when a node only sends a
message. Such a step is taken first, in place of all others. A message is dropped if it is *dead*,
so that it can no longer affect its receiver, or if an equivalent one stays in flight. All states,
events and messages here are numbers (`interning`).
"""

from collections.abc import Callable, Collection, Hashable, Iterator
from graphlib import CycleError, TopologicalSorter

from model_check.kernel.actions import Action, Deliver, Occur
from model_check.kernel.explore import UnsoundReductionError
from model_check.kernel.forgetting import DropPolicy, Forgetting
from model_check.kernel.interning import InternedSystem, Memo
from model_check.kernel.system import LocalStep, State, StepTarget, Successor, System
from spec.property_forms import NodeNumber

type _State = State[int, int, int]
type _Successor = Successor[int, int, int, int, int]
type _Local = tuple[NodeNumber, int]
"""A node and its local state."""
type _Step = tuple[Action[int, int], LocalStep[int, int]]


class ReducedSystem[S: Hashable, E: Hashable, O: Hashable, M: Hashable](InternedSystem[S, E, O, M]):
    """An interned system with fewer transitions. Each of its runs is also a run of the original.

    With ``eager``, a state that has an eager step has no other transition. With ``forget``,
    dead and subsumed messages are dropped. The network must be monotonic (`Network.is_monotonic`).
    """

    def __init__[Q: Hashable, H: Hashable](
        self, system: System[S, E, O, M, Q, H], *, eager: bool, forget: DropPolicy | None
    ) -> None:
        super().__init__(system)
        self._eager = eager
        self._forget = forget
        self._eager_events = Memo(self._compute_eager_events)
        self._eager_deliveries = Memo(self._compute_eager_deliveries)
        self._forgetting = _ReferenceForgetting(system, self, forget or DropPolicy())
        self._alive = Memo(self._compute_alive)

    def successors(self, state: _State) -> Iterator[_Successor]:
        """The first eager step that changes ``state``, or else every enabled action.

        Raises:
            UnsoundReductionError: if a message that is dropped has an effect.
        """
        if self._eager:
            for node, (action, local) in self._eager_steps(state):
                target = self.apply(state, node, local, state.in_flight)
                if target is not None and target[0] != state:
                    return iter([(action, *target)])
        return super().successors(state)

    def apply(
        self,
        state: _State,
        node: NodeNumber,
        local: LocalStep[int, int],
        remaining: tuple[int, ...],
    ) -> StepTarget[int, int, int] | None:
        """The target of a local step, without the messages that are dropped there."""
        target = super().apply(state, node, local, remaining)
        if target is None or target[0] is state or not self._forget:
            return target
        (nodes, in_flight, memory), violation, reached = target
        for receiver, own in enumerate(nodes, start=1):
            in_flight = tuple([self._alive[each, receiver, own] for each in in_flight])
        return State(nodes, in_flight, memory), violation, reached

    def check_pure(
        self, states: Collection[_State], check_deadline: Callable[[], None], *, are_all: bool
    ) -> None:
        """Also check the claims of the node that the reductions relied on.

        Raises:
            UnsoundReductionError: if one is wrong.
        """
        super().check_pure(states, check_deadline, are_all=are_all)
        if self._eager:
            self._check_simulations()
        if self._forget:
            self._forgetting.check_lasting(self._next_states(lambda *_: True), check_deadline)

    # --- eager steps -----------------------------------------------------------------------------

    def _eager_steps(self, state: _State) -> Iterator[tuple[NodeNumber, _Step]]:
        for node, own in enumerate(state.nodes, start=1):
            for step in self._eager_events[node, own]:
                yield node, step
            # A delivery that consumes its message could have another effect later.
            for outbox in state.in_flight if self.network.keeps_delivered else ():
                for step in self._eager_deliveries[outbox, node, own]:
                    yield node, step

    def _compute_eager_events(self, key: _Local) -> list[_Step]:
        return [
            (Occur(key[0], event, choice), local)
            for event in self.node.events(*key)
            for choice, local in enumerate(self.local_steps(*key, event))
            if self._is_eager(key[1], local)
        ]

    def _compute_eager_deliveries(self, key: tuple[int, NodeNumber, int]) -> list[_Step]:
        outbox, node, own = key
        return [
            (Deliver(message, choice), local)
            for message in self._messages_to(node, outbox)
            for choice, local in enumerate(self._deliveries(node, own, message))
            if self._is_eager(own, local)
        ]

    def _is_eager(self, before: int, local: LocalStep[int, int]) -> bool:
        """Whether a step only sends messages, or also moves to a strictly simulating state.

        Between two states that simulate each other, a node could switch for ever.
        """
        if not self._is_invisible(local):
            return False
        if local.state == before:
            return bool(local.messages)
        simulates = self.node.simulates
        return simulates(local.state, before) and not simulates(before, local.state)

    def _is_invisible(self, local: LocalStep[int, int]) -> bool:
        breaks_connections = local.is_restart and self.network.breaks_on_restart
        return local.fact is None and local.violation is None and not breaks_connections

    def _check_simulations(self) -> None:
        """Check that no cycle of eager steps postpones all other steps for ever."""
        try:
            TopologicalSorter(self._next_states(self._is_eager)).prepare()
        except CycleError as error:
            states = ", ".join(str(self._original(own)) for _, own in error.args[1])
            raise UnsoundReductionError(
                f"the relation simulates must be transitive, but in the cycle {states} "
                "not all states simulate each other"
            ) from None

    # --- dropped messages ------------------------------------------------------------------------

    def _compute_alive(self, key: tuple[int, NodeNumber, int]) -> int:
        outbox, node, own = key
        dropped = self._forgetting.dropped((node, own), [*self._messages_to(node, outbox)])
        return self.network.without(outbox, dropped)

    # --- shared ----------------------------------------------------------------------------------

    def _messages_to(self, node: NodeNumber, outbox: int) -> Iterator[int]:
        return (m for m in self.network.messages(outbox) if self.node.arrival(m)[0] == node)

    def _deliveries(
        self, node: NodeNumber, own: int, message: int
    ) -> tuple[LocalStep[int, int], ...]:
        return self.local_steps(node, own, self.node.arrival(message)[1])

    def _next_states(
        self, counts: Callable[[int, LocalStep[int, int]], bool]
    ) -> dict[_Local, set[_Local]]:
        """For each local state, the others that a step leads to which is known, and ``counts``."""
        found: dict[_Local, set[_Local]] = {}
        for (node, before, _), steps in self._local_steps.items():
            for local in steps:
                if local.state != before and counts(before, local):
                    found.setdefault((node, before), set()).add((node, local.state))
        return found

    def _original(self, own: int) -> S:
        return self._interned_node.state_numbers[own]


class _ReferenceForgetting[S: Hashable, M: Hashable](Forgetting[_Local, S, M]):
    """`Forgetting` over the numbers of a `ReducedSystem`."""

    def __init__[E: Hashable, O: Hashable, Q: Hashable, H: Hashable](
        self,
        original: System[S, E, O, M, Q, H],
        reduced: ReducedSystem[S, E, O, M],
        policy: DropPolicy,
    ) -> None:
        super().__init__(original, policy)
        self._system = reduced

    def receiver(self, local: _Local) -> tuple[NodeNumber, S]:
        return local[0], self._system._original(local[1])

    def message(self, number: int) -> M:
        return self._system._interned_node.message_numbers[number]

    def effects(self, local: _Local, message: int) -> Hashable:
        return frozenset(self._system._deliveries(*local, message))

    def has_effect(self, local: _Local, message: int) -> bool:
        return any(
            step.state != local[1] or step.messages or not self._system._is_invisible(step)
            for step in self._system._deliveries(*local, message)
        )
