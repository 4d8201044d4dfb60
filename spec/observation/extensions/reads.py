"""Tracks from outside when a Raft server may answer each of its reads (dissertation §6.4, §6.4.1).

A leader numbers its heartbeats in *rounds*. A read is *confirmed* once a quorum has answered a
round sent after the read began, or if the leader holds a lease. The monitor of the rules does not
trust the server's own count, and keeps this record, a part of its *evidence*, from the messages
alone.

A read may be answered long after it became safe to answer, even by a server that no longer leads.
So the monitor notes for each pending read what has happened since it began. A follower's request
for an index is noted in the same way, as a read that begins when the request first arrives.
"""

from collections.abc import Sequence
from dataclasses import field, replace
from itertools import compress
from operator import not_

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
from spec.observation.events import ObservedEvent, may_bring_evidence
from spec.observation.extensions.pending_reads import (
    PendingRead,
    PendingRequest,
    begun_anew,
    given,
    requests_of,
    with_confirmed,
    with_unknown,
)
from spec.observation.records import monitor_record
from spec.observation.sequences import first_where, id_of, without_ids

__all__ = [
    "ALL_ROUNDS",
    "MOST_PASSED",
    "LeaseEvidence",
    "PendingRead",
    "PendingRequest",
    "ReadEvidence",
    "ReadStep",
]

ALL_ROUNDS: Round = 2**53
"""Above every round that a message can name."""
MOST_PASSED = 16
"""How many requests of a follower are remembered before the last one that has got a reply."""


@monitor_record
class ReadStep:
    """The part of a step on which this evidence depends."""

    id: NodeId
    members_before: Members
    members: Members
    before: NodeState
    event: ObservedEvent
    after: NodeState
    outputs: tuple[Output, ...]
    sent: Sequence[Message]


@monitor_record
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
        event = step.event
        term = step.after.current_term
        expired = self.expired
        is_transferee = self.is_transferee
        transfers = self.has_transferred
        if isinstance(event, Receive) and isinstance(request := event.message, TimeoutNow):
            is_transferee |= step.before.current_term <= request.term == term - 1
        if isinstance(step.after.role, Leader):
            if isinstance(event, LeaseExpired):
                expired = max(expired, event.round)
        elif isinstance(step.before.role, Leader) and step.before.current_term == term:
            expired = ALL_ROUNDS
        promised = self._promised_after(event, term)
        answers = False
        for each in step.sent:
            transfers |= isinstance(each, TimeoutNow)
            if isinstance(each, AppendEntriesReply) and each.round and each.term == promised:
                answers = True
        awaits = self.awaits_answer(promised, answers=answers)
        new = LeaseEvidence(expired, transfers, is_transferee, promised, awaits)
        return self if new == self else new

    def is_released_by(self, message: Message) -> bool:
        """Whether a message ends the promise, because it shows a transfer or a later leader."""
        match message:
            case _ if self.promised_term is None:
                return False
            case AppendEntries() | InstallSnapshot() | RequestVote(by_transfer=True):
                return message.term > self.promised_term
            case _:
                return isinstance(message, TimeoutNow) and message.term >= self.promised_term

    def _promised_after(self, event: ObservedEvent, term: Term) -> Term | None:
        if not isinstance(event, Receive):
            return None if isinstance(event, (ContactLost, ElectionTimeout)) else self.promised_term
        if isinstance(it := event.message, LeaderRequest) and it.round and it.term == term:
            return term
        return None if self.is_released_by(it) else self.promised_term


@monitor_record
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

    def __hash__(self) -> int:
        """As for `raft_ref.Log`, in constant time."""
        rounds = self.sent, self.received, self.answered, self.confirmed, self.confirmed_at_change
        indexes = self.commit_index, self.inherited_index, self.last_request
        return hash((rounds, indexes, self.pending[-8:], self.asked[-8:]))

    def in_next_term(self) -> ReadEvidence:
        """The evidence when the term changes: unconfirmed reads begin anew."""
        return ReadEvidence(
            pending=self.pending and begun_anew(self.pending),
            last_request=self.last_request,
            asked=self.asked and begun_anew(self.asked),
        )

    def with_begun(self, event: ObservedEvent) -> ReadEvidence:
        """The evidence with the read or request that begins with ``event``, if one does."""
        if isinstance(event, ReadRequest) and event.id not in map(id_of, self.pending):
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
        own = requests_of(self.asked, follower)
        place = first_where(own, lambda each: each.read.id >= number)
        return own[place].read if place < len(own) else None

    def includes(self, other: ReadEvidence) -> bool:
        """Whether it allows a server at least what ``other`` allows, now and later."""
        return self.received >= other.received and replace(self, received=other.received) == other

    def updated(self, step: ReadStep, lease: LeaseEvidence | None) -> ReadEvidence:
        """The evidence after a step; ``lease`` is None if leases do not count."""
        evidence = self
        before = step.before
        after = step.after
        if isinstance(before.role, Leader) and before.current_term == after.current_term:
            evidence = evidence._as_leader(before)  # it may be first seen as leader
        evidence = evidence._with_event(step)
        if isinstance(after.role, Leader):
            evidence = evidence._as_leader(after)
        members = step.members
        earlier = step.members_before
        if members is not earlier and members.halves != earlier.halves:
            evidence = evidence._with_new_voters(step, lease)
        for message in step.sent:
            if isinstance(message, LeaderRequest) and message.round > evidence.sent:
                evidence = changed(evidence, sent=message.round)
            elif isinstance(message, ReadIndex) and message.id > evidence.last_request:
                evidence = changed(evidence, last_request=message.id)
        if not (evidence.pending or evidence.asked):
            return evidence
        return evidence._with_waiting(step, lease)

    def _with_waiting(self, step: ReadStep, lease: LeaseEvidence | None) -> ReadEvidence:
        ended = {each.id for each in step.outputs if isinstance(each, (ReadReady, ReadLost))}
        pending = without_ids(self.pending, ended)
        asked = self.asked
        if isinstance(step.after.role, Leader):
            # A sole voter, or a leader with a lease, confirms every read at once.
            is_alone = step.members.is_quorum(frozenset({step.id}))
            below = ALL_ROUNDS if is_alone or (lease and self._holds(lease)) else self.confirmed
            pending = pending and with_confirmed(pending, below, self.inherited_index)
            asked = asked and with_confirmed(asked, below, self.inherited_index)
        if len(asked) > MOST_PASSED:
            replies = (each for each in step.sent if isinstance(each, ReadIndexReply))
            replied = sorted(((each.destination, each.id) for each in replies), reverse=True)
            for follower, first in dict(replied).items():
                asked = _without_passed(asked, follower, first)
        if pending is self.pending and asked is self.asked:
            return self
        return changed(self, pending=pending, asked=asked)

    def _as_leader(self, state: NodeState) -> ReadEvidence:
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
        # A message that the monitor cannot read may have given a follower a read index.
        if may_bring_evidence(event) and not isinstance(step.after.role, Leader):
            return changed(self, pending=with_unknown(self.pending, event))
        if isinstance(event, Restart):  # a follower's reads go on, so its requests may be kept
            return changed(self, pending=())
        return self.with_begun(event)

    def _with_reply(self, reply: ReadIndexReply) -> ReadEvidence:
        return changed(self, pending=given(self.pending, reply), asked=given(self.asked, reply))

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
        """The evidence with the last round that a quorum has answered. The server counts itself."""
        answered = dict(self.answered.pairs)
        last = max([self.sent, *answered.values()])
        confirmed = max(self.confirmed, members.reached_by_quorum({**answered, own: last}))
        later = tuple(pair for pair in self.answered.pairs if pair[1] > confirmed)
        return changed(self, answered=IndexMap(later), confirmed=confirmed)

    def _holds(self, lease: LeaseEvidence) -> bool:
        """Whether the lease of the last confirmed round still runs."""
        return self.confirmed > max(lease.expired, self.revoked) and not lease.has_transferred


def _without_passed(
    asked: tuple[PendingRequest, ...], follower: NodeId, replied: ReadRequestId
) -> tuple[PendingRequest, ...]:
    """``asked`` with at most `MOST_PASSED` of a follower's requests before the one ``replied``."""
    own = requests_of(asked, follower)
    passed = own[: first_where(own, lambda each: each.read.id >= replied)]
    old = {*map(id, passed[:-MOST_PASSED])}
    return tuple(compress(asked, map(not_, map(old.__contains__, map(id, asked)))))
