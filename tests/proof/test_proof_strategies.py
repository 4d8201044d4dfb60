"""What solvers are asked, in which order, and how simple the formulas are that they get."""

import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import product
from types import SimpleNamespace
from unittest.mock import MagicMock, call

import pytest

from model_check.proof import finite_models, prove, replay, solvers
from model_check.proof.prove import STRATEGIES, ProofQuestion, ProofResult, discharge
from model_check.proof.solvers import Attempt
from model_check.support.deadline import Deadline
from spec.proof.induction import Obligation
from spec.proof.logic import formulas as f
from spec.proof.logic.formulas import FALSE, TRUE, constant, expr_of, subexpressions
from spec.proof.logic.smtlib import script

P, Q = constant("p", "Bool"), constant("q", "Bool")
X, Y = constant("x", "Int"), constant("y", "Int")
QUESTION = ProofQuestion("a", "lemma", "", "a", "core", "full")


@pytest.mark.parametrize("succeeding", range(len(STRATEGIES) + 1))
def test_strategies_are_tried_in_order_with_new_seeds_until_one_succeeds(succeeding, monkeypatch):
    asked, clock = [], iter([5, 7.12345])
    monkeypatch.setattr(prove, "monotonic", lambda: next(clock))
    monkeypatch.setattr(
        prove, "is_proved", lambda *it: asked.append(it) or len(asked) == succeeding
    )
    result = discharge(QUESTION, "z3", 10)
    assert asked == [
        ("z3", "core" if each.from_core else "full", Attempt(seed, each.milliseconds, each.mbqi))
        for seed, each in enumerate(STRATEGIES[: succeeding or None], start=10)
    ]
    assert result.verdict == ("proved" if succeeding else "unknown")
    assert (result.attempts, result.seed, result.seconds) == (len(asked), asked[-1][2].seed, 2.123)


def test_every_solver_is_asked_about_every_obligation(monkeypatch):
    monkeypatch.setattr(prove, "workers", ThreadPoolExecutor)
    monkeypatch.setattr(prove, "is_proved", lambda solver, *_: solver == "z3")
    obligations, progress = [Obligation("lemma", it, "", 0, {}, P) for it in "ab"], []
    result = prove.prove(obligations, ("z3", "cvc5"), on_progress=lambda *it: progress.append(it))
    found = [(each.about, each.solver, each.verdict) for each in result.findings]
    assert found == [(it, *by) for it in "ab" for by in (("z3", "proved"), ("cvc5", "unknown"))]
    assert (result.verdict, result.obligations, progress[-1]) == ("unknown", 2, (4, 4))
    assert 0 < result.seconds < 60
    assert replace(result, findings=result.findings[::2]).verdict == "proved"
    assert ProofResult((), 0, 0).verdict == "unknown"
    with pytest.raises(KeyboardInterrupt, match="writing the obligations"):
        prove.prove(obligations, deadline=Deadline(0))


@pytest.mark.parametrize(("seconds", "timeout"), [(None, 0.5), (9, 0.5), (0.25, 0.25)])
def test_progress_is_reported_twice_a_second_and_at_the_deadline(seconds, timeout, monkeypatch):
    waiting = MagicMock(side_effect=[SimpleNamespace(not_done=it) for it in ({1, 2}, {2}, set())])
    monkeypatch.setattr(prove, "wait", waiting)
    assert [*prove._done_counts([1, 2], Deadline(seconds, clock=int))] == [0, 1, 2]
    assert [each.kwargs for each in waiting.mock_calls] == [{"timeout": timeout}] * 3


def test_the_options_of_an_attempt_reach_the_solvers(monkeypatch):
    z3, cvc5, attempt = MagicMock(), MagicMock(), Attempt(7, 30, mbqi=False)
    monkeypatch.setitem(sys.modules, "z3", z3)
    monkeypatch.setitem(sys.modules, "cvc5", cvc5)
    solvers.loaded_z3("", attempt)
    solvers.cvc5_output("", attempt)
    of_z3 = call("rlimit", 60_000), call("random_seed", 7), call("smt.mbqi", attempt.mbqi)
    z3.Solver().set.assert_has_calls(of_z3, any_order=True)
    z3.Solver().set.assert_any_call("timeout", 900)
    cvc5.Solver().setOption.assert_any_call("tlimit-per", "900")
    of_cvc5 = call("rlimit-per", "7500"), call("seed", "7"), call("enum-inst", "true")
    cvc5.Solver().setOption.assert_has_calls(of_cvc5, any_order=True)


# --- counterexamples -----------------------------------------------------------------------------


class SmallTheory:
    def induction(self):
        return self

    def obligations(self, properties=None):
        kinds = ("property", "lemma", "decomposition", "consecution", "initiation")
        return [
            Obligation(kind, "a", action, 0, {}, P)
            for kind, action in product(kinds, ("", "vote", "send"))
        ]


@pytest.mark.parametrize("action", ["", "vote"])
def test_counterexamples_are_sought_in_small_domains_and_for_invariants_first(action, monkeypatch):
    theory, tried = SmallTheory(), []
    monkeypatch.setattr(finite_models, "counterexample", lambda *given: tried.append(given))
    unknown = [each.name for each in theory.obligations() if each.action == action]
    assert finite_models.find_counterexample(theory, unknown) is None
    order = ("initiation", "consecution", "property", "lemma", "decomposition")
    assert [(domains, it.kind, it.action, limit) for it, domains, limit in tried] == [
        (*each, action, 6000) for each in product(finite_models.DOMAINS, order)
    ]


@pytest.mark.parametrize(("elapsed", "limits"), [(0.7501, [250]), (1, []), (2, [])])
def test_a_counterexample_gets_only_the_time_that_is_left(elapsed, limits, monkeypatch):
    clock, tried = iter([3, 3 + elapsed]), []
    monkeypatch.setattr(finite_models, "monotonic", lambda: next(clock))
    model = SimpleNamespace(obligation=SmallTheory().obligations()[0])
    monkeypatch.setattr(finite_models, "counterexample", lambda *it: tried.append(it[2]) or model)
    theory = SmallTheory()
    found = finite_models.find_counterexample(theory, [theory.obligations()[0].name], 1)
    assert (found, tried) == (model if limits else None, limits)


def test_invariants_on_choosable_entries_are_evaluated_for_every_choice(monkeypatch):
    tried = {}

    def evaluating(invariant):
        names = ("term_star", "index_star", "majority_star")
        choices = tried.setdefault((invariant.layer == "completeness", invariant.name), [])
        return lambda state: choices.append(tuple(state[each] for each in names)) or True

    monkeypatch.setattr(replay, "_finite_invariant", evaluating)
    assert replay.broken_invariants({}) == ()
    every = [*product((0, 1, 2), (1, 2), replay.MAJORITIES)]
    assert all(
        choices == every[: None if of_stars else 1] for (of_stars, _), choices in tried.items()
    )


# --- formulas ------------------------------------------------------------------------------------

TRUTHS, NUMBERS = (TRUE, FALSE, P, f.Not(Q)), (expr_of(0), expr_of(1), X, Y)


@pytest.mark.parametrize(
    ("make", "operands"),
    [
        *((each, [TRUTHS] * count) for each in (f.And, f.Or) for count in range(4)),
        (f.Not, [TRUTHS]),
        (f.Implies, [TRUTHS] * 2),
        (f.If, [TRUTHS, NUMBERS, NUMBERS]),
        (f.Equal, [TRUTHS[:2]] * 2),
        *((each, [NUMBERS] * 2) for each in (f.Equal, f.Expr.__le__, f.Expr.__gt__, f.Max)),
        (lambda body: f.ForAll(["Int"], lambda _: body), [TRUTHS]),
    ],
)
def test_nothing_trivial_is_left_in_a_formula(make, operands):
    """Grounding relies on this to keep the formulas of finite models small."""
    for given in product(*operands):
        for part in subexpressions(make(*given)):
            inner = part.arguments
            assert not {TRUE, FALSE} & {*inner}, given
            assert not (inner and all(map(f.is_number, inner))), given
            assert not (part.head in ("and", "or") and len(inner) < 2), given
            assert not (part.head == "not" and inner[0].head == "not"), given
            assert not (part.head in ("=", "<", "<=", "ite") and inner[-1] == inner[-2]), given


@pytest.mark.parametrize("cores", [False, True])
def test_the_text_of_a_script(cores):
    size = f.FunctionSymbol("size", "Int", 2)
    goal = f.ForAll(["Node", "Int"], lambda node, number: size(node, 1) <= number - X)
    lines = script({"h": f.Or(P, X < 0)}, goal, cores=cores).splitlines()
    assert [each for each in lines if "declare-sort" not in each] == [
        *["(set-option :produce-unsat-cores true)"] * cores,
        "(set-logic ALL)",
        "(declare-fun p () Bool)",
        "(declare-fun x () Int)",
        "(declare-fun size (Node Int) Int)",
        "(assert (! (or p (< x 0)) :named |by:h|))" if cores else "(assert (or p (< x 0)))",
        "(assert (not (forall ((n0 Node) (i1 Int)) (<= (size n0 1) (- i1 x)))))",
        "(check-sat)",
    ]


def test_only_the_same_query_with_a_definite_answer_is_not_asked_again(monkeypatch):
    session = MagicMock()
    session.return_value.check.side_effect = ["unknown", "unsat", "sat", "sat", "sat"]
    monkeypatch.setattr(solvers, "SolverSession", session)
    monkeypatch.setattr(solvers, "_ANSWERS", {})
    ask, attempt = solvers.is_unsatisfiable, Attempt(0, 1)
    assert [ask("z3", "query", attempt) for _ in range(3)] == [False, True, True]
    assert not ask("cvc5", "query", attempt)
    assert not ask("z3", "another query", attempt)
    assert not ask("z3", "query", replace(attempt, seed=1))
