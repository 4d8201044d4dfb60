"""The servers of a running adapter process, on which runs are confirmed."""

from __future__ import annotations

from dataclasses import replace

from model_check.kernel.node import Outcome
from model_check.oracle.adapter.cluster import Cluster
from model_check.oracle.adapter.observed import ForeignEvent, ForeignOutcome, ObservedState
from model_check.oracle.adapter.step_failure import StepFailed
from model_check.oracle.foreign.difference import difference
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.foreign.step import ForeignStep, outcome_of
from raft_ref import NodeId


class LiveServers:
    """Servers that take each step for real.

    A step cannot be taken back, and can only begin in the state in which the server is.
    """

    def __init__(self, cluster: Cluster, reader: StepReader) -> None:
        self._cluster = cluster
        self._reader = reader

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
                changed = difference(ForeignStep(initial), ForeignStep(again))
                raise self._cluster.failed(
                    f"a reset of server {node} does not restore its initial state: {changed}", reply
                )

    def step(self, node: NodeId, state: ObservedState, event: ForeignEvent) -> ForeignOutcome:
        """Cause ``event`` at the server."""
        try:
            (reply,) = self._cluster.perform(node, [event], from_start=False)
        except StepFailed as failed:
            return Outcome(state, failure=failed.description)
        learnt = self._reader.read_from(self._cluster, node, reply)
        return outcome_of(state, event, learnt, self._reader.servers, reply.notes)
