"""Rules on leader stickiness and check-quorum (dissertation §4.2.3, §6.2).

With stickiness, a server that hears from a leader ignores candidates. With check-quorum, a leader
that no majority answers steps down. Both serve availability, so safety needs none of these rules.
Each is a predicate on one step of a server that claims the feature; see `spec.rule_forms`.
"""

from raft_ref import replication
from raft_ref.events import QuorumCheck
from raft_ref.extensions import contact
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    Message,
    PreVote,
    PreVoteReply,
    RequestVote,
)
from raft_ref.types import Candidate, PreCandidate
from spec.observation.extensions.disk import ReportedState
from spec.observation.extensions.pulling import PullResponse
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import contact_role, contact_text, majority_text, voters_text


@rule(
    "contact",
    cites="dissertation §4.2.3",
    features="sticky",
    observes="current_term role contact_lost quorum_check",
    concerns="current_term",
    allowed_by="in_contact",
    exercised_by="vote_ignored",
    implemented_by=contact.ignores,
)
def contact_vote(step: ObservedStep) -> Mismatch | None:
    """A leader, and a follower in contact with its leader, do not adopt the term of a RequestVote,
    unless it belongs to a leadership transfer."""
    request = step.received(RequestVote)
    if request is None or request.by_transfer or step.keeps_term or not step.has_leader:
        return None
    before, after = step.before.state.current_term, step.after.state.current_term
    return Mismatch(
        f"the term of {contact_text(step.before)}",
        str(before),
        str(after),
        key=f"term-in-contact/{contact_role(step.before)}",
    )


@rule(
    "contact",
    cites="dissertation §6.2",
    features="check_quorum",
    observes="current_term role quorum_check",
    concerns="QuorumCheck",
    allowed_by="silent_peers",
    exercised_by="quorum_lost",
    implemented_by=contact.handle_quorum_check,
)
def quorum_check(step: ObservedStep) -> Mismatch | None:
    """A leader steps down at a quorum check unless it has heard from a majority since the previous
    check."""
    if not isinstance(step.event, QuorumCheck) or not step.leads:
        return None
    leader = step.before
    everyone = frozenset({leader.id, *leader.members.peers(leader.id)})
    heard = everyone - (leader.evidence.silent_peers or frozenset())
    if leader.members.is_quorum(heard):
        return None
    where = "the servers from which the leader has heard"
    return Mismatch(
        where, majority_text(leader.members), voters_text(leader.members, heard), key="heard-from"
    )


@rule(
    "contact",
    cites="§5.1; Fig. 2, AppendEntries receiver rule 1; dissertation §9.6",
    features="pre_vote|sticky",
    observes="current_term outputs",
    concerns="receives_AppendEntries receives_PreVote",
    allowed_by="later_outputs",
    exercised_by="stale_message",
    implemented_by=replication.handle_append_entries,
)
def rejoin(step: ObservedStep) -> Mismatch | None:
    """A server answers an AppendEntries or a PreVote of an earlier term with its current term; a
    leader need not answer the AppendEntries of a member."""
    # In Figure 2 it may stay silent, since its next election spreads its term. Pre-vote and
    # stickiness stop that election, so that the server would be left out for ever.
    request = step.received(AppendEntries) or step.received(PreVote)
    term = step.before.state.current_term
    # A PreVote that proposes the server's term is from an earlier one, too. A server that may have
    # a leader can leave the answer to that leader's next heartbeat.
    is_rival = isinstance(request, PreVote) and isinstance(
        step.before.state.role, Candidate | PreCandidate
    )
    if request is None or request.term > term or (request.term == term and not is_rival):
        return None
    if isinstance(request, PullResponse):
        return None
    if (
        isinstance(request, AppendEntries)
        and step.leads
        and request.source in step.after.members.servers
    ):
        return None  # its own heartbeats tell that member the term
    if step.after.disk is not None and step.after.disk.writes:
        return None  # the answer may be made when a write is completed, or wait for one already
    replies: list[Message] = [*step.sent(AppendEntriesReply), *step.sent(PreVoteReply)]
    replies += step.sent(AppendEntries)  # the answer of ra's leaders
    if step.released:  # an answer that equals a waiting message is not among the new messages
        left = step.released.messages
        replies += (each for each in left if isinstance(each, AppendEntriesReply | PreVoteReply))
    if any(each.destination == request.source and each.term >= term for each in replies):
        return None
    where = f"the answer to the {type(request).__name__} of term {request.term}"
    return Mismatch(
        where, f"a reply of term {term}", "no such reply", key=f"answer-to/{type(request).__name__}"
    )


def may_ignore_old_leader(step: ObservedStep, features: frozenset[str]) -> bool:
    """Return whether `rejoin` does not bind this step: in a mixed cluster without stickiness, the
    next election of a server without pre-votes spreads its term, as in Figure 2."""
    state = step.before.state
    skips_pre_vote = isinstance(state, ReportedState) and state.skips_pre_vote
    return skips_pre_vote and "sticky" not in features and step.received(AppendEntries) is not None
