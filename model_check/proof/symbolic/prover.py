"""Proves goals from hypotheses, and remembers which hypotheses each proof has needed.

The same goal comes up on many paths, and again whenever an invariant is weakened. If all of a known
unsat core is still among the hypotheses, the solver is not asked.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import cache, lru_cache

from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, conjunction, conjuncts
from model_check.proof.symbolic.formulas import unknown
from model_check.proof.symbolic.instances import has_quantifier, laws_for
from model_check.proof.symbolic.solver import Solver

_FLAGGED: list[Sym] = []
"""By the number of its flag, each hypothesis."""


@cache
def _flag(hypothesis: Sym) -> Sym:
    """A constant that stands for a hypothesis in unsat cores."""
    _FLAGGED.append(hypothesis)
    return unknown(f"flag {len(_FLAGGED) - 1}", 0, True)()


@cache
def _flagged(hypothesis: Sym) -> Sym:
    return _flag(hypothesis).implies(hypothesis)


@lru_cache(maxsize=64)
def _hypotheses(assumed: Sym, conditions: tuple[Sym, ...]) -> frozenset[Sym]:
    return frozenset(each for formula in (assumed, *conditions) for each in conjuncts(formula))


class Prover:
    """A solver for goals. The hypotheses are ``assumed`` and the ``conditions``, of which the first
    should be the same in many consecutive calls."""

    def __init__(self) -> None:
        self._solver = _FlaggingSolver()
        self._cores: dict[Sym, list[frozenset[Sym]]] = defaultdict(list)
        self._failed: set[tuple[Sym, frozenset[Sym], Sym, int]] = set()
        self.values = self._solver.values
        """The values of terms in the model of the last ``sat``."""

    def known_core(
        self, assumed: Sym, conditions: tuple[Sym, ...], goal: Sym
    ) -> frozenset[Sym] | None:
        """Hypotheses from which an earlier proof shows a goal; None if there is no such proof."""
        given = _hypotheses(assumed, conditions)
        if goal is TRUE or goal in given:
            return frozenset(conjuncts(goal))
        return next(filter(given.issuperset, self._cores.get(goal, ())), None)

    def is_known(self, assumed: Sym, conditions: tuple[Sym, ...], goal: Sym) -> bool:
        """Whether an earlier proof shows that a goal holds."""
        return self.known_core(assumed, conditions, goal) is not None

    def attempt(
        self, assumed: Sym, conditions: tuple[Sym, ...], goals: Sequence[Sym], rounds: int
    ) -> str:
        """``unsat`` if all goals hold, else ``sat`` or ``unknown``. Fewer ``rounds`` of instances
        are tried first, since they mostly suffice."""
        denied = ~conjunction(goals)
        is_quantified = any(map(has_quantifier, (assumed, *conditions, denied)))
        answer = "unknown"
        for number in range(1, rounds + 1 if is_quantified else 2):
            answer = self._solver.check_flagged(assumed, conditions, denied, number)
            if answer == "unsat":
                core = self._solver.core()
                for goal in goals:
                    self._cores[goal].insert(0, core)
                break
        return answer

    def proves(self, assumed: Sym, conditions: tuple[Sym, ...], goal: Sym, rounds: int) -> bool:
        """Whether a goal is shown to hold."""
        question = assumed, frozenset(conditions), goal, rounds
        if question in self._failed:
            return False
        is_known = self.is_known(assumed, conditions, goal)
        if is_known or self.attempt(assumed, conditions, [goal], rounds) == "unsat":
            return True
        self._failed.add(question)
        return False

    def is_possible(self, assumed: Sym, conditions: tuple[Sym, ...], rounds: int = 1) -> bool:
        """Whether the hypotheses may hold together."""
        return not self.proves(assumed, conditions, FALSE, rounds)


class _FlaggingSolver(Solver):
    """A solver that assumes each hypothesis by its flag."""

    def _asserted(self, assumed: Sym) -> Iterable[Sym]:
        return map(_flagged, conjuncts(assumed))

    def check_flagged(
        self, assumed: Sym, conditions: Sequence[Sym], denied: Sym, rounds: int
    ) -> str:
        """As `check`. After ``unsat``, `core` may be called."""
        self._open(assumed)
        own = [each for condition in conditions for each in conjuncts(condition)]
        laws = laws_for([assumed, *conditions, denied], rounds)
        flags = [*map(_flag, (*conjuncts(assumed), *own))]
        return self._check_under(laws, [*map(_flagged, own), denied], flags)

    def core(self) -> frozenset[Sym]:
        """The hypotheses that the last ``unsat`` has needed."""
        return frozenset(_FLAGGED[int(name.rpartition(" ")[2])] for name in self._z3.core())
