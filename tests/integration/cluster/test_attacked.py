"""Attacks on a live cluster, by strangers and by a member, and dangerous mistakes."""

import asyncio
import json
import resource
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import psutil
import pytest

from raft_ref.cluster.io.client import ClientError
from raft_ref.cluster.io.handshake import Connecting, Introduction, Stage
from raft_ref.cluster.io.local_cluster import LocalCluster, Member, wait_for
from raft_ref.cluster.io.local_settings import LOG
from raft_ref.cluster.io.rows import ServerRun
from raft_ref.cluster.io.secret import read_secret
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.io.wire import LENGTH_SIZE, MAX_FRAME, encode_frame, with_length
from raft_ref.cluster.server.frames import Forward, ForwardId, Frame, RaftFrame
from raft_ref.cluster.server.storage import Change
from raft_ref.messages import AppendEntries, AppendEntriesReply, RequestVote
from raft_ref.types import Term
from tests.support.cluster_attack import Scale, attacked

SCALE = Scale(
    streams=600,
    frames=500,
    connections=60,
    slow_readers=3,
    at_once=20,
    processes=1,
)


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[LocalCluster]:
    with running(LocalCluster(tmp_path, 3)) as started:
        yield started


@contextmanager
def running(cluster: LocalCluster) -> Iterator[LocalCluster]:
    cluster.start()
    try:
        cluster.wait_for_leader()
        yield cluster
    finally:
        cluster.stop()


def _log(member: Member) -> Path:
    return member.path.parent / LOG


def lines_of(member: Member) -> list[dict[str, object]]:
    return [json.loads(line) for line in _log(member).read_text().splitlines()]


def problems_of(member: Member) -> str:
    return " ".join(str(line.get("problem", "")) for line in lines_of(member))


def test_attackers_without_the_secret_do_no_harm(cluster: LocalCluster) -> None:
    outcome = asyncio.run(attacked(cluster, SCALE))
    assert outcome.problems(SCALE) == []
    assert outcome.streams == SCALE.streams


@pytest.mark.parametrize("content", [b"*1000000000\r\n", b">300000000\r\n"])
def test_an_announced_length_takes_no_memory(cluster: LocalCluster, content: bytes) -> None:
    for member in cluster.members.values():
        with socket.create_connection(member.settings.client, 60) as connection:
            connection.sendall(content)
            assert connection.recv(100).startswith(b"-ERR Protocol error: ")
        with member.connect() as client:
            assert client.call("PING") in ("PONG", b"PONG")
        assert psutil.Process(member.pid).memory_info().rss < 200 * 2**20


# --- a member that misbehaves --------------------------------------------------------------------


def taken_over(member: Member) -> Introduction:
    """Kill a server, which would replace the connection, and begin a run in its place."""
    member.kill()
    with closing(SqliteStorage(member.settings.database_path, member.settings.identity)) as storage:
        run = ServerRun(storage.record.directory, storage.record.epoch + 1, 0)
        storage.begin_run(run)
    return Introduction(run, Stage.ESTABLISHED, "")


def as_server(member: Member, source: int, said: Introduction, content: bytes) -> None:
    """Connect to a server as another member, and send this. The server must close the
    connection."""
    settings, own = member.settings, member.number
    assert settings.secret is not None
    identity = type(settings.identity)(source, settings.cluster, settings.identity.members)
    connecting = Connecting(
        identity, own, read_secret(settings.secret), said, has_had=lambda _: True
    )
    with socket.create_connection(settings.servers[own], 60) as connection:
        answer: bytes | None = connecting.hello
        while answer is not None:
            connection.sendall(with_length(answer))
            answer = connecting.receive(_frame(connection))
        connection.sendall(content)
        assert connection.recv(1) == b"", "the connection is closed"


def _frame(connection: socket.socket) -> bytes:
    length = int.from_bytes(connection.recv(LENGTH_SIZE, socket.MSG_WAITALL), "big")
    return connection.recv(length, socket.MSG_WAITALL)


def vote(member: Member, source: int, term: Term) -> Frame:
    return RaftFrame(
        RequestVote(
            source=source,
            destination=member.number,
            term=term,
            last_log_index=0,
            last_log_term=0,
        )
    )


def test_forged_frames_of_a_member_are_refused(cluster: LocalCluster) -> None:
    leader = cluster.wait_for_leader()
    other = next(number for number in cluster.members if number != leader.number)
    said = taken_over(cluster.members[other])
    term = int((leader.info() or {})["term"])
    forged: list[Frame] = [
        *(vote(leader, other, term) for term in (2**53 - 1, 2**52, 2**40)),
        *(
            Forward(ForwardId(1, number), term, text)
            for number, text in enumerate(("[]", "", '["GET","k"],["GET","k"]', '["FLUSHALL"]'), 1)
        ),
        RaftFrame(
            AppendEntriesReply(
                source=other, destination=leader.number, term=term, success=True, match_index=2**53
            )
        ),
    ]
    for frame in forged:
        as_server(leader, other, said, encode_frame(frame))
    with leader.connect() as client:
        assert client.call("SET", "k", "v") in ("OK", b"OK")
    assert int((leader.info() or {})["term"]) < 2**32
    for problem in ("is impossible", "empty command", "not a command", "Expected `int` <= "):
        assert problem in problems_of(leader)
    cluster.members[other].start()
    leader.kill()
    wait_for(lambda: (found := cluster.leader()) and found is not leader, "another leader")


def test_a_frame_of_millions_of_entries_takes_little_memory(
    cluster: LocalCluster,
) -> None:
    leader = cluster.wait_for_leader()
    other = next(number for number in cluster.members if number != leader.number)
    said = taken_over(cluster.members[other])
    count = (MAX_FRAME - 100) // 3
    empty = encode_frame(
        RaftFrame(
            AppendEntries(
                source=other,
                destination=leader.number,
                term=1,
                prev_log_index=0,
                prev_log_term=0,
                entries=(),
                leader_commit=0,
            )
        )
    )[LENGTH_SIZE:]
    beginning, no_entries, end = empty[:-3], empty[-3:-2], empty[-2:]
    assert no_entries == b"\x90"
    entries = b"\xdd" + count.to_bytes(4, "big") + b"\x92\x01\xa0" * count
    as_server(leader, other, said, with_length(beginning + entries + end))
    assert "Expected `array` of length <= " in problems_of(leader)
    assert psutil.Process(leader.pid).memory_info().rss < 300 * 2**20


# --- data of another cluster, or from before -----------------------------------------------------


def fatal_problem(member: Member) -> str:
    """The reason why a server cannot start."""
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-m", "raft_ref.cluster", str(member.path)],
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
    )
    assert done.returncode == 2
    return str(json.loads(done.stderr.splitlines()[-1])["problem"])


def test_a_server_refuses_the_data_of_another_cluster(tmp_path: Path) -> None:
    one, other = (LocalCluster(tmp_path / name, 1).members[1] for name in ("one", "other"))
    one.start()
    wait_for(one.info, "the server")
    one.stop()
    shutil.copy(one.settings.database_path, other.settings.database_path)
    assert f"to cluster '{one.settings.cluster}', and the settings are for" in fatal_problem(other)


def test_a_server_refuses_data_with_other_members(tmp_path: Path) -> None:
    member = LocalCluster(tmp_path, 1).members[1]
    member.start()
    wait_for(member.info, "the server")
    member.stop()
    member.path.write_text(f'{member.path.read_text()}2 = "127.0.0.1:1"\n')
    assert (
        "a cluster of servers [1], and the settings are for one of servers [1, 2]"
        in fatal_problem(member)
    )


def test_a_server_refuses_data_with_an_impossible_term(tmp_path: Path) -> None:
    member = LocalCluster(tmp_path, 1).members[1]
    storage = SqliteStorage(member.settings.database_path, member.settings.identity)
    storage.save_now(Change(2**53 - 1, None, 1), b"")
    storage.close()
    assert "which elections cannot reach" in fatal_problem(member)


# --- limits --------------------------------------------------------------------------------------


def test_limits_can_be_set_on_the_command_line(tmp_path: Path) -> None:
    cluster = LocalCluster(tmp_path, 1, options={"maxclients": "2"})
    member = cluster.members[1]
    with running(cluster), member.connect() as one:
        assert one.info()["maxclients"] == "2"
        wait_for(lambda: one.info()["connected_clients"] == "1", "earlier clients to be closed")
        with (
            member.connect(),
            member.connect() as third,
            pytest.raises(ClientError, match="max number of clients reached"),
        ):
            third.call("PING")


def test_a_server_survives_a_lack_of_file_descriptors(tmp_path: Path) -> None:
    cluster = LocalCluster(tmp_path, 1)
    member = cluster.members[1]
    with running(cluster), member.connect() as client:
        assert member.pid is not None
        client.call("PING")  # it must be accepted while there are descriptors
        few = psutil.Process(member.pid).num_fds() + 5
        resource.prlimit(member.pid, resource.RLIMIT_NOFILE, (few, few))
        with connections(member.settings.servers[1], 30), connections(member.settings.client, 30):
            wait_for(lambda: "cannot accept" in _log(member).read_text(), "no descriptors")
            assert client.call("SET", "k", "v") in ("OK", b"OK")
        wait_for(member.info, "a new connection")
    assert member.wait() == 0
    events = [line["event"] for line in lines_of(member)]
    assert 0 < events.count("cannot accept connections") < 100
    assert not any("_start_serving" in each for each in events)


@contextmanager
def connections(address: Address, count: int) -> Iterator[None]:
    """Silent connections."""
    with ExitStack() as stack:
        for _ in range(count):
            stack.enter_context(socket.create_connection(address, 60))
        yield


@pytest.mark.parametrize(
    ("limit", "event"), [(30, "at least 401 are required"), (420, "fewer clients")]
)
def test_the_number_of_clients_fits_the_limit_on_file_descriptors(
    tmp_path: Path, limit: int, event: str
) -> None:
    (member,) = LocalCluster(tmp_path, 1).members.values()
    program = f"ulimit -n {limit}; exec {sys.executable} -m raft_ref.cluster {member.path}"
    with subprocess.Popen(["bash", "-c", program], stderr=subprocess.PIPE, text=True) as server:  # noqa: S603, S607
        wait_for(lambda: member.info() or server.poll(), "the server, or its end")
        server.terminate()
        assert server.stderr is not None
        lines = [json.loads(line) for line in server.stderr]
    assert event in lines[0].get("problem", "") + lines[0]["event"]
    assert server.returncode == (2 if limit == 30 else 0)
