"""The evidence about reads and leases (dissertation §6.4, §6.4.1).

A read may be answered long after it became safe to answer, even by a server that no longer leads.
So the monitor notes for each pending read what has happened since it began. A follower's request
for an index is noted in the same way, as a read that begins when the request first arrives.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from raft_ref.disk import AsyncDisk
from raft_ref.events import (
    ContactLost,
    ElectionTimeout,
    LeaseExpired,
    Output,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
)
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    LeaderRequest,
    Message,
    ReadIndex,
    ReadIndexReply,
    RequestVote,
    TimeoutNow,
)
from raft_ref.types import (
    Index,
    IndexMap,
    Leader,
    Members,
    NodeId,
    NodeState,
    ReadId,
    ReadRequestId,
    Round,
    Term,
)
from spec.observation.changed import changed
from spec.observation.events import ObservedEvent, UnknownMessage, may_bring_evidence

ALL_ROUNDS: Round = 2**53
"""Above every round that a message can name."""
MOST_PASSED = 16
"""How many requests of a follower are remembered before the last one that has got a reply."""


class ReadStep(NamedTuple):
    """The part of a step on which this evidence depends."""

    id: NodeId
    members_before: Members
    members: Members
    before: NodeState
    event: ObservedEvent
    after: NodeState
    outputs: tuple[Output, ...]
    sent: Sequence[Message]


@dataclass(frozen=True, slots=True)
class LeaseEvidence:
    """The part that a server has in leases: as a leader, and as a voter."""

    expired: Round = 0
    """The last round of this term whose lease has expired; all, once the leader steps down."""
    has_transferred: bool = False
    """Whether the server has sent TimeoutNow in this term."""
    is_transferee: bool = False
    """Whether it has entered this term on a TimeoutNow of the previous one."""
    promised_term: Term | None = None
    """The term of the leader whose lease may depend on it. This outlasts terms and restarts."""
    is_unanswered: bool | None = False
    """Whether it has only received rounds of that term, so that no lease depends on it yet. None
    if its answers are not observed: then every round counts as answered."""

    def in_next_term(self) -> LeaseEvidence:
        """The evidence when the term changes."""
        return LeaseEvidence(promised_term=self.promised_term, is_unanswered=self.is_unanswered)

    def awaits_answer(self, promised: Term | None, *, answers: bool) -> bool | None:
        """`is_unanswered` after a step that leaves the ``promised`` term, and ``answers`` a round
        of it or not."""
        if self.is_unanswered is None:
            return None
        is_new = promised != self.promised_term
        return promised is not None and not answers and (is_new or self.is_unanswered)

    def after_crash(self, disk: AsyncDisk) -> LeaseEvidence:
        """The evidence after a crash. No lease depends on a server whose answer was still waiting
        for the leader's term to be written."""
        has_waited = any(
            each.round and self.promised_term == each.term > disk.durable.current_term
            for write in disk.writes
            for each in write.messages
            if isinstance(each, AppendEntriesReply)
        )
        return replace(self, promised_term=None) if has_waited else self

    def updated(self, step: ReadStep) -> LeaseEvidence:
        """The evidence after a step."""
        expired, is_transferee, term = self.expired, self.is_transferee, step.after.current_term
        match step.event:
            case LeaseExpired(number) if isinstance(step.after.role, Leader):
                expired = max(expired, number)
            case Receive(TimeoutNow() as request):
                is_transferee |= step.before.current_term <= request.term == term - 1
            case _:
                pass
        has_led = isinstance(step.before.role, Leader) and step.before.current_term == term
        if has_led and not isinstance(step.after.role, Leader):
            expired = ALL_ROUNDS
        transfers = any(isinstance(each, TimeoutNow) for each in step.sent)
        promised = self._promised_after(step)
        replies = (each for each in step.sent if isinstance(each, AppendEntriesReply))
        answers = any(each.round and each.term == promised for each in replies)
        return changed(
            self,
            expired=expired,
            has_transferred=self.has_transferred or transfers,
            is_transferee=is_transferee,
            promised_term=promised,
            is_unanswered=self.awaits_answer(promised, answers=answers),
        )

    def is_released_by(self, message: Message) -> bool:
        """Whether a message ends the promise, because it shows a transfer or a later leader."""
        match message:
            case _ if self.promised_term is None:
                return False
            case AppendEntries() | InstallSnapshot() | RequestVote(by_transfer=True):
                return message.term > self.promised_term
            case _:
                return isinstance(message, TimeoutNow) and message.term >= self.promised_term

    def _promised_after(self, step: ReadStep) -> Term | None:
        term = step.after.current_term
        match step.event:
            case Receive(AppendEntries() | InstallSnapshot() as it) if it.round and it.term == term:
                return term
            case Receive(message) if self.is_released_by(message):
                return None
            case ContactLost() | ElectionTimeout():
                return None
            case _:
                return self.promised_term


@dataclass(frozen=True, slots=True)
class PendingRead:
    """A read that has begun at a server, and is not answered yet."""

    id: ReadId
    round: Round = 0
    """The last round of this term that was sent before it began."""
    commit_index: Index = 0
    """The highest index that the server had committed as leader of this term before it began."""
    inherited_index: Index | None = None
    """The last index of the earlier terms in the leader's log; None if the server has not led."""
    is_confirmed: bool = False
    """Whether, since it began, the server has been the leader and could know that no later one
    exists. From then on the fields above do not change, whatever the term."""
    last_request: ReadRequestId = 0
    """The last request for an index that the server had sent before the read began."""
    given_index: Index | None = None
    """The lowest index in a reply to a later request; None if none has arrived."""
    unknown_messages: frozenset[UnknownMessage] = frozenset()
    """Those that have arrived since, while the server did not lead. Any may have given an index."""

    def in_next_term(self) -> PendingRead:
        """The read when the term changes. Unless it is confirmed, it needs a new round."""
        return (
            self
            if self.is_confirmed
            else changed(self, round=0, commit_index=0, inherited_index=None)
        )

    def is_forwarded(self, answer: ReadReady) -> bool:
        """Whether an index from a leader justifies ``answer``."""
        return self.given_index is not None and answer.index >= self.given_index


@dataclass(frozen=True, slots=True)
class PendingRequest:
    """A follower's request for a read index that has arrived at a server."""

    follower: NodeId
    read: PendingRead
    """As a read that began at the first arrival; its id is that of the request."""


@dataclass(frozen=True, slots=True)
class ReadEvidence:
    """The rounds of the current term at a server, and its pending reads."""

    sent: Round = 0
    """The last round that it has sent."""
    received: Round = 0
    """The last round that it has received."""
    answered: IndexMap = field(default_factory=IndexMap)
    """By server, the last round that it has answered, if that is after ``confirmed``."""
    confirmed: Round = 0
    """The last round that a quorum has answered."""
    commit_index: Index = 0
    """The highest index that it has committed as leader."""
    inherited_index: Index | None = None
    """As in `PendingRead`."""
    pending: tuple[PendingRead, ...] = ()
    confirmed_at_change: Round = 0
    """With leases, the value of ``confirmed`` when the voters last changed."""
    revoked: Round = 0
    """Its value at the change before that. A lease outlasts one change, since adjacent quorums
    overlap, but not two."""
    last_request: ReadRequestId = 0
    """The last request for an index that it has sent. This outlasts terms and restarts."""
    asked: tuple[PendingRequest, ...] = ()
    """The requests that have arrived, in that order. A request that arrives after a later one of
    its follower is left out: it was sent first, so the later one stands for it."""

    def in_next_term(self) -> ReadEvidence:
        """The evidence when the term changes: unconfirmed reads begin anew."""
        return ReadEvidence(
            pending=tuple(each.in_next_term() for each in self.pending),
            last_request=self.last_request,
            asked=tuple(changed(each, read=each.read.in_next_term()) for each in self.asked),
        )

    def with_begun(self, event: ObservedEvent) -> ReadEvidence:
        """The evidence with the read or request that begins with ``event``, if one does."""
        if isinstance(event, ReadRequest) and all(each.id != event.id for each in self.pending):
            return changed(self, pending=(*self.pending, self._beginning(event.id)))
        request = event.message if isinstance(event, Receive) else None
        if isinstance(request, ReadIndex) and not self.requested(request.source, request.id):
            asked = PendingRequest(request.source, self._beginning(request.id))
            return changed(self, asked=(*self.asked, asked))
        return self

    def _beginning(self, number: ReadId) -> PendingRead:
        return PendingRead(number, self.sent, self.commit_index, last_request=self.last_request)

    def requested(self, follower: NodeId, number: ReadRequestId) -> PendingRead | None:
        """The read that stands for a request of a follower; None if no such request has arrived."""
        own = (each.read for each in self.asked if each.follower == follower)
        return next((each for each in own if each.id >= number), None)

    def includes(self, other: ReadEvidence) -> bool:
        """Whether it allows a server at least what ``other`` allows, now and later."""
        return self.received >= other.received and replace(self, received=other.received) == other

    def updated(self, step: ReadStep, lease: LeaseEvidence | None) -> ReadEvidence:
        """The evidence after a step; ``lease`` is None if leases do not count."""
        evidence = self
        if step.before.current_term == step.after.current_term:  # it may be first seen as leader
            evidence = evidence._as_leader(step.before)
        evidence = evidence._with_event(step)._as_leader(step.after)
        members, earlier = step.members, step.members_before
        if members is not earlier and members.halves != earlier.halves:
            evidence = evidence._with_new_voters(step, lease)
        for message in step.sent:
            if isinstance(message, LeaderRequest) and message.round > evidence.sent:
                evidence = changed(evidence, sent=message.round)
            elif isinstance(message, ReadIndex) and message.id > evidence.last_request:
                evidence = changed(evidence, last_request=message.id)
        if evidence.asked:
            evidence = evidence._with_asked(step, lease)
        if not evidence.pending:
            return evidence
        ended = {each.id for each in step.outputs if isinstance(each, ReadReady | ReadLost)}
        pending = (
            evidence._advanced(each, step, lease)
            for each in evidence.pending
            if each.id not in ended
        )
        return changed(evidence, pending=tuple(pending))

    def _as_leader(self, state: NodeState) -> ReadEvidence:
        if not isinstance(state.role, Leader):
            return self
        inherited = self.inherited_index
        if inherited is None:
            inherited = state.log.last_index_of(state.current_term - 1)
        elif state.commit_index <= self.commit_index:
            return self
        committed = max(self.commit_index, state.commit_index)
        return changed(self, commit_index=committed, inherited_index=inherited)

    def _with_event(self, step: ReadStep) -> ReadEvidence:
        event = step.event
        if isinstance(event, Receive):
            return self._with_message(event.message, step)
        if may_bring_evidence(event) and not isinstance(step.after.role, Leader):
            pending = (
                changed(each, unknown_messages=each.unknown_messages | {event})
                for each in self.pending
            )
            return changed(self, pending=tuple(pending))
        if isinstance(event, Restart):  # a follower's reads go on, so its requests may be kept
            return changed(self, pending=())
        return self.with_begun(event)

    def _with_asked(self, step: ReadStep, lease: LeaseEvidence | None) -> ReadEvidence:
        asked = [changed(each, read=self._advanced(each.read, step, lease)) for each in self.asked]
        if len(asked) > MOST_PASSED:
            replies = (each for each in step.sent if isinstance(each, ReadIndexReply))
            replied = sorted(((each.destination, each.id) for each in replies), reverse=True)
            for follower, first in dict(replied).items():
                passed = [it for it in asked if it.follower == follower and it.read.id < first]
                for each in passed[:-MOST_PASSED]:
                    asked.remove(each)
        return changed(self, asked=tuple(asked))

    def _with_reply(self, reply: ReadIndexReply) -> ReadEvidence:
        def noted(read: PendingRead) -> PendingRead:
            is_lower = read.given_index is None or reply.index < read.given_index
            is_new = reply.id > read.last_request
            return changed(read, given_index=reply.index) if is_new and is_lower else read

        asked = tuple(changed(each, read=noted(each.read)) for each in self.asked)
        return changed(self, pending=tuple(map(noted, self.pending)), asked=asked)

    def _with_message(self, message: Message, step: ReadStep) -> ReadEvidence:
        if not isinstance(message, (AppendEntries, AppendEntriesReply, InstallSnapshot)):
            return (
                self._with_reply(message)
                if isinstance(message, ReadIndexReply)
                else self.with_begun(step.event)
            )
        if not message.round or message.term != step.after.current_term:
            return self
        if not isinstance(message, AppendEntriesReply):
            return changed(self, received=max(self.received, message.round))
        answered = self.answered.raised(message.source, message.round)
        return changed(self, answered=answered)._counted(step.id, step.members_before)

    def _with_new_voters(self, step: ReadStep, lease: LeaseEvidence | None) -> ReadEvidence:
        aged = replace(self, confirmed_at_change=self.confirmed, revoked=self.confirmed_at_change)
        return (aged if lease else self)._counted(step.id, step.members)

    def _counted(self, own: NodeId, members: Members) -> ReadEvidence:
        last = max([self.sent, *self.answered.values()])
        confirmed = max(self.confirmed, members.reached_by_quorum({**self.answered, own: last}))
        later = tuple(pair for pair in self.answered.pairs if pair[1] > confirmed)
        return changed(self, answered=IndexMap(later), confirmed=confirmed)

    def _holds(self, lease: LeaseEvidence) -> bool:
        return self.confirmed > max(lease.expired, self.revoked) and not lease.has_transferred

    def _advanced(
        self, read: PendingRead, step: ReadStep, lease: LeaseEvidence | None
    ) -> PendingRead:
        if read.is_confirmed or not isinstance(step.after.role, Leader):
            return read
        is_confirmed = (
            self.confirmed > read.round
            or step.members.is_quorum(frozenset({step.id}))
            or (lease is not None and self._holds(lease))
        )
        return changed(read, inherited_index=self.inherited_index, is_confirmed=is_confirmed)
