"""Joins a simulated blocking socket (`sockets`) to the network in memory, `raft_ref.aio.network`.

That network is built like asyncio's: it calls a protocol when data arrives. An `End` is such a
protocol. It buffers the data, and wakes the threads that wait in ``recv`` or ``accept``.
"""

import asyncio
import socket
from collections import deque
from typing import Any

from raft_ref.aio.choices import LARGEST_BUFFER
from raft_ref.aio.network.streams import Connection
from raft_ref.aio.threads.scheduler import notify, scheduler

SEND_BUFFER = socket.SOL_SOCKET, socket.SO_SNDBUF
_MOST_IDLE_CONNECTIONS = 3


class End:
    """The state of one socket, and the protocol of its transport."""

    def __init__(self) -> None:
        self.threads = scheduler()
        self.received = deque[tuple[Any, Any]]()
        """Chunks of bytes with their senders; or, at a listener, connections with their peers."""
        self.transport: Any = None
        self.own: Any = ("0.0.0.0", 0)  # noqa: S104 - no real socket
        self.peer: Any = None
        self.has_ended = False
        """Whether nothing more will arrive."""
        self.error: OSError | None = None
        self.accepted: list[End] = []
        self.is_served = False
        """Whether a thread has ever looked for input."""
        self.readers = 0
        """The number of threads and tasks that wait in a read."""
        self.tasks: list[asyncio.Future[None]] = []
        """A future for each such task."""
        self.writer: object = None
        """The thread that has written last."""
        self.options: dict[tuple[int, int], Any] = {}
        """The values of ``setsockopt``. Only ``SO_RCVTIMEO`` and ``SO_SNDBUF`` have an effect."""

    def is_readable(self) -> bool:
        """Whether a read would return at once."""
        self.is_served = True
        return bool(self.received or self.has_ended)

    def send_buffer(self) -> int:
        """The most bytes that a send takes without waiting. Only another server is far enough for
        the buffer to fill."""
        if self.transport and not isinstance(self.transport, Connection):
            return LARGEST_BUFFER
        return int(self.threads.loop.choices.buffer_size(self.options.get(SEND_BUFFER)))

    def connection_made(self, transport: Any) -> None:
        """As in `asyncio.Protocol`."""
        self.transport = transport
        self.own, self.peer = map(transport.get_extra_info, ("sockname", "peername"))

    def datagram_received(self, data: Any, sender: Any = None) -> None:
        """As in `asyncio.DatagramProtocol`."""
        self.received.append((data, sender))
        self._wake_readers()

    def _wake_readers(self) -> None:
        notify(self.threads.readers)
        for arrival in self.tasks:
            if not arrival.done():
                arrival.set_result(None)

    def data_received(self, data: bytes) -> None:
        """As in `asyncio.Protocol`. Unread bytes are joined, unless frames are to stay whole."""
        is_joined = self.threads.splits_frames or self.threads.loop.choices.has_short_reads
        is_stream = is_joined or not isinstance(self.transport, Connection)
        if self.received and is_stream:
            data = self.received.pop()[0] + data
        self.datagram_received(data)

    def eof_received(self) -> bool:
        """As in `asyncio.Protocol`."""
        self.has_ended = True
        self._wake_readers()
        return True

    def connection_lost(self, error: OSError | None) -> None:
        """As in `asyncio.Protocol`."""
        self.error = error
        self.eof_received()

    def incoming(self) -> End:
        """At a listener: the end of a new connection."""
        self.accepted = [each for each in self.accepted if not each.has_ended]
        end = End()
        self.accepted.append(end)
        end.options |= {key: it for key, it in self.options.items() if key == SEND_BUFFER}
        self.datagram_received(end)
        self.threads.loop.network.streams.following.append(lambda: self._end_idle(end))
        return end

    def _end_idle(self, new: End) -> None:
        """End earlier connections that keep the server busy. A peer's `close` is no message, so the
        server would never learn of it. If the peer does go on, it is accepted again."""
        idle = [
            each
            for each in self.accepted
            if each is not new and isinstance(each.transport, Connection)
            if each.readers and not each.is_readable()
        ]
        # If the server has accepted the new connection, the idle ones do not block it. Then end
        # only the oldest ones of the same peer, and none that still owes a reply.
        if not any(each is new for each, _ in self.received):
            peer = getattr(new.transport, "peer", None)
            idle = [each for each in idle if each.transport.peer == peer][:-_MOST_IDLE_CONNECTIONS]
            idle = [each for each in idle if not each.transport.owes_reply()]
        for each in idle:
            each.transport.forget()
            each.eof_received()


class _Direct:
    """The transport to another socket of the same server."""

    def __init__(self, other: End) -> None:
        self._other = other

    def write(self, data: bytes) -> None:
        self._other.data_received(data)

    def close(self) -> None:
        self._other.eof_received()

    write_eof = close


def link(first: End, second: End) -> None:
    """Connect two sockets of the same server."""
    first.transport, second.transport = _Direct(second), _Direct(first)
    first.peer = second.own
    second.peer = first.own
