"""Accepts the connections of other Raft servers and of operators at a live server.

It authenticates each connection, and then decodes and validates its *frames*, the messages, before
it passes them to `node`. `peer_sender` is the other end.

A *stranger* is a connection that has not completed the `handshake`. The server limits how many
there are, how long they may take and how much they may send. So somebody without the secret or a
certificate can keep neither memory nor file descriptors from others.
"""

import asyncio
import ssl
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from time import perf_counter
from typing import cast

import msgspec

from raft_ref.cluster.io import wire
from raft_ref.cluster.io.acquaintances import Acquaintances, removal
from raft_ref.cluster.io.admin_protocol import (
    MAX_REQUEST,
    AdminRequest,
    AdminResponse,
    decode_request,
)
from raft_ref.cluster.io.frame_reader import FrameReader
from raft_ref.cluster.io.handshake import MAX_HANDSHAKE, Accepting, Introduction, Refused, refusal
from raft_ref.cluster.io.logs import EventLog, log_failure
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.settings import Settings
from raft_ref.cluster.io.sockets import KEEP_ALIVE, keep_alive
from raft_ref.cluster.io.tls import is_certified, is_refusal, problem_of
from raft_ref.cluster.server.frames import Frame, Malformed
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import NodeId, Term

type OnFrame = Callable[[NodeId, Frame], None]
type CurrentTerm = Callable[[], Term]
type OnOrder = Callable[[AdminRequest], Awaitable[AdminResponse]]

HANDSHAKE_TIMEOUT: Seconds = 5.0
"""For TLS and the whole handshake."""

MAX_STRANGERS = 64
"""When there are more, the oldest is closed."""

FAREWELL: Seconds = 2.0
"""How long a server that was removed stays connected, so that it can answer its clients."""

_log = EventLog("transport")


@dataclass(slots=True, eq=False, repr=False)
class PeerListener:
    """Receives frames from the other servers."""

    settings: Settings
    others: Acquaintances
    secret: bytes | None
    tls: ssl.SSLContext | None
    metrics: ServerMetrics
    deliver: OnFrame
    current_term: CurrentTerm
    on_connected: Callable[[NodeId], None]
    administer: OnOrder | None
    _server: asyncio.Server | None = None
    _current: dict[NodeId, asyncio.StreamWriter] = field(default_factory=dict)
    """The open connection of each server."""
    _strangers: dict[asyncio.Task[None], asyncio.StreamWriter] = field(default_factory=dict)
    """The oldest first."""
    _connections: set[asyncio.Task[None]] = field(default_factory=set)

    async def start(self) -> None:
        """Listen. Raises `OSError` if the address is not available."""
        host, port = self.settings.servers[self.settings.config.id]
        self._server = await asyncio.get_running_loop().create_server(
            lambda: asyncio.StreamReaderProtocol(FrameReader(), self._accept), host, port
        )

    def dismiss_removed(self) -> None:
        """Tell the connected servers that were removed, and close their connections later."""
        for peer in [each for each in self._current if each in self.others.removed]:
            writer = self._current.pop(peer)
            writer.write(wire.with_length(refusal(str(removal(peer)), "removed")))
            asyncio.get_running_loop().call_later(FAREWELL, writer.close)

    async def stop(self) -> None:
        """Close all connections."""
        if self._server is not None:
            self._server.close()
        for task in self._connections:
            task.cancel()
        await asyncio.gather(*self._connections, return_exceptions=True)

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self.tls is not None:  # the first bytes are for TLS, not for the reader
            cast(asyncio.Transport, writer.transport).pause_reading()
        task = asyncio.create_task(self._serve(reader, writer), name="receiving from a server")
        task.add_done_callback(log_failure)
        self._connections.add(task)
        task.add_done_callback(self._connections.discard)
        self._strangers[task] = writer
        task.add_done_callback(lambda _: self._strangers.pop(task, None))
        if len(self._strangers) > MAX_STRANGERS:
            _log.warning("too many connections", problem="they do not complete the handshake")
            oldest = next(iter(self._strangers))
            self._strangers.pop(oldest).transport.abort()
            oldest.cancel()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        address = str(writer.get_extra_info("peername"))
        source: NodeId | None = None
        try:
            async with asyncio.timeout(HANDSHAKE_TIMEOUT):
                await self._start_tls(writer, address)
                source = await self._shake_hands(reader, writer)
                # An operator (no ``source``) sends one request, which must arrive within the same
                # time.
                request = await wire.read_frame(reader, MAX_REQUEST) if source is None else b""
            self._strangers.pop(cast("asyncio.Task[None]", asyncio.current_task()), None)
            if source is not None:
                self._connected(source, writer)
                transport = cast(asyncio.Transport, writer.transport)
                await cast(FrameReader, reader).deliver_all(partial(self._take, source), transport)
            elif self.administer is not None:
                response = await self.administer(decode_request(request))
                writer.write(wire.with_length(msgspec.json.encode(response)))
        except Malformed as error:
            self.metrics.malformed.inc()
            _log.warning("protocol violated", problem=str(error), address=address)
        except Refused as error:
            self._refused(str(error), address)
            writer.write(wire.with_length(refusal(str(error), error.verdict)))
        except asyncio.IncompleteReadError, OSError:
            pass  # the peer connects again if it wants to
        finally:
            if source is not None and self._current.get(source) is writer:
                del self._current[source]
            writer.close()

    def _refused(self, problem: str, address: str) -> None:
        self.metrics.untrusted.inc()
        _log.warning("peer refused", problem=problem, address=address)

    async def _start_tls(self, writer: asyncio.StreamWriter, address: str) -> None:
        """Start TLS on an accepted connection, if this server has certificates.

        A server socket of asyncio could do so itself, but would report neither connections that
        have not completed it, nor those that fail.
        """
        if self.tls is None:
            return
        try:
            await writer.start_tls(self.tls)
        except OSError as error:
            if is_refusal(error):
                self._refused(problem_of(error), address)
            raise

    async def _shake_hands(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> NodeId | None:
        """Go through the handshake; returns the authenticated server, or None for an operator.

        Raises errors as `handshake.Accepting.receive` does.
        """
        connection: ssl.SSLObject | None = writer.get_extra_info("ssl_object")
        host, *_ = writer.get_extra_info("peername") or ("",)

        def admit(source: NodeId, said: Introduction) -> None:
            self.others.admit(source, said, host, source in self._current)

        accepting = Accepting(
            self.others.identity,
            self.secret,
            lambda source: connection is None or is_certified(connection, source),
            self.others.stage,
            admit,
            self.others.last_run,
        )
        while accepting.source is None:
            answer = accepting.receive(await wire.read_frame(reader, MAX_HANDSHAKE))
            writer.write(wire.with_length(answer))
        return None if accepting.is_operator else accepting.source

    def _connected(self, source: NodeId, writer: asyncio.StreamWriter) -> None:
        """Replace the earlier connection of a server that has connected."""
        keep_alive(writer.get_extra_info("socket"), KEEP_ALIVE)  # to notice a machine that is gone
        if (earlier := self._current.get(source)) is not None:
            earlier.close()
        self._current[source] = writer
        self.on_connected(source)

    def _take(self, source: NodeId, content: bytes) -> None:
        start = perf_counter()
        frame = wire.decode_frame(content, self.settings.config, source, self.current_term())
        self.metrics.decode_seconds.observe(perf_counter() - start)
        self.deliver(source, frame)
