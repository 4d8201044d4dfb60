"""Guesses the values that a loop's variables have after any number of iterations.

The *head* of a loop is its objects as they are after ``k`` iterations, for an unknown ``k``. Each
value that changes is a *variable*, and has one of these forms:

- a `Counter` changes by a constant, so it is ``first + step * k``;
- a `Free` value is an unknown function of ``k``, which `loops` constrains by the iterations;
- a list is `Growing` at its end, or `Shrinking` at one end.

An iteration is *regular* if it takes the head for ``k`` to that for ``k + 1``. A guess is never
trusted: an iteration that it does not fit is simply irregular, and is run exactly.
"""

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import reduce
from typing import NamedTuple

from model_check.proof.interpreter.terms import ONE, TRUE, ZERO, Sym, SymFunction
from model_check.proof.symbolic.branches import Outcome, Snapshot
from model_check.proof.symbolic.descriptions import (
    NO_ROWS,
    Address,
    AnyOrder,
    Compound,
    Description,
    Integer,
    OneOf,
    Opaque,
    Reference,
    Rows,
    Subset,
    as_one_of,
    integer_of,
    part_at,
    with_terms,
    within_description,
)
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import POSITION
from model_check.proof.symbolic.heap import fits_in_rows
from model_check.proof.symbolic.merging import concatenated, merged, merged_rows
from model_check.proof.symbolic.sameness import are_same


@dataclass(frozen=True, slots=True)
class Counter:
    """An integer that every regular iteration changes by ``step``."""

    first: Sym
    step: int


@dataclass(frozen=True, slots=True)
class Free:
    """A number, a choice or opaque data that regular iterations change in any way."""

    first: Description
    now: Description


@dataclass(frozen=True, slots=True)
class Growing:
    """A list to which regular iterations append."""

    count: Counter | Free
    """How many elements they have appended."""
    forms: Rows
    """The structures of these elements, with 0 for each term."""
    content: Rows
    """The same, with a new unknown for each term."""


@dataclass(frozen=True, slots=True)
class Shrinking:
    """A list from which every regular iteration takes the first element, or the last."""

    first: Rows
    loses_first: bool

    def after(self, iterations: Sym) -> Rows:
        """The list after some iterations."""
        start = iterations if self.loses_first else ZERO
        return self.first.part(start, self.first.length - iterations)


type Variable = Counter | Free | Growing | Shrinking


class Change(NamedTuple):
    """A value before an iteration, and after it. It is a whole list, or has no parts."""

    old: Description
    new: Description


def term_in(value: Description) -> Sym | None:
    """The term of a number, or the code of a choice; None for opaque data."""
    return value.term if isinstance(value, Integer) else getattr(value, "code", None)


def term_like(model: Description, value: Description) -> Sym:
    """The term of a value that is merged into ``model``, comparable with `term_in` of that."""
    if isinstance(model, Integer):
        term = integer_of(value)
    else:
        one_of = as_one_of(value)
        term = one_of.code if one_of else None
    assert term is not None
    return term


def appended(change: Change) -> Rows | None:
    """The elements that were appended to a list; None if it has changed in another way."""
    assert isinstance(change.old, Compound)
    assert isinstance(change.new, Compound)
    kept = len(change.old.parts)
    further = change.new.parts[kept:]
    if change.new.parts[:kept] != change.old.parts or not all(map(_is_row, further)):
        return None
    rows = (it if isinstance(it, Rows) else Rows(ONE, (_thawed(it),)) for it in further)
    return reduce(concatenated, rows, NO_ROWS)


def _is_row(part: Description) -> bool:
    if isinstance(part, Compound) and part.kind is AnyOrder:
        return False
    return isinstance(part, Rows) or fits_in_rows(part)


def _thawed(value: Description) -> Description:
    if not isinstance(value, Compound):
        return value
    return Compound(value.kind, value.keys, tuple(map(_thawed, value.parts)))


def _is_list(value: Description) -> bool:
    return isinstance(value, Compound) and value.kind in (list, tuple, deque)


class Head:
    """The head of one loop, which is refined until the same iterations stay regular."""

    def __init__(self, snapshot: Snapshot, count: Sym, *, is_strict: bool) -> None:
        """``count`` is k. In a head that ``is_strict``, lists change by the same length in every
        regular iteration."""
        self._snapshot = snapshot
        self.count = count
        self._is_strict = is_strict
        self._first: dict[int, Description] = {}
        self.variables: dict[Address, Variable] = {}
        self.columns: set[SymFunction] = set()
        """The unknowns in the content of the `Growing` lists."""
        self._renewed: set[int] = set()
        """The objects with opaque data that iterations change. With the same description, that may
        be another value, of which the path knows nothing."""
        self.is_stable = True
        """Whether the last call of `regular` has left the variables as they were."""

    def value(self, variable: Counter | Free) -> Description:
        """The value of a variable that is no list."""
        if isinstance(variable, Free):
            return variable.now
        return Integer(variable.first + self.count * variable.step)

    def added(self, variable: Growing) -> Rows:
        """The elements that the iterations so far have appended, with unknown content."""
        return replace(
            variable.content, length=term_like(Integer(ZERO), self.value(variable.count))
        )

    def changes(self) -> dict[int, Description]:
        """The content of each object of the snapshot that has a variable, or holds a list."""
        numbers = {address[0] for address in self.variables} | self._snapshot.holders
        numbers |= self._renewed
        return {number: self._at(self._first_of(number), (number,)) for number in numbers}

    def facts(self) -> Iterator[Sym]:
        """What holds of the variables by their types."""
        for variable in self.variables.values():
            if isinstance(variable, Growing):
                yield self.added(variable).length >= 0
            elif isinstance(variable, Shrinking):
                yield variable.after(self.count).length >= 0
            elif isinstance(variable, Free) and isinstance(variable.now, OneOf):
                yield variable.now.domain

    def _first_of(self, number: int) -> Description:
        if number not in self._first:
            self._first[number] = self._snapshot.describe(number)
        return self._first[number]

    def _at(self, first: Description, address: Address) -> Description:
        variable = self.variables.get(address)
        if isinstance(variable, Counter | Free):
            return self.value(variable)
        if not isinstance(first, Compound):
            return first
        if isinstance(variable, Growing):
            return replace(first, parts=(*first.parts, self.added(variable)))
        if isinstance(variable, Shrinking):
            return replace(first, parts=(variable.after(self.count),))
        parts = (self._at(part, (*address, place)) for place, part in enumerate(first.parts))
        return replace(first, parts=tuple(parts))

    # --- iterations ------------------------------------------------------------------------------

    def changes_of(self, outcome: Outcome) -> dict[Address, Change] | None:
        """What an iteration does to each variable, and to other values; None if it changes the
        structure of an object."""
        found: dict[Address, Change] = {}
        for number in outcome.changes.keys() | {address[0] for address in self.variables}:
            first = self._first_of(number)
            change = Change(self._at(first, (number,)), outcome.changes.get(number, first))
            if not self._collect(change, (number,), found):
                return None
        return found

    def _collect(self, change: Change, address: Address, found: dict[Address, Change]) -> bool:
        old, new = change
        if address not in self.variables and old == new and not isinstance(old, Compound):
            return True
        if not (isinstance(old, Compound) and isinstance(new, Compound)):
            found[address] = change
            return not isinstance(old, Subset) and merged(self.count > 0, old, new) is not None
        if (old.kind, old.keys, old.is_frozen) != (new.kind, new.keys, new.is_frozen):
            return False
        has_rows = any(isinstance(it, Rows) for it in (*old.parts, *new.parts))
        if _is_list(old) and (has_rows or len(old.parts) != len(new.parts)):
            if address in self.variables or old.parts != new.parts:
                found[address] = change
            return True
        pairs = enumerate(zip(old.parts, new.parts, strict=False))
        return len(old.parts) == len(new.parts) and all(
            self._collect(Change(*pair), (*address, place), found) for place, pair in pairs
        )

    def regular(self, outcomes: list[Outcome]) -> list[tuple[Outcome, dict[Address, Change]]]:
        """Those of the iterations that are regular, with their changes. If one is regular only for
        other variables, the head gets these, and is not `is_stable`."""
        pairs = [(each, self.changes_of(each)) for each in outcomes]
        alike = [(each, changes) for each, changes in pairs if changes is not None]
        # Most iterations of a search leave all lists alone, so the guess begins with such a one.
        alike.sort(key=lambda pair: sum(_is_list(it.old) for it in pair[1].values()))
        old = self.variables
        new = dict(old)
        regular: list[tuple[Outcome, dict[Address, Change]]] = []
        for outcome, changes in alike:
            is_first = not regular and not old
            if (fitting := self._fitted(new, outcome, changes, is_first)) is not None:
                new = fitting
                regular.append((outcome, changes))
        changed = (each for outcome, _ in regular for each in outcome.changes.items())
        renewed = {it for it, value in changed if Opaque in map(type, within_description(value))}
        self.is_stable = new == old and renewed <= self._renewed
        self._renewed |= renewed
        self.variables = new
        return regular

    def _fitted(
        self,
        variables: dict[Address, Variable],
        outcome: Outcome,
        changes: dict[Address, Change],
        is_first: bool,
    ) -> dict[Address, Variable] | None:
        """The variables for which this iteration is regular too; None if there are none."""
        fitted = dict(variables)
        for address in sorted(variables.keys() | changes.keys()):
            known = variables.get(address)
            change = changes.get(address)
            if change is None:  # an earlier iteration has just made it a variable
                value = part_at(self._first_of(address[0]), address[1:])
                change = Change(value, value)
            fit: Callable[..., Variable | None] = self._list if _is_list(change.old) else self._leaf
            if (variable := fit(known, change, outcome, is_first)) is None:
                return None
            fitted[address] = variable
        return fitted

    def _leaf(
        self, known: Variable | None, change: Change, outcome: Outcome, is_first: bool
    ) -> Counter | Free | None:
        assert known is None or isinstance(known, Counter | Free)
        old, new = integer_of(change.old), integer_of(change.new)
        if old is not None and new is not None and not isinstance(known, Free):
            step = _constant_value(new - old, outcome)
            if known is None and step is not None and (is_first or step == 0):
                return Counter(old, step)
            if known and known.step == step:
                return known
        if isinstance(known, Free):
            first, now = known.first, known.now
        else:
            first = now = Integer(known.first) if known else change.old
        wider = merged(self.count > 0, now, change.new)
        if wider is None or isinstance(wider, Compound | Reference | Rows):
            return None
        if isinstance(known, Free) and _skeleton(wider) == _skeleton(now):
            return known
        return Free(first, self._any_value(wider))

    def _any_value(self, like: Description) -> Description:
        if isinstance(like, Opaque):
            return like
        one_of = as_one_of(like)
        if integer_of(like) is not None or one_of is None:
            return Integer(RUN.fresh(self.count))
        return replace(one_of, code=RUN.fresh(self.count))

    def _list(
        self, known: Variable | None, change: Change, outcome: Outcome, is_first: bool
    ) -> Growing | Shrinking | None:
        rows = appended(change)
        if rows is None or isinstance(known, Shrinking):
            return self._shrinking(known, change, outcome, is_first)
        if not (known is None or isinstance(known, Growing)):
            return None
        before = self.value(known.count) if known else Integer(ZERO)
        after = Integer(term_like(Integer(ZERO), before) + rows.length)
        count = self._leaf(known and known.count, Change(before, after), outcome, is_first)
        if count is None or (isinstance(count, Free) and self._is_strict):
            return None
        both = merged_rows(POSITION > 0, known.content if known else NO_ROWS, rows, ZERO)
        forms = _skeleton(both)
        assert isinstance(forms, Rows)
        if known and known.forms == forms:
            return replace(known, count=count)
        content = with_terms(forms, self._new_column)
        assert isinstance(content, Rows)
        return Growing(count, forms, content)

    def _new_column(self, _: Sym) -> Sym:
        column = RUN.fresh(POSITION)
        self.columns.add(column.data)
        return column

    def _shrinking(
        self, known: Variable | None, change: Change, outcome: Outcome, is_first: bool
    ) -> Shrinking | None:
        match change:
            case Change(Compound(parts=(Rows() as old,)), Compound(parts=(Rows() as new,))):
                pass
            case _:
                return None
        for loses_first in (True, False):
            is_new = known is None and is_first
            if is_new or (isinstance(known, Shrinking) and known.loses_first == loses_first):
                is_so = are_same(Shrinking(old, loses_first).after(ONE), new)
                if is_so is TRUE or not RUN.is_possible(outcome.selector, outcome.facts, ~is_so):
                    return known if isinstance(known, Shrinking) else Shrinking(old, loses_first)
        return None


def _skeleton(value: Description) -> Description:
    return with_terms(value, lambda _: ZERO)


def _constant_value(term: Sym, outcome: Outcome) -> int | None:
    """The value that a term has whenever an outcome happens; None if it has several."""
    if term.op == "number":
        return int(term.data)
    for value in (1, 0, -1):
        if not RUN.is_possible(outcome.selector, outcome.facts, ~term.equals(value)):
            return value
    return None
