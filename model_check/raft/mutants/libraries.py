"""Safe ways in which real Raft libraries differ from the paper, each beside the nearest unsafe one.

Both are written as replacements of functions of `raft_ref` (see `mutant.Mutant`). A pair tests that
the checks draw the line in the right place: they must pass the ``@control``, and report the
``@mutant``.
"""

from dataclasses import replace

from model_check.raft.bounds import Bounds, following
from model_check.raft.mutants.disk import ENTRIES, STORED, VOTES
from model_check.raft.mutants.mutant import WriteStep, control, loses_entry, mutant, with_messages
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Candidate,
    Config,
    ElectionTimeout,
    Event,
    InstallSnapshot,
    Leader,
    Members,
    Message,
    NodeState,
    PersistentState,
    PreCandidate,
    PreVote,
    Send,
    Transition,
    disk,
    election,
    node,
    replication,
)
from raft_ref.disk import AsyncDisk, Write, submit
from raft_ref.extensions import membership, prevote
from raft_ref.members import members
from raft_ref.messages import as_append_entries

_START_PRE_VOTE = prevote.start_pre_vote
_HANDLE_EVENT = node.handle_event
_HANDLE_APPEND_ENTRIES = replication.handle_append_entries
_HANDLE_INSTALL_SNAPSHOT = replication.handle_install_snapshot
_IS_ADJACENT = membership.is_adjacent
_REFUSAL = membership.refusal
_NEXT_BY_AUTO_LEAVE = membership.next_by_auto_leave

# --- answers to heartbeats -----------------------------------------------------------------------


def _answer_twice(config: Config, state: NodeState, request: AppendEntries) -> Transition:
    handled = _HANDLE_APPEND_ENTRIES(config, state, request)
    answers = with_messages(handled, AppendEntriesReply, lambda it: replace(it, match_index=0))
    return handled.then(*(each for each in answers.outputs if each not in handled.outputs))


@control(
    disk.submit,
    also=((replication.handle_append_entries, _answer_twice),),
    rule=STORED,
    seen_in="etcd, on purpose: MsgHeartbeatResp",
    bounds=replace(ENTRIES, servers=2),
)
def leader_answered_before_write(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A follower answers its leader at once, with a reply that acknowledges no entry.

    The leader counts nothing because of it, so nothing need be durable, not even the term. The
    acknowledgement follows when the write is completed.
    """
    early = tuple(
        it for it in messages if isinstance(it, AppendEntriesReply) and not it.match_index
    )
    disk, leaving = submit(disk, persistent, tuple(it for it in messages if it not in early))
    return disk, early + leaving


@loses_entry(
    disk.submit,
    rule=STORED,
    breaks="ACK-DURABLE",
    bounds=ENTRIES,
    eager=True,
)
def heartbeat_acknowledges_unwritten_entries(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A follower answers at once if a request gives it nothing to write.

    The answer to a heartbeat, or to a repeated request, acknowledges entries whose write is still
    outstanding.
    """
    if not disk.writes or persistent != disk.writes[-1].persistent:
        return submit(disk, persistent, messages)
    early = tuple(each for each in messages if isinstance(each, AppendEntriesReply))
    disk, _ = submit(disk, persistent, messages)
    writes = (
        Write(write.persistent, tuple(each for each in write.messages if each not in early))
        for write in disk.writes
    )
    return replace(disk, writes=tuple(writes)), early


# --- elections that begin with a write -----------------------------------------------------------

_OWN_PRE_VOTE = replace(VOTES, pre_vote=True, max_writes=2, only_timeout=(1, 2))


def _start_without_own(config: Config, state: NodeState) -> Transition:
    asking = _START_PRE_VOTE(config, state)
    if not isinstance(asking.state.role, PreCandidate) or prevote.has_quorum(config, asking.state):
        return asking
    return replace(asking, state=replace(state, role=PreCandidate(frozenset())))


def _submit_own(
    own: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """Submit a write for the own pre-vote, even if there is nothing to store."""
    own, leaving = submit(own, persistent, messages)
    if not own.writes and any(isinstance(each, PreVote) for each in messages):
        own = replace(own, writes=(Write(persistent),))
    return own, leaving


def _count_own(config: Config, state: NodeState, durable: PersistentState) -> WriteStep:
    if not isinstance(state.role, PreCandidate):
        return Transition(state), ()
    state = replace(state, role=PreCandidate(state.role.votes_granted | {config.id}))
    return node.after_pre_votes(config, Transition(state)), ()


@control(
    disk.submit,
    also=((prevote.start_pre_vote, _start_without_own),),
    after_write=_count_own,
    rule="Candidates: on conversion to candidate, start election (§5.2); dissertation §9.6",
    seen_in="etcd, on purpose: with asynchronous storage writes",
    bounds=_OWN_PRE_VOTE,
)
def own_pre_vote_waits_for_disk(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A pre-candidate counts its own pre-vote only when its disk has completed a write.

    If the others have answered by then, the election starts with that write. An election may start
    at any time.
    """
    return _submit_own(disk, persistent, messages)


def _count_own_and_ask(config: Config, state: NodeState, durable: PersistentState) -> WriteStep:
    counted, _ = _count_own(config, state, durable)
    return counted, tuple(each.message for each in counted.outputs if isinstance(each, Send))


@mutant(
    disk.submit,
    also=((prevote.start_pre_vote, _start_without_own),),
    after_write=_count_own_and_ask,
    rule=STORED,
    breaks="VOTE-REQUEST-DURABLE",
    bounds=_OWN_PRE_VOTE,
    expected="ElectionSafety",
    eager=True,
)
def votes_requested_with_earlier_write(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """An election starts when a write is completed, and its requests leave with that write.

    The new term and the candidate's own vote are only in the next one. After a crash, the server
    votes for another candidate of that term, or stands in it again.
    """
    return _submit_own(disk, persistent, messages)


@control(
    node.handle_event,
    rule="dissertation §9.6",
    seen_in="ra, canonical raft and MicroRaft, on purpose",
    bounds=Bounds(max_term=2, max_log=0, pre_vote=True, only_timeout=(1, 2)),
)
def candidate_retries_without_pre_vote(
    config: Config, state: NodeState, event: Event
) -> Transition:
    """A candidate whose election times out starts the next one without a pre-vote.

    An election is always safe. But the term of a candidate that is cut off keeps rising.
    """
    if isinstance(event, ElectionTimeout) and isinstance(state.role, Candidate):
        return election.start_election(config, state)
    return _HANDLE_EVENT(config, state, event)


# --- leaving a joint configuration ---------------------------------------------------------------

_LEAVING = "The leader creates the new configuration once the joint one is committed (§6)"
_BOTH_WAYS = following(
    "timeout 1, change 1, heartbeat 1, change 1, timeout 2, change 2, timeout 1",
    max_log=2,
    membership="joint",
    configurations=("2", "1+2+3"),
)


@loses_entry(
    membership.is_adjacent,
    rule=_LEAVING,
    breaks="MEMBERS-ADJACENT",
    bounds=_BOTH_WAYS,
    eager=True,
)
def joint_left_either_way_at_once(config: Config, old: Members, new: Members) -> bool:
    """A leader may leave a joint configuration for its old voters, or for its new ones, before it
    has committed an entry of its term.

    An earlier leader may hold an uncommitted step in the other direction. The old and the new
    voters then decide apart, as in the bug of 2015.
    """
    is_back = bool(old.outgoing) and (new.voters, new.outgoing) == (old.outgoing, frozenset())
    return is_back or _IS_ADJACENT(config, old, new)


def _has_own_commit(state: NodeState) -> bool:
    return state.log.term_at(state.commit_index) == state.current_term


def _leave_after_own_commit(config: Config, state: NodeState) -> Members | None:
    return _NEXT_BY_AUTO_LEAVE(config, state) if _has_own_commit(state) else None


@control(
    membership.refusal,
    also=(
        *joint_left_either_way_at_once.replacements,
        (membership.next_by_auto_leave, _leave_after_own_commit),
    ),
    rule=_LEAVING,
    seen_in="openraft, on purpose: extended membership change",
    bounds=replace(
        _BOTH_WAYS, max_log=3, script=(*_BOTH_WAYS.script[:5], "request 2", *_BOTH_WAYS.script[5:])
    ),
)
def joint_rolled_back(config: Config, state: NodeState, leader: Leader, new: Members) -> str | None:
    """A leader may leave a joint configuration for its old voters. In either direction, it first
    commits an entry of its term.

    Majorities of both the old and the new voters hold that entry. So no server is elected that
    holds an earlier, uncommitted step in the other direction.
    """
    if members(config, state).outgoing and not _has_own_commit(state):
        return "no_commit_in_term"
    return _REFUSAL(config, state, leader, new)


# --- acknowledging without comparing -------------------------------------------------------------

_DECLINING = "InstallSnapshot RPC and AppendEntries RPC, results (§5.3, §7)"


@control(
    replication.handle_append_entries,
    rule=_DECLINING,
    seen_in="etcd and raft-rs, on purpose",
    bounds=following(
        "timeout 1, request 1, request 1, compact 1, timeout 2, compact 2, heartbeat 2",
        snapshots=True,
    ),
)
def commit_index_acknowledged(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A follower acknowledges its commit index if it declines a snapshot or a request: one that
    begins below that index, or does not match its log.

    Every leader has all committed entries, so the logs match that far.
    """
    if request.prev_log_index < state.commit_index:
        request = replace(request, prev_log_index=0, prev_log_term=0, entries=(), leader_commit=0)
    handled = _HANDLE_APPEND_ENTRIES(config, state, request)
    is_matched = replication.is_consistent(state.log, request.prev_log_index, request.prev_log_term)
    is_taken = is_matched and request.prev_log_index >= state.commit_index
    if is_taken or request.term != state.current_term or not state.commit_index:
        return handled
    return handled.then(
        replication.reply_to(config, state, request, success=True, confirmed=state.commit_index)
    )


@loses_entry(
    replication.handle_install_snapshot,
    rule=_DECLINING,
    breaks="ACK-CONFIRMED",
    bounds=following(
        "timeout 1, request 1, request 1, timeout 2, request 2, compact 2, request 2, timeout 1",
        snapshots=True,
    ),
    eager=True,
)
def declined_snapshot_acknowledges_last_index(
    config: Config, state: NodeState, request: InstallSnapshot
) -> Transition:
    """A follower declines a snapshot that its log already reaches, and acknowledges its last index.

    Its entries beyond the commit index may differ from the leader's.
    """
    if request.last_included_index > state.log.last_index:
        return _HANDLE_INSTALL_SNAPSHOT(config, state, request)
    declined = replace(
        as_append_entries(request), prev_log_index=0, prev_log_term=0, leader_commit=0
    )
    return with_messages(
        _HANDLE_APPEND_ENTRIES(config, state, declined),
        AppendEntriesReply,
        lambda reply: replace(reply, match_index=state.log.last_index) if reply.success else reply,
    )
