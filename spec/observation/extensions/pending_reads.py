"""The queue of unanswered reads that the monitor of Raft's rules keeps for one server.

A leader may answer a read once it is *confirmed*: a quorum has answered a *round*, a numbered
heartbeat, that was sent after the read began (dissertation §6.4). A follower needs an index from
its leader. So each `PendingRead` records what has happened since it began, and `reads` updates the
queue in each step with the functions here.

The queue is in the order in which the reads began, and an earlier read has seen all that a later
one has. So the reads that a step changes are adjacent, and bisection finds them among thousands.
"""

from collections.abc import Callable
from itertools import compress
from operator import attrgetter

from raft_ref.events import ReadReady
from raft_ref.messages import ReadIndexReply
from raft_ref.types import Index, NodeId, ReadId, ReadRequestId, Round
from spec.observation.changed import changed
from spec.observation.events import UnknownMessage
from spec.observation.records import monitor_record
from spec.observation.sequences import first_where, mapped_between


@monitor_record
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


@monitor_record
class PendingRequest:
    """A follower's request for a read index that has arrived at a server."""

    follower: NodeId
    read: PendingRead
    """As a read that began at the first arrival; its id is that of the request."""


FEW = 4
"""Up to this many reads are not worth a bisection."""


def with_confirmed[Q: (PendingRead, PendingRequest)](
    queue: tuple[Q, ...], below: Round, inherited: Index | None
) -> tuple[Q, ...]:
    """The queue of a leader that has confirmed the reads with a round ``below`` this."""

    def advanced(read: PendingRead) -> PendingRead:
        if read.is_confirmed:
            return read
        return changed(read, inherited_index=inherited, is_confirmed=read.round < below)

    # Two runs of reads change: those that lack this ``inherited`` index, and those that are newly
    # confirmed. A short queue is mapped whole by the second call.
    if len(queue) > FEW:
        queue = _mapped(
            queue, advanced, lambda it: not it.is_confirmed and it.inherited_index != inherited
        )
    return _mapped(queue, advanced, lambda it: not it.is_confirmed, lambda it: it.round >= below)


def begun_anew[Q: (PendingRead, PendingRequest)](
    queue: tuple[Q, ...],
) -> tuple[Q, ...]:
    """The queue when the term changes."""
    # If the last read is as new, so are all that have not waited at a leader.
    if len(queue) > FEW and (last := _read(queue[-1])).in_next_term() is last:
        return _mapped(
            queue,
            PendingRead.in_next_term,
            lambda it: not it.is_confirmed,
            lambda it: it.inherited_index is None,
        )
    return _mapped(queue, PendingRead.in_next_term, lambda it: not it.is_confirmed)


def given[Q: (PendingRead, PendingRequest)](
    queue: tuple[Q, ...], reply: ReadIndexReply
) -> tuple[Q, ...]:
    """The queue once a leader has given an index."""

    def is_lower(read: PendingRead) -> bool:
        return read.given_index is None or reply.index < read.given_index

    def noted(read: PendingRead) -> PendingRead:
        is_new = reply.id > read.last_request
        return changed(read, given_index=reply.index) if is_new and is_lower(read) else read

    return _mapped(queue, noted, is_lower, lambda it: it.last_request >= reply.id)


def with_unknown(queue: tuple[PendingRead, ...], event: UnknownMessage) -> tuple[PendingRead, ...]:
    """The queue once an unknown message has arrived."""

    def noted(read: PendingRead) -> PendingRead:
        return changed(read, unknown_messages=read.unknown_messages | {event})

    return _mapped(queue, noted, lambda it: event not in it.unknown_messages)


def requests_of(queue: tuple[PendingRequest, ...], follower: NodeId) -> tuple[PendingRequest, ...]:
    """The requests of one follower, whose ids ascend."""
    return tuple(compress(queue, map(follower.__eq__, map(attrgetter("follower"), queue))))


def _read(item: PendingRead | PendingRequest) -> PendingRead:
    return item.read if isinstance(item, PendingRequest) else item


def _mapped[Q: (PendingRead, PendingRequest)](
    queue: tuple[Q, ...],
    change: Callable[[PendingRead], PendingRead],
    starts: Callable[[PendingRead], bool],
    ends: Callable[[PendingRead], bool] = lambda _: False,
) -> tuple[Q, ...]:
    """``queue`` with ``change`` made to each read. It affects none before the first of which
    ``starts`` is true, and none from the next of which ``ends`` is."""

    def of_item(item: Q) -> Q:
        if isinstance(item, PendingRequest):
            return changed(item, read=change(item.read))
        return change(item)

    if len(queue) <= FEW:
        return tuple(map(of_item, queue))
    start = first_where(queue, lambda item: starts(_read(item)))
    end = first_where(queue, lambda item: ends(_read(item)), start)
    return mapped_between(queue, start, end, of_item)
