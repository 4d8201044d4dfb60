"""The clients of ``raft-ref cluster torture``, which injects faults into a live cluster.

Each sends commands to random servers over real sockets, and records every operation with its times
and its reply, or as unknown. That history is then checked for linearizability.
"""

import asyncio
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from random import Random

import hiredis

from raft_ref.cluster.history import RecordedOperation, certainty
from raft_ref.cluster.io.client import AsyncClient
from raft_ref.cluster.io.local_cluster import Member
from raft_ref.cluster.server.commands import Words
from raft_ref.cluster.server.replies import Count, Done, Failed, Reply, Value, unknown
from raft_ref.cluster.server.state_machine import CALL, SESSION
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.workload import Workload, counting

THINK_TIME: Seconds = 0.3
"""The mean pause before the next command."""

TIMEOUT: tuple[Seconds, Seconds] = (1.0, 8.0)
"""The shortest and the longest timeout of a client, for a connection or a reply.

The longest is above the request timeout of a server. So clients also get replies that a command was
not done, or that its outcome is unknown.
"""

LIVE_KEYS = 5

KEY_LIFETIME: Seconds = 20.0
"""Then a new key replaces it: unknown outcomes accumulate, and make a key slow to check."""


def keys_at(seconds: Seconds) -> list[bytes]:
    """The keys in use at this time of a run."""
    return [b"key-%d.%d" % (place, seconds // KEY_LIFETIME) for place in range(LIVE_KEYS)]


class Unreachable(Exception):
    """The command was not sent, since there was no connection."""


class TortureConnection:
    """A connection to a random server. It is opened on demand, and closed after an error."""

    def __init__(self, members: Sequence[Member], chance: Random) -> None:
        self._members = members
        self._chance = chance
        self._client: AsyncClient | None = None

    async def call(self, words: Words) -> Reply:
        """Send a command, and return its reply; "unknown" if there is none.

        Raises:
            Unreachable: if the command was not sent.
        """
        client = self._client or await self._connect()
        try:
            async with asyncio.timeout(self._chance.uniform(*TIMEOUT)):
                reply = as_reply(words, await client.call(*words))
        except (OSError, TimeoutError) as error:
            self.close()
            return unknown(str(error) or "no reply in time")
        if certainty(reply) != "ok":  # the server may have been removed
            self.close()
        return reply

    def close(self) -> None:
        """Close the connection. The next call connects to another random server."""
        if self._client is not None:
            self._client.close()
            self._client = None

    async def _connect(self) -> AsyncClient:
        try:
            async with asyncio.timeout(self._chance.uniform(*TIMEOUT)):
                address = self._chance.choice(self._members).settings.client
                self._client = await AsyncClient.connect(address)
        except (OSError, TimeoutError) as error:
            raise Unreachable(str(error)) from None
        return self._client


def as_reply(words: Words, received: object) -> Reply:
    """The reply that hiredis has decoded. Only the command tells the status OK from a value."""
    match received:
        case hiredis.ReplyError():
            code, _, reason = str(received).partition(" ")
            return Failed(code, reason)
        case int():
            return Count(received)
        case b"OK" if words[0] == b"SET":
            return Done()
        case bytes() | None:
            return Value(received)
        case _:
            raise AssertionError(received)


@dataclass(slots=True)
class Clock:
    """The time since the start of a run, shared by all its clients."""

    start: float = field(default_factory=time.monotonic)

    @property
    def now(self) -> Seconds:
        """Seconds since the start."""
        return time.monotonic() - self.start


@dataclass(slots=True)
class TortureClient:
    """Sends the commands of its workload, mostly to the same server."""

    number: int
    chance: Random
    connection: TortureConnection
    clock: Clock
    operations: list[RecordedOperation]
    has_ended: Callable[[], bool]
    """Whether it must send no further commands."""
    workload: Workload = field(init=False)

    def __post_init__(self) -> None:
        self.workload = Workload(self.number, self.chance)

    async def run(self) -> None:
        """Send commands until the end."""
        while not self.has_ended():
            await asyncio.sleep(self.chance.expovariate(1 / THINK_TIME))
            await self._call(self.workload.next_command(keys_at(self.clock.now)))
            if self.chance.random() < 0.1:
                self.connection.close()  # the next command goes to another server
        self.connection.close()

    async def _call(self, words: Words) -> None:
        start = self.clock.now
        try:
            reply = await self.connection.call(words)
        except Unreachable:
            return
        self.operations.append(RecordedOperation(self.number, words, start, self.clock.now, reply))
        self.workload.replied(words, reply)


@dataclass(slots=True)
class TortureSessionClient:
    """Counts at a key of its own in a session, and retries each call until its outcome is known.

    So the reply to the n-th call must be n, whatever faults occur.
    """

    number: int
    chance: Random
    connection: TortureConnection
    clock: Clock
    operations: list[RecordedOperation]
    has_ended: Callable[[], bool]
    """Whether it must begin no further calls. The last one is still retried."""

    async def run(self) -> None:
        """Make calls until the end."""
        opened = await self._retry((SESSION,))
        assert isinstance(opened, Count)
        sequence = 0
        while not self.has_ended():
            await asyncio.sleep(self.chance.expovariate(1 / THINK_TIME))
            sequence += 1
            increment = counting(self.number)
            start = self.clock.now
            reply = await self._retry((CALL, b"%d" % opened.number, b"%d" % sequence, *increment))
            self.operations.append(
                RecordedOperation(self.number, increment, start, self.clock.now, reply)
            )
        self.connection.close()

    async def _retry(self, words: Words) -> Reply:
        """Send a command until there is a certain reply."""
        while True:
            try:
                reply = await self.connection.call(words)
                if certainty(reply) == "ok":
                    return reply
            except Unreachable:
                pass
            await asyncio.sleep(self.chance.uniform(0.05, 0.2))


async def read_all(
    keys: Sequence[bytes], number: int, connection: TortureConnection, clock: Clock
) -> list[RecordedOperation]:
    """Read all keys at the end of a run, each until there is a certain reply."""
    operations = []
    for key in keys:
        operation = None
        while operation is None:
            operation = await _read(key, number, connection, clock)
        operations.append(operation)
    connection.close()
    return operations


async def _read(
    key: bytes, number: int, connection: TortureConnection, clock: Clock
) -> RecordedOperation | None:
    """Read a key; None if the reply is not certain."""
    words = (b"GET", key)
    start = clock.now
    try:
        reply = await connection.call(words)
    except Unreachable:
        await asyncio.sleep(0.1)
        return None
    return (
        RecordedOperation(number, words, start, clock.now, reply)
        if certainty(reply) == "ok"
        else None
    )
