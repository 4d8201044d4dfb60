"""Exploring implementations behind adapters: the core, a toy with bugs, adapters that misbehave.

Real implementations are tested in `test_peers.py`.
"""

import json
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.conform.report.single_search import conform_report
from model_check.encoding.messages import AdapterMessage
from model_check.kernel.means import EngineName
from model_check.raft.bounds import Bounds, following
from model_check.raft.check import Means, Setup, check
from model_check.raft.setup import NetworkName
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.step import AdapterStep
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.exploring.table import TableError
from model_check.stepped.protocol.observed import ObservedState
from model_check.stepped.protocol.process import AdapterFailed
from raft_ref import Entry, IndexMap, Leader, Log, PersistentState
from tests.support.explorations import MISBEHAVING, SAFE, TOY, explore, skip_waiting, valid
from tests.support.paths import TESTS

REFERENCE = (sys.executable, str(TESTS / "peers/reference/adapter.py"))


# --- the core itself -------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("engine", ["compiled"])
@pytest.mark.parametrize(
    ("bounds", "network"),
    [
        (Bounds(servers=2, values=1, restarts=True, only_timeout=(1,)), "replayable"),
        (Bounds(servers=2, values=1, heartbeats=False), "fifo"),
        (Bounds(servers=2, max_log=0, heartbeats=False), "once"),
    ],
)
def test_the_core_is_explored_the_same_way_behind_an_adapter(
    bounds: Bounds, network: NetworkName, engine: EngineName
) -> None:
    directly = check(Setup(bounds=bounds, network=network), means=Means(engine=engine)).exploration
    result = explore(REFERENCE, bounds, network=network, means=Means(engine=engine))
    found = result.exploration
    assert result.verdict == "conforms"
    figures = (directly.states, directly.transitions, directly.depth, directly.reached)
    assert (found.states, found.transitions, found.depth, found.reached) == figures
    assert result.adapter_calls == found.core_calls == directly.core_calls
    assert (result.unjudged, result.vacuous.keys() & {"ElectionSafety"}) == ({}, set())


# --- the toy ---------------------------------------------------------------------------------


TWO_TIMEOUTS = following("timeout 1, timeout 1")
FAILING = (*MISBEHAVING, "error-13")
"""Its servers fail on their second timeout."""


@pytest.mark.expensive
@pytest.mark.usefixtures("real_processes")
def test_the_toy_conforms() -> None:
    result = explore(TOY, SAFE)
    assert result.verdict == "conforms"
    assert result.exploration.states == 69
    assert valid(conform_report(result))


@pytest.mark.expensive
def test_exploration_continues_after_a_failed_step() -> None:
    result = explore(FAILING, TWO_TIMEOUTS)
    assert result.verdict == "failed-step"
    assert (result.exploration.verdict, result.exploration.states) == ("holds", 3)
    (run,) = result.findings
    assert run.violation is not None
    assert "not today" in run.violation.explanation
    assert valid(conform_report(result))


# --- adapters that misbehave -----------------------------------------------------------------


COUNTING = Bounds(servers=3, max_term=2, max_log=0)


def misbehave(fault: str, *more: str, step_timeout: float = 10.0) -> Conformance:
    return explore((*MISBEHAVING, fault, *more), COUNTING, step_timeout=step_timeout)


@pytest.mark.expensive
def test_without_a_fault_it_is_explored_to_the_end() -> None:
    """It is inconclusive all the same: its servers only count terms, and never lead."""
    result = misbehave("")
    assert (result.exploration.verdict, result.exploration.states) == ("holds", 3**3)
    assert result.verdict == "inconclusive"
    assert [each.lack for each in result.shortfalls] == ["no leader was elected"]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("lacks-a-field", "lacks the field 'commit_index'"),
        ("wrong-type", "Expected `int`, got `str`"),
        ("huge", "Expected `int` <= 9007199254740991"),
        ("unknown-field", "unknown field `currentTerm`"),
        ("lacks-a-server", "must give the states of [1, 2, 3]"),
        ("same-fingerprint", "have the same fingerprint"),
        ("chance", "is not deterministic"),
        ("forged", "sent a message from server"),
        ("to-itself", "sent a message to itself"),
        ("not-its-fields", "missing required field `last_log_index`"),
        ("fields-no-object", "Expected `object`, got `array`"),
        ("error-10", "error 10: not today"),
        ("not-json", "JSON is malformed"),
        ("half-a-line", "malformed|truncated"),
        ("not-utf-8", "unknown field"),
        ("another-request", "a reply to request"),
        ("another-type", "Invalid value 'reset_done'|_done"),
        ("twice", "a reply to request"),
        ("nested", "nested more than 100 levels"),
    ],
)
def test_a_protocol_violation_is_reported_with_its_reason(fault: str, reason: str) -> None:
    with pytest.raises(AdapterFailed, match=reason.replace("[", r"\[").replace("]", r"\]")):
        misbehave(fault)


def test_a_protocol_violation_is_reported_with_request_and_reply() -> None:
    with pytest.raises(AdapterFailed) as failed:
        misbehave("chance")
    request, reply = json.loads(failed.value.request), json.loads(failed.value.reply)
    assert (request["type"], reply["type"]) == ("election_timeout", "election_timeout_ok")
    assert request["msg_id"] == reply["in_reply_to"]
    fingerprint = reply["fingerprint"]
    assert f': fingerprint: "{fingerprint}", before: "1 ' in failed.value.reason


def test_an_adapter_that_exits_on_a_reset_is_at_fault() -> None:
    with pytest.raises(AdapterFailed, match="exit code 3, at a reset of server") as failed:
        misbehave("ends-on-reset")
    assert json.loads(failed.value.request)["type"] == "reset"


@pytest.mark.expensive
@pytest.mark.parametrize("fault", ["prints", "prints-a-number", "logs-json", "not-json"])
def test_debug_output_among_the_replies_is_explained(fault: str) -> None:
    with pytest.raises(AdapterFailed) as failed:
        misbehave(fault)
    assert "standard output must contain only replies" in failed.value.reason
    assert "debug output, to standard error" in failed.value.reason


@pytest.mark.expensive
@pytest.mark.parametrize("fault", ["lacks-a-field", "wrong-type", "twice", "another-type"])
def test_an_invalid_reply_is_not_taken_for_debug_output(fault: str) -> None:
    with pytest.raises(AdapterFailed) as failed:
        misbehave(fault)
    assert "standard output" not in failed.value.reason


STATE = ObservedState(
    PersistentState(log=Log((Entry(1, "v1"), Entry(1, "v2")))), fingerprint="x" * 100
)
MESSAGE = AdapterMessage(1, 2, "hello", '{"is": true}', "p")


@pytest.mark.parametrize(
    ("now", "words"),
    [
        (
            AdapterStep(
                replace(
                    STATE, persistent=PersistentState(log=Log((Entry(1, "v1"), Entry(2, "v2"))))
                )
            ),
            "state.log[1].term: 2, before: 1; messages[0]: nothing, before: hello to S2",
        ),
        (
            AdapterStep(STATE, (replace(MESSAGE, fields='{"is": 1}'),)),
            "messages[0].fields.is: 1, before: true",
        ),
        (
            AdapterStep(replace(STATE, fingerprint="x" * 90 + "y"), (MESSAGE,)),
            f'fingerprint: from character 71 on "{"x" * 20}y", before: "{"x" * 30}"',
        ),
        (
            AdapterStep(
                replace(
                    STATE, role=Leader(IndexMap(), IndexMap()), persistent=PersistentState(1, 2)
                )
            ),
            "state.current_term: 1, before: 0; state.voted_for: 2, before: null; "
            'state.role: "leader", before: "follower"; and 3 more fields',
        ),
    ],
)
def test_a_difference_is_described_by_the_paths_of_the_fields(now: AdapterStep, words: str) -> None:
    assert difference(AdapterStep(STATE, (MESSAGE,)), now) == words


def test_an_adapter_that_does_not_start_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(AdapterFailed, match="cannot start nobody: No such file"):
        explore(("nobody",), COUNTING)
    with pytest.raises(AdapterFailed, match="exit code 0, at init"):
        explore(("true",), COUNTING)
    monkeypatch.setattr("model_check.stepped.protocol.cluster.INIT_TIMEOUT", 0.1)
    with pytest.raises(AdapterFailed, match=r"no answer in 0\.3 s, at init"):
        misbehave("silent", step_timeout=0.3)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("fault", "how"),
    [
        ("dies", "the process was killed by SIGKILL"),
        ("exits", "the process ended with exit code 3"),
        ("hangs", "no answer in 10 s"),
        ("error-13", "not today"),
        ("closes-stdout", "the process closed its standard output"),
    ],
)
def test_a_failure_that_occurs_each_time_is_a_finding(
    fault: str, how: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    skip_waiting(monkeypatch, is_alive=fault == "closes-stdout")
    result = explore((*MISBEHAVING, fault), TWO_TIMEOUTS)
    assert result.verdict == "failed-step"
    (finding,) = result.findings
    assert (finding.violation.property, len(finding.run.moments)) == ("Totality", 2)
    assert finding.violation.explanation.startswith(how)
    assert fault != "dies" or "about to die" in finding.violation.explanation


@pytest.mark.expensive
def test_a_failure_that_does_not_occur_again_is_the_adapters_fault(tmp_path: Path) -> None:
    with pytest.raises(AdapterFailed, match="but not when a new process repeated the same events"):
        misbehave("dies-once", str(tmp_path / "died"))


@pytest.mark.expensive
def test_hidden_state_is_reported_with_both_histories() -> None:
    with pytest.raises(
        AdapterFailed, match="the adapter hides state: two histories of server"
    ) as at:
        misbehave("hides-state")
    assert "times out" in at.value.reason
    assert "receives hello() from" in at.value.reason


@pytest.mark.expensive
def test_a_property_of_a_hidden_field_is_not_checked() -> None:
    result = misbehave("hides-votes")
    assert (result.exploration.verdict, result.findings) == ("holds", ())
    assert result.unjudged == {"VoteOncePerTerm": ("voted_for",)}
    assert valid(conform_report(result))


# --- tables ----------------------------------------------------------------------------------


@pytest.mark.expensive
def test_failures_are_kept_in_the_table(tmp_path: Path) -> None:
    table = tmp_path / "table"
    for calls in (True, False):
        result = explore(FAILING, TWO_TIMEOUTS, table=table)
        assert result.verdict == "failed-step"
        assert (result.adapter_calls > 0) == calls


@pytest.mark.expensive
def test_the_table_of_other_options_or_another_adapter_is_not_used(tmp_path: Path) -> None:
    table = tmp_path / "table"
    explore(TOY, SAFE, table=table)
    with pytest.raises(TableError, match="learnt with another options"):
        explore(TOY, SAFE, table=table, bug="crashes")
    notes = explore(REFERENCE, SAFE, table=table).exploration.notes
    assert any("learnt with another adapter" in note for note in notes)
    table.write_text("no table at all, but long enough to be looked at as one" * 40)
    with pytest.raises(TableError, match="is not a table of steps"):
        explore(TOY, SAFE, table=table)
