"""Completes the values of a real call to an example of a path.

The inputs of the call are known. A path also has unknowns of its own, such as a random number or
the length of a loop. The call lies on the path if some values of those satisfy its conditions, and
make its result the real one.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any, NamedTuple

from model_check.proof.interpreter.terms import (
    TRUE,
    Sym,
    SymFunction,
    conjunction,
    conjuncts,
    ite,
    linear,
    term_of,
)
from model_check.proof.symbolic.descriptions import Description
from model_check.proof.symbolic.example import Example, Table, TooLarge
from model_check.proof.symbolic.formulas import Replacer, unknowns_in
from model_check.proof.symbolic.matching import Mismatch, equation, equations
from model_check.proof.symbolic.solver import Solver

_MOST_ATTEMPTS = 8


class Inputs:
    """The known values of some unknowns."""

    def __init__(self, tables: Mapping[SymFunction, Table], solver: Solver) -> None:
        self._tables = dict(tables)
        self._solver = solver
        self.example = Example(given=tables)
        self._fixed = Replacer({it: _as_term(it, table) for it, table in tables.items()})

    def completed(
        self, formulas: Iterable[Sym], results: Sequence[tuple[Description, Any]] = ()
    ) -> Example | None:
        """An example with these values, in which the formulas hold, and each of the plain
        ``results`` has its description; None if none is found."""
        try:
            return self._completed(formulas, results)
        except Mismatch, TooLarge:
            return None

    def _completed(
        self, formulas: Iterable[Sym], results: Sequence[tuple[Description, Any]]
    ) -> Example | None:
        left = self._undecided(each for formula in formulas for each in conjuncts(formula))
        if left is None:
            return None
        for term, value in equations(results).scalars:
            if not self._is_known(term):
                left.append(equation(term, value))
            elif self.example.value(term) != value:
                return None
        example = Example(given=dict(self._evident(left)) | self._tables)
        for _ in range(_MOST_ATTEMPTS):
            if all(map(example.value, left)):
                broken = self._undecided(equations(results, example).broken(example))
                if not broken:
                    return None if broken is None else example
                left += broken
            found = _example(self._solver, conjunction(map(self._fixed, left)))
            if found is None:
                break
            example = Example(given=found.tables | self._tables)
        return None

    def may_satisfy(self, formulas: Iterable[Sym]) -> bool:
        """Whether none of the formulas is false by these values alone."""
        with suppress(TooLarge):
            parts = (each for formula in formulas for each in conjuncts(formula))
            return self._undecided(parts) is not None
        return True

    def _is_known(self, term: Sym) -> bool:
        return unknowns_in(term) <= self._tables.keys()

    def _undecided(self, formulas: Iterable[Sym]) -> list[Sym] | None:
        """The formulas that have further unknowns; None if one of the others is false."""
        left = []
        for formula in formulas:
            if not self._is_known(formula):
                left.append(formula)
            elif not self.example.value(formula):
                return None
        return left

    def _evident(self, formulas: Iterable[Sym]) -> Iterator[tuple[SymFunction, Table]]:
        """The values that single formulas state. They often spare a question to the solver."""
        for formula in formulas:
            atom = formula.args[0] if formula.op == "not" else formula
            if atom.op == "apply" and not atom.args:
                yield atom.data, {(): atom is formula}
            elif formula.op == "eq":
                factors = linear(formula.args[0])[1]
                match [each for each in factors if not self._is_known(each)]:
                    case [Sym(op="apply", args=()) as own] if abs(factors[own]) == 1:
                        rest = self.example.value(formula.args[0])
                        yield own.data, {(): -rest * factors[own]}


@lru_cache(maxsize=1 << 10)
def _example(solver: Solver, formula: Sym) -> Example | None:
    return solver.example(TRUE, [formula])


class _Piece(NamedTuple):
    """A stretch of a column that stays the same, or counts up."""

    start: int
    value: int
    step: int


def _as_term(function: SymFunction, table: Table) -> Callable[..., Sym]:
    """A table as a function of terms, which is as small for a long list as for a short one."""
    if not function.domains:
        return lambda: term_of(bool(table[()]) if function.is_bool else table[()])
    pieces: list[_Piece] = []

    def applied(position: Sym) -> Sym:
        if not pieces:
            pieces.extend(_pieces([table[each] for each in sorted(table)] or [0]))
        return _piecewise(pieces, position)

    return applied


def _pieces(values: Sequence[int]) -> Iterator[_Piece]:
    """The pieces of a column. As in an `Example`, it stays the same beyond both ends."""
    piece = _Piece(-1, values[0], 0)
    for position, value in enumerate(values):
        if value != piece.value + piece.step * (position - piece.start):
            yield piece
            counts = values[position + 1 : position + 3] == [value + 1, value + 2]
            piece = _Piece(position, value, int(counts))
    yield piece
    yield from [_Piece(len(values), values[-1], 0)] * piece.step


def _piecewise(pieces: Sequence[_Piece], position: Sym) -> Sym:
    if len(pieces) == 1:
        start, value, step = pieces[0]
        return (position - start) * step + value
    middle = len(pieces) // 2
    halves = map(partial(_piecewise, position=position), (pieces[:middle], pieces[middle:]))
    return ite(position < pieces[middle].start, *halves)
