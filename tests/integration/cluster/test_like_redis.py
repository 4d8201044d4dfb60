"""The store gives the replies of a real Redis, to the byte."""

import shutil
import socket
import subprocess
from random import Random

import pytest

from raft_ref.cluster.io.client import packed
from raft_ref.cluster.io.local_cluster import wait_for
from raft_ref.cluster.io.resp import RespConnection
from raft_ref.cluster.server.operations import execute
from tests.support.cluster_commands import NAMES, random_command

COMMON = [name for name in NAMES if name not in (b"CAS", b"SPOP")]
"""Redis lacks the one, and draws the reply to the other at random."""


@pytest.fixture
def redis(tmp_path):
    # Debian's redis-tools has the server, too, under the name of this tool.
    program = shutil.which("redis-server") or shutil.which("redis-check-rdb")
    if program is None:
        pytest.skip("Redis is not installed")
    command = ["redis-server", "--port", "0", "--unixsocket", "socket", "--save", ""]
    with (
        subprocess.Popen(  # noqa: S603
            command, executable=program, cwd=tmp_path, stdout=subprocess.DEVNULL
        ) as process,
        socket.socket(socket.AF_UNIX) as connection,
    ):
        try:
            wait_for(lambda: connection.connect_ex(str(tmp_path / "socket")) == 0, "Redis")
            connection.settimeout(10)
            yield connection
        finally:
            process.kill()


def reply_of(redis, *words):
    redis.sendall(packed(words) + b"PING\r\n")
    content = b""
    while not content.endswith(b"+PONG\r\n"):
        content += redis.recv(65536) or pytest.fail("Redis has stopped")
    return content.removesuffix(b"+PONG\r\n")


@pytest.mark.parametrize("version", [2, 3])
def test_random_commands_have_the_same_replies(redis, version):
    chance, store, ours = Random(version), {}, RespConnection(version)  # noqa: S311
    reply_of(redis, "HELLO", version)
    for _ in range(3000):
        words = random_command(chance, COMMON)
        assert ours.encode(execute(store, words)) == reply_of(redis, *words), words
