"""A server as a monitor knows it, and how a step changes the evidence about it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, assert_never, get_args

from raft_ref.disk import AsyncDisk, WriteCompleted
from raft_ref.events import (
    Apply,
    ChangeRequest,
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
from raft_ref.messages import (
    AppendEntries,
    BasicMessage,
    InstallSnapshot,
    Message,
    as_append_entries,
)
from raft_ref.types import (
    Candidate,
    Index,
    Leader,
    Log,
    Members,
    NodeId,
    NodeState,
    PersistentState,
)
from spec.extensions.disk.evidence import after_crash, holds_base, last_common_index
from spec.extensions.elections import evidence as elections
from spec.extensions.reads.evidence import ReadStep
from spec.observation.changed import changed
from spec.observation.events import ObservedEvent, UnknownMessage
from spec.observation.evidence import (
    APPLY_VARIABLES,
    EXPIRING_VARIABLES,
    MESSAGE_VARIABLES,
    NO_EVIDENCE,
    Evidence,
)
from spec.observation.variables import (
    ApplyStep,
    MessageVariable,
)

_CHANGED_BY: Mapping[type, tuple[tuple[str, MessageVariable[Any, Message]], ...]] = {
    kind: tuple(
        (name, variable) for name, variable in MESSAGE_VARIABLES.items() if variable.kind is kind
    )
    for kind in get_args(Message)
}
_KINDS = frozenset(each.__name__ for each in get_args(BasicMessage))


@dataclass(frozen=True, slots=True)
class MonitorState:
    """A server at one moment, as a monitor knows it."""

    id: NodeId
    default_members: Members
    """The members as long as its log names none."""
    state: NodeState
    """The observed state."""
    evidence: Evidence = NO_EVIDENCE
    disk: AsyncDisk | None = None
    """Its disk; None if that is synchronous, so that the observed state is durable."""

    @property
    def members(self) -> Members:
        """The members in force, read from the log (§6). Evidence from other servers is recorded,
        and does not count."""
        is_on_append = self.evidence.effective_index is None
        return self.members_at(self.state.log.last_index if is_on_append else self.settled_index)

    @property
    def settled_index(self) -> Index:
        """The index up to which configurations are both known to be committed and in effect."""
        applied, committed = self.evidence.effective_index, self.state.commit_index
        settled = committed if applied is None else min(applied, committed)
        return max(settled, self.state.log.snapshot_index)

    @property
    def never_votes(self) -> bool:
        """Whether it has no vote in a cluster whose log names no members."""
        if self.default_members.is_voter(self.id):
            return False
        return self.state.log.members_at(self.state.log.last_index) is None

    def members_at(self, index: Index) -> Members:
        """The members that its log defines as of ``index``."""
        return self.state.log.members_at(index) or self.default_members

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
        if evidence.lease:
            evidence = replace(evidence, lease=evidence.lease.after_crash(self.disk))
        return replace(self, state=state, evidence=evidence.up_to(kept))

    def possible_sources(self, name: str, reported: frozenset[str]) -> frozenset[UnknownMessage]:
        """The unknown messages that may have changed the variable ``name``.

        An implementation that reports votes, or acknowledgements, in messages of a kind of Figure 2
        (``reported``) has no other kind for them (``spec/formats/adapter_protocol.md``).
        """
        kind = MESSAGE_VARIABLES[name].kind.__name__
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
        everybody = self.default_members.servers | self.members.servers | {self.id}
        senders = everybody if None in sources else everybody & sources
        log = self.state.log
        return replace(
            self.evidence,
            **{
                name: variable.upper_bound(getattr(self.evidence, name), senders, log)
                for name, variable in MESSAGE_VARIABLES.items()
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
    if evidence.effective_index is not None:
        applied = [each.index for each in outputs if isinstance(each, Apply | Restore)]
        effective = min(max([before.settled_index, *applied]), after.commit_index)
        evidence = changed(evidence, effective_index=max(effective, after.log.snapshot_index))
    if isinstance(after.role, Leader) and before.id not in evidence.leaders:
        evidence = replace(evidence, leaders=evidence.leaders | {before.id})
    if before.disk is not None:
        evidence = _with_replaced_log(evidence, before, after.log)
    if evidence.reads or evidence.lease:
        members = MonitorState(before.id, before.default_members, after, evidence).members
        step = ReadStep(before.id, before.members, members, before.state, event, after, outputs)
        lease = evidence.lease and evidence.lease.updated(step)
        reads = evidence.reads and evidence.reads.updated(step, lease)
        evidence = changed(evidence, lease=lease, reads=reads)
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
        case Compact() | ReadRequest() | LeaseExpired() | ChangeRequest():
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
    return changed(evidence, **changes)


def _with_replaced_log(evidence: Evidence, before: MonitorState, after: Log) -> Evidence:
    log = before.state.log
    if holds_base(before.durable.log, after):
        return evidence if evidence.replaced_log is None else replace(evidence, replaced_log=None)
    if evidence.replaced_log is not None and not holds_base(before.durable.log, log):
        return evidence
    committed = max(before.state.commit_index, before.evidence.highest_applied)
    return replace(evidence, replaced_log=log.truncate_from(committed + 1))


def _with_expiring(evidence: Evidence, step: elections.ElectionStep) -> Evidence:
    changes = {
        name: EXPIRING_VARIABLES[name].updated(getattr(evidence, name), step)
        for name in evidence.expiring
    }
    return changed(evidence, **changes)


def _with_applied(
    evidence: Evidence, before: Log, event: ObservedEvent, after: Log, outputs: tuple[Output, ...]
) -> Evidence:
    is_restart = isinstance(event, Restart)
    applied = tuple(output.index for output in outputs if isinstance(output, Apply | Restore))
    if not (is_restart or applied or evidence.applied_unseen):
        return evidence
    changes = ApplyStep(is_restart, applied, before, after)
    values = {
        name: variable.updated(getattr(evidence, name), changes)
        for name, variable in APPLY_VARIABLES.items()
    }
    return changed(evidence, **values)
