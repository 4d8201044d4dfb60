"""Stock clients at their defaults, with a password. `.ci/slow clients` has those for Node.js."""

import json
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, wait

import pytest
import redis

from raft_ref.cluster.io.client import Client, ClientError
from raft_ref.cluster.io.durable import write_durably
from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.cluster.io.session import SessionClient
from tests.support.live_servers import HANG_TIMEOUT
from tests.support.paths import ROOT

PASSWORD = "open sesame"  # noqa: S105

ALL_OF_REDIS_7 = "ping,set,get,incr,lpush,rpush,lpop,rpop,sadd,hset,spop,zadd,zpopmin,lrange,mset"
"""The default tests of its redis-benchmark."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    directory = tmp_path_factory.mktemp("cluster")
    write_durably(directory / "password", PASSWORD + "\n")
    options = {"password": str(directory / "password")}
    with LocalCluster(directory, 2, trace=False, options=options) as cluster:
        cluster.wait_for_leader()
        yield cluster


def tool(cluster, name, *arguments, given=b""):
    if shutil.which(name) is None:
        pytest.skip(f"{name} is not installed")
    command = [name, "-p", str(cluster.addresses[0].port), "-a", PASSWORD, *arguments]
    done = subprocess.run(command, input=given, capture_output=True, check=True, timeout=60)  # noqa: S603
    return (done.stdout + done.stderr).decode()


@pytest.mark.parametrize("options", [{}, {"protocol": 2}, {"protocol": 3, "username": "default"}])
def test_redis_py_gives_its_password_and_name(cluster, options):
    address, options = cluster.addresses[0], options | {"socket_timeout": HANG_TIMEOUT}
    with redis.Redis(*address, password=PASSWORD, client_name="mine", **options) as client:
        assert (client.set("k", "v"), client.get("k")) == (True, b"v")


def test_a_wrong_password_is_refused(cluster):
    with pytest.raises(ClientError, match="WRONGPASS"):
        SessionClient(cluster.addresses, password="wrong").get("k")  # noqa: S106
    with Client(cluster.addresses[0]) as client, pytest.raises(ClientError, match="NOAUTH"):
        client.call("GET", "k")


def test_redis_cli_pipes_inline_commands(cluster):
    lines = b"".join(b"INCR piped\r\n\r\n" for _ in range(300))
    assert "errors: 0, replies: 300" in tool(cluster, "redis-cli", "--pipe", given=lines)
    with SessionClient(cluster.addresses, password=PASSWORD) as client:
        assert client.incr("piped") == 301


def test_redis_benchmark_runs_all_its_tests(cluster):
    out = tool(cluster, "redis-benchmark", "-n", "100", "-q", "-t", ALL_OF_REDIS_7)
    assert out.count("requests per second") == 20
    assert "WARNING" not in out


def test_redis_py_is_answered_before_it_repeats_a_write(cluster):
    leader = cluster.wait_for_leader()
    (other,) = (each for each in cluster.members.values() if each is not leader)
    with redis.Redis(*leader.settings.client) as stock:
        repeats_after = stock.get_connection_kwargs()["socket_timeout"]
    assert repeats_after is None or leader.settings.timing.request_timeout < repeats_after
    other.kill()
    with (
        redis.Redis(
            *leader.settings.client, password=PASSWORD, socket_timeout=HANG_TIMEOUT
        ) as client,
        pytest.raises(redis.RedisError, match=r"outcome unknown|not done"),
    ):
        client.incr("once")
    other.start()
    cluster.wait_for_leader()
    with SessionClient(cluster.addresses, password=PASSWORD) as client:
        assert client.get("once") in (None, b"1")


FAULTY = """

from raft_ref.cluster.__main__ import main
from raft_ref.cluster.io import client_port
client_port.CHECK_INTERVAL = "soon"
main()
"""


def test_a_task_that_dies_stops_the_server_with_one_line(tmp_path):
    path = LocalCluster(tmp_path, 1).members[1].path
    command = [sys.executable, "-c", FAULTY, str(path)]
    done = subprocess.run(command, capture_output=True, check=False, timeout=60)  # noqa: S603
    assert done.returncode == 2
    problem = json.loads(done.stderr.splitlines()[-1])["problem"]
    assert "the task 'limits of clients' has failed: TypeError: " in problem


SLOW = """
import time
from raft_ref.cluster.__main__ import main
from raft_ref.cluster.io.sqlite import SqliteStorage
from tests.support.lockstep_server import install
install()
save = SqliteStorage.save_now
def slowly(self, change, note):
    if any(f"slow at {self.identity.server}" in (each.payload or "") for each in change.entries):
        time.sleep(1.5)
    save(self, change, note)
SqliteStorage.save_now = slowly
main()
"""


def test_a_leader_outlasts_one_slow_write(tmp_path):
    cluster = LocalCluster(tmp_path, 2)
    for member in cluster.members.values():
        member.launch = (
            lambda command, **options: subprocess.Popen(  # noqa: S603
                [sys.executable, "-c", SLOW, *command[3:]], cwd=ROOT, **options
            )
        )
    with cluster, SessionClient(cluster.addresses) as client:
        client.set("k", "first")
        leader = cluster.wait_for_leader()
        (follower,) = (each for each in cluster.members.values() if each is not leader)
        with leader.connect() as writer, ThreadPoolExecutor(1) as pool:
            written, seen = pool.submit(writer.call, "SET", "k", f"slow at {leader.number}"), set()
            while not seen or not wait([written], 0.1).done:
                seen.add(follower.info()["role"])
        assert seen == {"follower"}
