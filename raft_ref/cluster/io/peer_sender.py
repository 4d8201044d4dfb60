"""Sends a live Raft server's messages, its *frames*, to one other server over TCP.

`transport` keeps a `PeerSender` for each peer. It connects, performs the `handshake`, and connects
again whenever the connection breaks.

Frames that cannot be sent yet wait in an `outbox`, where Raft messages have priority. Only there
can a frame overtake others. So little is taken from the outbox at a time: the next frames only when
the previous ones have been sent. Large frames are written in pieces, and other tasks have their
turn after each. A small Raft message that would not have to wait is written at once.
"""

import asyncio
import ssl
from contextlib import suppress
from dataclasses import dataclass, field
from random import Random
from time import perf_counter

from raft_ref.cluster.io import wire
from raft_ref.cluster.io.acquaintances import Acquaintances
from raft_ref.cluster.io.handshake import MAX_HANDSHAKE, SAME_RELEASE, Connecting, Refused
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.io.sockets import KEEP_ALIVE, keep_alive, limit_unsent
from raft_ref.cluster.io.tls import is_refusal, name_of, problem_of
from raft_ref.cluster.server.frames import Frame, Malformed, RaftFrame, size_of
from raft_ref.cluster.server.outbox import Outbox
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import NodeId

PIECE = 2**16
"""The number of bytes written at once, of one large frame or of several small ones."""

MAX_UNSENT = 2**16
"""The number of unsent bytes in the kernel at which it accepts no more. By default it accepts
megabytes, which no frame can overtake."""

CONNECT_TIMEOUT: Seconds = 5.0
"""For opening a connection, TLS included. The kernel and asyncio wait for minutes by default: for
so long, a server could hear nothing of its leader after the network between them works again."""

HANDSHAKE_TIMEOUT: Seconds = 5.0

FIRST_PAUSE: Seconds = 0.05
"""The pause after the first attempt to connect. It doubles up to `MAX_PAUSE`."""

MAX_PAUSE: Seconds = 1.0

_UNANSWERED = f"the peer closed the connection; unless its log gives another cause, {SAME_RELEASE}"

_log = EventLog("transport")


@dataclass(slots=True, eq=False, repr=False)
class PeerSender:
    """Sends frames to one other server."""

    others: Acquaintances
    peer: NodeId
    secret: bytes | None
    tls: ssl.SSLContext | None
    metrics: ServerMetrics
    chance: Random
    _outbox: Outbox = field(default_factory=Outbox)
    _wake_up: asyncio.Event = field(default_factory=asyncio.Event)
    """There are frames to send, or the connection was closed."""
    _connect_now: asyncio.Event = field(default_factory=asyncio.Event)

    _idle: asyncio.WriteTransport | None = None
    """The connection, while it has nothing to send."""

    def connect_now(self) -> None:
        """End the pause between attempts to connect, since the other server is running."""
        self._connect_now.set()

    def put(self, frame: Frame) -> None:
        """Queue a frame. Others are dropped if there are too many (see `outbox`)."""
        idle = self._idle
        is_small = isinstance(frame, RaftFrame) and size_of(frame) < PIECE
        if is_small and idle and not (idle.is_closing() or idle.get_write_buffer_size()):
            idle.write(self._encoded(frame))
            return
        self._idle = None
        dropped = self._outbox.put(frame)
        if dropped:
            self.metrics.dropped.inc(dropped)
        self._wake_up.set()

    async def run(self) -> None:
        """Connect and send, and connect again when the connection breaks."""
        pause = FIRST_PAUSE
        while True:
            seconds = await self._connect_and_send()
            if seconds > MAX_PAUSE:  # not if the peer has accepted only to refuse this server
                pause = FIRST_PAUSE
            await self._wait(pause * self.chance.uniform(0.5, 1))
            pause = min(2 * pause, MAX_PAUSE)

    async def _wait(self, pause: Seconds) -> None:
        """Wait for some time, or until the other server has connected to this one.

        In that case it has just started, and otherwise might hear nothing of its leader for longer
        than an election timeout.
        """
        with suppress(TimeoutError):
            async with asyncio.timeout(pause):
                await self._connect_now.wait()
        self._connect_now.clear()

    async def _connect_and_send(self) -> Seconds:
        """Connect, and send until the connection breaks. Returns how long it lasted."""
        clock = asyncio.get_running_loop().time
        address = self.others.address_of(self.peer)
        if address is None:
            return 0.0
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT):
                reader, writer = await self._connect(address)
        except OSError as error:  # includes TimeoutError and ssl.SSLError
            if is_refusal(error):
                self.metrics.untrusted.inc()
                _log.warning("certificate refused", peer=self.peer, problem=problem_of(error))
            return 0.0
        start = clock()
        others = self.others
        connecting = Connecting(
            others.identity, self.peer, self.secret, others.introduction, has_had=others.has_had
        )
        try:
            async with asyncio.timeout(HANDSHAKE_TIMEOUT):
                await self._shake_hands(connecting, reader, writer)
            keep_alive(writer.get_extra_info("socket"), KEEP_ALIVE)
            limit_unsent(writer.get_extra_info("socket"), MAX_UNSENT)
            _log.info("connected", peer=self.peer, address=str(address))
            await self._send_until_closed(connecting, reader, writer)
            reason = "the peer closed it"
        except (Malformed, Refused) as error:
            if isinstance(error, Refused):
                others.refused(error)
            self.metrics.untrusted.inc()
            _log.warning("handshake failed", peer=self.peer, problem=str(error))
            return 0.0
        except asyncio.IncompleteReadError:  # only the handshake reads frames
            _log.warning("handshake failed", peer=self.peer, problem=_UNANSWERED)
            return 0.0
        except OSError as error:
            reason = str(error) or "the peer does not answer"
        finally:
            writer.close()
        _log.info("connection lost", peer=self.peer, error=f"{reason}; its log may say why")
        return clock() - start

    async def _connect(self, address: Address) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        host, port = address
        if self.tls is None:
            return await asyncio.open_connection(host, port)
        return await asyncio.open_connection(
            host, port, ssl=self.tls, server_hostname=name_of(self.peer)
        )

    async def _shake_hands(
        self, connecting: Connecting, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Go through the handshake. Raises errors as `handshake.Connecting.receive` does."""
        answer: bytes | None = connecting.hello
        while answer is not None:
            writer.write(wire.with_length(answer))
            answer = connecting.receive(await wire.read_frame(reader, MAX_HANDSHAKE))

    async def _await_end(self, connecting: Connecting, reader: asyncio.StreamReader) -> None:
        """Wait until the peer closes the connection. It may first report a removal."""
        with suppress(asyncio.IncompleteReadError, Malformed, OSError):
            try:
                connecting.receive(await wire.read_frame(reader, MAX_HANDSHAKE))
            except Refused as error:
                self.others.refused(error)
                await reader.read(1)

    async def _send_until_closed(
        self, connecting: Connecting, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Send frames until the peer closes the connection.

        Raises:
            OSError: if the connection breaks.
        """
        closed = asyncio.create_task(self._await_end(connecting, reader))
        closed.add_done_callback(lambda _: self._wake_up.set())
        try:
            while not closed.done():
                if content := self._next_content():
                    await _write(writer, content)
                else:
                    self._wake_up.clear()
                    self._idle = writer.transport
                    await self._wake_up.wait()
            closed.result()
        finally:
            self._idle = None
            closed.cancel()

    def _next_content(self) -> bytes:
        """The next frames, encoded: a large one, or several small ones; empty if there are none."""
        contents: list[bytes] = []
        size = 0
        while size < PIECE and (frame := self._outbox.take()) is not None:
            contents.append(self._encoded(frame))
            size += len(contents[-1])
        return b"".join(contents)

    def _encoded(self, frame: Frame) -> bytes:
        start = perf_counter()
        content = wire.encode_frame(frame)
        self.metrics.encode_seconds.observe(perf_counter() - start)
        self.metrics.sent.inc()
        return content


async def _write(writer: asyncio.StreamWriter, content: bytes) -> None:
    """Write in pieces. Raises `OSError` if the connection breaks."""
    for start in range(0, len(content), PIECE):
        writer.write(memoryview(content)[start : start + PIECE])
        await writer.drain()
        await asyncio.sleep(0)  # `drain` does not yield while the kernel accepts everything
