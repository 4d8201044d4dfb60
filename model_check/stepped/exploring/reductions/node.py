"""Presents the servers behind an adapter to an engine, with the guesses that reduce its search."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import chain
from typing import cast

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.contracts import attempt
from model_check.kernel.interning import Memo
from model_check.kernel.node import Equivalence, Node
from model_check.stepped.confirming.servers import AdapterSystem
from model_check.stepped.exploring.reductions import messages
from model_check.stepped.exploring.reductions.merging import StateMerging
from model_check.stepped.exploring.reductions.symmetry import ImagesByReplay
from model_check.stepped.exploring.table import LocalEvent
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    AdapterOutput,
    Arrival,
    ObservedState,
)
from raft_ref import NodeId
from spec.property_forms import Renaming


class ReducedNode(Node[ObservedState, AdapterEvent, AdapterOutput, AdapterMessage]):
    """The servers of ``system``, which claim symmetry under ``renamings``, claim that some messages
    can be dropped, and take their steps through ``merging``, if that is given."""

    guesses_claims = True

    def __init__(
        self, system: AdapterSystem, renamings: Sequence[Renaming], merging: StateMerging | None
    ) -> None:
        self._servers = system.node
        self._renamings = renamings
        self._merging = merging
        self._outcomes = Memo(self._take)
        self._images = ImagesByReplay(self, system.monitor.view)
        self.dead_deliveries: list[LocalEvent] = []
        """The deliveries of the messages that were claimed dead, which a search does not take."""

    @property
    def count(self) -> int:
        return self._servers.count

    def initial(self, node: NodeId) -> ObservedState:
        return self._servers.initial(node)

    def events(self, node: NodeId, state: ObservedState) -> Iterable[AdapterEvent]:
        return self._servers.events(node, state)

    def outcomes(
        self, node: NodeId, state: ObservedState, event: AdapterEvent
    ) -> tuple[AdapterOutcome, ...]:
        return self._outcomes[node, state, event]

    def _take(self, step: LocalEvent) -> tuple[AdapterOutcome, ...]:
        merging = self._merging
        outcomes = attempt(self._servers, *step) if merging is None else merging.outcomes(step)
        for outcome in outcomes:
            self._images.record(step, outcome)
        return outcomes

    def prefetch(self, steps: Iterable[LocalEvent]) -> None:
        """Also announce the images of ``steps``, which the engine takes to verify the symmetry."""
        new = [step for step in dict.fromkeys(steps) if step not in self._outcomes]
        images = [self._images.of_step(step, each) for each in self._renamings[1:] for step in new]
        # The learner is much faster if the events of one state stand together.
        by_state = defaultdict[tuple[NodeId, ObservedState], list[LocalEvent]](list)
        for step in new + images:
            by_state[step[:2]].append(step)
        self._servers.prefetch(chain.from_iterable(by_state.values()))

    def arrival(self, message: AdapterMessage) -> tuple[NodeId, AdapterEvent]:
        return self._servers.arrival(message)

    def sender(self, message: AdapterMessage) -> NodeId:
        return self._servers.sender(message)

    def is_restart(self, event: AdapterEvent) -> bool:
        return self._servers.is_restart(event)

    def is_dead_message(self, state: ObservedState, message: AdapterMessage) -> bool:
        is_dead = self.equivalence(state, message) == messages.DEAD
        if is_dead:
            self.dead_deliveries.append((message.destination, state, Arrival(message)))
        return is_dead

    def equivalence(self, state: ObservedState, message: AdapterMessage) -> Equivalence | None:
        if not messages.may_be_dropped(state, message):
            return None
        outcomes = self.outcomes(message.destination, state, Arrival(message))
        return messages.equivalence(state, message, outcomes[0]) if outcomes else None

    def claim_name(self, state: ObservedState, message: AdapterMessage) -> str:
        return messages.claim_name(state, message)

    def renamings(self) -> Iterable[Renaming]:
        return self._renamings

    def rename[T](self, value: T, renaming: Renaming) -> T:
        if isinstance(value, AdapterMessage):
            return cast(T, self._images.of_message(value, renaming))
        return cast(T, self._images.of_event(cast(AdapterEvent, value), renaming))

    def rename_state(self, node: NodeId, state: ObservedState, renaming: Renaming) -> ObservedState:
        return self._images.of_state(node, state, renaming)
