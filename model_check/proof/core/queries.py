"""Asking a solver whether goals hold."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cache
from typing import NamedTuple

from model_check.proof.core.goals import CoreGoal
from model_check.proof.solvers import Attempt, SolverName, SolverSession
from model_check.symbolic.binders import subterms
from model_check.symbolic.laws import Laws
from model_check.symbolic.smtlib import ScriptWriter
from model_check.symbolic.terms import BINDERS, FALSE, Sym, conjunction


class Effort(NamedTuple):
    """One attempt at a goal."""

    instances: int
    """The effort of `Laws`."""
    milliseconds: int
    """See `Attempt.milliseconds`."""


FIRST_EFFORT = Effort(0, 20_000)
FURTHER_EFFORTS = (Effort(1, 20_000), Effort(2, 10_000))
FEW_FACTS = 120
"""With no more facts than these, more instances cost less than a search for a counterexample."""
LARGEST_BATCH = 3
"""Goals are asked together as long as they have no more binders than this, which are not in their
assumptions. Each binder brings instances of all laws."""


class GoalQueries:
    """The queries of one case to one solver."""

    def __init__(
        self, solver: SolverName, seed: int, pivot: Sym, *, persists: bool = False
    ) -> None:
        """If it ``persists``, it gives each single goal more instances before it calls it open."""
        self.solver, self._seed, self._pivot, self._persists = solver, seed, pivot, persists
        self.count = 0

    def hold(self, goals: list[CoreGoal], effort: Effort = FIRST_EFFORT) -> bool:
        """Whether the solver proves some goals that have the same assumptions."""
        denial = goals[0].assumed & ~conjunction(each.formula for each in goals)
        facts, writer = Laws([denial], effort.instances, self._pivot).facts, ScriptWriter()
        writer.assert_all(facts)
        self.count += 1
        session = SolverSession(self.solver, Attempt(self._seed, effort.milliseconds))
        if session.check(writer.taken()) == "unsat":
            return True
        if effort is not FIRST_EFFORT or len(goals) > 1:
            return False
        if self._persists:
            return self.hold(goals, Effort(1, 5_000))
        return len(facts) <= FEW_FACTS and self.hold(goals, Effort(1, 1_000))

    def open_batches(self, goals: Iterable[CoreGoal]) -> Iterator[list[CoreGoal]]:
        """Groups of the goals that are not all proved with the first effort."""
        batches = _batches(each for each in goals if not is_trivial(each))
        return (each for each in batches if not self.hold(each))

    def open_goals(self, batches: Iterable[list[CoreGoal]]) -> Iterator[CoreGoal]:
        """The goals of such groups that are not proved alone, either."""
        return (it for each in batches for it in each if len(each) == 1 or not self.hold([it]))


def is_trivial(goal: CoreGoal) -> bool:
    """Whether a goal holds as it is written."""
    return goal.assumed & ~goal.formula is FALSE


@cache
def _binders(formula: Sym) -> frozenset[Sym]:
    closed = subterms([formula], lambda each: each.height and not each.free)
    return frozenset(each for each in closed if each.op in BINDERS)


def _batches(goals: Iterable[CoreGoal]) -> list[list[CoreGoal]]:
    batches: list[tuple[set[Sym], list[CoreGoal]]] = []
    for goal in goals:
        own = set(_binders(goal.formula) - _binders(goal.assumed))
        for binders, batch in batches:
            most = max(LARGEST_BATCH, len(binders), len(own))
            if batch[0].assumed is goal.assumed and len(binders | own) <= most:
                binders |= own
                batch.append(goal)
                break
        else:
            batches.append((own, [goal]))
    return [batch for _, batch in batches]
