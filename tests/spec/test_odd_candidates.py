"""Odd but safe steps of candidates pass, and the bugs just beside them do not."""

import pytest

from raft_ref import PreVote, PreVoteReply
from spec.monitor.checker import RuleChecker
from spec.observation.evidence import Evidence
from tests.support.deviating_steps import voters
from tests.support.observed_steps import (
    CANDIDATE,
    FOLLOWER,
    append,
    request_vote,
    server,
    step,
    vote,
)


def broken(observed, feature):
    return {rule.id for rule, _ in RuleChecker(features=frozenset({feature})).verdicts(observed)}


@pytest.mark.parametrize(
    ("role", "message", "is_election"),
    [
        (CANDIDATE, request_vote(2), False),
        (CANDIDATE, PreVoteReply(source=2, destination=1, term=2, vote_granted=False), False),
        (CANDIDATE, request_vote(1), True),
        (
            CANDIDATE,
            PreVote(source=2, destination=1, term=2, last_log_index=0, last_log_term=0),
            True,
        ),
        (CANDIDATE, PreVoteReply(source=2, destination=1, term=2, vote_granted=True), True),
        (FOLLOWER, request_vote(2), True),
    ],
)
def test_a_candidate_needs_no_pre_votes_to_adopt_a_term(role, message, is_election):
    log = (voters(1, 2, 3, 4),)
    observed = step(server(1, 1, role, log), message, server(2, None, CANDIDATE, log))
    assert ("PREVOTE-QUORUM" in broken(observed, "pre_vote")) == is_election


@pytest.mark.parametrize(
    ("members", "earlier_votes", "rules"),
    [((2, 3), {3}, set()), ((2, 3), set(), {"ELECT-QUORUM"}), ((1, 2, 3), {3}, {"APPEND-LEADER"})],
)
def test_a_removed_server_may_win_and_step_down_in_one_step(members, earlier_votes, rules):
    before, after = (server(2, 1, role, (voters(*members),), 1) for role in (CANDIDATE, FOLLOWER))
    evidence = Evidence(votes_granted=frozenset({1, *earlier_votes}))
    heartbeat = append(term=2, prev=(1, 1), source=1)
    observed = step(before, vote(2), after, heartbeat, evidence=evidence)
    assert broken(observed, "single_server_changes") == rules


def test_a_candidate_needs_pre_votes_to_stand_in_an_adopted_term():
    before, after = server(1, 1, CANDIDATE), server(2, 1, CANDIDATE)
    observed = step(before, vote(2, granted=False), after, request_vote(2, source=1))
    assert broken(observed, "pre_vote") == {"PREVOTE-QUORUM"}
