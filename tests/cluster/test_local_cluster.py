"""`LocalCluster.wait_for_leader`, with scripted servers and a simulated clock."""

import signal
from contextlib import nullcontext
from math import inf
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from raft_ref.cluster.io import local_cluster
from raft_ref.cluster.io.client import ClientError
from raft_ref.cluster.io.local_cluster import FOLLOWERS_TIMEOUT, LocalCluster, Member


class Script:
    """S1 leads, and S2 follows it. The attributes say when S3 does what."""

    now = listens_at = follows_at = latency = 0
    voters = "1 2 3"

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds

    def connect(self, member, timeout):
        role = "leader" if member.number == 1 else "follower"
        info = {"role": role, "term": "1", "leader": "1", "voters": self.voters, "learners": ""}
        if member.number == 3:
            if self.now < self.listens_at or timeout < self.latency:
                raise ClientError("UNREACHABLE")
            if self.now < self.follows_at:
                info |= {"role": "candidate", "leader": "none"}
        return nullcontext(SimpleNamespace(info=lambda: info))


@pytest.fixture
def script(monkeypatch):
    script = Script()
    monkeypatch.setattr(local_cluster, "time", script)
    monkeypatch.setattr(Member, "connect", lambda *arguments: script.connect(*arguments))
    return script


@pytest.fixture
def cluster(tmp_path):
    cluster = LocalCluster(tmp_path, 3)
    for member in cluster.members.values():
        member.launch = Mock(return_value=Mock(poll=lambda: None))
    cluster.start()
    return cluster


@pytest.mark.parametrize("delay", ["listens_at", "follows_at", "latency"])
def test_a_slow_server_answers_as_a_follower_after_the_wait(cluster, script, delay):
    setattr(script, delay, 5)
    assert cluster.wait_for_leader().number == 1
    assert cluster.members[3].info()["role"] == "follower"


@pytest.mark.parametrize("within", [0, 2, 30])
def test_a_server_that_is_cut_off_only_delays_the_result(cluster, script, within):
    script.follows_at = inf
    assert cluster.wait_for_leader(within).number == 1
    assert script.now == pytest.approx(min(within, FOLLOWERS_TIMEOUT), abs=0.1)


def test_a_server_is_not_awaited_while_it_is_suspended(cluster, script):
    script.listens_at = 5
    cluster.members[3].signal(signal.SIGSTOP)
    assert (cluster.wait_for_leader().number, script.now) == (1, 0)
    cluster.members[3].signal(signal.SIGCONT)
    cluster.wait_for_leader()
    assert script.now >= 5


def test_a_server_that_has_ended_is_not_awaited(cluster, script):
    script.listens_at, cluster.members[3].launch.return_value.poll = inf, lambda: 0
    assert (cluster.wait_for_leader().number, script.now) == (1, 0)


def test_a_non_member_is_not_awaited(cluster, script):
    script.listens_at, script.voters = inf, "1 2"
    assert (cluster.wait_for_leader().number, script.now) == (1, 0)
