"""Connections between servers: reconnecting, authentication, priorities, limits."""

import asyncio
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, closing
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from random import Random

import pytest
import trustme

from raft_ref import AppendEntries, Config, Entry, PersistentState, RequestVote
from raft_ref.cluster.io.acquaintances import Acquaintances
from raft_ref.cluster.io.handshake import MAX_HANDSHAKE, Accepting
from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.peer_listener import MAX_STRANGERS
from raft_ref.cluster.io.peer_sender import PeerSender
from raft_ref.cluster.io.secret import make_secret, read_secret
from raft_ref.cluster.io.settings import Address, Certificates, Settings, SettingsError
from raft_ref.cluster.io.tls import contexts, require_valid
from raft_ref.cluster.io.transport import Transport
from raft_ref.cluster.io.wire import decode_frame, read_frame, with_length
from raft_ref.cluster.server.frames import ForwardedReply, ForwardId, Frame, RaftFrame
from raft_ref.cluster.server.outbox import MAX_QUEUED
from raft_ref.cluster.server.replies import Count, Value
from raft_ref.cluster.server.server import Server
from raft_ref.cluster.server.timers import Timing
from raft_ref.types import NodeId
from tests.support.event_loops import run_in_idle_time

CHANCE = Random(1)  # noqa: S311


class Endpoint:
    """The transport of one server, and the frames that it has received."""

    def __init__(self, settings: Settings) -> None:
        self.received: list[tuple[NodeId, Frame]] = []
        self.metrics = new_metrics(settings.config)
        self.transport = Transport(
            settings,
            self.metrics,
            lambda source, frame: self.received.append((source, frame)),
            lambda: 0,
            CHANCE,
        )


def new_metrics(config: Config) -> ServerMetrics:
    return ServerMetrics(Server(config, PersistentState(), Timing(), CHANCE, 0))


def frame(number: int) -> Frame:
    return ForwardedReply(ForwardId(1, number), Count(number))


@asynccontextmanager
async def started(settings: Settings) -> AsyncIterator[Endpoint]:
    endpoint = Endpoint(settings)
    await endpoint.transport.start()
    try:
        yield endpoint
    finally:
        await endpoint.transport.stop()


async def until(is_so: Callable[[], object]) -> None:
    async with asyncio.timeout(60):
        while not is_so():
            await asyncio.sleep(0.01)


@pytest.fixture
def two(tmp_path: Path) -> tuple[Settings, Settings]:
    one, other = LocalCluster(tmp_path, 2).members.values()
    return one.settings, other.settings


def play(scene: Callable[[], Awaitable[None]]) -> None:
    async def main() -> None:
        await scene()

    run_in_idle_time(main())


def test_frames_wait_for_the_peer_and_arrive_in_order(
    two: tuple[Settings, Settings],
) -> None:
    async def scene() -> None:
        async with started(two[0]) as one:
            for number in range(100):
                one.transport.send(2, frame(number))
            async with started(two[1]) as other:
                await until(lambda: len(other.received) == 100)
                assert other.received == [(1, frame(number)) for number in range(100)]

    play(scene)


def test_a_broken_connection_is_opened_again(two: tuple[Settings, Settings]) -> None:
    async def scene() -> None:
        async with started(two[0]) as one:
            for number in range(3):
                async with started(two[1]) as other:
                    one.transport.send(2, frame(number))
                    await until(partial(bool, other.received))

    play(scene)


def test_a_server_that_starts_is_connected_at_once(
    two: tuple[Settings, Settings], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The pause between attempts to connect may be longer than an election timeout."""
    for name in ("FIRST_PAUSE", "MAX_PAUSE"):
        monkeypatch.setattr(f"raft_ref.cluster.io.peer_sender.{name}", 1000.0)

    async def scene() -> None:
        async with started(two[0]) as one:
            one.transport.send(2, frame(1))
            await asyncio.sleep(0.1)  # until the first attempt has failed
            async with started(two[1]) as other:
                await until(lambda: other.received)

    play(scene)


def test_dropped_frames_are_counted(two: tuple[Settings, Settings]) -> None:
    metrics = new_metrics(two[0].config)
    sender = PeerSender(
        Acquaintances(two[0].identity, two[0].servers), 2, b"", None, metrics, CHANCE
    )
    for number in range(10):
        sender.put(ForwardedReply(ForwardId(1, number), Value(bytes(MAX_QUEUED // 4))))
    assert metrics.dropped.value == 7


def test_a_bug_that_ends_a_task_is_logged(
    two: tuple[Settings, Settings], monkeypatch: pytest.MonkeyPatch
) -> None:
    def encode(_: Frame) -> bytes:
        raise ValueError("a bug")

    monkeypatch.setattr("raft_ref.cluster.io.wire.encode_frame", encode)
    logged: list[object] = []

    async def scene() -> None:
        asyncio.get_running_loop().set_exception_handler(lambda _, about: logged.append(about))
        async with started(two[0]) as one, started(two[1]):
            one.transport.send(2, frame(1))
            await until(lambda: logged)

    play(scene)
    assert "a bug" in str(logged)


def vote_of(settings: Settings) -> Frame:
    source, (destination, *_) = settings.config.id, settings.config.peers
    return RaftFrame(
        RequestVote(
            source=source, destination=destination, term=1, last_log_index=0, last_log_term=0
        )
    )


def test_a_raft_message_overtakes_unread_requests(
    two: tuple[Settings, Settings],
) -> None:
    answers: list[Frame] = [
        ForwardedReply(ForwardId(1, n), Value(bytes(60_000))) for n in range(500)
    ]
    vote = vote_of(two[0])
    may_read = asyncio.Event()
    received: list[Frame] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        accepting = Accepting(two[1].identity, secret_of(two[1]), lambda _: True)
        while accepting.source is None:
            answer = accepting.receive(await read_frame(reader))
            writer.write(with_length(answer))
        await may_read.wait()
        while len(received) <= len(answers):
            received.append(decode_frame(await read_frame(reader), two[1].config, 1, 0))
        writer.close()

    async def scene() -> None:
        async with started(two[0]) as one, await asyncio.start_server(serve, *two[1].servers[2]):
            for each in answers:
                one.transport.send(2, each)
            await asyncio.sleep(0.3)  # until the kernel accepts no more
            one.transport.send(2, vote)
            may_read.set()
            await until(lambda: len(received) == len(answers) + 1)

    play(scene)
    assert [each for each in received if each != vote] == answers
    assert received.index(vote) < len(answers) // 2


def secret_of(settings: Settings) -> bytes:
    assert settings.secret is not None
    return read_secret(settings.secret)


@pytest.mark.parametrize("has_tls", [False, True])
def test_a_large_frame_arrives(
    two: tuple[Settings, Settings], tmp_path: Path, has_tls: bool
) -> None:
    authority = trustme.CA()
    settings = list(two)
    if has_tls:
        settings = [certified(s, authority, f"server-{s.config.id}", tmp_path) for s in two]
    entries = tuple(Entry(1, chr(97 + n % 26) * 60_000) for n in range(100))
    large = RaftFrame(
        AppendEntries(
            source=1,
            destination=2,
            term=1,
            prev_log_index=0,
            prev_log_term=0,
            entries=entries,
            leader_commit=0,
        )
    )

    async def scene() -> None:
        async with started(settings[0]) as one, started(settings[1]) as other:
            for each in (frame(1), large, frame(2)):
                one.transport.send(2, each)
            await until(lambda: len(other.received) == 3)
            assert sorted(other.received, key=str) == [(1, frame(1)), (1, frame(2)), (1, large)]

    play(scene)


# --- secrets and clusters ------------------------------------------------------------------------


def with_other_secret(settings: Settings, directory: Path) -> Settings:
    make_secret(directory / "other")
    return replace(settings, secret=directory / "other")


STRANGERS: dict[str, tuple[Callable[[Settings, Path], Settings], set[tuple[str, str]]]] = {
    "another secret": (
        with_other_secret,
        {("handshake failed", "the peer has a different secret")},
    ),
    "no secret": (
        lambda settings, _: replace(settings, secret=None),
        {
            ("handshake failed", "the peer requires a secret, and this server has none"),
            ("handshake failed", "the peer has not proved that it knows the secret of the cluster"),
        },
    ),
    "another cluster": (
        lambda settings, _: replace(settings, cluster="another"),
        {
            ("peer refused", "server 1 belongs to cluster 'another', and server 2 to"),
            ("handshake failed", "server 1 belongs to cluster 'another', and server 2 to"),
            ("handshake failed", "and server 1 to 'another': correct cluster, directory"),
        },
    ),
    "another table of members": (
        lambda settings, _: replace(
            settings, servers={**settings.servers, 3: Address("127.0.0.1", 1)}
        ),
        {
            ("peer refused", "with the servers [1, 2, 3], and server 2 with [1, 2]"),
            ("handshake failed", "[servers] must be the same"),
        },
    ),
}
"""By kind of stranger: how it differs from S1, and the expected warnings in its log and that of
S2."""


@pytest.mark.parametrize("stranger", STRANGERS)
def test_servers_of_different_clusters_exchange_nothing(
    two: tuple[Settings, Settings], tmp_path: Path, caplog: pytest.LogCaptureFixture, stranger: str
) -> None:
    change, expected = STRANGERS[stranger]

    async def scene() -> None:
        async with started(change(two[0], tmp_path)) as one, started(two[1]) as other:
            one.transport.send(2, frame(1))
            other.transport.send(1, frame(2))
            await until(lambda: all(is_logged(caplog, each) for each in expected))
            assert (one.received, other.received) == ([], [])
            assert refusals(one) + refusals(other) > 0

    play(scene)


def is_logged(caplog: pytest.LogCaptureFixture, expected: tuple[str, str]) -> bool:
    event, problem = expected
    return any(event == each and problem in why for each, why in warnings(caplog))


def test_silent_strangers_do_not_keep_members_out(
    two: tuple[Settings, Settings], caplog: pytest.LogCaptureFixture
) -> None:
    async def scene() -> None:
        async with started(two[1]) as other:
            address = two[1].servers[2]
            strangers = [await asyncio.open_connection(*address) for _ in range(3 * MAX_STRANGERS)]
            async with started(two[0]) as one:
                one.transport.send(2, frame(1))
                await until(lambda: other.received)
            for _, writer in strangers:
                writer.close()

    play(scene)
    assert is_logged(caplog, ("too many connections", "they do not complete the handshake"))


@pytest.mark.parametrize("has_tls", [False, True])
def test_the_number_of_strangers_is_limited(
    two: tuple[Settings, Settings], tmp_path: Path, has_tls: bool
) -> None:
    """They all connect at the same moment, and never send anything."""
    settings = certified(two[1], trustme.CA(), "server-2", tmp_path) if has_tls else two[1]

    async def scene() -> None:
        async with started(settings):
            strangers = [socket.create_connection(settings.servers[2]) for _ in range(90)]
            await until(lambda: len(strangers) - sum(map(is_closed, strangers)) == MAX_STRANGERS)
            assert [is_closed(each) for each in strangers] == [
                number < len(strangers) - MAX_STRANGERS for number in range(len(strangers))
            ]
            for each in strangers:
                each.close()

    play(scene)


def is_closed(connection: socket.socket) -> bool:
    connection.setblocking(False)
    try:
        return connection.recv(1) == b""
    except ConnectionError:
        return True
    except BlockingIOError:
        return False


def test_a_connection_attempt_does_not_block_later_ones(
    two: tuple[Settings, Settings], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The peer accepts connections, but does not answer."""
    monkeypatch.setattr("raft_ref.cluster.io.peer_sender.CONNECT_TIMEOUT", 0.1)
    settings = certified(two[0], trustme.CA(), "server-1", tmp_path)
    attempts: list[asyncio.StreamWriter] = []

    async def scene() -> None:
        silent = await asyncio.start_server(
            lambda _, writer: attempts.append(writer), *two[1].servers[2]
        )
        with closing(silent):
            async with started(settings):
                await until(lambda: len(attempts) > 1)
        for writer in attempts:
            writer.close()

    play(scene)


def test_frames_are_short_before_the_handshake(
    two: tuple[Settings, Settings], caplog: pytest.LogCaptureFixture
) -> None:
    async def scene() -> None:
        async with started(two[1]):
            reader, writer = await asyncio.open_connection(*two[1].servers[2])
            writer.write((MAX_HANDSHAKE + 1).to_bytes(4, "big"))
            assert await reader.read() == b""
            writer.close()

    play(scene)
    assert is_logged(
        caplog, ("protocol violated", f"a frame of 4,097 bytes; the limit is {MAX_HANDSHAKE:,}")
    )


# --- certificates ----------------------------------------------------------------------------


PAST = datetime(2020, 1, 1, tzinfo=UTC)


def certified(
    settings: Settings,
    authority: trustme.CA,
    name: str,
    directory: Path,
    until: datetime | None = None,
) -> Settings:
    """Settings with a certificate in this name."""
    issued = authority.issue_cert(name, not_after=until)
    place = directory / f"{settings.config.id}-{name}-{until is None}"
    place.mkdir()
    certificates = Certificates(place / "certificate", place / "key", place / "authority")
    issued.cert_chain_pems[0].write_to_path(certificates.certificate)
    issued.private_key_pem.write_to_path(certificates.key)
    authority.cert_pem.write_to_path(certificates.authority)
    return replace(settings, certificates=certificates)


@pytest.mark.parametrize("has_secret", [True, False])
def test_servers_with_certificates_exchange_frames(
    two: tuple[Settings, Settings], tmp_path: Path, has_secret: bool
) -> None:
    authority = trustme.CA()
    settings = [certified(each, authority, f"server-{each.config.id}", tmp_path) for each in two]
    if not has_secret:
        settings = [replace(each, secret=None) for each in settings]

    async def scene() -> None:
        async with started(settings[0]) as one, started(settings[1]) as other:
            one.transport.send(2, frame(1))
            other.transport.send(1, frame(2))
            await until(lambda: one.received and other.received)
            assert (one.received, other.received) == ([(2, frame(2))], [(1, frame(1))])

    play(scene)


def warnings(caplog: pytest.LogCaptureFixture) -> set[tuple[str, str]]:
    """The events and problems of all warnings in the log."""
    return {
        (record.getMessage(), record.details["problem"])  # type: ignore[attr-defined] # by EventLog
        for record in caplog.records
        if record.levelname == "WARNING"
    }


INTRUDERS: dict[str, set[tuple[str, str]]] = {
    "another name": {
        ("protocol violated", "the certificate is not that of server 1"),
        ("certificate refused", "Hostname mismatch"),
    },
    "another authority": {
        ("peer refused", "unable to get local issuer certificate"),
        ("certificate refused", "unable to get local issuer certificate"),
    },
    "no certificate": {
        ("protocol violated", "the peer uses TLS, and this server has no certificates"),
        ("peer refused", "wrong version number"),
    },
    "no longer valid": {
        ("peer refused", "certificate has expired"),
        ("certificate refused", "certificate has expired"),
    },
}
"""By kind of intruder that claims to be S1: the expected warnings in its log and that of S2."""


@pytest.mark.parametrize("intruder", INTRUDERS)
def test_a_server_with_a_wrong_certificate_is_refused(
    two: tuple[Settings, Settings], tmp_path: Path, caplog: pytest.LogCaptureFixture, intruder: str
) -> None:
    authority = trustme.CA()
    other_settings = certified(two[1], authority, "server-2", tmp_path)
    settings = {
        "another name": lambda: certified(two[0], authority, "server-3", tmp_path),
        "another authority": lambda: replace_authority(
            certified(two[0], trustme.CA(), "server-1", tmp_path), authority
        ),
        "no certificate": lambda: two[0],
        "no longer valid": lambda: certified(two[0], authority, "server-1", tmp_path, PAST),
    }[intruder]()

    async def scene() -> None:
        async with started(settings) as one, started(other_settings) as other:
            one.transport.send(2, frame(1))
            other.transport.send(1, frame(2))
            for _ in range(150):
                await asyncio.sleep(0.4)
                if all(is_logged(caplog, each) for each in INTRUDERS[intruder]):
                    break
            assert other.received == []
            assert refusals(one) + refusals(other) > 0

    play(scene)
    for expected in INTRUDERS[intruder]:
        assert is_logged(caplog, expected), (expected, warnings(caplog))


def refusals(endpoint: Endpoint) -> float:
    counted = endpoint.metrics.untrusted, endpoint.metrics.malformed
    return sum(each.value for each in counted)


def test_a_refused_server_retries_slowly(
    two: tuple[Settings, Settings], tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("INFO")
    authority = trustme.CA()
    settings = certified(two[0], authority, "server-3", tmp_path)
    other_settings = certified(two[1], authority, "server-2", tmp_path)

    async def scene() -> None:
        async with started(settings), started(other_settings):
            await asyncio.sleep(2)

    play(scene)
    tries = [each for each in caplog.records if each.getMessage() == "protocol violated"]
    assert 0 < len(tries) < 10


def test_a_server_refuses_to_start_with_a_wrong_certificate(
    two: tuple[Settings, Settings], tmp_path: Path
) -> None:
    authority = trustme.CA()
    wrong = {
        "Hostname mismatch": certified(two[0], authority, "server-3", tmp_path),
        "expired": certified(two[0], authority, "server-1", tmp_path, PAST),
        "unable to get local issuer": replace_authority(
            certified(two[0], authority, "server-1", tmp_path), trustme.CA()
        ),
    }
    for problem, settings in wrong.items():
        with pytest.raises(SettingsError, match=f"other servers would refuse .*{problem}"):
            require_valid(certificates_of(settings), 1)
    require_valid(certificates_of(certified(two[1], authority, "server-2", tmp_path)), 2)


def certificates_of(settings: Settings) -> Certificates:
    assert settings.certificates is not None
    return settings.certificates


def replace_authority(settings: Settings, authority: trustme.CA) -> Settings:
    authority.cert_pem.write_to_path(certificates_of(settings).authority)
    return settings


def test_unusable_certificates_are_one_line(tmp_path: Path) -> None:
    nowhere = tmp_path / "nowhere"
    with pytest.raises(SettingsError, match="cannot use the certificates") as caught:
        contexts(Certificates(nowhere, nowhere, nowhere))
    assert len(str(caught.value).splitlines()) == 1
