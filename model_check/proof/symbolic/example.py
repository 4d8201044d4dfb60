"""`Example`: values for the unknowns, in which any term can be evaluated.

A solver gives a function's values only at the few arguments that it was asked about. An example
continues them to all others, so a list of ten thousand entries needs no more questions than a short
one. Nothing rests on that choice: a formula holds in an example only if it evaluates to true.
"""

from bisect import bisect
from collections.abc import Iterable, Mapping, Sequence
from operator import mul

from model_check.proof.interpreter.binders import limits, substitute
from model_check.proof.interpreter.terms import Sym, SymFunction, term_of
from model_check.proof.symbolic.formulas import POSITION, at

LONGEST_RANGE = 70_000
"""An example is given up if a list or a quantifier has more values than this in it."""

type Table = dict[tuple[int, ...], int]
"""The values of an unknown, by its arguments."""


class TooLarge(Exception):
    """An example has a list or a loop that is too long to evaluate."""


class Example:
    """Values for the unknowns. One that has none is 0 or false."""

    def __init__(
        self, asked: Iterable[tuple[Sym, int]] = (), given: Mapping[SymFunction, Table] = {}
    ) -> None:
        """``asked`` has applications of unknowns with their values, inner ones first. The
        ``given`` tables take precedence."""
        self.tables: dict[SymFunction, Table] = dict(given)
        self._values: dict[Sym, int] = {}
        self._arguments: dict[SymFunction, list[tuple[int, ...]]] = {}
        self._columns: dict[tuple[Sym, Sym, range], Sequence[int]] = {}
        for term, value in asked:
            if term.op == "apply" and term.data not in given:
                self.tables.setdefault(term.data, {})[tuple(map(self.value, term.args))] = value
            self._values[term] = value
        self._values.clear()  # a quantifier's truth is computed from here on, not believed
        self._arguments.clear()

    def value(self, term: Sym) -> int:
        """The value of a closed term.

        Raises:
            TooLarge: if a quantifier in it has too many values.
        """
        if (known := self._values.get(term)) is None:
            known = self._values[term] = self._computed(term)
        return known

    def column(self, term: Sym, positions: range) -> Sequence[int]:
        """The values of a term over `POSITION`, at these positions."""
        return self._column(term, POSITION, positions)

    def witnesses(self, quantifier: Sym) -> list[int]:
        """The values of a quantifier's variable for which its body holds."""
        key, body = quantifier.args
        numbers = self.range_of(quantifier)
        pairs = zip(numbers, self._column(body, key, numbers), strict=True)
        return [number for number, holds in pairs if holds]

    def range_of(self, quantifier: Sym) -> range:
        """The numbers within the bounds that a quantifier's body sets on its variable."""
        found = limits(*quantifier.args)
        if not all(map(self.value, found.unrelated)):
            return range(0)
        if not (found.lows and found.highs):
            raise TooLarge
        return within_limit(
            range(max(map(self.value, found.lows)), min(map(self.value, found.highs)) + 1)
        )

    def _computed(self, term: Sym) -> int:
        match term.op:
            case "number" | "truth":
                return int(term.data)
            case "and":
                return all(map(self.value, term.args))
            case "ite":
                return self.value(term.args[1 if self.value(term.args[0]) else 2])
            case "exists":
                return bool(self.witnesses(term))
            case _:
                return self._of_operands(term, [[self.value(each)] for each in term.args])[0]

    def _column(self, term: Sym, key: Sym, numbers: range) -> Sequence[int]:
        if not numbers:
            return ()
        if term is key:
            return numbers
        if (known := self._columns.get((term, key, numbers))) is not None:
            return known
        if key not in term.free:
            found = [self.value(term)] * len(numbers)
        elif term.height:  # where an inner quantifier does not matter, its bounds may be anything
            found = [self.value(_instance(term, key, each)) for each in numbers]
        else:
            found = self._of_operands(term, [self._column(it, key, numbers) for it in term.args])
        self._columns[term, key, numbers] = found
        return found

    def _of_operands(self, term: Sym, operands: list[Sequence[int]]) -> list[int]:
        """The values of a term, for some values of each of its operands."""
        rows = zip(*operands, strict=True) if operands else [()]
        match term.op:
            case "apply":
                return [self._applied(term.data, row) for row in rows]
            case "sum":
                constant, *factors = term.data
                return [sum(map(mul, row, factors, strict=True), constant) for row in rows]
            case "and":
                return [*map(all, rows)]
            case "ite":
                return [row[1] if row[0] else row[2] for row in rows]
            case "div":
                return [each // term.data for each in operands[0]]
            case "le":
                return [each <= 0 for each in operands[0]]
            case _:  # "eq" compares with 0, and so does "not"
                return [each == 0 for each in operands[0]]

    def _applied(self, function: SymFunction, arguments: tuple[int, ...]) -> int:
        """A function's value. Between two known ones it counts up if they do, as the indexes of
        entries would, and otherwise stays."""
        table = self.tables.get(function)
        if not table:
            return 0
        if (known := table.get(arguments)) is not None:
            return known
        if function not in self._arguments:
            self._arguments[function] = sorted(table)
        ordered = self._arguments[function]
        place = bisect(ordered, arguments)
        before, after = ordered[max(place - 1, 0)], ordered[min(place, len(ordered) - 1)]
        counts = 0 < after[-1] - before[-1] == table[after] - table[before]
        return table[before] + (arguments[-1] - before[-1] if counts else 0)


def within_limit(numbers: range) -> range:
    """The numbers, if there are at most `LONGEST_RANGE`.

    Raises:
        TooLarge: otherwise.
    """
    if numbers.stop - numbers.start > LONGEST_RANGE:
        raise TooLarge
    return numbers


def _instance(term: Sym, key: Sym, number: int) -> Sym:
    return (
        at(term, term_of(number)) if key is POSITION else substitute(term, {key: term_of(number)})
    )
