"""TCP proxies that inject network faults between the Raft servers of ``raft-ref cluster torture``.

They work on *frames*, the whole messages, in each direction separately. `nemesis` sets the faults.

A server that connects to another one reaches the other's proxy, which connects to it and relays the
handshake. The hello tells the proxy who has connected. Each later frame may be lost, repeated or
delayed. Frames with different delays are reordered. A frame may outlive the connection on which it
came, and the process that sent it. Then it arrives on the next connection.
"""

import asyncio
import json
import socket
import struct
from asyncio import StreamReader, StreamWriter
from dataclasses import dataclass, field
from functools import partial
from itertools import permutations
from random import Random

from raft_ref.cluster.io.local_settings import Links
from raft_ref.cluster.io.loopback import HOST
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.io.wire import read_frame, with_length
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation.network import NORMAL, NetworkConditions
from raft_ref.cluster.torture.fault_counts import FaultCounts
from raft_ref.types import NodeId

type LinkKey = tuple[NodeId, NodeId]
"""The source and the destination of a link."""

HANDSHAKE_FRAMES = 3
"""The frames that the connecting server sends in the `handshake`. All are relayed."""

LATE: Seconds = 0.05
"""A frame delayed by at least this is counted."""

_NO_LINGER = struct.pack("ii", 1, 0)
"""The value of SO_LINGER with which closing a socket resets the connection."""


@dataclass(slots=True)
class NetworkFaults:
    """The present faults of all links."""

    chance: Random
    counts: FaultCounts
    conditions: NetworkConditions = NORMAL
    partitions: list[frozenset[LinkKey]] = field(default_factory=list)
    """The links that each partition cuts. They may overlap."""

    def is_cut(self, link: LinkKey) -> bool:
        """Whether a partition cuts this link."""
        return any(link in partition for partition in self.partitions)


class ProxyNetwork:
    """The links between all servers."""

    def __init__(self, faults: NetworkFaults) -> None:
        self.faults = faults
        self.targets: dict[NodeId, Address] = {}
        """The addresses on which the servers listen."""
        self._proxies: dict[NodeId, asyncio.Server] = {}
        self._links: dict[LinkKey, ProxyLink] = {}
        self._connections: set[asyncio.Task[None]] = set()

    @property
    def links(self) -> Links:
        """The addresses to which servers must connect instead of each other's."""
        return {(one, other): self._address(other) for one, other in permutations(self._proxies, 2)}

    async def listen_for(self, server: NodeId, port: int = 0) -> Address:
        """Start the proxy of a server, by default on any port; returns its address."""
        self._proxies[server] = await asyncio.start_server(
            partial(self._accept, server), HOST, port
        )
        return self._address(server)

    def reset(self, server: NodeId) -> None:
        """Reset all connections between a server and the others."""
        for key, link in self._links.items():
            if server in key:
                link.reset()

    async def stop(self) -> None:
        """Close all connections."""
        for proxy in self._proxies.values():
            proxy.close()
        for task in self._connections:
            task.cancel()
        await asyncio.gather(*self._connections, return_exceptions=True)

    def _address(self, server: NodeId) -> Address:
        return Address(*self._proxies[server].sockets[0].getsockname())

    def _accept(self, destination: NodeId, reader: StreamReader, writer: StreamWriter) -> None:
        task = asyncio.create_task(self._serve(destination, reader, writer))
        self._connections.add(task)
        task.add_done_callback(self._connections.discard)

    async def _serve(self, destination: NodeId, reader: StreamReader, writer: StreamWriter) -> None:
        try:
            hello = await read_frame(reader)
            said = json.loads(hello)
            key = said["source"], destination
            link = ProxyLink(key, self.faults)
            if said["type"] == "hello":  # not a server that only asks for the founders
                link = self._links.setdefault(key, link)
            await link.serve(self.targets[destination], hello, reader, writer)
        except OSError, asyncio.IncompleteReadError:
            pass  # one of the two is down
        finally:
            writer.close()


class ProxyLink:
    """The link from one server to another."""

    def __init__(self, key: LinkKey, faults: NetworkFaults) -> None:
        self._key = key
        self._faults = faults
        self._writers: set[StreamWriter] = set()
        """Both ends of all connections."""
        self._destination: StreamWriter | None = None
        """The latest connection to the destination."""
        self._count = 0
        self._latest = 0
        """The highest number of a frame that has arrived."""

    def reset(self) -> None:
        """Reset all connections, as a router does that has forgotten them."""
        for writer in self._writers:
            connected: socket.socket = writer.get_extra_info("socket")
            connected.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER)
            writer.transport.abort()
        self._faults.counts.resets += len(self._writers) // 2

    async def serve(
        self, target: Address, hello: bytes, reader: StreamReader, writer: StreamWriter
    ) -> None:
        """Relay one connection until either end closes it. Raises `OSError` if it cannot begin."""
        answers, destination = await asyncio.open_connection(*target)
        destination.write(with_length(hello))
        self._writers |= {writer, destination}
        relays = [
            asyncio.create_task(self._relay(reader, destination)),
            asyncio.create_task(_relay_answers(answers, writer)),
        ]
        try:
            await asyncio.wait(relays, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for relay in relays:
                relay.cancel()
            await asyncio.gather(*relays, return_exceptions=True)
            self._writers -= {writer, destination}
            writer.close()
            destination.close()

    async def _relay(self, reader: StreamReader, destination: StreamWriter) -> None:
        for _ in range(HANDSHAKE_FRAMES - 1):
            destination.write(with_length(await read_frame(reader)))
        self._destination = destination
        while True:
            self._relay_frame(await read_frame(reader))

    def _relay_frame(self, frame: bytes) -> None:
        """Lose, delay or repeat a frame."""
        faults = self._faults
        self._count += 1
        faults.counts.messages += 1
        if faults.chance.random() < faults.conditions.loss:
            faults.counts.lost += 1
            return
        self._delay(self._count, frame)
        if faults.chance.random() < faults.conditions.repetition:
            faults.counts.repeated += 1
            self._delay(self._count, frame)

    def _delay(self, number: int, frame: bytes) -> None:
        seconds = self._faults.chance.expovariate(1 / self._faults.conditions.delay)
        self._faults.counts.delayed += seconds >= LATE
        asyncio.get_running_loop().call_later(seconds, self._deliver, number, frame)

    def _deliver(self, number: int, frame: bytes) -> None:
        counts = self._faults.counts
        destination = self._destination
        if destination is None or destination.is_closing() or self._faults.is_cut(self._key):
            counts.lost += 1
            return
        counts.reordered += number < self._latest
        self._latest = max(number, self._latest)
        destination.write(with_length(frame))


async def _relay_answers(reader: StreamReader, back: StreamWriter) -> None:
    """Relay what the accepting server sends, which is its part of the handshake."""
    while content := await reader.read(65536):
        back.write(content)
