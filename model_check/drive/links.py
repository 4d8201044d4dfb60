"""The network of one run: the messages that are under way, held back, or delivered.

Sending or removing a message does not scan the others, of which a burst leaves thousands.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Generic

from model_check.drive.servers import M
from model_check.raft.setup import NetworkName
from raft_ref import NodeId
from spec.observation.changed import shallow_copy
from spec.observation.events import ObservedEvent


@dataclass(eq=False, slots=True)
class SentMessage(Generic[M]):
    """One sending of a message."""

    message: M
    arrival: ObservedEvent
    link: tuple[NodeId, NodeId]
    origin: int
    """The place of the move that sent it."""


class RunLinks(Generic[M]):
    """The links of a ``network``. One that keeps the order holds ``capacity`` messages.

    Only its methods may change its lists, and they do so in place.
    """

    def __init__(self, network: NetworkName, capacity: int) -> None:
        self._network, self._capacity = network, capacity
        self.pending: list[SentMessage[M]] = []
        """The messages under way, the oldest first."""
        self.delayed: list[SentMessage[M]] = []
        """The messages that were held back."""
        self.delivered: list[SentMessage[M]] = []
        """On a replayable network, those that may arrive again."""
        self.overflows: list[tuple[NodeId, NodeId]] = []
        """For each message that was lost because its link was full, that link."""
        # A message gets the next rank as it joins a list, so bisection finds it there.
        self._last_rank = 0
        self._pending_ranks: dict[SentMessage[M], int] = {}
        self._delayed_ranks: dict[SentMessage[M], int] = {}
        self._queues: dict[tuple[NodeId, NodeId], list[SentMessage[M]]] = {}
        """On a ``fifo`` network, the pending messages of each link that has any."""
        self._contents: set[M] = set()
        """On a ``once`` network, the pending and the delayed messages."""
        self._swept: tuple[object, int] = (None, 0)
        """The links of the last `hold_back_on`, and the last rank at that time."""

    def copy(self) -> RunLinks[M]:
        """The same messages, for another continuation of the run."""
        other = shallow_copy(self)
        other.pending, other._pending_ranks = [*self.pending], self._pending_ranks.copy()
        other.delayed, other._delayed_ranks = [*self.delayed], self._delayed_ranks.copy()
        other.delivered, other.overflows = [*self.delivered], [*self.overflows]
        other._queues = {link: [*queue] for link, queue in self._queues.items()}
        other._contents = self._contents.copy()
        return other

    def is_pending(self, sending: SentMessage[M]) -> bool:
        """Whether a message is under way."""
        return sending in self._pending_ranks

    def is_delayed(self, sending: SentMessage[M]) -> bool:
        """Whether a message is held back."""
        return sending in self._delayed_ranks

    def ahead_of(self, sending: SentMessage[M]) -> SentMessage[M] | None:
        """The first of the messages that must leave the link before ``sending`` can arrive."""
        if self._network != "fifo" or sending not in self._pending_ranks:
            return None
        head = self._queues[sending.link][0]
        return None if head is sending else head

    def deliverable(self) -> list[SentMessage[M]]:
        """The pending messages that no other one is ahead of, the oldest first."""
        if self._network != "fifo":
            return self.pending
        heads = [queue[0] for queue in self._queues.values()]
        return sorted(heads, key=self._pending_ranks.__getitem__)

    def oldest_first(self, after: int = 0) -> Iterator[SentMessage[M]]:
        """Each pending message once, also while messages are sent and removed."""
        pending, rank_of = self.pending, self._pending_ranks.__getitem__
        while (place := bisect_right(pending, after, key=rank_of)) < len(pending):
            after = rank_of(pending[place])
            yield pending[place]

    def send(self, sending: SentMessage[M]) -> bool:
        """Put a message under way. False if its link is full, or already has it ``once``."""
        if self._network == "fifo":
            if len(self._queues.get(sending.link, ())) >= self._capacity:
                self.overflows.append(sending.link)
                return False
            self._queues.setdefault(sending.link, []).append(sending)
        elif self._network == "once":
            if sending.message in self._contents:
                return False
            self._contents.add(sending.message)
        self._pending_ranks[sending] = self._last_rank = self._last_rank + 1
        self.pending.append(sending)
        return True

    def consume(self, sending: SentMessage[M]) -> None:
        """Note that a move has delivered or lost a message."""
        if self._remove(sending) and self._network == "replayable":
            self.delivered.append(sending)

    def discard(self, sendings: Iterable[SentMessage[M]]) -> None:
        """Forget messages that will never arrive. If links keep the order, a loss needs a move."""
        for sending in [*sendings]:
            self._remove(sending)

    def disconnect(self, node: NodeId) -> None:
        """Empty the links of a server that has crashed, if they keep the order."""
        self.discard(it for link, queue in self._queues.items() if node in link for it in queue)

    def hold_back(self, sending: SentMessage[M]) -> None:
        """Take a pending message out of a network that does not keep the order, for later."""
        _delete(sending, self.pending, self._pending_ranks)
        self._delayed_ranks[sending] = self._last_rank = self._last_rank + 1
        self.delayed.append(sending)

    def hold_back_on(self, links: frozenset[tuple[NodeId, NodeId]]) -> None:
        """Hold back all pending messages of these links. A repeated call looks only at new ones."""
        swept, rank = self._swept
        for sending in self.oldest_first(rank if swept is links else 0):
            if sending.link in links:
                self.hold_back(sending)
        self._swept = links, self._last_rank

    def release(self, count: int) -> None:
        """Let the last messages that were held back be under way again."""
        for sending in self.delayed[max(0, len(self.delayed) - count) :]:
            _delete(sending, self.delayed, self._delayed_ranks)
            self._pending_ranks[sending] = self._last_rank = self._last_rank + 1
            self.pending.append(sending)

    def _remove(self, sending: SentMessage[M]) -> bool:
        if sending in self._pending_ranks:
            _delete(sending, self.pending, self._pending_ranks)
        elif sending in self._delayed_ranks:
            _delete(sending, self.delayed, self._delayed_ranks)
        else:
            return False
        if self._network == "fifo":
            queue = self._queues[sending.link]
            queue.remove(sending)  # it is the first
            if not queue:
                del self._queues[sending.link]
        elif self._network == "once":
            self._contents.remove(sending.message)
        return True


def _delete(
    sending: SentMessage[M], queue: list[SentMessage[M]], ranks: dict[SentMessage[M], int]
) -> None:
    is_first = queue[0] is sending
    del queue[0 if is_first else bisect_left(queue, ranks[sending], key=ranks.__getitem__)]
    del ranks[sending]
