"""The evidence: a monitor's record of one server.

Rules (`spec.rules`) are about one step of one server. For most of them, the states before and after
it are enough. But whether a server *may* become leader depends on the votes that have arrived, and
whether a follower may acknowledge an entry on the request that confirmed it. A server may keep such
things wherever it likes, or not at all. So the monitor keeps its own record: made of the messages
that arrived, and never of what the server says of itself.

Each field of `Evidence` is declared with the `Variable` that says how it begins, how it changes,
when one value includes another, and how much a message may have changed it that the monitor could
not read. To add a variable, add a field; everything else follows from its declaration.

See `spec.observation.variables`, and for reads `spec.observation.reads`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields, replace
from functools import cache
from typing import Any, assert_never, cast, get_args

from raft_ref.disk import AsyncDisk, WriteCompleted
from raft_ref.events import (
    Apply,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    Output,
    QuorumCheck,
    ReadRequest,
    Receive,
    Restart,
    Restore,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.members import Members
from raft_ref.messages import (
    AppendEntries,
    BasicMessage,
    InstallSnapshot,
    Message,
    RequestVoteReply,
    as_append_entries,
)
from raft_ref.types import (
    Candidate,
    Index,
    IndexMap,
    Leader,
    Log,
    NodeId,
    NodeState,
    PersistentState,
)
from spec.observation import elections
from spec.observation.disk import after_crash, holds_base, last_common_index
from spec.observation.events import ObservedEvent, UnknownMessage
from spec.observation.reads import LeaseEvidence, ReadEvidence, ReadStep
from spec.observation.variables import (
    Acknowledged,
    ApplyStep,
    ApplyVariable,
    ExpiringVariable,
    HighestConfirmed,
    MessageVariable,
    Senders,
    V,
    Variable,
    next_applied_unseen,
    next_highest_applied,
    next_last_applied,
    next_snapshot_at_start,
)


def _variable(variable: Variable[V]) -> V:
    """A field of `Evidence` that behaves as ``variable`` says."""
    declared: V = field(default=variable.initial, metadata={"variable": variable})
    return declared


@dataclass(frozen=True, slots=True)
class Evidence:
    """The messages of the current term that have arrived at a server, and the entries it has
    applied."""

    votes_granted: frozenset[NodeId] = _variable(
        Senders(RequestVoteReply, lambda reply: reply.vote_granted)
    )
    """The servers that have granted it their vote in this term."""
    match_index: IndexMap = _variable(Acknowledged())
    """By server, the highest index that it has acknowledged in this term."""
    confirmed_index: Index = _variable(
        HighestConfirmed(lambda request: request.prev_log_index + len(request.entries))
    )
    """The index up to which requests of this term have confirmed its log."""
    leader_commit: Index = _variable(HighestConfirmed(lambda request: request.leader_commit))
    """The highest ``leaderCommit`` in a request of this term that its log matches."""
    leaders: frozenset[NodeId] = _variable(Senders(AppendEntries))
    """The servers known to lead this term: a request of theirs has arrived; and the server itself,
    if it has led it. (More than one only where Election Safety is violated.)"""
    last_applied: Index = _variable(ApplyVariable(next_last_applied))
    """The last index applied since the server started or restarted; 0 if none was."""
    highest_applied: Index = _variable(ApplyVariable(next_highest_applied))
    """The highest index that it was ever observed to apply."""
    applied_unseen: Index = _variable(ApplyVariable(next_applied_unseen))
    """The highest index that it may have applied before it was first observed. Only committed
    entries are applied, and these stay in the log: an entry that leaves it was not applied."""
    snapshot_at_start: Index = _variable(ApplyVariable(next_snapshot_at_start))
    """The snapshot index of its log when it was first observed or last restarted."""
    pre_votes: frozenset[NodeId] | None = _variable(
        ExpiringVariable(frozenset[NodeId](), elections.pre_votes)
    )
    """The servers that have granted it a pre-vote since its last timeout."""
    in_contact: bool | None = _variable(ExpiringVariable(False, elections.in_contact))
    """Whether it has heard from its leader within the minimum election timeout."""
    silent_peers: frozenset[NodeId] | None = _variable(
        ExpiringVariable(frozenset[NodeId](), elections.silent_peers)
    )
    """The servers from which it has not heard since its last quorum check as leader."""
    sent_timeout_now: bool | None = _variable(ExpiringVariable(False, elections.sent_timeout_now))
    """Whether it is a leader that waits for the target of its transfer to be elected."""
    transfer_abandoned: bool | None = _variable(
        ExpiringVariable(False, elections.transfer_abandoned)
    )
    """Whether it is a leader whose last transfer has timed out."""
    highest_commit: Index | None = None
    """The highest ``leaderCommit`` that a leader has sent it while that leader's term was current,
    whether or not the log matched. Only departures read it; None unless one does."""
    reads: ReadEvidence | None = None
    """Rounds and pending reads; None unless a rule reads them."""
    lease: LeaseEvidence | None = None
    """Likewise."""
    replaced_log: Log | None = None
    """The committed part of a log that a snapshot has replaced, while a crash may bring it back."""
    unknown_messages: frozenset[UnknownMessage] = frozenset()
    """Messages that the monitor could not read: there may be more evidence than this."""

    def only(self, names: frozenset[str]) -> Evidence:
        """The evidence with only these variables, the others as at first. Unknown messages are kept
        as long as a variable is that they may have changed."""
        initial = _all_but(names).items()
        left_out = {name: value for name, value in initial if getattr(self, name) != value}
        return replace(self, **left_out) if left_out else self

    def recording(self, names: frozenset[str]) -> Evidence:
        """This initial evidence, with those of ``names`` that are only recorded on demand."""
        starts = {name: each.start for name, each in _EXPIRING.items()}
        starts |= {"highest_commit": 0, "reads": ReadEvidence(), "lease": LeaseEvidence()}
        return replace(self, **{name: starts[name] for name in names & starts.keys()})

    @property
    def expiring(self) -> tuple[str, ...]:
        """The names of the expiring variables that are recorded."""
        return tuple([name for name in _EXPIRING if getattr(self, name) is not None])

    def in_next_term(self) -> Evidence:
        """The evidence when the term changes: what messages brought is gone."""
        applied = {name: getattr(self, name) for name in APPLY_EVIDENCE}
        started = {name: _EXPIRING[name].start for name in self.expiring}
        return Evidence(
            highest_commit=self.highest_commit,
            reads=self.reads and self.reads.in_next_term(),
            lease=self.lease and self.lease.in_next_term(),
            replaced_log=self.replaced_log,
            **applied,
            **started,
        )

    def up_to(self, last: Index) -> Evidence:
        """The evidence once the entries after ``last`` are lost."""
        confirmed, applied = min(self.confirmed_index, last), min(self.highest_applied, last)
        unseen = min(self.applied_unseen, last)
        return replace(
            self, confirmed_index=confirmed, highest_applied=applied, applied_unseen=unseen
        )

    def with_applied(self, other: Evidence) -> Evidence:
        """This evidence, but the variables about applied entries those of ``other``."""
        return replace(self, **{name: getattr(other, name) for name in APPLY_EVIDENCE})

    def includes(self, other: Evidence) -> bool:
        """Whether it allows a server at least what ``other`` allows."""
        if (self.lease, self.replaced_log) != (other.lease, other.replaced_log):
            return False
        if self.reads and other.reads and not self.reads.includes(other.reads):
            return False
        return (self.highest_commit or 0) >= (other.highest_commit or 0) and all(
            variable.includes(getattr(self, name), getattr(other, name))
            for name, variable in VARIABLES.items()
        )


VARIABLES: Mapping[str, Variable[Any]] = {
    each.name: each.metadata["variable"] for each in fields(Evidence) if each.metadata
}
"""By the name of its field."""
_OF_MESSAGES = {
    name: cast("MessageVariable[Any, Message]", variable)
    for name, variable in VARIABLES.items()
    if isinstance(variable, MessageVariable)
}
_OF_APPLYING = {
    name: variable for name, variable in VARIABLES.items() if isinstance(variable, ApplyVariable)
}
_EXPIRING: Mapping[str, ExpiringVariable[Any]] = {
    name: variable for name, variable in VARIABLES.items() if isinstance(variable, ExpiringVariable)
}
EXPIRING_EVIDENCE = frozenset(_EXPIRING)
"""The names of the variables that timers change."""
READ_EVIDENCE = frozenset({"reads", "lease"})
"""The names of the evidence of `spec.observation.reads`, which is recorded only on demand."""
MESSAGE_EVIDENCE = frozenset(_OF_MESSAGES)
"""The names of the variables that messages change."""
APPLY_EVIDENCE = frozenset(_OF_APPLYING)
"""The names of the variables about applied entries."""
_CHANGED_BY: Mapping[type, tuple[tuple[str, MessageVariable[Any, Message]], ...]] = {
    kind: tuple(
        (name, variable) for name, variable in _OF_MESSAGES.items() if variable.kind is kind
    )
    for kind in get_args(Message)
}
_KINDS = frozenset(each.__name__ for each in get_args(BasicMessage))
NO_EVIDENCE = Evidence()


@cache
def _all_but(names: frozenset[str]) -> dict[str, Any]:
    """By name, the first values of the fields that are not among ``names``."""
    kept = names | {"unknown_messages", "replaced_log"} if names & MESSAGE_EVIDENCE else names
    return {
        each.name: getattr(NO_EVIDENCE, each.name)
        for each in fields(Evidence)
        if each.name not in kept
    }


def initial_evidence(state: NodeState) -> Evidence:
    """The evidence of a server that is first observed in ``state``.

    It may already have applied all that its log holds.
    """
    log = state.log
    if not log.last_index:
        return NO_EVIDENCE
    return Evidence(applied_unseen=log.last_index, snapshot_at_start=log.snapshot_index)


# --- a server, as a monitor knows it -------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class MonitorState:
    """A server at one moment, as a monitor knows it."""

    id: NodeId
    members: Members
    """Evidence may come from other servers, too, and does not count."""
    state: NodeState
    """The observed state."""
    evidence: Evidence = NO_EVIDENCE
    disk: AsyncDisk | None = None
    """Its disk; None if that is synchronous, so that the observed state is durable."""

    @property
    def durable(self) -> PersistentState:
        """The state that a crash would keep."""
        return self.state.persistent if self.disk is None else self.disk.durable

    def after_crash(self) -> MonitorState:
        """The server without what a crash loses, and without the evidence about that."""
        if self.disk is None or self.disk.durable == self.state.persistent:
            return self
        logs = filter(None, (self.state.log, self.evidence.replaced_log))
        kept = max(last_common_index(log, self.durable.log) for log in logs)
        state = after_crash(self.state, self.disk, kept)
        is_same_term = state.current_term == self.state.current_term
        evidence = self.evidence if is_same_term else self.evidence.in_next_term()
        return replace(self, state=state, evidence=evidence.up_to(kept))

    def possible_sources(self, name: str, reported: frozenset[str]) -> frozenset[UnknownMessage]:
        """The unknown messages that may have changed the variable ``name``.

        An implementation that reports votes, or acknowledgements, in messages of a kind of Figure 2
        (``reported``) has no other kind for them (``spec/formats/adapter_protocol.md``).
        """
        kind = _OF_MESSAGES[name].kind.__name__
        return frozenset(
            each
            for each in self.evidence.unknown_messages
            if each.source is None
            or each.kind == kind
            # A leader makes itself known by other messages, too, such as a snapshot.
            or (each.kind not in _KINDS and (kind not in reported or name == "leaders"))
        )

    def upper_bound(self, unknown: frozenset[UnknownMessage]) -> Evidence:
        """The evidence if each of ``unknown`` has said the most that its sender can say: a vote, an
        acknowledgement of the whole log, a request that confirms and commits everything."""
        if not unknown:
            return self.evidence
        sources = {each.source for each in unknown}
        everybody = frozenset(self.members.peers(self.id)) | {self.id}
        senders = everybody if None in sources else everybody & sources
        log = self.state.log
        return replace(
            self.evidence,
            **{
                name: variable.upper_bound(getattr(self.evidence, name), senders, log)
                for name, variable in _OF_MESSAGES.items()
            },
        )


def updated_evidence(
    before: MonitorState, event: ObservedEvent, after: NodeState, outputs: tuple[Output, ...] = ()
) -> Evidence:
    """The evidence after a step: ``event`` has happened, and the server is in the state ``after``
    and has put out ``outputs``.

    A message by which a server becomes a candidate was sent before the server asked for votes in
    its new term, so it brings no evidence of that term.
    """
    before = before.after_crash() if isinstance(event, Restart) else before
    is_same_term = before.state.current_term == after.current_term
    evidence = before.evidence if is_same_term else before.evidence.in_next_term()
    evidence = _with_applied(evidence, before.state.log, event, after.log, outputs)
    if isinstance(after.role, Leader) and before.id not in evidence.leaders:
        evidence = replace(evidence, leaders=evidence.leaders | {before.id})
    if before.disk is not None:
        evidence = _with_replaced_log(evidence, before, after.log)
    if evidence.reads or evidence.lease:
        step = ReadStep(before.id, before.members, before.state, event, after, outputs)
        lease = evidence.lease and evidence.lease.updated(step)
        reads = evidence.reads and evidence.reads.updated(step, lease)
        evidence = replace(evidence, lease=lease, reads=reads)
    if isinstance(event, Receive) and isinstance(event.message, InstallSnapshot):
        event = Receive(as_append_entries(event.message))
    if evidence.expiring:
        peers = frozenset(before.members.peers(before.id))
        evidence = _with_expiring(evidence, elections.ElectionStep(peers, event, after, outputs))
    return _with_event(evidence, taken_part(event, after.log), after, is_same_term=is_same_term)


def _with_event(
    evidence: Evidence, event: ObservedEvent, after: NodeState, *, is_same_term: bool
) -> Evidence:
    match event:
        case Receive(message):
            return _with_message(evidence, message, after)
        case UnknownMessage() if is_same_term or not isinstance(after.role, Candidate):
            return replace(evidence, unknown_messages=evidence.unknown_messages | {event})
        case UnknownMessage():
            return evidence
        case (
            ElectionTimeout() | HeartbeatTimeout() | ClientRequest() | Restart() | WriteCompleted()
        ):
            return evidence
        case ContactLost() | QuorumCheck() | TransferRequest() | TransferTimeout():
            return evidence
        case Compact() | ReadRequest() | LeaseExpired():
            return evidence
        case _:
            assert_never(event)


def taken_part(event: ObservedEvent, log: Log) -> ObservedEvent:
    """The event, without the last entries of a request if the receiver has not taken them yet: its
    ``log`` ends before them.

    A leader may send any part of its log at any time. So this is as if it had sent no more.
    """
    match event:
        case Receive(AppendEntries() as request):
            taken = log.last_index - request.prev_log_index
            if 0 < taken < len(request.entries):
                return Receive(replace(request, entries=request.entries[:taken]))
        case _:
            pass
    return event


def _with_message(evidence: Evidence, message: Message, after: NodeState) -> Evidence:
    if type(message) not in _CHANGED_BY:
        raise TypeError(f"{type(message).__name__} is no kind of message")
    changes = {
        name: variable.updated(getattr(evidence, name), message, after.log)
        for name, variable in _CHANGED_BY[type(message)]
        if message.term == after.current_term
    }
    known = evidence.highest_commit
    if (
        known is not None
        and isinstance(message, AppendEntries)
        and message.term == after.current_term
    ):
        changes["highest_commit"] = max(known, message.leader_commit)
    return replace(evidence, **changes) if changes else evidence


def _with_replaced_log(evidence: Evidence, before: MonitorState, after: Log) -> Evidence:
    log = before.state.log
    if holds_base(before.durable.log, after):
        return evidence if evidence.replaced_log is None else replace(evidence, replaced_log=None)
    if evidence.replaced_log is not None and not holds_base(before.durable.log, log):
        return evidence
    committed = max(before.state.commit_index, before.evidence.highest_applied)
    return replace(evidence, replaced_log=log.truncate_from(committed + 1))


def _with_expiring(evidence: Evidence, step: elections.ElectionStep) -> Evidence:
    updated = {
        name: _EXPIRING[name].updated(getattr(evidence, name), step) for name in evidence.expiring
    }
    return replace(evidence, **updated)


def _with_applied(
    evidence: Evidence, before: Log, event: ObservedEvent, after: Log, outputs: tuple[Output, ...]
) -> Evidence:
    is_restart = isinstance(event, Restart)
    applied = tuple(output.index for output in outputs if isinstance(output, Apply | Restore))
    if not (is_restart or applied or evidence.applied_unseen):
        return evidence
    changes = ApplyStep(is_restart, applied, before, after)
    updated: dict[str, Any] = {
        name: variable.updated(getattr(evidence, name), changes)
        for name, variable in _OF_APPLYING.items()
    }
    return replace(evidence, **updated)
