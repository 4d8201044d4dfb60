"""Rounds for reads go to a quorum first."""

import pytest

from raft_ref.cluster.server.coalescing import is_only_round
from raft_ref.cluster.server.replies import Value
from raft_ref.cluster.server.rounds import HOLD, RACE_EVERY
from raft_ref.messages import AppendEntries
from tests.support.cluster_stage import Stage


def asked_for_a_read(stage):
    stage.frames.clear()
    assert stage.ask("GET", "first") == Value(b"1")
    stage.wait(2 * HOLD)
    return [each.destination for each in stage.sent(AppendEntries) if is_only_round(each)]


@pytest.mark.parametrize("servers", [3, 5])
def test_most_rounds_go_only_to_a_quorum(servers):
    stage = Stage(servers)
    counts = [len(asked_for_a_read(stage)) for _ in range(RACE_EVERY)]
    assert counts == [servers - 1, *[servers // 2] * (RACE_EVERY - 2), servers - 1]


def test_a_follower_that_fails_delays_one_read_briefly():
    stage = Stage()
    asked_for_a_read(stage)
    (chosen,) = asked_for_a_read(stage)
    stage.hosts[chosen].crash()
    for most in (2 * HOLD, HOLD):
        start = stage.now
        assert stage.ask("GET", "first") == Value(b"1")
        assert stage.now - start < most


def test_a_round_goes_to_all_while_a_follower_of_the_quorum_has_entries_to_write():
    stage = Stage()
    asked_for_a_read(stage)
    stage.send("SET", "other", "2")
    assert len(asked_for_a_read(stage)) == 2
