"""Rules on pre-votes (dissertation §9.6), by which a server asks whether it could win an election
before it raises its term.

They keep a server that was cut off from disrupting the cluster. Safety needs none of them. Each is
a predicate on one step, which returns how the step breaks it, or None; see `spec.rule_forms`.
"""

from collections.abc import Iterator

from raft_ref import node
from raft_ref.events import Receive
from raft_ref.extensions import prevote
from raft_ref.messages import PreVote, PreVoteReply, RequestVote, TimeoutNow
from raft_ref.types import Candidate, PreCandidate
from spec.describe import position_text
from spec.observation.events import ForcedElection
from spec.observation.extensions.disk import ReportedState
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import (
    candidate_text,
    contact_role,
    contact_text,
    current_term_text,
    majority_text,
    vote_text,
    voters_text,
)


@rule(
    "prevote",
    cites="dissertation §9.6",
    features="pre_vote",
    observes="current_term voted_for",
    concerns="receives_PreVote",
    exercised_by="pre_vote_granted",
    implemented_by=prevote.handle_pre_vote,
)
def prevote_no_effect(step: ObservedStep) -> Mismatch | None:
    """A server that receives a PreVote neither enters the proposed term nor records a vote."""
    # It may enter the term before the proposed one: that is the sender's current term.
    request = step.received(PreVote)
    before = step.before.state
    after = step.after.state
    if request is None:
        return None
    if not step.keeps_term and after.current_term >= request.term:
        allowed = f"below {request.term}, which is only proposed"
        return Mismatch("the new term", allowed, str(after.current_term), key="new-term")
    kept = before.voted_for if step.keeps_term else None
    if after.voted_for == kept:
        return None
    return Mismatch(
        "the vote after a PreVote", candidate_text(kept), vote_text(after), key="vote-after-prevote"
    )


@rule(
    "prevote",
    cites="dissertation §9.6",
    features="pre_vote",
    observes="current_term log outputs",
    concerns="sends_PreVote sends_PreVoteReply",
    exercised_by="pre_vote_granted pre_vote_refused",
    implemented_by=prevote.start_pre_vote,
)
def prevote_truthful(step: ObservedStep) -> Mismatch | None:
    """A PreVote proposes the sender's next term and does not overstate its log; a grant carries the
    proposed term, and a refusal the sender's current term."""
    after = step.after.state
    own = after.log.last_term, after.log.last_index
    for request in step.sent(PreVote):
        if request.term != after.current_term + 1:
            expected = f"{after.current_term + 1}, the server's next term"
            return Mismatch(
                "the term of the PreVote", expected, str(request.term), key="prevote-term"
            )
        claimed = request.last_log_term, request.last_log_index
        if claimed > own:
            expected = f"at most {position_text(*own)}"
            return Mismatch(
                "the last entry in the PreVote",
                expected,
                position_text(*claimed),
                key="prevote-last-entry",
            )
    for request, reply in _answers(step):
        if reply.vote_granted and reply.term != request.term:
            expected = f"{request.term}, as in the PreVote"
            return Mismatch(
                "the term of the pre-vote granted",
                expected,
                str(reply.term),
                key="prevote-grant-term",
            )
        if not reply.vote_granted and reply.term != after.current_term:
            return Mismatch(
                "the term of the refusal",
                current_term_text(after),
                str(reply.term),
                key="refusal-term",
            )
    return None


@rule(
    "prevote",
    cites="dissertation §9.6",
    features="pre_vote",
    observes="current_term role",
    concerns="current_term",
    allowed_by="arrival pre_votes",
    exercised_by="pre_vote_won",
    implemented_by=node.after_pre_votes,
)
def prevote_quorum(step: ObservedStep) -> Mismatch | None:
    """A server becomes a candidate only on a TimeoutNow or an operator's command, or once a
    majority has granted it pre-votes since its last election timeout."""
    if not step.starts_election or step.received(TimeoutNow):
        return None
    if ForcedElection in map(type, step.outputs):
        return None  # like a TimeoutNow, it is an operator's decision
    if isinstance(step.before.state, ReportedState) and step.before.state.skips_pre_vote:
        return None
    if _stays_candidate_in_adopted_term(step):
        return None
    granted = (step.before.evidence.pre_votes or frozenset()) | {step.after.id}
    reply = step.received(PreVoteReply)
    if reply and reply.vote_granted and reply.term == step.before.state.current_term + 1:
        granted |= {reply.source}
    if step.after.members.is_quorum(granted):
        return None
    return Mismatch(
        "the pre-votes",
        majority_text(step.after.members),
        voters_text(step.after.members, granted),
        key="prevotes",
    )


def _stays_candidate_in_adopted_term(step: ObservedStep) -> bool:
    """Whether a candidate only follows a message's sender into its term, and asks for no votes.
    A pre-vote and its grant carry a proposed term, which nobody need have entered."""
    if not isinstance(step.event, Receive) or any(step.sent(RequestVote)):
        return False
    message = step.event.message
    before = step.before.state
    after = step.after.state
    is_grant = isinstance(message, PreVoteReply) and message.vote_granted
    is_entered = not (is_grant or isinstance(message, PreVote))
    stays = isinstance(before.role, Candidate) and isinstance(after.role, Candidate)
    return stays and is_entered and message.term == after.current_term


@rule(
    "prevote",
    cites="dissertation §9.6, §4.2.3",
    features="pre_vote sticky",
    observes="current_term role outputs contact_lost quorum_check",
    concerns="sends_PreVoteReply",
    allowed_by="in_contact",
    exercised_by="pre_vote_at_leader",
    implemented_by=prevote.may_grant,
)
def prevote_contact(step: ObservedStep) -> Mismatch | None:
    """A leader, and a follower in contact with its leader, grant no pre-vote for a later term."""
    for request, reply in _answers(step):
        if reply.vote_granted and step.has_leader and request.term > step.before.state.current_term:
            return Mismatch(
                f"the pre-vote of {contact_text(step.before)}",
                "refused",
                "granted",
                key=f"prevote-in-contact/{contact_role(step.before)}",
            )
    return None


@rule(
    "prevote",
    cites="dissertation §9.6; §5.4.1",
    features="pre_vote",
    observes="current_term role log outputs",
    concerns="sends_PreVoteReply",
    exercised_by="pre_vote_outdated",
    implemented_by=prevote.may_grant,
)
def prevote_up_to_date(step: ObservedStep) -> Mismatch | None:
    """A server grants a pre-vote only to a log that is at least as up-to-date as its own. While
    campaigning, it does not refuse a PreVote that has a later term and a more up-to-date log."""
    # A follower may have other reasons to refuse, such as a recent restart; so may a rival with an
    # equal log, such as a priority.
    before = step.before.state
    own = before.log.last_term, before.log.last_index
    campaigns = isinstance(before.role, Candidate | PreCandidate)
    for request, reply in _answers(step):
        theirs = request.last_log_term, request.last_log_index
        if reply.vote_granted and theirs < own:
            expected = f"at least {position_text(*own)}"
            return Mismatch(
                "the pre-candidate's last entry",
                expected,
                position_text(*theirs),
                key="precandidate-last-entry",
            )
        is_owed = campaigns and theirs > own and request.term > before.current_term
        if is_owed and not reply.vote_granted:
            return Mismatch(
                "the pre-vote for a more up-to-date log",
                "granted",
                "refused",
                key="prevote-for-newer-log",
            )
    return None


def _answers(step: ObservedStep) -> Iterator[tuple[PreVote, PreVoteReply]]:
    """The PreVote that has arrived, with each reply that the step sends to it."""
    request = step.received(PreVote)
    for reply in step.sent(PreVoteReply):
        if request is not None and reply.destination == request.source:
            yield request, reply
