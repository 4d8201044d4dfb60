"""Tracks the requests of a live server's clients until they are answered, and limits their number.

`node` passes each command here, on its way to the Raft server. If too many are open, it is refused
at once, so that clients cannot use up the memory. If the server does not answer in time, as when
its disk hangs, the client gets an answer from here.
"""

import asyncio
from collections.abc import Callable
from itertools import count, takewhile
from time import perf_counter

from raft_ref.cluster.io.client_connection import OnReply
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.server.batch import CommandRequested, QueryRequested
from raft_ref.cluster.server.commands import Words
from raft_ref.cluster.server.inbox import Inbox
from raft_ref.cluster.server.replies import Reply, not_done, unknown
from raft_ref.cluster.server.requests import RequestId
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import Command

MAX_OPEN = 10_000
"""The most open requests of clients. Further ones are refused, and not applied."""

MAX_OPEN_SIZE = 64 * 2**20
"""The most characters in the commands of open requests together."""

GRACE: Seconds = 0.25
"""A request that its server has not answered this long after its timeout is answered here."""


class OpenRequests:
    """Queues the requests of clients for a server, and returns its replies."""

    def __init__(self, inbox: Inbox, wake_up: Callable[[], None], metrics: ServerMetrics) -> None:
        self._inbox = inbox
        self._wake_up = wake_up
        self._metrics = metrics
        self._numbers = count(1)
        self._open: dict[RequestId, tuple[OnReply, Seconds, int, bool]] = {}
        """The oldest first: where the reply goes, the start, the size, and whether it is a read."""
        self._size = 0
        self.refusal: Reply | None = None
        """The reply to all new requests, while the server takes none."""

    def execute(self, command: Command, on_reply: OnReply) -> None:
        """Have a command applied."""
        if request := self._admit(on_reply, len(command), is_read=False):
            self._inbox.put_command(CommandRequested(request, command))

    def read(self, words: Words, on_reply: OnReply) -> None:
        """Have a command answered that only reads."""
        if request := self._admit(on_reply, sum(map(len, words)), is_read=True):
            self._inbox.put_read(QueryRequested(request, words))

    def reply(self, request: RequestId, reply: Reply) -> None:
        """Reply to a client, unless that was done."""
        opened = self._open.pop(request, None)
        if opened is not None:
            on_reply, start, size, _ = opened
            self._size -= size
            self._metrics.request_seconds.observe(perf_counter() - start)
            on_reply(reply)

    def give_up(self, reason: str, older_than: Seconds = 0.0) -> int:
        """Reply to requests in place of the server; returns to how many."""
        before = perf_counter() - older_than
        # The requests are in the order of their start times, which `each[1][1]` is.
        late = list(takewhile(lambda each: each[1][1] <= before, self._open.items()))
        for request, (*_, is_read) in late:
            self.reply(request, not_done(reason) if is_read else unknown(reason))
        return len(late)

    async def watch(self, timeout: Seconds, is_stalled: Callable[[], bool]) -> None:
        """Keep the timeout even while the server waits for its disk. It then takes no more."""
        stalled = not_done("the server's disk is stalled")
        while True:
            await asyncio.sleep(GRACE)
            if self.give_up("the server is stalled", timeout + GRACE) and is_stalled():
                self.refusal = self.refusal or stalled
            elif self.refusal is stalled and not is_stalled():
                self.refusal = None

    def _admit(self, on_reply: OnReply, size: int, *, is_read: bool) -> RequestId | None:
        if self.refusal is not None:
            on_reply(self.refusal)
            return None
        if len(self._open) >= MAX_OPEN or self._size + size > MAX_OPEN_SIZE:
            self._metrics.refused.inc()
            on_reply(not_done("too many requests are open"))
            return None
        request = next(self._numbers)
        self._open[request] = on_reply, perf_counter(), size, is_read
        self._size += size
        self._wake_up()
        return request
