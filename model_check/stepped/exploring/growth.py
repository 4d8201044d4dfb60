"""Notices that the state of a server grows without bound, so that its exploration cannot end.

The usual cause is a counter or a list in the fingerprint, such as the number of heartbeats. A state
is suspect if the same event occurs several times in its history. `GrowthWatch` then repeats the
events between two of these occurrences. Within the bounds, a correct server soon comes back to a
state that it had before. If it never does, the fields that keep changing are named.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from model_check.raft.check import Setup
from model_check.stepped.describe import server_name
from model_check.stepped.exploring.fingerprint_fields import differing_fields
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.exploring.table import Table
from model_check.stepped.protocol.observed import AdapterEvent, Arrival, ObservedState
from raft_ref import NodeId

REPEATS = 100
"""A state counts as unbounded if each of this many repetitions leads to a new one."""
_SUSPECT = 3
"""A history is suspect if it has an event this often."""
_MOST_CYCLES = 20
"""The number of sequences of events that one check tries."""
_MOST_FIELDS = 3


@dataclass(frozen=True)
class Growth:
    """A server that gets a new state each time that a ``cycle`` of events is repeated."""

    node: NodeId
    cycle: tuple[AdapterEvent, ...]
    fields: tuple[str, ...]
    """The fields that change; none if the fingerprint does not show them."""

    def __str__(self) -> str:
        names = (
            it.message.kind if isinstance(it, Arrival) else type(it).__name__ for it in self.cycle
        )
        what = ", ".join(f"`{name}`" for name in self.fields[:_MOST_FIELDS]) or "its fingerprint"
        return (
            f"the state of {server_name(self.node)} grows without bound: {what} changed on each of "
            f"{REPEATS} repeats of {', '.join(names)}"
        )


class GrowthWatch:
    """Looks for a `Growth` in the states of ``table``, while a search of ``space`` adds to it."""

    def __init__(self, node: LearntNode, table: Table, space: Setup) -> None:
        self._node = node
        self._table = table
        self._limits = space.bounds.limits
        self._repeats_messages = space.network_object().keeps_delivered or not self._limits
        self._states_at_check = 0

    def check(self) -> Growth | None:
        """Look at the table, if it has twice as many states as at the last look."""
        if self._table.states < 2 * self._states_at_check:
            return None
        self._states_at_check = self._table.states
        starts: dict[tuple[NodeId, tuple[AdapterEvent, ...]], ObservedState] = {}
        for node, state in reversed(self._table.local_states):
            cycle = _last_cycle(self._table.events_to(node, state))
            if cycle and all(self._can_repeat(node, event) for event in cycle):
                starts.setdefault((node, cycle), state)
        for node, cycle in sorted(starts, key=lambda key: len(key[1]))[:_MOST_CYCLES]:
            if growth := self._repeated(node, starts[node, cycle], cycle):
                return growth
        return None

    def _can_repeat(self, node: NodeId, event: AdapterEvent) -> bool:
        """Whether the bounds allow ``event`` any number of times in a run."""
        if isinstance(event, Arrival):
            return self._repeats_messages
        return all(limit.counted(node, event) is None for limit in self._limits)

    def _repeated(
        self, node: NodeId, start: ObservedState, cycle: tuple[AdapterEvent, ...]
    ) -> Growth | None:
        states = [start]
        for _ in range(REPEATS):
            state = self._after(node, states[-1], cycle)
            if state is None or state in states:
                return None
            states.append(state)
        return Growth(node, cycle, _changing_fields(states[REPEATS // 2], states[-1]))

    def _after(
        self, node: NodeId, state: ObservedState, events: Sequence[AdapterEvent]
    ) -> ObservedState | None:
        """The state after ``events``; None if the bounds do not allow one of them."""
        for event in events:
            is_offered = isinstance(event, Arrival) or self._node.allows(node, state, event)
            outcomes = self._node.outcomes(node, state, event) if is_offered else ()
            if not outcomes:
                return None
            state = outcomes[0].state
        return state


def _last_cycle(history: list[AdapterEvent]) -> tuple[AdapterEvent, ...]:
    """The events since the last event of a suspect ``history`` occurred before; otherwise none."""
    if not history or Counter(history)[history[-1]] < _SUSPECT:
        return ()
    length = history[-2::-1].index(history[-1]) + 1
    return tuple(history[-length:])


def _changing_fields(earlier: ObservedState, later: ObservedState) -> tuple[str, ...]:
    """The reported fields that have grown, or else the fields of the fingerprint that differ."""
    reported = {
        "current_term": earlier.current_term < later.current_term,
        "log": earlier.log.last_index < later.log.last_index,
    }
    grown = [name for name in reported if reported[name]]
    return tuple(grown or differing_fields(earlier.fingerprint, later.fingerprint))
