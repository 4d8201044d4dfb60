"""Expands binders and loops for inputs of bounded size, to find examples. No proof depends on this.

For example, with the servers 1 and 2, ``exists(k, p(k))`` becomes ``p(1) or p(2)``. An unrolled
term equals the original if no collection exceeds the bound. So it needs no `laws`, with which a
solver finds models slowly, and may find spurious ones.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial, reduce

from model_check.proof.interpreter.binders import limits, rebuilt, subterms
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.terms import (
    BINDERS,
    FALSE,
    ONE,
    SERVERS,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    disjunction,
    domain_of,
    ite,
    maximum,
    minimum,
    term_of,
)
from model_check.proof.interpreter.values import (
    TEXT_LENGTH,
    SequencePart,
    Stretch,
    SymText,
    SymValue,
    children,
    text_length,
)

type Bindings = Mapping[Sym, Sym]


class Unrolling:
    """Rewrites terms over the inputs as terms over finitely many scalar unknowns."""

    def __init__(
        self, inputs: Iterable[SymValue], servers: Sequence[int], elements: int, keys: int
    ) -> None:
        """The bounds: every set is a subset of ``servers``, and every input tuple has at most
        ``elements`` items. Any other variable takes at most ``keys`` values from its lower bound
        on; a ``while`` gets one more iteration, in which it ends."""
        self._servers = servers
        self._elements = elements
        self._keys = keys
        self._done: dict[tuple[Sym, ...], Sym] = {}
        self._tuples: dict[SymFunction, tuple[Stretch, ...]] = {}
        """By input: the tuples that it is in, the outermost first. Their keys are its arguments."""
        self._lengths: set[Sym] = set()
        self._unknowns: dict[tuple[SymFunction, tuple[int, ...]], Sym] = {}
        for each in inputs:
            self._note(each, ())

    def _note(self, value: SymValue | SequencePart, tuples: tuple[Stretch, ...]) -> None:
        if isinstance(value, Sym):
            for each in subterms([value], lambda _: True):
                if each.op == "apply":
                    self._tuples.setdefault(each.data, tuples[: len(each.args)])
        if isinstance(value, Stretch) and value.span:
            self._lengths.update(subterms([value.span[1] - value.span[0]], lambda _: True))
            tuples = (*tuples, value)
        for child in children(value):
            self._note(child, tuples)

    def _first_key(self, function: SymFunction, level: int) -> tuple[Sym, list[Sym]] | None:
        """The lower bound of argument number ``level`` of ``function``, and the variables by which
        the bound refers to earlier arguments. None if the argument is a server."""
        tuples = self._tuples[function]
        span = tuples[level].span if level < len(tuples) else None
        return span and (span[0], [each.key for each in tuples[:level]])

    def positions(
        self, function: SymFunction, keys: tuple[int, ...], valuation: Valuation
    ) -> tuple[int, ...]:
        """``keys`` with each key of a tuple converted to a position from 0, as `unknowns` uses
        them."""
        firsts = (self._first_key(function, level) for level in range(len(keys)))
        return tuple(
            key - valuation.value(first[0], dict(zip(first[1], keys, strict=False)))
            if first
            else key
            for key, first in zip(keys, firsts, strict=True)
        )

    def inner_lengths(self) -> list[Sym]:
        """The unknowns for the lengths of tuples within tuples."""
        own = {each.data for each in self._lengths if each.op == "apply" and each.args}
        return [each for (function, _), each in self.unknowns().items() if function in own]

    def unknowns(self) -> dict[tuple[SymFunction, tuple[int, ...]], Sym]:
        """The unknown for each input function and its arguments. Tuples are indexed by position
        from 0."""
        for function in self._tuples:
            self._input(function, [SymFunction("any")()] * len(function.domains), ())
        return self._unknowns

    def of(self, term: Sym, bindings: Bindings | None = None) -> Sym:
        """The unrolled form of ``term``, with ``bindings`` substituted for its free variables."""
        bindings = bindings or {}
        if term.op in ("number", "truth", "variable"):
            return bindings.get(term, term)
        key = (term, *(bindings[each] for each in term.free))
        if key not in self._done:
            self._done[key] = self._unrolled(term, bindings)
        return self._done[key]

    def _unrolled(self, term: Sym, bindings: Bindings) -> Sym:
        if term.op in BINDERS:
            # One of `_exists`, `_total`, `_first` and `_boundary`.
            method: Callable[..., Sym] = getattr(self, f"_{term.op}")
            return method(bindings, *term.args)
        if term.op == "ite" and (holds := self.of(term.args[0], bindings)).op == "truth":
            return self.of(term.args[1 if holds is TRUE else 2], bindings)
        args = []
        for each in sorted(term.args, key=lambda it: it.height) if term.op == "and" else term.args:
            args.append(self.of(each, bindings))
            if term.op == "and" and args[-1] is FALSE:
                return FALSE
        if term.data is TEXT_LENGTH:
            return _length_of(args[0])
        if term.op != "apply" or term.data.is_ghost:
            return rebuilt(term, args)
        if term.data.recurrence is not None:
            return self._carried(term.data, *args)
        if term.data in self._tuples:
            return self._input(term.data, args, ())
        # Any other function is the order of a set, for which ascending keys will do, or a part of
        # a state that the code is not given.
        return FALSE if term.is_bool else ZERO

    def _input(self, function: SymFunction, args: Sequence[Sym], chosen: tuple[int, ...]) -> Sym:
        """An input function at symbolic ``args``, as a choice among its unknowns. ``chosen`` has
        the servers or positions that are already fixed for the first arguments.
        """
        if len(chosen) == len(args):
            if (function, chosen) not in self._unknowns:
                own = SymFunction(f"{function.name} {chosen}", function.is_bool)
                self._unknowns[function, chosen] = own()
            return self._unknowns[function, chosen]
        argument = args[len(chosen)]
        first = self._first_key(function, len(chosen))

        def at(number: int) -> Sym:
            return self._input(function, args, (*chosen, number))

        if first is None:
            options = [(argument.equals(each), partial(at, each)) for each in self._servers]
            return _first_of(options, lambda: FALSE if function.is_bool else ZERO)
        position = argument - self.of(first[0], dict(zip(first[1], args, strict=False)))
        last = self._elements - 1
        return _first_of(
            [(position <= it, partial(at, it)) for it in range(last)], lambda: at(last)
        )

    def _candidates(self, bindings: Bindings, key: Sym, holds: Sym) -> list[Bindings]:
        """The bindings with each value that ``key`` may have, in ascending order."""
        lows, highs = ([self.of(it, bindings) for it in each] for each in limits(key, holds)[:2])
        values = [term_of(each) for each in self._servers if domain_of(key) == SERVERS]
        if not values and (lows or highs):
            count = self._keys + (domain_of(key) == "iteration")
            low = reduce(maximum, lows) if lows else reduce(minimum, highs) + (1 - count)
            values = [low + each for each in range(count)]
        return [{**bindings, key: each} for each in values]

    def _exists(self, bindings: Bindings, key: Sym, holds: Sym) -> Sym:
        return disjunction(self.of(holds, it) for it in self._candidates(bindings, key, holds))

    def _total(self, bindings: Bindings, key: Sym, holds: Sym, amount: Sym) -> Sym:
        found = self._candidates(bindings, key, holds)
        return sum((ite(self.of(holds, it), self.of(amount, it), ZERO) for it in found), ZERO)

    def _first(self, bindings: Bindings, key: Sym, holds: Sym, rank: Sym) -> Sym:
        found = self._candidates(bindings, key, holds)
        if rank is key or rank is -key:
            options = [(self.of(holds, it), partial(self.of, key, it)) for it in found]
            return _first_of(options if rank is key else options[::-1], lambda: ZERO)
        is_there = FALSE
        best = ZERO
        least = ZERO
        for each in found:
            is_one = self.of(holds, each)
            own = self.of(rank, each)
            is_better = is_one & (~is_there | (own < least))
            best = ite(is_better, each[key], best)
            least = ite(is_better, own, least)
            is_there |= is_one
        return best

    def _boundary(self, bindings: Bindings, key: Sym, is_after: Sym, *ends: Sym) -> Sym:
        first, last = (self.of(each, bindings) for each in ends)

        def bisected(low: int, high: int) -> Sym:
            if low == high:
                return term_of(low)
            middle = (low + high) // 2
            holds = self.of(is_after, {**bindings, key: first + middle})
            return ite(holds, bisected(low, middle), bisected(middle + 1, high))

        options = [(last - first <= it, partial(bisected, 0, it)) for it in range(self._keys)]
        return first + _first_of(options, partial(bisected, 0, self._keys))

    def _carried(self, function: SymFunction, is_end: Sym, position: Sym, *given: Sym) -> Sym:
        """The unrolled value of a loop-carried function. Iterations are assumed to run in ascending
        or descending order of their keys."""
        loop = function.recurrence
        assert loop is not None
        bindings = dict(zip(loop.parameters, given, strict=True))
        # -1 if keys descend, else 1. ``earlier`` lists the latest iteration first, since the value
        # is the result of the last one that has run.
        sign = 1 - 2 * (loop.rank is -loop.key)
        earlier = [
            (is_earlier, each)
            for each in self._candidates(bindings, loop.key, loop.guard)[::-sign]
            for is_earlier in [TRUE if is_end is ONE else each[loop.key] * sign < position * sign]
            if is_earlier is not FALSE
        ]
        options = [
            (is_earlier & self.of(loop.guard, each), partial(self.of, loop.following, each))
            for is_earlier, each in earlier
        ]
        return _first_of(options, partial(self.of, loop.initial, bindings))


def _length_of(text: Sym) -> Sym:
    """The length of a string: a constant for a literal, and otherwise an uninterpreted term."""
    if text.op == "ite":
        return ite(text.args[0], _length_of(text.args[1]), _length_of(text.args[2]))
    return text_length(SymText(text)) if text.op == "number" else TEXT_LENGTH(text)


def _first_of(options: Sequence[tuple[Sym, Callable[[], Sym]]], last: Callable[[], Sym]) -> Sym:
    """The value of the first option whose condition holds, or else ``last()``. Options that are
    plainly unreachable are not computed."""
    if not options:
        return last()
    (holds, value), *rest = options
    if holds.op == "truth":
        return value() if holds is TRUE else _first_of(rest, last)
    return ite(holds, value(), _first_of(rest, last))
