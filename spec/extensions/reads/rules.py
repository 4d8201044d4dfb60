"""Rules on reads that bypass the log (§8; dissertation §6.4).

A read *begins* with its `ReadRequest`. The index in its answer says which entries the answer
reflects. A *round* is a number in an AppendEntries, which the reply repeats.
"""

from __future__ import annotations

from raft_ref import role_name
from raft_ref.events import ReadReady
from raft_ref.extensions import reads
from raft_ref.messages import AppendEntriesReply
from spec.extensions.reads.evidence import PendingRead, ReadEvidence
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import current_term_text

_ANY_READS = "read_index|lease_reads"


@rule(
    "read",
    cites="§8; dissertation §6.4",
    features=_ANY_READS,
    observes="current_term role read",
    concerns="ReadReady",
    allowed_by="reads unknown_messages",
    exercised_by="read",
    implemented_by=reads.handle_read_request,
)
def read_leader(step: ObservedStep) -> Mismatch | None:
    """A server answers a read only if it has been the leader at some time since the read began."""
    # A follower may ask the leader for an index. Those messages are unknown, so its answer is not
    # decidable here; LinearizableReads still judges it.
    for _, read in step.answered_reads:
        if read.inherited_index is None:
            role = role_name(step.after.state.role)
            return Mismatch(f"the role of the server that answers read {read.id}", "leader", role)
    return None


@rule(
    "read",
    cites="§8; dissertation §6.4, step 1",
    features=_ANY_READS,
    observes="current_term role log read",
    concerns="ReadReady",
    allowed_by="reads",
    exercised_by="read_at_new_leader",
    implemented_by=reads.has_committed_in_term,
)
def read_own_term(step: ObservedStep) -> Mismatch | None:
    """The answer to a read reflects all entries that precede the leader's own term in its log."""
    # Any of them may be committed. A leader finds out by committing an entry of its own term.
    for answer, read in step.answered_reads:
        if answer.index < (read.inherited_index or 0):
            least = f"at least {read.inherited_index}, the leader's last entry of an earlier term"
            return Mismatch(f"the index of read {read.id}", least, str(answer.index))
    return None


@rule(
    "read",
    cites="dissertation §6.4, step 2",
    features=_ANY_READS,
    observes="current_term role commit_index read",
    concerns="ReadReady",
    allowed_by="reads",
    exercised_by="read",
    implemented_by=reads.read_index,
)
def read_index(step: ObservedStep) -> Mismatch | None:
    """The answer to a read reflects all entries that the leader had committed when it began."""
    for answer, read in step.answered_reads:
        if answer.index < read.commit_index:
            least = f"at least {read.commit_index}, the commit index when it began"
            return Mismatch(f"the index of read {read.id}", least, str(answer.index))
    return None


@rule(
    "read",
    cites="§8; dissertation §6.4, step 3",
    features="read_index",
    observes="current_term role outputs read",
    concerns="ReadReady",
    allowed_by="reads unknown_messages",
    exercised_by="read",
    implemented_by=reads.count_answers,
)
def read_confirmed(step: ObservedStep) -> Mismatch | None:
    """A leader answers a read only once a majority has answered a round of its term that it first
    sent after the read began."""
    read = unconfirmed(step)
    return None if read is None else early_round(step, read, f"after round {read.round}")


@rule(
    "read",
    cites="dissertation §6.4, step 3",
    features=_ANY_READS,
    observes="current_term outputs",
    concerns="sends_AppendEntriesReply",
    allowed_by="reads unknown_messages",
    exercised_by="read",
    implemented_by=reads.echoed_round,
)
def read_round(step: ObservedStep) -> Mismatch | None:
    """A server answers a round only in its current term, and only if it has received that round or
    a later one in that term."""
    state, received = step.after.state, read_evidence(step).received
    for reply in step.sent(AppendEntriesReply):
        if reply.round and reply.term != state.current_term:
            where = f"the term of the answer to round {reply.round}"
            return Mismatch(where, current_term_text(state), str(reply.term))
        if reply.round > received:
            most = f"at most {received}, the last round received in this term"
            return Mismatch("the round answered", most, str(reply.round))
    return None


@rule(
    "read",
    cites="dissertation §6.4, step 4",
    features=_ANY_READS,
    observes="log applied read",
    concerns="ReadReady",
    allowed_by="last_applied highest_applied applied_unseen",
    exercised_by="read",
    implemented_by=reads.read_index,
)
def read_applied(step: ObservedStep) -> Mismatch | None:
    """A server answers a read only once it has applied the entries up to the read's index."""
    # Until it applies an entry after a restart, its state machine may be a durable one.
    applied = step.after.evidence.last_applied or step.applied_before
    applied = max(applied, step.after.state.log.snapshot_index)
    for answer in step.outputs:
        if isinstance(answer, ReadReady) and answer.index > applied:
            most = f"at most {applied}, the last index applied"
            return Mismatch(f"the index of read {answer.id}", most, str(answer.index))
    return None


def read_evidence(step: ObservedStep) -> ReadEvidence:
    """The evidence about reads after the step."""
    return step.after.evidence.reads or ReadEvidence()


def unconfirmed(step: ObservedStep) -> PendingRead | None:
    """A read that a leader answers although it may have been deposed before the read began."""
    led = (read for _, read in step.answered_reads if read.inherited_index is not None)
    return next((read for read in led if not read.is_confirmed), None)


def early_round(step: ObservedStep, read: PendingRead, needed: str) -> Mismatch:
    """The diagnosis of a read that was answered before the round ``needed``."""
    confirmed = read_evidence(step).confirmed
    where = f"the round that a majority has answered for read {read.id}"
    return Mismatch(where, f"one {needed}", f"round {confirmed}" if confirmed else "none")
