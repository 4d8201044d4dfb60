"""Snapshots that are loaded, threads that apply, shutdowns, and messages to oneself, in traces."""

import pytest

from tests.support.sizes import each_value_once
from tests.support.snapshot_traces import outcome
from tests.support.trace_lines import (
    BEAT,
    ENTRY,
    RESTART,
    SPARSE,
    START,
    TIMEOUT,
    UNCLAIMED,
    Json,
    applies,
    granted,
    receives,
    request,
    sends,
    showing,
)

TURN: Json = {"event": "apply_turn", "server": 1}
SHUTDOWN: Json = {"event": "shutdown", "server": 1}


def claiming(*events: str, **others: object) -> Json:
    return SPARSE | {"complete": [*SPARSE["complete"], *events], **others}


def restores(index: int, **term: int) -> Json:
    return {"event": "restore", "server": 1, "index": index, **term}


def snapshot(index: int, term: int = 1) -> Json:
    fields = {"term": term, "last_included_index": index, "last_included_term": 1}
    line = receives("raft.InstallSnapshot", **fields)
    return showing(line, snapshot_index=index, snapshot_term=1)


COMMITTED = showing(request(1, [ENTRY] * 2, 2), commit_index=2)
APPLIED = [COMMITTED, applies(1), applies(2)]
THIRD = request(1, [ENTRY], 6, {"prev_log_index": 5, "prev_log_term": 1})

LOADING = {
    "at once": ([snapshot(5), restores(5, term=1), THIRD, applies(6)], "conforms"),
    "after its queue": ([COMMITTED, snapshot(5, 2), TURN, *APPLIED[1:], restores(5)], "conforms"),
    "after a later one": ([snapshot(4), snapshot(5), restores(4), TURN, restores(5)], "conforms"),
    "where it is": ([*APPLIED, snapshot(2), restores(2)], "conforms"),
    "its own, after a restart": ([*APPLIED, RESTART, restores(1), applies(2)], "conforms"),
    "behind what is applied": ([*APPLIED, snapshot(1), restores(1)], "APPLY-ORDER"),
    "likewise, later": (
        [COMMITTED, snapshot(1), *APPLIED[1:], TIMEOUT, restores(1)],
        "APPLY-ORDER",
    ),
    "in the wrong order": ([snapshot(4), snapshot(5), restores(5), restores(4)], "APPLY-ORDER"),
    "before its queue": (
        [COMMITTED, snapshot(4), snapshot(5), restores(4), applies(1)],
        "APPLY-ORDER",
    ),
    "of another term": ([snapshot(4), snapshot(5), restores(4, term=0)], "SnapshotsAreCommitted"),
}


@pytest.mark.expensive
@pytest.mark.parametrize(("lines", "expected"), LOADING.values(), ids=LOADING)
@pytest.mark.parametrize(
    "header", [claiming("apply", "restore"), claiming("apply", synchronous=False), claiming()]
)
@each_value_once
def test_a_snapshot_is_loaded(header: Json, lines: list[Json], expected: str) -> None:
    assert outcome([header, START, *lines]) == expected


def test_without_claims_a_restart_may_have_emptied_the_state_machine() -> None:
    assert outcome([UNCLAIMED, START, *APPLIED, snapshot(1), restores(1)]) == "inconclusive"


def test_a_snapshot_must_come_from_somewhere() -> None:
    assert outcome([claiming("apply"), START, *APPLIED, restores(3)]) == "APPLY-COMMITTED"


@pytest.mark.parametrize(("claim", "expected"), [("restore", "APPLY-ORDER"), ("read", "conforms")])
def test_a_snapshot_that_is_never_loaded_leaves_a_gap(claim: str, expected: str) -> None:
    assert outcome([claiming("apply", claim), START, snapshot(5), THIRD, applies(6)]) == expected


def test_a_read_waits_until_the_snapshot_is_loaded() -> None:
    read = [
        {"event": "read", "server": 1, "read": 1},
        sends("ReadIndex", term=1, id=1),
        receives("ReadIndexReply", term=1, id=1, index=5),
        {"event": "read_ready", "server": 1, "read": 1, "index": 5},
    ]
    begun = [claiming("apply", "restore", "read", features=["read_index"]), START, snapshot(5)]
    assert outcome([*begun, restores(5), *read]) == "conforms"
    assert outcome([*begun, *read]) == "READ-APPLIED"
    assert outcome([*begun, *read[:-1], read[0] | {"event": "read_lost"}]) == "conforms"


BASE = {"snapshot_index": 5, "snapshot_term": 1, "log": {"from": 6, "entries": []}}


@pytest.mark.expensive
@pytest.mark.parametrize("header", [UNCLAIMED, claiming(synchronous=False)])
@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ([START, snapshot(5), showing(RESTART, current_term=0, **BASE)], "RESTART-TERM"),
        ([START, showing(RESTART, current_term=0, **BASE)], "RESTART-TERM"),
        (
            [START, snapshot(5), showing(RESTART, current_term=1, commit_index=0, **BASE)],
            "conforms",
        ),
        (
            [
                showing(
                    START, current_term=0, voted_for=None, role="follower", commit_index=5, **BASE
                ),
                showing(RESTART, current_term=0, **BASE),
            ],
            "conforms",
        ),
        (
            [
                START,
                request(1, [ENTRY], 0),
                showing(RESTART, current_term=0, log={"from": 1, "entries": [ENTRY]}),
            ],
            "inconclusive",
        ),
    ],
)
def test_a_server_restarts_in_the_term_of_its_snapshot(
    header: Json, lines: list[Json], expected: str
) -> None:
    assert outcome([header, *lines]) == expected


def test_a_start_behind_its_snapshot_is_impossible() -> None:
    state = {"current_term": 1, "voted_for": None, "role": "follower", "commit_index": 5}
    start = showing(START, **state | BASE | {"snapshot_term": 2})
    assert outcome([UNCLAIMED, start, BEAT]) == "the initial state"


@pytest.mark.parametrize(
    ("between", "expected"),
    [([], "REJOIN"), ([SHUTDOWN], "conforms"), ([SHUTDOWN, RESTART], "REJOIN")],
)
def test_a_server_that_has_shut_down_owes_no_answer(between: list[Json], expected: str) -> None:
    lines = [showing(request(2, [], 0), current_term=2), *between, request(1, [], 0)]
    assert (
        outcome([claiming("send", features=["pre_vote"]) | {"servers": [1, 2]}, START, *lines])
        == expected
    )


def test_it_must_still_keep_its_promises() -> None:
    assert outcome([claiming("apply"), START, COMMITTED, SHUTDOWN, applies(2)]) == "APPLY-ORDER"


@pytest.mark.parametrize(
    ("requires", "expected"), [([], "conforms"), (["unique_ids"], "inconclusive")]
)
def test_an_id_that_is_used_again_voids_the_verdict(requires: list[str], expected: str) -> None:
    lines = [showing(TIMEOUT, role="leader", log={"from": 1, "entries": []})]
    for index, learners in enumerate(([], [2]), start=1):
        members = {"voters": [1], "learners": learners}
        entries = [{"term": 1, "command": None, "members": members}]
        change = {"event": "change", "server": 1, "members": members}
        lines.append(showing(change, commit_index=index, log={"from": index, "entries": entries}))
    header = claiming(servers=[1], learners=[2], features=["joint_consensus"], requires=requires)
    assert outcome([header, START, *lines]) == expected


def to_itself(kind: str, **fields: object) -> list[Json]:
    return [sends(kind, 1, **fields), receives(kind, 1, **fields)]


VOTE = to_itself("RequestVoteReply", term=1, vote_granted=True)
EMPTY = {"prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}


@pytest.mark.parametrize(
    "header", [UNCLAIMED, claiming(), claiming("send") | {"servers": [1, 2, 3]}]
)
@pytest.mark.parametrize(
    "lines",
    [
        [TIMEOUT, *VOTE],
        [TIMEOUT, *to_itself("RequestVote", term=1, last_log_index=0, last_log_term=0), *VOTE],
        [TIMEOUT, granted(1), *to_itself("AppendEntries", term=1, entry_count=0, **EMPTY)],
        [showing(receives("Hup", 1), current_term=1, role="candidate")],
    ],
)
def test_a_message_to_oneself_is_no_fault(header: Json, lines: list[Json]) -> None:
    assert outcome([header, START, *lines]) == "conforms"


def test_it_is_neither_a_second_vote_nor_a_promise() -> None:
    elected = [TIMEOUT, VOTE[0], showing(VOTE[1], role="leader")]
    assert outcome([claiming(), START, *elected]) == "ELECT-QUORUM"
    lost = [TIMEOUT, VOTE[0], showing(RESTART, current_term=0)]
    assert outcome([claiming("persist", synchronous=False), START, *lost]) == "conforms"
