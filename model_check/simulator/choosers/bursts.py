"""Generates bursts in random runs: one event, repeated many times in a row at one server.

For example, a leader that has just accepted a command gets 64 more. That fills queues and batches,
in the midst of whatever faults and features the run has.
"""

from collections.abc import Iterator
from random import Random

from model_check.simulator.run import NEW_COMMAND, Run, RunMove
from model_check.simulator.servers import RoutedMessage
from raft_ref import ClientRequest, HeartbeatTimeout, Leader, ReadRequest, Restart
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.disk import disk_of

MOST_WAITING = 16
"""The length of a disk's queue (writes, and messages that wait for them) above which a burst lets a
write complete."""
_SHARES: dict[type, float] = {
    ClientRequest: 1,
    ReadRequest: 0.7,
    Restart: 0.2,
    HeartbeatTimeout: 0.1,
}
"""The chance that an event of this class begins a burst."""


def burst_event(step: MonitoredStep, chance: Random) -> EnvironmentEvent | None:
    """The event of ``step``, if a random draw makes it the start of a burst; otherwise None.

    An event that has had no effect on a non-leader never starts a burst.
    """
    event = step.event
    if not isinstance(event, ClientRequest | ReadRequest | Restart | HeartbeatTimeout):
        return None
    has_effect = isinstance(step.after.role, Leader) or step.after != step.before
    if not has_effect or chance.random() >= _SHARES.get(type(event), 0):
        return None
    return NEW_COMMAND if isinstance(event, ClientRequest) else event


def queued[MessageT: RoutedMessage](
    run: Run[MessageT], node: int, event: EnvironmentEvent
) -> Iterator[RunMove[MessageT]]:
    """The moves for one event of a burst: the event, and a completed write if the disk's queue is
    longer than `MOST_WAITING`. A disk that groups its writes may never need that."""
    yield from run.moves_for(node, event)
    disk = disk_of(run.states[node - 1])
    if disk and sum(1 + len(write.messages) for write in disk.writes) > MOST_WAITING:
        yield from run.moves_for(node, WriteCompleted())


def burst_moves[MessageT: RoutedMessage](
    run: Run[MessageT], node: int, event: EnvironmentEvent, size: int
) -> Iterator[RunMove[MessageT]]:
    """The moves that cause ``event`` at a server ``size`` times.

    All but the last few resulting messages are then held back, unless links are FIFO: delivering
    them would take up the rest of the run.
    """
    start = len(run.moves)
    for _ in range(size):
        yield from queued(run, node, event)
    if run.network != "fifo":
        for sent in [sent for sent in run.pending if sent.origin >= start][: -len(run.nodes)]:
            run.links.hold_back(sent)
