"""Answers many clients' reads with one round of heartbeats (ReadIndex, dissertation §6.4).

The *core*, the pure Raft, takes a `ReadRequest`, and answers it once the server's store is known to
be up to date. `ReadBatches` stands between it and the clients.

A read may be answered when the core answers any `ReadRequest` that was made after the read began.
So the server makes one request for all reads that wait, and the next when that has ended. The
higher the load, the more reads share a round. If a request takes long, another is made, since a
follower's message may have been lost.

A read changes nothing, so one that is not answered in time is *not done*.
"""

from collections import deque
from dataclasses import dataclass, field
from math import inf

from raft_ref.cluster.server.batch import PendingEffects, QueryRequested
from raft_ref.cluster.server.operations import Store, execute
from raft_ref.cluster.server.replies import not_done
from raft_ref.cluster.server.timers import Seconds, Timing
from raft_ref.types import ReadId

MAX_QUICK_RETRIES = 8
"""With this many requests pending, further ones are made rarely: the core keeps each."""


@dataclass(slots=True)
class _ReadGroup:
    """Reads that have arrived together."""

    first: ReadId
    """The first request that is made after they began."""
    deadline: Seconds
    reads: list[QueryRequested]


@dataclass(slots=True)
class ReadBatches:
    """The reads that one server has not answered yet."""

    timing: Timing
    effects: PendingEffects
    open_count: int = 0
    _groups: deque[_ReadGroup] = field(default_factory=deque)
    _last: ReadId = 0
    _pending: set[ReadId] = field(default_factory=set)
    _asked_at: Seconds = -inf

    @property
    def deadline(self) -> Seconds:
        """When `expire` must be called."""
        return self._groups[0].deadline if self._groups else inf

    def add(self, now: Seconds, reads: list[QueryRequested]) -> None:
        """Add reads that have just arrived."""
        self._groups.append(_ReadGroup(self._last + 1, now + self.timing.request_timeout, reads))
        self.open_count += len(reads)

    def next_request(self, now: Seconds) -> ReadId | None:
        """The request to give to the core now, if one is due."""
        if not self._groups:
            return None
        is_quick = len(self._pending) < MAX_QUICK_RETRIES
        patience = self.timing.heartbeat_interval if is_quick else self.timing.request_timeout / 2
        if self._pending and now < self._asked_at + patience:
            return None
        self._last += 1
        self._pending.add(self._last)
        self._asked_at = now
        return self._last

    def ready(self, request: ReadId, store: Store) -> None:
        """Answer the reads that began before this request."""
        self._pending.discard(request)
        while self._groups and self._groups[0].first <= request:
            self.effects.replies += [
                (each.request, execute(store, each.words)) for each in self._take()
            ]

    def lost(self, request: ReadId) -> None:
        """The core has dropped a request. Its reads wait for the next one."""
        self._pending.discard(request)

    def expire(self, now: Seconds) -> None:
        """Refuse the reads whose deadline has passed."""
        while self.deadline <= now:
            reply = not_done("no leader with a majority has confirmed the read in time")
            self.effects.replies += [(each.request, reply) for each in self._take()]

    def _take(self) -> list[QueryRequested]:
        reads = self._groups.popleft().reads
        self.open_count -= len(reads)
        return reads
