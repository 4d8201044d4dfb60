"""The backup of the manual restores a cluster, and one server's part of it is refused alone."""

import shutil

from raft_ref.cluster.io.local_cluster import LocalCluster, wait_for
from raft_ref.cluster.io.session import SessionClient
from tests.integration.cluster.test_operator import SETTINGS, last_words


def count(cluster, times=1):
    with SessionClient(cluster.addresses) as client:
        return [client.incr("n") for _ in range(times)][-1]


def restore(member, backup):
    shutil.rmtree(directory := member.path.parent)
    shutil.copytree(backup / directory.name, directory)


def test_a_backup_is_restored_on_all_servers_or_refused(tmp_path):
    with LocalCluster(tmp_path / "data", 2, trace=False, more=SETTINGS) as cluster:
        one, other = cluster.members.values()
        assert count(cluster, 15) == 15
        cluster.stop()
        backup = shutil.copytree(cluster.directory, tmp_path / "backup")
        cluster.start()
        assert count(cluster) == 16
        cluster.stop()

        restore(other, backup)
        for _ in range(2):  # it now has had more starts than its peer knows of
            other.start()
            wait_for(other.info, "its start")
            other.stop()
        one.start()
        assert "an older copy" in last_words(other)
        one.stop()
        assert "an older copy" in last_words(other)

        for member in (one, other):
            restore(member, backup)
        cluster.start()
        assert count(cluster) == 16
