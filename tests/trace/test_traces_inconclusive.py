"""Traces are inconclusive where they show too little, and only there."""

from typing import Any

import pytest

from model_check.trace.verdict import NEVER_SENT
from tests.support.trace_lines import (
    BEAT,
    ENTRY,
    HAS_SENDS,
    RESTART,
    SPARSE,
    START,
    TIMEOUT,
    UNKNOWN_MESSAGE,
    Json,
    after_start,
    applies,
    campaign,
    encoded,
    granted,
    receives,
    request,
    sends,
    showing,
    verdict_on,
)
from tests.trace.test_traces_partial import UNKNOWN, begun

# --- before the trace -----------------------------------------------------------------------------

OLD: Json = {"term": 2, "command": "old"}


def after(state: Json, *lines: Json) -> tuple[str, str]:
    """The verdict on server 1, which starts in ``state`` of term 3, and why it is inconclusive."""
    header, start = begun(**state)
    found = verdict_on(encoded([header | SPARSE, start, *lines]))
    return found.verdict, "" if found.inconclusive is None else found.inconclusive.reason


@pytest.mark.parametrize(
    "shown",
    [
        {"last_log_index": 4},
        {"log": {"from": 5, "entries": []}},
        {"log": {"from": 4, "entries": [OLD | {"term": 3}] * 4}, "last_log_index": 7},
    ],
)
def test_a_log_that_ends_before_the_trace_is_inconclusive(shown: Json) -> None:
    verdict, reason = after(UNKNOWN, showing(RESTART, **shown))
    assert verdict == "inconclusive"
    assert reason.startswith("the log now ends among entries from before the trace")


@pytest.mark.parametrize("size", [5, 2**52])
@pytest.mark.parametrize(
    ("base", "entries", "verdict"),
    [(-5, 0, "violates"), (-2, 1, "violates"), (-2, 2, "conforms"), (0, 0, "conforms")],
)
def test_a_restart_may_not_lose_entries_of_the_snapshot_of_the_start(
    size: int, base: int, entries: int, verdict: str
) -> None:
    """It may load an older snapshot, if it still has all entries after that."""

    def state(index: int, count: int) -> Json:
        log = {"from": index + 1, "entries": [OLD] * count}
        return {"snapshot_index": index, "snapshot_term": 2 if index else 0, "log": log}

    start = showing(START, current_term=3, voted_for=None, role="follower", commit_index=0)
    lines = [showing(start, **state(size, 0)), showing(RESTART, **state(size + base, entries))]
    found = verdict_on(encoded([SPARSE, *lines]))
    assert found.verdict == verdict
    assert found.violation is None or found.violation.name == "RESTART-LOG"


def test_the_last_entry_before_the_trace_is_known() -> None:
    for term, verdict in ((2, "conforms"), (3, "violates")):
        shows = showing(BEAT, last_log_index=5, last_log_term=term)
        assert after(UNKNOWN, shows) == (verdict, "")


@pytest.mark.parametrize(
    ("term", "prev_log_index", "entries", "is_open"),
    [
        (3, 3, [OLD, {"term": 3, "command": "x"}], True),
        (3, 4, [{"term": 3, "command": "x"}], True),
        (3, 3, [OLD, OLD, {"term": 3, "command": "x"}], False),
        (2, 3, 2 * [{"term": 1, "command": "x"}], False),  # of a term that is over
    ],
)
def test_a_request_that_replaces_the_last_entry_before_the_trace_is_inconclusive(
    term: int, prev_log_index: int, entries: list[Json], is_open: bool
) -> None:
    prev = {"prev_log_index": prev_log_index, "prev_log_term": min(2, entries[0]["term"])}
    arrives = request(term, entries, 0, prev)
    verdict, reason = after(UNKNOWN, arrives, showing(BEAT, current_term=3))
    assert verdict == ("inconclusive" if is_open else "conforms")
    assert ("a request replaces entries from before the trace" in reason) is is_open


def test_it_is_inconclusive_even_if_the_request_may_have_been_rejected() -> None:
    """An unknown message may have raised the term beyond that of the request."""
    arrives = request(4, [OLD, {"term": 4, "command": "x"}], 0, {"prev_log_index": 3})
    arrives["message"]["fields"]["prev_log_term"] = 2
    _, reason = after(UNKNOWN, UNKNOWN_MESSAGE, arrives, showing(BEAT, current_term=5))
    assert reason.startswith("a request replaces entries from before the trace")


@pytest.mark.parametrize(
    ("state", "shown"),
    [
        (UNKNOWN | {"current_term": 0, "snapshot_term": 1}, {"commit_index": 5}),
        ({"role": "candidate", "voted_for": 1, "last_log_index": 0}, {"role": "leader"}),
    ],
    ids=["commits", "is-elected"],
)
def test_a_message_from_before_the_trace_may_have_allowed_a_step(state: Json, shown: Json) -> None:
    verdict, reason = after(state, showing(BEAT, **shown))
    assert verdict == "inconclusive"
    assert "a message that arrived before the trace began may have allowed the step" in reason


# --- evidence -------------------------------------------------------------------------------------


def acknowledges(term: int) -> Json:
    return sends("AppendEntriesReply", term=term, success=True, match_index=5)


@pytest.mark.parametrize(
    ("prev", "entries", "verdict"),
    [
        ({"prev_log_index": 5, "prev_log_term": 2}, [], "conforms"),
        ({"prev_log_index": 5, "prev_log_term": 3}, [], "violates"),
        ({"prev_log_index": 3, "prev_log_term": 2}, [OLD] * 2, "conforms"),
    ],
    ids=["its-last", "another", "all-of-it"],
)
def test_a_request_that_agrees_with_a_snapshot_confirms_it(
    prev: Json, entries: list[Json], verdict: str
) -> None:
    later = showing(campaign(4), current_term=4, role="follower")
    arrives = showing(request(4, entries, 0, prev), current_term=4, role="follower")
    assert after(UNKNOWN, later, arrives, acknowledges(4))[0] == verdict


def test_a_vote_of_a_term_that_the_candidate_does_not_enter_does_not_count() -> None:
    ignores = showing(granted(5), current_term=1, role="candidate")
    found = after_start(TIMEOUT, ignores, showing(BEAT, current_term=1, role="leader"))
    assert found.verdict == "violates"


def test_unknown_messages_may_together_have_been_a_majority_of_votes() -> None:
    header = SPARSE | {"servers": [1, 2, 3, 4, 5]}
    leads = showing(BEAT, current_term=1, role="leader")
    two = [showing(receives("Gossip", source), role="candidate") for source in (2, 3)]
    for unknown, verdict in ((two, "inconclusive"), (two[:1], "violates")):
        assert verdict_on(encoded([header, START, TIMEOUT, *unknown, leads])).verdict == verdict


def test_entries_may_be_applied_again_after_every_restart() -> None:
    """Even if fewer were applied in between."""
    header = SPARSE | {"complete": ["apply", "start"]}
    takes = request(1, [ENTRY] * 3, 3)
    crash = showing(RESTART, commit_index=0)
    later = showing(campaign(2), current_term=2, commit_index=0)
    three = [applies(index) for index in (1, 2, 3)]
    lines = [takes, *three, crash, later, applies(1), crash, BEAT, *three]
    assert verdict_on(encoded([header, START, *lines])).verdict == "conforms"


# --- a leader without a vote ----------------------------------------------------------------------


@pytest.mark.parametrize("entries", [{"entries": []}, {"entry_count": 1}])
@pytest.mark.parametrize("before", [[], [UNKNOWN_MESSAGE]], ids=["all-known", "one-unknown"])
def test_a_leader_without_a_vote_is_inconclusive_unless_it_is_certainly_outdated(
    before: list[Json], entries: Json
) -> None:
    """An unknown message may have raised the term, or not."""
    fields = {"term": 5, "prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0} | entries
    outside = receives("AppendEntries", 9, **fields)
    found = after_start(*before, outside, showing(BEAT, current_term=6))
    assert found.inconclusive is not None
    assert found.inconclusive.reason.startswith("S4, which has no vote, leads term 5")


# --- messages -------------------------------------------------------------------------------------


def lines_of(*lines: Json) -> list[bytes]:
    """A trace with a line for every message sent."""
    return encoded([{**SPARSE, **HAS_SENDS}, START, {**START, "server": 2}, *lines])


def at_second(kind: str, **fields: Any) -> Json:
    """A message of server 1 arrives at server 2."""
    message = {"from": 1, "to": 2, "kind": kind, "fields": fields}
    return {"event": "receive", "server": 2, "message": message}


def test_an_unknown_message_must_have_been_sent() -> None:
    says = {"event": "send", "server": 1, "message": at_second("Gossip")["message"]}
    assert verdict_on(lines_of(BEAT, says, at_second("Gossip"))).verdict == "conforms"
    found = verdict_on(lines_of(BEAT, at_second("Gossip"))).violation
    assert found is not None
    assert found.name == NEVER_SENT


def test_a_request_of_an_early_term_may_have_been_sent_before_the_trace() -> None:
    """Server 2 starts in term 1. It may have sent messages of that term before the trace."""
    header, start = begun(current_term=1, last_log_index=0)
    header, start = header | HAS_SENDS, start | {"server": 2}
    for term, verdict in ((1, None), (2, NEVER_SENT)):
        fields = REQUEST | {"term": term, "entry_count": 1}
        arrives = receives("AppendEntries", 2, **fields)
        found = verdict_on(encoded([header, start, START, arrives])).violation
        assert (None if found is None else found.name) == verdict


def test_a_request_without_entries_shows_all_of_them() -> None:
    arrives = receives("AppendEntries", 2, **REQUEST, entry_count=0)
    assert after_start(showing(arrives, current_term=2)).verdict == "conforms"


def test_a_step_ends_with_its_last_output() -> None:
    fields = {"term": 1, "last_log_index": 0, "last_log_term": 0}
    found = after_start(TIMEOUT, sends("RequestVote", **fields), sends("RequestVote", 3, **fields))
    assert found.last is not None
    assert found.last.number == 5


REQUEST: Json = {"term": 2, "prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
EITHER: list[Json] = [
    receives("AppendEntries", 3, **REQUEST | {"term": 1, "entries": [ENTRY]}),
    TIMEOUT,
    granted(2) | {"message": granted(2)["message"] | {"from": 3}},
    BEAT,
    sends("AppendEntries", **REQUEST, entry_count=1),
]
"""Server 1 has taken an entry, or not. As leader, it sends that entry, or one of its own."""


@pytest.mark.expensive
@pytest.mark.parametrize("entry", [ENTRY, {"term": 2, "command": "y"}])
def test_a_message_that_may_be_either_of_two_may_arrive_as_either(entry: Json) -> None:
    arrives = at_second("AppendEntries", **REQUEST, entries=[entry])
    assert verdict_on(lines_of(*EITHER, arrives)).violation is None


@pytest.mark.expensive
@pytest.mark.parametrize("term", [1, 2])
def test_a_message_that_may_be_either_of_two_is_inconclusive_without_its_entries(term: int) -> None:
    arrives = at_second("AppendEntries", **REQUEST, entry_count=1)
    shows = showing(arrives, last_log_index=1, last_log_term=term)
    found = verdict_on(lines_of(*EITHER, shows))
    assert found.verdict == "inconclusive"
    assert found.inconclusive is not None
    assert found.inconclusive.reason.startswith(
        "the trace does not show the entries that S1 has sent"
    )


# --- several possible states ----------------------------------------------------------------------


def other_server(line: Json) -> Json:
    """``line`` at server 3."""
    line = line | {"server": 3}
    if "message" in line:
        line["message"] = line["message"] | {"to": 3}
    return line


def test_a_leader_may_have_taken_an_entry_unobserved() -> None:
    """The committed entry has arrived; the trace does not show whether the server took it."""
    committed = showing(request(1, [ENTRY], 1), current_term=1, commit_index=1, role="follower")
    second = [other_server(line) for line in (START, committed)]
    elected = [TIMEOUT, showing(granted(2), current_term=2, role="leader")]
    takes = showing(request(1, [ENTRY], 0), current_term=1, role="follower")
    assert after_start(takes, *second, *elected).verdict == "conforms"
    lacks = showing(takes, last_log_index=0)
    found = after_start(lacks, *second, *elected).violation
    assert found is not None
    assert found.name == "LeaderCompleteness"


def test_an_applied_entry_is_compared_only_if_it_is_certain() -> None:
    """It is the first entry, committed by an unknown message, or the one that replaces it."""
    replaced: Json = {"term": 2, "command": "y"}
    takes = showing(request(1, [ENTRY], 0), current_term=1, role="follower")
    unknown = showing(UNKNOWN_MESSAGE, current_term=1, role="follower")
    arrives = showing(request(2, [replaced], 1), current_term=2, role="follower")
    either = [takes, unknown, arrives, applies(1)]
    elsewhere = [START, request(2, [replaced], 1), applies(1) | {"entry": replaced}]
    lines = [*map(other_server, elsewhere), *either]
    assert after_start(*lines).verdict == "conforms"
    found = after_start(*lines[:-1], applies(1) | {"entry": ENTRY}).violation
    assert found is not None
    assert found.name == "StateMachineSafety"
