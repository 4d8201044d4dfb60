"""A term or a log that a trace does not show is inferred from later steps."""

from typing import Any

import pytest

from tests.support.trace_lines import (
    BEAT,
    ENTRY,
    LEADS,
    RESTART,
    SECOND,
    TIMEOUT,
    UNKNOWN_MESSAGE,
    Json,
    after_start,
    applies,
    campaign,
    granted,
    receives,
    request,
    sends,
    showing,
)


@pytest.mark.expensive
@pytest.mark.parametrize(
    "end",
    [
        [TIMEOUT, sends("RequestVote", term=2, last_log_index=3, last_log_term=1)],
        [RESTART, showing(BEAT, role="follower", last_log_index=3)],
        [showing(UNKNOWN_MESSAGE, current_term=2, last_log_index=3)],
        [showing(BEAT, role="follower", last_log_index=3)],
        [showing(BEAT, role="candidate", last_log_index=3)],
        [showing(campaign(2), current_term=2, last_log_index=3)],
    ],
    ids=["timeout", "restart", "unknown", "steps-down", "gives-up", "later-term"],
)
def test_entries_of_a_leader_may_show_after_its_term(end: list[Json]) -> None:
    is_unknown = end[0].get("message") == UNKNOWN_MESSAGE["message"]
    assert after_start(*LEADS, *end).verdict == ("inconclusive" if is_unknown else "conforms")
    follows = showing(BEAT, role="follower", last_log_index=0)
    assert after_start(*LEADS, follows, *end).verdict == "violates"


FOLLOWER = showing(BEAT, role="follower")


@pytest.mark.expensive
@pytest.mark.parametrize("number", [3, 30])
@pytest.mark.parametrize("at_once", [True, False], ids=["at-once", "one-by-one"])
def test_entries_of_a_leader_may_show_one_by_one(at_once: bool, number: int) -> None:
    """They may be committed, since a message is unknown."""
    crash = showing(RESTART, role="follower", current_term=1)
    steps = [[] if at_once else [FOLLOWER] for _ in range(number)]
    shows = [line for index, step in enumerate(steps, 1) for line in (*step, applies(index))]
    assert after_start(*LEADS, UNKNOWN_MESSAGE, crash, FOLLOWER, *shows).verdict == "inconclusive"
    assert after_start(*LEADS, crash, FOLLOWER, *shows).verdict == "violates"


@pytest.mark.expensive
def test_entries_of_a_leader_show_by_where_the_next_leader_continues() -> None:
    """The request replaces the entries after them, many steps later."""
    ends = [showing(RESTART, role="follower"), FOLLOWER, FOLLOWER]
    replaced = [{"term": 2, "command": "y"}] * 5
    taken = request(2, replaced, 0, {"prev_log_index": 3, "prev_log_term": 1})
    for shown, verdict in ((4, "conforms"), (5, "violates")):
        shows = showing(taken, role="follower", log={"from": shown, "entries": replaced})
        assert after_start(*LEADS, *ends, shows).verdict == verdict


def appends(destination: int = 2, **fields: Any) -> Json:
    at_first = {"term": 1, "prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
    return sends("AppendEntries", destination, **at_first | fields)


UNKNOWN_AS_LEADER = showing(UNKNOWN_MESSAGE, current_term=1, role="leader")
LEADING = showing(BEAT, current_term=1, role="leader")
COMMITTING = [
    [appends(leader_commit=3, entries=[])],
    [applies(3) | {"entry": ENTRY}],
    [showing(LEADING, commit_index=3)],
]


@pytest.mark.expensive
@pytest.mark.parametrize(
    "shows",
    [
        [appends(entries=[ENTRY] * 3), appends(entries=[])],
        [appends(entry_count=3)],
        [appends(prev_log_index=3, prev_log_term=1, entries=[])],
        [appends(prev_log_index=3, prev_log_term=1, entry_count=0)],
        *COMMITTING,
    ],
    ids=["entries", "counted", "before-none", "before-none-counted", "claims", "applies", "commit"],
)
def test_entries_of_a_leader_show_by_its_outputs(shows: list[Json]) -> None:
    """They may be committed, since a message is unknown."""
    verdict = "inconclusive" if shows in COMMITTING else "conforms"
    assert after_start(*LEADS, UNKNOWN_AS_LEADER, LEADING, *shows).verdict == verdict
    follows = showing(campaign(2), current_term=2, role="follower", last_log_index=0)
    quiet = showing(BEAT, current_term=2, role="follower", last_log_index=0)
    assert after_start(*LEADS, UNKNOWN_AS_LEADER, follows, quiet, *shows).verdict == "violates"


CRASH = showing(RESTART, role="follower", current_term=1)
LEADS_AGAIN = [
    showing(TIMEOUT, current_term=2, role="candidate"),
    showing(granted(2), current_term=2, role="leader"),
]
ASKS_WITH_THREE = sends("RequestVote", term=2, last_log_index=3, last_log_term=1)
REFUSED = receives("AppendEntriesReply", term=1, success=False, match_index=9)
UNKNOWN_LATER = showing(UNKNOWN_MESSAGE, current_term=2, role="follower")


@pytest.mark.parametrize(
    "shows",
    [
        [showing(FOLLOWER, log={"from": 1, "entries": [ENTRY] * 3})],
        [FOLLOWER, showing(UNKNOWN_LATER, log={"from": 4, "entries": [SECOND] * 2})],
        [
            LEADS_AGAIN[0],
            ASKS_WITH_THREE,
            LEADS_AGAIN[1],
            showing(BEAT, last_log_index=5, last_log_term=2),
        ],
        # The index in a rejection says nothing about its log.
        [REFUSED, showing(FOLLOWER, last_log_index=3)],
    ],
    ids=["log", "change-of-log", "leads-again", "is-refused"],
)
def test_entries_of_a_former_leader_show_by_its_later_steps(shows: list[Json]) -> None:
    is_unknown = shows[-1].get("message") == UNKNOWN_MESSAGE["message"]
    verdict = "inconclusive" if is_unknown else "conforms"
    assert after_start(*LEADS, CRASH, *shows).verdict == verdict
    empty = showing(CRASH, last_log_index=0)
    assert after_start(*LEADS, empty, *shows).verdict == "violates"


def test_entries_of_a_former_leader_show_by_where_it_appends_when_it_leads_again() -> None:
    """It appends entries of its new term from index 4 on."""
    for entry, verdict in ((SECOND, "conforms"), (SECOND | {"term": 3}, "violates")):
        shows = showing(BEAT, log={"from": 4, "entries": [entry] * 2})
        assert after_start(*LEADS, CRASH, *LEADS_AGAIN, shows).verdict == verdict


@pytest.mark.parametrize("is_counted", [False, True])
def test_entries_of_a_former_leader_show_by_the_requests_that_it_accepts(is_counted: bool) -> None:
    """It applies the first of the three entries before the request, which are committed."""
    accepted = request(2, [SECOND], 3, {"prev_log_index": 3, "prev_log_term": 1})
    shows = [showing(accepted, current_term=2, role="follower"), FOLLOWER, applies(1)]
    if is_counted:  # the lines of the sender show the entries
        del accepted["message"]["fields"]["entries"]
        accepted["message"]["fields"]["entry_count"] = 1
        log = {"from": 1, "entries": [ENTRY, ENTRY, ENTRY, SECOND]}
        leads = {"current_term": 2, "voted_for": 2, "role": "leader", "commit_index": 3}
        sender = {"event": "start", "server": 2, "state": leads | {"log": log}}
        beat = {"event": "heartbeat_timeout", "server": 2}
        sent = {"event": "send", "server": 2, "message": accepted["message"]}
        shows = [sender, beat, sent, *shows]
    assert after_start(*LEADS, CRASH, *shows).verdict == "conforms"
    assert after_start(*LEADS, showing(CRASH, last_log_index=0), *shows).verdict == "violates"


def at_second(line: Json) -> Json:
    """``line`` at server 2, where messages arrive from server 1."""
    line = line | {"server": 2}
    if "message" in line:
        line["message"] = line["message"] | {"to": 2, "from": 1}
    return line


@pytest.mark.expensive
@pytest.mark.parametrize(
    "elsewhere",
    [
        [appends(3, entries=[ENTRY])],
        [at_second(request(1, [ENTRY], 0))],
        [UNKNOWN_MESSAGE, applies(1) | {"entry": ENTRY}],
    ],
    ids=["sent", "arrived", "applied"],
)
def test_an_entry_known_only_by_its_index_is_the_one_observed_elsewhere(
    elsewhere: list[Json],
) -> None:
    leads = showing(LEADING, last_log_index=1)
    for command, verdict in (("x", False), ("y", True)):
        log = {"from": 1, "entries": [{"term": 1, "command": command}]}
        shows = showing(at_second(request(1, [], 0)), log=log)
        del shows["message"]["fields"]["entries"]
        shows["message"]["fields"]["entry_count"] = 1
        second = {"event": "start", "server": 2}
        found = after_start(*LEADS, second, leads, *elsewhere, appends(entry_count=1), shows)
        assert (found.verdict == "violates") is verdict


MANY = 70_000


@pytest.mark.expensive
@pytest.mark.parametrize(
    "shows",
    [
        [showing(BEAT, log={"from": MANY + 1, "entries": []})],
        [showing(BEAT, last_log_index=MANY)],
        [BEAT, applies(MANY)],
        [showing(BEAT, commit_index=MANY)],
        [showing(CRASH, last_log_index=MANY)],
        [showing(campaign(2), current_term=2, role="follower", last_log_index=MANY)],
    ],
    ids=["change-of-log", "end-of-log", "applied", "commit-index", "crash", "next-term"],
)
def test_a_leader_may_have_appended_more_entries_than_are_considered(shows: list[Json]) -> None:
    found = after_start(*LEADS, *shows)
    assert found.inconclusive is not None
    assert "may have appended more than" in found.inconclusive.reason
    assert after_start(TIMEOUT, granted(1), applies(MANY)).verdict == "inconclusive"
    assert after_start(TIMEOUT, *shows).verdict == "violates"


# --- the term -------------------------------------------------------------------------------------


def rejects(term: int) -> Json:
    """A rejection, which may name any term."""
    return sends("AppendEntriesReply", term=term, success=False, match_index=0)


ASKS = sends("RequestVote", term=2, last_log_index=0, last_log_term=0)


@pytest.mark.expensive
@pytest.mark.parametrize(
    "shows",
    [
        [showing(BEAT, current_term=2)],
        [BEAT, ASKS],
        [BEAT, rejects(1), ASKS],
        [showing(BEAT, current_term=2), rejects(7)],
        [RESTART, showing(BEAT, current_term=2)],
        [showing(BEAT, current_term=2), showing(TIMEOUT, current_term=3)],
        [showing(BEAT, current_term=2), showing(campaign(7), current_term=7)],
    ],
    ids=[
        "shown",
        "sent",
        "sent-with-a-rejection",
        "shown-with-a-rejection",
        "after-a-restart",
        "then-a-timeout",
        "then-a-message",
    ],
)
def test_an_unknown_message_may_have_raised_the_term_to_the_one_observed_next(
    shows: list[Json],
) -> None:
    assert after_start(UNKNOWN_MESSAGE, *shows).verdict == "inconclusive"
    assert after_start(showing(UNKNOWN_MESSAGE, current_term=0), *shows).verdict == "violates"
