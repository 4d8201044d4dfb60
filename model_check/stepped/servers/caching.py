"""Caches each server's steps by its event history, to save calls to the implementation under test.

The recorded runs of the mutants begin alike, and each is played in several ways, so most steps
repeat. The cache key is the whole sequence of events at a server: unlike a fingerprint of its
state, that omits nothing. But the servers must be deterministic and share no state, which the
adapter's self-test checks.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.actions import Action
from model_check.simulator.servers import Stepped
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.protocol.observed import AdapterEvent, AdapterOutcome, ObservedState
from model_check.stepped.protocol.schedule import local_event
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.servers.adapter import AdapterServers
from raft_ref import NodeId, NodeState
from raft_ref.event_kinds import EnvironmentEvent


@dataclass(eq=False, slots=True)
class _EventTree:
    """A node in the trie of one server's histories."""

    events: tuple[AdapterEvent, ...] = ()
    """The history: all events at the server since its start."""
    steps: dict[AdapterEvent, tuple[_EventTree, Stepped[AdapterMessage], AdapterOutcome | None]] = (
        field(default_factory=dict)
    )
    """For each event that has followed this history: the child node, and the step's results."""


class CachingServers(AdapterServers):
    """Servers that answer known steps from the cache, without advancing the adapter's server.

    On a miss, that server is first brought up to date by replaying its history. The cache is never
    evicted, so it suits only a few short runs.
    """

    def _begin(self, reader: StepReader, *, shortcuts: bool) -> None:
        super()._begin(reader, shortcuts=shortcuts)
        self._roots = {node: _EventTree() for node in range(1, reader.servers + 1)}
        self._histories = {**self._roots}
        """The history of each server in the current run."""
        self._in_adapter: dict[NodeId, _EventTree] = {}
        """The history that each server has really executed in the adapter, where that is known."""
        self._generation = self.process.generation
        """The process's count of replaced clusters at the time that `_in_adapter` describes."""

    def restore(
        self,
        actions: Iterable[Action[EnvironmentEvent, AdapterMessage]],
        states: Sequence[NodeState],
    ) -> None:
        """Move to the cached histories after ``actions``, without calling the adapter."""
        self._histories = {**self._roots}
        for node, event in filter(None, map(local_event, actions)):
            self._histories[node] = self._histories[node].steps[event][0]

    def _step(
        self, node: NodeId, state: ObservedState, event: AdapterEvent
    ) -> Stepped[AdapterMessage]:
        """The result of ``event`` from the cache, or else from the adapter."""
        history = self._histories[node]
        if (cached := history.steps.get(event)) is None:
            others, self._in_adapter = self._in_adapter, {}  # unknown after a failure or an error
            if others.get(node) is not history or self._generation != self.process.generation:
                self._resetting(partial(self._catch_up, node, state))
            stepped = super()._step(node, state, event)
            cached = history.steps[event] = (
                _EventTree((*history.events, event)),
                stepped,
                self.outcome,
            )
            if stepped.failure is None:
                self._in_adapter = others if self._generation == self.process.generation else {}
                self._generation = self.process.generation
                self._in_adapter[node] = cached[0]
        self._histories[node], stepped, self.outcome = cached
        return stepped

    def _catch_up(self, node: NodeId, state: ObservedState) -> None:
        """Reset a server, replay its history, and verify that it reaches ``state``."""
        events = ((node, event) for event in self._histories[node].events)
        try:
            reply = self._cluster.catch_up([node], {node: self._histories[node].events})[node]
        except StepFailed as failed:
            raise self._new_failure(failed, events) from None
        self._require_state(node, state, reply, events)
