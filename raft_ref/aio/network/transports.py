"""Stand-ins for the objects that asyncio returns for TCP: a server, a transport, and its socket.

They open no real socket. `streams` builds the connections between two simulated servers on them. A
connection of a server to itself is complete here (`Loopback`), since the checker never sees it.
"""

import asyncio
from collections.abc import Callable
from typing import Any

from raft_ref.aio.loop import running


class SocketStandIn:
    """The socket of a transport, for code that reads its address or sets options."""

    family = 2
    type = 1
    proto = 0

    def __init__(self, address: tuple[str, int]) -> None:
        self._address = address
        self.options: dict[tuple[int, int], Any] = {}

    def getsockname(self) -> tuple[str, int]:
        return self._address

    def setsockopt(self, level: int, option: int, value: Any, *_: object) -> None:
        self.options[level, option] = value

    def fileno(self) -> int:
        """A number that is no open descriptor."""
        return 1 << 30


class Listener(asyncio.AbstractServer):
    """The result of ``create_server``."""

    def __init__(self, factory: Callable[[], Any], address: tuple[str, int]) -> None:
        self.factory = factory
        self.sockets = (SocketStandIn(address),)
        self.clients: dict[StreamTransport, None] = {}
        """The open connections that it has accepted."""
        self._closed = asyncio.Event()

    def close(self) -> None:
        self._closed.set()

    def is_serving(self) -> bool:
        return not self._closed.is_set()

    def get_loop(self) -> asyncio.AbstractEventLoop:
        return asyncio.get_running_loop()

    async def start_serving(self) -> None:
        pass

    async def wait_closed(self) -> None:
        await self._closed.wait()

    async def serve_forever(self) -> None:
        try:
            await self._closed.wait()
        finally:
            self.close()
        raise asyncio.CancelledError

    def close_clients(self) -> None:
        for connection in [*self.clients]:
            connection.close()

    abort_clients = close_clients


class StreamTransport(asyncio.Transport):
    """A transport without buffers, from the address ``own`` to ``other``."""

    def __init__(self, protocol: Any, own: Any, other: Any) -> None:
        super().__init__({"sockname": own, "peername": other, "socket": SocketStandIn(own)})
        self._protocol = protocol
        self._is_closed = False
        self._has_ended = False

    def abort(self) -> None:
        self.close()

    def is_closing(self) -> bool:
        return self._is_closed

    def can_write_eof(self) -> bool:
        return True

    def get_protocol(self) -> Any:
        return self._protocol

    def set_protocol(self, protocol: Any) -> None:
        self._protocol = protocol

    def get_write_buffer_size(self) -> int:
        return 0

    def _ignore(self, *_: Any, **__: Any) -> None:
        pass

    pause_reading = resume_reading = set_write_buffer_limits = _ignore


class Loopback(StreamTransport):
    """One end of a connection within one server, as to its port for clients. It has no messages."""

    _other: Loopback

    @staticmethod
    def connect(client: Any, source: Any, server: Any, address: Any) -> Loopback:
        """Join two protocols with these addresses, and return the end of the ``client``."""
        first, second = Loopback(client, source, address), Loopback(server, address, source)
        first._other = second
        second._other = first
        server.connection_made(second)
        client.connection_made(first)
        return first

    def write(self, data: Any) -> None:
        if data and not self._has_ended:
            running().call_soon(self._other._receive, bytes(data))

    def _receive(self, data: bytes) -> None:
        if self._is_closed:
            return
        if data:
            self._protocol.data_received(data)
        elif not self._protocol.eof_received():
            self.close()

    def write_eof(self) -> None:
        if not self._has_ended:
            self._has_ended = True
            running().call_soon(self._other._receive, b"")

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            self.write_eof()
            running().call_soon(self._protocol.connection_lost, None)
