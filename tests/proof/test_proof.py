"""The obligations are proved, and wrong ones are not."""

import json
from functools import cache
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from model_check.cli import prove as command
from model_check.cli.main import run
from model_check.cli.prove import usual_properties
from model_check.proof.answer import proof_answer
from model_check.proof.prove import UNSAT_CORES, ProofQuestion, ProofResult, Strategy, prove
from model_check.proof.solvers import Attempt, is_proved
from spec import formats
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.guards import GUARDS, READ_GUARDS, WITHOUT_GUARD
from spec.proof.induction import PROPERTY_LAYERS, Obligation
from spec.proof.logic.formulas import FALSE, Equal, Expr, ForAll, Implies, constant, subgoals
from spec.proof.logic.smtlib import script
from spec.proof.obligations import Theory
from spec.properties import PROPERTY_NAMES
from spec.rules import SAFETY_RULES
from tests.proof import test_proof_whole
from tests.regenerate.unsat_cores import find_cores
from tests.support.deadlines import out_of_time_when

SHORT = (
    Strategy(from_core=False, milliseconds=2_500),
    Strategy(from_core=False, milliseconds=2_500, mbqi=False),
)
WRONG = Obligation("lemma", "wrong", "", 0, {}, Equal(constant("a", "Int"), 1))


@cache
def all_obligations() -> dict[str, Obligation]:
    return {each.name: each for each in test_proof_whole.all_obligations()}


@pytest.fixture
def few_obligations(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the last obligation of each kind that a command needs."""
    for theory in (Theory, ExtendedTheory):
        monkeypatch.setattr(
            theory,
            "obligations",
            lambda *given, every=theory.obligations: {it.kind: it for it in every(*given)}.values(),
        )


# --- what is proved ------------------------------------------------------------------------------


def test_there_are_obligations_for_every_property() -> None:
    not_proved = {"StateMachineOrder", "ClientRedirection", "ClientAnswers"}  # see WITHOUT_GUARD
    assert list(PROPERTY_LAYERS) == [each for each in PROPERTY_NAMES if each not in not_proved]


@pytest.mark.expensive
def test_every_obligation_has_an_unsat_core() -> None:
    assert all_obligations().keys() == set(UNSAT_CORES)
    for obligation in all_obligations().values():
        assert set(UNSAT_CORES[obligation.name]) <= set(obligation.hypotheses)


@pytest.mark.expensive
def test_a_missing_or_insufficient_unsat_core_is_found_anew() -> None:
    name = "lemma/one-leader-per-term/0"
    lemma = [all_obligations()[name]]
    found: list[str] = []
    cores = find_cores(lemma, {}, lambda name, core: found.append(name))
    assert cores == {name: UNSAT_CORES[name]}
    assert found == [name]
    assert find_cores(lemma, {name: ["majorities-intersect"]}) == cores
    assert find_cores(lemma, {}, recheck=False) == cores
    assert find_cores(lemma, {name: []}, recheck=False) == {name: []}


def test_what_is_not_proved_has_no_unsat_core() -> None:
    with pytest.raises(ValueError, match="no solver proves lemma/wrong/0"):
        find_cores([WRONG], {})


@pytest.mark.expensive
@pytest.mark.parametrize("of_decomposition", [False, True])
def test_election_safety_is_proved(of_decomposition: bool) -> None:
    """Most obligations belong to the decomposition, so only a sample of those is proved."""
    needed = Theory().obligations(["ElectionSafety"])
    chosen = [each for each in needed if (each.kind == "decomposition") is of_decomposition]
    assert len(chosen) > 20
    for each in chosen[:: 20 if of_decomposition else 1]:
        text = script(each.only(UNSAT_CORES[each.name]), each.goal)
        assert is_proved("z3", text, Attempt(0, 60_000)), each.name


@pytest.mark.expensive
@pytest.mark.usefixtures("few_obligations")
def test_the_command_reports_a_proof(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["prove", "--property", "ElectionSafety", "--jobs", "1", "--json", "-"]) == 0
    report = validated(capsys.readouterr().out)
    assert report["verdict"] == "proved"
    assert all(each["verdict"] == "proved" for each in report["obligations"])
    assert {each["kind"] for each in report["obligations"]} == {
        "decomposition",
        "initiation",
        "consecution",
        "lemma",
        "property",
    }


# --- what is not ---------------------------------------------------------------------------------


def test_a_wrong_obligation_is_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("model_check.proof.prove.STRATEGIES", SHORT)
    proof = prove([WRONG], jobs=1)
    assert proof.verdict == "unknown"
    assert [each.name for each in proof.unknown] == ["lemma/wrong/0"]


@pytest.mark.expensive
def test_without_results_the_verdict_is_unknown() -> None:
    assert ProofResult((), 0, 0.0).verdict == "unknown"


def test_one_unknown_obligation_makes_the_verdict_unknown() -> None:
    question = ProofQuestion("a", "lemma", "", "a", "", "")
    proved = question.result("z3", "proved")
    unknown = question.result("cvc5", "unknown", attempts=1)
    assert ProofResult((proved,), 1, 0.1).verdict == "proved"
    assert ProofResult((proved, unknown), 1, 0.1).verdict == "unknown"


def test_the_subgoal_of_a_universal_goal_is_its_body() -> None:
    def body(n: Expr) -> Expr:
        return Implies(Equal(n, 1), FALSE)

    (part,) = subgoals(ForAll(("Int",), body))
    assert part.head == "not"


# --- the command ---------------------------------------------------------------------------------


def validated(text: str) -> dict[str, Any]:
    report: dict[str, Any] = json.loads(text)
    Draft202012Validator(formats.schema("prove_report")).validate(report)
    return report


@pytest.fixture
def no_time_to_prove(monkeypatch: pytest.MonkeyPatch, few_obligations: None) -> None:
    monkeypatch.setattr(command, "deadline_of", lambda _: out_of_time_when("proving"))


@pytest.mark.expensive
@pytest.mark.usefixtures("no_time_to_prove")
def test_what_is_proved_of_which_rules_is_told(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["prove", "--property", "MonotonicTerm", "--without", "TERM-ADOPT"]
    assert run([*arguments, "--json", "-"]) == 4
    report = validated(capsys.readouterr().out)
    assert (report["not_assumed"], report["membership"]) == (WITHOUT_GUARD, "fixed")
    assert run(arguments) == 4
    out = capsys.readouterr().out
    assumed = len(GUARDS) - len(READ_GUARDS) - 1
    assert f"servers obey {assumed} of the {len(SAFETY_RULES)} rules" in out
    for each, reason in WITHOUT_GUARD.items():
        assert f"not assumed {each}, since {reason}" in out


def test_the_verdict_names_the_fixed_membership() -> None:
    proved = ProofQuestion("a", "lemma", "", "a", "", "").result("z3", "proved", attempts=1)
    answer = proof_answer(ProofResult((proved,), 1, 0.1), (), Theory())
    assert answer.headline.endswith("log length, on synchronous disks, with a fixed membership")


@pytest.mark.parametrize(
    ("rule", "reason"),
    [
        ("LEASE-KEPT", "the proof has no clocks"),
        ("REMOVED-LEADER", "it serves only liveness"),
    ],
)
def test_a_rule_that_is_never_assumed_cannot_be_left_out(
    rule: str, reason: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["prove", "--without", rule]) == 2
    assert f"{rule} is never assumed, since {reason}" in capsys.readouterr().err


@pytest.mark.expensive
@pytest.mark.usefixtures("no_time_to_prove")
def test_what_is_not_done_in_time_is_unknown(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["prove", "--property", "MonotonicTerm"]
    assert run([*arguments, "--json", "-"]) == 4
    assert validated(capsys.readouterr().out)["verdict"] == "unknown"


@pytest.mark.usefixtures("no_time_to_prove")
def test_what_was_not_asked_is_told_and_not_explained(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["prove", "--property", "MonotonicTerm", "--without", "VOTE-ONCE"]) == 4
    out = capsys.readouterr().out
    assert "no time for" in out
    assert "counterexample" not in out


@pytest.mark.expensive
def test_what_follows_from_other_rules_is_proved_without_the_one_that_says_it() -> None:
    without = Theory(without=frozenset({"COMMIT-STABLE"}))
    found = [
        each for each in without.obligations(["CommitStability"]) if each.about == "CommitStability"
    ]
    assert found
    assert not any("COMMIT-STABLE" in each.hypotheses for each in found)
    assert "CommitStability" in usual_properties(("COMMIT-STABLE",))


def test_a_solver_that_is_not_there_is_one_line(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("model_check.cli.prove_core.missing", lambda solvers: list(solvers))
    assert run(["prove", "--solver", "both"]) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith(
        "raft-ref: z3 and cvc5 not installed: in your clone, pip install '.[proof]'"
    )


@pytest.mark.parametrize(
    "arguments",
    [
        ["--without", "VOTE-TWICE"],
        ["--without-invariant", "votes"],
        ["--property", "Liveness"],
        ["--without", "VOTE-ONCE", "satisfiable"],
        ["satisfiable", "--seed", "1"],
        ["--jobs", "0"],
        ["--solver", "yices"],
    ],
)
def test_what_makes_no_sense_is_refused_in_one_line(
    arguments: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["prove", *arguments]) == 2
    assert len(capsys.readouterr().err.splitlines()) == 1
