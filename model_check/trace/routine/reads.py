"""Checks a Raft server's reads and leases on the fast path of the trace checker.

A *trace* is a real cluster's log of its steps. The *fast path* accepts the steps under a stable
leader by a few comparisons, and leaves all others to the full check of the rules. *Evidence* is the
history that those rules need, which this module must be able to hand back.

This follows `spec.observation.extensions.reads` while the term, the role and the members stay the
same. A step takes constant time, however many reads are pending: whether a read is confirmed is
computed only when it is answered, or when the full check takes over.

A leader numbers its *rounds* of heartbeats. A read is *confirmed* once a quorum has answered a
round that was sent after the read began, or if the leader has held a lease since it began.
"""

from collections.abc import Mapping
from dataclasses import replace

from msgspec import Struct

from model_check.trace.routine.steps import PlainStep
from raft_ref import Index, Members, NodeId, Term
from raft_ref.types import IndexMap, Round
from spec.observation.changed import changed
from spec.observation.extensions.reads import LeaseEvidence, PendingRead, ReadEvidence


class Rounds(Struct, gc=False):
    """The last round that a server has sent, has received, has had answered by each peer and by a
    quorum (``confirmed``), and whose lease has expired."""

    sent: Round
    received: Round
    answered: Mapping[NodeId, Round]
    confirmed: Round
    expired: Round


class RoutineReads:
    """One server's evidence about reads and leases, updated step by step on the fast path."""

    def __init__(
        self,
        server: NodeId,
        members: Members,
        reads: ReadEvidence,
        lease: LeaseEvidence | None,
        *,
        leads: bool,
    ) -> None:
        self._id = server
        self._members = members
        self._leads = leads
        self._initial = reads
        self._lease = lease
        self._is_alone = members.is_quorum(frozenset({server}))
        expired = lease.expired if lease else 0
        answered = dict(reads.answered.items())
        self._rounds = Rounds(reads.sent, reads.received, answered, reads.confirmed, expired)
        self._commit = reads.commit_index
        self._step_count = 0
        self._pending = {each.id: (0, each) for each in reads.pending}
        """The unanswered reads by id, each with the number of steps before it began."""
        self._last_leased_step = 0
        """The number of the last step after which `_needs_no_round` held; 0 if there is none."""

    def rounds_after(self, step: PlainStep, applied: Index) -> Rounds | None:
        """Return the rounds after ``step``, or None if the step may break a rule of reads. The
        messages of the step are of the current term, and ``applied`` is the last index applied."""
        rounds = self._as_leader(step) if self._leads else self._as_follower(step)
        if rounds is None or not step.answered:
            return rounds
        leased = self._step_count + 1 if self._needs_no_round(rounds) else self._last_leased_step
        for answer in step.answered:
            if answer.read not in self._pending and answer.read != step.read:
                return None  # the read never began
            begun, read = self._pending.get(answer.read) or self._new_read(answer.read)
            if not read.commit_index <= answer.index <= applied:
                return None  # READ-INDEX, READ-APPLIED
            if not self._may_answer(begun, read, answer.index, rounds.confirmed, leased):
                return None
        return rounds

    def take(self, step: PlainStep, rounds: Rounds, term: Term) -> None:
        """Record a step for which `rounds_after` has returned ``rounds``."""
        if step.read is not None and step.read not in self._pending:
            self._pending[step.read] = self._new_read(step.read)
        for answer in step.answered:
            self._pending.pop(answer.read, None)
        self._rounds = rounds
        self._step_count += 1
        if self._leads:
            self._commit = max(self._commit, step.commit_index)
            if self._needs_no_round(rounds):
                self._last_leased_step = self._step_count
        elif (lease := self._lease) and (lease.promised_term != term or lease.is_unanswered):
            self._lease = _with_promise(lease, step, term)

    def _new_read(self, read: int) -> tuple[int, PendingRead]:
        sent = self._rounds.sent
        asked = self._initial.last_request
        return self._step_count, PendingRead(read, sent, self._commit, last_request=asked)

    def _as_leader(self, step: PlainStep) -> Rounds:
        old = self._rounds
        reply = step.received
        sent = old.sent
        answered = old.answered
        confirmed = old.confirmed
        number = reply.round if reply else 0
        # Find the highest round that a quorum has answered. The leader answers all of its own.
        if reply and number and (number > confirmed or self._is_alone):
            answered = {**answered, reply.source: max(number, answered.get(reply.source, 0))}
            numbers = {**answered, self._id: max(sent, *answered.values())}
            confirmed = max(confirmed, self._members.reached_by_quorum(numbers))
            answered = {each: last for each, last in answered.items() if last > confirmed}
        for each in step.sent:
            if each.request and each.request.round > sent:
                sent = each.request.round
        return Rounds(sent, old.received, answered, confirmed, max(old.expired, step.expired or 0))

    def _as_follower(self, step: PlainStep) -> Rounds | None:
        old = self._rounds
        received = self._rounds.received
        if step.received is not None:
            received = max(received, step.received.round)
        for each in step.sent:
            if each.round > received:
                return None  # READ-ROUND
        return Rounds(old.sent, received, old.answered, old.confirmed, old.expired)

    def _needs_no_round(self, rounds: Rounds) -> bool:
        """Whether the server is a leader that holds a lease, or is a quorum by itself."""
        lease = self._lease
        if self._is_alone or lease is None or lease.has_transferred:
            return self._leads and self._is_alone
        # A confirmed round gives a lease, unless that has expired or was revoked.
        return self._leads and rounds.confirmed > max(rounds.expired, self._initial.revoked)

    def _may_answer(
        self, begun: int, read: PendingRead, index: Index, confirmed: Round, leased: int
    ) -> bool:
        """Whether ``read``, which began after step ``begun``, may be answered at ``index``.
        ``leased`` is the last step after which the leader needed no round."""
        # READ-LEADER, READ-OWN-TERM, READ-INDEX, READ-CONFIRMED, LEASE-GRANT, LEASE-TRANSFER
        # `given_index` is the index that the leader gave a follower for this read.
        # `inherited_index` is what a leader must reflect of earlier terms.
        if read.given_index is not None:
            return index >= read.given_index
        if read.is_confirmed:
            inherited = read.inherited_index
        elif self._leads and (confirmed > read.round or leased > begun):
            inherited = self._initial.inherited_index
        else:
            return False
        return inherited is not None and index >= inherited

    # --- back to the rules ---

    def _with_confirmation(self, begun: int, read: PendingRead) -> PendingRead:
        if read.is_confirmed or not self._leads:
            return read
        is_confirmed = self._rounds.confirmed > read.round or self._last_leased_step > begun
        return changed(
            read, inherited_index=self._initial.inherited_index, is_confirmed=is_confirmed
        )

    @property
    def reads(self) -> ReadEvidence:
        """The read evidence after the steps taken so far. There must be at least one step."""
        asked = (
            changed(each, read=self._with_confirmation(0, each.read))
            for each in self._initial.asked
        )
        return changed(
            self._initial,
            sent=self._rounds.sent,
            received=self._rounds.received,
            answered=IndexMap(tuple(sorted(self._rounds.answered.items()))),
            confirmed=self._rounds.confirmed,
            commit_index=self._commit,
            pending=tuple([self._with_confirmation(*each) for each in self._pending.values()]),
            asked=tuple(asked),
        )

    @property
    def lease(self) -> LeaseEvidence | None:
        """The lease evidence after the steps taken so far."""
        lease = self._lease
        return lease and replace(lease, expired=self._rounds.expired)


def _with_promise(lease: LeaseEvidence, step: PlainStep, term: Term) -> LeaseEvidence:
    """Return a follower's lease evidence after a step in ``term``. A request with a round makes the
    follower promise to support that term's leader; any other request ends an older promise."""
    promised = lease.promised_term
    if step.received is not None and promised != term:
        if step.received.round:
            promised = term
        elif promised is not None and promised < term:
            promised = None
    answers = promised == term and any(each.round for each in step.sent)
    is_unanswered = lease.awaits_answer(promised, answers=answers)
    return changed(lease, promised_term=promised, is_unanswered=is_unanswered)
