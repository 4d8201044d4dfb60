"""The store gives the replies of a real Redis, to the byte."""

import shutil
import socket
import subprocess
from random import Random

import pytest

from raft_ref.cluster.io.client import packed
from raft_ref.cluster.io.local_cluster import wait_for
from raft_ref.cluster.io.resp import RespConnection, SendReply
from raft_ref.cluster.server.operations import OPERATIONS, execute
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
            connection.settimeout(60)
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


def spelt(chance):
    """A word that is a number, or nearly one."""
    digits = ("", 0, 1, 7, 2**63 - 1, 2**63, 2**63 + 1, 2**64, "inf", "INFINITY", "nan", "\u0663")
    before = ("", "", "", "-", "-", "+", "0", "-0", " ", "--", "0x", "-0X.", ".")
    after = (
        *[""] * 9,
        " ",
        "\n",
        "\0",
        ".",
        ".0",
        "_0",
        "e2",
        "e",
        "e-320",
        "e-999",
        "e999",
        "p9999",
    )
    return "".join(str(chance.choice(each)) for each in (before, digits, after)).encode()


def test_numbers_are_parsed_alike(redis):
    chance, store, ours = Random(0), {}, RespConnection()  # noqa: S311
    script = b"SET k ?,INCR k,INCRBY k ?,GET k,INCRBY n ?,LRANGE l ? 1,LRANGE l 0 ?,ZADD z ? ?,"
    script += b"ZRANGE z ? 2,ZRANGE z -3 ?,RPUSH l ?"
    for line in script.split(b",") * 800:
        words = tuple(spelt(chance) if each == b"?" else each for each in line.split())
        assert ours.encode(execute(store, words)) == reply_of(redis, *words), words


def test_wrong_arguments_are_refused_alike(redis):
    short = [(name, *[b"1"] * (OPERATIONS[name].words[0] - 2)) for name in COMMON]
    others = b"PING a b,ECHO,SELECT,SELECT 00,SELECT -0,SELECT 99,HELLO 02,HELLO x,HELLO 4"
    for words in (*short, *map(bytes.split, others.split(b","))):
        assert [*RespConnection().feed(packed(words))] == [SendReply(reply_of(redis, *words))]
