"""The verdict, the text and the report of a proof, from results that are made by hand."""

import json
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from jsonschema import Draft202012Validator

from model_check.conform.proving.answer import proof_answer
from model_check.conform.proving.controls import SizeControls
from model_check.conform.proving.messages import WorkerFailure
from model_check.conform.proving.outcome import ProofOutcome
from model_check.conform.proving.report import proof_report
from model_check.conform.stepped import outcome_of_failure
from model_check.findings.controls import Control, ControlResult
from model_check.output.junit import as_junit
from model_check.output.report import as_json
from model_check.output.text import answer_text
from model_check.proof.adapter.result import CodeLine, ExampleStep, FailedGoal, Refusal, SizeProof
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import INTERRUPT
from spec import formats
from tests.support.answers import flat, verbose_text

ADAPTER = Adapter(command=("python", "adapter.py"), servers=3, step_timeout=10)
SIZES = 3, 4, 5
SOURCE = "def step(node):\n    vote(node)\n\ndef vote(node):\n    node.log[node.next]\n"
CALL, FAULT = CodeLine("raft.py", 2, "step"), CodeLine("raft.py", 5, "vote")
EXAMPLE = ExampleStep(
    1, "deliver", {"log_length": 16}, {"node.next": "17"}, 2, "RequestVote", {"term": 7}
)
BREACH = FailedGoal("VOTE-ONCE", None, EXAMPLE, (CALL, FAULT))
EXCEPTION = FailedGoal(None, "IndexError: out of range", EXAMPLE, (CALL, FAULT), (CALL, FAULT))
REFUSAL = Refusal("a call of socket.sendto", "Return the message.", FAULT)
HOLDS = SizeProof(
    "mine",
    3,
    assumptions=("json.loads undoes json.dumps.",),
    rules=("VOTE-ONCE",),
    invariants=("node.next <= len(node.log)",),
    paths=10,
    goals=100,
    replayed=9,
)
CONTROLS = SizeControls(
    servers=3,
    reached=("election", "follower_commit"),
    results=(ControlResult(Control.LOST_ENTRY, noticed=True),),
)


def outcome_of(*proofs, **fields):
    """The outcome whose ``proofs`` are for the first of the `SIZES`."""
    proofs = tuple(replace(it, servers=size) for it, size in zip(proofs, SIZES, strict=False))
    controls = tuple(replace(CONTROLS, servers=size) for size in SIZES)
    usual = {"adapter": ADAPTER, "name": "mine", "sizes": SIZES, "controls": controls}
    return ProofOutcome(**usual | fields, proofs=proofs)


def shown(outcome):
    """The exit code and the default output. The report must fit its schema, and agree."""
    answer = proof_answer(outcome)
    report = json.loads(as_json(proof_report(outcome)))
    Draft202012Validator(formats.schema("prove_report")).validate(report)
    assert report["verdict"] == answer.verdict
    return answer.exit_code, flat("\n".join(answer_text(answer, is_capped=True).lines))


def assert_shows(outcome, exit_code, *words):
    code, text = shown(outcome)
    assert (code, [each for each in words if each not in text]) == (exit_code, []), text


@pytest.fixture
def in_project(tmp_path, monkeypatch):
    (tmp_path / "raft.py").write_text(SOURCE)
    monkeypatch.chdir(tmp_path)


def test_a_proof_states_its_sizes_properties_assumptions_and_limits():
    outcome = outcome_of(HOLDS, HOLDS, replace(HOLDS, assumptions=("x" * 900, "The last one.")))
    theorem = "proved: mine is safe with 3, 4 and 5 servers, for unbounded terms and logs"
    assumed = "json.loads undoes json.dumps.", "The last one.", "forged"
    assert_shows(outcome, 0, theorem, "Leader Completeness", *assumed, "progress, timers")
    assert HOLDS.invariants[0] not in shown(outcome)[1]
    assert HOLDS.invariants[0] in verbose_text(proof_answer(outcome))


def test_a_proof_says_what_was_replayed_reached_and_left_out():
    proof = replace(HOLDS, unshown=("the data in snapshots",), inputs=("batch=64",))
    work = "on 10 paths through its code, 9 of them replayed", "a commit at a follower"
    limits = "as it is configured now", "only for batch=64", "checks; the data in snapshots"
    assert_shows(outcome_of(proof, sizes=(3,)), 0, *work, "showed a lost entry", *limits)


def test_a_size_is_proved_only_after_its_controls():
    lacking = SizeControls(servers=4, shortfalls=("no leader: send.", "no restart: add one."))
    outcome = outcome_of(HOLDS, HOLDS, sizes=(3, 4), controls=(CONTROLS, lacking))
    assert_shows(outcome, 4, "with 4 servers, no leader: send.", "no restart: add one.")
    assert replace(outcome, controls=(CONTROLS,)).verdict == "unknown"


@pytest.mark.usefixtures("in_project")
def test_many_refusals_are_all_named_on_one_screen():
    refusals = [replace(REFUSAL, what=f"a call of f{number}") for number in range(8)]
    outcome = outcome_of(replace(HOLDS, refusals=(*refusals, replace(refusals[0], line=CALL))))
    assert_shows(outcome, 4, "raft.py:5, raft.py:2", *(each.what for each in refusals), "conform")
    assert len(answer_text(proof_answer(outcome), is_capped=True).lines) < 24


def test_fewer_sizes_are_explained():
    assert_shows(outcome_of(HOLDS, sizes=(3,), is_fixed=True), 0, "with 3 servers", "fixed_servers")
    assert_shows(outcome_of(HOLDS, sizes=(3,)), 0, "with 3 servers", "only at other sizes")


def test_an_uncovered_feature_passes_only_if_it_is_allowed_and_is_named_either_way():
    outcome = outcome_of(HOLDS, replace(HOLDS, uncovered=("reads", "disk errors")), HOLDS)
    advice = "--allow-unproved reads,disk-errors"
    for allowed in ((), ("reads",)):
        unknown = replace(outcome, allowed=frozenset(allowed))
        assert_shows(unknown, 4, "does not cover reads and disk errors", "is safe", advice)
    accepted = replace(outcome, allowed=frozenset({"reads", "disk-errors"}))
    assert shown(accepted)[0] == 0
    assert "without reads and disk errors" in proof_answer(accepted).headline


@pytest.mark.usefixtures("in_project")
def test_a_refusal_has_its_line_and_remedy():
    outcome = outcome_of(replace(HOLDS, refusals=(REFUSAL,), failed=(BREACH,)))
    words = "socket.sendto at raft.py:5", "node.log[node.next]", REFUSAL.remedy
    assert_shows(outcome, 4, *words, "also VOTE-ONCE is not proved", "for 4 and 5 servers")


@pytest.mark.usefixtures("in_project")
def test_a_failed_rule_has_the_state_and_the_path():
    outcome = outcome_of(HOLDS, HOLDS, replace(HOLDS, failed=(BREACH,), suspects=(FAULT,)))
    step = "one of 5 servers", "RequestVote from S2", "node.next = 17"
    path = "step (raft.py:2) > vote (raft.py:5)", "look at vote (raft.py:5)"
    assert_shows(outcome, 4, "VOTE-ONCE is not proved", *step, *path, "holds with 3 and 4 servers")
    assert "raft.py:2  vote(node)" in verbose_text(proof_answer(outcome))


@pytest.mark.usefixtures("in_project")
def test_an_exception_has_its_traceback():
    outcome = outcome_of(replace(HOLDS, failed=(EXCEPTION,)))
    assert_shows(outcome, 4, "IndexError", "traceback step (raft.py:2): vote(node)")


def test_a_goal_without_an_example_is_unknown():
    outcome = outcome_of(replace(HOLDS, failed=(FailedGoal("VOTE-ONCE", None, None, ()),)))
    assert_shows(outcome, 4, "given up")


def test_an_interrupt_or_a_lost_worker_is_no_proof():
    assert_shows(outcome_of(HOLDS, stopped_by=INTERRUPT), 4, "an interrupt", "holds with 3 servers")
    failures = {5: WorkerFailure(reason="it was killed", remedy="Use one worker.")}
    assert_shows(outcome_of(HOLDS, HOLDS, failures=failures), 4, "it was killed", "Use one worker.")


def test_an_adapter_that_fails_in_the_search_does_not_hide_the_failed_rule():
    setup = AdapterSetup(adapter=ADAPTER, space=Setup(bounds=Bounds()))
    search = outcome_of_failure(setup, AdapterFailed("it is not deterministic"))
    assert_shows(outcome_of(search=search), 3, "it is not deterministic")
    outcome = outcome_of(replace(HOLDS, failed=(BREACH,)), search=search)
    assert_shows(outcome, 4, "VOTE-ONCE", "it is not deterministic")


FLAWED = [
    replace(HOLDS, failed=(BREACH,)),
    replace(HOLDS, failed=(EXCEPTION,)),
    replace(HOLDS, refusals=(REFUSAL,)),
    replace(HOLDS, uncovered=("reads",)),
]


@pytest.mark.expensive
@settings(max_examples=30, derandomize=True, deadline=None)
@given(st.lists(st.sampled_from([HOLDS, *FLAWED]), max_size=3))
def test_only_a_flawless_proof_of_every_size_passes(proofs):
    answer = proof_answer(outcome_of(*proofs, stopped_by=INTERRUPT if len(proofs) < 3 else None))
    is_flawless = proofs == [HOLDS] * 3
    assert answer.verdict == ("proved" if is_flawless else "unknown")
    assert ("<error" in as_junit(answer)) != is_flawless
