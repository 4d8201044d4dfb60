"""Implements ``loop.sock_recv``, ``loop.sock_connect`` and their like on the simulated network.

They serve a Raft that uses asyncio with plain non-blocking sockets. `interface.Network` inherits
them, and the virtual event loop forwards its calls there.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from raft_ref.aio.errors import refuse_here
from raft_ref.aio.loop import SOCKET_ADVICE


class SocketCalls:
    """A part of `Network`. The methods without a docstring are those of asyncio's loop."""

    def __init__(self) -> None:
        self._destinations: dict[Any, Any] = {}

    async def sock_connect(self, sock: Any, address: Any) -> None:
        self._destinations[sock] = address  # aiohttp passes the socket to create_connection

    def finish_connecting(self, sock: Any) -> None:
        """Connect a socket after `sock_connect`, now that the server uses the socket itself."""
        if not hasattr(sock, "_end"):
            refuse_here("uses a real socket", SOCKET_ADVICE)
        if sock in self._destinations:
            sock.connect(self._destinations.pop(sock))

    async def sock_sendall(self, sock: Any, data: Any) -> None:
        self.finish_connecting(sock)
        sock.sendall(data)

    async def sock_sendto(self, sock: Any, data: Any, address: Any) -> Any:
        self.finish_connecting(sock)
        return sock.sendto(data, address)

    async def sock_accept(self, sock: Any) -> Any:
        accepted, address = await self._read(sock, sock.accept)
        accepted.setblocking(False)
        return accepted, address

    async def sock_recv(self, sock: Any, n: int) -> Any:
        return await self._read(sock, partial(sock.recv, n))

    async def sock_recv_into(self, sock: Any, buf: Any) -> Any:
        return await self._read(sock, partial(sock.recv_into, buf))

    async def sock_recvfrom(self, sock: Any, bufsize: int) -> Any:
        return await self._read(sock, partial(sock.recvfrom, bufsize))

    async def _read(self, sock: Any, attempt: Callable[[], Any]) -> Any:
        self.finish_connecting(sock)
        while True:
            with suppress(BlockingIOError):
                return attempt()
            end = sock._end
            arrival = asyncio.get_running_loop().create_future()
            end.tasks.append(arrival)
            end.readers += 1
            try:
                await arrival
            finally:
                end.readers -= 1
                end.tasks.remove(arrival)
