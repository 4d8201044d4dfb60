"""Renames the servers and commands in the opaque states and messages of an adapter.

A fingerprint or a payload cannot be edited. But each state and each message has an *origin*, the
step that first produced it. Its *image* under a renaming is what the renamed step produces. For
example, S1 becomes a candidate by a timeout. If S1 and S2 are swapped, the image of that state is
the state of S2 after a timeout.

This defines images for any Raft, symmetric or not. `model_check.kernel.engine.symmetry` verifies
that every other step agrees with them.
"""

from collections.abc import Callable, Hashable

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.explore import AsymmetryError
from model_check.kernel.interning import Memo
from model_check.raft.custom_events import as_custom
from model_check.stepped.confirming.servers import AnyAdapterNode
from model_check.stepped.exploring.table import LocalEvent
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    Arrival,
    ObservedState,
)
from raft_ref import NodeId
from spec.property_forms import Renaming
from spec.renaming import rename

type _Local = tuple[NodeId, ObservedState]


class ImagesByReplay:
    """The images of the states and messages in the steps that are given to `record`.

    Raises:
        AsymmetryError: from a method that returns an image, if there is none.
    """

    def __init__(self, servers: AnyAdapterNode, view: Callable[[ObservedState], Hashable]) -> None:
        """``view`` is the part of a state that properties compare."""
        self._servers = servers
        self._view = view
        initial = ((node, servers.initial(node)) for node in range(1, servers.count + 1))
        self._state_origins: dict[_Local, LocalEvent | None] = dict.fromkeys(initial)
        self._message_origins: dict[AdapterMessage, LocalEvent] = {}
        self._states = Memo(self._replayed_state)
        self._messages = Memo(self._replayed_message)
        self._views: dict[tuple[NodeId, Hashable, Renaming], Hashable] = {}

    def record(self, step: LocalEvent, outcome: AdapterOutcome) -> None:
        """Note ``step`` as the origin of what is new in its ``outcome``."""
        self._state_origins.setdefault((step[0], outcome.state), step)
        for message in outcome.messages:
            self._message_origins.setdefault(message, step)

    def of_state(self, node: NodeId, state: ObservedState, renaming: Renaming) -> ObservedState:
        """The image of a state of ``node``."""
        return self._states[node, state, renaming]

    def of_message(self, message: AdapterMessage, renaming: Renaming) -> AdapterMessage:
        """The image of a message."""
        return self._messages[message, renaming]

    def of_event(self, event: AdapterEvent, renaming: Renaming) -> AdapterEvent:
        """The image of an event."""
        if isinstance(event, Arrival):
            return Arrival(self.of_message(event.message, renaming))
        return event if as_custom(event) else rename(event, renaming)

    def of_step(self, step: LocalEvent, renaming: Renaming) -> LocalEvent:
        """The image of a server, its state and an event."""
        node, state, event = step
        before = self.of_state(node, state, renaming)
        image = renaming.node(node), before, self.of_event(event, renaming)
        # An adapter may take an event that it has not offered for a violation of the protocol.
        if not isinstance(event, Arrival) and not self._servers.allows(*image):
            raise AsymmetryError("an event cannot occur under other names")
        return image

    def _replayed(self, step: LocalEvent, renaming: Renaming) -> AdapterOutcome:
        outcomes = self._servers.outcomes(*self.of_step(step, renaming))
        if not outcomes:
            raise AsymmetryError("a step is not enabled under other names")
        return outcomes[0]

    def _replayed_state(self, key: tuple[NodeId, ObservedState, Renaming]) -> ObservedState:
        node, state, renaming = key
        origin = self._state_origins[node, state]
        if origin is None:
            image = self._servers.initial(renaming.node(node))
        else:
            image = self._replayed(origin, renaming).state
        # The engine renames a view by renaming any one state that has it.
        view = self._view(image)
        if self._views.setdefault((node, self._view(state), renaming), view) != view:
            raise AsymmetryError("equal logs become different logs under other names")
        return image

    def _replayed_message(self, key: tuple[AdapterMessage, Renaming]) -> AdapterMessage:
        message, renaming = key
        origin = self._message_origins[message]
        receiver = message.destination
        (outcome,) = self._servers.outcomes(*origin)
        sent = [it for it in outcome.messages if it.destination == receiver]
        renamed = self._replayed(origin, renaming).messages
        images = [it for it in renamed if it.destination == renaming.node(receiver)]
        if len(images) != len(sent):
            raise AsymmetryError("a step sends other messages under other names")
        return images[sent.index(message)]
