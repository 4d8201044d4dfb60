"""Rules on a server's current term (§5.1): it only rises, for a reason, and ends any leadership.

Each function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None. `spec.rule_forms.Rule` explains the arguments of ``@rule``.
"""

from raft_ref import election
from raft_ref.disk import WriteCompleted
from raft_ref.events import ElectionTimeout
from raft_ref.messages import PreVote, TimeoutNow
from raft_ref.types import Leader
from spec.observation.events import term_received
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule


@rule(
    "term",
    cites="§5.1; Fig. 2, Persistent state: currentTerm increases monotonically",
    observes="current_term",
    concerns="current_term",
    implemented_by=election.adopt_term,
)
def term_monotonic(step: ObservedStep) -> Mismatch | None:
    """While it runs, a server never decreases its current term."""
    before, after = step.before.state.current_term, step.after.state.current_term
    if after >= before or step.is_restart:
        return None
    return Mismatch("the term", f"at least {before}", str(after), key="term")


@rule(
    "term",
    cites="§5.1, §5.2; Fig. 2, All servers, and Candidates: increment currentTerm; "
    "dissertation §3.10, §9.6",
    observes="current_term",
    concerns="current_term",
    allowed_by="arrival unread_terms",
    implemented_by=election.adopt_term,
)
def term_adopt(step: ObservedStep) -> Mismatch | None:
    """A server increases its term only to adopt a term or to start an election. It adopts a term
    from the message just received, or from a reply that it reads late. It starts an election on a
    timeout, a TimeoutNow or a completed disk write. A server that alone is a majority is exempt."""
    # A granted pre-vote carries the term of the election that it starts.
    before, after = step.before.state.current_term, step.after.state.current_term
    if after <= before or isinstance(step.event, ElectionTimeout | WriteCompleted):
        return None
    if step.received(TimeoutNow) or step.after.members.is_quorum(frozenset({step.after.id})):
        return None
    if after in (step.before.evidence.unread_terms or ()) and not step.is_restart:
        return None
    if (term := term_received(step.event)) is not None:
        is_senders_term = step.received(PreVote) and after == term - 1
        if after == term or is_senders_term:
            return None
        allowed = f"at most {before}, or {term}, as in the message received"
        return Mismatch("the term", allowed, str(after), key="term")
    return Mismatch(
        "the term", f"at most {before}, since no message was received", str(after), key="term"
    )


@rule(
    "term",
    cites="§5.1; Fig. 2, All servers: convert to follower",
    observes="current_term role",
    concerns="current_term",
    exercised_by="election",
    implemented_by=election.adopt_term,
)
def term_step_down(step: ObservedStep) -> Mismatch | None:
    """A server never enters a new term as leader, unless it alone is a majority."""
    after = step.after.state
    if step.keeps_term or not isinstance(after.role, Leader):
        return None
    if step.after.members.is_quorum(frozenset({step.after.id})):
        return None
    return Mismatch(
        f"the role on entering term {after.current_term}",
        "follower or candidate",
        "leader",
        key="role-in-new-term",
    )
