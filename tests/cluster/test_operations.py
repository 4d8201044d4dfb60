"""Lists, sets, hashes and sorted sets. `tests.integration.cluster.test_like_redis` has replies."""

from copy import deepcopy
from hashlib import sha256
from random import Random

import pytest

from raft_ref.cluster.io.resp import RespConnection
from raft_ref.cluster.server import snapshot_format
from raft_ref.cluster.server.operations import OPERATIONS, execute
from raft_ref.cluster.server.replies import MAX_ITEMS, Count, Items, Value
from raft_ref.cluster.server.snapshot_format import blocks_of, image_in
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.server.storage import SnapshotFile
from tests.cluster.test_state_machine import apply
from tests.support.cluster_commands import random_command
from tests.support.cluster_stage import Stage


def through_a_file(image):
    content = b"".join(blocks_of(1, image))
    file = SnapshotFile("snapshot-1", 1, len(content), sha256(content).digest())
    machine = StateMachine()
    machine.restore(image_in(file, lambda offset, length: content[offset : offset + length]))
    return machine


@pytest.mark.parametrize("seed", range(5))
def test_a_snapshot_is_of_its_moment_and_goes_on_as_the_store_does(seed, monkeypatch):
    monkeypatch.setattr(snapshot_format, "BLOCK", 70)  # so containers are in several parts
    chance, machine = Random(seed), StateMachine()  # noqa: S311
    apply(machine, b"RAFT.SESSION")
    for number in range(200):
        apply(machine, b"RAFT.CALL", b"1", b"%d" % number, *random_command(chance))
    image, later = machine.freeze(), [random_command(chance) for _ in range(200)]
    replies = [apply(machine, *words) for words in later]
    restored = through_a_file(image)
    machine.thaw()
    assert [apply(restored, *words) for words in later] == replies
    assert restored == machine


@pytest.mark.expensive
def test_queries_and_commands_that_fail_change_nothing():
    chance, store = Random(0), {}  # noqa: S311
    for _ in range(1000):
        words, before = random_command(chance), deepcopy(store)
        reply = execute(store, words)
        if OPERATIONS[words[0]].is_query or hasattr(reply, "code"):
            assert store == before, words


def test_a_set_gives_up_its_members_in_the_same_order_everywhere():
    machine = StateMachine()
    apply(machine, b"SADD", b"s", b"b", b"c", b"a", b"b")
    assert [apply(machine, b"SPOP", b"s").data for _ in range(4)] == [b"a", b"c", b"b", None]
    assert machine.store == {}


def test_a_reply_is_bounded():
    store, large = {}, bytes(60_000)
    for _ in range(3):
        execute(store, (b"RPUSH", b"long", *[b"x"] * 500))
        execute(store, (b"RPUSH", b"large", large, large))
    assert len(execute(store, (b"LRANGE", b"long", b"-1000", b"-1")).items) == MAX_ITEMS
    for key in (b"long", b"large"):
        assert "ask for fewer" in execute(store, (b"LRANGE", key, b"0", b"-1")).reason


def test_scores_are_doubles_in_version_3():
    reply = Items((b"m", 2.0, None))
    assert RespConnection(2).encode(reply) == b"*3\r\n$1\r\nm\r\n$1\r\n2\r\n$-1\r\n"
    assert RespConnection(3).encode(reply) == b"*3\r\n$1\r\nm\r\n,2\r\n_\r\n"


def test_a_follower_forwards_changes_and_answers_queries_by_index():
    stage = Stage()
    follower = stage.followers[0]
    assert stage.ask("RPUSH", "l", "a", "b", at=follower) == Count(2)
    last = stage.leader.server.state.log.last_index
    assert stage.ask("LRANGE", "l", "0", "-1", at=follower) == Items((b"a", b"b"))
    assert stage.leader.server.state.log.last_index == last
    assert stage.ask("LPOP", "l", at=follower) == Value(b"a")
