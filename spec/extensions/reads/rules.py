"""Rules on reads that bypass the log (§8; dissertation §6.4).

A read *begins* with its `ReadRequest`. The index in its answer says which entries the answer
reflects. A *round* is a number in a leader's request, which the reply repeats.

A server may also ask a leader for the index (`ReadIndex`). The leader then owes all that it owes
for a read of its own, except to apply the entries. The server that asked must only reach that
index, or may pass it on to a server that had asked it in turn.

Each rule is a function that gets one observed step of one server, and returns how that step breaks
the rule in its docstring, or None; see `spec.rule_forms`.
"""

from raft_ref import role_name
from raft_ref.events import ReadReady
from raft_ref.extensions import follower_reads, reads
from raft_ref.messages import AppendEntriesReply, ReadIndexReply
from spec.observation.extensions.disk import storage_of
from spec.observation.extensions.reads import PendingRead, ReadEvidence
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import current_term_text

_ANY_READS = "read_index|lease_reads"
REPLIED_REQUEST = "the request replied to"
"""The part of READ-REPLY that a reply with a wrong id or receiver breaks."""


@rule(
    "read",
    cites="§8; dissertation §6.4",
    features=_ANY_READS,
    observes="current_term role read",
    concerns="ReadReady",
    allowed_by="reads unknown_messages unknown_replies",
    exercised_by="read",
    implemented_by=reads.handle_read_request,
)
def read_leader(step: ObservedStep) -> Mismatch | None:
    """A server answers a read only if it has been the leader at some time since the read began, or
    has a leader's reply to a request for an index that it first sent after the read began."""
    # If it asks in messages of unknown kinds, its answer is not decidable here; LinearizableReads
    # still judges it.
    for _, read in step.answered_reads:
        if read.inherited_index is None and read.given_index is None:
            where = f"the role of the server that answers read {read.id}"
            role = step.after.state.role
            if not read_evidence(step).last_request:
                return Mismatch(where, "leader", role_name(role), key="reader-role")
            expected = f"leader, or one with a reply to a request after request {read.last_request}"
            return Mismatch(where, expected, f"{role_name(role)} without one", key="reader-role")
    return None


@rule(
    "read",
    cites="§8; dissertation §6.4, step 1",
    features=_ANY_READS,
    observes="current_term role log read",
    concerns="ReadReady",
    allowed_by="reads unknown_replies",
    exercised_by="read_at_new_leader",
    implemented_by=reads.has_committed_in_term,
)
def read_own_term(step: ObservedStep) -> Mismatch | None:
    """A leader's answer to a read reflects all entries that precede its own term in its log."""
    # Any of them may be committed. A leader finds out by committing an entry of its own term.
    for answer, read in step.answered_reads:
        if answer.index < (read.inherited_index or 0) and not read.is_forwarded(answer):
            least = f"at least {read.inherited_index}, the leader's last entry of an earlier term"
            return Mismatch(
                f"the index of read {read.id}", least, str(answer.index), key="read-index"
            )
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
    """The answer to a read reflects all entries that the leader had committed when it began;
    at a server that has asked the leader, all entries up to the index in the reply."""
    for answer, read in step.answered_reads:
        if read.given_index and answer.index < read.given_index and not read.is_confirmed:
            least = f"at least {read.given_index}, the index that the leader has given"
            return Mismatch(
                f"the index of read {read.id}", least, str(answer.index), key="read-index"
            )
        if answer.index < read.commit_index:
            least = f"at least {read.commit_index}, the commit index when it began"
            return Mismatch(
                f"the index of read {read.id}", least, str(answer.index), key="read-index"
            )
    return None


@rule(
    "read",
    cites="§8; dissertation §6.4, step 3",
    features="read_index",
    observes="current_term role outputs read",
    concerns="ReadReady",
    allowed_by="reads unknown_messages unknown_replies",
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
    state = step.after.state
    received = read_evidence(step).received
    for reply in step.sent(AppendEntriesReply):
        if reply.round and reply.term != state.current_term:
            where = f"the term of the answer to round {reply.round}"
            return Mismatch(where, current_term_text(state), str(reply.term), key="round-term")
        if reply.round > received:
            most = f"at most {received}, the last round received in this term"
            return Mismatch("the round answered", most, str(reply.round), key="answered-round")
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
    resumed = storage_of(step.after.state).resumed_at
    if resumed is not None and not step.after.evidence.last_applied:
        applied = resumed
    applied = max(applied, step.after.state.log.snapshot_index)
    for answer in step.outputs:
        if isinstance(answer, ReadReady) and answer.index > applied:
            most = f"at most {applied}, the last index applied"
            return Mismatch(
                f"the index of read {answer.id}", most, str(answer.index), key="read-index"
            )
    return None


@rule(
    "read",
    cites="dissertation §6.4: followers ask the leader for a current readIndex",
    features="follower_reads",
    observes="current_term role log commit_index outputs",
    concerns="sends_ReadIndexReply",
    allowed_by="reads unknown_messages",
    exercised_by="follower_read",
    implemented_by=follower_reads.may_reply,
)
def read_reply(step: ObservedStep) -> Mismatch | None:
    """A server replies to a request for a read index only with an index at which it could itself
    answer a read that began when the request first arrived. It must be the leader, or have a reply
    to its own later request. It need not have applied the entries."""
    for reply in step.sent(ReadIndexReply):
        read = read_evidence(step).requested(reply.destination, reply.id)
        request = f"request {reply.id} of S{reply.destination}"
        if read is None:
            return Mismatch(REPLIED_REQUEST, "one that has arrived", request, key="replied-request")
        if read.given_index is not None and reply.index >= read.given_index:
            continue
        if read.given_index is not None and read.inherited_index is None:
            given = f"at least {read.given_index}, the index that the leader has given"
            return Mismatch(
                f"the index in the reply to {request}", given, str(reply.index), key="reply-index"
            )
        if read.inherited_index is None:
            role = role_name(step.after.state.role)
            return Mismatch(
                f"the role of the server that replies to {request}",
                "leader",
                role,
                key="replier-role",
            )
        if not read.is_confirmed and read.id != reply.id:
            expected = f"a confirmed request of S{reply.destination}"
            found = f"the id {reply.id}, while its request {read.id} still waits"
            return Mismatch(REPLIED_REQUEST, expected, found, key="request-round")
        if not read.is_confirmed:
            return _early_round(step, request, f"after round {read.round}", key="request-round")
        if reply.index < max(read.commit_index, read.inherited_index):
            why = "the leader's last entry of an earlier term"
            least = max((read.inherited_index, why), (read.commit_index, "the commit index then"))
            where = f"the index in the reply to {request}"
            return Mismatch(
                where, "at least {}, {}".format(*least), str(reply.index), key="reply-index"
            )
    return None


def read_evidence(step: ObservedStep) -> ReadEvidence:
    """The evidence about reads after the step."""
    return step.after.evidence.reads or ReadEvidence()


def unconfirmed(step: ObservedStep) -> PendingRead | None:
    """A read that a leader answers although it may have been deposed before the read began."""
    led = (read for _, read in step.answered_reads if read.inherited_index is not None)
    return next((read for read in led if not read.is_confirmed and read.given_index is None), None)


def early_round(step: ObservedStep, read: PendingRead, needed: str) -> Mismatch:
    """The diagnosis of a read that was answered before the round ``needed``."""
    return _early_round(step, f"read {read.id}", needed, key="read-round")


def _early_round(step: ObservedStep, waiting: str, needed: str, *, key: str) -> Mismatch:
    confirmed = read_evidence(step).confirmed
    where = f"the round that a majority has answered for {waiting}"
    return Mismatch(where, f"one {needed}", f"round {confirmed}" if confirmed else "none", key=key)
