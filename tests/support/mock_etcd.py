"""``raft-ref record etcd`` in this process, between mock members whose bytes a test chooses."""

import asyncio
import json
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

from model_check.wire.proxy.members import ProxiedMember
from model_check.wire.proxy.relay import record
from raft_ref.cluster.io.loopback import HOST, free_ports
from raft_ref.cluster.io.settings import Address
from tests.support.etcd_bytes import STREAM_OPENS, post, stream_request

IDS = {"a": 0xA1, "b": 0xB1, "c": 0xC1, "d": 0xD1}
"""``d`` is a spare."""


class End(NamedTuple):
    """One end of a connection."""

    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter


async def until(condition: Callable[[], object]) -> None:
    while not condition():
        await asyncio.sleep(0.005)


class MockCluster:
    def __init__(self, path: Path) -> None:
        ports = (Address(HOST, port) for port in free_ports(2 * len(IDS)))
        self.members = {n: ProxiedMember(n, next(ports), next(ports), n == "d") for n in IDS}
        self.path, self.warnings = path, []
        self.urls = {name: each.advertised_url for name, each in self.members.items()}
        self.lists = {
            name: [{"id": IDS[each], "peerURLs": [self.urls[each]]} for each in "abc"]
            for name in IDS
        }
        """What each answers to ``GET /members``."""
        self._servers: dict[str, asyncio.Server] = {}
        self._writers: dict[str, list[asyncio.StreamWriter]] = {name: [] for name in IDS}
        self._accepted: asyncio.Queue[tuple[bytes, End]] = asyncio.Queue()

    @asynccontextmanager
    async def recording(self) -> AsyncIterator[None]:
        stop, listening, members = asyncio.Event(), asyncio.Event(), [*self.members.values()]
        try:
            async with asyncio.timeout(60), asyncio.TaskGroup() as tasks:
                options = {"on_listening": listening.set, "warn": self.warnings.append}
                proxy = tasks.create_task(record(members, self.path, stop, **options))
                await listening.wait()
                if not self._servers:
                    await until(lambda: not any(each.process.was_running for each in members))
                yield
                stop.set()
            self.counts = proxy.result()
        finally:
            for name in IDS:
                self.kill(name)
            await asyncio.sleep(0.01)

    async def start(self, names: str) -> None:
        """Returns when the proxy has reached each."""
        for name in names:
            await self.listen(name)
        await until(lambda: all(self._writers[name] for name in names))

    async def listen(self, name: str) -> None:
        async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self._writers[name].append(writer)
            with suppress(OSError):
                data = await reader.read(1 << 16)
                if data.startswith(b"GET /members"):
                    writer.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(self.lists[name]).encode())
                elif data:
                    return self._accepted.put_nowait((data, End(reader, writer)))
            return writer.close()

        self._servers[name] = await asyncio.start_server(accept, *self.members[name].peer)

    def stop_listening(self, name: str) -> None:
        if name in self._servers:
            self._servers.pop(name).close()

    def kill(self, name: str) -> None:
        self.stop_listening(name)
        while self._writers[name]:
            self._writers[name].pop().close()

    async def dial(self, caller: str, callee: str, data: bytes) -> End:
        end = End(*await asyncio.open_connection(*self.members[callee].proxy))
        self._writers[caller].append(end.writer)
        end.writer.write(data)
        return end

    async def send(self, caller: str, callee: str, data: bytes) -> tuple[End, End]:
        """Open a connection, and require that ``data`` arrives unchanged."""
        near = await self.dial(caller, callee, data)
        first, far = await self._accepted.get()
        assert first + await far.reader.readexactly(len(data) - len(first)) == data
        return near, far

    async def post(self, caller: str, callee: str, message: bytes) -> tuple[End, End]:
        return await self.send(caller, callee, post(message, IDS[caller], self.urls[caller]))

    async def stream(self, sender: str, receiver: str, kind: str = "message") -> tuple[End, End]:
        """The ends of the sender and of the receiver."""
        request = stream_request(kind, IDS[receiver], IDS[sender], self.urls[receiver])
        receiving, sending = await self.send(receiver, sender, request)
        await carry(sending, receiving, STREAM_OPENS)
        return sending, receiving

    def records(self, *kinds: str) -> list[dict[str, Any]]:
        """Those that are in the file now, without their times."""
        found = map(json.loads, self.path.read_text().splitlines())
        return [
            {name: value for name, value in each.items() if name != "t"}
            for each in found
            if each["e"] in kinds or not kinds
        ]


async def carry(source: End, target: End, data: bytes) -> None:
    """Require that ``data`` arrives unchanged."""
    source.writer.write(data)
    assert await target.reader.readexactly(len(data)) == data


async def is_closed(end: End) -> bool:
    try:
        return await end.reader.read() == b""
    except ConnectionError:
        return True
