"""TCP connections. Each frame is a message, however many writes it takes.

Connecting always succeeds at once, and the other end accepts when the first frame arrives. As in
TCP, no frame arrives twice, or after a later one of its connection. A lost frame stands for a
broken connection: a caller that would otherwise read the wrong reply finds its connection reset.
A connection outlives the peer's restart.

That reset stands for the caller's own timeout, or for an error of the kernel. After
`Streams.kill`, the kernel reports nothing, and the Raft has to show that it has such a timeout.

If a server waits for peers that connect and send nothing, it accepts them as soon as it listens.

A *frame* is the bytes of one message. It travels in a *packet*, which has its ``number`` on the
connection and the connection's name, the *token*. ``Outbox.tokens`` has the counters that survive a
restart. The ``traits`` are learnt in a run before the check, while ``is_learning`` holds.
"""

import re
import socket
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from raft_ref.aio.errors import CallFailed, refuse
from raft_ref.aio.messages import OTHER, REPLIES, REQUESTS, Message
from raft_ref.aio.network.framing import Decoder
from raft_ref.aio.network.outbox import Outbox
from raft_ref.aio.network.transports import Listener, SocketStandIn, StreamTransport
from raft_ref.aio.traits import Link

__all__ = ["Connection", "Listener", "SocketStandIn", "Streams"]

_LONGEST_TRAILER = 16
_KERNEL_TIMEOUTS = (
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE),
    (socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT),
)
_MOST_FULL_WAITS = 4
"""A Raft may dial again only after a few timeouts in a row."""
_NO_GREETING = re.compile(r" HTTP/1\.|\bv[1-9]")
"""Matches an HTTP request, or a forwarded command."""


class Connection(StreamTransport):
    """One end of a connection. The end that has connected has the ``port`` of the other."""

    def __init__(
        self,
        streams: Streams,
        peer: int,
        protocol: Any,
        port: int | None,
        early: Link | None = None,
    ) -> None:
        self._streams = streams
        self._outbox = streams.outbox
        own, other = map(self._outbox.member.address, (self._outbox.member.id, peer))
        # The end that has connected has an ephemeral port, which on Linux begins at 32768.
        other = other[0], port or 32768 + next(self._outbox.loop.numbers) % 32768
        super().__init__(protocol, own, other)
        self.peer = peer
        self._port = port
        self._link = Link(self._outbox.member.id, peer, port or 0)
        self.token: str | None = None
        self.listener: Listener | None = None
        self.unanswered = 0
        self.is_awaited = False
        """Whether a thread has written, and now waits in a read."""
        self.is_dead = False
        """Whether `Streams.kill` has made it drop all data."""
        self.has_swallowed = False
        """Whether it has dropped a frame since then."""
        self.asked = OTHER
        """The kind of its last request."""
        self.unsent = b""
        self._ends: list[int] = []
        """The offsets in `unsent` at which writes have ended."""
        self._sent = self._received = 0
        self._greeting: list[str] = []
        """A first frame that is not Raft's. Later frames repeat it, so it is never lost."""
        self._last: Message | None = None
        """The last frame of this step, to which a trailer or the end of the stream is added."""
        self._has_gap = self._owes_response = False
        self._rest = b""
        """The bytes that the last send has not taken."""
        self._count = ""
        """Names the number of its frames in `Outbox.tokens`, if it is accepted early."""
        if port:
            streams.note_opened(self, self._link)
        elif early:
            self.resume(early)
        protocol.connection_made(self)

    def resume(self, link: Link) -> None:
        """Be an end of a connection that both servers open at each of their starts."""
        self.token = token = ".".join(map(str, link))
        self._streams.connections[token, self._port is not None] = self
        self._count = f"sent {token}"
        tokens = self._outbox.tokens
        self._sent = tokens[self._count]
        self._received = tokens[f"received {token} {None if self._port else link.port}"]

    def write(self, data: Any) -> None:
        if data and not self._has_ended:
            self._outbox.note_contact(self.peer)
            self._go_on(data)
            self.unsent += data
            self._ends.append(len(self.unsent))
            self._streams.written[self] = None
            while self.unsent and (frame := self._streams.decoder.first(self.unsent, self._ends)):
                self._send(*frame)

    def write_part(self, data: bytes, rest: bytes) -> None:
        """Take the bytes of a short send. They end no frame, since the ``rest`` is to follow."""
        if not self._has_ended:
            self._outbox.note_contact(self.peer)
            self._go_on(data)
            self.unsent += data
            self._rest = rest
            self._streams.written[self] = None

    def _go_on(self, data: bytes) -> None:
        """If ``data`` is not the rest of a short send, the peer gets the torn frame as it is."""
        rest, self._rest = self._rest, b""
        if rest and not rest.startswith(data[: len(rest)]):
            self._streams.torn.add(self.peer)
            self._send(len(self.unsent), self.unsent)

    def _take(self, length: int) -> str:
        data = self.unsent[:length]
        self.unsent = self.unsent[length:]
        self._ends = [end - length for end in self._ends if end > length]
        return data.decode("latin-1")

    def _send(self, length: int, body: Any) -> None:
        if self._last and self._ends and not self.unsent[: self._ends[0]].strip(b"\r\n"):
            length -= self._ends[0]  # the last frame's newline had a write of its own
            self._append_to_last(self._ends[0])
        data = self._take(length)
        self._sent = self._sent + 1
        packet = {"data": data, "number": self._sent, "port": self._port, "gap": self._has_gap}
        if self._count:
            self._outbox.tokens[self._count] = self._sent
        packet["greeting"] = [*self._greeting]
        self._last = message = self._outbox.send(self.peer, body, packet, self)
        message.is_lost = self.has_swallowed = self.is_dead
        if self.token is None:
            self.token = self._outbox.token(message)
            self._streams.connections[self.token, True] = self
        packet["connection"] = self.token
        self._owes_response = False
        # A first frame that is not Raft's is taken for a greeting, which expects no reply.
        is_first = self._port and self._sent == 1 and message.kind == OTHER
        if is_first and not _NO_GREETING.search(data):
            self._greeting.append(data)
            self._outbox.traits.silent.discard(self._link)
        elif message.kind not in REPLIES:
            self.unanswered = self.unanswered + 1
            self.asked = message.kind
        if message.request and message.request.channel is self and self._outbox.traits.is_learning:
            self._outbox.traits.replies_on_connection = True

    def _append_to_last(self, length: int) -> None:
        assert self._last is not None
        self._last.packet["data"] += self._take(length)
        if self._greeting and self._sent == 1:
            self._greeting = [self._last.packet["data"]]

    def flush(self) -> None:
        """End a step: send the bytes that are no frame, unless more of them may follow."""
        # Learn which connections the Raft opens without writing: their peers may wait for them.
        is_silent = not (self._sent or self.unsent or self._has_ended)
        if self._port and is_silent and self._outbox.traits.is_learning:
            self._outbox.traits.silent.add(self._link)
        if self._rest and (self._has_ended or self.is_awaited):
            self._streams.torn.add(self.peer)
        if self._rest and not self._has_ended:
            self._last = None
            return
        # A few bytes after a frame are its trailer, such as a checksum. Other bytes are sent as an
        # unknown message once nothing can follow them, or they end a line.
        if self._last and len(self.unsent) <= _LONGEST_TRAILER:
            self._append_to_last(len(self.unsent))
        elif self.unsent and (self._has_ended or self.is_awaited):
            self._send(len(self.unsent), self._streams.decoder.last(self.unsent))
        elif self.unsent.endswith(b"\n") and not self.unsent.startswith(b"HTTP/"):
            self._send(len(self.unsent), self.unsent)
        if self._last and self._has_ended:
            self._last.packet["end"] = True
        self._last = None

    def wait_keys(self) -> tuple[object, ...]:
        """The keys under which `Streams.full_waits` counts a wait for this connection.

        Its peer and kind of request bound the waits if each new call to that peer hangs. Its own
        key bounds them if it hangs for ever while such calls are answered.
        """
        return (self,) if self.is_dead else (self, (self.peer, self.asked))

    def receive(self, message: Message) -> None:
        """Pass a frame to the protocol."""
        packet = message.packet
        call_soon = self._outbox.loop.call_soon
        if self.is_dead:
            return
        for key in self.wait_keys():
            self._streams.full_waits.pop(key, None)
        greeting = [] if self._received else packet["greeting"]
        self._has_gap |= packet["number"] != self._received + len(greeting) + 1
        self._received = packet["number"]
        # A reply. If a frame was lost in either direction, it may answer another request.
        if self._port and self.unanswered and message.kind not in REQUESTS:
            if self._has_gap or packet["gap"]:
                self.close(CallFailed())
                return
            self.unanswered -= 1
        self._outbox.messages.receive(message, self)
        frame = packet["data"]
        traits = self._outbox.traits
        self._owes_response = not self._port and " HTTP/1." in frame
        traits.uses_streams |= traits.is_learning and bool(frame) and "HTTP/1." not in frame
        first, *others = self._pieces(frame)
        self._streams.following += (partial(self._receive_data, each) for each in others)
        for data in *greeting, first:
            call_soon(self._receive_data, data)
        if "end" in packet:
            self._streams.following.append(self._receive_end)

    def _pieces(self, frame: str) -> list[str]:
        """The parts in which a frame arrives. The kit's stand-ins for HTTP need whole frames."""
        traits = self._outbox.traits
        if self._outbox.server.split_frames and traits.uses_streams and not traits.is_learning:
            return [frame[: len(frame) // 2], frame[len(frame) // 2 :]]
        return [frame] if "HTTP/1." in frame else self._outbox.loop.choices.pieces(frame)

    def _receive_data(self, data: str) -> None:
        if data and not self._is_closed:
            self._protocol.data_received(data.encode("latin-1"))

    def _receive_end(self) -> None:
        """Tell the protocol that the other end has closed."""
        if not self._is_closed and not self._protocol.eof_received():
            self.close()

    def close(self, error: Exception | None = None) -> None:
        if not self._is_closed:
            if self._streams.is_silent and self.awaits_reply() and not error:
                self._streams.timed.add(self.asked)
            if self._owes_response and not self.unsent:  # the client must learn that none comes
                self._send(0, "the connection is closed without a response")
                self._has_ended = True
                self.flush()
            self.forget()
            self._outbox.loop.call_soon(self._protocol.connection_lost, error)
            # A reader raises its exception for ever, but only the first read may time out.
            if error and (reader := getattr(self._protocol, "_stream_reader", None)):
                self._outbox.loop.call_soon(reader.set_exception, ConnectionResetError())

    def forget(self) -> None:
        """Close without telling the protocol."""
        self._is_closed = self._has_ended = True
        self._streams.connections.pop((self.token, self._port is not None), None)
        if self.listener:
            self.listener.clients.pop(self, None)

    def awaits_reply(self) -> bool:
        """Whether this end has connected, and waits for a reply."""
        is_open = self.is_awaited or (self._outbox.traits.replies_on_connection and self.unanswered)
        return bool(self._port and is_open)

    def has_kernel_timeout(self) -> bool:
        """Whether the Raft has asked the kernel to end it if the peer falls silent."""
        options = self.get_extra_info("socket").options
        if isinstance(of_socket := getattr(self._protocol, "options", None), dict):
            options = options | of_socket
        return any(map(options.get, _KERNEL_TIMEOUTS))

    def owes_reply(self) -> bool:
        """Whether a request that has arrived here is unanswered."""
        return any(each.channel is self for each in self._outbox.messages.unanswered)

    def write_eof(self) -> None:
        self._has_ended = True


class Streams:
    """The listeners and connections of one server."""

    def __init__(self, outbox: Outbox, decoder: Decoder) -> None:
        self.outbox = outbox
        self.decoder = decoder
        self.listeners: dict[int, Listener] = {}
        self.connections: dict[tuple[str | None, bool], Connection] = {}
        """By their token, and by whether this end has connected."""
        self.written: dict[Connection, None] = {}
        self.following: list[Callable[[], None]] = []
        """Pass on the rest of a frame, or the end of a stream, once the earlier bytes are read."""
        self._awaited = sorted(outbox.traits.accepted_early)
        """The early connections that this start has yet to open or accept."""
        self.is_silent = False
        """Whether the kernel no longer resets a connection whose peer does not answer."""
        self.timed: set[str] = set()
        """The kinds of requests that the Raft has given up by itself since then."""
        self.torn: set[int] = set()
        """The peers to which a frame was begun, and then left unfinished after a short send."""
        self.fruitless_waits = 0
        """The calls of `timers.long_wait` that have ended no stuck connection."""
        self.full_waits = Counter[object]()
        """The longest waits so far, by the `Connection.wait_keys`."""

    def note_opened(self, connection: Connection, link: Link) -> None:
        """Note a connection to another server."""
        if self.outbox.traits.is_learning:
            self.written[connection] = None  # its `flush` notices if it stays silent
        if link in self._awaited:
            self._awaited.remove(link)
            connection.resume(link)

    def accept_early(self) -> bool:
        """Accept the next peer that connects and sends nothing. Return whether there was one."""
        for link in self._awaited:
            is_for_us = link.acceptor == self.outbox.member.id
            if is_for_us and (listener := self.listeners.get(link.port)):
                self._awaited.remove(link)
                connection = Connection(self, link.dialer, listener.factory(), None, early=link)
                connection.listener = listener
                listener.clients[connection] = None
                return True
        return False

    def deliver(self, message: Message) -> None:
        """Pass a frame to its connection, which is accepted if it is new."""
        token, number, port = map(message.packet.__getitem__, ("connection", "number", "port"))
        # TCP delivers no duplicate, and no frame that a later one has overtaken.
        if number <= self.outbox.tokens[key := f"received {token} {port}"]:
            return
        self.outbox.tokens[key] = number
        connection = self.connections.get((token, port is None))
        if connection is None and port is not None:
            if (listener := self.listeners.get(port)) is None:
                refuse(
                    f"server {self.outbox.member.id} does not listen on port {port}: start "
                    "its listener in start(), at self.address(self.id)"
                )
            if listener.is_serving():
                connection = Connection(self, message.peer, listener.factory(), None)
                connection.token = token
                self.connections[token, False] = connection
                connection.listener = listener
                listener.clients[connection] = None
        if connection:
            connection.receive(message)

    def flush(self) -> None:
        """End a step."""
        for connection in self.written:
            connection.flush()
        self.written = {each: None for each in self.written if each.unsent}

    def open_calls(self) -> Iterator[tuple[int, Callable[[], None]]]:
        """For each connection that waits for a reply: its peer, and a function that resets it."""
        for each in self.connections.values():
            if each.awaits_reply() and not self._is_stuck(each):
                yield each.peer, partial(each.close, CallFailed())

    def dialed(self) -> list[Connection]:
        """The open connections that this server has opened."""
        return [each for (_, has_connected), each in self.connections.items() if has_connected]

    def kill(self) -> None:
        """Let the connections that this server has opened swallow all data, as when a firewall
        forgets them. New connections work."""
        self.is_silent = True
        for each in self.dialed():
            each.is_dead = True

    def _is_stuck(self, connection: Connection) -> bool:
        """Whether only time can end the wait of a connection, or its loss of data."""
        if connection.is_dead:
            return connection.has_swallowed or connection.awaits_reply()
        return self.is_silent and connection.awaits_reply() and connection.asked not in self.timed

    def stuck(self) -> dict[Connection, tuple[object, ...]]:
        """The connections that more time may still end, each with its keys in `full_waits`."""
        stuck = filter(self._is_stuck, self.dialed()) if self.is_silent else ()
        return {
            each: each.wait_keys()
            for each in stuck
            if all(self.full_waits[key] < _MOST_FULL_WAITS for key in each.wait_keys())
        }
