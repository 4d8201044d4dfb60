"""The rules on the election timer, for single messages at server 1, a follower of term 2."""

from dataclasses import replace

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Candidate,
    Entry,
    InstallSnapshot,
    Log,
    Members,
    PersistentState,
    PreVote,
    PreVoteReply,
    Receive,
    RequestVote,
    RequestVoteReply,
    ResetElectionTimer,
    Send,
    TimeoutNow,
)
from spec.observation.extensions.disk import ReportedState
from spec.observation.extensions.pulling import Fetch, FetchReply
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rules import TIMER_RULES

IN, OUT = {"source": 2, "destination": 1, "term": 2}, {"source": 1, "destination": 2, "term": 2}
START = {"prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
EMPTY = {"last_log_index": 0, "last_log_term": 0}
FOLLOWER = ReportedState(PersistentState(2), reports_timer=True)
HEARTBEAT = AppendEntries(**IN, **START, entries=())
ACK = AppendEntriesReply(**OUT, success=True, match_index=0)
PRE_VOTE = PreVote(**IN | {"term": 3}, **EMPTY)
REFUSAL = PreVoteReply(**OUT, vote_granted=False)
SNAPSHOT = InstallSnapshot(**IN, last_included_index=1, last_included_term=1)
REQUIRED, FORBIDDEN, OPTIONAL = (["TIMER-RESET"], []), ([], ["TIMER-KEEP"]), ([], [])


def broken(message, *replies, earlier=(), voters=(1, 2, 3), before=FOLLOWER, after=None):
    """Return the rules that the step breaks without a reset, and with one."""
    server = MonitorState(1, Members.all_voting(voters), before)
    if earlier:
        server = observe(server, Receive(earlier[0]), before, (Send(earlier[1]),)).after
    steps = [
        observe(server, Receive(message), after or before, (*map(Send, replies), *reset))
        for reset in ((), (ResetElectionTimer(),))
    ]
    return tuple([rule.id for rule in TIMER_RULES if rule.check(step)] for step in steps)


@pytest.mark.parametrize(
    ("messages", "expected"),
    [
        ((HEARTBEAT, ACK), REQUIRED),
        ((HEARTBEAT,), OPTIONAL),
        ((replace(HEARTBEAT, prev_log_index=4), replace(ACK, success=False)), OPTIONAL),
        ((replace(HEARTBEAT, term=1), ACK), FORBIDDEN),
        ((SNAPSHOT, ACK), OPTIONAL),
        ((replace(SNAPSHOT, term=1),), FORBIDDEN),
        ((TimeoutNow(**IN),), OPTIONAL),
        ((PRE_VOTE, replace(REFUSAL, term=3, vote_granted=True)), OPTIONAL),
        ((PRE_VOTE, REFUSAL), FORBIDDEN),
        ((PRE_VOTE,), FORBIDDEN),
        ((Fetch(**IN, **EMPTY),), FORBIDDEN),
    ],
)
def test_what_a_message_means_for_the_timer(messages, expected):
    assert broken(*messages) == expected
    assert broken(*messages, voters=(2, 3)) == OPTIONAL
    assert broken(*messages, before=replace(FOLLOWER, reports_timer=False)) == OPTIONAL


def test_any_message_of_the_known_leader_may_reset_the_timer():
    assert broken(PRE_VOTE, REFUSAL, earlier=(HEARTBEAT, ACK)) == OPTIONAL
    assert broken(replace(PRE_VOTE, source=3), earlier=(HEARTBEAT, ACK)) == FORBIDDEN


def test_a_follower_that_pulls_must_reset_only_when_it_gets_entries():
    earlier, entries = (HEARTBEAT, Fetch(**OUT, **EMPTY)), (Entry(2, "v1"),)
    reply = FetchReply(**IN, **START, entries=entries)
    assert broken(HEARTBEAT, ACK, earlier=earlier) == OPTIONAL
    assert broken(reply, earlier=earlier) == OPTIONAL
    after = replace(FOLLOWER, persistent=PersistentState(2, log=Log(entries)))
    assert broken(reply, earlier=earlier, after=after) == REQUIRED


STRICT = replace(FOLLOWER, has_strict_timer=True)


@pytest.mark.parametrize("voters", [(1, 2, 3), (2, 3)])
@pytest.mark.parametrize(
    ("messages", "expected"),
    [
        ((HEARTBEAT,), OPTIONAL),
        ((replace(HEARTBEAT, prev_log_index=4), replace(ACK, success=False)), REQUIRED),
        ((SNAPSHOT, ACK), REQUIRED),
        ((replace(SNAPSHOT, term=1), ACK), FORBIDDEN),
        ((RequestVote(**IN, **EMPTY), RequestVoteReply(**OUT, vote_granted=True)), REQUIRED),
        ((PRE_VOTE, replace(REFUSAL, term=3, vote_granted=True)), FORBIDDEN),
        ((replace(ACK, **IN),), FORBIDDEN),
    ],
)
def test_a_strict_timer_has_fewer_choices(messages, expected, voters):
    assert broken(*messages, before=STRICT, voters=voters) == expected


def test_a_strict_timer_is_reset_by_any_candidacy():
    for before, expected in (FOLLOWER, OPTIONAL), (STRICT, REQUIRED):
        after = replace(before, persistent=PersistentState(3, 1), role=Candidate(frozenset({1})))
        assert broken(TimeoutNow(**IN), before=before, after=after) == expected
