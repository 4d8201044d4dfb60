"""Runs Python statements symbolically: assignments, ``if``, ``match``, loops, ``try`` and
``return``.

`run_body` interprets the body of a function for all inputs at once. An ``if`` runs both its
branches, and the interpreter's state merges their variables (`machine`). A loop is run once, for an
arbitrary element (`loops`). The table ``_STATEMENTS`` at the end has the function for each
supported kind of node; any other kind is refused.
"""

import ast
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from model_check.proof.interpreter import operators
from model_check.proof.interpreter.classes import has_plain_metaclass
from model_check.proof.interpreter.expressions import (
    YIELDED,
    assign,
    closure,
    condition,
    evaluate,
    short_circuit,
)
from model_check.proof.interpreter.loops import run_for, run_while, without_effects
from model_check.proof.interpreter.machine import BranchEnd, PathEnded, PendingExit, beyond
from model_check.proof.interpreter.objects import elements_of, formula, lazily
from model_check.proof.interpreter.patterns import matches
from model_check.proof.interpreter.scopes import NameScope
from model_check.proof.interpreter.sequences import described, fixed
from model_check.proof.interpreter.source import FunctionNode, facts_of
from model_check.proof.interpreter.terms import Sym
from model_check.proof.interpreter.values import (
    EMPTY,
    UNSET,
    OutsideSubset,
    PythonRaises,
    SymConstant,
    SymOpaque,
    SymSequence,
    SymValue,
    tuple_of,
)


def run_body(node: FunctionNode, scope: NameScope) -> SymValue:
    """Run the body of a function. That of a generator is run when its elements are asked for."""
    if isinstance(node, ast.Lambda):
        return evaluate(scope, node.body)
    if not facts_of(node).yields:
        _block(scope, node.body)
        return None
    machine = scope.machine
    scope.is_captured = True

    def collect() -> SymValue:
        own = NameScope(machine, scope.function, scope.parent)
        own.open(scope.cells, {name: machine.store[cell] for name, cell in scope.cells.items()})
        own.assign(YIELDED, EMPTY)
        machine.catching("return", partial(_block, own, node.body))
        return own.lookup(YIELDED)

    return lazily(machine, lambda: elements_of(machine, without_effects(machine, collect)))


def _block(scope: NameScope, nodes: Sequence[ast.stmt]) -> None:
    machine = scope.machine
    for node in nodes:
        scope.at(node)
        if type(node) not in _STATEMENTS:
            raise OutsideSubset(f"the statement {ast.unparse(node).splitlines()[0]}")
        if machine.statements is not None:
            machine.statements.append((machine.condition, machine.line))
        _STATEMENTS[type(node)](scope, node)


# --- simple statements ---------------------------------------------------------------------------


def _expression(scope: NameScope, node: ast.Expr) -> None:
    if isinstance(node.value, ast.Constant):
        return
    if not isinstance(node.value, ast.Yield | ast.YieldFrom):
        evaluate(scope, node.value)
        return
    value = None if node.value.value is None else evaluate(scope, node.value.value)
    is_one = isinstance(node.value, ast.Yield)
    more = tuple_of([value]) if is_one else elements_of(scope.machine, value)
    earlier = elements_of(scope.machine, scope.lookup(YIELDED))
    scope.assign(YIELDED, SymSequence(earlier.parts + more.parts))


def _assign(scope: NameScope, node: ast.Assign | ast.AnnAssign) -> None:
    if isinstance(node, ast.AnnAssign) and not isinstance(node.target, ast.Name):
        raise OutsideSubset(f"an annotation of {ast.unparse(node.target)}: leave it out")
    if node.value is not None:
        value = evaluate(scope, node.value)
        for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
            assign(scope, target, value)


def _augment(scope: NameScope, node: ast.AugAssign) -> None:
    if not isinstance(node.target, ast.Name):
        raise OutsideSubset(f"an assignment to {ast.unparse(node.target)}")
    old = scope.lookup(node.target.id)
    other = evaluate(scope, node.value)
    scope.assign(node.target.id, operators.in_place(scope.machine, type(node.op), old, other))


def _return(scope: NameScope, node: ast.Return) -> None:
    scope.machine.leave("return", None if node.value is None else evaluate(scope, node.value))


def _assert(scope: NameScope, node: ast.Assert) -> None:
    # With -O, Python skips the statement. So it must have no effect, and reach no handler.
    if (end := scope.machine.harmless(partial(condition, scope, node.test), "an assert")) is None:
        raise PathEnded
    holds = formula(end.value)
    if scope.machine.handlers:
        scope.machine.refuse_if(~holds, "an assert that fails within a try")
    else:
        scope.machine.throw_if(~holds, AssertionError)


def _raise(scope: NameScope, node: ast.Raise) -> None:
    if node.exc is None:
        raise OutsideSubset("raise without an exception")
    mark = len(scope.machine.limits)
    error = evaluate(scope, node.exc)
    if isinstance(error, SymConstant) and isinstance(error.thing, type):
        error = scope.machine.call(error)
    if node.cause is not None and evaluate(scope, node.cause) is not None:
        raise OutsideSubset("raise from anything but None")
    if not isinstance(error, SymOpaque) or error.error is None:
        raise OutsideSubset("raise of anything but an exception")
    # If its message fails, the same handler runs.
    later = scope.machine.limits[mark:]
    scope.machine.limits[mark:] = [each for each in later if not issubclass(error.error, each)]
    scope.at(node)
    raise PythonRaises(error.error)


def _define(scope: NameScope, node: ast.FunctionDef) -> None:
    if node.decorator_list:
        raise OutsideSubset("a decorator within a function")
    scope.assign(node.name, closure(scope, node, partial(run_body, node)))


# --- compound statements -------------------------------------------------------------------------


def _if(scope: NameScope, node: ast.If) -> None:
    then, otherwise = (partial(_block, scope, each) for each in (node.body, node.orelse))
    scope.machine.branch(node, condition(scope, node.test), then, otherwise)


def _match(scope: NameScope, node: ast.Match) -> None:
    subject = evaluate(scope, node.subject)

    def cases_from(number: int) -> None:
        for case in node.cases[number : number + 1]:
            scope.at(case.pattern)
            tests: list[Callable[[], Sym]] = [partial(matches, scope, case.pattern, subject)]
            tests += [partial(condition, scope, case.guard)] if case.guard else []
            then = partial(_block, scope, case.body)
            otherwise = partial(cases_from, number + 1)
            is_taken = short_circuit(scope, case.guard or case.pattern, tests)
            scope.machine.branch(case.pattern, is_taken, then, otherwise)

    cases_from(0)


def _for(scope: NameScope, node: ast.For) -> None:
    machine = scope.machine
    iterable = evaluate(scope, node.iter)
    mark = len(machine.reads)
    items = elements_of(machine, iterable)
    # Python computes the elements while the body runs. That is the same only if the body changes
    # nothing that they depend on.
    watched = {cell: machine.store[cell] for cell in machine.reads[mark:] if cell in machine.store}

    def check() -> None:
        if any(machine.store[cell] is not value for cell, value in watched.items()):
            scope.at(node)
            raise OutsideSubset("a loop that changes what it iterates over")

    def body(value: SymValue) -> None:
        check()
        machine.note_way(node)
        assign(scope, node.target, value)
        _block(scope, node.body)

    def whole() -> None:
        run_for(machine, items, body)
        check()
        _block(scope, node.orelse)

    scope.at(node)
    if any(isinstance(it, ast.Break) for each in node.orelse for it in ast.walk(each)):
        raise OutsideSubset("a break in the else of a loop")
    machine.catching("break", whole)


def _while(scope: NameScope, node: ast.While) -> None:
    machine = scope.machine
    if node.orelse:
        raise OutsideSubset("a while loop with an else")

    def body() -> SymValue:
        then = partial(_block, scope, node.body)
        leave = partial(machine.leave, "break")
        return machine.branch(node, condition(scope, node.test), then, leave)

    values = (machine.store[cell] for cell in scope.cells.values())
    # The local numbers: keys at which a mapping's value may show that the loop ends.
    points = [each for each in values if isinstance(each, Sym) and not each.is_bool]
    machine.catching("break", lambda: run_while(machine, body, points))


def _try(scope: NameScope, node: ast.Try) -> None:
    machine = scope.machine
    if node.finalbody:
        raise OutsideSubset("a try with a finally")
    entry = machine.condition
    mark = len(machine.exits)
    first = len(machine.limits)
    machine.handlers += 1
    end = machine.attempt(partial(_block, scope, node.body))
    machine.handlers -= 1
    # The body may fail at a limit of Python, such as its memory, and no formula says when.
    if limits := set(machine.limits[first:]):
        _refuse_handlers(scope, node, entry, limits)
    raised = machine.taken(mark, lambda each: each.kind == "raise")
    starts = [(each.when, each.store, partial(_handle, scope, node, each)) for each in raised]
    if end is not None:
        starts.append((end.when, end.store, partial(_block, scope, node.orelse)))
    arrivals = []
    # Each handler, and the ``else``, resumes with the path condition and variables at its start.
    for machine.condition, machine.store, run in starts:
        when = beyond(machine.condition, entry)
        if (arrival := machine.attempt(run)) is not None:
            arrivals.append(BranchEnd(when, None, arrival.store))
    machine.join(entry, mark, arrivals)


def _refuse_handlers(scope: NameScope, node: ast.Try, entry: Sym, limits: set[type]) -> None:
    """Refuse each handler that would catch one of the ``limits``."""

    def check(handler: ast.ExceptHandler) -> None:
        caught = (BaseException,) if handler.type is None else tuple(_caught(scope, handler.type))
        if names := sorted(each.__name__ for each in limits if issubclass(each, caught)):
            raise OutsideSubset(
                f"a handler for the {names[0]} of a huge number or range: catch a class of your own"
            )

    for handler in node.handlers:
        scope.machine.condition = entry
        scope.machine.attempt(partial(check, handler))


def _handle(scope: NameScope, node: ast.Try, raised: PendingExit) -> None:
    assert isinstance(raised.value, SymOpaque)
    assert raised.value.error is not None
    for handler in node.handlers:
        caught = {BaseException} if handler.type is None else _caught(scope, handler.type)
        if not caught.isdisjoint(raised.value.error.__mro__):
            if handler.name:  # Python unsets it afterwards; here it may not be read at all
                scope.assign(handler.name, UNSET)
            scope.at(handler.body[0])
            scope.machine.note_way(handler)
            return _block(scope, handler.body)
    scope.machine.line = raised.line
    raise PythonRaises(raised.value.error)


def _caught(scope: NameScope, node: ast.expr) -> set[type]:
    """The exception classes that an ``except`` clause names. Unlike ``isinstance``, it accepts no
    union, and ignores virtual base classes."""
    value = evaluate(scope, node)
    several = fixed(value.parts) if isinstance(value, SymSequence) and value.kind is tuple else None
    kinds: list[Any] = [
        getattr(it, "thing", None) for it in ([value] if several is None else several)
    ]
    if not all(has_plain_metaclass(it) and issubclass(it, BaseException) for it in kinds):
        raise OutsideSubset(f"except with {described(value)}, in place of classes of exceptions")
    return set(kinds)


_STATEMENTS: dict[type, Callable[[NameScope, Any], None]] = {
    ast.Expr: _expression,
    ast.Assign: _assign,
    ast.AnnAssign: _assign,
    ast.AugAssign: _augment,
    ast.Return: _return,
    ast.Assert: _assert,
    ast.Raise: _raise,
    ast.Pass: lambda scope, node: None,
    ast.Break: lambda scope, node: scope.machine.leave("break"),
    ast.Continue: lambda scope, node: scope.machine.leave("continue"),
    ast.FunctionDef: _define,
    ast.If: _if,
    ast.Match: _match,
    ast.For: _for,
    ast.While: _while,
    ast.Try: _try,
}
