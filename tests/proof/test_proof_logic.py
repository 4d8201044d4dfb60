"""Formulas keep their meaning when they are simplified, and when they are written for solvers."""

import operator
from collections.abc import Callable
from itertools import product

import pytest

from spec.proof.logic.formulas import (
    FALSE,
    TRUE,
    And,
    Distinct,
    Equal,
    Exists,
    Expr,
    ForAll,
    FunctionSymbol,
    If,
    Implies,
    Max,
    Not,
    Or,
    constant,
    expr_of,
    subgoals,
)
from spec.proof.logic.grounding import grounded
from spec.proof.logic.smtlib import SORT_DECLARATIONS, script
from tests.support.facts import NUMBERS, evaluator

P, Q = constant("p", "Bool"), constant("q", "Bool")
A, B = constant("a", "Int"), constant("b", "Int")
F = FunctionSymbol("f", "Int", 1)
FORMULAS = (TRUE, FALSE, P, Expr("Bool", "not", (Q,)))
TERMS = (expr_of(1), expr_of(2), A, B)


@pytest.mark.parametrize(
    ("build", "meaning", "operands"),
    [
        pytest.param(And, operator.and_, [FORMULAS] * 2, id="and"),
        pytest.param(Or, operator.or_, [FORMULAS] * 2, id="or"),
        pytest.param(Not, operator.not_, [FORMULAS], id="not"),
        pytest.param(Implies, operator.le, [FORMULAS] * 2, id="implies"),
        pytest.param(Equal, operator.eq, [FORMULAS] * 2, id="equivalent"),
        pytest.param(Equal, operator.eq, [TERMS] * 2, id="equal"),
        pytest.param(Distinct, operator.ne, [TERMS] * 2, id="distinct"),
        pytest.param(If, lambda c, x, y: x if c else y, [FORMULAS, TERMS, TERMS], id="if"),
        pytest.param(Max, max, [TERMS] * 2, id="max"),
        *(
            pytest.param(each, each, [TERMS] * 2, id=each.__name__)
            for each in (
                operator.lt,
                operator.le,
                operator.gt,
                operator.ge,
                operator.add,
                operator.sub,
            )
        ),
    ],
)
def test_an_operator_has_its_meaning_for_constants_and_for_symbols(
    build: Callable[..., Expr], meaning: Callable[..., object], operands: list[tuple[Expr, ...]]
) -> None:
    for parts in product(*operands):
        whole, of_parts = evaluator(build(*parts)), list(map(evaluator, parts))
        for facts in ("a=1 b=1", "p a=1 b=2", "q a=2 b=1", "p q a=2 b=2"):
            assert whole(facts) == meaning(*(each(facts) for each in of_parts)), (parts, facts)


def test_constants_are_folded() -> None:
    """So a guard that does not concern an action adds no hypothesis and no obligation."""
    one, two = expr_of(1), expr_of(2)
    true = [And(), Or(P, TRUE), Not(FALSE), Implies(FALSE, P), Implies(P, TRUE), Equal(A, A)]
    true += [one < two, one <= two, ForAll(("Int",), lambda i: i <= expr_of(i))]
    false = [Or(), And(P, FALSE), Not(TRUE), Equal(one, two), Equal(TRUE, FALSE)]
    false += [two < one, two <= one, Exists(("Int",), lambda i: i < expr_of(i))]
    same = [And(P, TRUE), Or(FALSE, P), Not(Not(P)), Implies(TRUE, P), Implies(Not(P), FALSE)]
    same += [If(TRUE, P, Q), If(FALSE, Q, P), If(Q, P, P)]
    assert (set(true), set(false), set(same)) == ({TRUE}, {FALSE}, {P})


def test_no_part_of_a_goal_is_lost_when_it_is_split() -> None:
    either = Or(P, Q)
    goal = And(P, Implies(Q, And(A < B, either)), ForAll(("Int",), lambda _: And(Q, P)))
    assert list(subgoals(goal)) == [P, Implies(Q, A < B), Implies(Q, either), Q, P]
    assert (list(subgoals(TRUE)), list(subgoals(FALSE))) == ([], [FALSE])


@pytest.mark.parametrize("facts", ["", "f(1)=1", "f(1)=2", "f(0)=1 f(1)=2 f(2)=3 f(3)=4"])
@pytest.mark.parametrize("quantifier", [ForAll, Exists])
def test_grounding_keeps_the_meaning(quantifier: Callable[..., Expr], facts: str) -> None:
    formula = quantifier(
        ("Int",), lambda i: And(i <= F(i), Or(i < F(i), Not(Implies(i < 2, Equal(i, 0)))))
    )
    ground = grounded(formula, lambda _: list(map(expr_of, NUMBERS)))
    assert evaluator(ground)(facts) == evaluator(formula)(facts)


def test_a_script_declares_free_symbols_and_numbers_bound_variables() -> None:
    hypothesis = ForAll(("Int",), lambda i: Exists(("Int",), lambda j: F(i) < j + A))
    assert script({"h": hypothesis}, P).splitlines() == [
        "(set-logic ALL)",
        *SORT_DECLARATIONS,
        "(declare-fun f (Int) Int)",
        "(declare-fun a () Int)",
        "(declare-fun p () Bool)",
        "(assert (forall ((i0 Int)) (exists ((i1 Int)) (< (f i0) (+ i1 a)))))",
        "(assert (not p))",
        "(check-sat)",
    ]


def test_a_formula_is_named_anew_in_each_script():
    first, second = (Expr("Bool", f"b_{number}") for number in (7, 3))
    both = Expr("Bool", "and", (first, second))
    assert "(assert (and b0 b1))" in script({"both": both}, first)
    assert "(assert (and b1 b0))" in script({"second": second, "both": both}, first)
