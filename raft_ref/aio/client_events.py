"""Carries out the checker's events that concern clients, such as a read or a request for a
snapshot.

`adapter` passes one of these functions to `Machine.run`, which calls it with the running server
(`Process`). Some only let virtual time pass, since a Raft may answer a client only after a sleep.
"""

from raft_ref.aio import timers
from raft_ref.aio.process import Process

_PAUSE = 40
"""In election timeouts: longer than clients usually wait."""


def read(process: Process, number: int, lease: int | None = None) -> None:
    """A client reads. ``lease`` is the term of a lease that the server may hold."""
    process.clients.read(number)
    process.clients.reading[number] = lease
    process.settle()


def late_read(process: Process, number: int, leases: float = 1.0) -> None:
    """A client reads after the time of some ``leases``, in which no message has arrived."""
    end = process.loop.now + leases * process.longest_lease
    for _ in timers.ticks(process, end - process.loop.now):
        if process.state.role != "leader":
            break
    else:
        process.loop.advance(end)
    read(process, number)


def take_snapshot(process: Process) -> None:
    """The application asks for a snapshot."""
    process.clients.take_snapshot()
    process.settle()


def client_wait(process: Process) -> None:
    """Let time pass for the backoff or the timeout of a client. A leader pauses for long, but
    another server would campaign then."""
    if process.state.role == "leader":
        process.loop.advance(process.loop.now + _PAUSE * process.traits.election_timeout)
        process.settle(on_timer=True)
    else:
        short_wait(process)


def short_wait(process: Process) -> None:
    """Let time pass for the tasks that poll the commit index, but less than an election takes."""
    end = process.loop.now + process.traits.election_timeout / 2
    for _ in timers.ticks(process, end - process.loop.now):
        if process.sent or process.loop.is_working():
            return
    process.loop.now = max(process.loop.now, end)  # so that several waits outlast a longer sleep
