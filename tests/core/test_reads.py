"""Dissertation §6.4 and §6.4.1: reads by index, and leases."""

from dataclasses import replace

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Compact,
    ContactLost,
    Follower,
    IndexMap,
    InstallSnapshot,
    LeaseExpired,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    ReadLost,
    ReadReady,
    ReadRequest,
    RequestVote,
    RequestVoteReply,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.types import Reads, WaitingRead
from tests.support.cluster import Cluster, Outputs, appends, sent


def led(*features: str, servers: int = 3) -> Cluster:
    """S1 leads term 1, and has committed its no-op."""
    cluster = Cluster(*[()] * servers).using("noop", *features)
    cluster.elect(1, voters=range(2, servers + 1))
    cluster.settle()
    return cluster


def answers(outputs: Outputs) -> list[ReadReady | ReadLost]:
    return [each for each in outputs if isinstance(each, ReadReady | ReadLost)]


def read(cluster: Cluster, number: int = 7, server: int = 1) -> list[ReadReady | ReadLost]:
    return answers(cluster.occur(server, ReadRequest(number)))


def round_trip(cluster: Cluster, peer: int = 2) -> list[ReadReady | ReadLost]:
    cluster.deliver(AppendEntries, to=peer)
    return answers(cluster.deliver(AppendEntriesReply, source=peer, times=2))


def test_a_read_waits_for_a_majority_and_is_answered_once() -> None:
    cluster = led("read_index", servers=5)
    assert read(cluster) == []
    assert [round_trip(cluster, peer) for peer in (2, 3, 4)] == [[], [ReadReady(7, 1)], []]
    assert read(cluster) == []


def test_the_heartbeat_of_a_read_says_nothing_about_the_log() -> None:
    cluster = led("read_index")
    cluster.request(1, "x")
    heartbeats = appends(cluster.occur(1, ReadRequest(7)))
    assert [
        (each.prev_log_index, each.prev_log_term, each.entries, each.leader_commit)
        for each in heartbeats
    ] == [(0, 0, (), 0)] * 2


def test_a_leader_forgets_who_answered_a_confirmed_round() -> None:
    """Otherwise states that behave alike would differ, and the model checker would store each."""
    cluster = led("read_index", servers=5)
    read(cluster)
    round_trip(cluster, 2)
    assert cluster.leader(1).reads == Reads((WaitingRead(7, 1),), 1, 0, IndexMap(((2, 1),)))
    round_trip(cluster, 3)
    assert cluster.leader(1).reads == Reads(round=1, confirmed=1)


def test_a_cluster_of_one_answers_at_once() -> None:
    assert read(led("read_index", servers=1)) == [ReadReady(7, 1)]


def test_a_read_is_refused_by_followers_and_without_the_feature() -> None:
    assert read(led("read_index"), server=2) == read(led()) == [ReadLost(7)]


def test_a_read_waits_for_a_commit_in_the_leaders_term() -> None:
    cluster = Cluster([1], [1], [1]).using("read_index")
    cluster.elect(1, voters=[2])
    assert read(cluster) == round_trip(cluster) == []
    cluster.request(1, "x")
    assert round_trip(cluster) == [ReadReady(7, 2)]


def test_a_round_does_not_confirm_later_reads() -> None:
    cluster = led("read_index")
    read(cluster, 1)
    cluster.deliver(AppendEntries)
    read(cluster, 2)
    assert answers(cluster.deliver(AppendEntriesReply)) == [ReadReady(1, 1)]


def test_heartbeats_repeat_a_lost_round_which_confirms_all_earlier_reads() -> None:
    cluster = led("read_index")
    read(cluster, 1)
    read(cluster, 2)
    cluster.lose()
    assert [each.round for each in appends(cluster.heartbeat(1))] == [2, 2]
    assert round_trip(cluster) == [ReadReady(1, 1), ReadReady(2, 1)]
    assert [each.round for each in appends(cluster.heartbeat(1))] == [0, 0]


def test_a_snapshot_is_sent_while_a_round_is_repeated() -> None:
    cluster = Cluster([], [], []).using("noop", "read_index", "snapshots")
    cluster.elect(1, voters=[2])
    cluster.settle(among=[1, 2])
    cluster.occur(1, Compact(1))
    read(cluster)
    outputs = cluster.heartbeat(1)
    assert [type(each) for each in sent(outputs)] == [AppendEntries, InstallSnapshot]
    assert [each.round for each in appends(outputs)] == [1]


def test_rounds_of_an_earlier_term_confirm_nothing() -> None:
    cluster = led("read_index")
    read(cluster)
    cluster.deliver(AppendEntries, to=2)
    late = cluster.in_transit.copy()
    cluster.lose()
    assert cluster.restart(1) == ()
    cluster.elect(1, voters=[2, 3])
    cluster.settle()
    read(cluster)
    assert answers(cluster.receive(*late) + cluster.deliver(AppendEntriesReply)) == []


def test_an_answer_to_a_round_that_was_not_sent_is_ignored() -> None:
    cluster = led("read_index")
    before = cluster[1]
    cluster.receive(
        AppendEntriesReply(source=2, destination=1, term=1, success=True, match_index=0, round=1)
    )
    assert cluster[1] == before


def test_a_deposed_leader_drops_its_reads() -> None:
    cluster = led("read_index")
    cluster.elect(2, voters=[3])
    read(cluster)
    assert round_trip(cluster) == [ReadLost(7)]


def test_a_leader_without_a_quorum_drops_its_reads() -> None:
    cluster = led("read_index", "check_quorum")
    read(cluster)
    assert [answers(cluster.occur(1, QuorumCheck())) for _ in range(2)] == [[], [ReadLost(7)]]


# --- leases ------------------------------------------------------------------------------------


def leased() -> Cluster:
    cluster = led("lease_reads", "transfer")
    cluster.heartbeat(1)
    cluster.settle()
    return cluster


def test_a_lease_saves_the_round_until_it_expires() -> None:
    cluster = leased()
    assert cluster.occur(1, ReadRequest(7)) == (ReadReady(7, 1),)
    cluster.occur(1, LeaseExpired(1))
    assert read(cluster) == []
    assert round_trip(cluster) == read(cluster) == [ReadReady(7, 1)]


def test_a_lease_counts_from_the_sending_of_its_round() -> None:
    cluster = leased()
    cluster.heartbeat(1)
    cluster.occur(1, LeaseExpired(2))
    cluster.occur(1, LeaseExpired(1))
    cluster.settle()
    assert read(cluster) == []


@pytest.mark.parametrize(("feature", "server"), [("lease_reads", 2), ("read_index", 1)])
def test_only_a_leader_with_leases_notes_that_one_has_expired(feature: str, server: int) -> None:
    cluster = led(feature)
    read(cluster)
    before = cluster[server]
    assert cluster.occur(server, LeaseExpired(1)) == ()
    assert cluster[server] == before


def test_even_an_abandoned_transfer_ends_all_leases_of_the_term() -> None:
    cluster = leased()
    cluster.occur(1, TransferRequest(2))
    cluster.lose()
    cluster.occur(1, TransferTimeout())
    assert read(cluster) == []
    assert round_trip(cluster) == [ReadReady(7, 1)]
    assert read(cluster) == []


CANDIDACY = RequestVote(source=3, destination=2, term=2, last_log_index=1, last_log_term=1)
VOTE = RequestVoteReply(source=2, destination=3, term=2, vote_granted=True)


@pytest.mark.parametrize("restarts", [False, True])
def test_a_follower_does_not_vote_until_it_loses_contact(restarts: bool) -> None:
    cluster = leased()
    if restarts:
        cluster.restart(2)
    late_reply = replace(VOTE, source=3, destination=2, vote_granted=False)
    assert cluster.receive(late_reply, CANDIDACY) == ()
    cluster.occur(2, ContactLost())
    assert sent(cluster.receive(CANDIDACY)) == [VOTE]


def test_a_follower_in_contact_answers_requests_that_cannot_raise_its_term() -> None:
    cluster = leased()
    pre_vote = PreVote(source=3, destination=2, term=2, last_log_index=1, last_log_term=1)
    assert sent(cluster.receive(pre_vote, replace(CANDIDACY, term=1))) == [
        PreVoteReply(source=2, destination=3, term=1, vote_granted=False),
        replace(VOTE, term=1, vote_granted=False),
    ]


def test_a_follower_in_contact_votes_in_a_transfer() -> None:
    assert sent(leased().receive(replace(CANDIDACY, by_transfer=True))) == [VOTE]


def test_a_follower_in_contact_follows_a_later_leader() -> None:
    cluster = leased()
    cluster.elect(3, voters=[1])
    cluster.settle()
    assert cluster[2].role == Follower(3, in_contact=True)


def test_a_leader_puts_no_round_into_a_snapshot_but_a_follower_answers_such_a_round():
    cluster = Cluster((), (), ()).using("noop", "read_index", "snapshots")
    cluster.elect(1, voters=[2])
    cluster.settle(among=[1, 2])
    cluster.compact(1, 1)
    read(cluster)
    heartbeat, snapshot = sent(cluster.heartbeat(1))
    assert (heartbeat.round, type(snapshot), snapshot.round) == (1, InstallSnapshot, 0)
    assert [each.round for each in sent(cluster.receive(replace(snapshot, round=1)))] == [1]
