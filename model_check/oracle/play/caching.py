"""Servers that take each step once, and afterwards recall it by all earlier events at the server.

The known runs begin alike, and each is played in several ways. Unlike a fingerprint, a history
omits nothing. But the servers must be deterministic and share no state, as the self-test checks.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial

from model_check.drive.servers import Stepped
from model_check.kernel.actions import Action
from model_check.oracle.adapter.cluster import StepFailed
from model_check.oracle.adapter.observed import ForeignEvent, ForeignOutcome, ObservedState
from model_check.oracle.adapter.schedule import local_event
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.guided.adapter import AdapterServers
from model_check.oracle.wire.messages import ForeignMessage
from raft_ref import NodeId, NodeState
from raft_ref.event_kinds import EnvironmentEvent


@dataclass(eq=False, slots=True)
class _EventTree:
    """The events at one server, and the steps that have followed them."""

    events: tuple[ForeignEvent, ...] = ()
    steps: dict[ForeignEvent, tuple[_EventTree, Stepped[ForeignMessage], ForeignOutcome | None]] = (
        field(default_factory=dict)
    )


class CachingServers(AdapterServers):
    """A server in the process stays behind while its steps are recalled. It forgets nothing, and
    so suits only a few short runs."""

    def _begin(self, reader: StepReader, *, shortcuts: bool) -> None:
        super()._begin(reader, shortcuts=shortcuts)
        self._starts = {node: _EventTree() for node in range(1, reader.servers + 1)}
        self._pasts = {**self._starts}
        self._in_process: dict[NodeId, _EventTree] = {}

    def restore(
        self,
        actions: Iterable[Action[EnvironmentEvent, ForeignMessage]],
        states: Sequence[NodeState],
    ) -> None:
        """Nothing happens in the process until a step is new."""
        self._pasts = {**self._starts}
        for node, event in filter(None, map(local_event, actions)):
            self._pasts[node] = self._pasts[node].steps[event][0]

    def _step(
        self, node: NodeId, state: ObservedState, event: ForeignEvent
    ) -> Stepped[ForeignMessage]:
        past = self._pasts[node]
        if (known := past.steps.get(event)) is None:
            others, self._in_process = self._in_process, {}  # unknown after a failure or an error
            cluster = self._cluster
            if others.get(node) is not past:
                self.process.resetting(self._age, partial(self._catch_up, node, state))
            stepped = super()._step(node, state, event)
            known = past.steps[event] = _EventTree((*past.events, event)), stepped, self.outcome
            if stepped.failure is None:
                self._in_process = others if cluster is self._cluster else {}
                self._in_process[node] = known[0]
        self._pasts[node], stepped, self.outcome = known
        return stepped

    def _catch_up(self, node: NodeId, state: ObservedState) -> None:
        try:
            *_, reply = self._cluster.perform(node, self._pasts[node].events, from_start=True)
        except StepFailed as failed:
            raise failed.as_adapters_fault() from None
        self._require_state(node, state, reply)
