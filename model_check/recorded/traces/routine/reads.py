"""Tracks a server's heartbeat rounds, leases and reads on the fast path of the trace checker.

This follows `spec.extensions.reads.evidence` while the term, the role and the members stay the
same. A step takes constant time, however many reads are pending: whether a read is confirmed is
computed only when it is answered, or when the full check takes over.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TypeAlias

from model_check.recorded.traces.routine.steps import PlainStep
from raft_ref import Index, Members, NodeId, Term
from raft_ref.types import IndexMap, Round
from spec.extensions.reads.evidence import LeaseEvidence, PendingRead, ReadEvidence
from spec.observation.changed import changed

Rounds: TypeAlias = tuple[Round, Round, Mapping[NodeId, Round], Round, Round]
"""``sent``, ``received``, ``answered`` and ``confirmed`` of `ReadEvidence`, and ``expired`` of
`LeaseEvidence`."""


class RoutineReads:
    """The evidence about reads that routine steps change."""

    def __init__(
        self,
        server: NodeId,
        members: Members,
        reads: ReadEvidence,
        lease: LeaseEvidence | None,
        *,
        leads: bool,
    ) -> None:
        self._id, self._members, self._leads = server, members, leads
        self._first, self._lease = reads, lease
        self._is_alone = members.is_quorum(frozenset({server}))
        expired = lease.expired if lease else 0
        answered = dict(reads.answered.items())
        self._rounds: Rounds = reads.sent, reads.received, answered, reads.confirmed, expired
        self._commit, self._steps = reads.commit_index, 0
        self._pending = {each.id: (0, each) for each in reads.pending}
        """By id: the number of steps before a read began, and the read as it was then."""
        self._leased = 0
        """The last step, from 1, after which the server needed no new round for a read."""

    def rounds_after(self, step: PlainStep, applied: Index) -> Rounds | None:
        """The rounds after a step whose messages are of the current term; None if the rules may
        object to it. The entries up to ``applied`` are applied after it."""
        rounds = self._as_leader(step) if self._leads else self._as_follower(step)
        if rounds is None or not step.answered:
            return rounds
        leased = self._steps + 1 if self._needs_no_round(rounds) else self._leased
        for answer in step.answered:
            begun = self._pending.get(answer.read)
            if begun is None and answer.read == step.read:
                begun = self._begun(answer.read)
            if begun is None or not begun[1].commit_index <= answer.index <= applied:
                return None  # READ-INDEX, READ-APPLIED
            if not self._may_answer(*begun, answer.index, rounds[3], leased):
                return None
        return rounds

    def take(self, step: PlainStep, rounds: Rounds, term: Term) -> None:
        """Take a step that leads to ``rounds``."""
        if step.read is not None and step.read not in self._pending:
            self._pending[step.read] = self._begun(step.read)
        for answer in step.answered:
            self._pending.pop(answer.read, None)
        self._rounds = rounds
        self._steps += 1
        if self._leads:
            self._commit = max(self._commit, step.commit_index)
            if self._needs_no_round(rounds):
                self._leased = self._steps
        elif (lease := self._lease) and (lease.promised_term != term or lease.is_unanswered):
            self._lease = _with_promise(lease, step, term)

    def _begun(self, read: int) -> tuple[int, PendingRead]:
        asked = self._first.last_request
        return self._steps, PendingRead(read, self._rounds[0], self._commit, last_request=asked)

    def _as_leader(self, step: PlainStep) -> Rounds:
        sent, received, answered, confirmed, expired = self._rounds
        reply = step.received
        if reply and (number := reply.round) and (number > confirmed or self._is_alone):
            answered = {**answered, reply.source: max(number, answered.get(reply.source, 0))}
            numbers = {**answered, self._id: max(sent, *answered.values())}
            confirmed = max(confirmed, self._members.reached_by_quorum(numbers))
            answered = {each: last for each, last in answered.items() if last > confirmed}
        for each in step.sent:
            if each.request and each.request.round > sent:
                sent = each.request.round
        return sent, received, answered, confirmed, max(expired, step.expired or 0)

    def _as_follower(self, step: PlainStep) -> Rounds | None:
        sent, received, answered, confirmed, expired = self._rounds
        if step.received is not None:
            received = max(received, step.received.round)
        for each in step.sent:
            if each.round > received:
                return None  # READ-ROUND
        return sent, received, answered, confirmed, expired

    def _needs_no_round(self, rounds: Rounds) -> bool:
        """Whether the server is a leader that holds a lease, or is a quorum by itself."""
        lease = self._lease
        if self._is_alone or lease is None or lease.has_transferred:
            return self._leads and self._is_alone
        return self._leads and rounds[3] > max(rounds[4], self._first.revoked)

    def _may_answer(
        self, begun: int, read: PendingRead, index: Index, confirmed: Round, leased: int
    ) -> bool:
        # READ-LEADER, READ-OWN-TERM, READ-INDEX, READ-CONFIRMED, LEASE-GRANT, LEASE-TRANSFER
        if read.given_index is not None:
            return index >= read.given_index
        if read.is_confirmed:
            inherited = read.inherited_index
        elif self._leads and (confirmed > read.round or leased > begun):
            inherited = self._first.inherited_index
        else:
            return False
        return inherited is not None and index >= inherited

    # --- back to the rules ---

    def _advanced(self, begun: int, read: PendingRead) -> PendingRead:
        if read.is_confirmed or not self._leads:
            return read
        is_confirmed = self._rounds[3] > read.round or self._leased > begun
        return changed(read, inherited_index=self._first.inherited_index, is_confirmed=is_confirmed)

    @property
    def reads(self) -> ReadEvidence:
        """The evidence on reads after the server's routine steps, of which it has taken some."""
        sent, received, answered, confirmed, _ = self._rounds
        asked = (changed(each, read=self._advanced(0, each.read)) for each in self._first.asked)
        return changed(
            self._first,
            sent=sent,
            received=received,
            answered=IndexMap(tuple(sorted(answered.items()))),
            confirmed=confirmed,
            commit_index=self._commit,
            pending=tuple([self._advanced(*each) for each in self._pending.values()]),
            asked=tuple(asked),
        )

    @property
    def lease(self) -> LeaseEvidence | None:
        """The lease evidence after the steps taken so far."""
        lease = self._lease
        return lease and replace(lease, expired=self._rounds[4])


def _with_promise(lease: LeaseEvidence, step: PlainStep, term: Term) -> LeaseEvidence:
    """The evidence of a follower after a step of ``term``."""
    promised = lease.promised_term
    if step.received is not None and promised != term:
        is_over = promised is not None and promised < term
        promised = term if step.received.round else None if is_over else promised
    answers = promised == term and any(each.round for each in step.sent)
    is_unanswered = lease.awaits_answer(promised, answers=answers)
    return changed(lease, promised_term=promised, is_unanswered=is_unanswered)
