"""Traces in the format of etcd: random runs of the core, and recordings of etcd's Raft."""

import json
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import raft_ref
from model_check.trace.candidates import MAX_PREFIXES
from model_check.trace.etcd import reader
from model_check.trace.judge import judge_trace
from model_check.trace.steps import TraceError
from model_check.trace.verdict import NEVER_SENT, THE_LOG, WITHIN, TraceVerdict
from spec.monitor.profiles import ETCD
from spec.property_forms import Step
from tests.support.etcd_traces import etcd_trace, random_etcd_trace, written_by_etcd
from tests.support.paths import TRACES
from tests.support.recorded_runs import placed

Json = dict[str, Any]
SEEDS = range(2)


def verdict_on(lines: list[bytes]) -> TraceVerdict:
    return judge_trace(reader.read(placed(lines)), ETCD)


def changed(lines: list[bytes], number: int, change: Callable[[Json], None]) -> list[bytes]:
    """``lines`` with the event of the line of this ``number`` changed."""
    line = json.loads(lines[number])
    change(line["event"])
    return [*lines[:number], json.dumps(line).encode() + b"\n", *lines[number + 1 :]]


def where(lines: list[bytes], name: str, **fields: Any) -> list[int]:
    """The numbers of the lines of this name whose message has these fields."""
    found = []
    for number, line in enumerate(lines):
        event = json.loads(line)["event"]
        message = event.get("msg", {})
        if event["name"] == name and all(message.get(key) == fields[key] for key in fields):
            found.append(number)
    return found


@pytest.mark.expensive
@pytest.mark.parametrize("seed", SEEDS)
def test_random_runs_of_the_core_conform(seed: int) -> None:
    found = verdict_on(random_etcd_trace(3, 150, seed))
    assert found.violation is None
    assert found.inconclusive is None


@pytest.mark.expensive
def test_entries_are_inferred() -> None:
    """The terms of entries are inferred from the leaders that append them."""
    lines = random_etcd_trace(3, 80, 3)
    number = where(lines, "SendAppendEntriesRequest", entries=1)[-1]
    assert verdict_on(lines).verdict == "conforms"
    found = verdict_on(changed(lines, number, lambda event: event["msg"].update(logTerm=77)))
    assert found.violation is not None
    assert found.violation.name == "APPEND-TRUTHFUL"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "change", "expected"),
    [
        ("ReceiveRequestVoteResponse", lambda event: event["msg"].update(term=99), NEVER_SENT),
        ("ReceiveAppendEntriesRequest", lambda event: event["msg"].update(commit=99), NEVER_SENT),
        ("SendAppendEntriesRequest", lambda event: event["msg"].update(commit=99), "APPEND-COMMIT"),
        ("Commit", lambda event: event["state"].update(commit=99), "COMMIT-QUORUM"),
        ("BecomeLeader", lambda event: event["state"].update(term=99), WITHIN),
        ("SendAppendEntriesResponse", lambda event: event["state"].update(term=0), WITHIN),
    ],
)
def test_altered_events_are_violations(
    name: str, change: Callable[[Json], None], expected: str
) -> None:
    lines = random_etcd_trace(3, 80, 3)
    number = where(lines, name)[1]
    found = verdict_on(changed(lines, number, change)).violation
    assert found is not None
    assert found.name == expected
    assert found.step.place.number <= number + 1


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "number", "shown"),
    [
        (
            "SendRequestVoteResponse",
            0,
            {"term": 0},
        ),  # the term before the step, but it changes first
        ("SendRequestVoteResponse", 0, {"vote": "3"}),
        ("SendAppendEntriesResponse", 3, {"vote": "0"}),
        ("SendAppendEntriesResponse", 3, {"commit": 1}),
        ("SendAppendEntriesRequest", 6, {"commit": 0}),
        ("SendAppendEntriesResponse", 3, {"role": "StateLeader"}),
    ],
)
def test_a_state_within_a_step_agrees_with_those_before_and_after(
    name: str, number: int, shown: Json
) -> None:
    lines = random_etcd_trace(3, 80, 3)[:60]
    place = where(lines, name)[number]

    def show(event: Json) -> None:
        event.update({key: value for key, value in shown.items() if key == "role"})
        event["state"].update({key: value for key, value in shown.items() if key != "role"})

    assert verdict_on(lines).verdict == "conforms"
    found = verdict_on(changed(lines, place, show)).violation
    assert found is not None
    assert found.name == WITHIN


def test_a_leader_elected_without_votes_is_a_violation() -> None:
    lines = random_etcd_trace(3, 80, 3)
    leader = where(lines, "BecomeLeader")[0]
    reply = leader - 1
    assert "ReceiveRequestVoteResponse" in lines[reply].decode()
    found = verdict_on([*lines[:reply], *lines[leader:]]).violation
    assert found is not None
    assert found.name == "ELECT-QUORUM"


def test_lines_of_other_loggers_are_skipped() -> None:
    lines = random_etcd_trace(3, 50, 3)
    lines.insert(20, b"2024-04-05 raft: something\n")
    lines.insert(40, b'{"level": "info", "msg": "an entry"}\n')
    assert verdict_on(lines).verdict == "conforms"


def test_an_event_needs_no_line_of_a_logger_around_it() -> None:
    lines = random_etcd_trace(3, 50, 3)
    bare = [json.dumps(json.loads(line)["event"]).encode() + b"\n" for line in lines]
    assert verdict_on(bare).verdict == "conforms"


def test_steps_after_the_last_ready_are_lost_in_a_crash() -> None:
    lines = random_etcd_trace(3, 60, 3)
    last = json.loads(lines[-1])["event"]
    restarted = json.dumps({"event": {**last, "name": "InitState", "role": "StateFollower"}})
    candidate = {**last, "name": "BecomeCandidate", "role": "StateCandidate"}
    candidate["state"] = {**last["state"], "term": 99, "vote": last["nid"]}
    crashed = [*lines, json.dumps({"event": candidate}).encode(), restarted.encode()]
    assert verdict_on(crashed).verdict == "conforms"
    ready = json.dumps({"event": {**candidate, "name": "Ready"}}).encode()
    found = verdict_on([*crashed[:-1], ready, crashed[-1]]).violation
    assert found is not None
    assert found.name == "RESTART-TERM"


def test_the_hard_state_is_read_after_the_start() -> None:
    """The server then becomes a follower of the term that it reads."""
    lines = random_etcd_trace(3, 60, 3)
    last = json.loads(lines[-1])["event"]
    blank = {**last, "name": "InitState", "role": "StateFollower"}
    blank["state"] = {"term": 0, "vote": "0", "commit": 0}
    back = {**last, "name": "BecomeFollower", "role": "StateFollower"}
    again = [json.dumps({"event": each}).encode() + b"\n" for each in (blank, back)]
    assert verdict_on([*lines, *again]).verdict == "conforms"
    forgotten = {**back, "state": {**back["state"], "term": last["state"]["term"] - 1}}
    again[1] = json.dumps({"event": forgotten}).encode()
    found = verdict_on([*lines, *again]).violation
    assert found is not None
    assert found.name == "RESTART-TERM"


@pytest.mark.parametrize(
    ("lines", "complaint"),
    [
        ([], "no line has an event of etcd's"),
        ([b"nothing\n"], "no line has an event of etcd's"),
        ([b'{"event": {"nid": 1}}\n'], "line 1: not an event as etcd writes it"),
        ([b'{"event": {"nid": "1"\n'], "line 1: not an event as etcd writes it"),
    ],
)
def test_a_malformed_trace_is_refused_with_the_line(lines: list[bytes], complaint: str) -> None:
    with pytest.raises(TraceError) as raised:
        reader.read(placed(lines))
    assert complaint in str(raised.value)


def test_the_first_event_of_a_server_is_its_start() -> None:
    lines = random_etcd_trace(3, 50, 3)
    without = [line for line in lines if b"InitState" not in line]
    with pytest.raises(TraceError, match=r"server \d has an event before its InitState"):
        reader.read(placed(without))


def test_an_event_about_a_message_has_one() -> None:
    lines = random_etcd_trace(3, 50, 3)
    number = where(lines, "ReceiveRequestVoteRequest")[0]
    with pytest.raises(TraceError, match="a ReceiveRequestVoteRequest without a message"):
        reader.read(placed(changed(lines, number, lambda event: event.pop("msg"))))


GARBAGE: list[Any] = [None, -1, 0, 1, 2**70, "x", "1", [], {}, True]


def verdict_or_refusal(lines: list[bytes]) -> TraceVerdict | str:
    try:
        return verdict_on(lines)
    except TraceError as error:
        return str(error)


@pytest.mark.expensive
@given(st.integers(0, 99), st.data())
@settings(max_examples=25, deadline=None)
def test_a_garbled_trace_gets_a_verdict_or_is_refused(seed: int, data: st.DataObject) -> None:
    lines = random_etcd_trace(3, 20, seed)
    number = data.draw(st.integers(0, len(lines) - 1))
    line = json.loads(lines[number])
    part: Any = line["event"]
    while isinstance(part, dict):
        key = data.draw(st.sampled_from(sorted(part)))
        if not isinstance(part[key], dict) or not part[key]:
            part[key] = data.draw(st.sampled_from(GARBAGE))
            break
        part = part[key]
    lines[number] = json.dumps(line).encode() + b"\n"
    found = verdict_or_refusal(lines)
    assert not isinstance(found, str) or found.startswith("line ")


def catching_up(entries):
    """S1 leads S2, and sends it all its entries in one request."""
    states = {1: raft_ref.NodeState(), 2: raft_ref.NodeState()}
    run = []

    def happen(server, event):
        before = states[server]
        config = raft_ref.Config(id=server, servers=frozenset(states), max_entries_per_append=99)
        done = raft_ref.step(config, before, event)
        states[server] = done.state
        run.append(Step(server, before, event, done.state, done.outputs))
        return [each.message for each in done.outputs if isinstance(each, raft_ref.Send)]

    def exchange(event):
        (request,) = happen(1, event)
        (reply,) = happen(2, raft_ref.Receive(request))
        happen(1, raft_ref.Receive(reply))
        return request

    exchange(raft_ref.ElectionTimeout())
    for number in range(entries):
        happen(1, raft_ref.ClientRequest(str(number)))
    assert len(exchange(raft_ref.HeartbeatTimeout()).entries) == entries
    return run


def test_a_long_request_conforms_in_lines_of_etcds_logger() -> None:
    """Not every prefix of such a request is tried, and the logger adds fields of its own."""
    added = {"level": "debug", "ts": 1.5, "caller": "logger.go:42", "msg": "trace"}
    lines = etcd_trace(2, catching_up(MAX_PREFIXES + 6))
    found = verdict_on([json.dumps(added | json.loads(line)).encode() for line in lines])
    assert (found.violation, found.reason) == (None, None)
    assert found.matched == len(found.trace.steps) > MAX_PREFIXES


# --- traces by etcd ------------------------------------------------------------------------------

BY_ETCD = sorted(path.name.split(".")[0] for path in (TRACES / "by_etcd").glob("*.gz"))
BY_ETCD.remove("interaction_confchange_disable_validation")  # it breaks MEMBERS-ONE on purpose


LONGEST = 250
"""Longer traces are cut after so many lines; a slow test has them whole."""


@pytest.mark.expensive
@pytest.mark.parametrize("name", BY_ETCD)
def test_traces_by_etcd_conform_to_their_end(name: str) -> None:
    require_conformance(written_by_etcd(name)[:LONGEST])


def require_conformance(lines: list[bytes]) -> None:
    found = verdict_on(lines)
    assert (found.violation, found.reason) == (None, None)
    assert found.matched == len(found.trace.steps) > 0


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("line", "part", "fields", "fault"),
    [
        (176, "msg", {"entries": 19}, "SNAPSHOT-TRUTHFUL"),
        (176, "msg", {"term": 2}, "SNAPSHOT-TRUTHFUL"),
        (178, "msg", {"entries": 17}, NEVER_SENT),
        (180, "msg", {"index": 19}, "ACK-CONFIRMED"),
        (180, "state", {"commit": 19}, "COMMIT-CONFIRMED"),
        (180, None, {"log": 17}, THE_LOG),
        (180, None, {"log": 14}, "COMMIT-CONFIRMED"),
    ],
)
def test_a_corrupted_snapshot_violates(
    line: int, part: str | None, fields: Json, fault: str
) -> None:
    lines = written_by_etcd("interaction_slow_follower_after_compaction")
    lines = changed(lines, line - 1, lambda event: (event[part] if part else event).update(fields))
    found = verdict_on(lines).violation
    assert (found and found.name) == fault


def test_a_snapshot_whose_sender_has_no_lines_is_inconclusive() -> None:
    lines = written_by_etcd("interaction_snapshot_succeed_via_app_resp")
    found = verdict_on(lines[3:6] + [line for line in lines if b'"nid":"3"' in line])
    assert "does not show the term of the last entry in S1's snapshot" in str(found.reason)


@pytest.mark.parametrize(("server", "verdict"), [("1", "conforms"), ("2", "violates")])
def test_only_a_pre_candidate_learns_a_term_without_a_line(server: str, verdict: str) -> None:
    """The refusal of a pre-vote has no line. So far, only server 1 has asked for any."""
    lines = written_by_etcd("interaction_prevote")[:10]
    event = json.loads(lines[-1])["event"]
    event |= {"name": "BecomeFollower", "role": "StateFollower", "nid": server}
    event["state"]["term"] = 4
    ready = json.loads(lines[-1])["event"] | {"nid": "2", "role": "StateFollower"}
    beat = ready | {"name": "Commit"}  # its start is over
    added = [json.dumps(each).encode() for each in (beat, ready, event)]
    found = verdict_on([*lines, *added])
    assert found.verdict == verdict, found.reason


@pytest.mark.expensive
def test_any_line_may_be_missing_if_the_user_says_so() -> None:
    lines = random_etcd_trace(3, 7, 1)
    for number in range(len(lines)):
        try:
            trace = reader.read(placed(lines[:number] + lines[number + 1 :]))
        except TraceError:
            continue  # such as an event before the start
        assert judge_trace(trace.without_claims(), ETCD).verdict != "violates", lines[number]
