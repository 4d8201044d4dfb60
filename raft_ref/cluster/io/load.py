"""A load generator for benchmarks of a key-value cluster: clients that send without a pause.

`run_load` drives some clients of one server for a fixed time, and returns each request's latency.

Each client has a connection of its own, and one request at a time. The requests are encoded in
advance, and one loop without asyncio serves all clients. So a client costs about two system calls
for a request, whichever protocol it speaks, and takes little from servers on the same machine.
"""

import selectors
import socket
from collections.abc import Sequence
from contextlib import ExitStack
from time import perf_counter
from typing import Protocol

import hiredis

from raft_ref.cluster.io.client import ClientError, Word, packed
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.timers import Seconds

VALUE = "x" * 100

TIMEOUT: Seconds = 30.0


class LoadClient(Protocol):
    """The protocol of one client, without its socket."""

    def request(self) -> bytes:
        """The next request."""

    def receive(self, content: bytes) -> bool:
        """Take data from the server; True if it completes the reply. Raises `ClientError`."""


class RespLoadClient:
    """A `LoadClient` that repeats one command of the Redis protocol."""

    def __init__(self, *words: Word) -> None:
        self._request = packed(words)
        self._reader = hiredis.Reader()

    def request(self) -> bytes:
        """The command."""
        return self._request

    def receive(self, content: bytes) -> bool:
        """Whether the reply is complete. No value is an error, too."""
        self._reader.feed(content)
        reply = self._reader.gets()
        if reply is None or isinstance(reply, hiredis.ReplyError):
            raise ClientError(str(reply or "ERR the key does not exist"))
        return reply is not False


def run_load(address: Address, clients: Sequence[LoadClient], seconds: Seconds) -> list[Seconds]:
    """Let clients of one server work for some time; returns the latency of each request.

    Raises:
        ClientError: if one gets an error, or no reply.
    """
    try:
        with ExitStack() as stack:
            selector = stack.enter_context(selectors.DefaultSelector())
            for client in clients:
                connection = stack.enter_context(socket.create_connection(address, TIMEOUT))
                connection.settimeout(None)
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                selector.register(connection, selectors.EVENT_READ, (connection, client))
            return _run(selector, seconds)
    except OSError as error:
        raise ClientError(f"UNREACHABLE {address}: {error}") from None


def _run(selector: selectors.BaseSelector, seconds: Seconds) -> list[Seconds]:
    latencies: list[Seconds] = []
    started: dict[int, Seconds] = {}
    end = perf_counter() + seconds
    for key in selector.get_map().values():
        connection, client = key.data
        started[key.fd] = perf_counter()
        connection.sendall(client.request())
    while started:
        ready = selector.select(TIMEOUT)
        if not ready:
            raise TimeoutError("no reply")
        for key, _ in ready:
            connection, client = key.data
            if not (content := connection.recv(65536)):
                raise ConnectionError("the connection was closed")
            if client.receive(content):
                now = perf_counter()
                latencies.append(now - started.pop(key.fd))
                if now < end:
                    started[key.fd] = now
                    connection.sendall(client.request())
    return latencies
