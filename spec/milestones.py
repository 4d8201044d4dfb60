"""Milestones of Raft: events that a run should include for its verdict to mean much.

"Election Safety holds" means little if no two candidates ever competed. An exploration reports
which milestones it reached. Each rule and each property names the milestones without which no run
can violate it. Those of an extension are in its folder of `spec.extensions`.
"""

from collections.abc import Collection, Container, Sequence
from itertools import chain
from operator import attrgetter

from raft_ref.events import (
    Apply,
    ClientRequest,
    ElectionTimeout,
    Event,
    NotLeader,
    Output,
    Receive,
    Restart,
    Send,
)
from raft_ref.features import MEMBERSHIP
from raft_ref.messages import AppendEntries, AppendEntriesReply, RequestVote, RequestVoteReply
from raft_ref.types import Candidate, Follower, Leader, Members, NodeState
from spec.extensions.disk.milestones import LOST_WRITE, OUTSTANDING_WRITE
from spec.extensions.elections import milestones as elections
from spec.extensions.leases import milestones as leases
from spec.extensions.membership import milestones as membership
from spec.extensions.reads import milestones as reads
from spec.extensions.replication import milestones as replication
from spec.extensions.snapshots import milestones as snapshots
from spec.observation.answers import ClientAnswer
from spec.observation.extensions.pulling import FetchDiverged
from spec.observation.key_value import AppliedCommands, Contents
from spec.observation.observed_step import becomes_leader
from spec.observation.sequences import common_length
from spec.observation.shared_log import differences
from spec.properties import RaftStep
from spec.property_forms import Milestone

type RaftMilestone = Milestone[NodeState, Event, Output]


def _election(step: RaftStep) -> bool:
    return becomes_leader(step.before, step.after)


def _is_refusal(output: Output) -> bool:
    match output:
        case Send(RequestVoteReply(vote_granted=False) | AppendEntriesReply(success=False)):
            return True
        case _:
            return False


def _refused_a_vote(step: RaftStep) -> bool:
    """Whether the step answers a RequestVote of the server's own term with a refusal."""
    match step.event:
        case Receive(RequestVote(term=term)) if term == step.after.current_term:
            return any(map(_is_refusal, step.outputs))
        case _:
            return False


def _contested_election(step: RaftStep) -> bool:
    """Some Rafts refuse by silence, and an adapter may hide a candidate's vote for itself."""
    state = step.after
    has_stood = isinstance(step.after.role, Candidate | Leader)
    match step.event:
        case Receive(RequestVote(term=term, source=rival)) if term == state.current_term:
            if has_stood or state.voted_for not in (None, rival):
                return True
    return _refused_a_vote(step) and state.voted_for is not None


def _vote_refused_for_log(step: RaftStep) -> bool:
    """Some Rafts refuse by silence, or wait before they reply or before they decide."""
    state = step.after
    if state.voted_for is not None:
        return False
    if _refused_a_vote(step):
        return True
    if state.current_term == step.before.current_term:
        return False
    match step.event:
        case Receive(RequestVote() as request):
            theirs = request.last_log_term, request.last_log_index
            is_outdated = theirs < (state.log.last_term, state.log.last_index)
            return is_outdated and request.term == state.current_term
        case Receive():
            return False
        case _:
            replies = (output.message for output in step.outputs if isinstance(output, Send))
            return any(isinstance(it, RequestVoteReply) and not it.vote_granted for it in replies)


def _split_vote(step: RaftStep) -> bool:
    return isinstance(step.event, ElectionTimeout) and isinstance(step.before.role, Candidate)


def _leader_change(step: RaftStep) -> bool:
    match step.event:
        case Receive(AppendEntries(term=term)):
            return isinstance(step.before.role, Leader) and term > step.before.current_term
        case _:
            return False


def _election_with_entries(step: RaftStep) -> bool:
    return _election(step) and bool(step.before.log.entries)


def _append(step: RaftStep) -> bool:
    is_request = isinstance(step.event, ClientRequest)
    return is_request and step.after.log.last_index > step.before.log.last_index


def _replication(step: RaftStep) -> bool:
    before, after = step.before.log, step.after.log
    if not isinstance(step.after.role, Follower) or before is after:
        return False
    held = before.entries
    entries = after.entries
    kept = held[max(after.snapshot_index - before.snapshot_index, 0) :]
    content = attrgetter("term", "payload", "members")
    new = entries[common_length(kept, entries) :]
    return any(content(entry) not in map(content, held) for entry in new)


def _rejection(step: RaftStep) -> bool:
    match step.event:
        case Receive(FetchDiverged(term=term)):  # here the leader has compared the logs
            return term == step.after.current_term
        case Receive(AppendEntries(term=term)) if term == step.after.current_term:
            return any(map(_is_refusal, step.outputs))
        case _:
            return False


def _truncation(step: RaftStep) -> bool:
    held = step.before.log
    return any(differences(held, step.after.log, until=held.last_index))


def _figure_8(step: RaftStep) -> bool:
    """Whether a leader learns that a later leader has another entry in the place of one that it
    knows to be on a majority."""
    role = step.before.role
    log = step.before.log
    match step.event:
        case Receive(AppendEntries() as request) if isinstance(role, Leader):
            index = request.prev_log_index
        case _:
            return False
    is_later = request.term > step.before.current_term
    if not is_later or log.term_at(index) in (None, request.prev_log_term):
        return False
    holders = {peer for peer, known in role.match_index.items() if known >= index}
    everyone = Members(frozenset({request.source, request.destination, *role.match_index}))
    members = log.members_at(log.last_index) or everyone
    return members.is_quorum(frozenset({request.destination, *holders}))


def _commit(step: RaftStep) -> bool:
    is_leader = isinstance(step.after.role, Leader)
    return is_leader and step.after.commit_index > step.before.commit_index


def _follower_commit(step: RaftStep) -> bool:
    is_follower = isinstance(step.after.role, Follower)
    return is_follower and step.after.commit_index > step.before.commit_index


def _commit_of_older_term(step: RaftStep) -> bool:
    index = step.before.commit_index + 1
    is_compacted = index < step.after.log.snapshot_index  # by the same step
    term = (step.before if is_compacted else step.after).log.term_at(index)
    return _commit(step) and term is not None and term < step.after.current_term


def _older_term_acknowledged(step: RaftStep) -> bool:
    state = step.before
    match step.event:
        case Receive(AppendEntriesReply(success=True, term=term, match_index=index)):
            is_open = isinstance(state.role, Leader) and index > state.commit_index
            is_older = state.log.term_at(index) not in (None, term)
            return is_open and is_older and term == state.current_term
        case _:
            return False


def _apply(step: RaftStep) -> bool:
    return any(isinstance(output, Apply) for output in step.outputs)


def _write_acknowledged(step: RaftStep) -> bool:
    outputs: Sequence[object] = step.outputs
    answers = (output for output in outputs if isinstance(output, ClientAnswer))
    return any(it.outcome in ("accepted", "committed") and it.members is None for it in answers)


def _store_reported(step: RaftStep) -> bool:
    outputs: Sequence[object] = step.outputs
    return any(
        isinstance(output, AppliedCommands)
        or (isinstance(output, Contents) and (output.values or output.commands))
        for output in outputs
    )


def _redirect(step: RaftStep) -> bool:
    return any(
        isinstance(output, NotLeader) and output.leader is not None for output in step.outputs
    )


def _stale_message(step: RaftStep) -> bool:
    match step.event:
        case Receive(message):
            return message.term < step.before.current_term
        case _:
            return False


def _restart_in_a_term(step: RaftStep) -> bool:
    return isinstance(step.event, Restart) and step.before.current_term > 0


def _restart_with_vote(step: RaftStep) -> bool:
    return isinstance(step.event, Restart) and step.before.voted_for is not None


def _restart_with_entries(step: RaftStep) -> bool:
    return isinstance(step.event, Restart) and bool(step.before.log.entries)


def _restart_of_leader(step: RaftStep) -> bool:
    return isinstance(step.event, Restart) and isinstance(step.before.role, Leader)


def _restart_after_commit(step: RaftStep) -> bool:
    return isinstance(step.event, Restart) and step.before.commit_index > 0


MILESTONES: tuple[RaftMilestone, ...] = (
    Milestone("election", "a candidate became leader", _election),
    Milestone("contested_election", "a second candidate was refused a vote", _contested_election),
    Milestone("split_vote", "a candidate timed out and tried again", _split_vote),
    Milestone("leader_change", "a leader heard from a later leader", _leader_change),
    Milestone("append", "a leader appended a client's command", _append),
    Milestone("replication", "a follower stored an entry", _replication),
    Milestone("rejection", "a follower rejected entries: its log did not match", _rejection),
    Milestone("truncation", "a follower removed conflicting entries", _truncation),
    Milestone("commit", "a leader committed", _commit),
    Milestone("follower_commit", "a follower committed", _follower_commit),
    Milestone("apply", "a server applied an entry", _apply),
    Milestone("redirect", "a server named a leader to a client", _redirect),
    Milestone("commit_of_older_term", "an older term's entry was committed", _commit_of_older_term),
    Milestone(
        "election_with_entries", "a server with entries became leader", _election_with_entries
    ),
    Milestone("vote_refused_for_log", "a vote was refused: outdated log", _vote_refused_for_log),
    Milestone("stale_message", "a message of an older term arrived", _stale_message),
    Milestone("restart_with_vote", "a server that had voted restarted", _restart_with_vote),
    Milestone("restart_in_a_term", "a server restarted in a term above 0", _restart_in_a_term),
    Milestone("restart_with_entries", "a server with entries restarted", _restart_with_entries),
    Milestone("restart_of_leader", "a leader restarted", _restart_of_leader),
    Milestone("restart_after_commit", "a server restarted after a commit", _restart_after_commit),
)
"""The milestones, in the order in which a run usually reaches them."""

FIGURE_8: RaftMilestone = Milestone(
    "figure_8", "a later leader lacked an entry of a majority, as in Figure 8", _figure_8
)
"""The reason why a leader commits no entry of an older term by counting (§5.4.2). It reads the
leader's ``match_index``, so only checks of a core look for it."""

OLDER_TERM_ACKNOWLEDGED: RaftMilestone = Milestone(
    "older_term_acknowledged",
    "a leader learnt that a follower has its uncommitted entry of an older term",
    _older_term_acknowledged,
)
"""An exhaustive search then also tries the acknowledgements of a majority, on which a faulty leader
commits that entry. A single run may not, so only explorations of adapters look for it."""

WRITE_ACKNOWLEDGED: RaftMilestone = Milestone(
    "write_acknowledged", "a client was told that its write is in the log", _write_acknowledged
)
STORE_REPORTED: RaftMilestone = Milestone(
    "store_reported", "a key-value store showed an applied command", _store_reported
)
"""These two read the reports of an adapter, so only runs of adapters look for them."""

FEATURE_MILESTONES: dict[str, tuple[RaftMilestone, ...]] = {
    **replication.BY_FEATURE,
    **elections.BY_FEATURE,
    **snapshots.BY_FEATURE,
    **membership.BY_FEATURE,
    **reads.BY_FEATURE,
    **leases.BY_FEATURE,
}
"""By feature (`raft_ref.features`): the milestones of runs that use it."""


def milestones_of(features: Container[str]) -> tuple[RaftMilestone, ...]:
    """The milestones of Figure 2, and those of ``features``."""
    added = [each for name, each in FEATURE_MILESTONES.items() if name in features]
    if any(name in features for name in MEMBERSHIP):
        added += [(each,) for name, each in membership.WITH_CHANGES.items() if name in features]
    return tuple(dict.fromkeys(chain(MILESTONES, *added)))


def reachable_milestones(features: Collection[str], *, has_disk: bool) -> tuple[RaftMilestone, ...]:
    """The milestones of a Raft with ``features``, and perhaps an asynchronous disk."""
    of_learners = () if MEMBERSHIP.isdisjoint(features) else (membership.LEARNER_PROMOTED,)
    return (
        milestones_of(features)
        + of_learners
        + ((OUTSTANDING_WRITE, LOST_WRITE) if has_disk else ())
    )


DESCRIPTIONS = {
    each.name: each.description
    for each in (
        *milestones_of(FEATURE_MILESTONES),
        FIGURE_8,
        OUTSTANDING_WRITE,
        LOST_WRITE,
        membership.LEARNER_PROMOTED,
    )
}
"""The descriptions of all milestones, by name."""
