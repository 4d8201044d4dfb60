"""Faults that are found although the trace shows little of the step."""

from typing import Any

import pytest

from tests.support.trace_lines import (
    GRANT,
    HEAD,
    LACKS_SENDS,
    START,
    Json,
    arrival,
    encoded,
    verdict_on,
)

ENTRY = {"term": 1, "command": "x"}
LED: list[Json] = [
    {**HEAD, "servers": [1, 2, 3], **LACKS_SENDS},
    START,
    {"event": "election_timeout", "server": 1},
    {"event": "receive", "server": 1, "message": {"from": 2, "to": 1, **GRANT}},
    {"event": "propose", "server": 1, "command": "x"}
    | {"state": {"role": "leader", "commit_index": 0, "log": {"from": 1, "entries": [ENTRY]}}},
]
"""Server 1 leads term 1, with one entry."""


def sends(**fields: Any) -> Json:
    """Server 1 sends a request of which only the number of entries is logged."""
    at_first = {"term": 1, "prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
    message = {"from": 1, "to": 2, "kind": "AppendEntries", "fields": at_first | fields}
    return {"event": "send", "server": 1, "message": message}


def violation(*lines: Json) -> str | None:
    found = verdict_on(encoded(lines)).violation
    return None if found is None else found.name


# --- requests without their entries ---------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("fields", "rule"),
    [
        ({"entry_count": 1}, None),
        ({"prev_log_index": 1, "prev_log_term": 1, "entry_count": 0}, None),
        ({"entry_count": 2}, "APPEND-TRUTHFUL"),
        ({"prev_log_index": 1, "prev_log_term": 1, "entry_count": 1}, "APPEND-TRUTHFUL"),
        ({"prev_log_index": 2, "prev_log_term": 1, "entry_count": 1}, "APPEND-TRUTHFUL"),
        ({"entry_count": 1, "leader_commit": 1}, "APPEND-COMMIT"),
        ({"entry_count": 1, "term": 2}, "APPEND-LEADER"),
    ],
)
def test_a_request_without_its_entries_is_judged(fields: Json, rule: str | None) -> None:
    assert violation(*LED, sends(**fields)) == rule


def test_a_request_without_its_entries_is_sent_only_by_a_leader() -> None:
    follows = arrival(term=2, entries=[], leader_commit=0) | {"state": {"role": "follower"}}
    assert violation(*LED, follows) is None
    assert violation(*LED, follows, sends(entry_count=1)) == "APPEND-LEADER"
    assert violation(*LED, follows, sends(entry_count=1, term=2)) == "APPEND-LEADER"


# --- terms that rise unobserved -------------------------------------------------------------------


def shows(term: int) -> Json:
    return {"event": "heartbeat_timeout", "server": 1, "state": {"current_term": term}}


def asks(term: int) -> Json:
    fields = {"term": term, "last_log_index": 0, "last_log_term": 0}
    message = {"from": 1, "to": 2, "kind": "RequestVote", "fields": fields}
    return {"event": "send", "server": 1, "message": message}


TIMEOUT: Json = {"event": "election_timeout", "server": 1}
RISES = [
    ([TIMEOUT], 1),
    ([TIMEOUT, asks(1)], 1),
    ([TIMEOUT, asks(3)], 3),  # unusual, but it rises by the candidacy of the server
    ([arrival(term=5, entries=[], leader_commit=0)], 5),
    ([{"event": "restart", "server": 1}], 0),
    ([{"event": "heartbeat_timeout", "server": 1}], 0),
    ([{"event": "propose", "server": 1, "command": "x"}], 0),
]
"""Steps of which the term was not observed, and the highest term after them."""


@pytest.mark.parametrize(("lines", "term"), RISES)
def test_an_unobserved_term_rises_only_as_far_as_the_event_allows(
    lines: list[Json], term: int
) -> None:
    begins = [LED[0], START, *lines]
    assert violation(*begins, shows(term)) is None
    assert violation(*begins, shows(term + 1)) == "TERM-ADOPT"


def test_a_term_that_rose_unobserved_does_not_fall() -> None:
    rises = [LED[0], START, arrival(term=5, entries=[], leader_commit=0), TIMEOUT, asks(6)]
    assert violation(*rises, shows(5)) == "TERM-MONOTONIC"
    assert violation(*rises, shows(6)) is None


def test_a_server_votes_once_in_an_unobserved_term() -> None:
    request: Json = {"term": 4, "last_log_index": 0, "last_log_term": 0}
    grants = {"kind": "RequestVoteReply", "fields": {"term": 4, "vote_granted": True}}

    def grant(to: int) -> list[Json]:
        asked = {"from": to, "to": 1, "kind": "RequestVote", "fields": request}
        return [
            {"event": "receive", "server": 1, "message": asked},
            {"event": "send", "server": 1, "message": {"from": 1, "to": to, **grants}},
        ]

    assert violation(LED[0], START, *grant(2), *grant(2)) is None
    assert violation(LED[0], START, *grant(2), *grant(3)) == "VOTE-TRUTHFUL"


# --- applied entries ------------------------------------------------------------------------------


def test_applied_entries_are_compared_though_the_state_is_uncertain() -> None:
    """Neither the term nor the role of server 2 is observed, but the entry that it applies is."""

    def takes(server: int, term: int, command: str, **state: Any) -> list[Json]:
        entry = {"term": term, "command": command}
        request = arrival(term=term, entries=[entry], leader_commit=1)
        request["message"] |= {"from": 3, "to": server}
        return [
            {"event": "start", "server": server},
            request | {"server": server} | ({"state": state} if state else {}),
            {"event": "apply", "server": server, "index": 1, "entry": entry},
        ]

    first = takes(1, 1, "x", current_term=1, role="follower", commit_index=1)
    assert violation(LED[0], *first, *takes(2, 1, "x")) is None
    assert violation(LED[0], *first, *takes(2, 2, "y")) == "StateMachineSafety"


# --- servers without a vote -----------------------------------------------------------------------


def test_an_outdated_leader_without_a_vote_is_conclusive() -> None:
    """Its requests are rejected."""
    learns = arrival(term=5, entries=[], leader_commit=0) | {"state": {"current_term": 5}}
    outside = arrival(term=4, entries=[], leader_commit=0)
    outside["message"]["from"] = 9
    found = verdict_on(encoded([LED[0], START, learns, outside, shows(5)]))
    assert found.verdict == "conforms"
    outside["message"]["fields"]["term"] = 5
    found = verdict_on(encoded([LED[0], START, learns, outside, shows(5)]))
    assert found.verdict == "inconclusive"
