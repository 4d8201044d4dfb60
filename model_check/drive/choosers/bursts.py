"""Bursts within ordinary runs, where they meet any fault, feature and age."""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from model_check.drive.run import NEW_COMMAND, Run, RunMove
from model_check.drive.servers import M
from raft_ref import ClientRequest, HeartbeatTimeout, Leader, ReadRequest, Restart
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.disk.evidence import disk_of
from spec.monitor.run import MonitoredStep

MOST_WAITING = 16
"""The writes, and the messages that wait for them, beyond which a burst lets the disk work."""
_SHARES: dict[type, float] = {
    ClientRequest: 1,
    ReadRequest: 0.7,
    Restart: 0.2,
    HeartbeatTimeout: 0.1,
}
"""The chance that an event of this class begins a burst."""


def burst_event(step: MonitoredStep, chance: Random) -> EnvironmentEvent | None:
    """Perhaps the event of ``step``, unless the server has refused it."""
    event = step.event
    if not isinstance(event, ClientRequest | ReadRequest | Restart | HeartbeatTimeout):
        return None
    has_effect = isinstance(step.after.role, Leader) or step.after != step.before
    if not has_effect or chance.random() >= _SHARES[type(event)]:
        return None
    return NEW_COMMAND if isinstance(event, ClientRequest) else event


def queued(run: Run[M], node: int, event: EnvironmentEvent) -> Iterator[RunMove[M]]:
    """One event of a burst. A disk that groups its writes need not complete a write for it."""
    yield from run.moves_for(node, event)
    disk = disk_of(run.states[node - 1])
    if disk and sum(1 + len(each.messages) for each in disk.writes) > MOST_WAITING:
        yield from run.moves_for(node, WriteCompleted())


def burst_moves(run: Run[M], node: int, event: EnvironmentEvent, size: int) -> Iterator[RunMove[M]]:
    """``size`` events at a server. Only the last messages stay under way, if the network allows it:
    the others would take up the rest of the run."""
    start = len(run.moves)
    for _ in range(size):
        yield from queued(run, node, event)
    if run.network != "fifo":
        for sending in [each for each in run.pending if each.origin >= start][: -len(run.nodes)]:
            run.links.hold_back(sending)
