"""Two small clients for the live cluster's key-value store, which speaks the Redis protocol.

`Client` blocks, and serves commands and tests. `AsyncClient` is for asyncio, to put load on a
cluster.
"""

import asyncio
import socket
from asyncio import StreamReader, StreamWriter
from collections.abc import Sequence
from typing import Self

import hiredis

from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.timers import Seconds

type Word = bytes | str | int
type ReplyValue = bytes | int | str | list[bytes | None] | None
"""A reply that is not an error."""


class ClientError(Exception):
    """A server replied with an error, or not at all. The message begins with the error code."""

    @property
    def code(self) -> str:
        """The error code, such as ``TRYAGAIN``."""
        return str(self).partition(" ")[0]


class Client:
    """A blocking connection to one server. It never retries; see `session` for a client that does.

    Raises:
        ClientError: if the server cannot be reached, or refuses the password.
    """

    def __init__(
        self, address: Address, timeout: Seconds = 10.0, *, password: str | bytes | None = None
    ) -> None:
        self._reader = hiredis.Reader()
        try:
            self._socket = socket.create_connection(address, timeout)
        except OSError as error:
            raise ClientError(f"UNREACHABLE {address}: {error}") from None
        try:
            if password is not None:
                self.call("AUTH", password)
        except ClientError as error:
            self.close()
            if error.code == "UNKNOWN":  # no command was sent yet
                raise ClientError(f"UNREACHABLE {address}: no reply to AUTH") from None
            raise

    def set_timeout(self, timeout: Seconds) -> None:
        """Set how long `call` waits for the server."""
        self._socket.settimeout(timeout)

    def call(self, *words: Word) -> ReplyValue:
        """Send a command, and return its reply. Raises `ClientError`."""
        try:
            self._socket.sendall(packed(words))
            while (reply := self._reader.gets()) is False:
                content = self._socket.recv(65536)
                if not content:
                    raise ClientError("UNKNOWN the connection was closed")
                self._reader.feed(content)
        except OSError as error:
            raise ClientError(f"UNKNOWN {error}") from None
        if isinstance(reply, hiredis.ReplyError):
            raise ClientError(str(reply))
        assert reply is None or isinstance(reply, bytes | int | str | list)
        return reply

    def info(self) -> dict[str, str]:
        """The fields of the server's reply to ``INFO``. Raises `ClientError`."""
        reply = self.call("INFO")
        text = reply.decode() if isinstance(reply, bytes) else str(reply)
        pairs = (line.partition(":") for line in text.splitlines() if ":" in line)
        return {name: value for name, _, value in pairs}

    def close(self) -> None:
        """Close the connection."""
        self._socket.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient:
    """A connection to one server, for one command at a time."""

    def __init__(self, reader: StreamReader, writer: StreamWriter) -> None:
        self._reader = reader
        self._writer = writer
        self._replies = hiredis.Reader()

    @classmethod
    async def connect(cls, address: Address) -> Self:
        """Connect. Raises `OSError`."""
        return cls(*await asyncio.open_connection(*address))

    async def call(self, *words: Word) -> ReplyValue | hiredis.ReplyError:
        """Send a command, and return its reply. Raises `OSError` if the connection ends before."""
        self._writer.write(packed(words))
        while (reply := self._replies.gets()) is False:
            content = await self._reader.read(65536)
            if not content:
                raise ConnectionError("the connection was closed")
            self._replies.feed(content)
        assert reply is None or isinstance(reply, bytes | int | str | list | hiredis.ReplyError)
        return reply

    def close(self) -> None:
        """Close the connection."""
        self._writer.close()


def packed(words: Sequence[Word]) -> bytes:
    """A command in the Redis protocol."""
    # The stub of hiredis wrongly accepts only one word.
    content: bytes = hiredis.pack_command(tuple(words))  # type: ignore[arg-type] # see above
    return content
