"""Tracks reads for Raft libraries that confirm a read by the term and voters of its beginning.

A leader confirms a read by a quorum's answers to a *round*, a numbered heartbeat (dissertation
§6.4). Some libraries go on counting answers after the term or the members have changed. The monitor
of the rules allows that as a *deviation*, and keeps the record here, a part of its *evidence*, to
check it.

A server that answers a round of that term, sent after the read began, was in no later term when the
read began. If a quorum does so, no later leader had committed anything by then. It does not matter
what the leader has done by the time that the answers arrive. Only deviations read this evidence.
"""

from dataclasses import dataclass

from raft_ref.events import ReadLost, ReadReady, ReadRequest, Receive
from raft_ref.messages import AppendEntriesReply, Message
from raft_ref.types import Index, Leader, Members, NodeId, ReadId, Round, Term
from spec.observation.changed import changed
from spec.observation.extensions.reads import ReadEvidence, ReadStep
from spec.observation.sequences import first_where, id_of, mapped_between, places_of, without_ids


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
) -> tuple[BegunRead, ...]:
    """``begun`` after a step that changes the evidence from ``before`` to ``after``."""
    if not after.pending:
        return ()
    event = step.event
    ended = (it for it in step.outputs if isinstance(it, (ReadReady, ReadLost)))
    begun = without_ids(begun, {*map(id_of, ended)})
    if isinstance(event, Receive) and isinstance(event.message, AppendEntriesReply):
        return _with_answer(begun, event.message)
    if isinstance(event, ReadRequest) and isinstance(step.after.role, Leader):
        for place in () if places_of(begun, {event.id}) else places_of(after.pending, {event.id}):
            term = step.after.current_term
            own = frozenset({step.id})
            index = max(after.pending[place].commit_index, after.inherited_index or 0)
            begun += (BegunRead(event.id, term, before.sent, index, step.members, own),)
    return begun


def _with_answer(begun: tuple[BegunRead, ...], reply: AppendEntriesReply) -> tuple[BegunRead, ...]:
    """Terms and rounds ascend, and a server that confirms a read confirms the earlier ones of its
    term."""

    def counted(read: BegunRead) -> BegunRead:
        confirmers = read.confirmers | {reply.source}
        return changed(read, confirmers=confirmers) if read.counts(reply) else read

    term = reply.term
    source = reply.source
    start = first_where(begun, lambda it: (it.term, source not in it.confirmers) >= (term, True))
    end = first_where(begun, lambda it: (it.term, it.round) >= (term, reply.round), start)
    return mapped_between(begun, start, end, counted)
