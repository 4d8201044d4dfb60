"""Traces in the format of raft-ref: verdicts on complete traces, and malformed traces."""

import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from jsonschema import Draft202012Validator

from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import recorded_runs
from model_check.trace.judge import judge_trace
from model_check.trace.native import reader
from model_check.trace.steps import TraceError
from model_check.trace.verdict import NEVER_SENT, TraceVerdict
from raft_ref import Receive
from spec import formats
from spec.monitor.deviations import Deviation
from spec.monitor.profiles import Profile
from spec.properties import PROPERTY_NAMES
from spec.rules import ALL_RULES
from tests.support.bug_traces import lines_of
from tests.support.paths import TRACES
from tests.support.recorded_runs import CALM, placed, random_run, random_trace
from tests.support.sizes import one_for_each
from tests.support.trace_lines import (
    GRANT,
    HEAD,
    START,
    Json,
    arrival,
    changed,
    one_step,
    verdict_on,
)

SEEDS = range(2)
VALIDATOR = Draft202012Validator(formats.schema("trace"))


# --- traces that conform -------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("seed", SEEDS)
def test_random_runs_of_the_core_conform(seed: int) -> None:
    found = verdict_on(random_trace(3, 200, seed))
    assert found.verdict == "conforms"
    assert found.matched == len(found.trace.steps) == 203


def test_a_long_run_with_few_elections_conforms() -> None:
    assert verdict_on(random_trace(5, 250, 1, CALM)).verdict == "conforms"


def test_servers_may_have_names() -> None:
    names = {1: "a", 2: "b", 3: "c", None: None}

    def rename(_: int, line: Json) -> Json:
        line["server"] = names[line["server"]]
        state, message = line.get("state", {}), line.get("message", {})
        if "voted_for" in state:
            state["voted_for"] = names[state["voted_for"]]
        message |= {end: names[message[end]] for end in ("from", "to") if end in message}
        return line

    lines = changed(random_trace(3, 60, 5), rename)
    lines[0] = lines[0].replace(b"[1,2,3]", b'["a","b","c"]')
    found = verdict_on(lines)
    assert found.verdict == "conforms"
    assert found.trace.names == {1: "a", 2: "b", 3: "c"}


# --- traces that violate -------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("name", one_for_each(recorded_runs(), lambda name: MUTANTS[name].breaks))
def test_the_run_of_each_bug_breaks_its_rule(name: str) -> None:
    found = verdict_on(list(lines_of(name)))
    assert found.verdict == "violates"
    assert found.violation is not None
    assert found.violation.name == MUTANTS[name].breaks


ONLY_BY_RULES = {
    # A trace that ends with a redirection does not show whether the server that is named leads.
    *(name for name, mutant in MUTANTS.items() if mutant.expected == ("ClientRedirection",)),
    # The properties compare commits that lines show; they do not conclude that there was none.
    "snapshot-sent-with-last-index",
    "new-leader-reads-inherited-entries",
    "read-sees-uncommitted-entries",
    # Restoring a snapshot has no line, so its absence shows nothing.
    "compacted-before-applied",
}


BY_PROPERTY = {
    MUTANTS[name].expected: name for name in recorded_runs() if name not in ONLY_BY_RULES
}
"""One bug for each violated property."""


@pytest.mark.expensive
@pytest.mark.parametrize(
    "name",
    sorted({*BY_PROPERTY.values(), "candidacy-in-the-same-term", "conflict-appended-not-replaced"}),
)
def test_no_profile_tolerates_a_violated_property(name: str) -> None:
    everything = tuple(Deviation(rule.id, rule, "", lambda _: True) for rule in ALL_RULES)
    found = judge_trace(reader.read(placed(lines_of(name))), Profile("lenient", everything))
    assert found.violation is not None
    assert found.violation.name in (*PROPERTY_NAMES, NEVER_SENT)


@pytest.mark.expensive
def test_a_message_that_was_never_sent_is_a_violation() -> None:
    lines = random_trace(3, 20, 1)
    sent = [number for number, line in enumerate(lines) if b'"event":"send"' in line]
    assert {violated_without(lines, sent, number) for number in sent} == {None, NEVER_SENT}


def violated_without(lines: list[bytes], sent: list[int], number: int) -> str | None:
    message = json.loads(lines[number])["message"]
    arrives = any(
        json.loads(line).get("message") == message for line in lines if b'"event":"receive"' in line
    )
    is_sent_again = sum(json.loads(lines[n])["message"] == message for n in sent) > 1
    found = verdict_on([line for n, line in enumerate(lines) if n != number])
    violated = None if found.violation is None else found.violation.name
    if not arrives:
        assert violated is None
    elif is_sent_again:  # perhaps only after it has arrived
        assert violated in (None, NEVER_SENT)
    else:
        assert violated == NEVER_SENT
    return violated


def test_a_violation_says_what_raft_would_have_allowed() -> None:
    step = next(each for each in random_run(3, 200, 1) if isinstance(each.event, Receive))
    lines = random_trace(3, 200, 1)
    number = next(n for n, line in enumerate(lines) if b'"event":"receive"' in line)
    line = json.loads(lines[number])
    line["state"]["commit_index"] = 9
    lines[number] = json.dumps(line).encode()
    found = verdict_on(lines).violation
    assert found is not None
    assert found.step.place.number == number + 1
    assert found.name.startswith("COMMIT-")
    assert found.allowed
    assert any("no change" in each for each in found.allowed)
    assert f"S{step.node}" in found.explanation or "9" in found.explanation


# --- events that the rules do not cover ----------------------------------------------------------


@pytest.mark.parametrize(
    ("addition", "reason"),
    [
        ({"event": "beyond", "server": 1, "feature": "read leases"}, "read leases"),
        (
            {
                "event": "receive",
                "server": 1,
                "message": {"from": 2, "to": 1, "kind": "PreVote", "fields": {}},
            },
            "pre-vote",
        ),
        (
            {
                "event": "receive",
                "server": 1,
                "message": {"from": 2, "to": 1, "kind": "InstallSnapshot", "fields": {"x": 1}},
            },
            "snapshot of another kind than raft.InstallSnapshot",
        ),
    ],
)
def test_a_trace_is_judged_up_to_an_event_that_the_rules_do_not_cover(
    addition: Json, reason: str
) -> None:
    lines = random_trace(3, 50, 2)
    place = len(lines) // 2
    lines.insert(place, json.dumps(addition).encode() + b"\n")
    found = verdict_on(lines)
    assert found.verdict == "inconclusive"
    assert found.inconclusive is not None
    assert reason in found.inconclusive.reason
    assert found.inconclusive.step.place.number == place + 1


def test_an_unknown_message_is_inconclusive_only_where_it_may_have_allowed_a_step() -> None:
    message = {"from": 2, "to": 1, "kind": "Gossip", "fields": {}}
    lines = random_trace(3, 40, 2)[:4]
    send = {"event": "send", "server": 2, "message": message}
    lines.append(json.dumps({"event": "heartbeat_timeout", "server": 2}).encode() + b"\n")
    lines.append(json.dumps(send).encode() + b"\n")

    def receive(state: Json) -> bytes:
        line = {"event": "receive", "server": 1, "message": message, "state": state}
        return json.dumps(line).encode() + b"\n"

    assert verdict_on([*lines, receive({"current_term": 0})]).verdict == "conforms"
    found = verdict_on([*lines, receive({"current_term": 1})])
    assert found.inconclusive is not None
    assert (
        "TERM-ADOPT cannot be checked, since messages of the unknown kind Gossip may have allowed"
        in found.inconclusive.reason
    )
    found = verdict_on([*lines, receive({"role": "candidate", "voted_for": None})])
    assert found.violation is not None
    assert found.violation.name == "VOTE-SELF"


# --- recorded traces -----------------------------------------------------------------------------

RECORDED = {
    "toy": ("paper", None),
    "etcd": ("paper", None),
    "canonical_raft": ("paper", None),
    "pysyncobj": ("paper", None),
    "raftos": ("paper", "RESTART-VOTE"),
    "pyraftlog": ("paper", "RESTART-TERM"),
    "ovsdb": ("paper", None),
    "ovsdb_snapshots": ("paper", None),
    "ovsdb_votes": ("paper", "VOTE-REQUESTED"),
}
"""By implementation: its profile, and the rule that it breaks; see tests/support/record_traces.py,
and for OVSDB tests/peers/ovsdb."""


@pytest.mark.expensive
@pytest.mark.parametrize("name", RECORDED)
def test_recorded_traces_of_other_implementations(name: str) -> None:
    profile, rule = RECORDED[name]
    lines = (TRACES / f"{name}.ndjson").read_bytes().splitlines(keepends=True)
    found = verdict_on(lines, profile)
    assert (found.violation and found.violation.name) == rule
    assert found.inconclusive is None


def test_every_recorded_trace_is_judged() -> None:
    assert {path.stem for path in TRACES.glob("*.ndjson")} == set(RECORDED)


# --- the format ----------------------------------------------------------------------------------


@pytest.mark.expensive
def test_recorded_lines_match_the_schema() -> None:
    for line in random_trace(3, 20, 1):
        VALIDATOR.validate(json.loads(line))


@pytest.mark.parametrize(
    ("lines", "complaint"),
    [
        ([], "the trace is empty"),
        ([HEAD], "the trace has no events"),
        ([START], "line 1: the first line must name all servers"),
        ([HEAD, START, {**HEAD, "servers": [1]}], "line 3: another first line than before"),
        ([{}], "line 1: Object missing required field `format`"),
        ([{**HEAD, "version": 2}], "line 1: version 2 of the format is not known"),
        ([{**HEAD, "servers": [1, 1]}], "line 1: server 1 is named twice"),
        ([{**HEAD, "servers": ["1", 1]}], "line 1: server 1 is named twice"),
        ([{**HEAD, "servers": []}], "line 1: Expected `array` of length >= 1"),
        (
            [HEAD, {"event": "stop", "server": 1}],
            "line 2: 'stop' is not known as event; write one of start, ",
        ),
        (
            [HEAD, {**START, "server": 3}],
            "line 2: the first line does not name server 3, only 1, 2",
        ),
        ([HEAD, {**START, "state": {"trem": 1}}], "line 2: Object contains unknown field `trem`"),
        ([HEAD, START, START], "line 3: server 1 starts a second time"),
        ([HEAD, {"event": "election_timeout", "server": 1}], "begin with a start"),
        (
            [HEAD, {"event": "restart", "server": 1}],
            "is a restart, though the first line says that every start has a line",
        ),
        (
            [HEAD, {"event": "apply", "server": 1, "index": 1}],
            "the first event of server 1 is an apply",
        ),
        (
            [HEAD, START, {"event": "send", "server": 1, "message": {"from": 1, "to": 2, **GRANT}}],
            "a send of server 1 right after its start",
        ),
        (
            [
                HEAD,
                START,
                {
                    "event": "receive",
                    "server": 1,
                    "message": {"from": 1, "to": 2, "kind": "x", "fields": {}},
                },
            ],
            "line 3: a message to server 2 arrives at another server",
        ),
        (
            [
                HEAD,
                START,
                {
                    "event": "receive",
                    "server": 1,
                    "message": {"from": 2, "to": 1, "kind": "RequestVote", "fields": {}},
                },
            ],
            "line 3: Object missing required field `term`",
        ),
        (
            [
                HEAD,
                START,
                {
                    "event": "restart",
                    "server": 1,
                    "state": {"snapshot_index": 1, "last_log_index": 0},
                },
            ],
            "line 3: the log ends at 0, before snapshot_index 1",
        ),
    ],
)
def test_a_malformed_trace_is_refused_with_the_line(lines: list[Json], complaint: str) -> None:
    encoded = [json.dumps(line).encode() + b"\n" for line in lines]
    with pytest.raises(TraceError) as raised:
        reader.read(placed(encoded))
    assert complaint in str(raised.value)


def test_a_blank_first_line_is_skipped() -> None:
    lines = [b"\n", json.dumps(HEAD).encode(), json.dumps(START).encode()]
    assert len(reader.read(placed(lines)).steps) == 1


def test_a_log_cannot_change_beyond_its_end() -> None:
    """If the trace has shown its end, it contradicts itself; if not, no step leads there."""
    lines = random_trace(3, 5, 1)[:4]
    log = {"from": 5, "entries": [{"term": 1, "command": "x"}]}
    beyond = {"event": "heartbeat_timeout", "server": 1, "state": {"log": log}}
    with pytest.raises(TraceError, match="changes from 5 on, but ended at 0"):
        verdict_on([*lines, json.dumps(beyond).encode()])
    unseen = {"event": "heartbeat_timeout", "server": 1}
    found = verdict_on([*lines, json.dumps(unseen).encode(), json.dumps(beyond).encode()])
    assert found.violation is not None
    assert found.violation.name == "the log"


def verdict_or_refusal(lines: list[bytes]) -> TraceVerdict | str:
    try:
        return verdict_on(lines)
    except TraceError as error:
        return str(error)


@pytest.mark.expensive
@given(st.lists(st.binary(max_size=60), max_size=8), st.booleans())
def test_garbage_is_refused(garbage: list[bytes], has_header: bool) -> None:
    lines = [json.dumps(HEAD).encode() + b"\n"] * has_header + garbage
    assert isinstance(verdict_or_refusal(lines), str)


@pytest.mark.expensive
@given(st.integers(0, 99), st.data())
@settings(max_examples=25, deadline=None)
def test_a_garbled_trace_gets_a_verdict_or_is_refused(seed: int, data: st.DataObject) -> None:
    lines = random_trace(3, 20, seed)
    number = data.draw(st.integers(1, len(lines) - 1))
    line = json.loads(lines[number])
    where: Any = line
    while isinstance(where, dict | list) and where:
        keys = sorted(where) if isinstance(where, dict) else list(range(len(where)))
        key = data.draw(st.sampled_from(keys))
        if not isinstance(where[key], dict | list) or data.draw(st.booleans()):
            where[key] = data.draw(st.sampled_from((None, -1, 0, 1, 2, 2**60, "x", [], {}, True)))
            break
        where = where[key]
    lines[number] = json.dumps(line).encode() + b"\n"
    found = verdict_or_refusal(lines)
    assert not isinstance(found, str) or found.startswith("line ")


# --- traces that contradict themselves ------------------------------------------------------------


def test_a_server_sends_only_its_own_messages() -> None:
    with pytest.raises(TraceError, match="line 4: server 1 sends a message from"):
        verdict_on(one_step(event="send", message={"from": 2, "to": 1, **GRANT}))


def test_an_applied_entry_is_in_the_log() -> None:
    found = verdict_on(one_step(event="apply", index=99)).violation
    assert found is not None
    assert found.name == "APPLY-COMMITTED"


def test_a_contradictory_state_is_refused() -> None:
    state = {"log": {"from": 1, "entries": []}, "last_log_index": 7}
    with pytest.raises(TraceError, match="ends at 0, but last_log_index is 7"):
        verdict_on(one_step(event="heartbeat_timeout", state=state))


def test_a_command_may_be_the_name_of_a_field() -> None:
    entries = [{"term": 1, "command": "entry_count"}]
    lines = one_step(**arrival(term=1, entries=entries, leader_commit=0))
    assert verdict_on(lines).verdict == "conforms"


@pytest.mark.parametrize("number", [2**53 - 1, 10**6])
@pytest.mark.parametrize(
    ("role", "verdict"), [("follower", "violates"), ("leader", "inconclusive")]
)
def test_huge_indexes_take_no_time(number: int, role: str, verdict: str) -> None:
    """A leader may have appended so many entries, but that is not checked; a follower may not."""
    state = {"current_term": 1, "voted_for": 1, "role": role, "last_log_index": number}
    head = {**HEAD, "servers": [1]}
    lines = [head, START, {"event": "election_timeout", "server": 1, "state": state}]
    found = verdict_on([json.dumps(each).encode() for each in lines])
    assert found.verdict == verdict


def test_text_that_is_not_utf8_is_refused() -> None:
    lines = one_step(event="send", message={"from": 1, "to": 2, **GRANT})
    lines[-1] = lines[-1].replace(b'"term"', b'"t\xffrm"')
    with pytest.raises(TraceError, match="line 4:"):
        verdict_on(lines)
