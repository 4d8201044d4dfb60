"""Scripted workloads that make a run large, to find bugs that need a long log or many terms.

A *load* repeats a few actions, so that some quantity grows; its *size* is the number of
repetitions. Each of its *continuations* then starts from a copy of that run, and makes the servers
use what has grown. For example, `ENTRIES` gives an isolated leader 2,100 commands. One continuation
commits them all at once, and another lets a new leader overwrite them.

An action applies to the current leader, unless it names a server: `FIRST` is the first leader,
`HELPER` a follower that completes its quorum, `LAGGING` a server outside that quorum, and `RIVAL`
whichever of the first two does not lead. After each action, messages are delivered until the
cluster is quiet, unless it has ``stabilize=False``. `Do` documents the actions.

`model_check.simulator.guided.large` runs the loads. It tries the largest size first, whatever the
seed. The remaining steps go to each power of two and ten below it, and then to sizes drawn on a
logarithmic scale. Large runs take about 1,500 steps at the depth ``quick``, and 35,000 at
``standard``. A load ends early if the servers need too many steps for it: raft-rs reaches about 150
single commits and 60 leaders.

To shorten a counterexample, the number of repetitions is bisected. With more than 150 repeated
actions, that ends after 10,000 steps. The JSON report lists each repetition, and the sizes reached
in ``coverage.sizes``.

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

from typing import NamedTuple

from model_check.simulator.choosers.actions import ActionScript, Do, ScriptPart
from raft_ref import ChangeRequest, ClientRequest, Compact, ReadRequest, Restart
from raft_ref.disk import WriteCompleted

FIRST = ScriptPart.FIRST
HELPER = ScriptPart.HELPER
LAGGING = ScriptPart.LAGGING
RIVAL = ScriptPart.RIVAL

START = (Do.ELECT(FIRST), Do.PROPOSE(), Do.SYNC())
"""The script with which every load begins: a leader is elected, and commits an entry."""


class RunLoad(NamedTuple):
    """A workload that makes one quantity large, with the scripts that then exercise it."""

    before: ActionScript
    """The actions between `START` and the first repetition."""
    repeated: ActionScript
    """The actions that are repeated."""
    continuations: tuple[ActionScript, ...]
    """Alternative scripts for after the repetitions. All are tried at the largest size, and the
    first also at each power of two and ten below it."""
    long_continuations: tuple[ActionScript, ...] = ()
    """Continuations whose cost grows with the size: a few steps for each repetition."""
    needs: type = ClientRequest
    """The event that the servers must support; otherwise the load is skipped."""
    features: tuple[str, ...] = ()
    """The features that are turned on for the load, if the servers let them be chosen."""


_COMMIT = (Do.SPLIT_QUORUM(), Do.SYNC())
"""The leader commits its log with exactly a quorum; the lagging servers miss it."""
_DEPOSE = (Do.SPLIT_MINORITY(), Do.ELECT(HELPER), Do.PROPOSE())
"""The first server loses its quorum; the helper is elected and gets a command."""
_INHERIT = (
    Do.SPLIT_QUORUM(),
    Do.REPLICATE(stabilize=False),
    Do.SPLIT_MINORITY(),
    Do.ELECT(HELPER, stabilize=False),
)
"""The helper receives the leader's entries, and is elected before it sees them committed."""
_REJOIN = (Do.CONNECT(), Do.SYNC())
"""The partition ends, and all servers catch up."""

_AFTER_LAGGING = (
    (*_REJOIN, Do.REDELIVER(), Do.PROPOSE()),
    (Do.COMPACT(), *_REJOIN, Do.REDELIVER(), Do.RESTART(LAGGING), Do.PROPOSE()),
    (*_DEPOSE, *_REJOIN),
    (Do.CONNECT(), Do.ELECT(LAGGING), Do.PROPOSE()),
    (Do.RESTART(FIRST), Do.RESTART(HELPER), Do.ELECT(FIRST), Do.PROPOSE(), *_REJOIN),
    (Do.COMPACT_FEW(), Do.COMPACT_FEW(HELPER), Do.RESTART(HELPER), *_REJOIN),
    (Do.CONNECT(), Do.READ(LAGGING), Do.TRANSFER_TO(LAGGING), Do.SYNC()),
    (Do.CHANGE(), Do.CONNECT(), Do.CHANGE(), Do.SYNC(), Do.COMPACT(), *_DEPOSE),
)
"""The continuations for a run in which the lagging servers have missed many committed entries."""

ENTRIES = RunLoad(
    before=(Do.ISOLATE(),),
    repeated=(Do.ENQUEUE(stabilize=False),),
    continuations=(
        *((*_COMMIT, *script) for script in _AFTER_LAGGING),
        # The lagging servers need a snapshot, and the few entries after it.
        (
            Do.SPLIT_QUORUM(),
            Do.REPLICATE(stabilize=False),
            Do.ISOLATE(HELPER),
            Do.SYNC(),
            Do.COMPACT_MOST(),
            *_REJOIN,
            Do.RESTART(HELPER),
        ),
        # The acknowledgement of a large batch is held back.
        (
            Do.SPLIT_QUORUM(),
            Do.REPLICATE(stabilize=False),
            Do.ISOLATE(),
            Do.PROPOSE(),
            *_COMMIT,
            Do.REDELIVER(HELPER),
        ),
        # Only the old leader knows that the entries are committed.
        (
            Do.SPLIT_QUORUM(),
            Do.COMMIT(stabilize=False),
            Do.SPLIT_MINORITY(),
            Do.RESTART(HELPER),
            Do.ELECT(HELPER),
        ),
        # A new leader overwrites the entries, with its own or with a snapshot.
        (*_DEPOSE, *_REJOIN, Do.RELEASE_NEWEST(FIRST), Do.RESTART(FIRST)),
        (*_DEPOSE, Do.COMPACT(), *_REJOIN, Do.RESTART(FIRST)),
        # A candidate has a much longer log with an older last term.
        (*_DEPOSE, Do.RESTART(FIRST), Do.CONNECT(), Do.ELECT(FIRST), Do.PROPOSE()),
        # A new leader inherits the uncommitted entries.
        (*_INHERIT, Do.READ(), Do.PROPOSE(), *_REJOIN),
        # A voter or the leader restarts with the uncommitted entries.
        (
            Do.SPLIT_QUORUM(),
            Do.REPLICATE(stabilize=False),
            Do.ISOLATE(),
            Do.COMPACT(HELPER),
            Do.RESTART(HELPER),
            Do.ELECT(LAGGING),
            *_REJOIN,
        ),
        (
            Do.COMPACT(),
            Do.RESTART(),
            Do.CONNECT(),
            Do.ELECT(FIRST, stabilize=False),
            Do.READ(),
            Do.CHANGE(),
            Do.PROPOSE(),
            *_REJOIN,
        ),
        # The oldest and the newest messages arrive without those in between.
        (
            Do.SPLIT_MINORITY(),
            Do.SYNC(),
            Do.READ(),
            Do.SPLIT_QUORUM(),
            Do.RELEASE_OLDEST(),
            Do.RELEASE_NEWEST(),
            Do.CONNECT(),
            Do.SYNC(),
        ),
        # A membership change follows the entries.
        (Do.CHANGE(), *_INHERIT, Do.CHANGE(), Do.PROPOSE(), *_REJOIN),
        (
            Do.CHANGE(),
            Do.PAUSE(HELPER),
            *_COMMIT,
            Do.TIME_OUT(HELPER),
            Do.RESTART(HELPER),
            Do.RESUME(),
            *_REJOIN,
        ),
    ),
    long_continuations=(
        (*_COMMIT, *_DEPOSE, *_REJOIN),
        (*_DEPOSE, Do.BURST(), Do.SYNC(), *_REJOIN),
        (Do.SPLIT_QUORUM(), Do.RELEASE_ALL(), Do.REDELIVER(), *_REJOIN),
    ),
)
"""Many uncommitted entries at an isolated leader. The continuations turn them into large batches,
jumps of the commit index, followers that are far behind, gaps to a snapshot, batches and snapshots
that overlap a log, and long conflicting tails."""

ENTRIES_AFTER_CHANGE = RunLoad(
    before=(Do.ISOLATE(), Do.CHANGE()),
    repeated=(Do.ENQUEUE(stabilize=False),),
    continuations=(
        (Do.CHANGE(), *_COMMIT, Do.COMPACT(), *_REJOIN),
        (*_DEPOSE, *_REJOIN, Do.ELECT(FIRST)),
        (*_INHERIT, Do.CHANGE(), Do.PROPOSE(), *_REJOIN),
        (
            *_COMMIT,
            Do.RESTART(FIRST),
            Do.RESTART(HELPER),
            Do.CONNECT(),
            Do.ELECT(FIRST),
            Do.CHANGE(),
        ),
    ),
    needs=ChangeRequest,
    features=("single_server_changes",),
)
"""Many entries after a membership change, so that the configuration is far from the log's end."""

_AFTER_READS = (
    (Do.SPLIT_QUORUM(), Do.RELEASE_NEWEST(), Do.SYNC(), Do.READ()),
    (*_DEPOSE, Do.READ(FIRST), *_REJOIN),
    (
        Do.SPLIT_MINORITY(),
        Do.RELEASE_NEWEST(),
        Do.SPLIT_QUORUM(),
        Do.RELEASE_OLDEST(),
        Do.PROPOSE(),
        Do.READ(),
        Do.SYNC(),
    ),
    (
        Do.RESTART(),
        Do.CONNECT(),
        Do.RELEASE_NEWEST(),
        Do.ELECT(FIRST),
        Do.PROPOSE(),
        Do.READ(LAGGING),
        *_REJOIN,
    ),
)
"""The continuations after many reads: the leader reaches a quorum, is deposed, or restarts."""
READS = RunLoad(
    before=(Do.ISOLATE(), Do.EXPIRE_LEASES()),
    repeated=(Do.READ(),),
    continuations=_AFTER_READS,
    long_continuations=((Do.SPLIT_QUORUM(), Do.RELEASE_ALL()),),
    needs=ReadRequest,
    features=("read_index",),
)
"""Reads that wait for a quorum."""
EARLY_READS = READS._replace(before=(Do.RESTART(), Do.ELECT(FIRST, stabilize=False), Do.ISOLATE()))
"""Reads that wait for the first commit of a term."""
FORWARDED_READS = READS._replace(
    before=(Do.MUTE(), Do.EXPIRE_LEASES()),
    repeated=(Do.READ(HELPER),),
    continuations=(*_AFTER_READS[1:], _AFTER_READS[0]),
    features=("read_index", "follower_reads"),
)
"""Reads that a follower forwards to a leader that cannot send."""

_AFTER_TIMERS = (
    (*_REJOIN, Do.ELECT(FIRST), Do.PROPOSE(), Do.REDELIVER()),
    (Do.CONNECT(), Do.ELECT(LAGGING), Do.PROPOSE(), Do.SYNC()),
    (*_DEPOSE, Do.READ(FIRST), Do.RESTART(LAGGING), *_REJOIN),
)
"""The continuations after many timeouts or restarts: each has an election and a new command."""
HEARTBEATS = RunLoad(
    before=(Do.ISOLATE(), Do.PROPOSE(), Do.READ()),
    repeated=(Do.HEARTBEAT(),),
    continuations=_AFTER_TIMERS,
)
"""Heartbeats without an answer."""
TIMEOUTS = RunLoad(
    before=(Do.ISOLATE(LAGGING), Do.PROPOSE()),
    repeated=(Do.TIME_OUT(LAGGING),),
    continuations=_AFTER_TIMERS,
)
"""Elections that fail, and terms that are far apart."""
RESTARTS = RunLoad(
    before=(Do.SPLIT_QUORUM(), Do.PROPOSE()),
    repeated=(Do.RESTART(HELPER),),
    continuations=_AFTER_TIMERS,
    needs=Restart,
)
"""Many restarts of one follower."""

WRITES = RunLoad(
    before=(Do.SPLIT_QUORUM(), Do.PAUSE(HELPER)),
    repeated=(Do.PROPOSE(),),
    continuations=(
        (Do.RESTART(HELPER), Do.RESUME(), *_DEPOSE),
        (Do.CONNECT(), Do.ELECT(LAGGING), Do.RESUME()),
    ),
    long_continuations=((Do.RESUME(), *_REJOIN),),
    needs=WriteCompleted,
    features=("async_disk",),
)
"""Writes that are outstanding at a follower."""
OWN_WRITES = WRITES._replace(
    before=(Do.ISOLATE(), Do.PAUSE()),
    continuations=((*_COMMIT, Do.RESTART(), Do.RESUME()), (*_DEPOSE, *_REJOIN, Do.RESUME())),
)
"""Writes that are outstanding at the leader."""

COMMITS = RunLoad(
    before=(Do.SPLIT_QUORUM(),), repeated=(Do.PROPOSE(),), continuations=_AFTER_LAGGING
)
"""Entries that are committed one by one."""
ROUNDS = READS._replace(
    before=(Do.SPLIT_QUORUM(),),
    long_continuations=((*_DEPOSE, Do.READ(FIRST), Do.REDELIVER(FIRST)),),
)
"""Reads that are answered one by one."""
TERMS = RunLoad(
    before=(Do.SPLIT_QUORUM(),),
    repeated=(Do.ELECT(RIVAL), Do.PROPOSE()),
    continuations=_AFTER_LAGGING,
)
"""Leaders in turn, and a log with many terms."""
SNAPSHOTS = RunLoad(
    before=(Do.SPLIT_QUORUM(),),
    repeated=(Do.PROPOSE(), Do.COMPACT()),
    continuations=_AFTER_LAGGING,
    needs=Compact,
    features=("snapshots",),
)
"""Many snapshots, one after each command."""
CHANGES = RunLoad(
    before=(Do.SPLIT_QUORUM(),),
    repeated=(Do.CHANGE(),),
    continuations=_AFTER_LAGGING,
    needs=ChangeRequest,
    features=("single_server_changes",),
)
"""Many membership changes, all of one lagging server."""

QUORUMS = RunLoad(
    before=(Do.ISOLATE(),),
    repeated=(Do.PROPOSE(),),
    continuations=(
        (
            Do.SPLIT_MINORITY(),
            Do.EXPIRE_LEASES(),
            Do.READ(),
            Do.SYNC(),
            Do.CHECK_QUORUM(),
            Do.HEARTBEAT(),
            Do.CHECK_QUORUM(),
            Do.RESTART(),
            Do.ELECT(FIRST),
        ),
        (
            *_COMMIT,
            Do.EXPIRE_LEASES(),
            Do.READ(),
            Do.CHECK_QUORUM(),
            Do.HEARTBEAT(),
            Do.CHECK_QUORUM(),
            *_DEPOSE,
        ),
        (*_COMMIT, Do.SPLIT_MINORITY(), Do.CHANGE(), Do.READ(), *_COMMIT, Do.CHANGE(), *_REJOIN),
        (
            *_COMMIT,
            Do.CHANGE(stabilize=False),
            Do.REPLICATE(stabilize=False),
            Do.SPLIT_MINORITY(),
            Do.ELECT(HELPER),
            Do.READ(),
            *_REJOIN,
        ),
        (*_COMMIT, Do.CONNECT(), Do.ELECT(LAGGING), Do.ELECT(HELPER), Do.PROPOSE(), Do.READ()),
    ),
)
"""A load for large clusters: each decision is tried just short of a quorum, and with one."""
