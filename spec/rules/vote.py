"""Rules on voting (§5.2, §5.4.1): once a term, only for an up-to-date log, and truthfully.

Each function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None. `spec.rule_forms.Rule` explains the arguments of ``@rule``.
"""

from raft_ref import election
from raft_ref.messages import RequestVote, RequestVoteReply
from raft_ref.types import Candidate
from spec.describe import position_text
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import current_term_text, not_a_voter, vote_text


@rule(
    "vote",
    cites="§5.2; Fig. 2, RequestVote receiver rule 2: votedFor is null or candidateId",
    observes="current_term voted_for",
    concerns="voted_for",
    exercised_by="contested_election",
    implemented_by=election.may_grant_vote,
)
def vote_once(step: ObservedStep) -> Mismatch | None:
    """While it runs, a server votes for at most one candidate per term, and keeps that vote until
    the term ends."""
    before, after = step.before.state, step.after.state
    if step.is_restart or not step.keeps_term or before.voted_for in (None, after.voted_for):
        return None
    return Mismatch(
        f"the vote in term {after.current_term}", vote_text(before), vote_text(after), key="vote"
    )


@rule(
    "vote",
    cites="§5.2; Fig. 2, Candidates: vote for self",
    observes="voted_for role",
    concerns="candidate",
    implemented_by=election.start_election,
)
def vote_self(step: ObservedStep) -> Mismatch | None:
    """A candidate has voted for itself, and is a voting member if the members never change."""
    after = step.after.state
    if not isinstance(after.role, Candidate):
        return None
    if step.after.never_votes:
        return not_a_voter("candidate", step.after)
    if after.voted_for == step.after.id:
        return None
    return Mismatch(
        "the candidate's vote",
        f"for S{step.after.id}, itself",
        vote_text(after),
        key="candidate-vote",
    )


@rule(
    "vote",
    cites="§5.2; Fig. 2, RequestVote receiver",
    observes="current_term voted_for",
    concerns="current_term voted_for",
    allowed_by="arrival",
    implemented_by=election.handle_request_vote,
)
def vote_requested(step: ObservedStep) -> Mismatch | None:
    """A server votes for another only on a RequestVote of its current term that it has just
    received from that server."""
    if not step.votes_for_another:
        return None
    request = step.received(RequestVote)
    after = step.after.state
    if request is None:
        return Mismatch(
            "the new vote",
            "none, since no RequestVote was received",
            vote_text(after),
            key="new-vote",
        )
    if request.source != after.voted_for:
        asked = f"for S{request.source}, which requested it"
        return Mismatch("the new vote", asked, vote_text(after), key="new-vote")
    if request.term != after.current_term:
        return Mismatch(
            "the term of the new vote",
            f"{request.term}, as in the RequestVote",
            str(after.current_term),
            key="new-vote-term",
        )
    return None


@rule(
    "vote",
    cites="§5.4.1; Fig. 2, RequestVote receiver rule 2: at least as up-to-date as receiver's log",
    observes="current_term voted_for log",
    concerns="receives_RequestVote",
    exercised_by="vote_refused_for_log",
    implemented_by=election.is_up_to_date,
)
def vote_up_to_date(step: ObservedStep) -> Mismatch | None:
    """A server votes for another only if the other's log is at least as up-to-date as its own."""
    request = step.received(RequestVote)
    if not step.votes_for_another or request is None:
        return None
    own = step.before.state.log.last_term, step.before.state.log.last_index
    theirs = request.last_log_term, request.last_log_index
    if theirs >= own:
        return None
    return Mismatch(
        "the candidate's last entry",
        f"at least {position_text(*own)}",
        position_text(*theirs),
        key="candidate-last-entry",
    )


@rule(
    "vote",
    cites="§5.2; Fig. 2, RequestVote results: voteGranted, and Persistent state: votedFor",
    observes="voted_for outputs",
    concerns="sends_RequestVoteReply",
    implemented_by=election.handle_request_vote,
)
def vote_truthful(step: ObservedStep) -> Mismatch | None:
    """A server grants its vote only to the candidate that it has recorded as votedFor."""
    after = step.after.state
    for reply in step.sent(RequestVoteReply):
        if reply.vote_granted and reply.destination != after.voted_for:
            recorded = f"{vote_text(after)}, as recorded in votedFor"
            return Mismatch(
                "the vote granted", recorded, f"for S{reply.destination}", key="granted-vote"
            )
    return None


@rule(
    "vote",
    cites="§5.1; Fig. 2, RequestVote receiver rule 1, and results: term",
    observes="current_term outputs",
    concerns="sends_RequestVoteReply",
    implemented_by=election.handle_request_vote,
)
def vote_grant_term(step: ObservedStep) -> Mismatch | None:
    """A server grants a vote only in its current term."""
    after = step.after.state
    for reply in step.sent(RequestVoteReply):
        if reply.vote_granted and reply.term != after.current_term:
            return Mismatch(
                "the term of the vote granted",
                current_term_text(after),
                str(reply.term),
                key="grant-term",
            )
    return None


@rule(
    "vote",
    cites="§5.2, §5.4.1; Fig. 2, RequestVote arguments",
    observes="current_term log outputs",
    concerns="sends_RequestVote",
    implemented_by=election.start_election,
)
def vote_request_truthful(step: ObservedStep) -> Mismatch | None:
    """A RequestVote carries the candidate's current term, and does not claim a log that is more
    up-to-date than the candidate's."""
    after = step.after.state
    own = after.log.last_term, after.log.last_index
    for request in step.sent(RequestVote):
        if request.term != after.current_term:
            return Mismatch(
                "the term of the RequestVote",
                current_term_text(after),
                str(request.term),
                key="request-vote-term",
            )
        theirs = request.last_log_term, request.last_log_index
        if theirs > own:
            return Mismatch(
                "the last entry in the RequestVote",
                f"at most {position_text(*own)}",
                position_text(*theirs),
                key="request-vote-last-entry",
            )
    return None
