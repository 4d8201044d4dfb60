"""The whole proof goes through: z3 proves every obligation from its unsat core.

The solver is limited by its own count of work, not by time, so the load of the machine has no say.
"""

from functools import cache
from itertools import product

import pytest
import z3

from model_check.proof.prove import UNSAT_CORES
from spec.proof.actions import ACTIONS
from spec.proof.induction import Obligation
from spec.proof.logic.formulas import FALSE, Expr
from spec.proof.logic.smtlib import script
from spec.proof.obligations import Theory

ATTEMPTS = list(product((100_000, 1_000_000, 10_000_000), range(4), (False, True)))
"""The limit, the seed, and whether quantifiers are also instantiated by models. The hardest
obligation takes about a million, and more or less with what its context has seen before."""


@cache
def obligations_of(action: str) -> list[Obligation]:
    return [each for each in all_obligations() if each.action == action]


@cache
def all_obligations() -> list[Obligation]:
    return list(Theory().obligations())


def follows(obligation: Obligation, goal: Expr, context: z3.Context, attempts=ATTEMPTS) -> bool:
    text = script(obligation.only(UNSAT_CORES[obligation.name]), goal)
    for limit, seed, mbqi in attempts:
        solver = z3.SimpleSolver(ctx=context)
        solver.set(rlimit=limit, random_seed=seed, mbqi=mbqi)
        solver.from_string(text)
        if (answer := solver.check()) != z3.unknown:
            return answer == z3.unsat
    return False


@pytest.mark.expensive
@pytest.mark.parametrize("action", ["", *(each.name for each in ACTIONS)])
def test_every_obligation_is_proved(action: str) -> None:
    context = z3.Context()
    assert obligations_of(action)
    for obligation in obligations_of(action):
        assert follows(obligation, obligation.goal, context), obligation.name


def test_every_obligation_belongs_to_an_action_or_to_none() -> None:
    assert {each.action for each in all_obligations()} == {"", *(each.name for each in ACTIONS)}


def test_a_false_goal_is_not_proved() -> None:
    assert not follows(obligations_of("vote")[-1], FALSE, z3.Context(), ATTEMPTS[:2])
