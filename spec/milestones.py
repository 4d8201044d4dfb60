"""Milestones of Raft: events that a run should include for its verdict to mean much.

"Election Safety holds" means little if no two candidates ever competed. An exploration reports
which milestones it reached. Each rule and each property names the milestones without which no run
can violate it.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from functools import partial
from itertools import chain
from typing import TypeAlias

from raft_ref.events import (
    Apply,
    ClientRequest,
    ElectionTimeout,
    Event,
    NotLeader,
    Output,
    QuorumCheck,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Send,
)
from raft_ref.features import MEMBERSHIP
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
)
from raft_ref.types import NOOP, Candidate, Follower, Leader, NodeState
from spec.extensions.disk.evidence import disk_of, holds_base
from spec.extensions.membership.milestones import (
    LEARNER_PROMOTED,
    OF_CHANGES,
    OF_JOINT_CONSENSUS,
    WITH_CHANGES,
)
from spec.observation.observed_step import becomes_leader
from spec.observation.shared_log import differences
from spec.properties import RaftStep
from spec.property_forms import Milestone

RaftMilestone: TypeAlias = Milestone[NodeState, Event, Output]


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
    return _refused_a_vote(step) and step.after.voted_for is not None


def _vote_refused_for_log(step: RaftStep) -> bool:
    return _refused_a_vote(step) and step.after.voted_for is None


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
    held = step.before.log.entries
    return isinstance(step.after.role, Follower) and any(
        entry not in held for entry in step.after.log.entries
    )


def _rejection(step: RaftStep) -> bool:
    match step.event:
        case Receive(AppendEntries(term=term)) if term == step.after.current_term:
            return any(map(_is_refusal, step.outputs))
        case _:
            return False


def _truncation(step: RaftStep) -> bool:
    held = step.before.log
    return any(differences(held, step.after.log, until=held.last_index))


def _commit(step: RaftStep) -> bool:
    is_leader = isinstance(step.after.role, Leader)
    return is_leader and step.after.commit_index > step.before.commit_index


def _follower_commit(step: RaftStep) -> bool:
    is_follower = isinstance(step.after.role, Follower)
    return is_follower and step.after.commit_index > step.before.commit_index


def _commit_of_older_term(step: RaftStep) -> bool:
    term = step.after.log.term_at(step.before.commit_index + 1)
    return _commit(step) and term is not None and term < step.after.current_term


def _apply(step: RaftStep) -> bool:
    return any(isinstance(output, Apply) for output in step.outputs)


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


def _skipped_by_hint(step: RaftStep) -> bool:
    match step.event, step.before.role, step.after.role:
        case Receive(AppendEntriesReply(source=peer)), Leader() as before, Leader() as after:
            # A user's own core need not keep this index, and no adapter reports it.
            is_known = peer in before.next_index and peer in after.next_index
            return is_known and after.next_index[peer] < before.next_index[peer] - 1
        case _:
            return False


def _pipelined(step: RaftStep) -> bool:
    before, after = step.before.role, step.after.role
    return (
        isinstance(before, Leader)
        and isinstance(after, Leader)
        and any(
            after.next_index[peer] > before.next_index[peer] > before.match_index[peer] + 1
            and after.match_index[peer] == before.match_index[peer]
            for peer in after.next_index
            if all(peer in role.next_index and peer in role.match_index for role in (before, after))
        )
    )


def _outstanding_write(step: RaftStep) -> bool:
    disk = disk_of(step.after)
    return disk is not None and bool(disk.writes)


def _lost_write(step: RaftStep) -> bool:
    disk = disk_of(step.before)
    return isinstance(step.event, Restart) and disk is not None and bool(disk.writes)


def _noop_committed(step: RaftStep) -> bool:
    applied = (each.entry for each in step.outputs if isinstance(each, Apply))
    return any(entry.payload is NOOP and entry.members is None for entry in applied)


def _pre_vote_answers(step: RaftStep) -> Iterator[bool]:
    """For each answer to a PreVote that the step sends, whether it is a grant."""
    sent = (each.message for each in step.outputs if isinstance(each, Send))
    return (each.vote_granted for each in sent if isinstance(each, PreVoteReply))


def _pre_vote_granted(step: RaftStep) -> bool:
    return any(_pre_vote_answers(step))


def _pre_vote_refused(step: RaftStep) -> bool:
    return not all(_pre_vote_answers(step))


def _pre_vote_at_leader(step: RaftStep) -> bool:
    match step.event:
        case Receive(PreVote(term=term)):
            return isinstance(step.before.role, Leader) and term > step.before.current_term
        case _:
            return False


def _pre_vote_outdated(step: RaftStep) -> bool:
    log = step.before.log
    match step.event:
        case Receive(PreVote() as request) if request.term > step.before.current_term:
            return (request.last_log_term, request.last_log_index) < (log.last_term, log.last_index)
        case _:
            return False


def _starts_election_on(kind: type, step: RaftStep) -> bool:
    has_arrived = isinstance(step.event, Receive) and isinstance(step.event.message, kind)
    is_new_term = step.after.current_term > step.before.current_term
    return has_arrived and is_new_term and isinstance(step.after.role, Candidate)


def _vote_ignored(step: RaftStep) -> bool:
    match step.event:
        case Receive(RequestVote(term=term)):
            return term > step.after.current_term
        case _:
            return False


def _quorum_lost(step: RaftStep) -> bool:
    was_checked = isinstance(step.event, QuorumCheck) and isinstance(step.before.role, Leader)
    return was_checked and not isinstance(step.after.role, Leader)


def _snapshot_in(step: RaftStep) -> InstallSnapshot | None:
    """The snapshot of the current term that arrives in a step."""
    match step.event:
        case Receive(InstallSnapshot() as request) if request.term == step.after.current_term:
            return request
        case _:
            return None


def _compaction(step: RaftStep) -> bool:
    before, after = step.before.log, step.after.log
    has_advanced = after.snapshot_index > before.snapshot_index
    return has_advanced and holds_base(before, after) and _snapshot_in(step) is None


def _sends(kind: type, step: RaftStep) -> bool:
    return any(isinstance(each, Send) and isinstance(each.message, kind) for each in step.outputs)


def _snapshot_installed(step: RaftStep) -> bool:
    return not holds_base(step.before.log, step.after.log)


def _snapshot_outdated(step: RaftStep) -> bool:
    request = _snapshot_in(step)
    return request is not None and request.last_included_index < step.before.commit_index


def _suffix_kept(step: RaftStep) -> bool:
    request, log = _snapshot_in(step), step.after.log
    return request is not None and (
        step.before.commit_index < request.last_included_index < log.last_index
    )


def _read(step: RaftStep) -> bool:
    return any(isinstance(each, ReadReady) for each in step.outputs)


def _read_at_new_leader(step: RaftStep) -> bool:
    state = step.before
    if not (isinstance(step.event, ReadRequest) and isinstance(state.role, Leader)):
        return False
    return (state.log.term_at(state.commit_index + 1) or state.current_term) < state.current_term


def _lease_read(step: RaftStep) -> bool:
    return isinstance(step.event, ReadRequest) and _read(step)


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

SKIPPED_BY_HINT: RaftMilestone = Milestone(
    "skipped_by_hint", "a hint let a leader skip an index", _skipped_by_hint
)
"""A milestone for runs with `raft_ref.extensions.conflict_hints`."""

PIPELINED: RaftMilestone = Milestone(
    "pipelined", "a leader sent entries before earlier ones were acknowledged", _pipelined
)
"""A milestone for runs with `raft_ref.extensions.pipelining`."""

OUTSTANDING_WRITE: RaftMilestone = Milestone(
    "outstanding_write", "a server went on while its disk was writing", _outstanding_write
)
LOST_WRITE: RaftMilestone = Milestone(
    "lost_write", "a crash lost a write that was not completed", _lost_write
)
"""Milestones for runs with asynchronous disks (`raft_ref.disk`)."""

_OF_READS: tuple[RaftMilestone, ...] = (
    Milestone("read", "a read was answered", _read),
    Milestone(
        "read_at_new_leader",
        "a read began at a leader with uncommitted entries of an earlier term",
        _read_at_new_leader,
    ),
)

FEATURE_MILESTONES: dict[str, tuple[RaftMilestone, ...]] = {
    "conflict_hints": (SKIPPED_BY_HINT,),
    "pipelining": (PIPELINED,),
    "noop": (Milestone("noop_committed", "a leader's no-op was committed", _noop_committed),),
    "pre_vote": (
        Milestone("pre_vote_granted", "a pre-vote was granted", _pre_vote_granted),
        Milestone("pre_vote_refused", "a pre-vote was refused", _pre_vote_refused),
        Milestone(
            "pre_vote_won",
            "pre-votes led to an election",
            partial(_starts_election_on, PreVoteReply),
        ),
        Milestone("pre_vote_at_leader", "a leader was asked for a pre-vote", _pre_vote_at_leader),
        Milestone(
            "pre_vote_outdated",
            "a server with an outdated log asked for a pre-vote",
            _pre_vote_outdated,
        ),
    ),
    "sticky": (
        Milestone("vote_ignored", "a server with a leader ignored a candidate", _vote_ignored),
    ),
    "check_quorum": (
        Milestone("quorum_lost", "a leader without a quorum stepped down", _quorum_lost),
    ),
    "transfer": (
        Milestone(
            "transfer", "a TimeoutNow led to an election", partial(_starts_election_on, TimeoutNow)
        ),
    ),
    "snapshots": (
        Milestone("compaction", "a server compacted its log", _compaction),
        Milestone("snapshot_sent", "a leader sent a snapshot", partial(_sends, InstallSnapshot)),
        Milestone("snapshot_installed", "a snapshot replaced a log", _snapshot_installed),
        Milestone("suffix_kept", "a follower kept entries after a leader's snapshot", _suffix_kept),
        Milestone(
            "snapshot_outdated",
            "a snapshot arrived at a server that had committed more",
            _snapshot_outdated,
        ),
    ),
    "single_server_changes": OF_CHANGES,
    "joint_consensus": (*OF_CHANGES, *OF_JOINT_CONSENSUS),
    "read_index": _OF_READS,
    "lease_reads": (
        *_OF_READS,
        Milestone("lease_read", "a read was answered without a round", _lease_read),
        Milestone("lease_protected", "a server in contact ignored a candidate", _vote_ignored),
    ),
}
"""By feature (`raft_ref.features`): the milestones of runs that use it."""


def milestones_of(features: Container[str]) -> tuple[RaftMilestone, ...]:
    """The milestones of Figure 2, and those of ``features``."""
    added = [each for name, each in FEATURE_MILESTONES.items() if name in features]
    if any(name in features for name in MEMBERSHIP):
        added += [(each,) for name, each in WITH_CHANGES.items() if name in features]
    return tuple(dict.fromkeys(chain(MILESTONES, *added)))


DESCRIPTIONS = {
    each.name: each.description
    for each in (
        *milestones_of(FEATURE_MILESTONES),
        OUTSTANDING_WRITE,
        LOST_WRITE,
        LEARNER_PROMOTED,
    )
}
"""The descriptions of all milestones, by name."""
