"""Causes a timeout, such as "the election timer fires", at a server of a user's unchanged Raft.

The checker names the timeout, but the Raft has only anonymous timers on its event loop. So these
functions let the server's virtual time pass, and fire its timers in their order, until it has done
what the event stands for. For example, `election_timeout` ends as soon as the server asks for
votes. `adapter` passes them to `Machine.run`. No other server's clock moves meanwhile.

The ``traits`` are what a run before the check has shown about this Raft. A *tick* is the firing of
one timer. A *job* is unfinished work, mostly a write in an executor.
"""

from collections.abc import Iterator
from functools import partial

from raft_ref.aio.errors import CallFailed
from raft_ref.aio.loop import Timer
from raft_ref.aio.messages import APPEND, LEADER_REQUESTS, PRE_VOTE, VOTE
from raft_ref.aio.process import Process
from raft_ref.aio.snapshot import Snapshot

_PUNCTUAL_TICKS = 4
_PATIENCE = 8
_HORIZON = 200
"""In election timeouts: the wait before open calls fail, and before an event does nothing."""
LONGEST_WAIT = _PATIENCE + _HORIZON
_MOST_TICKS = 50_000
_LONGEST_SILENCE = 600.0
"""In seconds: the longest timeout of a connection. Linux itself gives up after about 15 minutes."""


def ticks(process: Process, duration: float) -> Iterator[None]:
    """Fire the timers of the next ``duration`` seconds, and yield after each.

    A task that keeps polling wakes up later and later, as it may on a busy machine.
    """
    loop = process.loop
    start = process.loop.now
    for number in range(_MOST_TICKS):
        if (timer := loop.next_timer()) is None or timer.when > start + duration:
            return
        # This bounds the ticks of a Raft that polls: each may come up to 20 intervals after the
        # last, but no later than a sixth of the time so far.
        lateness = min((loop.now - start) / 6, 20 * (timer.when - loop.now))
        is_late = number >= _PUNCTUAL_TICKS and process.traits.reads_clock
        loop.advance(max(timer.when, loop.now + lateness * is_late))
        process.settle(on_timer=True)
        yield


def _wait(process: Process) -> Iterator[None]:
    """As `ticks`, for as long as a server may need to act. Ends if it begins to write."""
    timeout = process.traits.election_timeout
    jobs = process.loop.jobs
    pending = len(jobs)
    for duration in _PATIENCE, _HORIZON:
        for _ in ticks(process, duration * timeout + process.loop.wall_clock_lag()):
            yield
            # A new job may be the write of the timeout, whose end the checker chooses. Only a job
            # that may be routine, such as a periodic flush, is finished here.
            if len(jobs) > pending:
                if pending or not process.traits.has_periodic_jobs:
                    return
                process.finish_jobs()
                yield
        if pending:
            return
        fail_calls(process)
        yield


def election_timeout(process: Process) -> None:
    """Let time pass until a non-leader asks for a vote anew, or leads. A sole server asks nobody,
    so its wait ends when it has given up an election."""
    # ``why_idle`` is set if this Raft never starts an election.
    if process.state.role == "leader" or process.traits.why_idle:
        return
    election_term = process.state.current_term + (process.state.role != "candidate")
    for _ in _wait(process):
        if not process.member.peers and process.state.current_term > election_term:
            return
        if process.state.role == "leader" or any(
            each.kind == PRE_VOTE
            or (each.kind == VOTE and (each.fields["term"], each.peer) not in process.asked)
            for each in process.sent
        ):
            return


def heartbeat_timeout(process: Process) -> None:
    """Let time pass until a leader sends, or steps down."""
    before = process.state
    loop = process.loop
    peers = len(process.member.peers)
    if before.role != "leader":
        return
    timeout = process.traits.election_timeout
    # Timers are numbered in order, so those above ``newest`` were set by the tick that sent.
    newest = next(loop.numbers)
    process.network.streams.torn.clear()
    may_send = peers and not process.traits.lacks_heartbeats
    for _ in _wait(process) if may_send else ticks(process, timeout):
        if process.state.role != "leader" or (not peers and process.state is not before):
            return
        if _reached(process):
            break
        newest = next(loop.numbers)
    # Each peer may have a timer of its own. But the new calls must not time out.
    end = loop.now + timeout
    while 0 < _reached(process) < peers and (timer := loop.next_timer()):
        if timer.number > newest or timer.when > end or process.state.role != "leader":
            return
        loop.advance(timer.when)
        process.settle(on_timer=True)


def _reached(process: Process) -> int:
    """The number of peers to which the leader has sent a request, or a part of one."""
    peers = {each.peer for each in process.sent if each.kind in LEADER_REQUESTS}
    return len(peers | process.network.streams.torn)


def fail_calls(process: Process) -> None:
    """Let all open calls fail."""
    for _, fail in process.network.open_calls():
        fail()
    process.settle()


def call_timeout(process: Process, peer: int) -> None:
    """Let the oldest open call to ``peer`` fail."""
    for to, fail in process.network.open_calls():
        if to == peer:
            fail()
            process.settle()
            return


def request_timeout(process: Process) -> None:
    """Let all open calls fail, and end the long waits of a leader's tasks for single peers. These
    are backoffs, or timeouts of calls that the Raft matches by itself."""
    fail_calls(process)
    process.loop.fire_early(partial(_is_backoff, process, {each.peer for each in process.sent}))
    process.settle()


def long_wait(process: Process) -> None:
    """Let time pass until the wall clock has made up for its steps back, and until the Raft may
    give up a silent connection. That wait grows each time that it ends no connection.

    The time passes at once, as in a pause of the process, so that each timer fires only once.
    """
    loop = process.loop
    streams = process.network.streams
    stuck = streams.stuck()
    patience = process.traits.election_timeout * _PATIENCE ** (1 + streams.fruitless_waits)
    silence = min(patience, _LONGEST_SILENCE) if stuck else 0
    for each in stuck:
        if each.has_kernel_timeout():
            # Later calls time out without this wait, which would bring an election each time.
            streams.timed.add(each.asked)
            each.close(CallFailed())
    loop.advance(loop.now + max(silence, loop.wall_clock_lag()))
    process.settle(on_timer=True)
    if silence == _LONGEST_SILENCE:
        streams.full_waits.update(set().union(*stuck.values()))
    elif stuck and not any(each.is_closing() for each in stuck):
        streams.fruitless_waits += 1


def awaits_replies(process: Process) -> bool:
    """Whether `request_timeout` would do anything."""
    backoffs = (_is_backoff(process, set(), timer) for timer in process.loop.timers)
    return bool(process.network.open_calls()) or any(backoffs)


def _is_backoff(process: Process, contacted: set[int], timer: Timer) -> bool:
    """Whether ``timer`` is a long wait of a leader's task that serves just one of several peers,
    and that peer is not among those ``contacted`` in this event."""
    peers = timer.owner.peers if timer.owner and not timer.owner.done() else set()
    return (
        process.state.role == "leader"
        and len(process.member.peers) > len(peers) == 1
        and peers.isdisjoint(contacted)
        and timer.when > process.loop.now + process.traits.election_timeout
        and not timer.handle.cancelled()
    )


def await_poll(process: Process) -> None:
    """Let a short time pass, until the server acts on a message that it has only queued."""
    before = process.state
    for _ in ticks(process, process.traits.election_timeout / 2):
        if process.sent or process.state is not before or process.loop.jobs:
            return


def await_storage(process: Process, before: Snapshot) -> None:
    """After a change of the persistent state, let a short time pass for the timer that stores it.
    A message that depends on the change ends the wait, since the write must precede it."""
    if process.state.persistent != before.persistent and not _has_gone_on(process):
        for _ in ticks(process, process.traits.election_timeout / 2):
            if _has_gone_on(process):
                return


def _has_gone_on(process: Process) -> bool:
    """Whether the server has begun a write, or has sent a message that relies on its new state."""
    state = process.state
    return bool(process.loop.jobs) or any(
        each.last_index == state.last_index
        if each.kind == APPEND
        else each.agrees or each.kind == VOTE
        for each in process.sent
        if each.fields.get("term") == state.current_term
    )
