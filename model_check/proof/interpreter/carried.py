"""Infers the values of *loop-carried* variables: those that one iteration passes to the next.

The loop body is run for one arbitrary iteration, identified by a symbolic *key*, with a guess at
what each *cell* (a variable or a mutable collection) holds by then. The first guess is that nothing
has changed. Each run gives a better one:

- a list or tuple that gains an element holds the elements of all earlier iterations;
- a number that gains an amount has grown by the sum of the earlier amounts;
- any other number or truth value is a function of the key, defined by a `SymRecurrence`;
- a value that keeps changing its shape may not be read.

A guess is accepted when a run with it gives the same guess again. That is the step of an induction
over the iterations, so the summary is exact.

For example, let ``n`` be 0 before ``for x in xs: n += x``. The run for key k turns 0 into
``xs[k]``, so the next guess is the sum of ``xs[j]`` for j < k. A second run adds ``xs[k]`` again,
which confirms it.
"""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import NamedTuple

from model_check.proof.interpreter.binders import precedes, substitute, total
from model_check.proof.interpreter.machine import CellValues, SymbolicMachine
from model_check.proof.interpreter.merging import merge, shape_of
from model_check.proof.interpreter.sequences import narrowed
from model_check.proof.interpreter.terms import (
    ONE,
    SERVERS,
    TRUE,
    ZERO,
    Sym,
    SymRecurrence,
    domain_of,
    variable,
)
from model_check.proof.interpreter.values import (
    SequencePart,
    Single,
    StoreCell,
    Stretch,
    SymChoice,
    SymDict,
    SymObject,
    SymOpaque,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    children,
    choice,
    free_in,
    is_plain,
    sequence,
)

MOST_GUESSES = 6
LOST = SymOpaque("a value whose shape changes from one iteration of a loop to the next", True)

# A leaf is a term within a value. Its path is the cell, then the fields and parts that lead to it.
type LeafPath = tuple[Hashable, ...]
type LeafChange = Callable[[Sym, LeafPath, tuple[Sym, ...]], Sym]


class CarriedNumber(NamedTuple):
    """A loop-carried term: its value before an iteration, after that iteration, and after the
    loop."""

    current: Sym
    following: Sym
    final: Sym
    parameters: tuple[Sym, ...]
    """The keys of the collections that it is in."""


@dataclass(frozen=True, slots=True)
class _Guess:
    """The value of a cell before the iteration for the key, and after the loop."""

    current: SymValue
    final: SymValue
    step: Hashable = None
    """The part that one iteration adds."""


class CarriedValues:
    """The guesses for one loop."""

    def __init__(self, machine: SymbolicMachine, loop: Stretch, start: Sym | None) -> None:
        """``start`` is the first key, if the keys are consecutive."""
        self._machine = machine
        self._loop = loop
        self._start = start
        self._entry = machine.store
        self._outer = machine.keys
        machine.loops += 1
        self._serial = machine.loops
        self._marker = variable("marker")
        self._guesses: dict[StoreCell, _Guess] = {}
        self._amounts: dict[LeafPath, Sym | None] = {}
        self._names: dict[LeafPath, str] = {}
        self._earlier: dict[LeafPath, CarriedNumber] = {}
        self.numbers: dict[LeafPath, CarriedNumber] = {}
        self._runs = 0

    @property
    def current(self) -> CellValues:
        """The cells at the start of the iteration for the key."""
        return {**self._entry, **{cell: each.current for cell, each in self._guesses.items()}}

    @property
    def final(self) -> CellValues:
        """The cells after all iterations."""
        return {**self._entry, **{cell: each.final for cell, each in self._guesses.items()}}

    def improve(self, after: CellValues) -> bool:
        """Guess again, from the cells after a run with `current`. Returns whether anything is
        different, so that the body must be run again."""
        self._runs += 1
        self._earlier = self.numbers
        self.numbers = {}
        is_different = False
        for cell, first in self._entry.items():
            old = self._guesses.get(cell) or _Guess(first, first)
            is_unset = isinstance(old.current, SymOpaque) and old.current.is_unset
            if is_unset or (after[cell] is first and old.current is first):
                continue
            new = self._guessed(cell, first, old.current, after[cell])
            if (fingerprint(new.current), new.step) != (fingerprint(old.current), old.step):
                is_different = True
                new = new if self._runs < MOST_GUESSES else _Guess(LOST, LOST)
            self._guesses[cell] = new
        return is_different

    def _guessed(
        self, cell: StoreCell, first: SymValue, current: SymValue, after: SymValue
    ) -> _Guess:
        if not (is_plain(first) and is_plain(after)):
            return _Guess(LOST, LOST)
        if isinstance(first, SymSequence) and (added := _added(current, after)) is not None:
            grown = [self._grown(first, added, is_final) for is_final in (False, True)]
            return _Guess(grown[0], grown[1], fingerprint(added))
        # Merge the values before and after under a marker variable. The terms that have changed are
        # then those that mention the marker or the key.
        both = merge(self._marker.equals(0), first, after)
        moving = {self._marker, self._loop.key}
        steps: list[Sym | None] = []

        def as_current(term: Sym, path: LeafPath, parameters: tuple[Sym, ...]) -> Sym:
            self.numbers[path] = self._carried(term, path, parameters)
            steps.append(self._amounts.get(path))
            return self.numbers[path].current

        guess = _rewritten(both, moving, as_current, (cell,), ())
        final = _rewritten(both, moving, lambda _, path, __: self.numbers[path].final, (cell,), ())
        is_defined = self._loop.key not in free_in(final)
        return _Guess(guess, final, tuple(steps) or None) if is_defined else _Guess(LOST, LOST)

    def _earlier_keys(self, is_final: bool) -> Stretch:
        loop = self._loop
        other = self._loop.opened()
        is_earlier = TRUE if is_final else precedes(loop.key, loop.rank, other.key, loop.key)
        return Stretch(other.key, other.when & is_earlier, None, other.span, other.rank)

    def _grown(self, first: SymSequence, added: Single, is_final: bool) -> SymSequence:
        keys = self._earlier_keys(is_final)
        part = Stretch(self._loop.key, added.when, added.value).by(keys.key)
        part = Stretch(keys.key, keys.when & part.when, part.value, keys.span, keys.rank)
        return sequence((*first.parts, narrowed(part)), first.kind)

    def _carried(self, term: Sym, path: LeafPath, parameters: tuple[Sym, ...]) -> CarriedNumber:
        """The next guess for one leaf. ``term`` is its value before the loop if the marker is 0,
        and after an iteration if it is 1.
        """
        key = self._loop.key
        initial, following = (substitute(term, {self._marker: each}) for each in (ZERO, ONE))
        if self._marker not in term.free:  # it is in an option that the first value does not have
            initial = ~TRUE if term.is_bool else ZERO
        elif key in initial.free:
            return CarriedNumber(term, following, initial, parameters)
        elif not term.is_bool and not parameters:
            # If every run adds the same amount, the value is a sum. Else it needs a recurrence.
            amount = following - (self._earlier[path].current if path in self._earlier else initial)
            first_amount = self._amounts.setdefault(path, amount)
            if first_amount is amount:
                current, final = (initial + self._sum(amount, it) for it in (False, True))
                return CarriedNumber(current, following, final, ())
        self._amounts[path] = None
        given = (*parameters, *self._outer)
        name = self._names.setdefault(path, f"value {len(self._names)}")
        domains = ("end", *map(domain_of, (key, *given)))
        function = self._machine.function(self._serial, name, domains, term.is_bool)
        loop = self._loop
        function.recurrence = SymRecurrence(key, loop.guard, loop.rank, given, initial, following)
        # The first argument of the function says whether the loop has ended.
        return CarriedNumber(
            function(0, key, *given), following, function(1, 0, *given), parameters
        )

    def _sum(self, amount: Sym, is_final: bool) -> Sym:
        if amount.op == "number" and self._start is not None and not is_final:
            return (self._loop.key - self._start) * int(amount.data)
        keys = self._earlier_keys(is_final)
        return total(keys.key, keys.guard, substitute(amount, {self._loop.key: keys.key}))


def _added(current: SymValue, after: SymValue) -> Single | None:
    """The last part of ``after``, if it is ``current`` with one more element."""
    if not (isinstance(after, SymSequence) and after.parts and isinstance(after.parts[-1], Single)):
        return None
    before = SymSequence(after.parts[:-1], after.kind)
    return after.parts[-1] if fingerprint(before) == fingerprint(current) else None


def _key_at(depth: int, domain: str) -> Sym:
    return variable(domain, f"key{depth}")


def _renamed(value: SymValue | SequencePart, depth: int) -> SymValue | SequencePart:
    """A value whose own variable, if it binds one, is named by its depth."""
    if isinstance(value, Stretch):
        return value.by(_key_at(depth, domain_of(value.key)))
    key = _key_at(depth, SERVERS)
    if isinstance(value, SymSet):
        return SymSet(key, value.has(key), value.kind)
    return SymDict(key, value.has(key), value.at(key)) if isinstance(value, SymDict) else value


def fingerprint(value: SymValue | SequencePart, depth: int = 0) -> Hashable:
    """A structural key of ``value``, which ignores the names of the keys of its collections."""
    if isinstance(value, Sym):
        return value
    inner = depth + isinstance(value, Stretch | SymSet | SymDict)
    label = (
        type(value).__name__ if isinstance(value, Single | Stretch | SymChoice) else shape_of(value)
    )
    return label, *(fingerprint(each, inner) for each in children(_renamed(value, depth)))


def _rewritten(
    value: SymValue, moving: set[Sym], change: LeafChange, path: LeafPath, keys: tuple[Sym, ...]
) -> SymValue:
    """A value with ``change`` applied to each term that mentions one of the ``moving``."""
    if free_in(value).isdisjoint(moving):
        return value

    def term(each: Sym, name: Hashable, *inner: Sym) -> Sym:
        is_moving = not each.free.isdisjoint(moving)
        return change(each, (*path, name), (*keys, *inner)) if is_moving else each

    def part(each: SymValue, name: Hashable, *inner: Sym) -> SymValue:
        return _rewritten(each, moving, change, (*path, name), (*keys, *inner))

    match named := _renamed(value, len(keys)):
        case Sym():
            return term(named, named.is_bool)
        case SymText():
            return SymText(term(named.number, "text"))
        case SymObject():
            return SymObject(named.kind, {it: part(each, it) for it, each in named.fields.items()})
        case SymSet():
            return SymSet(named.key, term(named.member, "member", named.key), named.kind)
        case SymDict():
            member = term(named.member, "member", named.key)
            return SymDict(named.key, member, part(named.value, "value", named.key))
        case SymSequence():
            parts = (_renamed(each, len(keys)) for each in named.parts)
            rewritten = (_rewritten_part(each, it, term, part) for it, each in enumerate(parts))
            return SymSequence(tuple(rewritten), named.kind)
        case _:
            assert isinstance(named, SymChoice)
            return choice(
                (term(when, (shape_of(each), "when")), part(each, shape_of(each)))
                for when, each in named.options
            )


def _rewritten_part(
    each: object, number: int, term: Callable[..., Sym], part: Callable[..., SymValue]
) -> SequencePart:
    if isinstance(each, Single):
        return Single(term(each.when, (number, "when")), part(each.value, number))
    assert isinstance(each, Stretch)
    span = each.span and (term(each.span[0], (number, "low")), term(each.span[1], (number, "high")))
    rank = None if each.rank is None else term(each.rank, (number, "rank"), each.key)
    when = term(each.when, (number, "when"), each.key)
    return Stretch(each.key, when, part(each.value, number, each.key), span, rank)
