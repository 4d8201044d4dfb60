"""Stored state must survive a restart, even if only a ``persist`` line has shown it."""

import pytest

from tests.support.sizes import each_value_once, sized
from tests.support.trace_lines import (
    BEAT,
    ENTRY,
    RESTART,
    SECOND,
    SPARSE,
    START,
    TIMEOUT,
    UNKNOWN_MESSAGE,
    Json,
    applies,
    encoded,
    receives,
    request,
    sends,
    showing,
    verdict_on,
)
from tests.trace.test_traces_apart import (
    ASKED,
    FILLED,
    HEADER,
    HOLDS,
    LED,
    NOTHING,
    ONE,
    OTHER,
    PROPOSE,
    STORES_VOTE,
    WRITES,
    asks,
    persists,
)
from tests.trace.test_traces_disks import COMMITS
from tests.trace.test_traces_oddities import judged

WHOLE_STEPS = WRITES | {"synchronous": True}
HEADERS = {
    "all-writes": WRITES,
    "some-writes": SPARSE | {"synchronous": False},
    "all-writes-synchronous": WHOLE_STEPS,
    "some-writes-synchronous": SPARSE,
}
WRITTEN = persists(current_term=1, last_log_index=1)
EMPTY, KEPT = showing(RESTART, **NOTHING), showing(RESTART, **ONE)
BASE: Json = {"snapshot_index": 1, "snapshot_term": 1}
NO_BASE: Json = {"snapshot_index": 0, "snapshot_term": 0}
SNAPSHOT = receives("raft.InstallSnapshot", term=1, last_included_index=1, last_included_term=1)
CONFLICT = request(2, [SECOND], 0)
TWO = [request(1, [ENTRY, ENTRY], 0), persists(current_term=1, last_log_index=2)]
REPLACED: Json = {"log": {"from": 1, "entries": [SECOND]}}
IN_TERM: Json = {"current_term": 1}
COMPACTED = [request(1, [ENTRY], 1), applies(1), WRITTEN, showing(persists(**BASE), **BASE)]

LOSSES = {
    "entry": ([FILLED, WRITTEN], ONE, IN_TERM | NOTHING, "LOG"),
    "shown-entry": ([FILLED, persists(current_term=1, **ONE)], ONE, NOTHING, "LOG"),
    "command": ([FILLED, WRITTEN], ONE, OTHER, "LOG"),
    "last-index": ([FILLED, WRITTEN], {"last_log_index": 1}, {"last_log_index": 0}, "LOG"),
    "last-term": ([FILLED, WRITTEN], {"last_log_term": 1}, {"last_log_term": 0}, "LOG"),
    "proposal": ([*LED, PROPOSE, WRITTEN], ONE, NOTHING, "LOG"),
    "leaders-own-entry": ([*LED, WRITTEN], ONE, NOTHING, "LOG"),
    "second-restart": ([FILLED, WRITTEN, CONFLICT, KEPT], ONE, NOTHING, "LOG"),
    "no-conflict": ([FILLED, WRITTEN, request(2, [ENTRY, SECOND], 0)], ONE, NOTHING, "LOG"),
    "before-a-conflict": ([*TWO, request(2, [ENTRY, SECOND], 0)], ONE, NOTHING, "LOG"),
    "stale-conflict": (
        [FILLED, WRITTEN, showing(asks(3), current_term=3), CONFLICT],
        ONE,
        NOTHING,
        "LOG",
    ),
    "truncation": ([FILLED, CONFLICT, persists(current_term=2, **REPLACED)], REPLACED, ONE, "LOG"),
    "snapshot": ([SNAPSHOT, persists(current_term=1, **BASE)], BASE, NOTHING, "LOG"),
    "compaction": (COMPACTED, NO_BASE | ONE, NO_BASE | NOTHING, "LOG"),
    "compacted-command": (COMPACTED, NO_BASE, NO_BASE | OTHER, "LOG"),
    "installed": ([SNAPSHOT, persists(current_term=1, **BASE)], BASE, NO_BASE, "LOG"),
    "term": ([TIMEOUT, persists(current_term=1)], IN_TERM, {"current_term": 0}, "TERM"),
    "vote": ([ASKED, STORES_VOTE], {"voted_for": 2}, IN_TERM | {"voted_for": None}, "VOTE"),
    "vote-alone": (
        [ASKED, persists(current_term=1), persists(voted_for=2)],
        {"voted_for": 2},
        IN_TERM | {"voted_for": None},
        "VOTE",
    ),
}
"""Lines, a state that a crash may leave after them, one that it may not, and what that has lost."""


def outcome(header: Json, *lines: Json) -> str:
    found = verdict_on(encoded([header, START, *lines]))
    return found.violation.name if found.violation else found.verdict


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "claims"),
    [
        (name, claims)
        for name in LOSSES
        for claims in (
            HEADERS
            if name in ("entry", "term", "vote", *sized((), full=("snapshot", "compaction")))
            else ["all-writes"]
        )
    ],
)
def test_a_completed_write_survives_a_restart(name, claims):
    lines, kept, lost, what = LOSSES[name]
    assert outcome(HEADERS[claims], *lines, showing(RESTART, **kept)) == "conforms"
    assert outcome(HEADERS[claims], *lines, showing(RESTART, **lost)) == f"RESTART-{what}"


LEGAL = {
    "unwritten": [FILLED, persists(current_term=1), EMPTY],
    "older-state": [TWO[0], WRITTEN, KEPT],
    "truncation-in-flight": [FILLED, WRITTEN, CONFLICT, EMPTY],
    "truncation-that-shows-late": [HOLDS, WRITTEN, showing(CONFLICT, **ONE), EMPTY],
    "truncation-after-a-late-write": [FILLED, CONFLICT, persists(current_term=2, **ONE), EMPTY],
    "replacement-without-a-line": [FILLED, WRITTEN, CONFLICT, showing(RESTART, **REPLACED)],
    "either-entry": [FILLED, CONFLICT, persists(current_term=2, last_log_index=1), KEPT],
    "deposed-leaders-entry": [*LED, showing(PROPOSE, **NOTHING), CONFLICT, WRITTEN, KEPT],
    "disk-ahead-of-the-state": [showing(FILLED, **NOTHING), WRITTEN, RESTART],
    "later-term": [ASKED, STORES_VOTE, asks(2), showing(RESTART, voted_for=None)],
    "vote-of-an-earlier-term": [
        *(ASKED, asks(2), persists(voted_for=2)),
        showing(RESTART, current_term=2, voted_for=None),
    ],
    "commit-of-an-entry-first-shown-by-its-write": [*LED, WRITTEN, COMMITS],
}


@pytest.mark.expensive
@pytest.mark.parametrize("name", LEGAL)
def test_writes_may_be_late_or_outstanding(name):
    assert outcome(WRITES, *LEGAL[name]) == "conforms"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("header", "lines"),
    [
        (HEADER, [FILLED, WRITTEN, EMPTY]),
        (HEADER, [WRITTEN, EMPTY]),
        (WRITES, [FILLED, WRITTEN, UNKNOWN_MESSAGE, EMPTY]),
        (WRITES, [FILLED, WRITTEN, RESTART, showing(BEAT, **NOTHING)]),
        (WRITES, [ASKED, STORES_VOTE, showing(RESTART, voted_for=None)]),
    ],
)
def test_a_loss_that_something_unshown_may_explain_is_inconclusive(header, lines):
    assert outcome(header, *lines) == "inconclusive"


def test_a_restart_without_a_state_keeps_what_is_written_and_may_lose_the_rest():
    later = RESTART, showing(BEAT, **NOTHING)
    assert outcome(WHOLE_STEPS, HOLDS, persists(current_term=1), *later) == "conforms"
    assert outcome(WHOLE_STEPS, FILLED, WRITTEN, *later) == "LOG-SOURCE"
    grants = sends("RequestVoteReply", 3, term=1, vote_granted=True)
    assert outcome(SPARSE, ASKED, STORES_VOTE, RESTART, asks(1), grants).startswith("VOTE-")


@pytest.mark.expensive
@pytest.mark.parametrize("claims", ["all-writes", "some-writes-synchronous"])
def test_a_deviation_may_change_what_is_stored(claims):
    header = {"synchronous": False} | HEADERS[claims]
    cleared = (showing(it, current_term=1, voted_for=None) for it in (request(1, [], 0), RESTART))
    stands = TIMEOUT, persists(current_term=1, voted_for=1)
    allowed = "loser-clears-its-vote+promises-of-harmless"
    assert judged(*stands, *cleared, **header) == ("conforms", allowed)
    lines = encoded([header, START, FILLED, WRITTEN, request(2, [], 0), EMPTY])
    assert verdict_on(lines, "ra").verdict == "conforms"
    assert verdict_on(lines).violation.name == "RESTART-LOG"


def test_the_last_entry_of_a_snapshot_survives_whatever_lines_are_missing():
    other = {"log": {"from": 1, "entries": [SECOND, SECOND]}}
    for lost in (NOTHING, other, {"last_log_index": 1, "last_log_term": 2}):
        assert outcome(HEADER, *COMPACTED, showing(RESTART, **NO_BASE, **lost)) == "RESTART-LOG"
    assert outcome(HEADER, *COMPACTED, showing(RESTART, **NO_BASE, **ONE)) == "conforms"


def voted(line: Json, vote: int | None, term: int = 1) -> Json:
    return showing(line, current_term=term, voted_for=vote)


HEARS = request(1, [], 0)
STANDS = [showing(voted(TIMEOUT, 1), role="candidate"), persists(current_term=1, voted_for=1)]
CAMPAIGNS = [STANDS[0], sends("RequestVote", term=1, last_log_index=0, last_log_term=0)]
VOTES = [asks(1), persists(current_term=1, voted_for=3)]
RESUMES = showing(voted(RESTART, 1), role="follower", **NOTHING)
GRANTS = sends("RequestVoteReply", 3, term=1, vote_granted=True)

HIDDEN_DEVIATIONS = {
    "cleared": [*STANDS, HEARS, voted(RESTART, None)],
    "cleared-without-writes": [*CAMPAIGNS, HEARS, voted(RESTART, None)],
    "cleared-and-given-again": [*STANDS, HEARS, *VOTES, GRANTS],
    "moved": [*VOTES, HEARS, voted(RESTART, 2)],
    "moved-without-a-restart": [*STANDS, HEARS, voted(BEAT, 2)],
    "recorded": [HEARS, voted(BEAT, 2)],
    "kept-in-a-new-term": [*VOTES, request(2, [], 0), voted(BEAT, 3, term=2)],
}
LOST_VOTES = {
    "no-leader": [*STANDS, voted(RESTART, None)],
    "for-another": [*VOTES, HEARS, voted(RESTART, None)],
    "given-again": [*STANDS, HEARS, *VOTES, voted(RESTART, None)],
    "no-longer-a-candidate": [*STANDS, RESUMES, HEARS, voted(RESTART, None)],
    "second-restart": [*CAMPAIGNS, HEARS, RESUMES, voted(RESTART, None)],
    "not-to-the-leader": [*VOTES, HEARS, voted(RESTART, 1)],
}


@pytest.mark.expensive
@pytest.mark.parametrize("synchronous", [True, False])
@pytest.mark.parametrize("name", HIDDEN_DEVIATIONS)
@each_value_once
def test_a_deviation_may_change_a_vote_that_its_step_hides(name, synchronous):
    verdict, profile = judged(*HIDDEN_DEVIATIONS[name], synchronous=synchronous)
    assert verdict == "conforms"
    assert profile != "paper"


@pytest.mark.expensive
@pytest.mark.parametrize("synchronous", [True, False])
@pytest.mark.parametrize("name", LOST_VOTES)
@each_value_once
def test_a_hidden_deviation_excuses_no_other_loss_of_a_vote(name, synchronous):
    assert judged(*LOST_VOTES[name], synchronous=synchronous)[0] == "RESTART-VOTE"


def test_a_vote_may_be_cleared_after_its_step_only_if_steps_come_apart():
    lines = *STANDS, voted(HEARS, 1), voted(RESTART, None)
    assert judged(*lines, synchronous=False)[0] == "conforms"
    assert judged(*lines)[0] == "RESTART-VOTE"


def test_a_vote_may_be_cleared_in_a_step_without_a_line():
    leads = showing(voted(START, 2), role="leader", commit_index=0, **NOTHING) | {"server": 2}
    lines = leads, *CAMPAIGNS, voted(RESTART, None)
    assert judged(*lines, synchronous=False, complete=[])[0] == "inconclusive"
    assert judged(*lines, synchronous=False)[0] == "RESTART-VOTE"


@pytest.mark.parametrize(
    ("restart", "later", "rule"),
    [
        (EMPTY, voted(BEAT, None, term=0), "TERM-MONOTONIC"),
        (showing(EMPTY, **IN_TERM), voted(ASKED, 2), "VOTE-ONCE"),
    ],
)
def test_a_restart_may_hide_the_loss_of_an_unwritten_term_or_vote(restart, later, rule):
    votes = voted(asks(1), 3)
    assert outcome(WRITES, votes, restart, later) == "inconclusive"
    assert outcome(WRITES, votes, restart, voted(BEAT, 3), later) == rule
    assert outcome(WRITES, *VOTES, restart, later) == rule
