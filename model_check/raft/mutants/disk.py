"""Bugs in how a server uses an asynchronous disk (`raft_ref.disk`), as mutants.

Each sends a message before the state that it promises is durable, or stores a state that the server
never had. The mutants of `persistence` show what the same bugs look like where writes are not
observed.
"""

from dataclasses import replace

from model_check.kernel.explore import Beam
from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import WriteStep, loses_entry, mutant
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Config,
    Follower,
    Index,
    Leader,
    Message,
    NodeState,
    PersistentState,
    RequestVote,
    RequestVoteReply,
    Transition,
    commit,
    disk,
    node,
)
from raft_ref.disk import AsyncDisk, Write, complete, submit
from raft_ref.members import members

STORED = "Persistent state on all servers: updated on stable storage before responding to RPCs"
VOTES = Bounds(disk="async", max_log=0, restarts=True, max_restarts=1)
ENTRIES = Bounds(
    disk="async", max_term=2, values=1, restarts=True, max_restarts=1, max_election_timeouts=2
)


def _script(end: str) -> Bounds:
    """Five servers, of which S3 loses an entry of term 2 that it has acknowledged.

    With three, every server that could miss an election has voted in it, and that vote is durable.
    """
    start = (
        "timeout 1, write 1, write 4, write 5, request 1, write 1, write 2, "
        "timeout 2, write 2, write 4, write 5, request 2, write 2, write 3, write 4, restart 3"
    )
    return Bounds(
        disk="async",
        max_writes=2,
        servers=5,
        max_term=3,
        values=1,
        restarts=True,
        heartbeats=False,
        script=tuple(f"{start}, {end}".split(", ")),
    )


def _submit_but(
    kind: type[Message], own: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """Submit a write, for which messages of this ``kind`` do not wait."""
    early = tuple(each for each in messages if isinstance(each, kind))
    others = tuple(each for each in messages if not isinstance(each, kind))
    own, leaving = submit(own, persistent, others)
    return own, leaving + early


@mutant(
    disk.submit,
    rule=STORED,
    breaks="VOTE-DURABLE",
    seen_in="tikv#1610, etcd's MustSync",
    bounds=VOTES,
    expected="ElectionSafety",
)
def vote_sent_before_it_is_durable(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A granted vote does not wait for the disk.

    A crash loses the vote and its term, and the server votes again in that term.
    """
    return _submit_but(RequestVoteReply, disk, persistent, messages)


@mutant(
    disk.submit,
    rule=STORED,
    breaks="VOTE-REQUEST-DURABLE",
    seen_in="etcd before e9e525d (asynchronous storage)",
    bounds=VOTES,
    expected="ElectionSafety",
)
def vote_requested_before_own_is_durable(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A RequestVote does not wait until the candidate's term and its vote for itself are durable.

    After a crash, the server votes for another candidate of that term, or stands in it again, and
    counts votes that were granted before the crash.
    """
    return _submit_but(RequestVote, disk, persistent, messages)


@mutant(
    disk.submit,
    rule="Persistent state: currentTerm and votedFor, in one write",
    breaks="VOTE-DURABLE",
    seen_in="hashicorp/raft#661 (claimed there)",
    bounds=replace(VOTES, max_writes=2),
    expected="ElectionSafety",
)
def vote_sent_between_two_writes(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A voter stores a new term in one write and its vote in a second one, and its reply waits only
    for the first.

    A crash between the two leaves the term without the vote that was granted in it.
    """
    latest = disk.writes[-1].persistent if disk.writes else disk.durable
    is_vote = any(isinstance(each, RequestVoteReply) for each in messages)
    if persistent.current_term == latest.current_term or not is_vote:
        return submit(disk, persistent, messages)
    disk, _ = submit(disk, replace(persistent, voted_for=None), messages)
    return submit(disk, persistent, ())


@mutant(
    disk.submit,
    rule="Persistent state: currentTerm and votedFor, in one write",
    breaks="VOTE-STORED-WITH-TERM",
    seen_in="willemt/raft before 854a06d (persist term and vote atomically)",
    bounds=replace(VOTES, max_term=2, max_writes=2, max_election_timeouts=3),
    expected="ElectionSafety",
    eager=True,
)
def vote_cleared_before_term_is_stored(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A server that enters a new term clears its vote in one write, and stores the term in a second
    one. All messages wait for both.

    A crash between the two leaves the old term without the vote that was granted in it.
    """
    latest = disk.writes[-1].persistent if disk.writes else disk.durable
    if persistent.current_term > latest.current_term:
        disk, _ = submit(disk, replace(latest, voted_for=None), ())
    return submit(disk, persistent, messages)


@loses_entry(
    disk.submit,
    rule=STORED,
    breaks="ACK-DURABLE",
    seen_in=("yugabyte#32875", "camunda#4160 and #6784", "d-engine#447", "RaftFsync.tla"),
    bounds=ENTRIES,
)
def entries_acknowledged_before_durable(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """An acknowledgement does not wait for the disk.

    If the follower crashes, fewer servers hold the entries than the leader has counted.
    """
    return _submit_but(AppendEntriesReply, disk, persistent, messages)


@loses_entry(
    disk.submit,
    rule="Persistent state: currentTerm and log[]",
    breaks="ACK-DURABLE",
    bounds=_script("write 3, write 3, write 1, timeout 1, write 1, write 3, write 5"),
    eager=True,
    beam=Beam(width=2000),
)
def entries_stored_before_their_term(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A follower stores entries in one write and their term in a second one, and acknowledges the
    entries after the first.

    A crash between the two returns it to an earlier term, whose leader may still replace the
    entries.
    """
    latest = disk.writes[-1].persistent if disk.writes else disk.durable
    if persistent.log == latest.log or persistent.current_term == latest.current_term:
        return submit(disk, persistent, messages)
    disk, _ = submit(disk, replace(latest, log=persistent.log), messages)
    return submit(disk, persistent, ())


@loses_entry(
    disk.complete,
    rule=STORED,
    breaks="ACK-DURABLE",
    seen_in="etcd-io/raft: why stableTo compares the term as well as the index",
    bounds=_script("write 1, timeout 1, write 1, write 3, write 5"),
    eager=True,
    beam=Beam(width=1000),
)
def acknowledged_once_index_is_durable(
    disk: AsyncDisk,
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """An acknowledgement waits only until the disk holds some entry at its index.

    That may be an entry which the server has replaced since, while the new one is not written yet.
    """
    disk, leaving = complete(disk)
    last = disk.durable.log.last_index
    waiting = []
    for write in disk.writes:
        early = tuple(
            each
            for each in write.messages
            if isinstance(each, AppendEntriesReply) and 0 < each.match_index <= last
        )
        leaving += early
        others = tuple(each for each in write.messages if each not in early)
        waiting.append(Write(write.persistent, others))
    return replace(disk, writes=tuple(waiting)), leaving


@loses_entry(
    node.restart,
    rule="Volatile state: commitIndex, if it is stored, not before the entries",
    breaks="COMMIT-CONFIRMED",
    bounds=ENTRIES,
    eager=True,
)
def commit_index_stored_before_entries(state: NodeState) -> NodeState:
    """A server stores its commit index at once, and the entries later.

    After a crash, it takes any entry that it receives at that index for committed.
    """
    base = state.log.snapshot_index
    return NodeState(state.persistent, Follower(), state.commit_index, last_applied=base)


@loses_entry(
    disk.submit,
    rule="Leaders: a majority of servers, the leader included, have stored the entry (§5.3)",
    breaks="COMMIT-QUORUM",
    seen_in=("RaftFsync.tla", "etcd#14370, before 437bcb8", "d-engine#447"),
    bounds=ENTRIES,
    eager=True,
)
def leader_counts_what_it_has_not_written(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A leader sends entries before its own write of them is completed, which is allowed, and
    counts itself among the servers that hold them, which is not.

    If it crashes, only one follower still has the entry.
    """
    return _submit_but(AppendEntries, disk, persistent, messages)


def _acknowledge_own_write(config: Config, state: NodeState, durable: PersistentState) -> WriteStep:
    leader = state.role
    if not isinstance(leader, Leader) or durable.log.last_term != state.current_term:
        return Transition(state), ()
    match_index = leader.match_index.raised(config.id, durable.log.last_index)
    return Transition(replace(state, role=replace(leader, match_index=match_index))), ()


def _has_durable_majority(config: Config, state: NodeState, leader: Leader, index: Index) -> bool:
    holders = {peer for peer, match_index in leader.match_index.items() if match_index >= index}
    # A sole voter has a synchronous disk, which reports no completed writes.
    return any(map(members(config, state).is_quorum, map(frozenset, (holders, {config.id}))))


@mutant(
    disk.submit,
    also=((commit.has_majority, _has_durable_majority),),
    after_write=_acknowledge_own_write,
    rule="dissertation §10.2.1: the leader may write to its disk in parallel",
    seen_in="etcd, hashicorp/raft, TiKV",
    bounds=ENTRIES,
    kind="equivalent",
    eager=True,
)
def leader_writes_in_parallel(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A leader sends entries before its own write of them is completed, and counts itself only
    once it is.

    This is still Raft: every committed entry is durable on a majority.
    """
    if replace(persistent, log=disk.durable.log) != disk.durable:
        return submit(disk, persistent, messages)  # a sole voter leads before its vote is durable
    return _submit_but(AppendEntries, disk, persistent, messages)
