"""A cluster of the last release is upgraded one server at a time, while it serves.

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
from raft_ref.cluster.io.local_cluster import LocalCluster, wait_for
from raft_ref.cluster.io.session import SessionClient
from tests.support.paths import ROOT
from tests.support.untested import UNTESTED

pytestmark = pytest.mark.slow("cluster")

LAST_RELEASE = "1552fba"


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """Starts a server of `LAST_RELEASE`, as `Member.launch`."""
    command = ["git", "archive", LAST_RELEASE, "raft_ref"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)  # noqa: S603
    if done.returncode:
        pytest.skip("this clone lacks the history")
    directory = tmp_path_factory.mktemp("release")
    with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        archive.extractall(directory, filter="data")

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


@pytest.mark.parametrize("leader_first", [True, False])
def test_a_cluster_serves_throughout_its_upgrade(tmp_path, release, leader_first):
    cluster = LocalCluster(tmp_path, 3)
    for member in cluster.members.values():
        member.launch = release
    with cluster, counting(cluster) as progress:
        leader = cluster.wait_for_leader()
        for member in sorted(
            cluster.members.values(), key=lambda it: (it is leader) != leader_first
        ):
            upgrade(member)
            progress()
            wait_for(lambda: run(["cluster", "status", "--dir", str(tmp_path)]) == 0, "a leader")
        new = cluster.new_member()
        new.start()
        cluster.admin().add(new.number, new.address)
        wait_for(partial(has, new, "voters", "1 2 3 4"), "the promotion")
        progress()
    assert run(["trace", UNTESTED, *map(str, cluster.traces)]) == 0
