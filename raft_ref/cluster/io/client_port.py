"""Listens for the Redis clients of one server of the replicated key-value store.

`node` starts one `ClientPort`. It gives each client a `client_connection`, passes their commands on
to the Raft server, and enforces the limits that concern all clients together.

Every resource that clients can occupy is limited (see `limits`), and a client that exceeds a limit
is disconnected.
"""

import asyncio
from collections.abc import Callable, Mapping

from raft_ref.cluster.io.client_connection import ClientConnection, Facts, OnReply
from raft_ref.cluster.io.limits import ClientLimits
from raft_ref.cluster.io.logs import EventLog, log_failure
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.commands import Words, as_text
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import Command

type Execute = Callable[[Command, OnReply], None]

CHECK_INTERVAL: Seconds = 0.25
"""The time between two checks of the limits on time and on memory."""

MAX_REJECTED = 100
"""Connections above ``maxclients`` that are sent an error. Further ones are closed at once."""

BACKLOG = 511
"""Connections that wait to be accepted, as in Redis. Further ones are delayed by a second."""

_log = EventLog("clients")


class ClientPort:
    """Serves clients: `client_connection.Port` for their connections."""

    def __init__(
        self,
        execute: Execute,
        facts: Callable[[], Facts],
        limits: ClientLimits,
        password: bytes | None = None,
        read: Callable[[Words, OnReply], None] | None = None,
    ) -> None:
        self.limits = limits
        self.password = password
        self.buffer = memoryview(bytearray(64 * 2**10))
        self.execute = execute
        self.read = read or (lambda words, on_reply: execute(as_text(words), on_reply))
        self.facts = facts
        self._connections: set[ClientConnection] = set()
        self._served: set[ClientConnection] = set()
        """The connections that accept commands; the others are being closed."""
        self._rejected = 0
        self._server: asyncio.Server | None = None
        self._checking: asyncio.Task[None] | None = None

    async def start(self, address: Address) -> None:
        """Serve clients at an address. Raises `OSError` if it is not available."""
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(
            lambda: ClientConnection(self), *address, backlog=BACKLOG
        )
        self._checking = asyncio.create_task(self._keep_checking(), name="limits of clients")
        self._checking.add_done_callback(log_failure)

    def stop(self) -> None:
        """Close all connections. Open requests get no reply."""
        if self._server is not None:
            self._server.close()
        if self._checking is not None:
            self._checking.cancel()
        for connection in list(self._connections):
            connection.abort()

    def counts(self) -> Mapping[str, object]:
        """The fields of ``INFO`` about connections, named as in Redis."""
        return {
            "connected_clients": len(self._served),
            "maxclients": self.limits.maxclients,
            "rejected_connections": self._rejected,
        }

    # --- called by connections -------------------------------------------------------------------

    def opened(self, connection: ClientConnection) -> bool:
        """Count a new connection; False if there are too many."""
        most = self.limits.maxclients
        has_room = len(self._connections) < most + MAX_REJECTED
        self._connections.add(connection)
        if has_room and len(self._served) < most:
            self._served.add(connection)
            return True
        self._rejected += 1
        _log.warning("client refused", problem="max number of clients reached")
        if not has_room:
            connection.abort()
        return False

    def ending(self, connection: ClientConnection) -> None:
        """No longer count a connection against ``maxclients``."""
        self._served.discard(connection)

    def closed(self, connection: ClientConnection) -> None:
        """Forget a closed connection."""
        self._served.discard(connection)
        self._connections.discard(connection)

    # --- limits on time and memory ---------------------------------------------------------------

    async def _keep_checking(self) -> None:
        while True:
            await asyncio.sleep(CHECK_INTERVAL)
            now = asyncio.get_running_loop().time()
            for connection in list(self._connections):
                connection.enforce_timeouts(now)
            self._enforce_memory_limit()

    def _enforce_memory_limit(self) -> None:
        """Drop the clients with most memory until the rest are within ``maxmemory-clients``."""
        most = self.limits.maxmemory_clients
        total = sum(each.memory for each in self._connections) if most else 0
        if total <= most:
            return
        for connection in sorted(self._connections, key=lambda each: -each.memory):
            total -= connection.memory
            connection.drop("maxmemory-clients")
            if total <= most:
                return
