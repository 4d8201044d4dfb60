"""A local cluster keeps its files to its user, and does not outlive the process that started it."""

import os
import stat
import subprocess
import sys
from contextlib import suppress

import psutil
import pytest

from raft_ref.cluster.io.local_cluster import LocalCluster, wait_for
from raft_ref.cluster.io.session import SessionClient
from tests.support.live_servers import HANG_TIMEOUT

PARENT = """
import pathlib, signal, sys, threading
from raft_ref.cluster.io.local_cluster import LocalCluster
cluster = LocalCluster(pathlib.Path(sys.argv[1]), 1)
thread = threading.Thread(target=lambda: (cluster.start(), cluster.wait_for_leader(120)))
thread.start()
thread.join()
leader = cluster.wait_for_leader(120)
leader.signal(signal.Signals[sys.argv[2]])
print(leader.pid, flush=True)
sys.stdin.read()
"""


def shared(paths):
    return [path.name for path in paths if stat.S_IMODE(path.stat().st_mode) & 0o077]


def test_all_files_are_private_even_if_they_were_not(tmp_path, request):
    usual = os.umask(0o022)
    request.addfinalizer(lambda: os.umask(usual))
    cluster = LocalCluster(tmp_path / "data", 1, more="[snapshots]\nentries = 2\n")
    with cluster, SessionClient(cluster.addresses) as client:
        for number in range(5):
            client.set("key", str(number))
        wait_for(lambda: [*tmp_path.rglob("snapshot-*")], "a snapshot")
    assert not shared(tmp_path.rglob("*"))

    def data():
        return [path for name in ("raft.db*", "trace*", "snap*") for path in tmp_path.rglob(name)]

    for path in data():
        path.chmod(0o644)
    with cluster:
        cluster.wait_for_leader()
    assert not shared(data())


@pytest.mark.parametrize("signal", ["SIGCONT", "SIGSTOP"], ids=["running", "suspended"])
def test_a_server_ends_with_its_parent_process_but_not_with_a_thread(tmp_path, signal):
    command = sys.executable, "-c", PARENT, tmp_path, signal
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:  # noqa: S603
        server = psutil.Process(int(parent.stdout.readline()))
        parent.kill()

    def has_ended():
        with suppress(psutil.NoSuchProcess):
            return server.status() == psutil.STATUS_ZOMBIE
        return True

    try:
        assert wait_for(has_ended, "the end of the server", HANG_TIMEOUT)
    finally:
        with suppress(psutil.NoSuchProcess):
            server.kill()
