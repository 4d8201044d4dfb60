"""Dissertation §6.4: reads at followers."""

from __future__ import annotations

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ReadIndex,
    ReadIndexReply,
    ReadLost,
    ReadReady,
    ReadRequest,
)
from tests.core.test_reads import answers, led, read
from tests.support.cluster import Cluster, sent


def asked(cluster: Cluster, number: int = 7) -> tuple[ReadIndex, ReadIndexReply]:
    """S3 begins a read, and S2 confirms the leader. The reply has not arrived yet."""
    (request,) = sent(cluster.occur(3, ReadRequest(number)))
    cluster.lose()
    assert not any(isinstance(each, ReadIndexReply) for each in sent(cluster.receive(request)))
    cluster.deliver(AppendEntries, to=2)
    (reply,) = sent(cluster.deliver(AppendEntriesReply, source=2))
    cluster.lose()
    return request, reply


def reading() -> Cluster:
    """S1 has committed its no-op, which S3 holds and has not applied."""
    return led("read_index", "follower_reads")


def test_a_follower_answers_once_it_has_applied_the_leaders_index() -> None:
    cluster = reading()
    _, reply = asked(cluster)
    assert (reply.index, answers(cluster.receive(reply))) == (1, [])
    cluster.heartbeat(1)
    assert answers(cluster.deliver(AppendEntries, to=3)) == [ReadReady(7, 1)]


def test_the_index_outlasts_its_leader() -> None:
    cluster = reading()
    cluster.receive(asked(cluster)[1])
    cluster.elect(2, voters=[3])
    cluster.settle(among=[2, 3])
    cluster.heartbeat(2)
    assert answers(cluster.deliver(AppendEntries, source=2, to=3)) == [ReadReady(7, 2)]


@pytest.mark.parametrize("restarts", [False, True])
def test_a_late_reply_is_not_taken_for_a_new_read(restarts: bool) -> None:
    cluster = reading()
    _, old = asked(cluster)
    cluster.restart(3) if restarts else cluster.receive(old)
    cluster.heartbeat(1)
    cluster.settle()
    _, new = asked(cluster)
    assert answers(cluster.receive(old)) == []
    assert answers(cluster.receive(new)) == [ReadReady(7, 1)]


def test_a_lost_reply_is_asked_for_again_and_needs_no_new_round() -> None:
    cluster = reading()
    request, reply = asked(cluster)
    cluster.heartbeat(1)
    assert request in sent(cluster.deliver(AppendEntries, to=3))
    assert sent(cluster.receive(request)) == [reply]


def test_a_copy_of_a_waiting_request_begins_no_round() -> None:
    cluster = reading()
    (request,) = sent(cluster.occur(3, ReadRequest(7)))
    assert [len(sent(cluster.receive(request))) for _ in range(2)] == [2, 0]


def test_a_leader_with_a_lease_replies_at_once() -> None:
    cluster = led("lease_reads", "follower_reads")
    cluster.heartbeat(1)
    cluster.settle()
    (request,) = sent(cluster.occur(3, ReadRequest(7)))
    assert answers(cluster.receive(*sent(cluster.receive(request)))) == [ReadReady(7, 1)]


def test_a_read_is_dropped_without_a_leader_or_without_the_feature() -> None:
    cluster = reading()
    assert read(cluster, server=3) == []
    assert answers(cluster.timeout(3)) == read(cluster, server=3) == [ReadLost(7)]
    assert read(led("read_index"), server=3) == [ReadLost(7)]
