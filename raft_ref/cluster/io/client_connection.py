"""Serves one client's TCP connection to the replicated key-value store, with flow control.

`client_port` creates a `ClientConnection`, an asyncio protocol, for each client. It parses Redis
commands (`resp`), passes them on to Raft, and writes the replies in the order of the commands. A
*read by index* is answered without a log entry (dissertation §6.4).

The server reads from a client only as long as the client reads its replies. When it stops, the
server stops reading from it: further commands stay in the socket, and no other client waits for
them.

Commands are handled a limited number at a time, and then other connections have their turn. So a
client that pipelines many commands does not block the event loop.

The commands of a connection take effect in their order, but a read by index is not ordered by the
log. So a read goes through the log if earlier commands are on their way there, and a write waits
until earlier reads are answered.
"""

import asyncio
from asyncio import BaseTransport, BufferedProtocol, Transport
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Protocol, cast

from raft_ref.cluster.io.limits import Bytes, ClientLimits
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.resp import (
    Instruction,
    ReadByIndex,
    Replicate,
    RespConnection,
    SendAndClose,
    SendInfo,
    encode_info,
)
from raft_ref.cluster.io.sockets import keep_alive
from raft_ref.cluster.server.commands import Words, as_text
from raft_ref.cluster.server.replies import Reply
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import Command

OnReply = Callable[[Reply], None]
type Facts = Mapping[str, object]

MAX_PIPELINED = 128
"""Open requests of one client. The server reads no further commands until one is answered: all
requests go through one log, so each adds to the latency of all others."""

MAX_UNSENT: Bytes = 2**20
"""The server reads no further commands of a client that has this many bytes of unread replies."""

COMMANDS_PER_TURN = 100
"""The number of commands handled before other connections have their turn."""

WRITE_SIZE: Bytes = 256 * 2**10
"""Replies are written to the socket in pieces of about this size."""

AT_ONCE: Bytes = 2**10
"""A shorter reply is written at once, if it is the only one that its client awaits."""

LINGER_TIME: Seconds = 1.0
"""How long a connection stays open after its last reply, unless the client closes it. If a socket
is closed with unread input, the connection is reset, and the client may lose the error that it was
sent."""

CLOSE_TIMEOUT: Seconds = 10.0
"""How long a client that is being disconnected may take to read its remaining replies."""

_log = EventLog("clients")


class Port(Protocol):
    """The interface that a connection needs of the `client_port.ClientPort` that accepted it."""

    limits: ClientLimits
    password: bytes | None
    """The password that clients must give first; None if they need none."""
    buffer: memoryview
    """Shared by all connections: each copies its data before the next one reads."""

    def execute(self, command: Command, on_reply: OnReply) -> None:
        """Replicate a command."""

    def read(self, words: Words, on_reply: OnReply) -> None:
        """Answer a command that only reads."""

    def facts(self) -> Facts:
        """The state of this server."""

    def opened(self, connection: ClientConnection) -> bool:
        """Count a new connection; False if there are too many."""

    def ending(self, connection: ClientConnection) -> None:
        """No longer count a connection as that of a client: it accepts no further commands."""

    def closed(self, connection: ClientConnection) -> None:
        """Forget a closed connection."""


@dataclass(slots=True, eq=False)
class _PendingReply:
    """The place of a reply in the queue: replies are sent in the order of the commands."""

    content: bytes | None = None
    """None until it is known."""


class ClientConnection(BufferedProtocol):
    """One client."""

    def __init__(self, port: Port) -> None:
        self._port = port
        self._clock = asyncio.get_running_loop().time
        self._transport: Transport | None = None
        self._resp = RespConnection(limits=port.limits, password=port.password)
        self._instructions: Iterator[Instruction] | None = None
        """Commands that were read and not handled yet. Reading is paused until all are."""
        self._held: Replicate | None = None
        """A write that waits for earlier reads."""
        self._reads = 0
        """The number of reads by index without a reply."""
        self._writes = 0
        """The number of commands for the log without a reply."""
        self._replies: deque[_PendingReply] = deque()
        self._ready: Bytes = 0
        """The size of the replies that are known and not written yet."""
        self._is_blocked = False
        """Whether the socket accepts no more output."""
        self._is_flushing = False
        """Whether `_flush` is scheduled."""
        self._is_eof = False
        """Whether the client has closed its sending side."""
        self._is_ending = False
        """Whether no further commands are accepted."""
        self._is_finished = False
        """Whether the last reply has been written."""
        self._last_active: Seconds = self._clock()
        self._over_soft_limit_since: Seconds | None = None

    @property
    def memory(self) -> Bytes:
        """The memory taken by this client: unhandled input, and unread replies."""
        return self._resp.held + self._unsent

    @property
    def _unsent(self) -> Bytes:
        assert self._transport is not None
        return self._ready + self._transport.get_write_buffer_size()

    # --- callbacks of asyncio --------------------------------------------------------------------

    def connection_made(self, transport: BaseTransport) -> None:
        """A client has connected."""
        self._transport = cast(Transport, transport)
        keep_alive(transport.get_extra_info("socket"), self._port.limits.tcp_keepalive)
        if not self._port.opened(self):
            self._reply(b"-ERR max number of clients reached\r\n")
            self._end()

    def connection_lost(self, _exc: Exception | None) -> None:
        """The connection is closed."""
        self._is_ending = True
        self._replies.clear()
        self._instructions = None
        self._port.closed(self)

    def get_buffer(self, _sizehint: int) -> memoryview:
        """The buffer to read into."""
        return self._port.buffer

    def buffer_updated(self, nbytes: int) -> None:
        """Handle data that was read."""
        if self._is_ending:
            return
        self._last_active = self._clock()
        self._instructions = self._resp.feed(bytes(self._port.buffer[:nbytes]))
        self._handle_commands()

    def eof_received(self) -> bool:
        """Reply to all commands before the connection is closed."""
        self._is_eof = True
        if self._is_finished:
            return False
        if self._instructions is None:
            self._end()
        return True

    def pause_writing(self) -> None:
        """The socket's buffer is full."""
        self._is_blocked = True

    def resume_writing(self) -> None:
        """The socket's buffer has room again."""
        self._is_blocked = False
        self._last_active = self._clock()
        self._flush()

    # --- commands --------------------------------------------------------------------------------

    def _handle_commands(self) -> None:
        """Handle a limited number of commands, and schedule the rest."""
        transport = self._transport
        if self._instructions is None or self._is_ending or transport is None:
            return
        for _ in range(COMMANDS_PER_TURN):
            if self._is_busy():
                transport.pause_reading()
                return  # `_flush` continues
            instruction = self._held or next(self._instructions, None)
            self._held = None
            if instruction is None:
                self._instructions = None
                if self._is_eof:
                    self._end()
                else:
                    transport.resume_reading()
                return
            self._carry_out(instruction)
            if self._is_ending:
                return
            if isinstance(instruction, SendInfo):
                break  # it takes as long as many other commands
        transport.pause_reading()
        asyncio.get_running_loop().call_soon(self._handle_commands)

    def _is_busy(self) -> bool:
        """Whether the next command must wait: for earlier reads, or for replies to drain."""
        if self._held is not None and self._reads:
            return True
        return len(self._replies) >= MAX_PIPELINED or self._unsent >= MAX_UNSENT

    def _carry_out(self, instruction: Instruction) -> None:
        if isinstance(instruction, Replicate):
            if self._reads:
                self._held = instruction
            else:
                self._write(instruction.command)
        elif isinstance(instruction, ReadByIndex):
            self._read(instruction.words)
        elif isinstance(instruction, SendInfo):
            self._reply(encode_info(self._port.facts()))
        else:
            self._reply(instruction.content)
            if isinstance(instruction, SendAndClose):
                self._end()

    def _read(self, words: Words) -> None:
        if self._writes:
            self._write(as_text(words))
            return
        self._reads += 1
        self._replies.append(pending := _PendingReply())
        self._port.read(words, partial(self._replied, pending, 1, 0))

    def _write(self, command: Command) -> None:
        self._writes += 1
        self._replies.append(pending := _PendingReply())
        self._port.execute(command, partial(self._replied, pending, 0, 1))

    # --- replies ---------------------------------------------------------------------------------

    def _reply(self, content: bytes) -> None:
        self._replies.append(_PendingReply(content))
        self._schedule_writing(content)

    def _replied(self, pending: _PendingReply, reads: int, writes: int, reply: Reply) -> None:
        """Take the reply to one request. Of ``reads`` and ``writes``, that of its kind is 1."""
        self._reads -= reads
        self._writes -= writes
        pending.content = content = self._resp.encode(reply)
        is_alone = len(self._replies) == 1 and self._instructions is None and not self._is_ending
        if is_alone and len(content) < AT_ONCE and not (self._is_blocked or self._is_closing()):
            self._replies.clear()  # no other reply could leave with it
            self._last_active = self._clock()
            cast(Transport, self._transport).write(content)
        else:
            self._schedule_writing(content)

    def _schedule_writing(self, content: bytes) -> None:
        """Write a reply that is now known, together with others of the same turn of the loop."""
        if self._is_closing():
            return
        self._ready += len(content)
        self._last_active = self._clock()
        hard = self._port.limits.client_output_buffer_limit.hard
        if hard and self._unsent > hard:
            self.drop("client-output-buffer-limit")
        else:
            self._schedule_flush()

    def _schedule_flush(self) -> None:
        if not self._is_flushing:
            self._is_flushing = True
            asyncio.get_running_loop().call_soon(self._flush)

    def _flush(self) -> None:
        self._is_flushing = False
        transport = self._transport
        if transport is None or self._is_closing():
            return
        while not self._is_blocked and (piece := self._next_piece()):
            transport.write(piece)
        if self._is_ending and not self._replies:
            self._finish()
        elif self._instructions is not None and not self._is_busy():
            self._handle_commands()

    def _next_piece(self) -> bytes:
        """Remove and join the known replies at the head of the queue."""
        parts: list[bytes] = []
        size = 0
        replies = self._replies
        while replies and (content := replies[0].content) is not None and size < WRITE_SIZE:
            parts.append(content)
            size += len(content)
            replies.popleft()
        self._ready -= size
        return b"".join(parts)

    # --- closing ---------------------------------------------------------------------------------

    def _end(self) -> None:
        """Accept no further commands, but reply to those accepted."""
        self._is_ending = True
        self._port.ending(self)
        self._instructions = None
        if self._transport is not None:
            self._transport.resume_reading()  # input is discarded
        self._schedule_flush()

    def _finish(self) -> None:
        """Close the sending side after the last reply. Then the client closes the connection."""
        transport = self._transport
        if self._is_finished or transport is None:
            return
        self._is_finished = True
        if self._is_eof:
            transport.close()
            return
        with suppress(OSError):  # the connection is closed already
            transport.write_eof()

    def abort(self) -> None:
        """Close the connection at once, and discard unsent replies."""
        if self._transport is not None:
            self._transport.abort()

    def drop(self, limit: str) -> None:
        """Close the connection because the client exceeds a limit."""
        if self._transport is None or self._is_closing():
            return
        address = str(self._transport.get_extra_info("peername"))
        _log.warning("client dropped", problem=f"it exceeds {limit}", address=address)
        self.abort()

    def enforce_timeouts(self, now: Seconds) -> None:
        """Close the connection if the client exceeds a limit that depends on time."""
        if self._is_closing():
            return
        limits = self._port.limits
        idle = now - self._last_active
        # As in Redis, unread replies may exceed the soft limit only for so many seconds.
        _, soft, seconds = limits.client_output_buffer_limit
        if not soft or self._unsent <= soft:
            self._over_soft_limit_since = None
        elif self._over_soft_limit_since is None:
            self._over_soft_limit_since = now
        elif now - self._over_soft_limit_since >= seconds:
            self.drop("client-output-buffer-limit")
            return
        if self._replies and self._replies[0].content is None:
            return  # the client waits for the server
        if self._is_ending:
            is_drained = self._is_finished and not self._unsent
            if idle > (LINGER_TIME if is_drained else CLOSE_TIMEOUT):
                self.abort()
        elif limits.timeout and idle > limits.timeout:
            self.drop("timeout")

    def _is_closing(self) -> bool:
        return self._transport is None or self._transport.is_closing()
