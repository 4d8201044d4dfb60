"""Rules on leases (dissertation §6.4.1), under which a leader answers reads without asking its
peers.

A *round* is a numbered heartbeat. Once a majority has answered one, the leader has a lease, and
those servers must elect nobody else for a while. Each rule is a predicate on one step, which
returns how the step breaks it, or None; see `spec.rule_forms`.
"""

from raft_ref import role_name
from raft_ref.extensions import leases
from raft_ref.messages import RequestVote, TimeoutNow
from spec.extensions.reads.rules import early_round, read_evidence, unconfirmed
from spec.observation.extensions.reads import LeaseEvidence
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import vote_text


@rule(
    "read",
    cites="dissertation §6.4.1",
    features="lease_reads",
    observes="current_term role outputs read lease_expired",
    concerns="ReadReady",
    allowed_by="reads lease unknown_messages unknown_replies",
    exercised_by="lease_read",
    implemented_by=leases.holds_lease,
)
def lease_grant(step: ObservedStep) -> Mismatch | None:
    """A leader answers a read without a new round only if it held a lease when the read began. A
    round that a majority has answered gives a lease, counted from when the round was sent."""
    read = unconfirmed(step)
    if read is None or _has_transferred_lease(step):
        return None
    return early_round(step, read, f"after round {read.round}, or with an unexpired lease")


@rule(
    "read",
    cites="dissertation §6.4.1",
    features="lease_reads",
    observes="current_term voted_for contact_lost",
    concerns="current_term voted_for",
    allowed_by="reads lease unknown_messages",
    exercised_by="lease_protected",
    implemented_by=leases.protects_lease,
)
def lease_kept(step: ObservedStep) -> Mismatch | None:
    """For the minimum election timeout after it receives a round that it answers, even across a
    restart, a server does not vote in a later term, unless it learns of a transfer or a later
    leader."""
    if _lease(step).is_unanswered:
        return None
    promised = _lease(step).promised_term
    before = step.before.state
    after = step.after.state
    is_new = not step.keeps_term or before.voted_for != after.voted_for
    if promised is None or after.current_term <= promised or after.voted_for is None or not is_new:
        return None
    expected = f"none, since the leader of term {promised} may hold a lease"
    return Mismatch(
        f"the vote in term {after.current_term}", expected, vote_text(after), key="vote"
    )


@rule(
    "read",
    cites="dissertation §6.4.1, §3.10",
    features="lease_reads",
    observes="current_term role outputs read lease_expired",
    concerns="ReadReady sends_TimeoutNow sends_RequestVote",
    allowed_by="reads lease unknown_messages unknown_replies",
    exercised_by="transfer",
    implemented_by=leases.give_up_lease,
)
def lease_transfer(step: ObservedStep) -> Mismatch | None:
    """An election counts as a transfer only after a TimeoutNow from the previous term's leader,
    which then uses no lease for the rest of its term."""
    if (read := unconfirmed(step)) is not None and _has_transferred_lease(step):
        return early_round(
            step, read, f"after round {read.round}, since TimeoutNow ends all leases"
        )
    state = step.after.state
    for request in step.sent(TimeoutNow):
        if request.term != state.current_term or read_evidence(step).inherited_index is None:
            sender = f"{role_name(state.role)} in term {state.current_term}"
            return Mismatch(
                "the sender of the TimeoutNow",
                f"leader in term {request.term}",
                sender,
                key="timeout-now-sender",
            )
    if not _lease(step).is_transferee and any(each.by_transfer for each in step.sent(RequestVote)):
        return Mismatch(
            "by_transfer in the RequestVote",
            "false without a TimeoutNow",
            "true",
            key="transfer-flag",
        )
    return None


def _lease(step: ObservedStep) -> LeaseEvidence:
    return step.after.evidence.lease or LeaseEvidence()


def _has_transferred_lease(step: ObservedStep) -> bool:
    """Whether the server would hold a lease if it had not sent TimeoutNow."""
    return _lease(step).has_transferred and read_evidence(step).confirmed > _lease(step).expired
