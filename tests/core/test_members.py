"""Quorums of fixed and of joint members."""

from hypothesis import given
from hypothesis import strategies as st

from raft_ref.types import Members

SERVERS = st.frozensets(st.integers(1, 6))
VOTERS = st.frozensets(st.integers(1, 6), min_size=1)


def test_learners_receive_the_log_but_do_not_count() -> None:
    members = Members(frozenset({1, 2, 3}), learners=frozenset({4, 5}))
    assert members.peers(1) == (2, 3, 4, 5)
    assert not members.is_quorum(frozenset({1, 4, 5}))
    assert [server for server in range(1, 7) if members.is_voter(server)] == [1, 2, 3]


def test_a_joint_configuration_needs_a_majority_of_both() -> None:
    members = Members(frozenset({3, 4, 5}), outgoing=frozenset({1, 2, 3}))
    assert not members.is_quorum(frozenset({3, 4, 5}))
    assert not members.is_quorum(frozenset({1, 2, 3}))
    assert members.is_quorum(frozenset({2, 3, 4}))
    assert members.peers(3) == (1, 2, 4, 5)
    assert members.is_voter(1)


@given(VOTERS, SERVERS, SERVERS, SERVERS)
def test_any_two_quorums_have_a_voter_in_common(
    voters: frozenset[int], outgoing: frozenset[int], one: frozenset[int], other: frozenset[int]
) -> None:
    members = Members(voters, outgoing)
    if members.is_quorum(one) and members.is_quorum(other):
        assert one & other & voters


def test_the_number_that_a_quorum_has_reached_is_the_highest_such() -> None:
    members = Members(frozenset({1, 2, 3}), learners=frozenset({4}))
    assert members.reached_by_quorum({1: 5, 2: 9, 3: 7, 4: 9}) == 7
    assert members.reached_by_quorum({2: 9, 4: 9}) == 0
