"""The simulated network of one run: the messages that are in flight, held back, or delivered.

A *link* is a pair of sender and receiver. There are three kinds of network:

- ``fifo``: each link keeps the order, and drops new messages while it is full.
- ``once``: messages arrive in any order, at most once. Equal messages in flight are merged.
- ``replayable``: messages arrive in any order, and a delivered message may arrive again.

Sending or removing a message does not scan the others, since there may be thousands.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from model_check.raft.setup import NetworkName
from model_check.simulator.servers import RoutedMessage
from raft_ref import NodeId
from spec.observation.changed import shallow_copy
from spec.observation.events import ObservedEvent


@dataclass(eq=False, slots=True)
class SentMessage[MessageT: RoutedMessage]:
    """One transmission of a message. It compares by identity, so a retransmission is distinct."""

    message: MessageT
    arrival: ObservedEvent
    """The event that the checker observes when the message is delivered."""
    link: tuple[NodeId, NodeId]
    origin: int
    """The position, among the moves of the run, of the move that sent the message."""


class RunLinks[MessageT: RoutedMessage]:
    """All links of a ``network``. A FIFO link holds at most ``capacity`` messages.

    Only its methods may change its lists, and they do so in place.
    """

    def __init__(self, network: NetworkName, capacity: int) -> None:
        self._network = network
        self._capacity = capacity
        self.pending: list[SentMessage[MessageT]] = []
        """The messages in flight, the oldest first."""
        self.delayed: list[SentMessage[MessageT]] = []
        """The messages that were held back, as by a partition. They may arrive much later."""
        self.delivered: list[SentMessage[MessageT]] = []
        """The delivered messages, which may arrive again; only on a replayable network."""
        self.overflows: list[tuple[NodeId, NodeId]] = []
        """The link of each message that was lost because the link was full. The check of progress
        does not blame the servers while their links overflow."""
        # A message gets the next rank as it joins a list, so bisection finds it there.
        self._last_rank = 0
        self._pending_ranks: dict[SentMessage[MessageT], int] = {}
        self._delayed_ranks: dict[SentMessage[MessageT], int] = {}
        self._queues: dict[tuple[NodeId, NodeId], list[SentMessage[MessageT]]] = {}
        """On a ``fifo`` network, the pending messages of each link that has any."""
        self._contents: set[MessageT] = set()
        """On a ``once`` network, the pending and the delayed messages."""
        self._swept: tuple[object, int] = (None, 0)
        """The links of the last `hold_back_on`, and the rank of the newest message that it saw."""

    def copy(self) -> RunLinks[MessageT]:
        """The same messages, for another continuation of the run."""
        other = shallow_copy(self)
        other.pending = [*self.pending]
        other._pending_ranks = self._pending_ranks.copy()
        other.delayed = [*self.delayed]
        other._delayed_ranks = self._delayed_ranks.copy()
        other.delivered = [*self.delivered]
        other.overflows = [*self.overflows]
        other._queues = {link: [*queue] for link, queue in self._queues.items()}
        other._contents = self._contents.copy()
        return other

    def is_pending(self, sent: SentMessage[MessageT]) -> bool:
        """Whether a message is in flight."""
        return sent in self._pending_ranks

    def ahead_of(self, sent: SentMessage[MessageT]) -> SentMessage[MessageT] | None:
        """The first of the messages that must leave the link before ``sent`` can arrive."""
        if self._network != "fifo" or sent not in self._pending_ranks:
            return None
        head = self._queues[sent.link][0]
        return None if head is sent else head

    def deliverable(self) -> list[SentMessage[MessageT]]:
        """The messages that can arrive next, oldest first: on FIFO links, only the head of each."""
        if self._network != "fifo":
            return self.pending
        heads = [queue[0] for queue in self._queues.values()]
        return sorted(heads, key=self._pending_ranks.__getitem__)

    def oldest_first(self, after: int = 0) -> Iterator[SentMessage[MessageT]]:
        """Yield each pending message with a rank above ``after``, oldest first. The caller may send
        and remove messages meanwhile; new messages are yielded too."""
        pending = self.pending
        rank_of = self._pending_ranks.__getitem__
        while (position := bisect_right(pending, after, key=rank_of)) < len(pending):
            after = rank_of(pending[position])
            yield pending[position]

    def send(self, sent: SentMessage[MessageT]) -> bool:
        """Put a message in flight. Returns False if it is dropped: its FIFO link is full, or a
        ``once`` network already has an equal message."""
        if self._network == "fifo":
            if len(self._queues.get(sent.link, ())) >= self._capacity:
                self.overflows.append(sent.link)
                return False
            self._queues.setdefault(sent.link, []).append(sent)
        elif self._network == "once":
            if sent.message in self._contents:
                return False
            self._contents.add(sent.message)
        self._pending_ranks[sent] = self._last_rank = self._last_rank + 1
        self.pending.append(sent)
        return True

    def consume(self, sent: SentMessage[MessageT]) -> None:
        """Note that a move has delivered or lost a message."""
        was_in_flight = self._remove(sent)
        if was_in_flight and self._network == "replayable":
            self.delivered.append(sent)

    def discard(self, messages: Iterable[SentMessage[MessageT]]) -> None:
        """Forget messages that will never arrive, without a move. To lose a single message on a
        FIFO link, take a move instead: a replay would otherwise find it blocking the link."""
        for sent in [*messages]:
            self._remove(sent)

    def disconnect(self, node: NodeId) -> None:
        """Empty the links of a server that has crashed, if they keep the order."""
        self.discard(sent for link, queue in self._queues.items() if node in link for sent in queue)

    def hold_back(self, sent: SentMessage[MessageT]) -> None:
        """Take a pending message out of a network that does not keep the order, for later."""
        _delete(sent, self.pending, self._pending_ranks)
        self._delayed_ranks[sent] = self._last_rank = self._last_rank + 1
        self.delayed.append(sent)

    def hold_back_on(self, links: frozenset[tuple[NodeId, NodeId]]) -> None:
        """Hold back all pending messages of these links. A repeated call looks only at new ones."""
        swept, rank = self._swept
        for sent in self.oldest_first(rank if swept is links else 0):
            if sent.link in links:
                self.hold_back(sent)
        self._swept = links, self._last_rank

    def release(self, count: int) -> None:
        """Put the last ``count`` held-back messages in flight again."""
        for sent in self.delayed[max(0, len(self.delayed) - count) :]:
            _delete(sent, self.delayed, self._delayed_ranks)
            self._pending_ranks[sent] = self._last_rank = self._last_rank + 1
            self.pending.append(sent)

    def _remove(self, sent: SentMessage[MessageT]) -> bool:
        """Remove a pending or held-back message. Returns False if it is neither."""
        if sent in self._pending_ranks:
            _delete(sent, self.pending, self._pending_ranks)
        elif sent in self._delayed_ranks:
            _delete(sent, self.delayed, self._delayed_ranks)
        else:
            return False
        if self._network == "fifo":
            queue = self._queues[sent.link]
            queue.remove(sent)  # The message is mostly the head of its queue, so this is fast.
            if not queue:
                del self._queues[sent.link]
        elif self._network == "once":
            self._contents.remove(sent.message)
        return True


def _delete[MessageT: RoutedMessage](
    sent: SentMessage[MessageT],
    queue: list[SentMessage[MessageT]],
    ranks: dict[SentMessage[MessageT], int],
) -> None:
    """Delete a message from ``ranks``, and from ``queue``, which is sorted by rank."""
    is_first = queue[0] is sent
    del queue[0 if is_first else bisect_left(queue, ranks[sent], key=ranks.__getitem__)]
    del ranks[sent]
