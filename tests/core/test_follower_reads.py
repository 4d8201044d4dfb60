"""Dissertation §6.4: reads at followers."""

from dataclasses import replace

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Config,
    ElectionTimeout,
    Entry,
    Follower,
    Log,
    Members,
    ReadIndex,
    ReadIndexReply,
    ReadLost,
    ReadReady,
    ReadRequest,
    step,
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


def test_a_follower_that_cannot_stand_drops_its_read_on_a_timeout():
    config = Config(id=3, servers=frozenset({1, 2, 3}), read_index=True, follower_reads=True)
    config = replace(config, single_server_changes=True)
    cluster = reading()
    read(cluster, server=3)
    removed = Log((Entry(1, None, Members.all_voting({1, 2})),))
    state = replace(cluster[3].with_log(removed), commit_index=1, last_applied=1)
    after = step(config, state, ElectionTimeout())
    assert (type(after.state.role), answers(after.outputs)) == (Follower, [ReadLost(7)])


def test_a_heartbeat_answers_one_read_and_repeats_the_request_for_the_next():
    cluster = reading()
    cluster.receive(asked(cluster)[1])
    request, _ = asked(cluster, 8)
    cluster.heartbeat(1)
    outputs = cluster.deliver(AppendEntries, to=3)
    assert (answers(outputs), sent(outputs)[-1], request.id) == ([ReadReady(7, 1)], request, 2)


def test_each_waiting_request_of_each_follower_is_answered():
    cluster = reading()
    for server, number in (3, 7), (3, 8), (2, 9):
        cluster.receive(*sent(cluster.occur(server, ReadRequest(number))))
    waiting = [(each.follower, each.request) for each in cluster.leader(1).reads.asked]
    assert waiting == [(3, 1), (3, 2), (2, 1)]
    cluster.settle()
    assert dict(cluster.leader(1).reads.served) == {2: 1, 3: 2}


@pytest.mark.parametrize(
    ("features", "receiver", "term"),
    [(["follower_reads"], 2, 1), (["follower_reads"], 1, 2), ([], 2, 2)],
    ids=["of an old term", "to a follower", "without the feature"],
)
def test_a_request_is_ignored(features, receiver, term):
    cluster = led("read_index", *features)
    cluster.elect(2, voters=[1, 3])
    cluster.settle()
    before = cluster[receiver]
    assert not cluster.receive(ReadIndex(source=3, destination=receiver, term=term, id=1))
    assert cluster[receiver] == before
