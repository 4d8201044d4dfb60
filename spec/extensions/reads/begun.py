"""Reads that are confirmed by the term and the voters with which they began.

A server that answers a round of that term, sent after the read began, was in no later term when the
read began. If a quorum does so, no later leader had committed anything by then. It does not matter
what the leader has done by the time that the answers arrive. Only departures read this evidence.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from raft_ref.events import ReadReady, ReadRequest, Receive
from raft_ref.messages import AppendEntriesReply, Message
from raft_ref.types import Index, Leader, Members, NodeId, ReadId, Round, Term
from spec.extensions.reads.evidence import ReadEvidence, ReadStep
from spec.observation.changed import changed


@dataclass(frozen=True, slots=True)
class BegunRead:
    """A pending read, with the state of the leader at which it began."""

    id: ReadId
    term: Term
    round: Round
    """The last round that had been sent."""
    index: Index
    """The commit index, or the last index of an earlier term if that was higher."""
    members: Members
    confirmers: frozenset[NodeId]
    """The leader, and the servers that have answered a later round of ``term``."""

    def allows(self, answer: ReadReady) -> bool:
        """Whether ``answer`` is one to this read, and is justified."""
        is_confirmed = self.members.is_quorum(self.confirmers)
        return answer.id == self.id and answer.index >= self.index and is_confirmed

    def counts(self, message: Message) -> bool:
        """Whether ``message`` adds its sender to the confirmers."""
        return (
            isinstance(message, AppendEntriesReply)
            and message.term == self.term
            and message.round > self.round
            and message.source not in self.confirmers
        )


def begun_after(
    begun: tuple[BegunRead, ...], step: ReadStep, before: ReadEvidence, after: ReadEvidence
) -> Iterator[BegunRead]:
    """``begun`` after a step that changes the evidence from ``before`` to ``after``."""
    event, known = step.event, {each.id: each for each in begun}
    for pending in after.pending:
        if read := known.get(pending.id):
            if isinstance(event, Receive) and read.counts(event.message):
                read = changed(read, confirmers=read.confirmers | {event.message.source})
            yield read
        elif event == ReadRequest(pending.id) and isinstance(step.after.role, Leader):
            term, own = step.after.current_term, frozenset({step.id})
            index = max(pending.commit_index, after.inherited_index or 0)
            yield BegunRead(pending.id, term, before.sent, index, step.members, own)
