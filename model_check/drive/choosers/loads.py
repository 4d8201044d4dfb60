"""The loads of large runs, as scripts of `model_check.drive.choosers.scripted`.

A load repeats a few acts, so that some quantity grows. Its *sequels* then make the servers use what
has grown, in each way that Raft has for it.

The largest size comes first, whatever the seed. The remaining steps go to each power of two and ten
below it, and then to sizes drawn on a logarithmic scale. Large runs take about 1,500 steps at the
depth ``quick``, and 35,000 at ``standard``. A load ends early if the servers need too many steps
for it: raft-rs reaches about 150 single commits and 60 leaders.

Shortening bisects the repetitions of a burst. With bursts of more than 150 actions, it ends after
10,000 steps. The JSON report lists each repetition, and the sizes reached in ``coverage.sizes``.

The sizes at ``standard``:

- 2,100: entries that are uncommitted, in flight, in a batch, committed at once, missed by a
  follower, in a conflicting tail, or in a snapshot; reads that wait for a quorum.
- 1,050: entries after a change of members; unanswered heartbeats; failed elections (130 with
  pre-vote, or on an adapter).
- 270: restarts; forwarded reads; reads and commits one by one; a leader's outstanding writes.
- 70: leaders in turn; snapshots; a follower's outstanding writes.
- 35: changes of members.
- 9: voters, with partitions of exactly a quorum and of one less.
"""

from __future__ import annotations

from typing import NamedTuple

from raft_ref import ChangeRequest, ClientRequest, Compact, ReadRequest, Restart
from raft_ref.disk import WriteCompleted

START = "elect first, request, sync"
"""All loads begin with a leader that has committed an entry."""


class RunLoad(NamedTuple):
    """A way to make a run large."""

    before: str
    lap: str
    """The acts that are repeated. The *size* of a run is the number of its laps."""
    sequels: tuple[str, ...]
    """The first is tried at every round size."""
    long_sequels: tuple[str, ...] = ()
    """These take a few steps for each lap."""
    needs: type = ClientRequest
    """The event without which it makes no sense."""
    features: tuple[str, ...] = ()
    """Those that are turned on for it, if they can be."""


_COMMIT = "quorum, sync"
_DEPOSE = "minority, elect helper, request"
_INHERIT = "quorum, spread!, minority, elect helper!"
_REJOIN = "connect, sync"

_OF_LAGGARDS = (
    f"{_REJOIN}, stale, request",
    f"compact, {_REJOIN}, stale, restart laggard, request",
    f"{_DEPOSE}, {_REJOIN}",
    "connect, elect laggard, request",
    f"restart first, restart helper, elect first, request, {_REJOIN}",
    f"trim, trim helper, restart helper, {_REJOIN}",
    "connect, read laggard, transfer laggard, sync",
    f"change, connect, change, sync, compact, {_DEPOSE}",
)
"""The laggards have missed many committed entries."""

ENTRIES = RunLoad(
    "isolate",
    "queue!",
    (
        *(f"{_COMMIT}, {each}" for each in _OF_LAGGARDS),
        f"quorum, spread!, isolate helper, sync, shrink, {_REJOIN}, restart helper",
        f"quorum, spread!, isolate, request, {_COMMIT}, stale helper",
        "quorum, commit!, minority, restart helper, elect helper",
        f"{_DEPOSE}, {_REJOIN}, newest first, restart first",
        f"{_DEPOSE}, compact, {_REJOIN}, restart first",
        f"{_DEPOSE}, restart first, connect, elect first, request",
        f"{_INHERIT}, read, request, {_REJOIN}",
        f"quorum, spread!, isolate, compact helper, restart helper, elect laggard, {_REJOIN}",
        f"compact, restart, connect, elect first!, read, change, request, {_REJOIN}",
        "minority, sync, read, quorum, oldest, newest, connect, sync",
        f"change, {_INHERIT}, change, request, {_REJOIN}",
        f"change, pause helper, {_COMMIT}, timeout helper, restart helper, resume, {_REJOIN}",
    ),
    (
        f"{_COMMIT}, {_DEPOSE}, {_REJOIN}",
        f"{_DEPOSE}, burst, sync, {_REJOIN}",
        f"quorum, flood, stale, {_REJOIN}",
    ),
)
"""Uncommitted entries and messages in flight; then batches, jumps of the commit index, followers
that are far behind, gaps to a snapshot, batches and snapshots that overlap a log, and tails that
conflict."""

ENTRIES_AFTER_CHANGE = RunLoad(
    "isolate, change",
    "queue!",
    (
        f"change, {_COMMIT}, compact, {_REJOIN}",
        f"{_DEPOSE}, {_REJOIN}, elect first",
        f"{_INHERIT}, change, request, {_REJOIN}",
        f"{_COMMIT}, restart first, restart helper, connect, elect first, change",
    ),
    needs=ChangeRequest,
    features=("single_server_changes",),
)
"""The last configuration is far from the end of the log."""

_OF_READS = (
    "quorum, newest, sync, read",
    f"{_DEPOSE}, read first, {_REJOIN}",
    "minority, newest, quorum, oldest, request, read, sync",
    f"restart, connect, newest, elect first, request, read laggard, {_REJOIN}",
)
READS = RunLoad(
    "isolate, expire", "read", _OF_READS, ("quorum, flood",), ReadRequest, ("read_index",)
)
"""Reads that wait for a quorum."""
EARLY_READS = READS._replace(before="restart, elect first!, isolate")
"""Reads that wait for the first commit of a term."""
FORWARDED_READS = READS._replace(
    before="mute, expire",
    lap="read helper",
    sequels=(*_OF_READS[1:], _OF_READS[0]),
    features=("read_index", "follower_reads"),
)

_OF_TIMERS = (
    f"{_REJOIN}, elect first, request, stale",
    "connect, elect laggard, request, sync",
    f"{_DEPOSE}, read first, restart laggard, {_REJOIN}",
)
HEARTBEATS = RunLoad("isolate, request, read", "heartbeat", _OF_TIMERS)
"""Heartbeats without an answer."""
TIMEOUTS = RunLoad("isolate laggard, request", "timeout laggard", _OF_TIMERS)
"""Elections that fail, and terms that are far apart."""
RESTARTS = RunLoad("quorum, request", "restart helper", _OF_TIMERS, needs=Restart)

WRITES = RunLoad(
    "quorum, pause helper",
    "request",
    (f"restart helper, resume, {_DEPOSE}", "connect, elect laggard, resume"),
    (f"resume, {_REJOIN}",),
    WriteCompleted,
    ("async_disk",),
)
"""Writes that are outstanding at a follower."""
OWN_WRITES = WRITES._replace(
    before="isolate, pause",
    sequels=(f"{_COMMIT}, restart, resume", f"{_DEPOSE}, {_REJOIN}, resume"),
)

COMMITS = RunLoad("quorum", "request", _OF_LAGGARDS)
"""Entries that are committed one by one."""
ROUNDS = READS._replace(before="quorum", long_sequels=(f"{_DEPOSE}, read first, stale first",))
"""Reads that are answered one by one."""
TERMS = RunLoad("quorum", "elect rival, request", _OF_LAGGARDS)
"""Leaders in turn, and a log with many terms."""
SNAPSHOTS = RunLoad("quorum", "request, compact", _OF_LAGGARDS, (), Compact, ("snapshots",))
CHANGES = RunLoad("quorum", "change", _OF_LAGGARDS, (), ChangeRequest, ("single_server_changes",))

QUORUMS = RunLoad(
    "isolate",
    "request",
    (
        "minority, expire, read, sync, check, heartbeat, check, restart, elect first",
        f"{_COMMIT}, expire, read, check, heartbeat, check, {_DEPOSE}",
        f"{_COMMIT}, minority, change, read, {_COMMIT}, change, {_REJOIN}",
        f"{_COMMIT}, change!, spread!, minority, elect helper, read, {_REJOIN}",
        f"{_COMMIT}, connect, elect laggard, elect helper, request, read",
    ),
)
"""For many voters: each decision is tried one short of a quorum, and with exactly a quorum."""
