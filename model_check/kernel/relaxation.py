"""The relaxation of a system: an over-approximation of the steps that each node can take.

In the relaxation, every state that a node was ever in and every message that was ever sent remain
available for good. So it has every local step of the system, and possibly more: two messages may
both arrive although no run sends both. It is small, since it grows with the local steps and not
with their combinations. Automated planning calls this the delete relaxation (B. Bonet and H.
Geffner, "Planning as Heuristic Search", 2001).
"""

from collections.abc import Callable, Hashable, Iterator
from typing import NamedTuple

from model_check.kernel.contracts import attempt
from model_check.kernel.node import Node, Outcome
from spec.property_forms import NodeNumber


class RelaxedStep[S: Hashable, E: Hashable, O: Hashable, M: Hashable](NamedTuple):
    """A local step in the relaxation."""

    node: NodeNumber
    before: S
    event: E
    outcome: Outcome[S, O, M]


type EnabledStep[S: Hashable, E: Hashable] = tuple[NodeNumber, S, E]
"""A node, its state, and an event that is enabled there."""


def relaxation[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    node: Node[S, E, O, M], is_allowed: Callable[[EnabledStep[S, E]], bool]
) -> Iterator[RelaxedStep[S, E, O, M]]:
    """All local steps in the relaxation that ``is_allowed`` accepts, in breadth-first order."""
    numbers = range(1, node.count + 1)
    states: dict[NodeNumber, dict[S, None]] = {number: {} for number in numbers}
    arrivals: dict[NodeNumber, dict[E, None]] = {number: {} for number in numbers}
    new_states = {number: dict.fromkeys([node.initial(number)]) for number in numbers}
    new_arrivals: dict[NodeNumber, dict[E, None]] = {number: {} for number in numbers}
    while any(new_states.values()) or any(new_arrivals.values()):
        # Each pair of a state and an event is tried once: new states with their own events and the
        # old arrivals, then all states with the new arrivals.
        possible: list[EnabledStep[S, E]] = []
        for number in numbers:
            own = [
                (number, state, event)
                for state in new_states[number]
                for event in (*node.events(number, state), *arrivals[number])
            ]
            states[number] |= new_states[number]
            arrived = [
                (number, state, event) for state in states[number] for event in new_arrivals[number]
            ]
            arrivals[number] |= new_arrivals[number]
            possible += filter(is_allowed, (*own, *arrived))
        node.prefetch(possible)
        new_states = {number: {} for number in numbers}
        new_arrivals = {number: {} for number in numbers}
        for number, state, event in possible:
            for outcome in attempt(node, number, state, event):
                yield RelaxedStep(number, state, event, outcome)
                if outcome.state not in states[number]:
                    new_states[number][outcome.state] = None
                for message in outcome.messages:
                    to, arrival = node.arrival(message)
                    if arrival not in arrivals[to]:
                        new_arrivals[to][arrival] = None
