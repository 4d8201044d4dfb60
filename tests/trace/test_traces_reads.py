"""Reads in traces: by the rules, and by what happened before them."""

import pytest

from model_check.trace.judge import judge_trace
from model_check.trace.native import reader
from model_check.trace.steps import Place
from tests.support.snapshot_traces import outcome
from tests.support.trace_lines import (
    BEAT,
    LEADS,
    RESTART,
    SPARSE,
    START,
    UNCLAIMED,
    Json,
    applies,
    encoded,
    receives,
    sends,
    showing,
    verdict_on,
)

READ: Json = {"event": "read", "server": 1, "read": 7}
LOST: Json = {"event": "read_lost", "server": 1, "read": 7}
EXPIRES: Json = {"event": "lease_expired", "server": 1, "round": 1}
ROUND = sends(
    "AppendEntries",
    term=1,
    prev_log_index=0,
    prev_log_term=0,
    entry_count=0,
    leader_commit=0,
    round=1,
)
ANSWER = receives("AppendEntriesReply", term=1, success=True, match_index=0, round=1)
ACKNOWLEDGED = receives("AppendEntriesReply", term=1, success=True, match_index=1)
COMMITS = [showing(ACKNOWLEDGED, commit_index=1), applies(1)]
COMPLETE = [*SPARSE["complete"], "apply", "read", "lease_expired", "contact_lost"]


def ready(index: int) -> Json:
    return {"event": "read_ready", "server": 1, "read": 7, "index": index}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("feature", "lines", "whole", "apart"),
    [
        ("read_index", [*COMMITS, READ, ROUND, ANSWER, ready(1)], "conforms", "conforms"),
        ("read_index", [READ, ROUND, *COMMITS, ANSWER, ready(0)], "conforms", "conforms"),
        # It could have committed the entry before the read, but no line shows that it has.
        ("read_index", [ACKNOWLEDGED, READ, ROUND, ANSWER, ready(0)], "conforms", "conforms"),
        ("read_index", [*COMMITS, READ, ROUND, ANSWER, ready(0)], "READ-INDEX", "READ-INDEX"),
        ("read_index", [ROUND, READ, ANSWER, ready(0)], "READ-CONFIRMED", "READ-CONFIRMED"),
        ("read_index", [READ, ROUND, ANSWER, ready(1)], "READ-APPLIED", "inconclusive"),
        ("read_index", [ready(0)], "inconclusive", "inconclusive"),
        ("lease_reads", [ROUND, ANSWER, ACKNOWLEDGED, READ, ready(0)], "conforms", "conforms"),
        ("lease_reads", [ROUND, EXPIRES, ANSWER, READ, ready(0)], "LEASE-GRANT", "LEASE-GRANT"),
    ],
)
def test_reads_of_a_leader(feature: str, lines: list[Json], whole: str, apart: str) -> None:
    header = SPARSE | {"complete": COMPLETE, "features": [feature]}
    outputs = ("send", "apply", "read_ready")
    led = [each if each["event"] in outputs else showing(each, role="leader") for each in lines]
    assert outcome([header, START, *LEADS, *led]) == whole
    assert outcome([header | {"synchronous": False}, START, *LEADS, *led]) == apart


def test_rules_that_are_not_judged_are_reported() -> None:
    def lacking(header: Json) -> tuple[str, ...]:
        return verdict_on(encoded([header, START, READ, LOST])).trace.unjudged["READ-APPLIED"]

    assert lacking(SPARSE) == ("read_index",)
    assert lacking(SPARSE | {"features": ["read_index"]}) == ("read", "apply")


ELSEWHERE = applies(1) | {"server": 2}
HEARS = receives("Gossip")
TELLS = HEARS | {"event": "send", "server": 2}
IN_TIME, ALL_SENDS = {"chronological": True}, {"complete": ["send"]}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("claims", "lines", "is_stale"),
    [
        ({}, [applies(1), RESTART, READ], True),
        ({}, [READ, ready(1), READ], True),
        ({}, [READ, LOST, applies(1), READ], True),
        ({}, [READ, applies(1)], False),
        ({}, [showing(READ, commit_index=1)], False),
        ({}, [ELSEWHERE, READ], False),
        (IN_TIME, [ELSEWHERE, READ], True),
        (IN_TIME, [BEAT | {"server": 2}, READ, ELSEWHERE], False),
        (ALL_SENDS, [ELSEWHERE, TELLS, HEARS, READ], True),
        (ALL_SENDS, [HEARS, READ, ELSEWHERE, TELLS], True),
        (ALL_SENDS, [ELSEWHERE, TELLS, READ, HEARS], False),
        (ALL_SENDS, [TELLS, ELSEWHERE, TELLS, HEARS, READ], False),  # it may be the first copy
        ({}, [ELSEWHERE, TELLS, HEARS, READ], False),  # or one without a line
    ],
)
def test_only_a_commit_that_happened_before_makes_a_read_stale(
    claims: Json, lines: list[Json], is_stale: bool
) -> None:
    found = outcome([UNCLAIMED | claims, START, START | {"server": 2}, *lines, ready(0)])
    assert found == ("LinearizableReads" if is_stale else "inconclusive")


def test_lines_of_different_files_are_in_no_order() -> None:
    files = {"a": [ELSEWHERE], "b": [START, BEAT, READ, ready(0)]}
    lines = (
        (Place(number, name), line)
        for name, events in files.items()
        for number, line in enumerate(encoded([UNCLAIMED | IN_TIME, *events]), start=1)
    )
    assert judge_trace(reader.read(lines)).violation is None
