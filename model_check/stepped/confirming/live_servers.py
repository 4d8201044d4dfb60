"""Takes each step of a run directly on the process of the Raft under test, without any cache.

Searches answer most steps from what the adapter has replied before. `confirm` uses `LiveServers`
instead, to make sure that a violating run really happens.
"""

from collections import deque
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice

from model_check.kernel.node import Outcome
from model_check.stepped.confirming.determinism import RunInputs
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.step import AdapterStep, outcome_of
from model_check.stepped.protocol.cluster import MOST_PREFETCHED, Cluster
from model_check.stepped.protocol.observed import AdapterEvent, AdapterOutcome, ObservedState
from model_check.stepped.protocol.replies import EventReply
from model_check.stepped.protocol.step_failure import StepFailed
from raft_ref import NodeId


class LiveServers:
    """Servers that take each step on the adapter's process. A step cannot be taken back, and must
    begin in the server's current state."""

    def __init__(self, cluster: Cluster, reader: StepReader) -> None:
        self._cluster = cluster
        self._reader = reader
        self._known: RunInputs | None = None
        self._unsent: Iterator[tuple[NodeId, AdapterEvent]] = iter(())
        self._replies: deque[EventReply] = deque()

    def expect(self, known: RunInputs) -> None:
        """Announce that the next steps repeat a recorded run, so that they can be sent without
        waiting for each reply. The run's last step is sent alone, since a server may fail on it."""
        self._known = known
        self._unsent = iter(known.events[:-1])

    def reset(self) -> None:
        """Put every server back into its initial state.

        Raises:
            AdapterFailed: if that does not succeed.
        """
        for node in range(1, self._reader.servers + 1):
            try:
                (reply,) = self._cluster.perform(node, [], from_start=True)
            except StepFailed as failed:
                raise failed.as_adapters_fault() from None
            initial = self._reader.initial[node - 1]
            # Nothing is learnt here, so fingerprints need not be exact.
            again = replace(
                self._reader.read_from(self._cluster, node, reply).state,
                fingerprint=initial.fingerprint,
            )
            if again != initial:
                changed = difference(AdapterStep(initial), AdapterStep(again))
                raise self._cluster.failed(
                    f"a reset of server {node} does not restore its initial state: {changed}", reply
                )

    def step(self, node: NodeId, state: ObservedState, event: AdapterEvent) -> AdapterOutcome:
        """Cause ``event`` at the server."""
        try:
            reply = self._prefetched() or self._cluster.perform(node, [event], from_start=False)[0]
        except StepFailed as failed:
            return Outcome(state, failure=failed.description)
        learnt = self._reader.read_from(self._cluster, node, reply)
        return outcome_of(state, event, learnt, self._reader.servers, reply.notes)

    def _prefetched(self) -> EventReply | None:
        """Return the reply to the next step, if that step was announced.

        Raises:
            NotRepeated: if a server fails on such a step.
        """
        batch = [] if self._replies else [*islice(self._unsent, MOST_PREFETCHED)]
        if self._known and batch:
            try:
                self._replies += self._cluster.perform_all(batch)
            except StepFailed as failed:
                raise self._known.not_repeated(failed.as_adapters_fault()) from None
        return self._replies.popleft() if self._replies else None
