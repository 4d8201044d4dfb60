"""A failed proof explains itself, and claims no more than is known."""

import json
import re
from dataclasses import replace

import pytest

from model_check.cli.main import run
from model_check.output.text import answer_text
from model_check.proof import explanation, failure
from model_check.proof.answer import proof_answer
from model_check.proof.core.answer import core_answer
from model_check.proof.core.case_proofs import CaseResult, OpenGoal
from model_check.proof.core.models import StepInputs
from model_check.proof.core.result import CoreProof
from model_check.proof.core.subject import ProofSubject
from model_check.proof.prove import ProofQuestion, ProofResult
from model_check.support.deadline import Deadline
from raft_ref import Config, ElectionTimeout, NodeState, PersistentState
from spec.proof.actions import ACTIONS
from spec.proof.invariants import INVARIANTS
from spec.proof.obligations import Theory
from spec.rules import RULES_BY_ID

SAFETY = ("ElectionSafety",)
VOTING = Theory(
    tuple(each for each in INVARIANTS if each.layer == "election"),
    actions=tuple(each for each in ACTIONS if each.name == "vote"),
)


def answer_for(theory, properties=SAFETY, deadline=None):
    deadline = deadline or Deadline()
    proof, found = failure.prove_or_explain([theory], properties, ("z3",), 1, deadline, 0, max)
    return proof_answer(proof, properties, theory, None, found, deadline.ended)


@pytest.mark.expensive
def test_without_a_rule_a_small_step_and_a_real_run_fit_one_screen():
    properties = ("LeaderCompleteness",)
    answer = answer_for(Theory(without=frozenset({"COMMIT-CURRENT-TERM"})), properties)
    rows = dict(answer.explanation)
    assert "The last entry committed in a term is of that term" in rows["invariant"]
    assert re.fullmatch(r"S1: leader, term 2, voted S1, log \[1:v\d\], commit 0", rows["before"])
    assert rows["after"] == rows["before"].replace("commit 0", "commit 1")
    assert "term 2 has committed up to index 1" in rows["and now"]
    assert rows["reachable"].startswith("not known")
    (cause,) = answer.causes
    assert [each.text[:10] for each in cause.worst.steps if each.mark] == ["S1 commits"]
    lines = answer_text(answer, is_capped=True).lines
    assert len(lines) <= 40
    assert "budget" not in "".join(lines)


@pytest.mark.expensive
def test_without_an_invariant_the_state_is_unreachable_and_no_more_is_tried(capsys):
    arguments = ["prove", "--without-invariant", "one-vote-per-term", "--property", *SAFETY]
    assert run([*arguments, "--json", "-"]) == 4
    report = json.loads(capsys.readouterr().out)
    assert [it["name"] for it in report["obligations"] if it["attempts"]] == [report["refuted"]]
    assert run(arguments) == 4
    assert "reachable no: it breaks what is left out" in " ".join(capsys.readouterr().out.split())


@pytest.mark.expensive
def test_a_run_that_breaks_another_property_is_not_shown():
    answer = answer_for(replace(VOTING, without=frozenset({"VOTE-ONCE"})), ("MonotonicTerm",))
    assert not answer.causes
    assert dict(answer.explanation)["reachable"].endswith("no run to it was searched for")


@pytest.mark.expensive
def test_a_finite_model_does_not_end_a_proof_that_a_solver_finds(monkeypatch):
    proved = ProofQuestion("a", "lemma", "", "a", "", "").result("z3", "proved", attempts=1)
    monkeypatch.setattr(failure, "discharge", lambda *_: proved)
    monkeypatch.setattr(
        failure, "prove", lambda *_, **__: ProofResult((proved,), obligations=1, seconds=0)
    )
    assert answer_for(replace(VOTING, without=frozenset({"VOTE-ONCE"}))).is_pass


@pytest.mark.parametrize(
    ("properties", "lacks_time"), [(("MonotonicTerm",), True), (SAFETY, False)]
)
def test_a_budget_is_advised_only_if_no_run_shows_that_time_cannot_help(properties, lacks_time):
    answer = answer_for(replace(VOTING, without=frozenset({"VOTE-ONCE"})), properties, Deadline(0))
    assert ("--budget" in answer.advice, bool(answer.causes)) == (lacks_time, not lacks_time)


def test_without_z3_the_claim_is_stated_and_no_budget_is_advised(monkeypatch):
    monkeypatch.setattr(explanation, "missing", list)
    own = next(each for each in VOTING.obligations() if each.kind == "consecution")
    proof = ProofResult(
        (ProofQuestion.of(own).result("cvc5", "unknown", attempts=1),), obligations=1, seconds=0
    )
    found = failure.ProofFailure(VOTING, own, None, None)
    answer = proof_answer(proof, SAFETY, VOTING, None, found, None)
    assert dict(answer.explanation)["not proved"].endswith("z3 is not installed")
    assert "--budget" not in answer.advice


def test_an_open_goal_of_the_core_is_stated_with_the_solvers_state_and_event():
    config = Config(id=2, servers=frozenset({1, 2}))
    state = NodeState(persistent=PersistentState(current_term=7))
    inputs = StepInputs(config, state, ElectionTimeout())
    case = CaseResult("a case", open_goals=(OpenGoal("rule", "VOTE-ONCE", None, "z3", inputs),))
    rows = dict(core_answer(CoreProof(ProofSubject(), frozenset(), ("z3",), (case,))).explanation)
    assert rows["rule"].startswith(RULES_BY_ID["VOTE-ONCE"].statement)
    assert rows["perhaps if"] == "S2: follower, term 7, no vote, log [], commit 0"
    assert rows["and then"] == "S2 times out"
    assert rows["reachable"].startswith("not known")
