"""The no-op entry, pre-vote, stickiness, check-quorum and transfer, in scenarios."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.raft import strategies
from raft_ref import (
    NOOP,
    Appended,
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Candidate,
    ContactLost,
    Entry,
    Event,
    Follower,
    Leader,
    NotLeader,
    PreCandidate,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    RequestVote,
    ResetElectionTimer,
    Send,
    TimeoutNow,
    TransferRequest,
    TransferTimeout,
    step,
)
from raft_ref.codec import decode_transition, encode
from tests.support.cluster import Cluster, acknowledgement, appends, sent
from tests.support.examples import FEWER
from tests.support.server_states import broken_clauses


def led_by_1(*features: str, servers: int = 3) -> Cluster:
    """Server 1 leads term 2, and all have answered it."""
    cluster = Cluster(*[[1]] * servers).using(*features)
    cluster.timeout(1)
    cluster.settle()
    assert isinstance(cluster[1].role, Leader)
    return cluster


# --- the no-op entry -----------------------------------------------------------------------------


def test_a_no_op_commits_entries_of_earlier_terms_without_a_client() -> None:
    assert led_by_1()[1].commit_index == 0
    assert led_by_1("noop")[1].commit_index == 2


def test_the_first_requests_of_a_leader_carry_its_no_op() -> None:
    cluster = Cluster([1], [1], [1]).using("noop")
    cluster.elect(1, voters=[2])
    assert [each.entries for each in cluster.take(AppendEntries)] == 2 * [(Entry(2, NOOP),)]


def test_a_single_server_commits_its_no_op_at_its_first_timeout() -> None:
    assert Cluster([]).using("noop", "pre_vote").timeout(1)[-1] == Apply(1, Entry(1, NOOP))


# --- pre-vote ------------------------------------------------------------------------------------


def test_an_isolated_server_keeps_its_term_and_rejoins_without_an_election() -> None:
    cluster = led_by_1("pre_vote")
    before = cluster[3].persistent
    requests = (
        Send(PreVote(source=3, destination=peer, term=3, last_log_index=1, last_log_term=1))
        for peer in (1, 2)
    )
    assert cluster.timeout(3) == (ResetElectionTimer(), *requests)
    cluster.settle()
    assert (cluster[3].persistent, cluster[3].role) == (before, PreCandidate(frozenset({3})))
    cluster.heartbeat(1)
    cluster.settle()
    assert cluster[3].role == Follower(1, in_contact=True)


def test_a_follower_grants_pre_votes_once_contact_is_lost_and_records_nothing() -> None:
    cluster = led_by_1("pre_vote")
    cluster.occur(2, ContactLost())
    before = cluster[2]
    cluster.timeout(3)
    grant = PreVoteReply(source=2, destination=3, term=3, vote_granted=True)
    assert cluster.deliver(PreVote, to=2) == (Send(grant),)
    assert (cluster[2], before.role) == (before, Follower(1))
    cluster.deliver(PreVoteReply)
    assert (cluster[3].current_term, cluster[3].role) == (3, Candidate(frozenset({3})))


def test_an_outdated_log_gets_no_pre_vote() -> None:
    cluster = Cluster([1], [1, 1], [1]).using("pre_vote")
    cluster.timeout(1)
    cluster.deliver(PreVote)
    assert [each.vote_granted for each in cluster.take(PreVoteReply)] == [False, True]


def test_a_refusal_brings_a_pre_candidate_to_the_current_term() -> None:
    cluster = Cluster([], [], [])
    cluster.timeout(2)
    cluster.lose()
    cluster.using("pre_vote").timeout(1)
    cluster.settle(among=(1, 2))
    assert (cluster[1].current_term, cluster[1].role) == (1, Follower())


def test_only_grants_for_the_next_term_since_the_last_timeout_count() -> None:
    cluster = Cluster(*[[1]] * 5).using("pre_vote")
    cluster.timeout(1)
    cluster.deliver(PreVote)
    first, second, third, _ = cluster.take(PreVoteReply)
    cluster.receive(first)
    cluster.timeout(1)
    cluster.receive(second, second, replace(third, term=1), replace(third, term=3))
    assert cluster[1].role == PreCandidate(frozenset({1, 3}))
    cluster.receive(third)
    assert cluster[1].current_term == 2


def test_a_server_without_pre_vote_still_answers() -> None:
    request = PreVote(source=1, destination=2, term=1, last_log_index=0, last_log_term=0)
    grant = PreVoteReply(source=2, destination=1, term=1, vote_granted=True)
    assert sent(Cluster([], []).receive(request)) == [grant]


def test_a_leader_asks_for_no_pre_votes() -> None:
    assert led_by_1("pre_vote").timeout(1) == ()


# --- stickiness and check-quorum -----------------------------------------------------------------


def test_a_candidate_is_ignored_until_contact_is_lost() -> None:
    cluster = led_by_1("sticky")
    cluster.timeout(3)
    requests = cluster.take(RequestVote)
    assert cluster.receive(*requests) == ()
    cluster.occur(2, ContactLost())
    cluster.receive(*requests)
    assert (cluster[1].current_term, cluster[2].voted_for) == (2, 3)


def test_a_candidate_of_the_same_term_is_refused_as_ever() -> None:
    request = RequestVote(source=3, destination=2, term=2, last_log_index=1, last_log_term=1)
    assert len(led_by_1("sticky").receive(request)) == 1


def test_a_rejected_request_makes_contact_and_a_stale_one_does_not() -> None:
    cluster = Cluster([1], [], []).using("sticky")
    cluster.elect(1, voters=[2])
    (request,) = cluster.take(AppendEntries, to=2)
    cluster.receive(replace(request, term=1))
    assert cluster[2].role == Follower()
    cluster.receive(request)
    assert cluster[2].role == Follower(1, in_contact=True)


@pytest.mark.parametrize(("connected", "stays"), [((1, 2, 3), True), ((1, 2), False)])
def test_a_leader_needs_a_quorum_between_any_two_checks(
    connected: tuple[int, ...], stays: bool
) -> None:
    cluster = led_by_1("check_quorum", servers=4)
    before = cluster[1].persistent
    cluster.occur(1, QuorumCheck())
    cluster.heartbeat(1)
    cluster.settle(among=connected)
    cluster.receive(acknowledgement(4, term=1, match_index=1))  # stale
    assert cluster.occur(1, QuorumCheck()) == (() if stays else (ResetElectionTimer(),))
    assert (type(cluster[1].role), cluster[1].persistent) == (Leader if stays else Follower, before)


# --- transfer ------------------------------------------------------------------------------------


def test_a_transfer_overrides_pre_vote_and_stickiness() -> None:
    cluster = led_by_1("transfer", "pre_vote", "sticky")
    cluster.occur(1, TransferRequest(2))
    cluster.settle()
    assert (cluster[1].role, cluster[2].current_term) == (Follower(2, in_contact=True), 3)


def test_the_target_first_catches_up_and_is_told_once() -> None:
    cluster = led_by_1("transfer")
    cluster.request(1, "a")
    assert cluster.occur(1, TransferRequest(2)) == ()
    cluster.deliver(AppendEntries)
    assert sent(cluster.deliver(AppendEntriesReply, source=3)) == []
    told = sent(cluster.deliver(AppendEntriesReply, source=2, times=2))
    assert told == [TimeoutNow(source=1, destination=2, term=2)]


def test_clients_are_refused_until_the_transfer_times_out() -> None:
    cluster = led_by_1("transfer")
    cluster.occur(1, TransferRequest(2))
    assert cluster.occur(1, TransferRequest(3)) == ()
    assert cluster.request(1, "a") == (NotLeader(None),)
    assert len(appends(cluster.heartbeat(1))) == 2
    cluster.occur(1, TransferTimeout())
    assert cluster.request(1, "a")[0] == Appended(2, 2)


@pytest.mark.parametrize(("server", "target"), [(1, 1), (1, 4), (2, 3)])
def test_only_a_leader_hands_over_and_only_to_another_voter(server: int, target: int) -> None:
    cluster = led_by_1("transfer")
    before = cluster[server]
    assert (cluster.occur(server, TransferRequest(target)), cluster[server]) == ((), before)


@pytest.mark.parametrize(("server", "term"), [(2, 1), (1, 2)])
def test_timeout_now_is_ignored_if_stale_and_by_a_leader(server: int, term: int) -> None:
    assert led_by_1("transfer").receive(TimeoutNow(source=3, destination=server, term=term)) == ()


# --- all of them ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "event", [ContactLost(), QuorumCheck(), TransferRequest(2), TransferTimeout()]
)
def test_without_its_extension_an_event_has_no_effect(event: Event) -> None:
    cluster = led_by_1()
    before = dict(cluster.states)
    assert cluster.occur(1, event) == cluster.occur(2, event) == ()
    assert cluster.receive(TimeoutNow(source=1, destination=2, term=2)) == ()
    assert cluster.states == before


@given(st.data())
@FEWER
def test_any_step_with_any_extensions_keeps_the_state_consistent(data: st.DataObject) -> None:
    config = data.draw(strategies.configs(extensions=True))
    transition = step(config, *data.draw(strategies.situations(config)))
    assert broken_clauses(config, transition.state) == set()
    assert decode_transition(encode(transition)) == transition
