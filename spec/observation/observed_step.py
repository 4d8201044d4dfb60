"""One step of one Raft server, as an outside monitor sees it. Each rule is a predicate on this.

An `ObservedStep` has the state before, the event, the state after, and the outputs. Each state
comes with the monitor's own record of earlier messages, its *evidence*, such as the votes received.
`observe` builds the step. Its properties, such as ``becomes_leader`` and ``commits``, are the
vocabulary in which `spec.rules` is written.

The *base* of a log is the last entry that a snapshot has replaced. "On apply" means a Raft in which
a configuration takes effect when it is applied, and not when it is appended.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from raft_ref.disk import AsyncDisk
from raft_ref.events import Apply, NotLeader, Output, ReadReady, Receive, Restart, Send
from raft_ref.messages import AppendEntries, InstallSnapshot, Message, RequestVoteReply
from raft_ref.types import (
    Candidate,
    Entry,
    Follower,
    Index,
    IndexMap,
    Leader,
    Log,
    Members,
    NodeId,
    NodeState,
    PersistentState,
    PreCandidate,
    Role,
    RoleName,
    role_name,
)
from spec.observation.events import ObservedEvent
from spec.observation.extensions.disk import Released, acknowledged_disk, holds_base, storage_of
from spec.observation.extensions.pulling import FetchDiverged
from spec.observation.extensions.reads import PendingRead
from spec.observation.monitor_state import MonitorState, updated_evidence
from spec.observation.records import monitor_record
from spec.observation.sequences import id_of, places_of
from spec.observation.shared_log import differences, unshared_entries
from spec.observation.writes import is_waiting, new_stages, no_longer_waiting, released_from

BARE_ROLES: Mapping[RoleName, Role] = {
    role_name(role): role
    for role in (
        Follower(),
        Candidate(frozenset()),
        Leader(IndexMap(), IndexMap()),
        PreCandidate(frozenset()),
    )
}
"""Roles by name, for servers of which only the name of the role is observed."""


@dataclass(frozen=True, slots=True)
class ShutDown(Follower):
    """The role of a server that has shut down. No rule that serves liveness binds it."""

    stopped_as: Role | None = None
    """The role in which a fault of its disk has stopped it. The rules check it in that role, since
    it may have acted in it until the stop."""


@monitor_record
class ObservedStep:
    """A step of a server: the state before, the event, the state after, and the outputs."""

    before: MonitorState
    event: ObservedEvent
    after: MonitorState
    outputs: tuple[Output, ...]
    released: Released | None = None
    """The messages that were seen to leave the server. If None, that is inferred from its disk."""

    def received[M: Message](self, kind: type[M]) -> M | None:
        """The message whose arrival is the event, if it is of this kind."""
        event = self.event
        return (
            event.message
            if isinstance(event, Receive) and isinstance(event.message, kind)
            else None
        )

    def sent[M: Message](self, kind: type[M]) -> Iterator[M]:
        """The messages of this kind that the step sends."""
        for output in self.outputs:
            if isinstance(output, Send) and isinstance(output.message, kind):
                yield output.message

    def leaving[M: Message](self, kind: type[M]) -> Iterator[tuple[M, PersistentState]]:
        """The messages of this kind that leave a server with an asynchronous disk in this step,
        each with the persistent state in which it was made."""
        return (each for each in self.maybe_leaving(kind) if self.has_left(each[0]))

    def maybe_leaving[M: Message](self, kind: type[M]) -> list[tuple[M, PersistentState]]:
        """Those of `leaving`, and perhaps others. This is much cheaper than `has_left`."""
        if not (every := self._maybe_leaving):
            return []
        return [(each, state) for each, state in every if isinstance(each, kind)]

    def has_left(self, message: Message) -> bool:
        """Whether a message of `maybe_leaving` is one of `leaving`."""
        return bool(self.released) or not (self.after.disk and is_waiting(message, self.after.disk))

    @cached_property
    def _maybe_leaving(self) -> list[tuple[Message, PersistentState]]:
        released = self.released
        state = self.after.state.persistent
        if self.after.disk is None or (released and not released.messages):
            return []
        earlier = () if self.is_restart or self.before.disk is None else self.before.disk.writes
        made = [(each.message, state) for each in self.outputs if isinstance(each, Send)]
        if not released:
            return no_longer_waiting(earlier, made, self.after.disk.writes)
        sent_at_once = [each for each in made if each[0] in released.messages]
        return released_from(earlier, released.messages) + sent_at_once

    @property
    def stored(self) -> Iterator[tuple[PersistentState, PersistentState]]:
        """The states that an asynchronous disk is newly asked to store in this step, or stores
        without having been asked: each after the state that it replaces on the disk."""
        return (each for each in self.maybe_stored if each[1] not in self.before.stages)

    @property
    def maybe_stored(self) -> list[tuple[PersistentState, PersistentState]]:
        """Those of `stored`, and perhaps some that the disk had before. This is much cheaper."""
        if self.after.disk is None or self.after.disk is self.before.disk:
            return []
        return new_stages(self.before.stages, self.after.stages)

    @property
    def applied(self) -> Iterator[Apply]:
        """The entries that the step applies, in order."""
        return (output for output in self.outputs if isinstance(output, Apply))

    @property
    def applied_before(self) -> Index:
        """The highest index that the server may have applied before the step. A durable state
        machine may continue after it."""
        return max(self.before.evidence.highest_applied, self.after.evidence.applied_unseen)

    @property
    def committed_before(self) -> Index:
        """The highest index that the server may have known to be committed before the step."""
        return max(self.before.state.commit_index, self.applied_before)

    @cached_property
    def answered_reads(self) -> list[tuple[ReadReady, PendingRead]]:
        """The answers to reads that were seen to begin, each with what has happened since."""
        answers = [each for each in self.outputs if isinstance(each, ReadReady)]
        if not answers:
            return []
        # On apply, the entries applied in this step decide whose answers count.
        applied = tuple(self.applied)
        reads = updated_evidence(self.before, self.event, self.after.state, applied).reads
        begun = reads.pending if reads else ()
        pending = {begun[it].id: begun[it] for it in places_of(begun, {*map(id_of, answers)})}
        return [(each, pending[each.id]) for each in answers if each.id in pending]

    @property
    def redirected(self) -> Iterator[NotLeader]:
        """The answers of the step that name another server to a client."""
        return (output for output in self.outputs if isinstance(output, NotLeader))

    @property
    def is_restart(self) -> bool:
        """Whether the server has crashed and restarted."""
        return isinstance(self.event, Restart)

    @property
    def keeps_term(self) -> bool:
        """Whether the term stays the same."""
        return self.before.state.current_term == self.after.state.current_term

    @property
    def votes_for_another(self) -> bool:
        """Whether the server votes for another server in this step."""
        is_new = not self.keeps_term or self.before.state.voted_for != self.after.state.voted_for
        return is_new and self.after.state.voted_for not in (None, self.after.id)

    @cached_property
    def leads(self) -> bool:
        """Whether the server leads the same term before and after the step."""
        return stays_leader(self.before.state, self.after.state)

    @cached_property
    def becomes_leader(self) -> bool:
        """Whether the server becomes leader; see `becomes_leader`."""
        return becomes_leader(self.before.state, self.after.state)

    @property
    def leads_within(self) -> bool:
        """Whether the server leads only within the step; see `leads_within`."""
        return leads_within(self.before.state, self.event, self.after.state, self.outputs)

    @property
    def steps_down(self) -> bool:
        """Whether a leader becomes a non-leader in the same term."""
        return isinstance(self.before.state.role, Leader) and self.keeps_term and not self.leads

    @property
    def starts_election(self) -> bool:
        """Whether the server enters a term as a candidate, or is at once elected in it."""
        return not self.keeps_term and isinstance(self.after.state.role, Candidate | Leader)

    @property
    def has_leader(self) -> bool:
        """Whether, before the step, the server was the leader or in contact with it."""
        return isinstance(self.before.state.role, Leader) or bool(self.before.evidence.in_contact)

    @property
    def is_elected(self) -> bool:
        """Whether a non-leader becomes leader. A leader that becomes leader of another term must
        have stepped down in between; TERM-STEP-DOWN alone checks that."""
        return self.becomes_leader and not isinstance(self.before.state.role, Leader)

    @cached_property
    def changes_log(self) -> bool:
        """Whether the log of a non-leader changes, other than by a restart or a snapshot."""
        is_same = self.before.state.log == self.after.state.log
        return not (is_same or self.leads or self.is_restart or self.moves_base)

    @cached_property
    def appended_by(self) -> AppendEntries | None:
        """The request that has changed the log of a non-leader, if there is one."""
        return self.received(AppendEntries) if self.changes_log else None

    @cached_property
    def moves_base(self) -> bool:
        """Whether the base of the log changes, other than by a restart."""
        return self.before.state.log.base != self.after.state.log.base and not self.is_restart

    @cached_property
    def advances_base(self) -> bool:
        """Whether the base moves to a later index."""
        before, after = self.before.state.log, self.after.state.log
        return after.snapshot_index > before.snapshot_index and not self.is_restart

    @property
    def replaces_log(self) -> bool:
        """Whether the base advances to an entry that the log did not hold."""
        return self.advances_base and not holds_base(self.before.state.log, self.after.state.log)

    @property
    def installs(self) -> bool:
        """Whether a non-leader's base advances to a snapshot just received in its current term."""
        request = self.received(InstallSnapshot)
        after = self.after.state
        return (
            request is not None
            and self.advances_base
            and request.term == after.current_term
            and not isinstance(after.role, Leader)
            and after.log.base == (request.last_included_index, request.last_included_term)
        )

    @property
    def compacts(self) -> bool:
        """Whether the server replaces entries of its log by a snapshot of its own."""
        return self.advances_base and not self.replaces_log and not self.installs

    @cached_property
    def commits(self) -> bool:
        """Whether the commit index rises, beyond the snapshot; it may also rise in a restart."""
        after = self.after.state
        return after.commit_index > max(self.before.state.commit_index, after.log.snapshot_index)

    @property
    def commits_as_leader(self) -> bool:
        """Whether the commit index of a leader rises."""
        return self.commits and isinstance(self.after.state.role, Leader)

    @property
    def commits_as_follower(self) -> bool:
        """Whether the commit index of a non-leader rises."""
        return self.commits and not isinstance(self.after.state.role, Leader)

    @cached_property
    def new_configurations(self) -> list[Index]:
        """The indexes of the configuration entries that a leader appends, in ascending order."""
        log = self.after.state.log
        found: list[Index] = []
        held = max(self.before.state.log.last_index, log.snapshot_index)
        index = log.last_index + 1
        while self.leads and (index := log.configuration_index(index - 1)) > held:
            found.insert(0, index)
        return found

    @property
    def committing_members(self) -> Members:
        """The members by which a leader commits. On apply, those before the step: a configuration
        takes effect only after it is committed."""
        return (self.after if self.after.evidence.effective_index is None else self.before).members

    def holders(self, index: Index) -> frozenset[NodeId]:
        """The servers known to hold a leader's log up to ``index``: the leader once that is durable
        there (dissertation §10.2.1), and those that have acknowledged it."""
        match_index = self.after.evidence.match_index
        holders = frozenset(server for server, match in match_index.pairs if match >= index)
        return holders | {self.after.id} if index <= self.after.last_written else holders

    @cached_property
    def counted(self) -> range:
        """The indexes, from the commit index to the end of the log, that a quorum is known to
        hold."""
        after = self.after
        members = self.committing_members
        last = after.state.log.last_index
        acknowledged = {min(match, last) for _, match in after.evidence.match_index.pairs}
        held = (
            index
            for index in sorted({0, self.after.last_written} | acknowledged, reverse=True)
            if members.is_quorum(self.holders(index))
        )
        return range(after.state.commit_index, next(held, -1) + 1)


def stays_leader(before: NodeState, after: NodeState) -> bool:
    """Whether a server leads the same term before and after a step."""
    return (
        isinstance(before.role, Leader)
        and isinstance(after.role, Leader)
        and before.current_term == after.current_term
    )


def becomes_leader(before: NodeState, after: NodeState) -> bool:
    """Whether a server leads a term after a step that it did not lead before it (§5.2).

    It may have led an earlier term: in a cluster of one, a leader can be elected again in one step.
    """
    return isinstance(after.role, Leader) and not stays_leader(before, after)


def leads_within(
    before: NodeState, event: ObservedEvent, after: NodeState, outputs: Iterable[Output]
) -> bool:
    """Whether a candidate wins its election and steps down in one step, as a removed server may
    (§6). No state shows it as leader, but its requests do."""
    if not (isinstance(before.role, Candidate) and isinstance(after.role, Follower)):
        return False
    if not (isinstance(event, Receive) and isinstance(event.message, RequestVoteReply)):
        return False
    sent = (each.message for each in outputs if isinstance(each, Send))
    terms = (each.term for each in sent if isinstance(each, AppendEntries))
    return before.current_term == after.current_term and after.current_term in terms


def observe(
    before: MonitorState,
    event: ObservedEvent,
    state: NodeState,
    outputs: tuple[Output | Released, ...],
    disk: AsyncDisk | None = None,
) -> ObservedStep:
    """The step from ``before`` to ``state``, with the evidence that it adds.

    ``disk`` is the disk after it. A restart is a step from the state that the crash has left: rules
    do not forbid that a crash loses what was not durable.
    """
    if isinstance(event, Restart):
        # For a server that hides its disk, or after a fault, the observer states among the outputs
        # what the crash had to leave.
        left = acknowledged_disk(outputs) or before.disk
        crashed = replace(before, disk=left).after_crash()
        if _starts_election_by_failed_write(before, crashed.state, state):
            crashed = replace(crashed, state=replace(crashed.state, role=BARE_ROLES["candidate"]))
        if crashed.state is not before.state or (before.disk and left is not before.disk):
            before = replace(crashed, disk=before.disk and left)
    # A server that a fault of its disk has stopped is checked in the role that it had.
    if type(role := state.role) is ShutDown and role.stopped_as is not None:
        was_down = isinstance(event, Restart) or storage_of(before.state).has_stopped
        keeps_role = was_down and _stays_candidate(before.state, state, role.stopped_as)
        state = replace(state, role=before.state.role if keeps_role else role.stopped_as)
    made: tuple[Any, ...] = outputs
    released = None
    for place, output in enumerate(outputs):
        if isinstance(output, Released):
            made = outputs[:place] + outputs[place + 1 :]
            released = output
    evidence = updated_evidence(before, event, state, made, disk, released)
    if state is before.state and evidence is before.evidence and disk is before.disk:
        return ObservedStep(before, event, before, made, released)
    after = before.followed_by(state, evidence, disk)
    old, new = before.state.persistent.log, state.persistent.log
    if old is not new and isinstance(event, Receive) and isinstance(event.message, AppendEntries):
        event = _with_conflict(event.message, old, new) or event
    return ObservedStep(before, event, after, made, released)


def _stays_candidate(before: NodeState, stopped: NodeState, stopped_as: Role) -> bool:
    """Whether a candidate's start has failed before it took up a role or changed the stored state.
    The next start may still find the candidacy."""
    return (
        isinstance(before.role, Candidate)
        and isinstance(stopped_as, Follower)
        and before.persistent == stopped.persistent
    )


def _starts_election_by_failed_write(
    server: MonitorState, stored: NodeState, started: NodeState
) -> bool:
    """Whether a server starts with an election that only a failed write has begun. Its memory never
    reached that term, so this is its first candidacy in it."""
    return (
        storage_of(server.state).has_error
        and server.state.current_term < stored.current_term == started.current_term
        and stored.voted_for == server.id
        and isinstance(started.role, Candidate | Leader)
    )


def _with_conflict(request: AppendEntries, before: Log, after: Log) -> Receive | None:
    """The arrival of the request with the entry at ``prevLogIndex`` among its entries, if the
    receiver has removed its own entry there, because that is of another term.

    The leader's entry conflicts with the receiver's (§5.3). Nothing is added to the log, so its
    contents do not matter, nor does the entry before it. The proof covers the request as it was
    sent, since a leader cannot send an entry that it has discarded.
    """
    # This reply of a pulling Raft has its own conditions for removing entries.
    if isinstance(request, FetchDiverged):
        return None
    index = request.prev_log_index
    held = before.term_at(index) if after.last_index == index - 1 else None
    if held in (None, request.prev_log_term):
        return None
    entries = (Entry(request.prev_log_term, ""), *request.entries)
    earlier = before.term_at(index - 1) or 0
    return Receive(
        replace(request, prev_log_index=index - 1, prev_log_term=earlier, entries=entries)
    )


def additions(before: Log, after: Log) -> Iterator[Index]:
    """The indexes at which ``after`` has an entry that ``before`` did not have there."""
    return (index for index in differences(before, after) if after.entry_at(index) is not None)


def first_conflict(log: Log, request: AppendEntries) -> Index | None:
    """The first index at which the log has an entry of another term than the request (§5.3)."""
    for index, entry in unshared_entries(log, request):
        held = log.entry_at(index)
        if held is None or held.term != entry.term:
            return None if held is None else index
    return None
