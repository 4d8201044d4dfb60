"""A cluster of an earlier release is upgraded one server at a time, while it serves.

The release is taken from the history of this repository.
"""

import io
import subprocess
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial

import pytest

from model_check.cli.main import run
from raft_ref.cluster.io.admin import AdminError
from raft_ref.cluster.io.client import ClientError
from raft_ref.cluster.io.local_cluster import LocalCluster, wait_for
from raft_ref.cluster.io.session import SessionClient
from tests.support.paths import ROOT
from tests.support.untested import UNTESTED

pytestmark = pytest.mark.slow("cluster")


@pytest.fixture(scope="module")
def release(request, tmp_path_factory):
    """Starts a server of a release, by default 2b9d725, as `Member.launch`."""
    command = ["git", "archive", getattr(request, "param", "2b9d725"), "raft_ref"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)  # noqa: S603
    if done.returncode:
        pytest.skip("this clone lacks the history")
    directory = tmp_path_factory.mktemp("release")
    with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        archive.extractall(directory, filter="data")
    # That release elects no leader on a Python that lacks this name, as conda-forge's does.
    (directory / "sitecustomize.py").write_text(
        "import socket\nvars(socket).setdefault('TCP_NOTSENT_LOWAT', 25)\n"
    )

    def launch(command, env, **options):
        env = env | {"PYTHONPATH": str(directory)}
        return subprocess.Popen(command, cwd=directory, env=env, **options)  # noqa: S603

    return launch


@contextmanager
def counting(cluster):
    """A client counts meanwhile, and must get each number once. Gives a wait for its progress."""
    is_over, counts = threading.Event(), []

    def count():
        with SessionClient(cluster.addresses) as client:
            while not is_over.wait(0.02):
                counts.append(client.incr("n"))
                assert client.get("n") == b"%d" % len(counts)

    def progress():
        goal = len(counts) + 10
        wait_for(lambda: len(counts) >= goal or counted.done(), "the client")

    with ThreadPoolExecutor(1) as pool:
        counted = pool.submit(count)
        try:
            progress()
            yield progress
        finally:
            is_over.set()
        counted.result()
    assert counts == list(range(1, len(counts) + 1))


def upgrade(member):
    member.stop()
    member.launch = subprocess.Popen
    member.path.write_text(member.path.read_text() + "\n[snapshots]\nentries = 5\n")
    member.start()
    wait_for(lambda: (member.info() or {}).get("leader", "none") != "none", "its leader")


def has(member, name, value):
    return (member.info() or {}).get(name) == value


def status(cluster, capsys):
    wait_for(lambda: run(["cluster", "status", "--dir", str(cluster.directory)]) == 0, "a leader")
    return capsys.readouterr().out


def old_cluster(directory, release, old=(1, 2, 3)):
    cluster = LocalCluster(directory, 3)
    for number in old:
        cluster.members[number].launch = release
    return cluster


@pytest.mark.parametrize("leader_first", [True, False])
def test_the_features_begin_once_all_servers_have_them(tmp_path, release, leader_first, capsys):
    with old_cluster(tmp_path, release) as cluster, counting(cluster) as progress:
        leader = cluster.wait_for_leader()
        *first, last = sorted(
            cluster.members.values(), key=lambda it: (it is leader) != leader_first
        )
        for member in first:
            upgrade(member)
            progress()
            assert " leader " in status(cluster, capsys)
        assert all(
            has(each, "upgraded", "0") and has(each, "snapshot_index", "0") for each in first
        )
        with pytest.raises(AdminError, match="is not upgraded yet"):
            cluster.admin(timeout=1).transfer()
        upgrade(last)
        progress()
        for member in cluster.members.values():
            wait_for(partial(has, member, "upgraded", "1"), "the upgrade")
            wait_for(lambda member=member: not has(member, "snapshot_index", "0"), "a snapshot")
        new = cluster.new_member()
        new.start()
        cluster.admin().add(new.number, new.address)
        wait_for(partial(has, new, "voters", "1 2 3 4"), "the promotion")
        cluster.admin().remove(1)
        progress()
    assert run(["trace", UNTESTED, *map(str, cluster.traces)]) == 0, capsys.readouterr()


def test_a_server_that_never_returns_can_be_removed(tmp_path, release):
    with old_cluster(tmp_path, release) as cluster, counting(cluster) as progress:
        one, two, dead = cluster.members.values()
        for member in (one, two):
            upgrade(member)
        dead.kill()

        def removed():
            try:
                return cluster.admin().remove(dead.number)
            except AdminError:
                return None

        wait_for(removed, "the removal")
        progress()
        assert has(one, "upgraded", "1")


def test_new_servers_fall_back_to_found_a_cluster_with_an_old_one(tmp_path, release):
    cluster = old_cluster(tmp_path, release, old=[1])
    try:
        cluster.members[1].start()
        wait_for(cluster.members[1].info, "the old server")
        cluster.start()
        with counting(cluster) as progress:
            cluster.members[2].kill()
            progress()
    finally:
        cluster.stop()


@pytest.mark.parametrize("release", ["fe6c759"], indirect=True)
def test_all_servers_change_their_rules_for_integers_together(tmp_path, release, capsys):
    with old_cluster(tmp_path, release) as cluster, SessionClient(cluster.addresses) as client:
        *first, last = cluster.members.values()
        for member in first:
            upgrade(member)
        cluster.admin().transfer(1)
        last.stop()  # it will need a snapshot of this release
        for _ in range(40):
            client.call("INCRBY", "n", "01")
        for member in first:  # which empties their queues for it
            member.stop()
        cluster.start()
        wait_for(lambda: int((last.info() or {}).get("snapshot_index", 0)), "its snapshot")
        wait_for(lambda: has(last, "digest", first[0].info()["digest"]), "the old server")
        assert "it waits for S3 to run" in status(cluster, capsys)
        upgrade(last)
        wait_for(lambda: cluster.admin().status()[3].cluster_protocol == 10, "the upgrade")
        assert "waits" not in status(cluster, capsys)
        with pytest.raises(ClientError, match="not an integer"):
            client.call("INCRBY", "n", "01")
        for member in cluster.members.values():
            with member.connect() as own:
                assert own.call("GET", "n") == b"40"
