"""Interprets loops and comprehensions over collections of unknown size, without unrolling them.

The body is run for one arbitrary element, identified by a symbolic variable, its *key*. That
suffices for a comprehension, which must have no side effects. A loop may also pass values to the
next iteration (`carried`), and ends at the first key for which the body breaks, returns or raises.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence, Sized
from dataclasses import replace
from functools import partial
from itertools import product
from typing import NamedTuple

from model_check.proof.interpreter.binders import earliest, exists, precedes, substitute
from model_check.proof.interpreter.carried import CarriedValues
from model_check.proof.interpreter.machine import (
    BranchPoint,
    CellValues,
    PathEnded,
    PendingExit,
    SymbolicMachine,
    Thunk,
    beyond,
)
from model_check.proof.interpreter.sequences import narrowed
from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, conjunction, disjunction, variable
from model_check.proof.interpreter.values import (
    EMPTY,
    OutsideSubset,
    SequencePart,
    Single,
    Stretch,
    SymOpaque,
    SymSequence,
    SymValue,
    is_plain,
    sequence,
    substituted,
)

_MADE_IN_LOOP = SymOpaque("a function or an iterator that was made in a loop", True)


class _Marks(NamedTuple):
    """The lengths of the machine's lists before a loop body runs, so that what the body appends can
    be undone or rewritten."""

    exits: int
    mishaps: int
    branches: int
    ways: int
    statements: int
    loops: int

    @classmethod
    def of(cls, machine: SymbolicMachine) -> _Marks:
        records: tuple[Sized, ...] = machine.exits, machine.mishaps, machine.branches, machine.ways
        sizes = (len(each) for each in (*records, machine.statements or ()))
        return cls._make((*sizes, machine.loops))

    def rewind(self, machine: SymbolicMachine) -> None:
        del machine.exits[self.exits :], machine.mishaps[self.mishaps :]
        del machine.branches[self.branches :], (machine.statements or [])[self.statements :]
        del machine.ways[self.ways :]
        machine.loops = self.loops

    def close(self, machine: SymbolicMachine, key: Sym, is_reached: Sym) -> None:
        """Quantify the conditions recorded since the mark over ``key``: a mishap, a way or a
        statement occurs if it does in some iteration that is reached."""
        machine.mishaps[self.mishaps :] = [
            replace(each, when=exists(key, each.when & is_reached))
            for each in machine.mishaps[self.mishaps :]
        ]

        def closed[T](records: list[tuple[Sym, T]], mark: int) -> None:
            records[mark:] = [(exists(key, when & is_reached), it) for when, it in records[mark:]]

        closed(machine.ways, self.ways)
        closed(machine.statements or [], self.statements)


# --- comprehensions ------------------------------------------------------------------------------


def without_effects(machine: SymbolicMachine, run: Thunk) -> SymValue:
    """The result of `SymbolicMachine.harmless` code; the empty tuple if it never ends."""
    end = machine.harmless(run, "a comprehension or a generator")
    if end is not None and not is_plain(end.value):
        raise OutsideSubset("a comprehension or a generator of lists, sets, dicts or functions")
    return EMPTY if end is None else end.value


def for_any_key(machine: SymbolicMachine, key: Sym, guard: Sym, run: Thunk) -> SymValue:
    """The result of code `without_effects`, for an arbitrary key that satisfies ``guard``."""
    entry = machine.condition
    keys = machine.keys
    marks = _Marks.of(machine)
    if (inside := entry & guard) is FALSE:
        return EMPTY
    machine.condition = inside
    machine.keys = (*keys, key)
    end = machine.attempt(lambda: without_effects(machine, run))
    marks.close(machine, key, TRUE)
    del machine.branches[marks.branches :]
    machine.condition = entry
    machine.keys = keys
    return EMPTY if end is None else end.value


def flat_map(
    machine: SymbolicMachine, items: SymSequence, run: Callable[[SymValue], SymValue]
) -> SymSequence:
    """The elements of the sequences that ``run`` gives for the elements of ``items``."""
    parts: list[SequencePart] = []
    for part in items.parts:
        if isinstance(part, Single):
            own = partial(without_effects, machine, partial(run, part.value))
            parts += _parts(machine.fork([(part.when, own), (~part.when, lambda: EMPTY)]))
            continue
        part = part.opened()
        match _parts(for_any_key(machine, part.key, part.guard, partial(run, part.value))):
            case [Single(when, value)]:
                parts.append(narrowed(replace(part, when=part.when & when, value=value)))
            case []:
                pass
            case _:
                raise OutsideSubset("a comprehension over two collections of unknown size")
    return sequence(parts)


def _parts(items: SymValue) -> Sequence[SequencePart]:
    assert isinstance(items, SymSequence)
    return items.parts


# --- loops ---------------------------------------------------------------------------------------


def run_for(
    machine: SymbolicMachine, items: SymSequence, body: Callable[[SymValue], SymValue]
) -> None:
    """Run a body for each element. Its exits other than ``continue`` stay pending."""
    for part in items.parts:
        if isinstance(part, Single):
            once = partial(machine.catching, "continue", partial(body, part.value))
            machine.fork([(part.when, once), (~part.when, lambda: None)])
        elif machine.condition & (part := part.opened()).guard is not FALSE:
            start = part.span[0] if part.is_dense and part.span else None
            _Repetition(machine, part, start, partial(body, part.value)).finish()


def run_while(machine: SymbolicMachine, body: Thunk, points: Sequence[Sym]) -> None:
    """Interpret a ``while`` loop, and refuse it unless a loop-carried number proves termination.

    For a loop-carried mapping, its values at the keys ``points`` are tried as that number.
    """
    key = variable("iteration")
    line = machine.line
    repetition = _Repetition(machine, Stretch(key, key >= 0, None), key * 0, body)
    machine.line = line
    if repetition.repeats:
        goes_on = (key >= 0) & repetition.is_reached & ~repetition.leaves
        stalls = (exists(key, goes_on & ~each) for each in repetition.progress(points))
        machine.refuse_if(conjunction(stalls), "a while loop that is not seen to end")
    repetition.finish(ends=True)


class _Repetition:
    """The body of a loop, run for an arbitrary key until its `CarriedValues` are known."""

    def __init__(
        self, machine: SymbolicMachine, loop: Stretch, start: Sym | None, body: Thunk
    ) -> None:
        self._machine = machine
        self._loop = loop
        entry = machine.condition
        store = machine.store
        keys = machine.keys
        self._carried = CarriedValues(machine, loop, start)
        self._marks = _Marks.of(machine)
        self._inside = entry & loop.guard
        machine.keys = (*keys, loop.key)
        # Run the body until the guess at the carried values no longer changes. It `repeats` if some
        # execution gets to a next iteration.
        is_open = True
        while is_open:
            self._marks.rewind(machine)
            machine.condition = self._inside
            machine.store = self._carried.current
            end = machine.attempt(lambda: machine.catching("continue", body))
            self.repeats = end is not None
            is_open = end is not None and self._carried.improve(end.store)
        machine.condition = entry
        machine.store = store
        machine.keys = keys
        self._exits = machine.taken(self._marks.exits, lambda _: True)
        self.leaves = disjunction(beyond(each.when, self._inside) for each in self._exits)
        if not self.repeats:
            self.leaves = TRUE
        # The key of the iteration that leaves the loop, and whether there is one. An iteration is
        # reached unless an earlier one has left.
        self._last = earliest(loop.key, loop.guard & self.leaves, loop.rank)
        self._is_left = substitute(loop.guard & self.leaves, {loop.key: self._last})
        self.is_reached = ~(self._is_left & precedes(loop.key, loop.rank, self._last, loop.key))

    def progress(self, points: Sequence[Sym]) -> Iterator[Sym]:
        """Yield termination arguments: formulas that say that a number moves towards a bound. If
        one holds in every iteration, the loop ends."""
        for each in self._carried.numbers.values():
            if each.current.is_bool:
                continue
            rises = (each.current < each.following) & (each.current <= self._machine.horizon)
            for values in product(points, repeat=len(each.parameters)):
                yield substitute(rises, dict(zip(each.parameters, values, strict=True)))
            if not each.parameters:
                yield (each.following < each.current) & (each.current >= -1)

    def finish(self, *, ends: bool = False) -> None:
        """Record the loop's exits as pending, and continue with the executions that take none.
        ``ends`` says that the loop always takes an exit."""
        machine = self._machine
        last = {self._loop.key: self._last}
        if ends:
            self._is_left = TRUE
            self.is_reached = self._loop.key <= self._last
        self._marks.close(machine, self._loop.key, self.is_reached)
        left = machine.condition & self._is_left
        inner = machine.branches[self._marks.branches :]
        machine.branches[self._marks.branches :] = [
            BranchPoint(machine.condition, self._is_left, machine.line),
            *self._in_last_iteration(inner, left),
        ]
        for each in self._exits:
            if (when := left & substitute(beyond(each.when, self._inside), last)) is not FALSE:
                value = self._at_last(each.value)
                store = self._store_at_last(each.store)
                machine.exits.append(PendingExit(each.kind, when, value, store, each.line))
        machine.condition &= ~self._is_left
        machine.store = self._carried.final
        if machine.condition is FALSE:
            raise PathEnded

    def _in_last_iteration(self, inner: Iterable[BranchPoint], left: Sym) -> Iterator[BranchPoint]:
        last = {self._loop.key: self._last}
        for each in inner if left is not FALSE else ():
            when = left & substitute(beyond(each.when, self._inside), last)
            yield BranchPoint(when, substitute(each.condition, last), each.line)

    def _at_last(self, value: SymValue) -> SymValue:
        if not is_plain(value, allows_references=True):
            return _MADE_IN_LOOP
        return substituted(value, {self._loop.key: self._last})

    def _store_at_last(self, store: CellValues) -> CellValues:
        entry = self._machine.store
        return {
            cell: value if cell in entry and value is entry[cell] else self._at_last(value)
            for cell, value in store.items()
        }
