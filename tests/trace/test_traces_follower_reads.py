"""Reads at followers in traces, whatever ids their requests have."""

import json

import pytest

from tests.support.sizes import each_value_once
from tests.support.snapshot_traces import LOGGERS, feature_trace, outcome
from tests.support.trace_lines import ENTRY, HEAD, LEADS, START, Json, applies, showing, verdict_on
from tests.trace.test_traces_reads import COMPLETE


def passing(kind: str, source: int, destination: int, **fields: object) -> list[Json]:
    message = {"from": source, "to": destination, "kind": kind, "fields": {"term": 1, **fields}}
    send = {"event": "send", "server": source, "message": message}
    return [send, send | {"event": "receive", "server": destination}]


def append(**fields: object) -> list[Json]:
    empty = {"prev_log_index": 0, "prev_log_term": 0, "entries": [], "leader_commit": 0}
    return passing("AppendEntries", 1, 2, **empty | fields)


def acknowledge(index: int = 0, **fields: object) -> list[Json]:
    return passing("AppendEntriesReply", 2, 1, success=True, match_index=index, **fields)


def round_of(number: int) -> list[Json]:
    return [*append(round=number), *acknowledge(round=number)]


READ: Json = {"event": "read", "server": 2, "read": 1}
COMMITTED = [
    *(START, START | {"server": 2}, LEADS[0]),
    *passing("RequestVote", 1, 2, last_log_index=0, last_log_term=0),
    *passing("RequestVoteReply", 2, 1, vote_granted=True),
    {"event": "propose", "server": 1, "command": "x"},
    *append(entries=[ENTRY]),
    *acknowledge(1),
    applies(1),
]
CATCHES_UP = [*append(entries=[ENTRY], leader_commit=1), applies(1) | {"server": 2}]
NEXT_TERM = showing({"event": "election_timeout", "server": 2}, current_term=2)


def ready(index: int) -> Json:
    return {"event": "read_ready", "server": 2, "read": 1, "index": index}


def ask(name: object = "k") -> list[Json]:
    return [READ, *passing("ReadIndex", 2, 1, id=name)]


def give(index: int, name: object = "k") -> list[Json]:
    return passing("ReadIndexReply", 1, 2, id=name, index=index)


FIRST = [*CATCHES_UP, *ask(), *round_of(1), *give(1), ready(1)]
CASES = {
    "correct": (FIRST, "conforms"),
    "in the next term": ([*FIRST[:-1], NEXT_TERM, ready(1)], "conforms"),
    "an id is used again": ([*FIRST, *ask(), *round_of(2), *give(1), ready(1)], "conforms"),
    "ids fall": ([*FIRST, *ask("a"), *round_of(2), *give(1, "a"), ready(1)], "conforms"),
    "a retry": ([*FIRST[:-2], *ask()[1:], *give(1), ready(1)], "conforms"),
    "before the index is applied": ([*ask(), *round_of(1), *give(1), ready(0)], "READ-INDEX"),
    "as if it were applied": ([*ask(), *round_of(1), *give(1), ready(1)], "READ-APPLIED"),
    "without a reply": ([*FIRST[:-2], ready(1)], "READ-LEADER"),
    "by the reply to another": ([*FIRST, *ask("a"), give(1)[1], ready(1)], "READ-LEADER"),
    "by a copy of an old reply": ([*FIRST, *ask(), give(1)[1], ready(1)], "READ-LEADER"),
    "without a round": ([*ask(), *give(1)], "READ-REPLY"),
    "without a second round": ([*FIRST, *ask(), *give(1)], "READ-REPLY"),
    "with an old index": ([*ask(), *round_of(1), *give(0)], "READ-REPLY"),
}
HEADER = HEAD | {"servers": [1, 2, 3], "complete": [*COMPLETE, "send"], "features": ["read_index"]}


@pytest.mark.expensive
@pytest.mark.parametrize(("lines", "expected"), CASES.values(), ids=CASES)
def test_reads_of_a_follower(lines: list[Json], expected: str) -> None:
    assert outcome([HEADER, *COMMITTED, *lines]) == expected


@pytest.mark.expensive
@pytest.mark.parametrize("name", [name for name in CASES if CASES[name][1] == "conforms"])
@pytest.mark.parametrize("first", [1, 2])
@each_value_once
def test_the_lines_of_one_server_may_come_first(name: str, first: int) -> None:
    lines = sorted([*COMMITTED, *CASES[name][0]], key=lambda each: each["server"] != first)
    assert outcome([HEADER, *lines]) == "conforms"


@pytest.mark.parametrize(
    ("name", "expected"),
    [("in the next term", "inconclusive"), ("before the index is applied", "LinearizableReads")],
)
def test_messages_with_other_fields_leave_only_the_property(name: str, expected: str) -> None:
    lines = json.loads(json.dumps([*COMMITTED, *CASES[name][0]]).replace('"id"', '"context"'))
    assert outcome([HEADER | {"chronological": True}, *lines]) == expected


@pytest.mark.expensive
@pytest.mark.parametrize("logger", LOGGERS)
def test_random_runs_of_the_core_are_not_accused(logger: str) -> None:
    assert not_accused(seed=3, steps=90, logger=logger)


def not_accused(seed: int, steps: int, logger: str) -> int:
    """The number of read indexes in a random run. Every other run has kinds without a prefix."""
    reads = ("read_index", "read_index", "lease_reads")[seed % 3]
    lines = feature_trace(3, steps, seed, "snapshots", "noop", reads, "follower_reads")
    if seed % 2:
        lines = [each.replace(b"raft.ReadIndex", b"ReadIndex") for each in lines]
    found = verdict_on(LOGGERS[logger](lines, seed))
    assert found.violation is None
    assert found.verdict == "conforms" or logger in ("sparse", "lossy"), found.reason
    return sum(b"ReadIndexReply" in each for each in lines)
