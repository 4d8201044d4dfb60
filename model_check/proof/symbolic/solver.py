"""Asks z3 about the formulas of a symbolic run, and finds examples that really satisfy them.

One solver serves all questions, and keeps the *assumptions* that consecutive questions share. Only
``unsat`` counts as an answer: whatever the solver cannot exclude is possible.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import NamedTuple

from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.smtlib import ScriptWriter
from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, term_of
from model_check.proof.solvers import Attempt, IncrementalZ3
from model_check.proof.symbolic.example import Example, TooLarge
from model_check.proof.symbolic.instances import instance, laws_for, parts_of

_MOST_REFINEMENTS = 24
_SHORT_RANGE = 24
_MOST_FORMULAS = 1_500
_FEW_LAWS = 100
_LAWS_AT_ONCE = 20


class Search(NamedTuple):
    """The result of a search for an example."""

    example: Example | None
    is_impossible: bool = False
    """Whether the solver has shown that there is none."""


class Solver:
    """A solver that remembers its answers."""

    def __init__(self) -> None:
        self._z3 = IncrementalZ3(Attempt(seed=0, milliseconds=20_000))
        self._z3.push()
        self._writer = ScriptWriter()
        self._terms: dict[Sym, object] = {}
        self._assumed = TRUE
        self._is_open = False
        """Whether the solver still holds the last question, so that it can be asked for values."""
        self._asked: list[Sym] = []
        self._answers: dict[tuple[Sym, frozenset[Sym], int], bool] = {}
        self.queries = 0

    def is_possible(self, assumed: Sym, formulas: Sequence[Sym], rounds: int = 1) -> bool:
        """Whether the formulas may hold together. More ``rounds`` of instances exclude more."""
        key = assumed, frozenset(formulas), rounds
        if key not in self._answers:
            self._answers[key] = self.check(assumed, formulas, rounds) != "unsat"
        return self._answers[key]

    def check(self, assumed: Sym, formulas: Sequence[Sym], rounds: int) -> str:
        """``sat``, ``unsat`` or ``unknown``. After ``sat``, `values` may be called."""
        if assumed is FALSE or FALSE in formulas:
            return "unsat"
        self._open(assumed)
        return self._check_under(laws_for([assumed, *formulas], rounds), formulas)

    def _open(self, assumed: Sym) -> None:
        """Drop the last question, and begin one under these assumptions."""
        self._z3.pop(int(self._is_open))
        if assumed is not self._assumed:
            self._assumed = assumed
            self._z3.pop()
            self._z3.push()
            self._z3.add(self._translated([TRUE, *self._asserted(assumed)]))
        self._z3.push()
        self._is_open = True
        self._asked = [assumed]

    def _asserted(self, assumed: Sym) -> Iterable[Sym]:
        return [assumed]

    def _check_under(
        self, laws: list[Sym], formulas: Sequence[Sym], flags: Sequence[Sym] = ()
    ) -> str:
        """Check formulas and laws. Of many laws, the solver gets only those that its models break,
        since its time grows with the square of the number of terms."""
        waiting = laws if len(laws) > _FEW_LAWS else []
        answer = self._check_with([*formulas, *([] if waiting else laws)], flags)
        while answer == "sat" and waiting:
            pairs = [*zip(waiting, self.values(waiting), strict=True)]
            broken = [law for law, holds in pairs if not holds][:_LAWS_AT_ONCE]
            if not broken:
                break
            added = {*broken}
            waiting = [law for law in waiting if law not in added]
            answer = self._check_with(broken, flags)
        return answer

    def _check_with(self, formulas: Sequence[Sym], flags: Sequence[Sym] = ()) -> str:
        self.queries += 1
        self._asked += formulas
        self._z3.add(self._translated([TRUE, *formulas]))
        return self._z3.check(self._translated(flags))

    def _translated(self, terms: Sequence[Sym]) -> list[object]:
        if new := [each for each in dict.fromkeys(terms) if each not in self._terms]:
            names = [self._writer.name(each) for each in new]
            self._terms.update(zip(new, self._z3.terms(self._writer.taken(), names), strict=True))
        return [self._terms[each] for each in terms]

    def values(self, terms: Sequence[Sym]) -> list[int]:
        """The values of some closed terms in the solver's last model."""
        return self._z3.values(self._translated(terms))

    def example(self, assumed: Sym, formulas: Sequence[Sym]) -> Example | None:
        """Values that satisfy the formulas, with all their quantifiers; None if none are found."""
        return self.search(assumed, formulas).example

    def search(self, assumed: Sym, formulas: Sequence[Sym]) -> Search:
        """Search for values that satisfy the formulas, with all their quantifiers.

        A model satisfies only the instances that the solver was given. So each quantifier is
        evaluated in it, and the instances that it breaks are added, until it breaks none.
        """
        answer = self.check(assumed, formulas, rounds=1)
        with suppress(TooLarge):
            for _ in range(_MOST_REFINEMENTS):
                if answer != "sat":
                    break
                example = self._last_example()
                if all(map(example.value, (assumed, *formulas))):
                    return Search(example)
                answer = self._check_with(self._further_laws(example))
        return Search(None, answer == "unsat")

    def rough_example(self, assumed: Sym, formulas: Sequence[Sym]) -> Example | None:
        """Values that satisfy the formulas, with some instances of their quantifiers."""
        return self._last_example() if self.check(assumed, formulas, rounds=1) == "sat" else None

    def _last_example(self) -> Example:
        closed = subterms(self._asked, lambda each: not each.free)
        wanted = sorted((it for it in closed if it.op in ("apply", "exists")), key=_depth)
        return Example(zip(wanted, self.values(wanted), strict=True))

    def _further_laws(self, example: Example) -> list[Sym]:
        """Instances of the quantifiers that are true in ``example``, but false in the model."""
        denied = sorted({it for each in self._asked for it in parts_of(each).denied}, key=_depth)
        laws = [
            instance(quantifier, term_of(value)).implies(quantifier)
            for quantifier, is_believed in zip(denied, self.values(denied), strict=True)
            if not is_believed and example.value(quantifier)
            for value in _telling_values(example, quantifier)
        ]
        if len(self._asked) + len(laws) > _MOST_FORMULAS:
            raise TooLarge
        return [*laws, *laws_for(laws, rounds=0)]


def _telling_values(example: Example, quantifier: Sym) -> Iterable[int]:
    """All values of a true quantifier's variable; of many, some for which its body holds."""
    numbers = example.range_of(quantifier)
    if len(numbers) <= _SHORT_RANGE:
        return numbers
    found = example.witnesses(quantifier)
    return dict.fromkeys((found[0], found[len(found) // 2], found[-1]))


_DEPTHS: dict[Sym, tuple[int, int]] = {}


def _depth(term: Sym) -> tuple[int, int]:
    """A key that sorts a term after its subterms, in the same way in every process."""
    if term not in _DEPTHS:
        _DEPTHS[term] = 1 + max((_depth(each)[0] for each in term.args), default=0), term.order
    return _DEPTHS[term]
