"""Safe oddities of real libraries in traces, and bugs near them, judged with the fallbacks."""

import pytest

from model_check.trace import fallbacks
from model_check.trace.native import reader
from spec.monitor.fallbacks import FALLBACKS
from spec.monitor.profiles import PAPER
from tests.support.recorded_runs import placed
from tests.support.trace_lines import (
    BEAT,
    ENTRY,
    RESTART,
    SPARSE,
    START,
    TIMEOUT,
    applies,
    encoded,
    granted,
    receives,
    request,
    sends,
    showing,
)

EMPTY = {"from": 1, "entries": []}
WITH_DISK = {"complete": [*SPARSE["complete"], "persist"]}


def judged(*lines, **head):
    """The violation in a trace or else its verdict, and the profile in force."""
    trace = reader.read(placed(encoded([SPARSE | head, START, *lines])))
    found = fallbacks.judge_with_fallbacks(trace, PAPER, FALLBACKS)
    return found.violation.name if found.violation else found.verdict, found.profile.name


def persists(**durable):
    return {"event": "persist", "server": 1, "durable": durable}


def acknowledged(source, index):
    return receives("AppendEntriesReply", source, term=1, success=True, match_index=index)


HAS_ENTRY = [
    TIMEOUT,
    granted(1),
    showing(receives("RequestVoteReply", 3, term=1, vote_granted=True), role="leader"),
    showing(BEAT, role="leader", log={"from": 1, "entries": [ENTRY]}),
]
FOUR = {"servers": [1, 2, 3, 4]}


@pytest.mark.expensive
def test_a_deviation_that_shows_under_another_rule_is_taken_up():
    lines = [*HAS_ENTRY, acknowledged(2, 1), showing(BEAT, role="leader"), applies(1)]
    assert judged(*lines, **FOUR)[1] == "even-quorum"
    assert judged(*lines, showing(BEAT, current_term=0), **FOUR)[0] == "TERM-MONOTONIC"
    assert judged(*HAS_ENTRY, applies(1), **FOUR) == ("APPLY-COMMITTED", "paper")


@pytest.mark.expensive
def test_a_trace_is_not_checked_again_for_a_deviation_that_cannot_help(monkeypatch):
    profiles, judge = [], fallbacks.judge_trace
    monkeypatch.setattr(fallbacks, "judge_trace", lambda *it: profiles.append(it[1]) or judge(*it))
    lines = [*HAS_ENTRY, showing(BEAT, role="leader", commit_index=1)]
    assert judged(*lines, **FOUR) == ("COMMIT-QUORUM", "paper")
    assert not any("half-commits" in {it.id for it in each.deviations} for each in profiles)


@pytest.mark.expensive
@pytest.mark.parametrize("synchronous", [True, False])
def test_a_crash_may_lose_the_term_of_an_answer_that_acknowledges_nothing(synchronous):
    def outcome(index, *written):
        state = {"voted_for": None, "role": "follower", "commit_index": 0}
        lines = [
            showing(
                request(1, [ENTRY], 0), current_term=1, log=EMPTY | {"entries": [ENTRY]}, **state
            ),
            *written,
            sends("AppendEntriesReply", term=1, success=True, match_index=index),
            showing(RESTART, current_term=0, log=EMPTY, **state),
        ]
        return judged(*lines, **WITH_DISK, synchronous=synchronous)[0]

    assert outcome(0) == "conforms"
    assert outcome(1) == "ACK-DURABLE"
    assert outcome(0, persists(current_term=1, voted_for=None)) == "RESTART-TERM"


def test_an_election_may_start_when_a_write_is_completed():
    stands = showing(persists(current_term=0), current_term=1, voted_for=1, role="candidate")
    asks = sends("RequestVote", term=1, last_log_index=0, last_log_term=0)
    stored = persists(current_term=1, voted_for=1)
    assert judged(stands, stored, asks, **WITH_DISK)[0] == "conforms"
    assert judged(stands, asks, **WITH_DISK)[0] == "VOTE-REQUEST-DURABLE"


@pytest.mark.parametrize(("index", "outcome"), [(0, "conforms"), (1, "READ-INDEX")])
def test_a_request_for_a_read_index_may_have_no_term(index, outcome):
    lines = [
        {"event": "read", "server": 1, "read": 1},
        sends("MsgReadIndex", term=0, id="a"),
        receives("MsgReadIndexResp", term=1, id="a", index=index),
        {"event": "read_ready", "server": 1, "read": 1, "index": 0},
    ]
    head = {"features": ["read_index", "follower_reads"], "complete": [*SPARSE["complete"], "read"]}
    assert judged(*lines, **head)[0] == outcome
