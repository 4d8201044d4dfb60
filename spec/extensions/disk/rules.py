"""Rules on an asynchronous disk (Figure 2, persistent state: updated before responding to RPCs).

A promise must outlive a crash, so it leaves a server only once it is durable. Everything else may
leave earlier: a leader may send entries that it is still writing (dissertation §10.2.1), and a
follower may apply entries that it has not written yet. With a synchronous disk, every step is
durable before its messages leave, so that no step can break these rules.

Each function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None; see `spec.rule_forms`.
"""

from itertools import chain, pairwise

from raft_ref import ApplyTurn, disk, election, role_name
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    RequestVote,
    RequestVoteReply,
)
from raft_ref.types import Follower, NodeId, PersistentState, PreCandidate, Term
from spec.describe import base_text, entry_at, entry_text
from spec.observation.extensions.disk import holds_base, last_common_index, storage_of
from spec.observation.extensions.pulling import LastEntryReply
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import candidate_text

_OF_LEADERS: tuple[type[AppendEntries | InstallSnapshot], ...] = (AppendEntries, InstallSnapshot)


@rule(
    "disk",
    cites="§5.2; Fig. 2, Persistent state: updated on stable storage before responding to RPCs",
    observes="current_term voted_for outputs",
    concerns="disk",
    exercised_by="outstanding_write",
    implemented_by=disk.submit,
)
def vote_durable(step: ObservedStep) -> Mismatch | None:
    """A granted vote leaves a server only once the term and the vote are durable."""
    for reply, _ in step.maybe_leaving(RequestVoteReply):
        if reply.vote_granted:
            mismatch = _forgotten_vote(step.after.durable, reply.term, reply.destination)
            if mismatch is not None and step.has_left(reply):
                return mismatch
    return None


@rule(
    "disk",
    cites="§5.2; Fig. 2, Persistent state, and Candidates: vote for self",
    observes="current_term voted_for outputs",
    concerns="disk",
    exercised_by="outstanding_write",
    implemented_by=disk.submit,
)
def vote_request_durable(step: ObservedStep) -> Mismatch | None:
    """A RequestVote leaves a server only once its term and the candidate's own vote, if any, are
    durable. The same holds for a leader's requests, since a sole voter leads without sending a
    RequestVote."""
    # The log need not be: a server that restarts can only be elected in a later term, with the log
    # that it then has. And a leader does not count itself for entries that it has not written.
    durable = step.after.durable
    own = step.after.id
    for request, made_in in step.maybe_leaving(RequestVote):
        members = made_in.log.members_at(made_in.log.last_index)
        abstains = made_in.voted_for != own and members is not None and not members.is_voter(own)
        if abstains and durable.current_term >= request.term:
            continue
        mismatch = _forgotten_vote(durable, request.term, request.source)
        if mismatch is not None and step.has_left(request):
            return mismatch
    # A sole voter leads before any RequestVote has left. If a crash took its term or its vote, it
    # could send other entries of that term to its learners.
    for sent, made_in in chain.from_iterable(map(step.maybe_leaving, _OF_LEADERS)):
        mismatch = _forgotten_vote(durable, sent.term, own) if made_in.voted_for == own else None
        if mismatch is not None and step.has_left(sent):
            return mismatch
    return None


@rule(
    "disk",
    cites="§5.3; Fig. 2, Persistent state: updated on stable storage before responding to RPCs",
    observes="current_term log outputs",
    concerns="disk",
    allowed_by="leader_commit",
    exercised_by="outstanding_write",
    implemented_by=disk.submit,
)
def ack_durable(step: ObservedStep) -> Mismatch | None:
    """An acknowledgement of entries leaves a server only once its term is durable. The entries must
    be durable too, unless the server knows that they are committed. No disk write deletes stored
    entries that the log keeps, even to write them again."""
    # An answer to a heartbeat may confirm a read. It says that the server has not voted in a later
    # term, and no crash makes that false.
    state = step.after.state
    for reply, written in step.maybe_leaving(AppendEntriesReply):
        if not reply.success or not reply.match_index:
            continue
        # After a fault, the write for which the reply has waited may lack its entries.
        is_doubtful = storage_of(state).is_faulty and reply.term == state.current_term
        made_in = state.persistent if is_doubtful else written
        if isinstance(reply, LastEntryReply) and _goes_to_non_leader(reply, step.after):
            continue
        mismatch = (
            _forgotten_term(step.after.durable, reply.term)
            if step.after.durable.current_term < reply.term
            else _unwritten_entry(step.after, reply, made_in)
        )
        if mismatch is not None and step.has_left(reply):
            return mismatch
    return _deleted_entry(step)


@rule(
    "disk",
    cites="§5.2; Fig. 2, Persistent state: currentTerm and votedFor",
    observes="current_term voted_for",
    concerns="disk",
    exercised_by="outstanding_write",
    implemented_by=disk.submit,
)
def vote_stored_with_term(step: ObservedStep) -> Mismatch | None:
    """A disk stores a vote and its term atomically. Only a new term without a vote may be stored
    first."""
    if storage_of(step.after.state).has_error:
        return _overwritten_vote(step)
    for before, stored in step.maybe_stored:
        if (mismatch := _torn_vote(before, stored, step.after.state.persistent)) is None:
            continue
        if _has_term_in_log(step, stored):
            continue
        # A compaction may change the logs of outstanding writes. Their votes have been judged.
        known = step.before.stages
        judged = pairwise(map(_term_and_vote, known))
        if stored not in known and (_term_and_vote(before), _term_and_vote(stored)) not in judged:
            return mismatch
    return None


@rule(
    "disk",
    cites="Fig. 2, Candidates: on conversion to candidate, increment currentTerm; dissertation "
    "§10.2.1",
    observes="current_term role",
    concerns="role",
    exercised_by="outstanding_write",
    implemented_by=election.start_election,
)
def candidate_new_term(step: ObservedStep) -> Mismatch | None:
    """A server with an asynchronous disk never becomes a candidate without increasing its term: it
    may have led the old term, and a crash may have lost entries that it sent."""
    before, after = step.before.state, step.after.state
    was_follower = isinstance(before.role, Follower | PreCandidate)
    if step.after.disk is None or not step.keeps_term or not was_follower:
        return None
    if isinstance(after.role, Follower | PreCandidate):
        return None
    term = f"the term of the new {role_name(after.role)}"
    return Mismatch(
        term,
        f"above {before.current_term}",
        str(after.current_term),
        key=f"term-of-new/{role_name(after.role)}",
    )


def _goes_to_non_leader(fetch: LastEntryReply, sender: MonitorState) -> bool:
    """Whether another server than its receiver is known to lead the term, so nobody counts it."""
    leaders = sender.evidence.leaders if fetch.term == sender.state.current_term else ()
    return bool(leaders) and fetch.destination not in leaders


def _unwritten_entry(
    server: MonitorState, reply: AppendEntriesReply, made_in: PersistentState
) -> Mismatch | None:
    """The first entry that the disk lacks, although the leader may count ``reply`` to commit it."""
    made = made_in.log
    durable = server.durable.log
    log = server.state.log
    if not holds_base(made, durable) or durable.last_term > reply.term:
        return None  # a later snapshot or leader's log is durable, with all that can be committed
    # No quorum is counted again for a committed entry, not even after a change of members. A commit
    # of a later term does not help: a crash may lose that term, and a leader in between be elected.
    committed = made.snapshot_index
    if reply.term == server.state.current_term:
        committed = max(committed, log.snapshot_index, server.evidence.leader_commit)
    first = max(committed, last_common_index(made, durable)) + 1
    acknowledged = made.entry_at(first)
    # If a later leader has replaced the entry since, this reply can no longer commit it. A snapshot
    # may still hold it.
    is_held = first <= log.snapshot_index or log.entry_at(first) == acknowledged
    # One write may store several steps, so that it already lacks the replaced entry.
    is_replaced = acknowledged is None and reply.term < made_in.current_term
    if first > reply.match_index or not is_held or is_replaced:
        return None
    if not holds_base(durable, made):
        return Mismatch(
            "the snapshot on disk", base_text(made), base_text(durable), key="stored-snapshot"
        )
    held = f"{entry_text(acknowledged)}, as acknowledged"
    return Mismatch(f"entry {first} on disk", held, entry_at(durable, first), key="stored-entry")


def _deleted_entry(step: ObservedStep) -> Mismatch | None:
    """The first entry that an idle disk is asked to delete, although the log keeps it."""
    old, new = step.before.disk, step.after.disk
    # While work waits, one leader may replace an entry and the next bring it back. Then it must be
    # deleted and written again. SNAPSHOT-KEEPS judges the writes of a snapshot.
    if old is None or new is None or old.writes or not new.writes or step.advances_base:
        return None
    if storage_of(step.after.state).has_error:  # a retry may first undo the write that has failed
        return None
    stored = old.durable.log
    log = step.after.state.log
    lost = min(write.persistent.log.last_index for write in new.writes) + 1
    if step.is_restart and new.durable.log.snapshot_index < stored.snapshot_index:
        # The start still has to cut the log to a snapshot. The log keeps no entry up to that.
        lost = max(lost, stored.snapshot_index + 1)
    if lost > stored.last_index or isinstance(step.event, ApplyTurn):
        return None
    if stored != step.before.state.log or lost > last_common_index(stored, log):
        return None
    return Mismatch(f"entry {lost} on disk", "kept, as in the log", "deleted", key="deleted-entry")


def _torn_vote(
    before: PersistentState, stored: PersistentState, current: PersistentState
) -> Mismatch | None:
    """Why a disk must not replace the term and vote ``before`` by those of ``stored``."""
    allowed = {before.voted_for} if stored.current_term == before.current_term else {None}
    if stored.current_term == current.current_term:  # VOTE-ONCE judges a change in memory
        allowed |= {current.voted_for}
    if stored.current_term < before.current_term:
        return _forgotten_term(stored, before.current_term)
    if stored.voted_for in allowed:
        return None
    votes = " or ".join(sorted(map(candidate_text, allowed)))
    where = f"the vote stored with term {stored.current_term}"
    return Mismatch(where, votes, candidate_text(stored.voted_for), key="vote-stored-with-term")


def _overwritten_vote(step: ObservedStep) -> Mismatch | None:
    """How a write loses a term or vote that the server both holds and has stored.

    A write that fails may still take effect. The disk is then ahead of the memory, and a later
    write may undo what the server has never acted on.
    """
    old, new = step.before.state.persistent, step.after.state.persistent
    for before, stored in step.stored:
        if not (mismatch := _lost_vote(before, stored, new)) or _has_term_in_log(step, stored):
            continue
        # One step may undo a failed write, and then take and store that term or vote after all.
        if _lost_vote(before, stored, old) or _lost_vote(before, step.after.stages[-1], new):
            return mismatch
    return None


def _lost_vote(
    before: PersistentState, stored: PersistentState, held: PersistentState
) -> Mismatch | None:
    """How ``stored`` lacks a term or vote that both the disk ``before`` and the memory hold."""
    if stored.current_term < (term := min(before.current_term, held.current_term)):
        return _forgotten_term(stored, term)
    is_held = held.voted_for is not None and _term_and_vote(before) == _term_and_vote(held)
    if is_held and stored.current_term == term and stored.voted_for != held.voted_for:
        return _torn_vote(before, stored, held)
    return None


def _has_term_in_log(step: ObservedStep, stored: PersistentState) -> bool:
    """Whether a start has taken its term from the last entry of ``stored``, which became durable
    before the term did."""
    taken = stored.log.last_term, None
    is_ahead = stored.log.last_term > stored.current_term
    return step.is_restart and is_ahead and _term_and_vote(step.before.durable) == taken


def _term_and_vote(state: PersistentState) -> tuple[Term, NodeId | None]:
    return state.current_term, state.voted_for


def _forgotten_vote(durable: PersistentState, term: Term, candidate: NodeId) -> Mismatch | None:
    """How a crash would lose a vote; None if the vote is durable, or its term has passed."""
    if durable.current_term < term:
        return _forgotten_term(durable, term)
    if durable.current_term > term or durable.voted_for == candidate:
        return None
    stored = candidate_text(durable.voted_for)
    return Mismatch(
        f"the durable vote in term {term}", f"for S{candidate}", stored, key="durable-vote"
    )


def _forgotten_term(durable: PersistentState, term: Term) -> Mismatch:
    return Mismatch(
        "the durable term", f"at least {term}", str(durable.current_term), key="durable-term"
    )
