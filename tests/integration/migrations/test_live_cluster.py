"""Live servers continue the clusters of all releases, and answer as those did."""

import gzip
import json
import re
import signal
import socket
import subprocess
import sys
import tempfile
from contextlib import closing
from pathlib import Path

import pytest

from raft_ref.cluster.io.local_cluster import LocalCluster, wait_for
from raft_ref.cluster.io.loopback import HOST, free_ports
from raft_ref.cluster.io.secret import make_secret
from raft_ref.cluster.io.sqlite import SqliteStorage
from tests.migrations.record_cluster import new_cluster, replies_to, routes, scrape
from tests.migrations.stored_clusters import (
    COMMITS,
    FORMAT_1,
    MIGRATED,
    RELEASES,
    content_of,
    dump,
    identity_of,
    unpack,
)
from tests.support.live_servers import managed_servers
from tests.support.untested import UNTESTED

ADDRESS = re.compile(r"127\.0\.0\.1:\d+")


@pytest.fixture(autouse=True)
def _managed_servers():
    with managed_servers():
        yield


def with_free_ports(directory):
    texts = {path: path.read_text() for path in directory.glob("*/settings.toml")}
    old = set(ADDRESS.findall("".join(texts.values())))
    ports = dict(zip(old, free_ports(len(old)), strict=True))
    for path, text in texts.items():
        path.write_text(ADDRESS.sub(lambda found: f"{HOST}:{ports[found[0]]}", text))
    return LocalCluster(directory, len(texts))


def logged(member):
    lines = member.path.with_name("log.ndjson").read_text().split("\n")[:-1]
    return [json.loads(line) for line in lines]


def answers(member, requests):
    """None until the server listens and has a leader. The requests may be repeated."""
    if member.info() is None:
        return None
    replies = replies_to(member.settings.client, requests)
    return None if {"-TRYAGAIN", "-UNKNOWN"} & set(replies) else replies


@pytest.mark.parametrize("commit", COMMITS)
def test_a_stored_cluster_continues_with_its_keys_sessions_and_traces(tmp_path, commit):
    expected = unpack(commit, tmp_path)
    store = expected["databases"][f"run/server-{expected['leader']}"]["store"]
    requests = [[word.encode() for word in expected["call"]]]
    requests += [[b"GET", key.encode("latin-1")] for key in store]
    wanted = [":1\r\n", *(f"${len(value)}\r\n{value}\r\n" for value in store.values())]
    make_secret(tmp_path / "run/secret")
    cluster = with_free_ports(tmp_path / "run")
    traces = {path: path.read_bytes() for path in cluster.traces}
    with cluster:
        cluster.wait_for_leader()
        for member in cluster.members.values():
            assert wait_for(lambda member=member: answers(member, requests), "replies") == wanted
    for member in cluster.members.values():
        events = [line["event"] for line in logged(member)]
        assert events.count("database migrated") == (commit in MIGRATED)
        assert events.count("settings should be changed") == (commit == FORMAT_1)
    for path, before in traces.items():
        assert path.read_bytes().startswith(before)
        assert path.stat().st_size > len(before)
    judged = run("-m", "model_check", "trace", UNTESTED, *traces)
    assert judged.returncode == 0, judged.stdout + judged.stderr


def test_directories_that_were_waiting_for_an_upgrade_get_all_features(tmp_path):
    """0.3.0 to 0.8.0 recorded ``is_upgraded = False`` while a member still ran 0.1.0."""
    expected = unpack("2b9d725", tmp_path)
    store = expected["databases"][f"run/server-{expected['leader']}"]["store"]
    make_secret(tmp_path / "run/secret")
    cluster = with_free_ports(tmp_path / "run")
    for member in cluster.members.values():
        settings = member.settings
        with closing(SqliteStorage(settings.database_path, settings.identity)) as storage:
            storage.update_record(is_upgraded=False)
    requests = [[b"GET", key.encode("latin-1")] for key in store] + [[b"SADD", b"set", b"a"]]
    with cluster:
        leader = cluster.wait_for_leader()
        *values, added = wait_for(lambda: answers(leader, requests), "replies")
        removed = next(each for each in cluster.members.values() if each is not leader)
        assert cluster.admin().remove(removed.number) == f"S{removed.number} is removed"
    assert values == [f"${len(value)}\r\n{value}\r\n" for value in store.values()]
    assert added in (":1\r\n", ":0\r\n")  # the request may have been repeated


def test_cluster_run_starts_a_directory_of_d06e224_and_warns(tmp_path):
    unpack(FORMAT_1, tmp_path)
    cluster = with_free_ports(tmp_path / "run")
    ended = run("-m", "model_check", "cluster", "run", "--dir", cluster.directory, "--budget", "1s")
    assert ended.returncode == 0, ended.stderr
    assert ended.stderr.count('add the line secret = "secret"') == 1


def run(*arguments):
    command = [sys.executable, *map(str, arguments)]
    root = RELEASES.parents[2]
    return subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)  # noqa: S603


def test_all_routes_answer_as_in_each_release(tmp_path):
    (port,) = free_ports(1)
    with new_cluster(tmp_path / "new", 1, f'metrics = "{HOST}:{port}"\n') as cluster:
        settings = cluster.wait_for_leader().settings
        found = routes(settings)
        _, selected = scrape(settings.metrics, "/?name[]=raft_term&name%5B%5D=raft_is_leader")
        accepted = {
            "Accept": "application/openmetrics-text; version=1.0.0",
            "Accept-Encoding": "gzip",
        }
        headers, compressed = scrape(settings.metrics, headers=accepted.items())
    for commit in COMMITS:
        expected = unpack(commit, tmp_path / commit)
        assert found["replies"] == expected["replies"]
        assert set(found["info"]) >= set(expected["info"]) - {"upgraded"}
        assert set(found["metrics"]) >= set(expected["metrics"])
    assert set(re.findall(rb"^raft_\w+", selected, re.MULTILINE)) == {
        b"raft_term",
        b"raft_is_leader",
    }
    assert headers["Content-Type"].startswith("application/openmetrics-text")
    assert gzip.decompress(compressed).endswith(b"# EOF\n")


def test_a_peer_that_closes_after_the_hello_as_d06e224_does_is_logged_with_the_remedy(tmp_path):
    cluster = LocalCluster(tmp_path, 2)
    member = cluster.members[1]
    with socket.create_server(member.settings.servers[2]) as peer:
        peer.settimeout(60)
        member.start()
        try:
            with peer.accept()[0] as connection:
                connection.recv(4096)
            failed = wait_for(
                lambda: [each for each in logged(member) if each["event"] == "handshake failed"],
                "the warning",
            )
            with pytest.raises(TimeoutError, match=r"0\.01 s"):
                cluster.wait_for_leader(within=0.01)
        finally:
            member.stop()
    assert "stop all, upgrade" in failed[0]["problem"]


# --- migrations that are interrupted -------------------------------------------------------------

OPEN = """
import os, resource, signal, sqlite3, sys
from pathlib import Path
from raft_ref.cluster.io.sqlite import SqliteStorage, StorageError
from tests.migrations.stored_clusters import connect_with, identity_of

def kill_at(beginning):
    def kill(statement):
        if (statement or "").startswith(beginning):
            os.kill(os.getpid(), signal.SIGKILL)
    sqlite3.connect = connect_with(kill)

{prepare}
try:
    SqliteStorage(Path(sys.argv[1]), identity_of("sessions"))._database.execute("SELECT 1")
except StorageError as error:
    sys.exit(str(error))
"""


@pytest.fixture
def directory():
    """Not below `tmp_path`, which other users cannot reach."""
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o755)
        yield Path(name)


@pytest.mark.parametrize("statement", ["CREATE TABLE", "SELECT 1"])
def test_sigkill_within_and_after_a_migration_loses_nothing(directory, statement):
    content = unpack(FORMAT_1, directory)["databases"]["sessions"]
    path = directory / "sessions/raft.db"
    before = dump(path)
    ended = run("-c", OPEN.format(prepare=f"kill_at({statement!r})"), path)
    assert ended.returncode == -signal.SIGKILL
    assert (dump(path) == before) == (statement == "CREATE TABLE")
    assert content_of(path, identity_of("sessions")) == content


@pytest.mark.parametrize(
    ("mode", "prepare"),
    [
        (0o755, "resource.setrlimit(resource.RLIMIT_FSIZE, (5000, 5000))"),
        (0o555, "os.getuid() or os.setuid(65534)"),  # root may write anywhere
    ],
    ids=["no room", "read-only"],
)
def test_a_database_that_cannot_be_written_stays_as_it_is(directory, mode, prepare):
    content = unpack(FORMAT_1, directory)["databases"]["sessions"]
    path = directory / "sessions/raft.db"
    before = path.read_bytes()
    path.parent.chmod(mode)
    ended = run("-c", OPEN.format(prepare=prepare), path)
    path.parent.chmod(0o755)
    assert re.fullmatch(rf"cannot \w+ {path}: .*; check that the disk has room, .*\n", ended.stderr)
    assert path.read_bytes() == before
    assert content_of(path, identity_of("sessions")) == content
