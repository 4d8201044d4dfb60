"""Adds to each restart the state that the crash had to leave (`spec.extensions.disk.losable`).

That state depends on the messages that the server has sent, which its fingerprint does not cover.
So it is added after every cache and table of steps. A single run keeps the knowledge beside the
states, in `RunLosses` or in a `model_check.simulator.run.Run`. A search that merges runs must keep
it within the states, by `with_losable`.
"""

from collections.abc import Iterable
from dataclasses import replace

from model_check.stepped.confirming.step import monitored_step
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    Arrival,
    ObservedState,
    observed_event,
)
from raft_ref import NodeId
from spec.extensions.disk.losable import Losable, acknowledged_at, losable_after
from spec.observation.extensions.disk import Acknowledged


class RunLosses:
    """Tracks, during one run, the changes that a crash may undo at each server."""

    def __init__(self, servers: int) -> None:
        self._losable: dict[NodeId, Losable | None] = dict.fromkeys(range(1, servers + 1))

    def follow(
        self, node: NodeId, before: ObservedState, event: AdapterEvent, outcome: AdapterOutcome
    ) -> AdapterOutcome:
        """Record the next step, and return its ``outcome``, with `Acknowledged` for a restart."""
        known = self._losable[node]
        servers = len(self._losable)
        self._losable[node], outcome = _followed(known, node, before, event, outcome, servers)
        return outcome


def with_losable(
    node: NodeId, before: ObservedState, event: AdapterEvent, outcome: AdapterOutcome, servers: int
) -> AdapterOutcome:
    """Return ``outcome`` as `RunLosses.follow` does, and with `ObservedState.losable`."""
    losable, outcome = _followed(before.losable, node, before, event, outcome, servers)
    if losable is None:
        return outcome
    return replace(outcome, state=replace(outcome.state, losable=losable))


def with_acknowledged(outcome: AdapterOutcome, outputs: Iterable[object]) -> AdapterOutcome:
    """Return ``outcome`` with the `Acknowledged` among ``outputs``, unless it has that already."""
    for output in outputs:
        if isinstance(output, Acknowledged) and output not in outcome.outputs:
            return replace(outcome, outputs=(*outcome.outputs, output))
    return outcome


def _followed(
    known: Losable | None,
    node: NodeId,
    before: ObservedState,
    event: AdapterEvent,
    outcome: AdapterOutcome,
    servers: int,
) -> tuple[Losable | None, AdapterOutcome]:
    if before.disk is not None or outcome.failure is not None:
        return known, outcome
    step = monitored_step(node, before, event, outcome.state, outcome.outputs)
    sent = (observed_event(Arrival(message), before) for message in outcome.messages)
    losable = losable_after(known, step, sent, servers)
    return losable, with_acknowledged(outcome, [acknowledged_at(known, step)])
