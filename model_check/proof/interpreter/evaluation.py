"""Evaluates a symbolic term (`terms`) for concrete inputs. This defines what each operator means.

For example, if ``xs`` is (4, 5), the term for "the sum of ``xs[k]`` over all positions k" has the
value 9. A term that binds a variable such as k (`binders`) is evaluated by trying its values. The
prover uses this to read a solver's model, and to compare the interpreter with real Python.
"""

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache

from model_check.proof.interpreter.binders import Limits, limits
from model_check.proof.interpreter.terms import SERVERS, Sym, SymFunction, domain_of

MOST_ITERATIONS = 200
"""A search without an upper limit, such as for the end of a ``while``, gives up after these."""


class Valuation:
    """Concrete inputs, and the values of terms for them. Truth values are numbers here."""

    def __init__(
        self,
        read: Callable[[SymFunction, tuple[int, ...]], int],
        servers: Sequence[int],
        indexes: Sequence[int] = (),
    ) -> None:
        """``read`` gives the inputs. All sets are within ``servers``, which ascend. Other variables
        range over their limits, and over ``indexes`` if they have none."""
        self._read = read
        self.servers = servers
        self._indexes = indexes
        self._closed: dict[Sym, int] = {}
        self._carried: dict[tuple[SymFunction, tuple[int, ...]], int] = {}

    def value(self, term: Sym, variables: Mapping[Sym, int] | None = None) -> int:
        """The value of a term, given those of its free variables."""
        return self._value(term, dict(variables or {}))

    def keys(
        self, key: Sym, holds: Sym, rank: Sym | None, variables: Mapping[Sym, int]
    ) -> list[int]:
        """The values of ``key`` for which ``holds``, in the order of ``rank``."""
        found = list(self._satisfying(key, holds, dict(variables)))
        if rank is not None:
            found.sort(key=lambda each: self._value(rank, {**variables, key: each}))
        return found

    def _value(self, term: Sym, known: dict[Sym, int]) -> int:
        """The value of ``term``. ``known`` holds the values of variables, and caches the terms that
        depend on them."""
        values = known if term.free else self._closed
        result = values.get(term)
        if result is None:
            result = values[term] = _OPERATORS[term.op](self, term, known)
        return result

    def _with(self, key: Sym, value: int, known: dict[Sym, int]) -> dict[Sym, int]:
        variables = {each: it for each, it in known.items() if each.op == "variable"}
        variables[key] = value
        return variables

    def _candidates(self, key: Sym, holds: Sym, known: dict[Sym, int]) -> Iterable[int]:
        found = _limits(key, holds)
        lows, highs = ([self._value(it, known) for it in each] for each in found[:2])
        if domain_of(key) == SERVERS:
            return self.servers
        if not lows:
            return self._indexes
        return range(max(lows), min(highs, default=max(lows) + MOST_ITERATIONS) + 1)

    def _satisfying(self, key: Sym, holds: Sym, known: dict[Sym, int]) -> Iterator[int]:
        outer = self._with(key, 0, known)
        for each in self._candidates(key, holds, known):
            if self._value(holds, {**outer, key: each}):
                yield each

    def _sum(self, term: Sym, known: dict[Sym, int]) -> int:
        result: int = term.data[0]
        for each, factor in zip(term.args, term.data[1:], strict=True):
            result += factor * self._value(each, known)
        return result

    def _and(self, term: Sym, known: dict[Sym, int]) -> int:
        return all(self._value(each, known) for each in _cheapest_first(term))

    def _ite(self, term: Sym, known: dict[Sym, int]) -> int:
        return self._value(term.args[1 if self._value(term.args[0], known) else 2], known)

    def _apply(self, term: Sym, known: dict[Sym, int]) -> int:
        arguments = tuple([self._value(each, known) for each in term.args])
        if term.data.recurrence is None:
            return self._read(term.data, arguments)
        if (term.data, arguments) not in self._carried:
            self._carried[term.data, arguments] = self._recur(term.data, *arguments)
        return self._carried[term.data, arguments]

    def _recur(self, function: SymFunction, is_end: int, position: int, *given: int) -> int:
        """A loop-carried value before the iteration ``position``; after all if ``is_end``."""
        loop = function.recurrence
        assert loop is not None
        variables = dict(zip(loop.parameters, given, strict=True))

        def order(key: int) -> tuple[int, int]:
            rank = loop.key if loop.rank is None else loop.rank
            return self._value(rank, {**variables, loop.key: key}), key

        guard = loop.guard
        if loop.rank is None and not is_end:
            guard &= loop.key < position
        keys = self.keys(loop.key, guard, loop.rank, variables)
        earlier = [each for each in keys if is_end or order(each) < order(position)]
        if not earlier:
            return self._value(loop.initial, variables)
        return self._value(loop.following, {**variables, loop.key: earlier[-1]})

    def _exists(self, term: Sym, known: dict[Sym, int]) -> int:
        return any(True for _ in self._satisfying(term.args[0], term.args[1], known))

    def _some(self, term: Sym, known: dict[Sym, int]) -> int:
        return next(self._satisfying(term.args[0], term.args[1], known), 0)

    def _first(self, term: Sym, known: dict[Sym, int]) -> int:
        key, holds, rank = term.args
        found = self._satisfying(key, holds, known)
        if rank is key:
            return next(found, 0)
        return min(found, key=lambda it: self._value(rank, self._with(key, it, known)), default=0)

    def _total(self, term: Sym, known: dict[Sym, int]) -> int:
        key, holds, amount = term.args
        found = self._satisfying(key, holds, known)
        return sum(self._value(amount, self._with(key, each, known)) for each in found)

    def _boundary(self, term: Sym, known: dict[Sym, int]) -> int:
        key, is_after, *ends = term.args
        low, high = (self._value(each, known) for each in ends)
        return low + bisect_left(
            range(low, high), 1, key=lambda it: self._value(is_after, self._with(key, it, known))
        )


@cache
def _limits(key: Sym, holds: Sym) -> Limits:
    return limits(key, holds)


@cache
def _cheapest_first(conjunction: Sym) -> list[Sym]:
    return sorted(conjunction.args, key=lambda each: each.height)


_OPERATORS: dict[str, Callable[[Valuation, Sym, dict[Sym, int]], int]] = {
    "number": lambda _, term, known: term.data,
    "truth": lambda _, term, known: term.data,
    "sum": Valuation._sum,
    "div": lambda it, term, known: it._value(term.args[0], known) // term.data,
    "le": lambda it, term, known: it._value(term.args[0], known) <= 0,
    "eq": lambda it, term, known: it._value(term.args[0], known) == 0,
    "not": lambda it, term, known: not it._value(term.args[0], known),
    "and": Valuation._and,
    "ite": Valuation._ite,
    "apply": Valuation._apply,
    "exists": Valuation._exists,
    "some": Valuation._some,
    "first": Valuation._first,
    "total": Valuation._total,
    "boundary": Valuation._boundary,
}
