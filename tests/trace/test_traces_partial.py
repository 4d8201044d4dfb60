"""Incomplete traces: a missing line or field may have been anything that Raft allows."""

import json
import random
from typing import Any

import pytest

from model_check.trace.steps import TraceError
from model_check.trace.verdict import BEGINNING as NO_BEGINNING
from model_check.trace.verdict import TraceVerdict
from raft_ref import NodeState
from tests.support.recorded_runs import random_run, random_trace
from tests.support.sizes import each_value_once
from tests.support.trace_lines import (
    BEAT,
    GRANT,
    HEAD,
    LACKS_SENDS,
    START,
    Json,
    arrival,
    changed,
    encoded,
    verdict_on,
)
from tests.support.trace_writer import recorded

SEEDS = range(2)


@pytest.mark.expensive
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("field", ["current_term", "voted_for", "role", "commit_index"])
@each_value_once
def test_a_field_may_be_missing_in_all_steps(field: str, seed: int) -> None:
    def hide(_: int, line: Json) -> Json:
        if line["event"] != "start":
            line.get("state", {}).pop(field, None)
        return line

    assert verdict_on(changed(random_trace(3, 50, seed), hide)).verdict == "conforms"


def without_entries(line: Json) -> None:
    """Replace the entries of a request by their number."""
    message = line.get("message", {})
    if message.get("kind") == "AppendEntries":
        message["fields"]["entry_count"] = len(message["fields"].pop("entries"))


@pytest.mark.parametrize("seed", SEEDS)
def test_only_the_ends_of_logs_may_be_logged(seed: int) -> None:
    def shorten(_: int, line: Json) -> Json:
        state = line.get("state", {})
        if "log" in state:
            log = state.pop("log")
            state["last_log_index"] = log["from"] - 1 + len(log["entries"])
        if line["event"] != "send":
            line.pop("entry", None)
        without_entries(line)
        return line

    assert verdict_on(changed(random_trace(3, 50, seed), shorten)).verdict == "conforms"


@pytest.mark.expensive
@pytest.mark.parametrize("share", [0.1, 0.5, 1.0])
@pytest.mark.parametrize("seed", SEEDS)
@each_value_once
def test_missing_fields_never_cause_a_violation(seed: int, share: float) -> None:
    chance = random.Random(seed)  # noqa: S311

    def hide(_: int, line: Json) -> Json:
        for field in ("current_term", "voted_for", "role", "commit_index", "log"):
            if line["event"] != "start" and chance.random() < share:
                line.get("state", {}).pop(field, None)
        if line["event"] == "apply" and chance.random() < share:
            del line["entry"]
        return line

    assert verdict_on(changed(random_trace(3, 30, seed), hide)).verdict == "conforms"


@pytest.mark.expensive
@pytest.mark.parametrize("seed", SEEDS)
def test_sends_and_whole_states_may_be_missing(seed: int) -> None:
    def hide(number: int, line: Json) -> Json | None:
        if line["event"] == "send":
            return None
        if number % 4 and line["event"] != "start":
            line.pop("state", None)
        return line

    lines = changed(random_trace(3, 30, seed), hide)
    lines[0] = json.dumps({**json.loads(lines[0]), **LACKS_SENDS}).encode()
    assert verdict_on(lines).verdict == "conforms"


def test_only_the_lines_of_each_server_must_be_in_order() -> None:
    lines = random_trace(3, 80, 5)
    by_server = sorted(lines[1:], key=lambda line: json.loads(line)["server"])
    assert verdict_on([lines[0], *by_server]).verdict == "conforms"


@pytest.mark.expensive
@pytest.mark.parametrize("seed", SEEDS)
def test_a_trace_may_begin_anywhere(seed: int) -> None:
    """The messages that arrived before, in that term, are unknown, which may be inconclusive."""
    steps = list(random_run(3, 200, seed))
    states = {1: NodeState(), 2: NodeState(), 3: NodeState()}
    for step in steps[:100]:
        states[step.node] = step.after
    found = verdict_on(list(recorded([states[1], states[2], states[3]], steps[100:])))
    assert found.violation is None
    assert found.matched == 103


@pytest.mark.expensive
def test_an_unobserved_commit_happened_in_time() -> None:
    """After a change of term, requests of the last term commit nothing."""
    lines: list[Json] = [
        {"event": "start", "server": 1},
        arrival(term=1, entries=[{"term": 1, "command": "a"}], leader_commit=1),
        {
            "event": "receive",
            "server": 1,
            "message": {
                "from": 3,
                "to": 1,
                "kind": "RequestVote",
                "fields": {"term": 2, "last_log_index": 0, "last_log_term": 0},
            },
            "state": {"commit_index": 1, "current_term": 2},
        },
    ]
    head = {**HEAD, "servers": [1, 2, 3]}
    assert verdict_on(encoded([head, *lines])).verdict == "conforms"
    lines[1] = arrival(term=1, entries=[], leader_commit=1)
    head = {**HEAD, "servers": [1, 2, 3]}
    assert verdict_on(encoded([head, *lines])).verdict == "violates"


# --- values that show elsewhere, or later --------------------------------------------------------

ENTRY = {"term": 1, "command": "x"}
CAMPAIGN: list[Json] = [
    {**HEAD, "servers": [1, 2, 3], **LACKS_SENDS},
    START,
    {"event": "start", "server": 2},
    {"event": "election_timeout", "server": 1},
    {"event": "receive", "server": 1, "message": {"from": 2, "to": 1, **GRANT}},
]
"""Server 1 becomes leader of term 1."""


def request(destination: int, **fields: Any) -> Json:
    """A request to server 2 from server 1, the leader, or to server 1 from server 2."""
    source = 1 if destination == 2 else 2
    at_first = {"term": 1, "prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
    fields = at_first | fields
    message = {"from": source, "to": destination, "kind": "AppendEntries", "fields": fields}
    return {"server": destination, "event": "receive", "message": message}


def verdict_after_campaign(*lines: Json) -> TraceVerdict:
    return verdict_on(encoded([*CAMPAIGN, *lines]))


@pytest.mark.expensive
def test_entries_are_found_where_another_server_shows_them() -> None:
    """The leader logs only the end of its log, the follower the entries that it receives."""
    leads = {"event": "heartbeat_timeout", "server": 1, "state": {"last_log_index": 1}}
    taken = {"state": {"log": {"from": 1, "entries": [ENTRY]}}}
    own_log = {"log": {"from": 1, "entries": [ENTRY]}}
    again = {"event": "heartbeat_timeout", "server": 1, "state": own_log}
    shows = request(2, entries=[ENTRY]) | taken
    assert verdict_after_campaign(leads, shows, again).verdict == "conforms"
    counts = request(2, entry_count=1) | taken
    assert verdict_after_campaign(leads, counts, again).verdict == "conforms"
    other = {"log": {"from": 1, "entries": [{"term": 1, "command": "y"}]}}
    assert verdict_after_campaign(leads, counts, again | {"state": other}).verdict == "violates"


def test_entries_that_no_line_shows_are_inconclusive() -> None:
    lines = [request(2, entry_count=1) | {"state": {"last_log_index": 1}}]
    head = {**HEAD, "servers": [1, 2, 3]}
    found = verdict_on(encoded([head, {"event": "start", "server": 2}, *lines]))
    assert found.inconclusive is not None
    assert found.inconclusive.reason.startswith(
        "the trace does not show the entries that S1 has sent"
    )
    shown = request(2, entry_count=1) | {"state": {"log": {"from": 1, "entries": [ENTRY]}}}
    found = verdict_on(encoded([head, {"event": "start", "server": 2}, shown]))
    assert found.verdict == "conforms"


@pytest.mark.expensive
@pytest.mark.parametrize(
    "reason",
    [
        {"event": "restart", "server": 1, "state": {"last_log_index": 3}},
        {"event": "election_timeout", "server": 1, "state": {"last_log_index": 3}},
        request(1, term=2, prev_log_index=3, prev_log_term=1, entries=[])
        | {"state": {"role": "follower", "last_log_index": 3}},
    ],
)
def test_entries_of_a_leader_may_show_when_it_ceases_to_lead(reason: Json) -> None:
    assert verdict_after_campaign(reason).verdict == "conforms"
    back = {"event": "restart", "server": 1, "state": {"role": "follower"}}
    too_late = {**reason, "state": {"last_log_index": 4}}
    assert verdict_after_campaign(reason, back, too_late).verdict == "violates"


@pytest.mark.expensive
@pytest.mark.parametrize("number", [1, 3])
def test_a_change_of_a_log_shows_how_long_it_was(number: int) -> None:
    """A new leader may append entries at once, or for client requests without a line."""
    grown = {"state": {"log": {"from": number + 1, "entries": []}}}
    shows = {"event": "heartbeat_timeout", "server": 1, **grown}
    assert verdict_after_campaign(shows).verdict == "conforms"
    later = {"event": "heartbeat_timeout", "server": 1}
    assert verdict_after_campaign(later, shows).verdict == "conforms"
    ended = {**shows, "state": {"role": "follower", "last_log_index": 0}}
    shows = {**shows, "state": {"role": "follower"} | grown["state"]}
    assert verdict_after_campaign(ended, shows).verdict == "violates"


@pytest.mark.expensive
def test_rejected_requests_do_not_hide_the_log_of_a_former_leader() -> None:
    """A new leader tries earlier and earlier entries until the follower's log matches."""
    leads = {"event": "heartbeat_timeout", "server": 1, "state": {"role": "leader"}}
    back = {"event": "restart", "server": 1, "state": {"role": "follower"}}
    probes: list[Json] = [
        request(1, term=2, prev_log_index=index, prev_log_term=2, entries=[])
        | {"state": {"role": "follower"}}
        for index in range(20, 9, -1)
    ]
    probes[-1]["state"]["last_log_index"] = 3
    assert verdict_after_campaign(leads, back, *probes).verdict == "conforms"


COUNTED = {"prev_log_index": 5, "prev_log_term": 1, "entry_count": 1}


@pytest.mark.parametrize(
    "arrives",
    [
        request(1, term=2, **COUNTED) | {"state": {"log": {"from": 1, "entries": []}}},
        {
            "event": "receive",
            "server": 1,
            "message": {"from": 2, "to": 1, "kind": "TimeoutNow", "fields": {"term": 1}},
        },
    ],
)
def test_an_unknown_message_may_raise_the_term(arrives: Json) -> None:
    shows = {"event": "heartbeat_timeout", "server": 1, "state": {"current_term": 2}}
    head = {**HEAD, "servers": [1, 2, 3], **LACKS_SENDS}
    assert verdict_on(encoded([head, START, arrives, shows])).verdict == "inconclusive"
    known = arrives | {"state": arrives.get("state", {}) | {"current_term": 0}}
    assert verdict_on(encoded([head, START, known, shows])).verdict == "violates"


# --- the beginning of a trace --------------------------------------------------------------------

BEGINNING = {"current_term": 3, "voted_for": None, "role": "follower", "commit_index": 0}


def begun(**state: Any) -> list[Json]:
    return [{**HEAD, "servers": [1, 2, 3]}, {**START, "state": BEGINNING | state}]


def test_the_state_at_a_start_is_complete_or_empty() -> None:
    assert verdict_on(encoded([*begun(last_log_index=0), BEAT])).verdict == "conforms"
    with pytest.raises(TraceError, match="line 2: the state at a start lacks log; it must be"):
        verdict_on(encoded(begun()))
    with pytest.raises(TraceError, match="lacks log"):
        verdict_on(encoded(begun(last_log_index=4)))
    with pytest.raises(TraceError, match="lacks voted_for, role, commit_index, log;"):
        verdict_on(encoded([begun()[0], {**START, "state": {"current_term": 1}}]))


@pytest.mark.parametrize(
    ("state", "problem"),
    [
        (
            {"log": {"from": 1, "entries": []}, "commit_index": 1},
            "the commit index is 1, but the log ends at 0",
        ),
        (
            {"log": {"from": 1, "entries": [{"term": 4, "command": ""}]}},
            "the term of entry 1 is 4, but the current term is 3",
        ),
        (
            {"log": {"from": 1, "entries": [{"term": n, "command": ""} for n in (2, 1)]}},
            "the term of entry 1 is 2, but the term of entry 2 is 1",
        ),
        (
            {"snapshot_index": 5, "snapshot_term": 2, "log": {"from": 6, "entries": [ENTRY]}},
            "the term of entry 5 is 2, but the term of entry 6 is 1",
        ),
    ],
)
def test_a_contradictory_state_at_a_start_is_a_violation(state: Json, problem: str) -> None:
    found = verdict_on(encoded(begun(**state))).violation
    assert found is not None
    assert found.name == NO_BEGINNING
    assert problem in found.explanation


@pytest.mark.parametrize(
    "step",
    [
        {"event": "heartbeat_timeout", "server": 1, "state": {"last_log_index": 4}},
        {"event": "restart", "server": 1, "state": {"log": {"from": 3, "entries": []}}},
        request(1, term=3, prev_log_index=3, prev_log_term=2, entries=[{**ENTRY, "term": 3}] * 2),
    ],
)
def test_changes_of_the_log_before_the_trace_are_inconclusive(step: Json) -> None:
    header, start = begun(snapshot_index=5, snapshot_term=2, last_log_index=5)
    found = verdict_on(encoded([header | LACKS_SENDS, start, step]))
    assert found.inconclusive is not None
    assert "before the trace" in found.inconclusive.reason


UNKNOWN = {"current_term": 3, "snapshot_index": 5, "snapshot_term": 2, "last_log_index": 5}
"""A log up to index 5 whose entries the trace does not show."""
OLD = {"term": 2, "command": "old"}


def sent_by_leader(**fields: Any) -> Json:
    at_first = {"term": 3, "prev_log_index": 3, "prev_log_term": 2, "leader_commit": 3}
    message = {"from": 1, "to": 2, "kind": "AppendEntries", "fields": at_first | fields}
    return {"event": "send", "server": 1, "message": message}


def verdict_on_leader_of_unknown_log(*lines: Json) -> TraceVerdict:
    header, start = begun(**UNKNOWN, role="leader", voted_for=1, commit_index=3)
    beat = {"event": "heartbeat_timeout", "server": 1, "state": {"commit_index": 3}}
    return verdict_on(encoded([header, start, beat, *lines]))


@pytest.mark.parametrize("entries", [{"entries": [OLD] * 2}, {"entry_count": 2}, {"entries": []}])
def test_entries_from_before_the_trace_may_be_sent(entries: Json) -> None:
    assert verdict_on_leader_of_unknown_log(sent_by_leader(**entries)).verdict == "conforms"


def test_entries_from_before_the_trace_agree_with_its_beginning() -> None:
    """The trace shows the term of the last entry, and its index."""
    for entries in [[OLD, {**OLD, "term": 3}], [OLD] * 3]:
        found = verdict_on_leader_of_unknown_log(sent_by_leader(entries=entries)).violation
        assert found is not None
        assert found.name == "APPEND-TRUTHFUL"


def test_entries_from_before_the_trace_may_be_applied() -> None:
    applies = {"event": "apply", "server": 1, "index": 3, "entry": OLD}
    assert verdict_on_leader_of_unknown_log(applies).verdict == "conforms"
    early = verdict_on_leader_of_unknown_log(applies | {"index": 6}).violation
    assert early is not None
    assert early.explanation == "the index applied: expected at most 5, applied before, observed 6"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("shown", "verdict"),
    [
        ({"state": {"current_term": 4, "commit_index": 5}}, "inconclusive"),
        # It may have applied the entry before the trace, and lost the commit index in a restart.
        ({"state": {"current_term": 4}}, "conforms"),
    ],
)
def test_a_message_from_before_the_trace_may_have_committed_an_entry(
    shown: Json, verdict: str
) -> None:
    """One of five servers may have acknowledged before the trace. The next term is too late."""
    entries = [{"term": 3, "command": "x"}] * 5
    log = {"log": {"from": 1, "entries": entries}}
    header, start = begun(current_term=3, role="leader", voted_for=1, **log)
    header = header | {"servers": [1, 2, 3, 4, 5], **LACKS_SENDS}
    reply = {"term": 3, "success": True, "match_index": 5}
    acknowledged = {
        "event": "receive",
        "server": 1,
        "message": {"from": 2, "to": 1, "kind": "AppendEntriesReply", "fields": reply},
    }
    ends = request(1, term=4, prev_log_index=5, prev_log_term=3, entries=[]) | shown
    applies = {"event": "apply", "server": 1, "index": 5}
    found = verdict_on(encoded([header, start, acknowledged, ends, applies]))
    assert found.verdict == verdict
    if found.inconclusive is not None:
        assert (
            "since a message that arrived before the trace began may have allowed"
            in found.inconclusive.reason
        )
    new = {**START, "server": 1}
    found = verdict_on(encoded([header, new, acknowledged, ends, applies]))
    assert found.verdict == "violates"


def test_an_undecided_rule_does_not_hide_a_commit() -> None:
    """The server acknowledges more than the trace shows to be confirmed, and commits less."""
    log = {"log": {"from": 1, "entries": [ENTRY] * 5}}
    beat = request(1, term=3, prev_log_index=2, prev_log_term=1, entries=[], leader_commit=2)
    reply = {"term": 3, "success": True, "match_index": 5}
    message = {"from": 1, "to": 2, "kind": "AppendEntriesReply", "fields": reply}
    says = {"event": "send", "server": 1, "message": message}
    later = {"event": "election_timeout", "server": 1, "state": {"commit_index": 2}}
    header, start = begun(**log)
    found = verdict_on(encoded([header | LACKS_SENDS, start, beat, says, later]))
    assert found.violation is None
    assert found.inconclusive is not None
    assert found.inconclusive.reason.startswith("ACK-CONFIRMED")
