"""What the monitor of Raft's rules knows about one server, and how each step updates that.

Many rules depend on the past: a server may become leader only if a majority has voted for it. The
monitor does not trust the server's own count. It keeps its own record of the messages that have
arrived, the *evidence* (`evidence`). A `MonitorState` is the server's observed state with that
record. `observed_step.observe` calls `updated_evidence` for each step.

A field of the evidence that is None is not recorded, since no rule in force reads it. Some are read
only by *deviations*, a library's known safe departures from the rules. ``effective_index`` is None
unless configurations take effect when they are applied.
"""

from dataclasses import replace
from functools import cached_property
from typing import get_args

from raft_ref.disk import AsyncDisk
from raft_ref.events import Apply, Output, QuorumCheck, Receive, Restart, Restore, Send
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    BasicMessage,
    InstallSnapshot,
    Message,
    PreVoteReply,
    ReadIndexReply,
    RequestVoteReply,
    as_append_entries,
)
from raft_ref.types import Index, Leader, Log, Members, NodeId, NodeState, PersistentState, Term
from spec.observation import candidacies
from spec.observation.changed import changed
from spec.observation.events import ObservedEvent, UnknownMessage, term_received
from spec.observation.evidence import MESSAGE_VARIABLES, NO_EVIDENCE, Evidence
from spec.observation.extensions import elections
from spec.observation.extensions.disk import (
    Released,
    after_crash,
    holds_base,
    last_common_index,
    storage_of,
)
from spec.observation.extensions.pulling import PullResponse
from spec.observation.extensions.reads import ReadStep
from spec.observation.extensions.timers import TimerStep, reporting_timer
from spec.observation.records import monitor_record
from spec.observation.updates import with_applied, with_event, with_expiring, with_reads
from spec.observation.variables import ApplyStep
from spec.observation.writes import stages

_KINDS = frozenset(each.__name__ for each in get_args(BasicMessage))
_REPLIES = AppendEntriesReply, PreVoteReply, ReadIndexReply, RequestVoteReply
_RESPONSES = frozenset(get_args(PullResponse))


@monitor_record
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

    @cached_property
    def members(self) -> Members:
        """The members in force, read from the log (§6). Evidence from other servers is recorded,
        and does not count."""
        return _members(self.state, self.evidence, self.default_members)

    def keeps_members(self, state: NodeState, evidence: Evidence) -> bool:
        """Whether all that its `members` depend on is the same in ``state`` with ``evidence``."""
        applied = evidence.effective_index
        return (
            state.persistent.log is self.state.persistent.log
            and applied == self.evidence.effective_index
            and (applied is None or state.commit_index == self.state.commit_index)
        )

    def followed_by(
        self, state: NodeState, evidence: Evidence, disk: AsyncDisk | None
    ) -> MonitorState:
        """The same server after a step."""
        after = MonitorState(self.id, self.default_members, state, evidence, disk)
        if evidence.reads and self.keeps_members(state, evidence):  # reads need them in every step
            object.__setattr__(after, "members", self.members)
        return after

    @property
    def settled_index(self) -> Index:
        """The index up to which configurations are both known to be committed and in effect."""
        return _settled_index(self.state, self.evidence)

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

    @property
    def stages(self) -> tuple[PersistentState, ...]:
        """The durable state, and those of the outstanding writes."""
        return (self.state.persistent,) if self.disk is None else stages(self.disk)

    @cached_property
    def last_written(self) -> Index:
        """The last index up to which the log is durable."""
        log = self.state.log
        return log.last_index if self.disk is None else last_common_index(log, self.durable.log)

    @property
    def committable_index(self) -> Index:
        """The highest index that the evidence of this term lets it commit (§5.3, §5.4.2)."""
        evidence = self.evidence
        log = self.state.log
        if not isinstance(self.state.role, Leader):
            return min(evidence.confirmed_index, evidence.leader_commit)
        held = self.members.reached_by_quorum({**evidence.match_index, self.id: self.last_written})
        return held if log.term_at(held) == self.state.current_term else 0

    def after_crash(self) -> MonitorState:
        """The server without what a crash loses, and without the evidence about that."""
        if self.disk is None or self.disk.durable == self.state.persistent:
            return self
        # The durable log may match the one in memory, or one that a snapshot has just replaced.
        logs = filter(None, (self.state.log, self.evidence.replaced_log))
        kept = max(last_common_index(log, self.durable.log) for log in logs)
        state = after_crash(self.state, self.disk, kept)
        is_same_term = state.current_term == self.state.current_term
        evidence = self.evidence if is_same_term else self.evidence.in_next_term()
        if evidence.lease:
            evidence = replace(evidence, lease=evidence.lease.after_crash(self.disk))
        evidence = evidence.up_to(kept)
        # What a leader had confirmed in the term to which the server returns is valid again.
        if evidence.confirmed_earlier:
            known = (
                it for it in evidence.confirmed_earlier if it.current_term == state.current_term
            )
            held = (last_common_index(each.log, state.log) for each in known)
            confirmed = max([*held, evidence.confirmed_index])
            evidence = replace(evidence, confirmed_index=confirmed, confirmed_earlier=())
        if evidence.earlier_candidacies:
            evidence = candidacies.resumed(evidence, state.current_term)
        return replace(self, state=state, evidence=evidence)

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


def _members(state: NodeState, evidence: Evidence, default: Members) -> Members:
    log = state.log
    is_on_append = evidence.effective_index is None
    return (
        log.members_at(log.last_index if is_on_append else _settled_index(state, evidence))
        or default
    )


def _settled_index(state: NodeState, evidence: Evidence) -> Index:
    applied = evidence.effective_index
    committed = state.commit_index
    settled = committed if applied is None else min(applied, committed)
    return max(settled, state.log.snapshot_index)


def updated_evidence(
    before: MonitorState,
    event: ObservedEvent,
    after: NodeState,
    outputs: tuple[Output, ...] = (),
    disk: AsyncDisk | None = None,
    released: Released | None = None,
) -> Evidence:
    """The evidence after a step: ``event`` has happened, and the server is in the state ``after``
    and has put out ``outputs``. ``disk`` is its disk then, if that has changed. ``released`` are
    the messages that have left it, if they are observed.

    A message by which a server becomes a candidate was sent before the server asked for votes in
    its new term, so it brings no evidence of that term.
    """
    is_restart = isinstance(event, Restart)
    before = before.after_crash() if is_restart else before
    state = before.state
    log = after.persistent.log
    is_same_term = state.persistent.current_term == after.persistent.current_term
    is_same_log = log is state.persistent.log
    evidence = before.evidence if is_same_term else before.evidence.in_next_term()
    sent, applied = _sent_and_applied(outputs)
    if applied or is_restart or (evidence.applied_unseen and not is_same_log):
        evidence = with_applied(evidence, ApplyStep(is_restart, applied, state.log, log))
    # The effective index cannot move if the log and the commit index stay, and it is already there.
    if (effective := evidence.effective_index) is not None and not (
        is_same_log and log.snapshot_index <= effective == state.commit_index == after.commit_index
    ):
        effective = min(max([before.settled_index, *applied]), after.commit_index)
        evidence = changed(evidence, effective_index=max(effective, log.snapshot_index))
    if evidence.deferred_commit is not None:
        evidence = changed(evidence, deferred_commit=_deferred_commit(before, event, after))
    if evidence.informed_terms is not None and not is_same_term:
        evidence = changed(evidence, informed_terms=_informed_terms(before, event, after, disk))
    if (unread := evidence.unread_terms) is not None and (
        unread or (term_received(event) or 0) > after.persistent.current_term
    ):
        evidence = changed(evidence, unread_terms=_unread_terms(unread, event, after))
    if isinstance(after.role, Leader) and before.id not in evidence.leaders:
        evidence = changed(evidence, leaders=evidence.leaders | {before.id})
    # A crash may undo a new term or a snapshot, so keep what it would bring back.
    if before.disk is not None:
        stored = (disk or before.disk).durable.current_term
        evidence = _with_replaced_log(evidence, before, log)
        left = before.evidence.candidacy if state.current_term < after.current_term else None
        evidence = candidacies.with_earlier(evidence, state.current_term, left, stored)
        if evidence.confirmed_earlier or not (is_same_term and is_same_log):
            evidence = _with_confirmed_earlier(evidence, before, after, stored)
    if evidence.reads or evidence.lease:
        members = before.members
        keeps_members = before.keeps_members(after, evidence)
        later = members if keeps_members else _members(after, evidence, before.default_members)
        read_step = ReadStep(before.id, members, later, state, event, after, outputs, sent)
        evidence = with_reads(evidence, read_step)
    evidence = _with_timer(evidence, state, event, after, outputs)
    # A candidacy ends when the server leads, unless nothing of that has had any effect yet.
    stood = evidence.candidacy
    evidence = _with_arrival(evidence, before, event, after, sent)
    is_still_candidate = stood and candidacies.leads_without_effect(state, after, released)
    return changed(evidence, candidacy=stood) if is_still_candidate else evidence


def _with_timer(
    evidence: Evidence,
    before: NodeState,
    event: ObservedEvent,
    after: NodeState,
    outputs: tuple[Output, ...],
) -> Evidence:
    """The causes for a reset of the election timer, if the server reports that timer."""
    if type(after) is NodeState or (reported := reporting_timer(after)) is None:
        return evidence
    timer = evidence.timer.updated(TimerStep(before, event, reported, outputs))
    return evidence if timer is evidence.timer else changed(evidence, timer=timer)


def _with_arrival(
    evidence: Evidence,
    before: MonitorState,
    event: ObservedEvent,
    after: NodeState,
    sent: list[Message],
) -> Evidence:
    """The variables that messages and timers change."""
    message = event.message if isinstance(event, Receive) else None
    is_snapshot = isinstance(message, InstallSnapshot)
    # In a Raft whose followers fetch entries, a response without effect may have been ignored.
    may_be_dropped = type(message) in _RESPONSES and not (
        sent or (after.log, after.commit_index) != (before.state.log, before.state.commit_index)
    )
    if isinstance(message, InstallSnapshot):
        message = as_append_entries(message)
        event = Receive(message)
        if evidence.leaders and evidence.leaders.isdisjoint((message.source, before.id)):
            # A follower has sent its snapshot, as a deviation allows. That is no sign of a leader.
            event = Receive(replace(message, source=min(evidence.leaders)))
            message = None
    asked = before.members.peers(before.id) if isinstance(event, QuorumCheck) else ()
    removes = evidence.sent_timeout_now is not None and _removes_target(before, after, evidence)
    election_step = elections.ElectionStep(
        event, message, after, sent, asked, removes, is_snapshot, may_be_dropped
    )
    evidence = with_expiring(evidence, election_step)
    if evidence.silent_peers:
        evidence = _without_removed(evidence, before, after)
    stored = after.persistent
    is_same_term = before.state.persistent.current_term == stored.current_term
    return with_event(evidence, taken_part(event, stored.log), after, is_same_term=is_same_term)


def _deferred_commit(before: MonitorState, event: ObservedEvent, after: NodeState) -> Index:
    """`Evidence.deferred_commit` after a step."""
    state = before.state
    deferred = before.evidence.deferred_commit or 0
    if isinstance(event, Restart):
        return 0
    steps_down = isinstance(state.role, Leader) and not isinstance(after.role, Leader)
    if state.current_term == after.current_term and not steps_down:
        return deferred
    deferred = max(deferred, before.committable_index)
    return deferred if deferred > state.commit_index else 0


def _informed_terms(
    before: MonitorState, event: ObservedEvent, after: NodeState, disk: AsyncDisk | None
) -> frozenset[Term]:
    """`Evidence.informed_terms` after a step into another term."""
    terms = {*(before.evidence.informed_terms or ())}
    if before.evidence.leaders:
        terms.add(before.state.current_term)
    match event:
        case Receive(AppendEntriesReply(success=False) | RequestVoteReply(vote_granted=False)):
            terms |= {event.message.term} & {after.current_term}
        case _:
            pass
    disk = disk or before.disk
    durable = after.current_term if disk is None else disk.durable.current_term
    return frozenset(each for each in terms if each >= durable)


def _unread_terms(
    earlier: frozenset[Term], event: ObservedEvent, after: NodeState
) -> frozenset[Term]:
    """`Evidence.unread_terms` after a step."""
    if isinstance(event, Restart):
        return frozenset()
    is_request = isinstance(event, Receive) and not isinstance(event.message, _REPLIES)
    arrived = 0 if is_request else term_received(event) or 0
    return frozenset(term for term in (*earlier, arrived) if term > after.current_term)


def _without_removed(evidence: Evidence, before: MonitorState, after: NodeState) -> Evidence:
    """A server that is removed and added again is a new member, which has missed no quorum
    check."""
    remaining = _members(after, evidence, before.default_members).servers
    return changed(evidence, silent_peers=remaining.intersection(evidence.silent_peers or ()))


def _removes_target(before: MonitorState, after: NodeState, evidence: Evidence) -> bool:
    """Whether a configuration is settled in a leader's step, in which the target of its transfer
    has no vote. If the leader does not report a target, any voter may be it."""
    is_settled = after.commit_index == before.state.commit_index
    if not isinstance(after.role, Leader) or (is_settled and before.keeps_members(after, evidence)):
        return False
    first, last = before.settled_index, _settled_index(after, evidence)
    if first == last:
        return False
    old, new = before.members_at(first), after.log.members_at(last) or before.default_members
    role = before.state.role
    if isinstance(role, Leader) and role.transferee is not None and new.is_voter(role.transferee):
        return False
    return not all(map(new.is_voter, old.voters | old.outgoing))


def _sent_and_applied(outputs: tuple[Output, ...]) -> tuple[list[Message], tuple[Index, ...]]:
    """The messages that a step sends, and the indexes that it applies or restores."""
    sent = []
    applied = []
    for output in outputs:
        if isinstance(output, Send):
            sent.append(output.message)
        elif isinstance(output, (Apply, Restore)):
            applied.append(output.index)
    return sent, tuple(applied)


def taken_part(event: ObservedEvent, log: Log) -> ObservedEvent:
    """The event, without the last entries of a request if the receiver has not taken them yet: its
    ``log`` ends before them.

    A leader may send any part of its log at any time. So this is as if it had sent no more.
    """
    if isinstance(event, Receive) and isinstance(request := event.message, AppendEntries):
        taken = log.last_index - request.prev_log_index
        if 0 < taken < len(request.entries):
            return Receive(replace(request, entries=request.entries[:taken]))
    return event


def _with_replaced_log(evidence: Evidence, before: MonitorState, after: Log) -> Evidence:
    """`Evidence.replaced_log` after a step: it is set while the snapshot of the log ``after`` has
    replaced a log that the disk still holds.
    """
    stored = before.durable.log
    if storage_of(before.state).has_error:  # a later write may undo a failed write with effect
        logs = before.state.log, *(stage.log for stage in before.stages)
        stored = next((log for log in logs if not holds_base(log, after)), stored)
    if holds_base(stored, after):
        return evidence if evidence.replaced_log is None else replace(evidence, replaced_log=None)
    log = before.state.log
    if evidence.replaced_log is not None and not holds_base(stored, log):
        return evidence
    committed = max(before.state.commit_index, before.evidence.highest_applied)
    return replace(evidence, replaced_log=log.truncate_from(committed + 1))


def _with_confirmed_earlier(
    evidence: Evidence, before: MonitorState, after: NodeState, stored: Term
) -> Evidence:
    """A crash may undo the terms after ``stored``, and a snapshot that has replaced the log."""
    known = evidence.confirmed_earlier
    state = before.state
    terms = range(stored, after.current_term + (evidence.replaced_log is not None))
    if not known and state.current_term not in terms:
        return evidence
    is_left = state.current_term != after.current_term or not holds_base(state.log, after.log)
    if is_left and (confirmed := before.evidence.confirmed_index):
        known += (PersistentState(state.current_term, log=state.log.truncate_from(confirmed + 1)),)
    kept = (each for each in known if each.current_term in terms)
    return changed(evidence, confirmed_earlier=tuple(kept))
