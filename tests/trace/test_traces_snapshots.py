"""Traces with snapshots: legal ones are judged to the end, and corrupted ones are caught."""

import gzip
import json
from typing import Any

import pytest

from model_check.trace import late
from tests.support.paths import TRACES
from tests.support.sizes import each_value_once
from tests.support.snapshot_traces import LOGGERS, feature_trace, outcome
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
    after_third,
    applies,
    encoded,
    granted,
    receives,
    request,
    sends,
    showing,
    verdict_on,
)

FEATURE_SETS = (
    ("snapshots",),
    ("snapshots", "read_index", "noop"),
    ("snapshots", "lease_reads", "sticky"),
)


@pytest.mark.expensive
@pytest.mark.parametrize("logger", LOGGERS)
@pytest.mark.parametrize("seed", [1, 2])
@each_value_once
def test_random_runs_of_the_core_are_not_accused(seed: int, logger: str) -> None:
    assert b'"event":"compact"' in b"".join(not_accused(seed, 70, logger))


def not_accused(seed: int, steps: int, logger: str) -> list[bytes]:
    """The complete trace of a random run, which must violate nothing as ``logger`` writes it."""
    lines = feature_trace((3, 3, 3, 2, 3, 1, 5)[seed % 7], steps, seed, *FEATURE_SETS[seed % 3])
    found = verdict_on(LOGGERS[logger](lines, seed))
    assert found.violation is None
    assert found.reason is None or logger in ("sparse", "lossy")
    return lines


def snapshot(index: int, last_term: int, term: int = 2) -> Json:
    return {"term": term, "last_included_index": index, "last_included_term": last_term}


def offered(index: int, last_term: int, term: int = 2) -> Json:
    return receives("raft.InstallSnapshot", **snapshot(index, last_term, term))


def based(line: Json, index: int, term: int, *entries: Json, **state: Any) -> Json:
    """``line`` with a log of a snapshot and ``entries``."""
    log = {"from": index + 1, "entries": entries}
    return showing(line, snapshot_index=index, snapshot_term=term, log=log, **state)


def resends(prev_log_term: int) -> Json:
    fields: Json = {"prev_log_index": 1, "entries": [ENTRY] * 2, "leader_commit": 0}
    return sends("AppendEntries", **fields, prev_log_term=prev_log_term, term=2)


MAX_MESSAGES = 2
"""For ``stored-late``, in the place of the checker's own limit."""
COMPACT: Json = {"event": "compact", "server": 1}
HAS_THREE = [based(request(1, [ENTRY] * 3, 2), 0, 0, *[ENTRY] * 3, commit_index=2), applies(1)]
"""Server 1 holds three entries, has committed two, and applied one."""
COMPACTED = [applies(2), based(COMPACT, 2, 1, ENTRY, commit_index=2)]
ELECTED = [TIMEOUT, showing(granted(2), role="leader", commit_index=2)]
ACKNOWLEDGES = sends("AppendEntriesReply", term=2, success=True, match_index=5)

CASES: dict[str, tuple[list[Json], str, str]] = {
    "compacts": (COMPACTED, "conforms", "conforms"),
    "uncommitted": (
        [based(COMPACT, 3, 1, commit_index=2)],
        "SNAPSHOT-COMMITTED",
        "SNAPSHOT-COMMITTED",
    ),
    "unapplied": (COMPACTED[1:], "SNAPSHOT-APPLIED", "inconclusive"),
    "other-term": ([applies(2), based(COMPACT, 2, 2)], "SNAPSHOT-SOURCE", "SnapshotsAreCommitted"),
    "from-nowhere": ([based(BEAT, 5, 1)], "SNAPSHOT-SOURCE", "inconclusive"),
    "from-unknown": ([based(UNKNOWN_MESSAGE, 5, 1)], "inconclusive", "inconclusive"),
    "installs": ([based(offered(5, 2), 5, 2), ACKNOWLEDGES], "conforms", "conforms"),
    "inferred": ([offered(5, 2), ACKNOWLEDGES, based(RESTART, 5, 2)], "conforms", "conforms"),
    "skips-what-it-holds": (
        [offered(3, 1), request(2, [SECOND], 4, after_third()), applies(4)],
        "conforms",
        "conforms",
    ),
    "not-installed": (
        [showing(offered(5, 2), last_log_index=3), ACKNOWLEDGES],
        "ACK-CONFIRMED",
        "ACK-CONFIRMED",
    ),
    "drops-suffix": ([based(offered(2, 1), 2, 1)], "SNAPSHOT-KEEPS", "inconclusive"),
    "goes-back": (
        [*COMPACTED, based(offered(1, 1), 1, 1, ENTRY, ENTRY)],
        "SNAPSHOT-AHEAD",
        "inconclusive",
    ),
    "restarts-earlier": ([*COMPACTED, based(RESTART, 1, 1, ENTRY, ENTRY)], "conforms", "conforms"),
    "restarts-later": ([applies(2), based(RESTART, 2, 1, ENTRY)], "conforms", "conforms"),
    "lost": (
        [based(offered(5, 2), 5, 2), based(RESTART, 0, 0, *[ENTRY] * 3)],
        "RESTART-LOG",
        "conforms",
    ),
    "lost-after-promise": (
        [based(offered(5, 2), 5, 2), ACKNOWLEDGES, based(RESTART, 0, 0, *[ENTRY] * 3)],
        "RESTART-LOG",
        "RESTART-LOG",
    ),
    "stored-late": (
        [
            showing(offered(5, 2), last_log_index=3),
            *[showing(request(2, [], 0), last_log_index=3)] * (MAX_MESSAGES + 1),
            based(BEAT, 5, 2),
        ],
        "SNAPSHOT-SOURCE",
        "conforms",
    ),
    "sends-kept-entries": ([*COMPACTED, *ELECTED, resends(1)], "conforms", "conforms"),
    "sends-other-entries": (
        [*COMPACTED, *ELECTED, resends(2)],
        "APPEND-TRUTHFUL",
        "APPEND-TRUTHFUL",
    ),
    "sends-older": (
        [*COMPACTED, *ELECTED, sends("raft.InstallSnapshot", **snapshot(1, 1))],
        "conforms",
        "conforms",
    ),
    "sends-uncommitted": (
        [*ELECTED, sends("raft.InstallSnapshot", **snapshot(3, 1))],
        "SNAPSHOT-TRUTHFUL",
        "SNAPSHOT-TRUTHFUL",
    ),
    "contradicts-commit": ([offered(2, 2)], "SnapshotsAreCommitted", "SnapshotsAreCommitted"),
    "terms-fall": (
        [based(offered(4, 2), 4, 2), based(request(2, [ENTRY] * 2, 0, after_third()), 4, 2, ENTRY)],
        "LogTermOrder",
        "LogTermOrder",
    ),
}
"""The lines after `HAS_THREE`, and the outcomes with and without the claim ``synchronous``."""


@pytest.mark.expensive
@pytest.mark.parametrize("name", CASES)
def test_steps_with_snapshots(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    if name == "stored-late":
        monkeypatch.setattr(late, "MAX_MESSAGES", MAX_MESSAGES)
    lines, *expected = CASES[name]
    header = SPARSE | {"complete": [*SPARSE["complete"], "apply"]}
    headers = header, header | {"synchronous": False}
    assert [outcome([each, START, *HAS_THREE, *lines]) for each in headers] == expected


def test_a_compaction_is_not_compared_with_applied_entries_that_may_lack_lines() -> None:
    found = verdict_on(encoded([SPARSE, START, *HAS_THREE, *COMPACTED[1:]]))
    assert (found.verdict, found.trace.unjudged) == ("conforms", {"SNAPSHOT-APPLIED": ("apply",)})
    assert verdict_on(encoded([SPARSE, START, *HAS_THREE])).trace.unjudged == {}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("durable", "expected"),
    [
        ({"current_term": 2, "snapshot_index": 5, "snapshot_term": 2}, "conforms"),
        ({"current_term": 2, "last_log_index": 5}, "conforms"),
        ({"current_term": 2, "last_log_index": 3}, "conforms"),
        ({"current_term": 1, "snapshot_index": 5, "snapshot_term": 2}, "ACK-DURABLE"),
    ],
)
def test_a_snapshot_is_acknowledged_only_in_a_durable_term(durable: Json, expected: str) -> None:
    header = SPARSE | {"complete": [*SPARSE["complete"], "persist"], "synchronous": False}
    persists = {"event": "persist", "server": 1, "durable": durable}
    lines = [*HAS_THREE, based(offered(5, 2), 5, 2), persists, ACKNOWLEDGES]
    assert outcome([header, START, *lines]) == expected


def at_third(line: Json) -> Json:
    return (
        line
        | {"server": 3}
        | ({"message": line["message"] | {"to": 3}} if "message" in line else {})
    )


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("lines", "fault"),
    [
        (
            [TIMEOUT] * 3 + [showing(granted(3), role="leader", last_log_index=0)],
            "LeaderCompleteness",
        ),
        ([request(1, [ENTRY] * 3, 3)], "SnapshotsAreCommitted"),
        ([showing(request(3, [ENTRY] * 3 + [SECOND], 0), last_log_index=4)], "LogMatching"),
        ([showing(request(3, [ENTRY] * 2 + [SECOND] * 2, 4), last_log_index=4)], "conforms"),
    ],
)
def test_logs_with_different_bases_are_compared(lines: list[Json], fault: str) -> None:
    first = [START, offered(3, 2), based(request(2, [SECOND], 0, after_third(2)), 3, 2, SECOND)]
    third = list(map(at_third, (START, *lines)))
    assert outcome([SPARSE, *first, *third]) == outcome([SPARSE, *third, *first]) == fault


@pytest.mark.parametrize(
    ("line", "verdict"),
    [
        (showing(COMPACT, snapshot_index=3, snapshot_term=1), "conforms"),
        (based(offered(4, 2), 4, 2), "inconclusive"),
        (based(offered(5, 2), 5, 2), "inconclusive"),
        (based(offered(6, 2), 6, 2), "conforms"),
    ],
)
def test_the_base_at_a_start_need_not_be_a_snapshot(line: Json, verdict: str) -> None:
    start = based(START, 5, 1, current_term=1, voted_for=None, role="follower", commit_index=3)
    assert outcome([SPARSE, start, line]) == verdict


# --- real implementations ------------------------------------------------------------------------


def kept_trace(name: str) -> list[Json]:
    data = (TRACES / name).read_bytes()
    return list(
        map(json.loads, (gzip.decompress(data) if name.endswith(".gz") else data).splitlines())
    )


OVSDB, HASHICORP = "ovsdb_snapshots.ndjson", "hashicorp_snapshots.ndjson.gz"
TRUTHFUL = ("SNAPSHOT-TRUTHFUL",)
CORRUPTIONS = [
    ({}, ("conforms",)),
    ({"members": {"voters": ["a", "b", "c"], "learners": ["d"]}}, ("conforms",)),
    ({"last_included_term": 1}, TRUTHFUL),
    ({"last_included_index": 999}, TRUTHFUL),
    ({"members": {"voters": ["a", "b"]}}, TRUTHFUL),
]


@pytest.mark.expensive
@pytest.mark.parametrize("name", [OVSDB])
@pytest.mark.parametrize(("fields", "expected"), CORRUPTIONS[1:])
def test_a_corrupted_message_is_caught(name: str, fields: Json, expected: tuple[str, ...]) -> None:
    lines = kept_trace(name)
    for message in (line.get("message", {}) for line in lines):
        if message.get("kind") == "raft.InstallSnapshot":
            message["fields"] |= fields
    assert outcome(lines) in expected


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "event", "fault"),
    [(OVSDB, "restart", "RESTART-LOG"), (HASHICORP, "compact", "SnapshotsAreCommitted")],
)
def test_a_corrupted_base_is_caught(name: str, event: str, fault: str) -> None:
    lines = kept_trace(name)
    states = (line["state"] for line in lines if line.get("event") == event)
    next(each for each in states if each["snapshot_index"] > 1)["snapshot_term"] -= 1
    assert outcome(lines) == fault
