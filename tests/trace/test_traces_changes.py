"""Traces with membership changes: legal ones are judged to the end, and others are caught."""

import gzip
import json

import pytest

from model_check.trace.judge import judge_trace
from model_check.trace.native.reader import read
from model_check.trace.steps import TraceError
from spec.monitor.profiles import PROFILES
from tests.support.paths import TRACES
from tests.support.recorded_runs import placed
from tests.support.snapshot_traces import LOGGERS, feature_trace, outcome
from tests.support.trace_lines import (
    BEAT,
    RESTART,
    SPARSE,
    START,
    TIMEOUT,
    Json,
    applies,
    encoded,
    granted,
    receives,
    request,
    sends,
    showing,
    verdict_on,
)

SINGLE, JOINT, ON_APPLY = "single_server_changes", "joint_consensus", "members_on_apply"
FEATURE_SETS = (
    (SINGLE, "noop"),
    (JOINT, "auto_leave", "snapshots"),
    (SINGLE, JOINT, ON_APPLY, "auto_leave", "snapshots"),
    (SINGLE, JOINT, "noop", "snapshots", "read_index"),
)


@pytest.mark.expensive
@pytest.mark.parametrize("logger", LOGGERS)
def test_random_runs_of_the_core_are_not_accused(logger: str) -> None:
    assert b'"event":"change"' in b"".join(not_accused(6, 60, logger))


def not_accused(seed: int, steps: int, logger: str) -> list[bytes]:
    """The complete trace of a random run, which must violate nothing as ``logger`` writes it."""
    lines = feature_trace((3, 4, 2)[seed % 3], steps, seed, *FEATURE_SETS[seed % 4])
    found = verdict_on(LOGGERS[logger](lines, seed))
    assert found.violation is None
    assert found.reason is None or logger in ("sparse", "lossy")
    return lines


def voters(*servers: int, **others: list[int]) -> Json:
    return {"voters": servers, **others}


def entry(members: Json | None) -> Json:
    return {"term": 1, "command": None, "members": members}


def appends(index: int, members: Json, committed: int = 1) -> Json:
    line = {"event": "change", "server": 1, "members": members}
    return showing(line, log={"from": index, "entries": [entry(members)]}, commit_index=committed)


def acknowledged(source: int, index: int, committed: int) -> Json:
    line = receives("AppendEntriesReply", source, term=1, success=True, match_index=index)
    return showing(line, commit_index=committed)


def compacts(members: Json) -> Json:
    line = {"event": "compact", "server": 1}
    return showing(line, snapshot_index=1, snapshot_term=1, snapshot_members=members)


HEAD: Json = SPARSE | {"features": [SINGLE], "complete": [*SPARSE["complete"], "configurations"]}
THREE, FOUR = voters(1, 2, 3), voters(1, 2, 3, 4)
ELECTED = [
    showing(TIMEOUT, commit_index=0),
    showing(granted(1), role="leader", commit_index=0, log={"from": 1, "entries": [entry(None)]}),
]
SETTLED = [*ELECTED, acknowledged(2, 1, 1), applies(1)]
ADDING = [*SETTLED, appends(2, FOUR)]
BY_OLD_QUORUM = [*ADDING, acknowledged(2, 2, 2)]
SNAPSHOT: Json = {"term": 1, "last_included_index": 1, "last_included_term": 1}
ALONE = showing(TIMEOUT, role="leader")


def installs(**fields: Json) -> Json:
    return showing(receives("raft.InstallSnapshot", 2, **SNAPSHOT, **fields), last_log_index=1)


def learns_removal(**state: int) -> list[Json]:
    removal = showing(request(1, [entry(voters(2, 3))], 1), last_log_index=1, **state)
    return [removal, showing(TIMEOUT, role="candidate", **state)]


CASES: dict[str, tuple[list[Json], str]] = {
    "new-quorum": ([*ADDING, acknowledged(2, 2, 1), acknowledged(4, 2, 2)], "conforms"),
    "old-quorum": (BY_OLD_QUORUM, "COMMIT-QUORUM"),
    "learner-counted": (
        [*SETTLED, appends(2, voters(1, 2, 3, learners=[4])), acknowledged(4, 2, 2)],
        "COMMIT-QUORUM",
    ),
    "one-half": (
        [*SETTLED, appends(2, voters(1, 4, outgoing=[1, 2, 3])), acknowledged(4, 2, 2)],
        "COMMIT-QUORUM",
    ),
    "two-voters": ([*SETTLED, appends(2, voters(1))], "MEMBERS-ADJACENT"),
    "two-changes": ([*ADDING, appends(3, THREE)], "MEMBERS-ONE"),
    "bug-of-2015": ([*ELECTED, appends(2, FOUR, 0)], "MEMBERS-OWN-TERM"),
    "reports-new": ([*ADDING, showing(RESTART, members=FOUR)], "conforms"),
    "reports-old": ([*ADDING, showing(RESTART, members=THREE)], "MEMBERS-LATEST"),
    "compacts": ([*ADDING, compacts(THREE)], "conforms"),
    "compacts-later-members": ([*ADDING, compacts(FOUR)], "SNAPSHOT-MEMBERS"),
    "sends-later-members": (
        [*ADDING, sends("raft.InstallSnapshot", **SNAPSHOT, members=FOUR)],
        "SNAPSHOT-TRUTHFUL",
    ),
    "alone-by-snapshot": ([installs(members=voters(1)), ALONE], "conforms"),
    "not-alone-by-snapshot": ([installs(members=FOUR), ALONE], "ELECT-QUORUM"),
    "snapshot-without-members": ([installs(), ALONE], "inconclusive"),
    "stands-when-removed": (learns_removal(commit_index=1), "CAMPAIGN-MEMBER"),
    "may-not-know-its-removal": (learns_removal(), "conforms"),
}


@pytest.mark.expensive
@pytest.mark.parametrize("name", CASES)
def test_quorums_and_changes_are_judged_by_the_log(name: str) -> None:
    lines, expected = CASES[name]
    assert outcome([HEAD, START, *lines]) == expected


def test_a_configuration_that_may_be_hidden_excuses_a_quorum() -> None:
    assert outcome([SPARSE | {"features": [SINGLE]}, START, *BY_OLD_QUORUM]) == "inconclusive"


def test_on_apply_the_old_members_count_until_the_entry_is_applied() -> None:
    lines = [HEAD | {"features": [SINGLE, ON_APPLY]}, START, *BY_OLD_QUORUM]
    grows = showing(BEAT, last_log_index=3, commit_index=2)
    assert outcome([*lines, grows, acknowledged(2, 3, 3)]) == "conforms"
    assert outcome([*lines, applies(2), grows, acknowledged(2, 3, 3)]) == "COMMIT-QUORUM"
    assert outcome([*lines, applies(2), grows, acknowledged(2, 3, 3), BEAT]) == "inconclusive"


def test_a_restart_may_go_back_to_any_applied_configuration() -> None:
    """A durable state machine may have stored less than it had applied."""
    first, second = voters(1, 2), voters(1, 2, 4)
    arrival = showing(request(1, [entry(first), entry(second)], 2), commit_index=2)
    head = HEAD | {"features": [SINGLE, ON_APPLY], "complete": [*HEAD["complete"], "apply"]}
    lines = [head, START, arrival, applies(1), applies(2)]
    assert outcome([*lines, showing(RESTART, commit_index=2, members=first)]) == "conforms"
    assert outcome([*lines, showing(RESTART, commit_index=2, members=FOUR)]) == "MEMBERS-APPLIED"
    assert outcome([*lines, showing(BEAT, commit_index=2, members=first)]) == "MEMBERS-APPLIED"


@pytest.mark.parametrize(("servers", "expected"), [([1, 2], "RESTART-VOTE"), ([2], "conforms")])
def test_only_a_voter_promises_its_vote_by_standing(servers: list[int], expected: str) -> None:
    head = HEAD | {"servers": servers, "joining": [*{1} - {*servers}], "synchronous": False}
    stands = showing(TIMEOUT, role="candidate", current_term=1, voted_for=None)
    asks = sends("RequestVote", term=1, last_log_index=0, last_log_term=0)
    again = showing(RESTART, current_term=1, voted_for=None)
    assert outcome([head, START, stands, asks, again]) == expected


def test_a_configuration_needs_its_feature() -> None:
    with pytest.raises(TraceError, match=r"line 7: a configuration, .* add single_server_changes"):
        verdict_on(encoded([SPARSE, START, *ADDING]))


def recorded(name: str) -> list[bytes]:
    return gzip.decompress((TRACES / f"{name}_changes.ndjson.gz").read_bytes()).splitlines()


@pytest.mark.expensive
def test_servers_of_ovsdb_join_and_leave() -> None:
    lines = [json.loads(each) for each in recorded("ovsdb")]
    assert outcome(lines) == "conforms"
    changes = [each for each in lines if each.get("event") == "change"]
    assert [len(each["members"]["voters"]) for each in changes] == [4, 3, 4, 3]


def test_two_servers_of_ovsdb_cannot_join_at_once() -> None:
    lines = [json.loads(each) for each in recorded("ovsdb")]
    tampered = json.dumps(lines).replace('["a", "b", "c", "d"]', '["a", "b", "c", "d", "e"]')
    assert outcome(json.loads(tampered)) == "MEMBERS-ADJACENT"


@pytest.mark.expensive
def test_hashicorp_conforms_only_with_its_profile() -> None:
    trace = read(placed(recorded("hashicorp")[:150]))
    assert judge_trace(trace, PROFILES["hashicorp"]).verdict == "conforms"
    assert judge_trace(trace).violation.name == "APPLY-COMMITTED"
