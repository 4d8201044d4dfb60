"""Terms are simplified as they are built, and as variables are replaced. That changes no value."""

import random

import pytest

from model_check.proof.interpreter import binders, terms
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.smtlib import ScriptWriter
from model_check.proof.interpreter.terms import INDEXES, SymFunction, term_of, variable
from model_check.proof.solvers import Attempt, SolverSession
from tests.support.sizes import sized

F, INPUTS = SymFunction("f", domains=(INDEXES,)), [SymFunction(name) for name in "xy"]


class RandomTerms:
    """Each term comes with a function that computes its value in plain Python."""

    def __init__(self, seed, *, has_binders):
        self.chance, self.has_binders = random.Random(seed), has_binders  # noqa: S311

    def number(self, depth, names):
        kind = self.chance.randrange(2 if depth == 0 else 9 if self.has_binders else 7)
        if kind < 2:
            name, value = self.chance.choice(names), self.chance.randint(-2, 2)
            return (name, lambda env: env[name]) if kind else (term_of(value), lambda _: value)
        (a, f), (b, g) = self.number(depth - 1, names), self.number(depth - 1, names)
        if kind == 6:
            c, h = self.formula(depth - 1, names)
            return terms.ite(c, a, b), lambda env: f(env) if h(env) else g(env)
        if kind > 6:
            key, holds, keys = self.keys(depth, names)
            amount, h = self.number(depth - 1, [key, *names])
            return binders.total(key, holds, amount), lambda env: sum(
                h({**env, key: k}) for k in keys(env)
            )
        return [
            (a + b * -2, lambda env: f(env) - 2 * g(env)),
            (a // 2, lambda env: f(env) // 2),
            (terms.maximum(a, b), lambda env: max(f(env), g(env))),
            (F(a), lambda env: f(env) ** 2 % 3)
            if self.has_binders
            else (a - b, lambda e: f(e) - g(e)),
        ][kind - 2]

    def keys(self, depth, names):
        key, (low, f) = variable(INDEXES), self.number(0, names)
        holds, h = self.formula(depth - 1, [key, key, *names])
        guard = holds & (low <= key) & (key < 3)
        return key, guard, lambda env: [k for k in range(f(env), 3) if h({**env, key: k})]

    def formula(self, depth, names):
        kind = self.chance.randrange(2 if depth == 0 else 7 if self.has_binders else 6)
        if kind < 2:
            (a, f), (b, g) = (self.number(depth // 2, names) for _ in range(2))
            return (
                (a <= b, lambda e: f(e) <= g(e)) if kind else (a.equals(b), lambda e: f(e) == g(e))
            )
        if kind == 6:
            key, holds, keys = self.keys(depth, names)
            return binders.exists(key, holds), lambda env: bool(keys(env))
        (p, f), (q, g) = self.formula(depth - 1, names), self.formula(depth - 1, names)
        return [
            (p & ~q, lambda env: f(env) and not g(env)),
            ((p | q) & ~(p & q), lambda env: f(env) != g(env)),
            (terms.ite(p, q, ~p) | ~q, lambda env: (g(env) if f(env) else True) or not g(env)),
            (p.implies(q), lambda env: not f(env) or g(env)),
        ][kind - 2]


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(sized(1, full=3)))
def test_a_term_has_the_value_that_python_computes(seed):
    maker, names = RandomTerms(seed, has_binders=True), [variable(INDEXES), variable(INDEXES)]
    for number in range(150):
        term, computed = (maker.formula if number % 2 else maker.number)(4, names)
        closed = binders.substitute(
            term, {name: each() for name, each in zip(names, INPUTS, strict=True)}
        )
        for _ in range(3):
            values = [maker.chance.randint(-2, 2) for _ in names]
            known = dict(zip(INPUTS, values, strict=True))
            valuation = Valuation(
                lambda it, given, known=known: known[it] if not given else given[0] ** 2 % 3, []
            )
            assert valuation.value(closed) == computed(dict(zip(names, values, strict=True)))


@pytest.mark.parametrize("solver", ["z3", "cvc5"])
def test_solvers_read_a_term_as_python_does(solver):
    maker, names = RandomTerms(0, has_binders=False), [each() for each in INPUTS]
    made, env = [maker.number(4, names) for _ in range(60)], dict(zip(names, (-3, 2), strict=True))
    given = [name.equals(value) for name, value in env.items()]
    agree = terms.conjunction(term.equals(computed(env)) for term, computed in made)
    for claim, answer in ((agree, "sat"), (~agree, "unsat")):
        (writer := ScriptWriter()).assert_all([*given, claim])
        assert SolverSession(solver, Attempt(0, 5_000)).check(writer.taken()) == answer


def test_a_command_that_a_solver_refuses_is_no_answer():
    with pytest.raises(Exception, match="unknown constant"):
        SolverSession("z3", Attempt(0, 100)).check("(assert undeclared)")


def test_a_term_is_no_truth_value_of_python():
    with pytest.raises(TypeError, match="no truth value"):
        bool(INPUTS[0]() <= 0)
