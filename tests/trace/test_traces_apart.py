"""Traces of correct servers that miss lines, or whose steps come apart: none is accused.

And what is found nevertheless: see also ``tests/peers/hashicorp/``, a server with threads.
"""

import json
import random
from collections.abc import Iterable
from contextlib import suppress

import pytest

from model_check.trace.steps import TraceError
from raft_ref import Window
from raft_ref.tracing import EVENTS
from tests.support.apart import CHANGES, Change, all_threads
from tests.support.paths import CASES, TRACES
from tests.support.recorded_runs import CALM, random_trace
from tests.support.trace_lines import (
    BEAT,
    HAS_SENDS,
    RESTART,
    SPARSE,
    START,
    TIMEOUT,
    UNCLAIMED,
    Json,
    encoded,
    granted,
    receives,
    request,
    sends,
    showing,
    verdict_on,
)

APART = ("c07", "c08", "c09", "c22", "c24", "c31")
"""The cases in which a step comes apart, or a crash comes before a line."""


def parsed(lines: list[bytes]) -> list[Json]:
    return [json.loads(line) for line in lines]


def without_claims(lines: list[bytes]) -> list[bytes]:
    head = {name: part for name, part in json.loads(lines[0]).items() if name in UNCLAIMED}
    return [*encoded([head]), *lines[1:]]


def lines_of(case: str) -> list[bytes]:
    (path,) = CASES.glob(f"{case}*.ndjson")
    return path.read_bytes().splitlines(keepends=True)


# --- steps that come apart -----------------------------------------------------------------------


@pytest.mark.parametrize("name", APART)
def test_a_step_may_come_apart(name: str) -> None:
    header, *lines = lines_of(name)
    for claims in ({}, {"complete": list(EVENTS)}):
        found = verdict_on([*encoded([json.loads(header) | claims]), *lines])
        assert (found.verdict, found.potential_violations) == ("conforms", ())


@pytest.mark.parametrize("name", APART)
def test_it_is_a_violation_if_each_line_shows_a_whole_step(name: str) -> None:
    header, *lines = lines_of(name)
    claims = {"complete": [each for each in EVENTS if each != "send"], "synchronous": True}
    assert verdict_on([*encoded([json.loads(header) | claims]), *lines]).verdict == "violates"


@pytest.mark.expensive
@pytest.mark.parametrize("change", CHANGES, ids=[change.__name__ for change in CHANGES])
def test_servers_with_threads_conform(change: Change) -> None:
    assert conforms_with_threads(change, steps=50, seed=16), "the change must alter this trace"


def test_servers_with_threads_may_batch_and_pipeline() -> None:
    assert conforms_with_threads(all_threads, steps=150, seed=3)


def conforms_with_threads(change: Change, steps: int, seed: int) -> bool:
    """Require that a random trace conforms after ``change``. Returns whether that has altered it.

    Messages are lost, repeated and reordered; with odd seeds, batched and pipelined, too.
    """
    options: Json = {"max_entries_per_append": 3, "pipelining": Window(6)} if seed % 2 else {}
    header, *lines = parsed(random_trace(3, steps, seed, **options))
    del header["synchronous"]
    chance = random.Random(seed)  # noqa: S311
    apart = list(change(lines, chance))
    found = verdict_on(encoded([header, *apart]))
    assert (found.verdict, found.violation, found.potential_violations) == ("conforms", None, ())
    return apart != lines


def asks(term: int) -> Json:
    """Server 3, whose log is empty, requests a vote."""
    return receives("RequestVote", 3, term=term, last_log_index=0, last_log_term=0)


NOTHING: Json = {"log": {"from": 1, "entries": []}}
ONE: Json = {"log": {"from": 1, "entries": [{"term": 1, "command": "x"}]}}
OTHER: Json = {"log": {"from": 1, "entries": [{"term": 1, "command": "y"}]}}
PROPOSE: Json = {"event": "propose", "server": 1, "command": "x"}
LED = [showing(TIMEOUT, current_term=1), showing(granted(1), current_term=1, role="leader")]
REPLACED = [{"term": 1, "command": "x"}, {"term": 2, "command": "y"}]


@pytest.mark.expensive
@pytest.mark.parametrize("claims", [{}, {"complete": list(EVENTS)}], ids=["", "complete"])
@pytest.mark.parametrize(
    ("servers", "lines"),
    [
        (
            3,
            [
                showing(TIMEOUT, current_term=1, voted_for=1, role="candidate"),
                showing(RESTART, current_term=0, voted_for=None),
                showing(asks(1), current_term=1, voted_for=3),
                sends("RequestVoteReply", 3, term=1, vote_granted=True),
            ],
        ),
        (
            1,
            [
                showing(TIMEOUT, current_term=1, role="leader"),
                showing(PROPOSE, **ONE),
                showing(RESTART, current_term=0, **NOTHING),
                showing(TIMEOUT, current_term=1, role="leader"),
                showing(PROPOSE | {"command": "y"}, **OTHER),
            ],
        ),
        (
            3,
            [
                *LED,
                showing(asks(2), current_term=2, voted_for=None, role="leader"),
                showing(BEAT, current_term=2, voted_for=3, role="follower"),
                request(2, [], 0) | {"message": request(2, [], 0)["message"] | {"from": 3}},
            ],
        ),
        (
            3,
            [
                *LED,
                showing(asks(2), current_term=2, voted_for=None),
                showing(BEAT, role="leader"),
                showing(BEAT, role="follower"),
            ],
        ),
        (
            3,
            [
                showing(request(1, REPLACED[:1] * 2, 1), current_term=1),
                showing(BEAT, log={"from": 1, "entries": REPLACED[:1] * 2}),
                showing(
                    request(2, REPLACED, 2),
                    current_term=2,
                    commit_index=2,
                    log={"from": 1, "entries": REPLACED[:1] * 2},
                ),
                showing(BEAT, log={"from": 1, "entries": REPLACED}),
            ],
        ),
        (
            3,
            [
                *LED,
                showing(PROPOSE, **NOTHING),
                sends(
                    "AppendEntries",
                    term=1,
                    prev_log_index=0,
                    prev_log_term=0,
                    entries=[{"term": 1, "command": "x"}],
                    leader_commit=0,
                ),
                showing(BEAT, **ONE),
            ],
        ),
        (
            3,
            [
                showing(asks(1), current_term=1),
                showing(asks(2), current_term=2),
                sends("RequestVoteReply", 3, term=1, vote_granted=True),
            ],
        ),
    ],
    ids=[
        "a-candidacy-that-is-lost",
        "a-term-of-one-server-that-is-lost",
        "a-leader-in-a-new-term",
        "a-leader-whose-new-term-shows-first",
        "a-commit-index-before-the-log",
        "a-leader-sends-before-it-stores",
        "a-late-vote-that-no-line-shows",
    ],
)
def test_what_shows_late_or_is_lost_is_no_violation(
    servers: int, lines: list[Json], claims: Json
) -> None:
    header = UNCLAIMED | {"servers": list(range(1, servers + 1))} | claims
    assert verdict_on(encoded([header, START, *lines])).violation is None


# --- missing lines -------------------------------------------------------------------------------


def recorded() -> list[list[bytes]]:
    paths = sorted([*TRACES.glob("*.ndjson"), *CASES.glob("c*.ndjson")])
    traces = [path.read_bytes().splitlines(keepends=True) for path in paths]
    return [trace for trace in traces if verdict_on(trace).verdict == "conforms"]


def require_no_line(traces: Iterable[list[bytes]]) -> None:
    """No line of a trace without claims is needed: without it, nothing is a violation."""
    for lines in map(without_claims, traces):
        for number in range(1, len(lines)):
            found = verdict_on(lines[:number] + lines[number + 1 :])
            assert found.violation is None, lines[number]


@pytest.mark.expensive
@pytest.mark.parametrize("name", APART)
def test_any_line_of_a_step_that_comes_apart_may_be_missing(name: str) -> None:
    require_no_line([lines_of(name)])


@pytest.mark.expensive
def test_any_line_of_servers_with_threads_may_be_missing() -> None:
    header, *lines = parsed(random_trace(2, 11, 3, CALM))
    apart = list(all_threads(lines, random.Random(4)))  # noqa: S311
    assert apart != lines
    assert "apply" in {line["event"] for line in apart}
    require_no_line([encoded([header, *apart])])


def test_any_field_of_a_start_may_be_missing() -> None:
    require_no_field_of_a_start([*map(lines_of, APART), random_trace(3, 10, 1)])


def require_no_field_of_a_start(traces: Iterable[list[bytes]]) -> None:
    for lines in map(without_claims, traces):
        header, *others = parsed(lines[:60])
        for start in (line for line in others if line["event"] == "start"):
            for name in start.get("state", ()):
                state = {key: part for key, part in start["state"].items() if key != name}
                rest = [start | {"state": state} if line is start else line for line in others]
                with suppress(TraceError):  # refused, which accuses no server
                    assert verdict_on(encoded([header, *rest])).violation is None


# --- what is found whatever is missing -----------------------------------------------------------

HEADER: Json = UNCLAIMED | {"servers": [1, 2, 3]}
VOTES = sends("RequestVoteReply", term=1, vote_granted=True)
VOTES_AGAIN = sends("RequestVoteReply", 3, term=1, vote_granted=True)
ASKED = receives("RequestVote", term=1, last_log_index=0, last_log_term=0)
ENTRY = {"term": 1, "command": "x"}
FILLED = receives(
    "AppendEntries", term=1, prev_log_index=0, prev_log_term=0, entries=[ENTRY], leader_commit=0
)
ACKNOWLEDGES = sends("AppendEntriesReply", term=1, success=True, match_index=1)
LOST: Json = {"log": {"from": 1, "entries": []}}


@pytest.mark.parametrize(
    ("lines", "rule"),
    [
        ([ASKED, VOTES, showing(RESTART, current_term=0)], "RESTART-TERM"),
        ([ASKED, VOTES, showing(RESTART, current_term=1, voted_for=None)], "RESTART-VOTE"),
        ([ASKED, VOTES, showing(ASKED, current_term=1, voted_for=3)], "VOTE-ONCE"),
        ([ASKED, VOTES, showing(ASKED, current_term=0)], "TERM-MONOTONIC"),
        ([FILLED, ACKNOWLEDGES, showing(RESTART, current_term=1, **LOST)], "RESTART-LOG"),
        (
            [FILLED, ACKNOWLEDGES, showing(ASKED, current_term=1, **LOST)],
            "FOLLOWER-SPLICE-CONFLICT",
        ),
        (
            [ASKED, VOTES, sends("RequestVoteReply", 3, term=1, vote_granted=True)],
            "VoteOncePerTerm",
        ),
    ],
)
def test_a_server_keeps_what_it_has_promised(lines: list[Json], rule: str) -> None:
    found = verdict_on(encoded([HEADER, START, *lines])).violation
    assert found is not None
    assert found.name == rule


@pytest.mark.parametrize("claims", [{}, HAS_SENDS], ids=["unclaimed", "complete"])
def test_the_loss_of_an_entry_that_was_committed_when_it_arrived_proves_nothing(claims):
    fields = FILLED["message"]["fields"] | {"leader_commit": 1}
    lines = receives("AppendEntries", **fields), ACKNOWLEDGES
    restart = showing(RESTART, current_term=1, **LOST)
    found = verdict_on(encoded([HEADER | claims, START, *lines, restart]))
    assert found.violation is None
    assert [each.name for each in found.potential_violations] == ["RESTART-LOG"]


@pytest.mark.expensive
@pytest.mark.parametrize(
    "lost",
    [{"current_term": 0}, {"current_term": 1, "voted_for": None}, {"current_term": 1, **LOST}],
)
def test_what_no_message_has_promised_may_be_lost_in_a_crash(lost: Json) -> None:
    found = verdict_on(encoded([HEADER, START, ASKED, FILLED, showing(RESTART, **lost)]))
    assert found.violation is None


@pytest.mark.parametrize(("holders", "rule"), [((2,), "RESTART-LOG"), ((2, 3), None)])
def test_a_leader_must_keep_an_entry_if_it_has_counted_its_own_copy(
    holders: tuple[int, ...], rule: str | None
) -> None:
    *earlier, last = (
        receives("AppendEntriesReply", each, term=1, success=True, match_index=1)
        for each in holders
    )
    lines = [
        *LED,
        showing(PROPOSE, **ONE),
        *(showing(each, commit_index=0) for each in earlier),
        showing(last, commit_index=1),
        showing(RESTART, current_term=1, commit_index=0, **LOST),
    ]
    found = verdict_on(encoded([HEADER | {"complete": EVENTS}, START, *lines])).violation
    assert (found and found.name) == rule


def test_a_step_that_a_missing_line_may_explain_is_a_potential_violation() -> None:
    lines = [START, TIMEOUT, showing(BEAT, role="leader")]
    found = verdict_on(encoded([HEADER, *lines]))
    assert found.verdict == "inconclusive"
    assert [each.name for each in found.potential_violations] == ["ELECT-QUORUM"]
    votes = [START, TIMEOUT, granted(1), showing(BEAT, role="leader")]
    assert verdict_on(encoded([HEADER, *votes])).verdict == "conforms"


def test_no_crash_makes_a_leader() -> None:
    lines = [START, TIMEOUT, showing(RESTART, current_term=1, voted_for=1, role="leader")]
    assert verdict_on(encoded([HEADER, *lines])).verdict == "inconclusive"
    assert verdict_on(encoded([HEADER | {"complete": EVENTS}, *lines])).verdict == "violates"


def test_a_term_that_was_read_from_the_disk_is_never_lost() -> None:
    lines = [showing(RESTART, current_term=term, role="follower") for term in (2, 1)]
    assert verdict_on(encoded([HEADER, START, *lines])).verdict == "violates"


def test_a_claim_may_be_about_one_server() -> None:
    lines = [START, TIMEOUT, showing(BEAT, role="leader")]
    for server, verdict in (("1", "violates"), ("2", "inconclusive")):
        claims = {"complete": {server: list(EVENTS)}, "synchronous": True}
        assert verdict_on(encoded([HEADER | claims, *lines])).verdict == verdict


# --- disks that complete their writes later ------------------------------------------------------

WRITES: Json = HEADER | {"complete": [each for each in EVENTS if each != "send"] + ["persist"]}
TERM_AND_VOTE = {"current_term": 1, "voted_for": 2}
VOTED = showing(ASKED, **TERM_AND_VOTE)
ONE_ENTRY: Json = {"log": {"from": 1, "entries": [ENTRY]}}


def persists(**durable: object) -> Json:
    return {"event": "persist", "server": 1, "durable": durable}


ASKS = sends("RequestVote", term=1, last_log_index=0, last_log_term=0)
HOLDS = showing(FILLED, **ONE_ENTRY)
STORES_VOTE = persists(**TERM_AND_VOTE)


@pytest.mark.parametrize(
    ("lines", "rule"),
    [
        ([VOTED, STORES_VOTE, VOTES], None),
        ([VOTED, VOTES], "VOTE-DURABLE"),
        ([VOTED, persists(current_term=1), VOTES], "VOTE-DURABLE"),
        ([TIMEOUT, ASKS], "VOTE-REQUEST-DURABLE"),
        ([HOLDS, persists(current_term=1, last_log_index=1), ACKNOWLEDGES], None),
        ([HOLDS, ACKNOWLEDGES], "ACK-DURABLE"),
        ([HOLDS, persists(current_term=1), ACKNOWLEDGES], "ACK-DURABLE"),
        ([VOTED, STORES_VOTE, showing(RESTART, current_term=0)], "RESTART-TERM"),
        ([VOTED, STORES_VOTE, showing(RESTART, current_term=1, voted_for=None)], "RESTART-VOTE"),
        ([VOTED, showing(RESTART, current_term=0)], None),
        ([VOTED, showing(RESTART, **TERM_AND_VOTE), ASKED, VOTES], None),
    ],
)
def test_a_promise_leaves_when_it_is_durable(lines: list[Json], rule: str | None) -> None:
    found = verdict_on(encoded([WRITES, START, *lines]))
    assert (found.violation and found.violation.name) == rule
    assert rule is not None or found.verdict == "conforms"


def test_writes_without_lines_may_have_ended() -> None:
    assert verdict_on(encoded([HEADER, START, VOTED, VOTES])).verdict == "conforms"


def test_a_candidate_may_ask_for_votes_before_its_own_shows() -> None:
    """As hashicorp's Raft does, which stores that vote while other threads send."""
    state = {"current_term": 1, "role": "candidate", "voted_for": None}
    asks = sends("RequestVote", term=1, last_log_index=0, last_log_term=0)
    lines = [SPARSE | {"synchronous": False}, START, showing(TIMEOUT, **state), asks]
    for line, verdict in (
        (showing(BEAT, **state), "conforms"),
        (showing(BEAT, **state | {"voted_for": 2}), "violates"),
        (showing(BEAT, **state | {"role": "follower"}), "violates"),
        (showing(RESTART, **state), "violates"),
    ):
        assert verdict_on(encoded([*lines, line])).verdict == verdict
    takes_back = [showing(BEAT, **state | {"voted_for": 1}), showing(BEAT, **state)]
    assert verdict_on(encoded([*lines, *takes_back])).verdict == "violates"
