"""The state of the symbolic interpreter, and its control flow.

The machine has one *path condition* at a time: the formula that the inputs satisfy when execution
reaches the current point. `SymbolicMachine.fork` runs each side of a branch, and merges the values
and the variables. For example, if ``x`` is 0, ``if c: x = 1`` leaves ``x = ite(c, 1, 0)``.

A ``return``, a ``break`` or an expected exception ends the current side. It waits as a
`PendingExit` until the enclosing call, loop or ``try`` merges it.

An unexpected exception, or a *refusal* of an unsupported construct, is only recorded, as a `Mishap`
with its condition. The results equal Python's for all inputs that cause no mishap. So a caller must
show that none can happen.
"""

import ast
import sys
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from types import FunctionType
from typing import Literal, NamedTuple, NoReturn

from model_check.proof.interpreter.merging import merge
from model_check.proof.interpreter.terms import (
    FALSE,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    conjunction,
    conjuncts,
)
from model_check.proof.interpreter.values import (
    OutsideSubset,
    PythonRaises,
    Single,
    StoreCell,
    SymArguments,
    SymCallable,
    SymChoice,
    SymConstant,
    SymOpaque,
    SymReference,
    SymValue,
    options_of,
)

type CellValues = Mapping[StoreCell, SymValue]
type Placed = ast.stmt | ast.expr | ast.pattern | ast.ExceptHandler
type Thunk = Callable[[], SymValue]
type CallSummary = Callable[[Sequence[SymValue]], Thunk | None]
"""Maps the arguments of a call to a replacement for the function's body, or to None if the body
must be interpreted."""
type ExitKind = Literal["return", "break", "continue", "raise"]


class SourceLine(NamedTuple):
    """A line of a file."""

    file: str
    number: int


class Way(NamedTuple):
    """One side of a branch of the source; or a handler, or the body of a loop."""

    line: SourceLine
    name: Hashable
    """It tells the ways of one line apart."""


class PathEnded(Exception):
    """No execution goes on from here."""


@dataclass(frozen=True, eq=False, slots=True)
class PendingExit:
    """A ``return``, ``break``, ``continue`` or ``raise`` that is taken if ``when`` holds, and that
    the enclosing construct has not merged yet."""

    kind: ExitKind
    when: Sym
    value: SymValue
    store: CellValues
    line: SourceLine


@dataclass(frozen=True, eq=False, slots=True)
class Mishap:
    """An unexpected exception or an unsupported construct, which is reached if ``when`` holds."""

    when: Sym
    line: SourceLine
    what: str
    """The name of the exception, or the construct that is refused."""
    is_refusal: bool


@dataclass(frozen=True, eq=False, slots=True)
class BranchPoint:
    """A branch of the source that may go either way, outside the repeated part of any loop."""

    when: Sym
    """Whether it is reached."""
    condition: Sym
    line: SourceLine


class BranchEnd(NamedTuple):
    """The condition, the result and the variables at the end of one branch."""

    when: Sym
    value: SymValue
    store: CellValues


class SymbolicMachine:
    """An interpretation in progress."""

    def __init__(
        self,
        call_constant: Callable[[SymbolicMachine, object, SymArguments], SymValue],
        expected: tuple[type, ...] = (),
        horizon: Sym = ZERO,
    ) -> None:
        """Exceptions of the ``expected`` classes count as results, not as mishaps. To terminate
        provably, a ``while`` needs a number that falls towards 0, or rises towards ``horizon``."""
        self._call_constant = call_constant
        self._expected = expected
        self.horizon = horizon
        self.held = ZERO
        """The total number of elements in the inputs. Since they fit in memory, their lengths
        cannot overflow; see `is_too_large`."""
        self.sizes: list[tuple[Sym, SymValue]] = []
        """The path condition and the result of each call of ``len``."""
        self.condition = TRUE
        self.store: CellValues = {}
        self.line = SourceLine("", 0)
        self.exits: list[PendingExit] = []
        self.mishaps: list[Mishap] = []
        self.branches: list[BranchPoint] = []
        self.ways: list[tuple[Sym, Way]] = []
        """Each way with its path condition, for each call that may take it. Within a loop, the
        condition says that some iteration does."""
        self.statements: list[tuple[Sym, SourceLine]] | None = None
        """The path condition and the line of each interpreted statement; None if they are not
        recorded."""
        self.keys: tuple[Sym, ...] = ()
        """The variables of the enclosing loops."""
        self.handlers = 0
        """The number of enclosing ``try``."""
        self.limits: list[type] = []
        """For each operation so far that may fail at a limit of Python: the exception. No formula
        says when, so a ``try`` must not catch it."""
        self.reads: list[StoreCell] = []
        """Each cell that was read, in order. A cell holds a variable or a mutable collection."""
        self.stack: list[object] = []
        """The definitions of the functions that are running, to detect recursion."""
        self.called: set[FunctionType] = set()
        """The functions of the program that were interpreted."""
        self.summaries: dict[object, CallSummary] = {}
        """Replacements for the bodies of functions. The caller that adds one must prove it
        correct."""
        self.loops = 0
        """A counter that names the function symbols of loops, and of the orders of sets."""
        self._functions: dict[Hashable, SymFunction] = {}

    # --- cells -----------------------------------------------------------------------------------

    def put(self, cell: StoreCell, value: SymValue) -> None:
        """Change a cell, or make it."""
        self.store = {**self.store, cell: value}

    def get(self, cell: StoreCell) -> SymValue:
        """The value of a cell."""
        self.reads.append(cell)
        if cell not in self.store:
            raise OutsideSubset("a list, set, dict or closure that outlives its iteration")
        value = self.store[cell]
        if not any(isinstance(it, SymOpaque) and it.is_unset for _, it in options_of(value)):
            return value
        return self.cases(value, _unless_unset)

    def allocate(self, contents: SymValue) -> SymReference:
        """A new mutable collection."""
        cell = StoreCell()
        self.put(cell, contents)
        return SymReference(cell)

    def function(
        self, serial: int, name: str, domains: Sequence[str], is_bool: bool
    ) -> SymFunction:
        """A function symbol, which is the same when the body of an outer loop is run again."""
        new = SymFunction(f"loop {serial} {name}", is_bool, tuple(domains))
        return self._functions.setdefault((new.name, is_bool, new.domains), new)

    def is_too_large(self, size: Sym) -> Sym:
        """Whether a size or a position overflows. One below twice the elements of the inputs does
        not, since each of these takes several bytes."""
        return (size > sys.maxsize) & (size > self.held * 2)

    # --- ends of paths ---------------------------------------------------------------------------

    def leave(self, kind: ExitKind, value: SymValue = None) -> NoReturn:
        """End the path, until a construct joins the exits of this kind."""
        self.exits.append(PendingExit(kind, self.condition, value, self.store, self.line))
        raise PathEnded

    def throw_if(self, condition: Sym, error: type) -> None:
        """Raise an exception where ``condition`` holds."""

        def throw() -> NoReturn:
            raise PythonRaises(error)

        self.fork([(condition, throw), (~condition, lambda: None)])

    def refuse_if(self, condition: Sym, what: str) -> None:
        """Refuse a construct where ``condition`` holds."""
        if (when := self.condition & condition) is not FALSE:
            self.mishaps.append(Mishap(when, self.line, what, is_refusal=True))

    def attempt(self, run: Thunk) -> BranchEnd | None:
        """Call ``run``, and record any exception or refusal. Return the state at its end; None if
        no execution reaches the end."""
        entry, keys = self.condition, self.keys
        try:
            value = run()
        except PathEnded:
            return None
        except OutsideSubset as refusal:
            self.refuse_if(TRUE, refusal.args[0])
            return None
        except PythonRaises as raised:
            error = raised.args[0]
            if self.handlers or issubclass(error, self._expected):  # it may still be caught
                thrown = SymOpaque("an exception", error=error)
                self.exits.append(
                    PendingExit("raise", self.condition, thrown, self.store, self.line)
                )
            else:
                self.mishaps.append(Mishap(self.condition, self.line, error.__name__, False))
            return None
        except Exception as error:
            # An error of the interpreter is no exception of the program, so no handler gets it. It
            # may have left the machine in any branch, so all that entered ``run`` is refused.
            self.condition, self.keys = entry, keys
            self.refuse_if(TRUE, f"code on which the prover fails with {error!r}: please report it")
            return None
        return BranchEnd(self.condition, value, self.store)

    # --- forks and joins -------------------------------------------------------------------------

    def fork(self, options: Iterable[tuple[Sym, Thunk]]) -> SymValue:
        """Run each option under its condition. Exactly one of these must hold."""
        entry = self.condition
        store = self.store
        line = self.line
        mark = len(self.exits)
        open_options = [(entry & when, when, run) for when, run in options]
        open_options = [each for each in open_options if each[0] is not FALSE]
        if len(open_options) == 1:
            return open_options[0][2]()
        arrivals = []
        for condition, when, run in open_options:
            self.condition = condition
            self.store = store
            self.line = line
            arrival = self.attempt(run)
            if arrival is not None:
                arrivals.append(BranchEnd(when, arrival.value, arrival.store))
        self.line = line
        return self.join(entry, mark, arrivals)

    def branch(
        self, node: Placed, condition: Sym, then: Thunk, otherwise: Thunk, part: int = 0
    ) -> SymValue:
        """Interpret a two-way branch of the source, record it in `branches` and `ways`, and merge
        the results. A ``node`` with several branches gives each another ``part``."""
        if condition is TRUE or condition is FALSE:
            return then() if condition is TRUE else otherwise()
        self.branches.append(BranchPoint(self.condition, condition, self.line))
        self.note_way(node, (part, True), condition)
        self.note_way(node, (part, False), ~condition)
        return self.fork([(condition, then), (~condition, otherwise)])

    def note_way(self, node: Placed, side: Hashable = None, condition: Sym = TRUE) -> None:
        """Record in `ways` that execution takes a ``side`` of a node under a ``condition``."""
        name = type(node).__name__, node.lineno, node.col_offset, node.end_col_offset, side
        self.ways.append((self.condition & condition, Way(self.line, name)))

    def cases(self, value: SymValue, run: Callable[[SymValue], SymValue]) -> SymValue:
        """Call ``run`` on each alternative of a `SymChoice`, and merge the results. Any other value
        is passed as it is."""
        if not isinstance(value, SymChoice):
            return run(value)
        return self.fork((when, partial(run, each)) for when, each in value.options)

    def contents(self, values: Sequence[SymValue], run: Callable[..., SymValue]) -> SymValue:
        """As `cases`, for each combination of alternatives of ``values``. References are replaced
        by the collections that they refer to."""
        for number, value in enumerate(values):
            if isinstance(value, SymChoice | SymReference):
                before, after = values[:number], values[number + 1 :]
                inner = self.get(value.cell) if isinstance(value, SymReference) else value
                return self.cases(
                    inner,
                    lambda each, before=before, after=after: self.contents(  # type: ignore[misc]
                        [*before, each, *after], run
                    ),
                )
        return run(*values)

    def catching(self, kind: ExitKind, run: Thunk) -> SymValue:
        """Call ``run``, and merge its normal end with its exits of ``kind``, as a call does with
        ``return``."""
        entry = self.condition
        mark = len(self.exits)
        end = self.attempt(run)
        caught = self.taken(mark, lambda each: each.kind == kind)
        arrivals = [BranchEnd(beyond(it.when, entry), it.value, it.store) for it in caught]
        return self.join(entry, mark, [*arrivals, end] if end else arrivals)

    def harmless(self, run: Thunk, what: str) -> BranchEnd | None:
        """As `attempt`, for code that Python may skip, delay or run in part. The code is refused if
        it changes a cell or raises an exception that is caught. ``what`` names it in the
        refusal."""
        entry = self.condition
        store = self.store
        mark = len(self.exits)
        end = self.attempt(run)
        self.condition = entry
        self.store = store
        self.refuse_exits(mark, what)
        if end is not None and any(end.store[cell] is not value for cell, value in store.items()):
            raise OutsideSubset(f"{what} that changes something")
        return end

    def refuse_exits(self, mark: int, what: str) -> None:
        """Refuse the exceptions in ``exits[mark:]``, which were raised in ``what``."""
        for each in self.taken(mark, lambda _: True):
            reason = f"an exception that is caught in {what}"
            self.mishaps.append(Mishap(each.when, each.line, reason, is_refusal=True))

    def check_optional_call(self, run: Thunk, what: str) -> None:
        """Require that a call which Python may or may not make is `harmless`. It is no part of any
        path."""
        statements = self.statements
        branches, ways = len(self.branches), len(self.ways)
        line = self.line
        self.statements = None
        try:
            self.harmless(run, what)
        finally:
            self.statements = statements
            del self.branches[branches:], self.ways[ways:]
        self.line = line

    def taken(self, mark: int, is_wanted: Callable[[PendingExit], bool]) -> list[PendingExit]:
        """Remove and return the exits in ``exits[mark:]`` that satisfy ``is_wanted``."""
        later = self.exits[mark:]
        self.exits[mark:] = [each for each in later if not is_wanted(each)]
        return [each for each in later if is_wanted(each)]

    def join(self, entry: Sym, mark: int, arrivals: Sequence[BranchEnd]) -> SymValue:
        """Merge the variables of ``arrivals``, and return their merged value. The path condition
        becomes ``entry``, minus the conditions of ``exits[mark:]``."""
        left = (~beyond(each.when, entry) for each in self.exits[mark:])
        self.condition = conjunction((entry, *left)) if len(self.exits) > mark else entry
        if not arrivals or self.condition is FALSE:
            raise PathEnded
        _, value, store = arrivals[-1]
        for when, other_value, other_store in reversed(arrivals[:-1]):
            value = merge(when, other_value, value)
            store = _merged(when, other_store, store)
        self.store = store
        return value

    # --- calls -----------------------------------------------------------------------------------

    def apply(self, function: SymValue, arguments: SymArguments) -> SymValue:
        """Call a value."""
        if isinstance(function, SymChoice):
            return self.cases(function, lambda each: self.apply(each, arguments))
        if isinstance(function, SymCallable):
            return function.call(arguments)
        if isinstance(function, SymConstant):
            return self._call_constant(self, function.thing, arguments)
        what = function.what if isinstance(function, SymOpaque) else "something that is no function"
        raise OutsideSubset(f"a call of {what}")

    def call(self, function: SymValue, *values: SymValue) -> SymValue:
        """Call a value with these positional arguments."""
        return self.apply(function, SymArguments(tuple(Single(TRUE, it) for it in values), {}))


def beyond(condition: Sym, entry: Sym) -> Sym:
    """``condition`` without the conjuncts of ``entry``. The two forms are equivalent where
    ``entry`` holds."""
    known = set(conjuncts(entry))
    return conjunction(each for each in conjuncts(condition) if each not in known)


def _unless_unset(value: SymValue) -> SymValue:
    if isinstance(value, SymOpaque) and value.is_unset:
        raise OutsideSubset(value.what)
    return value


def _merged(condition: Sym, one: CellValues, other: CellValues) -> CellValues:
    """The merged variables of two branches. A cell that only one branch has is kept as it is, since
    the other cannot refer to it."""
    if one is other:
        return one
    merged = dict(other)
    for cell, value in one.items():
        merged[cell] = merge(condition, value, other.get(cell, value))
    return merged
