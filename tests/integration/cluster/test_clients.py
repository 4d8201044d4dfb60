"""Connections of clients: their limits, and that none of them affects the others."""

import asyncio
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

import pytest

from raft_ref.cluster.io import client_connection, client_port
from raft_ref.cluster.io.client_connection import MAX_PIPELINED, MAX_UNSENT, OnReply
from raft_ref.cluster.io.client_port import ClientPort
from raft_ref.cluster.io.limits import LIMIT_HELP, ClientLimits, OutputLimit, client_limits
from raft_ref.cluster.io.loopback import HOST, free_ports
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.open_requests import OpenRequests
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.inbox import Inbox
from raft_ref.cluster.server.replies import Reply, Value
from raft_ref.types import Command
from tests.support.event_loops import run_in_idle_time

PING = b"*1\r\n$4\r\nPING\r\n"
PONG = b"+PONG\r\n"
GET = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"
VALUE = b"x" * 10_000
DEFAULT = ClientLimits()


class Store:
    """Replies to commands, at once or when the test does so."""

    def __init__(self) -> None:
        self.commands = 0
        self.waiting: list[OnReply] = []
        self.is_slow = False
        self.reply: Reply = Value(VALUE)

    def execute(self, _command: Command, on_reply: OnReply) -> None:
        self.commands += 1
        if self.is_slow:
            self.waiting.append(on_reply)
        else:
            asyncio.get_running_loop().call_soon(on_reply, self.reply)


class Caller:
    """A client that sends any bytes."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    async def call(self, content: bytes, reply: bytes) -> None:
        self.writer.write(content)
        assert await self.reader.readexactly(len(reply)) == reply

    async def rest(self) -> bytes:
        """All input until the connection is closed."""
        try:
            return await self.reader.read()
        except ConnectionError:
            return b""


class Service:
    """A port, its store, and connections to it."""

    def __init__(self, limits: ClientLimits) -> None:
        self.store = Store()
        self.port = ClientPort(self.store.execute, dict, limits)
        self.address = Address(HOST, *free_ports(1))
        self._callers: list[Caller] = []

    async def connect(self, buffer: int | None = None) -> Caller:
        connected = socket.socket()
        if buffer is not None:
            connected.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer)
        connected.setblocking(False)
        await asyncio.get_running_loop().sock_connect(connected, self.address)
        limit = buffer if buffer is not None else 2**16
        caller = Caller(*await asyncio.open_connection(sock=connected, limit=limit))
        self._callers.append(caller)
        return caller

    @property
    def connected(self) -> object:
        return self.port.counts()["connected_clients"]

    def close(self) -> None:
        for caller in self._callers:
            caller.writer.close()
        self.port.stop()


@asynccontextmanager
async def served(limits: ClientLimits) -> AsyncIterator[Service]:
    service = Service(limits)
    await service.port.start(service.address)
    try:
        yield service
    finally:
        service.close()
        await asyncio.sleep(0.05)


def play(scene: Callable[[Service], Awaitable[None]], limits: ClientLimits = DEFAULT) -> None:
    async def main() -> None:
        async with served(limits) as service, asyncio.timeout(60):
            await scene(service)

    run_in_idle_time(main())


async def until(is_so: Callable[[], object]) -> None:
    while not is_so():
        await asyncio.sleep(0.01)


@pytest.fixture(autouse=True)
def _short_intervals(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client_port, "CHECK_INTERVAL", 0.02)
    monkeypatch.setattr(client_connection, "LINGER_TIME", 0.1)


def logged(caplog: pytest.LogCaptureFixture, event: str) -> list[str]:
    return [
        record.details["problem"]  # type: ignore[attr-defined] # by EventLog
        for record in caplog.records
        if record.getMessage() == event
    ]


def test_replies_are_in_the_order_of_the_commands() -> None:
    async def scene(service: Service) -> None:
        service.store.is_slow = True
        caller = await service.connect()
        caller.writer.write(GET + PING + GET)
        await until(lambda: len(service.store.waiting) == 2)
        service.store.waiting[1](Value(b"2"))
        await asyncio.sleep(0.05)
        service.store.waiting[0](Value(b"1"))
        await caller.call(b"", b"$1\r\n1\r\n" + PONG + b"$1\r\n2\r\n")

    play(scene)


def test_a_client_that_closes_its_sending_side_gets_all_replies() -> None:
    async def scene(service: Service) -> None:
        service.store.is_slow = True
        caller = await service.connect()
        caller.writer.write(PING * 500 + GET)
        caller.writer.write_eof()
        await until(lambda: service.store.waiting)
        service.store.waiting[0](Value(b"1"))
        assert await caller.rest() == PONG * 500 + b"$1\r\n1\r\n"
        await until(lambda: service.connected == 0)

    play(scene)


@pytest.mark.parametrize(
    ("invalid", "last"),
    [
        (b"*1000000000\r\n", b"-ERR Protocol error: invalid multibulk length\r\n"),
        (b">300000000\r\n", b"-ERR Protocol error: expected '*', got '>'\r\n"),
        (b"*1\r\n$4\r\nQUIT\r\n", b"+OK\r\n"),
    ],
)
def test_the_last_reply_arrives_despite_further_input(invalid: bytes, last: bytes) -> None:
    async def scene(service: Service) -> None:
        caller = await service.connect()
        caller.writer.write(PING + invalid + b"x" * 1_000_000)
        assert await caller.rest() == PONG + last
        await until(lambda: service.connected == 0)

    play(scene)


def test_a_client_that_does_not_read_delays_no_other() -> None:
    async def scene(service: Service) -> None:
        greedy, other = await service.connect(buffer=4096), await service.connect()
        sending = asyncio.create_task(send(greedy, GET * 50_000))
        await until(lambda: service.store.commands >= MAX_PIPELINED // 10)
        for _ in range(20):
            await other.call(PING, PONG)
        assert service.store.commands < MAX_PIPELINED + MAX_UNSENT // len(VALUE) + 1000
        sending.cancel()

    play(scene)


async def send(caller: Caller, content: bytes) -> None:
    caller.writer.write(content)
    await caller.writer.drain()


def test_a_slow_reader_gets_all_replies() -> None:
    async def scene(service: Service) -> None:
        caller = await service.connect(buffer=4096)
        sending = asyncio.create_task(send(caller, GET * 3000))
        await asyncio.sleep(0.2)
        answer = b"$%d\r\n%s\r\n" % (len(VALUE), VALUE)
        for _ in range(3000):
            assert await caller.reader.readexactly(len(answer)) == answer
        await sending

    play(scene)


@pytest.mark.parametrize(
    "limit",
    [OutputLimit(hard=500_000, soft=0, seconds=0), OutputLimit(hard=0, soft=200_000, seconds=0)],
    ids=["hard", "soft"],
)
def test_a_client_with_too_many_unread_replies_is_dropped(
    limit: OutputLimit, caplog: pytest.LogCaptureFixture
) -> None:
    async def scene(service: Service) -> None:
        caller, other = await service.connect(buffer=4096), await service.connect()
        caller.writer.write(GET * 5000)
        await until(lambda: service.connected == 1)
        await other.call(PING, PONG)

    play(scene, ClientLimits(client_output_buffer_limit=limit))
    assert logged(caplog, "client dropped") == ["it exceeds client-output-buffer-limit"]


def test_the_client_with_most_memory_is_dropped(caplog: pytest.LogCaptureFixture) -> None:
    async def scene(service: Service) -> None:
        small, large, other = [await service.connect() for _ in range(3)]
        small.writer.write(b"*2\r\n$3\r\nGET\r\n$90000\r\n" + b"x" * 40_000)
        large.writer.write(b"*2\r\n$3\r\nGET\r\n$90000\r\n" + b"x" * 80_000)
        assert await large.rest() == b""
        await small.call(b"x" * 50_000 + b"\r\n", b"-ERR a command is at most")
        await other.call(PING, PONG)

    play(scene, ClientLimits(maxmemory_clients=100_000))
    assert logged(caplog, "client dropped") == ["it exceeds maxmemory-clients"]


def test_a_client_above_maxclients_gets_an_error(caplog: pytest.LogCaptureFixture) -> None:
    async def scene(service: Service) -> None:
        served = [await service.connect() for _ in range(2)]
        for caller in served:
            await caller.call(PING, PONG)
        more = await service.connect()
        more.writer.write(PING)
        assert await more.rest() == b"-ERR max number of clients reached\r\n"
        for caller in served:
            await caller.call(PING, PONG)
        assert service.port.counts()["rejected_connections"] == 1
        served[0].writer.close()
        await until(lambda: service.connected == 1)
        await (await service.connect()).call(PING, PONG)

    play(scene, ClientLimits(maxclients=2))
    assert logged(caplog, "client refused") == ["max number of clients reached"]


def test_many_connections_above_maxclients_do_not_harm_others() -> None:
    async def scene(service: Service) -> None:
        served = await service.connect()
        await served.call(PING, PONG)
        for _ in range(200):
            await service.connect()
        await served.call(PING, PONG)
        await until(lambda: service.connected == 1)

    play(scene, ClientLimits(maxclients=1))


def test_only_idle_clients_time_out(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def scene(service: Service) -> None:
        service.store.is_slow = True
        idle, waiting = await service.connect(), await service.connect()
        waiting.writer.write(GET)
        assert await idle.rest() == b""
        await asyncio.sleep(0.3)
        service.store.waiting[0](Value(b"1"))
        await waiting.call(b"", b"$1\r\n1\r\n")

    play(scene, ClientLimits(timeout=1))
    assert logged(caplog, "client dropped") == ["it exceeds timeout"]


def test_a_client_that_is_disconnected_need_not_read(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client_connection, "CLOSE_TIMEOUT", 0.3)

    async def scene(service: Service) -> None:
        service.store.reply = Value(b"x" * 10_000_000)
        caller = await service.connect(buffer=4096)
        caller.writer.write(GET + b"?")
        await until(lambda: service.port._connections)
        await until(lambda: not service.port._connections)

    play(scene)


def test_tcp_keepalive_is_set() -> None:
    async def scene(service: Service) -> None:
        await (await service.connect()).call(PING, PONG)
        (connection,) = service.port._connections
        assert connection._transport is not None
        connected = connection._transport.get_extra_info("socket")
        assert connected.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE) == 1
        assert connected.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL) == 20

    play(scene, ClientLimits(tcp_keepalive=60))


# --- the limits ----------------------------------------------------------------------------------


def test_limits_have_the_syntax_of_redis() -> None:
    given: dict[str, int | str] = {
        "maxclients": 5,
        "timeout": "7",
        "tcp-keepalive": "0",
        "proto-max-bulk-len": "1mb",
        "client-query-buffer-limit": "300k",
        "client-output-buffer-limit": "normal 2GB 1kb 9",
        "maxmemory-clients": "0",
    }
    assert list(given) == list(LIMIT_HELP)
    assert client_limits(given) == ClientLimits(
        maxclients=5,
        timeout=7,
        tcp_keepalive=0,
        proto_max_bulk_len=2**20,
        client_query_buffer_limit=300_000,
        client_output_buffer_limit=OutputLimit(2 * 2**30, 2**10, 9),
        maxmemory_clients=0,
    )
    assert client_limits({}) == ClientLimits()


@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [
        ("maxclient", 1, "there is no limit maxclient; the limits are maxclients, "),
        ("maxclients", 0, "maxclients must be at least 1, not 0"),
        ("maxclients", "-1", "maxclients must be a number, such as 10000 or 64mb, not '-1'"),
        ("timeout", "1 s", "timeout must be a number"),
        ("proto-max-bulk-len", "1kb", "must be at least 131072, not 1024"),
        ("client-output-buffer-limit", "1mb", "must be 'normal HARD SOFT SECONDS', not '1mb'"),
        ("client-output-buffer-limit", "replica 1 1 1", "must be 'normal HARD SOFT SECONDS'"),
        ("maxmemory-clients", "٣", "must be a number"),
    ],
)
def test_invalid_limits_are_refused(name: str, value: int | str, problem: str) -> None:
    with pytest.raises(ValueError, match=problem):
        client_limits({name: value})


def test_the_longest_command_is_accepted() -> None:
    async def scene(service: Service) -> None:
        caller = await service.connect()
        service.store.reply = Value(b"")
        words = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$60000\r\n" + b"x" * 60_000 + b"\r\n"
        await caller.call(words, b"$0\r\n\r\n")
        too_long = words.replace(b"60000", b"70000").replace(b"\r\nx", b"\r\n" + b"x" * 10_001)
        await caller.call(too_long, b"-ERR a command is at most 65536 bytes long, as JSON\r\n")

    play(scene)


def test_a_read_and_a_write_of_one_connection_do_not_overtake_each_other() -> None:
    async def scene(service: Service) -> None:
        store, reads = service.store, []
        store.is_slow = True
        service.port.read = lambda _key, on_reply: reads.append(on_reply)
        caller = await service.connect()
        caller.writer.write(GET + GET + b"SET k v\r\n" + GET)
        await until(lambda: len(reads) == 2)
        for on_reply in reads:
            await asyncio.sleep(0.02)
            assert store.commands == 0
            on_reply(Value(None))
        await until(lambda: store.commands == 2)
        assert len(reads) == 2, "the last read follows the write through the log"

    play(scene)


def test_requests_are_answered_in_time_while_the_disk_is_stalled(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("raft_ref.cluster.io.open_requests.GRACE", 0.01)
    replies, is_stalled = [], [True]

    async def scene(_service: Service) -> None:
        requests = OpenRequests(Inbox(), lambda: None, ServerMetrics(None))
        watching = asyncio.create_task(requests.watch(0.01, lambda: is_stalled[0]))
        requests.execute("write", replies.append)
        requests.read((b"GET", b"key"), replies.append)
        await until(lambda: len(replies) == 2)
        requests.execute("later", replies.append)
        is_stalled[0] = False
        await until(lambda: requests.refusal is None)
        requests.reply(1, Value(None))
        watching.cancel()

    play(scene)
    assert [each.code for each in replies] == ["UNKNOWN", "TRYAGAIN", "TRYAGAIN"]
