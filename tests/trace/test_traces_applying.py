"""Traces with the entries that servers apply, with and without the claim that none is missing."""

import json
from collections.abc import Iterable, Sequence
from random import Random

import pytest

from model_check.trace.verdict import TraceVerdict
from raft_ref.tracing import EVENTS
from tests.support.paths import CASES
from tests.support.recorded_runs import STORMY, random_trace
from tests.support.trace_lines import Json, encoded, verdict_on

SKIPS, TWICE = ("e01_apply_skips", "e02_apply_twice")
COMPLETE = ["apply", "start"]
OTHERS = [name for name in EVENTS if name not in COMPLETE]


def case(name: str, complete: Sequence[str] | None = ("start",)) -> list[bytes]:
    header, *lines = (CASES / f"{name}.ndjson").read_bytes().splitlines(keepends=True)
    return [with_claim(header, complete), *lines]


def with_claim(header: bytes, complete: Sequence[str] | None) -> bytes:
    """The first line, with claims of all events but ``apply`` and ``start``, and of ``complete``;
    without any if that is None."""
    parts: Json = json.loads(header)
    claims = {} if complete is None else {"complete": [*OTHERS, *complete], "synchronous": True}
    parts = {name: part for name, part in parts.items() if name not in ("complete", "synchronous")}
    parts |= claims
    return json.dumps(parts).encode() + b"\n"


def violation(found: TraceVerdict) -> str | None:
    return None if found.violation is None else found.violation.name


@pytest.mark.parametrize("name", [SKIPS, TWICE])
@pytest.mark.parametrize("claim", [None, [], ["apply"], ["start"]])
def test_a_fault_that_a_missing_line_may_explain_is_inconclusive(
    name: str, claim: list[str] | None
) -> None:
    found = verdict_on(case(name, claim))
    assert found.verdict == "inconclusive"
    assert found.inconclusive is not None
    assert (
        'add "complete": ["apply", "start", "receive"] to the first line'
        in found.inconclusive.reason
    )


@pytest.mark.parametrize("name", [SKIPS, TWICE])
def test_it_is_a_violation_if_no_line_is_missing(name: str) -> None:
    found = verdict_on(case(name, COMPLETE))
    assert (found.verdict, violation(found)) == ("violates", "APPLY-ORDER")


def test_applying_an_uncommitted_entry_is_a_violation_even_if_lines_are_missing() -> None:
    lines = case(SKIPS)
    last = json.loads(lines[-1])
    found = verdict_on([*lines[:-2], json.dumps(last).encode()])  # without what commits it
    assert (found.verdict, violation(found)) == ("violates", "APPLY-COMMITTED")


# --- after a restart -----------------------------------------------------------------------------


def state(commit: int, start: int = 3, entries: Iterable[Json] = ()) -> Json:
    return {
        "current_term": 1,
        "voted_for": "a",
        "role": "follower",
        "commit_index": commit,
        "log": {"from": start, "entries": list(entries)},
    }


X, Y = ({"term": 1, "command": command} for command in "xy")


def applying(index: int) -> Json:
    return {"event": "apply", "server": "a", "index": index, "entry": (X, Y)[index - 1]}


def after_a_crash(
    *applied: int, claim: list[str] | None = COMPLETE, before: int = 2
) -> TraceVerdict:
    """The verdict if a server applies ``before`` entries, crashes, and then applies these."""
    lines = case(SKIPS, claim)[:-1]
    more = [
        *map(applying, range(1, before + 1)),
        {"event": "restart", "server": "a", "state": state(0)},
        *map(applying, applied),
    ]
    return verdict_on([*lines, *(json.dumps(each).encode() for each in more)])


@pytest.mark.parametrize("applied", [(), (1,), (1, 2), (2,)])
@pytest.mark.parametrize("claim", [None, COMPLETE])
def test_a_durable_state_machine_may_continue_after_a_restart(
    applied: tuple[int, ...], claim: list[str] | None
) -> None:
    """Even beyond its commit index, which is volatile."""
    assert after_a_crash(*applied, claim=claim).verdict == "conforms"


def test_a_restart_allows_no_entry_that_was_neither_applied_nor_committed() -> None:
    assert violation(after_a_crash(1, before=0)) == "APPLY-COMMITTED"
    assert violation(after_a_crash(1, 2, before=1)) == "APPLY-COMMITTED"


def test_lines_of_applied_entries_may_be_missing_before_a_restart() -> None:
    assert after_a_crash(1, 2, claim=None, before=0).verdict == "conforms"


@pytest.mark.parametrize("applied", [(1, 1), (2, 2), (2, 1)])
def test_entries_are_applied_in_order_after_a_restart(applied: tuple[int, ...]) -> None:
    assert violation(after_a_crash(*applied)) == "APPLY-ORDER"
    assert after_a_crash(*applied, claim=None).verdict == "inconclusive"


# --- traces that begin during a run --------------------------------------------------------------


@pytest.mark.parametrize(
    ("commit", "applied", "rule"),
    [
        (2, (1, 2), None),  # a volatile state machine
        (2, (2,), None),
        (0, (1, 2), None),  # the commit index was lost, what was applied was not
        (2, (1, 1), "APPLY-ORDER"),
        (2, (2, 1), "APPLY-ORDER"),
    ],
)
def test_a_server_may_have_applied_entries_before_the_trace(
    commit: int, applied: tuple[int, ...], rule: str | None
) -> None:
    header, *others = case(SKIPS, COMPLETE)[:4]
    start = {"event": "start", "server": "a", "state": state(commit, 1, (X, Y))}
    beat = {"event": "heartbeat_timeout", "server": "a", "state": state(commit)}
    lines = [start, beat, *map(applying, applied)]
    found = verdict_on([header, *others[1:], *(json.dumps(each).encode() for each in lines)])
    assert violation(found) == rule
    assert rule is not None or found.verdict == "conforms"


@pytest.mark.parametrize(
    ("commit", "applied", "rule"),
    [(2, (2,), None), (1, (2,), "APPLY-COMMITTED"), (2, (1, 2), None), (3, (3,), "APPLY-ORDER")],
)
def test_an_entry_that_leaves_the_log_was_not_applied_before_the_trace(
    commit: int, applied: tuple[int, ...], rule: str | None
) -> None:
    """Server a starts with entries 1 to 3. A request replaces the last two, so that it can have
    applied only the first."""
    new = [{"term": 2, "command": command} for command in "uv"]
    held = {"1": X, "2": new[0], "3": new[1]}
    request = {"term": 2, "prev_log_index": 1, "prev_log_term": 1, "entries": new}
    message = {"from": "b", "to": "a", "kind": "AppendEntries"}
    header = json.loads(with_claim(case(SKIPS)[0], COMPLETE)) | {
        "complete": [name for name in EVENTS if name != "send"]
    }
    lines: list[Json] = [
        {"event": "start", "server": "a", "state": state(0, 1, (X, Y, Y))},
        {
            "event": "receive",
            "server": "a",
            "message": {**message, "fields": {**request, "leader_commit": commit}},
            "state": {**state(commit, 2, new), "current_term": 2, "voted_for": None},
        },
    ]
    lines += [
        {"event": "apply", "server": "a", "index": index, "entry": held[str(index)]}
        for index in applied
    ]
    found = verdict_on(encoded([header, *lines]))
    assert violation(found) == rule
    assert rule is not None or found.verdict == "conforms"


def after_a_snapshot(
    *applied: int, shown: bool = True, claim: list[str] | None = COMPLETE
) -> TraceVerdict:
    """The verdict if a server with a snapshot up to index 3 and two more entries applies these."""
    header, *others = case(SKIPS, claim)[:4]
    past = {"snapshot_index": 3, "snapshot_term": 1}
    start = {"event": "start", "server": "a", "state": {**state(5, 4, (X, Y)), **past}}
    beat = {"event": "heartbeat_timeout", "server": "a", "state": state(5, 6)}
    lines: list[Json] = [start, beat]
    for index in applied:
        entry = {"entry": Y if index == 5 else X} if shown else {}
        lines.append({"event": "apply", "server": "a", "index": index, **entry})
    return verdict_on([header, *others[1:], *(json.dumps(each).encode() for each in lines)])


@pytest.mark.parametrize("shown", [True, False])
@pytest.mark.parametrize(
    ("applied", "in_order"),
    [
        ((1, 2, 3, 4, 5), True),
        ((4, 5), True),
        ((3, 4, 5), True),  # a durable state machine
        ((4, 3), False),
        ((3, 3), False),
        ((3, 5), False),
        ((2, 4), False),  # the snapshot, up to 3, was there from the start on
    ],
)
def test_entries_that_a_snapshot_covers_are_applied_in_order(
    applied: tuple[int, ...], in_order: bool, shown: bool
) -> None:
    assert violation(after_a_snapshot(*applied, shown=shown)) == (
        None if in_order else "APPLY-ORDER"
    )
    without = after_a_snapshot(*applied, shown=shown, claim=None)
    assert without.verdict == ("conforms" if in_order else "inconclusive")


def test_applied_entries_are_compared_though_snapshots_cover_them() -> None:
    header = {"format": "raft-ref", "version": 1, "servers": ["a", "b", "c"]}
    past = {"snapshot_index": 1, "snapshot_term": 1}

    def lines(server: str, applied: Json | None) -> list[Json]:
        entry = {} if applied is None else {"entry": applied}
        return [
            {"event": "start", "server": server, "state": {**state(1, 2), **past}},
            {"event": "heartbeat_timeout", "server": server, "state": state(1, 2)},
            {"event": "apply", "server": server, "index": 1, **entry},
        ]

    for one, other, fault in ((X, Y, "StateMachineSafety"), (X, X, None), (X, None, None)):
        found = verdict_on(encoded([header, *lines("a", one), *lines("b", other)]))
        assert (violation(found), found.inconclusive) == (fault, None)


# --- random runs ---------------------------------------------------------------------------------


def test_traces_of_the_core_claim_to_be_complete() -> None:
    assert set(json.loads(random_trace(3, 1, 1)[0])["complete"]) == set(EVENTS)


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(2))
def test_entries_may_be_applied_later_in_the_same_order(seed: int) -> None:
    """A state machine on its own thread writes each line some lines later."""
    header, *lines = random_trace(3, 150, seed, STORMY)
    delayed, waiting = [header], list[bytes]()
    chance = Random(seed)  # noqa: S311 - always the same
    for line in lines:
        event = json.loads(line)
        if event["event"] == "apply" and event["server"] == 1:
            waiting.append(line)
            continue
        if event["server"] == 1 and event["event"] == "restart":
            waiting.clear()  # they were never applied
        delayed.append(line)
        is_step = event["event"] not in ("apply", "send", "start", "restart")
        while waiting and is_step and event["server"] == 1 and chance.random() < 0.4:
            delayed.append(waiting.pop(0))
    assert delayed[1:] != lines
    assert verdict_on(delayed).verdict == "conforms"


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(2))
def test_a_missing_line_of_an_applied_entry(seed: int) -> None:
    header, *lines = random_trace(3, 150, seed, STORMY)
    applied = [number for number, line in enumerate(lines) if b'"event":"apply"' in line]
    missing = applied[0]
    rest = lines[:missing] + lines[missing + 1 :]
    assert verdict_on([with_claim(header, None), *rest]).verdict == "inconclusive"
    assert violation(verdict_on([header, *rest])) == "APPLY-ORDER"


# --- redirections --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("server", "leader", "rule"),
    [
        ("a", "a", None),
        ("b", "a", None),
        ("a", "b", "REDIRECT-LEADER"),
        ("b", "b", "REDIRECT-LEADER"),
    ],
)
def test_a_client_is_redirected_to_a_leader(server: str, leader: str, rule: str | None) -> None:
    redirect = {"event": "redirect", "server": server, "leader": leader}
    found = verdict_on([*case(SKIPS)[:-1], json.dumps(redirect).encode()])
    assert violation(found) == rule
    assert rule is not None or found.verdict == "conforms"
