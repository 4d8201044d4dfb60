"""Ends the faults of disks for a healing phase, as an operator would, and waits out those of
clocks and connections.

A server owes progress only once its disk works and it has been restarted: after an error, it may
stop, step down or stay silent. A server with a damaged disk may abstain for ever. An adapter rules
out these two cases by declaring ``recovers_from_errors`` and ``repairs_damage``.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from model_check.raft.custom_events import as_custom
from model_check.raft.disk_faults import DISK_RECOVERS
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.kit_events import LONG_WAIT
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage
from raft_ref import NodeId, Restart
from spec.observation.extensions.disk import storage_of


def damaged_servers(run: Run[Any]) -> frozenset[NodeId]:
    """Return the servers whose disk has been damaged in ``run``."""
    return frozenset(node for node in run.nodes if storage_of(run.states[node - 1]).damaged_from)


def left_out(run: Run[Any], down: frozenset[NodeId]) -> frozenset[NodeId]:
    """Return ``down``, and the damaged servers unless they must be repaired. They may abstain
    meanwhile, so only a quorum of the others can do that."""
    without = down | damaged_servers(run)
    is_owed = run.servers.repairs_damage and RunningCluster(run, without).has_quorums()
    return down if is_owed else without


def must_recover(run: Run[Any], node: NodeId) -> bool:
    """Return whether a server has had an error or damage, and owes progress as it is."""
    storage = storage_of(run.states[node - 1])
    servers = run.servers
    if storage.has_stopped:
        return False
    return (storage.has_error and servers.recovers_from_errors) or (
        storage.damaged_from > 0 and servers.repairs_damage
    )


def repairs[MessageT: RoutedMessage](
    run: Run[MessageT], nodes: Iterable[NodeId]
) -> Iterator[RunMove[MessageT]]:
    """Yield the moves that end the faults at ``nodes``, and restart each server that needs it
    after an error. Take each move before asking for the next."""
    recovery = run.servers.custom_events.get(DISK_RECOVERS)
    for node in sorted(nodes):
        state = run.states[node - 1]
        due = filter(None, map(as_custom, run.servers.due(state)))
        # `is_armed` says that a later call to the storage is set to fail.
        is_failing = storage_of(state).is_armed or any(it.name == DISK_RECOVERS for it in due)
        if recovery and is_failing:
            yield from run.moves_for(node, recovery.event())
        storage = storage_of(run.states[node - 1])
        if storage.has_error and (storage.has_stopped or not run.servers.recovers_from_errors):
            yield from run.moves_for(node, Restart())
        # A long wait lets the timeouts pass that end the faults of clocks and connections.
        for kind, _ in run.servers.offered(run.states[node - 1]):
            if kind.name == LONG_WAIT:
                yield from run.moves_for(node, kind.event())
