"""The events that a check of pre-vote, stickiness, check-quorum or transfers must reach.

For example, the rules on pre-votes are untested until one is refused. A search that finds no
violation reports each `Milestone` that it has missed; see `spec.milestones`.
"""

from collections.abc import Iterator
from functools import partial

from raft_ref.events import Event, Output, QuorumCheck, Receive, Send
from raft_ref.messages import PreVote, PreVoteReply, RequestVote, TimeoutNow
from raft_ref.types import Candidate, Leader, NodeState
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Milestone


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


def ignores_candidate(step: RaftStep) -> bool:
    """Whether a RequestVote of a later term leaves the server in its own."""
    match step.event:
        case Receive(RequestVote(term=term)):
            return term > step.after.current_term
        case _:
            return False


def _quorum_lost(step: RaftStep) -> bool:
    was_checked = isinstance(step.event, QuorumCheck) and isinstance(step.before.role, Leader)
    return was_checked and not isinstance(step.after.role, Leader)


BY_FEATURE: dict[str, tuple[Milestone[NodeState, Event, Output], ...]] = {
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
        Milestone("vote_ignored", "a server with a leader ignored a candidate", ignores_candidate),
    ),
    "check_quorum": (
        Milestone("quorum_lost", "a leader without a quorum stepped down", _quorum_lost),
    ),
    "transfer": (
        Milestone(
            "transfer", "a TimeoutNow led to an election", partial(_starts_election_on, TimeoutNow)
        ),
    ),
}
