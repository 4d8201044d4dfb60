"""Traces of safe shortcuts (`model_check.raft.mutants.shortcuts`), and of the bugs next to them."""

import pytest

from model_check.cli.main import run
from raft_ref.features import events_of
from tests.support.sizes import each_value_once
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
    verdict_on,
)
from tests.support.untested import UNTESTED
from tests.trace.test_traces_oddities import judged

CLAIMS = {"exact": {}, "threads": {"synchronous": False}, "lossy": {"complete": []}}
READS = ["read_index", "follower_reads"]
WITH_READS = {"features": READS, "complete": [*SPARSE["complete"], "apply", *events_of(READS)]}


def asks(source, term=1):
    return receives("RequestVote", source, term=term, last_log_index=0, last_log_term=0)


def voting(line, vote, role="follower"):
    return showing(line, current_term=1, voted_for=vote, role=role)


def grants(candidate):
    return sends("RequestVoteReply", candidate, term=1, vote_granted=True)


VOTED = voting(asks(3), 3), grants(3)
STANDS = (
    voting(TIMEOUT, 1, "candidate"),
    sends("RequestVote", 3, term=1, last_log_index=0, last_log_term=0),
)
HEARS = request(1, [], 0)


@pytest.mark.parametrize("claims", CLAIMS.values(), ids=CLAIMS)
@pytest.mark.parametrize(
    "lines",
    [
        (voting(HEARS, 2),),
        (*VOTED, voting(HEARS, 2), voting(asks(2), 2), grants(2), voting(RESTART, 2)),
        (*STANDS, voting(HEARS, 2)),
        (*STANDS, voting(HEARS, None), voting(asks(3), 3), grants(3)),
    ],
    ids=["recorded", "moved", "of a candidate", "cleared"],
)
@each_value_once
def test_a_vote_may_change_once_the_leader_is_heard(lines, claims) -> None:
    assert judged(*lines, **claims)[0] == "conforms"


@pytest.mark.expensive
@pytest.mark.parametrize("claims", CLAIMS.values(), ids=CLAIMS)
@pytest.mark.parametrize(
    "lines",
    [
        (*VOTED, voting(asks(2), 2), grants(2)),
        (*VOTED, asks(2), grants(2)),
        (*VOTED, voting(HEARS, None)),
        (*STANDS, asks(3), voting(asks(2), 2), grants(2)),  # all stand, so none leads
    ],
    ids=["shown", "sent", "cleared by a follower", "of a candidate"],
)
def test_no_other_change_of_a_vote_is_taken_for_that(lines, claims) -> None:
    assert judged(*lines, **claims)[0] in ("VOTE-ONCE", "VOTE-TRUTHFUL", "VoteOncePerTerm")


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("holders", "verdict"), [((2, 3), "conforms"), ((2,), "COMMIT-CURRENT-TERM")]
)
def test_an_earlier_entry_is_committed_only_if_all_hold_it(holders, verdict) -> None:
    has_entry = showing(request(1, [ENTRY], 0), current_term=1, log={"from": 1, "entries": [ENTRY]})
    elected = showing(TIMEOUT, current_term=2), showing(granted(2), role="leader")
    acks = [
        receives("AppendEntriesReply", it, term=2, success=True, match_index=1) for it in holders
    ]
    commits = showing(BEAT, role="leader", commit_index=1, last_log_index=1)
    assert judged(has_entry, *elected, *acks, commits)[0] == verdict


@pytest.mark.expensive
@pytest.mark.parametrize(("named", "verdict"), [(2, "conforms"), (3, "REDIRECT-LEADER")])
def test_an_earlier_leader_may_be_named_but_no_mere_candidate(named, verdict) -> None:
    lines = showing(HEARS, current_term=1), showing(asks(3, term=2), current_term=2, voted_for=3)
    redirect = {"event": "redirect", "server": 1, "leader": named}
    assert judged(*lines, {"event": "propose", "server": 1, "command": "x"}, redirect)[0] == verdict


FOLLOWS = showing(request(1, [ENTRY], 0), current_term=1, commit_index=0, last_log_index=1)
READ = {"event": "read", "server": 1, "read": 1}
ASKS_LEADER = sends("raft.ReadIndex", term=1, id=1)


def given(index, number=1):
    return receives("raft.ReadIndexReply", term=1, id=number, index=index)


@pytest.mark.expensive
@pytest.mark.parametrize(("index", "verdict"), [(1, "conforms"), (0, "COMMIT-CLAIMED")])
def test_a_follower_commits_no_further_than_its_read_index(index, verdict) -> None:
    lines = FOLLOWS, READ, ASKS_LEADER, showing(given(index), commit_index=1)
    assert judged(*lines, **WITH_READS)[0] == verdict


ASKED = receives("raft.ReadIndex", 3, term=1, id=7)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("lines", "index", "verdict"),
    [
        ((ASKED, ASKS_LEADER, given(1)), 1, "conforms"),
        ((ASKED, ASKS_LEADER, given(1)), 0, "READ-REPLY"),
        ((READ, ASKS_LEADER, ASKED, given(1)), 1, "READ-REPLY"),  # it had asked too early
        ((ASKED,), 1, "READ-REPLY"),
    ],
)
def test_a_read_index_may_be_passed_on(lines, index, verdict) -> None:
    reply = sends("raft.ReadIndexReply", 3, term=1, id=7, index=index)
    assert judged(FOLLOWS, *lines, reply, **WITH_READS)[0] == verdict


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("profile", "applied", "is_accused"),
    [("paper", (), True), ("applied-reads", (), False), ("applied-reads", (applies(1),), True)],
)
def test_a_read_at_the_applied_index_needs_its_profile(
    profile, applied, is_accused, tmp_path, capsys
) -> None:
    def acknowledged(**fields):
        return receives("AppendEntriesReply", term=1, success=True, **fields)

    heartbeat = {"term": 1, "prev_log_index": 0, "prev_log_term": 0, "entries": []}
    lines = [
        *(TIMEOUT, showing(granted(1), role="leader", last_log_index=0)),
        showing(BEAT, role="leader", log={"from": 1, "entries": [ENTRY]}),
        *(showing(acknowledged(match_index=1), role="leader", commit_index=1), *applied),
        *(READ, sends("AppendEntries", **heartbeat, leader_commit=0, round=1)),
        showing(acknowledged(match_index=0, round=1), role="leader"),
        {"event": "read_ready", "server": 1, "read": 1, "index": 0},
    ]
    found = verdict_on(encoded([SPARSE | WITH_READS, START, *lines]), profile)
    assert found.verdict == ("violates" if is_accused else "conforms")
    path = tmp_path / "trace"
    path.write_bytes(b"".join(encoded([SPARSE | WITH_READS, START, *lines])))
    assert run(["trace", str(path), UNTESTED]) == (1 if applied else 4)
    assert ("--profile applied-reads" in " ".join(capsys.readouterr().out.split())) == (not applied)


@pytest.mark.parametrize(
    ("before", "vote", "verdict"),
    [
        ((*VOTED, voting(HEARS, 2)), 2, "conforms"),
        ((*VOTED, voting(HEARS, 2)), 3, "inconclusive"),  # no line shows what was written
        ((*VOTED, voting(HEARS, 2)), None, "RESTART-VOTE"),
        ((*STANDS, voting(HEARS, None)), None, "conforms"),
    ],
)
def test_a_crash_keeps_the_promised_vote_or_the_changed_one(before, vote, verdict) -> None:
    assert judged(*before, voting(RESTART, vote), **CLAIMS["lossy"])[0] == verdict
