"""Rewrites the statements for the second body of a function; see `rewriting`."""

import ast
import copy
from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import count
from typing import Any

from model_check.proof.symbolic.expressions import (
    ExpressionRewriter,
    depth_of,
    hook,
    hook_value,
    lambda_of,
    load,
    mapped,
    store,
    unsupported,
)
from model_check.proof.symbolic.iteration import PRODUCER
from model_check.proof.symbolic.variables import (
    assigned,
    captured,
    has_mangled_twins,
    in_scope,
    parameters_of,
    read,
    read_first,
    read_in_iteration,
)

Function = ast.FunctionDef | ast.AsyncFunctionDef
_YIELDS = (ast.Yield, ast.YieldFrom)
_EMIT = "__emit__"
_SIGNAL = "__signal__"
_IN_PLACE = {
    "Add": "iadd",
    "Sub": "isub",
    "Mult": "imul",
    "Div": "itruediv",
    "FloorDiv": "ifloordiv",
    "Mod": "imod",
    "Pow": "ipow",
    "BitAnd": "iand",
    "BitOr": "ior",
    "BitXor": "ixor",
    "LShift": "ilshift",
    "RShift": "irshift",
    "MatMult": "imatmul",
}


@dataclass(frozen=True, slots=True)
class _Context:
    """The surroundings of a statement."""

    later: frozenset[str]
    """The variables that may be read after it."""
    is_in_body: bool = False
    """Whether it is in the function for a loop's body, from which a ``return`` is passed on."""
    is_in_native_loop: bool = False


class FunctionRewriter:
    """Writes the second body of one function."""

    def __init__(
        self, file: str, double: Callable[[Any], Any], node: Function, declarations: list[Any]
    ) -> None:
        """``double`` gives an inner function both bodies."""
        self._file = file
        self._double = double
        self._node = node
        self._expression = ExpressionRewriter(double, node)
        self._globals = {
            it for each in declarations if type(each) is ast.Global for it in each.names
        }
        self._nonlocals = {it for each in declarations for it in each.names} - self._globals
        self._numbers = count()
        self._emits = _can_emit(node)

    def body(self) -> list[ast.stmt]:
        """The statements of the second body."""
        node = self._node
        if found := _obstacle(node):
            return [_located(ast.Expr(unsupported(*found)), node.body[0])]
        context = _Context(frozenset(captured(node.body) | self._nonlocals))
        body = self._block(node.body, context)
        head: list[ast.stmt] = []
        if guard := _guard_of_a_yield(node):
            head.append(_located(ast.Expr(hook("require_context_manager")), guard.body[0]))
        if rest := node.args.vararg:  # `call_with_items` may have put rows into it
            head.append(ast.Assign([store(rest.arg)], hook("new_tuple", load(rest.arg))))
        if not self._emits:
            return [*head, *body]
        parameters = parameters_of(node.args)
        producer = self._function(PRODUCER, [_EMIT], node.body, parameters | self._nonlocals, body)
        return [*head, producer, ast.Expr(ast.Yield(hook("Producer", load(PRODUCER))))]

    def _function(
        self,
        name: str,
        parameters: list[str],
        source: list[Any],
        outer: set[str] | frozenset[str],
        body: list[ast.stmt],
    ) -> ast.stmt:
        """A function for the nodes of ``source``. It shares the ``outer`` variables."""
        names = assigned(source)
        head: list[ast.stmt] = []
        if names & self._globals:
            head.append(ast.Global(sorted(names & self._globals)))
        if shared := sorted(names & outer - self._globals):
            head.append(ast.Nonlocal(shared))
        # An annotation makes a variable local, even if only an inner loop assigns it.
        own = sorted(names - outer - self._globals)
        head += [ast.AnnAssign(store(each), ast.Constant(None), None, 1) for each in own]
        arguments = ast.arguments(
            [], [ast.arg(each) for each in parameters], None, [], [], None, []
        )
        function = ast.parse("def f(): pass").body[0]
        assert isinstance(function, ast.FunctionDef)
        function.name, function.args, function.body = name, arguments, [*head, *body]
        return ast.copy_location(function, source[0])

    def _block(self, block: list[ast.stmt], context: _Context) -> list[ast.stmt]:
        result: list[ast.stmt] = []
        for place, statement in enumerate(block):
            later = context.later
            if any(isinstance(each, ast.For | ast.While) for each in in_scope([statement])):
                later |= read_first(block[place + 1 :], set())
            rewrite: Callable[..., list[ast.stmt]]
            rewrite = getattr(self, f"_{type(statement).__name__.lower()}", self._simple)
            new = [*self._preamble(statement), *rewrite(statement, replace(context, later=later))]
            result += [_located(each, statement) for each in new]
        return result

    def _preamble(self, statement: ast.stmt) -> list[ast.stmt]:
        """Note the line, and check the outer variables that the statement itself assigns."""
        if isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant):
            return []
        place: Any = self._file, statement.lineno
        calls = [hook("at", ast.Constant(place))]
        if self._globals or self._nonlocals:
            parts = [it for it in ast.iter_child_nodes(statement) if not isinstance(it, ast.stmt)]
            names = assigned(parts) | {getattr(statement, "name", "")}
            if names & self._globals:
                calls.append(hook("writable", ast.Call(hook_value("module_names"), [], [])))
            readers = [lambda_of([], load(name)) for name in sorted(names & self._nonlocals)]
            calls += [hook("change_variable", each) for each in readers]
        return [ast.Expr(each) for each in calls]

    # --- one method for each kind of statement, by its name ---------------------------------------

    def _simple(self, node: ast.stmt, _: _Context) -> list[ast.stmt]:
        return [mapped(node, self._expression.visit)]

    def _functiondef(self, node: Function, _: _Context) -> list[ast.stmt]:
        own = copy.copy(self._double(node))
        own.args = mapped(node.args, self._expression.visit)
        own.decorator_list = [
            hook("callee", self._expression.visit(it)) for it in node.decorator_list
        ]
        return [own]

    _asyncfunctiondef = _functiondef

    def _classdef(self, *_: object) -> list[ast.stmt]:
        return [ast.Expr(unsupported("a class within a function", "Define it in the module."))]

    def _trystar(self, *_: object) -> list[ast.stmt]:
        return [ast.Expr(unsupported("`except*`", "Use `except`."))]

    def _typealias(self, *_: object) -> list[ast.stmt]:
        return [ast.Expr(unsupported("`type` within a function", "Define it in the module."))]

    def _global(self, *_: object) -> list[ast.stmt]:
        return []

    _nonlocal = _global

    def _import(self, node: ast.stmt, _: _Context) -> list[ast.stmt]:
        return [_within(hook("importing"), [node])]

    _importfrom = _import

    def _assign(self, node: ast.Assign, _: _Context) -> list[ast.stmt]:
        return [self._assignment(node.targets, self._expression.visit(node.value))]

    def _assignment(self, targets: list[ast.expr], value: ast.expr) -> ast.stmt:
        if len(targets) == 1:
            target, value = self._expression.assignment(targets[0], value)
            return ast.Assign([target], value)
        if depth := max(map(depth_of, targets)):
            value = hook("ordered_within", value, ast.Constant(depth))
        return ast.Assign([self._expression.visit(each) for each in targets], value)

    def _annassign(self, node: ast.AnnAssign, _: _Context) -> list[ast.stmt]:
        if node.value:
            return [self._assignment([node.target], self._expression.visit(node.value))]
        parts = (it for it in ast.iter_child_nodes(node.target) if isinstance(it, ast.expr))
        return [ast.Expr(self._expression.visit(each)) for each in parts]

    def _augassign(self, node: ast.AugAssign, _: _Context) -> list[ast.stmt]:
        """The object and the key of the target are evaluated once, into variables."""
        target = copy.copy(node.target)
        steps = []
        for part in () if isinstance(target, ast.Name) else ("value", "slice"):
            if hasattr(target, part):
                value = self._expression.visit(getattr(target, part))
                steps.append(self._assignment([store(f"__{part}__")], value))
                setattr(target, part, load(f"__{part}__"))
        old = copy.copy(target)
        old.ctx = ast.Load()
        name = ast.Constant(_IN_PLACE[type(node.op).__name__])
        new = hook(
            "in_place", name, self._expression.visit(old), self._expression.visit(node.value)
        )
        return [*steps, self._assignment([target], new)]

    def _expr(self, node: ast.Expr, context: _Context) -> list[ast.stmt]:
        value = node.value
        if not (self._emits and isinstance(value, _YIELDS)):
            return self._simple(node, context)
        operand = self._expression.visit(value.value or ast.Constant(None))
        if isinstance(value, ast.Yield):
            call: ast.expr = ast.Call(load(_EMIT), [operand], [])
        else:
            call = hook("each", operand, load(_EMIT))
        stop = ast.If(_signal_is_not(ast.Constant(None)), [_returning(load(_SIGNAL), context)], [])
        return [ast.Assign([store(_SIGNAL)], call), stop]

    def _return(self, node: ast.Return, context: _Context) -> list[ast.stmt]:
        return [_returning(self._expression.visit(node.value or ast.Constant(None)), context)]

    def _raise(self, node: ast.Raise, _: _Context) -> list[ast.stmt]:
        error = node.exc and hook("raised", self._expression.visit(node.exc))
        return [ast.Raise(error, node.cause and self._expression.visit(node.cause))]

    def _break(self, node: ast.Break, context: _Context) -> list[ast.stmt]:
        return [node if context.is_in_native_loop else ast.Return(hook_value("BREAK"))]

    def _continue(self, node: ast.Continue, context: _Context) -> list[ast.stmt]:
        return [node if context.is_in_native_loop else ast.Return(None)]

    def _if(self, node: ast.If, context: _Context) -> list[ast.stmt]:
        branches = (
            self._block(node.body, context) or [ast.Pass()],
            self._block(node.orelse, context),
        )
        return [ast.If(self._expression.visit(node.test), *branches)]

    def _match(self, node: ast.Match, context: _Context) -> list[ast.stmt]:
        cases: list[ast.match_case] = []
        for case in node.cases:
            cases += self._expression.check_of(case.pattern)
            pattern = self._expression.pattern(case.pattern)
            guard = case.guard and self._expression.visit(case.guard)
            body = self._block(case.body, context) or [ast.Pass()]
            cases.append(ast.match_case(pattern, guard, body))
        return [ast.Match(self._expression.visit(node.subject), cases)]

    def _try(self, node: ast.Try, context: _Context) -> list[ast.stmt]:
        context = replace(context, later=context.later | read(node))
        body = self._block(node.body, context) or [ast.Pass()]
        handlers = []
        for each in node.handlers:
            kinds = hook("caught", *([self._expression.visit(each.type)] if each.type else []))
            handler = ast.ExceptHandler(
                kinds, each.name, [ast.Pass(), *self._block(each.body, context)]
            )
            handlers.append(ast.copy_location(handler, each))
        ending = [ast.Pass(), *self._block(node.finalbody, context)]
        body = [_within(hook("Handling"), body)] if handlers else body
        return [ast.Try(body, handlers, self._block(node.orelse, context), ending)]

    def _with(self, node: ast.With, context: _Context) -> list[ast.stmt]:
        body = self._block(node.body, context) or [ast.Pass()]
        for each in reversed(node.items):
            if each.optional_vars:
                binding = self._assignment([each.optional_vars], load("__entered__"))
                body.insert(0, ast.copy_location(binding, each.optional_vars))
            manager = hook("context", self._expression.visit(each.context_expr))
            ast.copy_location(manager, each.context_expr)
            entry = ast.withitem(ast.NamedExpr(store("__manager__"), manager), store("__entered__"))
            body = [ast.With([entry], [_within(hook("handling_by", load("__manager__")), body)])]
        return body

    def _for(self, node: ast.For | ast.While, context: _Context) -> list[ast.stmt]:
        live = context.later | read_in_iteration(node) | read_first(node.orelse, set())
        if isinstance(node, ast.For):  # a generator there runs between the iterations
            live |= read(node.iter)
        if not self._emits and any(isinstance(each, _YIELDS) for each in in_scope([node])):
            return self._native_loop(node, replace(context, later=live))
        name = f"__body{next(self._numbers)}__"
        body = [ast.Pass(), *self._block(node.body, _Context(live, is_in_body=True))]
        if isinstance(node, ast.For):
            body.insert(0, self._assignment([node.target], load("__element__")))
            functions = [
                self._function(name, ["__element__"], [node.target, *node.body], live, body)
            ]
            call = hook("each", self._expression.visit(node.iter), load(name))
        else:
            functions = [self._function(name, [], node.body, live, body)]
            test: ast.expr = ast.Constant(None)
            if not (isinstance(node.test, ast.Constant) and node.test.value):
                # As a value, ``a and b`` would have its truth tested twice.
                truth = self._expression.visit(node.test), ast.Constant(True), ast.Constant(False)
                returning = ast.Return(ast.IfExp(*truth))
                outer = live | assigned([node.test])
                functions.append(self._function(f"_{name}", [], [node.test], outer, [returning]))
                test = load(f"_{name}")
            call = hook("repeat", test, load(name))
        value = ast.Subscript(load(_SIGNAL), ast.Constant(0), ast.Load())
        returns = ast.If(_signal_is_not(hook_value("BREAK")), [_returning(value, context)], [])
        ending = ast.If(
            _signal_is_not(ast.Constant(None)), [returns], self._block(node.orelse, context)
        )
        return [*functions, ast.Assign([store(_SIGNAL)], call), ending]

    _while = _for

    def _native_loop(self, node: ast.For | ast.While, context: _Context) -> list[ast.stmt]:
        """A loop that stays one, since a real generator yields in it."""
        loop = copy.copy(node)
        loop.body = [ast.Pass(), *self._block(node.body, replace(context, is_in_native_loop=True))]
        loop.orelse = self._block(node.orelse, context)
        if isinstance(loop, ast.For):
            loop.body.insert(0, self._assignment([loop.target], load("__element__")))
            loop.target = store("__element__")
            loop.iter = hook("native", self._expression.visit(loop.iter))
        else:
            loop.test = self._expression.visit(loop.test)
        return [loop]


def _obstacle(node: Function) -> tuple[str, str] | None:
    """The reason to refuse a whole function, and the remedy; None if there is none."""
    if isinstance(node, ast.AsyncFunctionDef):
        remedy = "Let the adapter call plain functions. `conform` checks a Raft on asyncio."
        return "a coroutine", remedy
    if node.name == "__del__":
        return "a finalizer", "Call a method at the right time."
    if has_mangled_twins(node):
        return "a private variable that also appears with its class's name", "Write it in one way."
    return None


def _can_emit(node: Function) -> bool:
    """Whether a function is a generator that may as well call the body of the loop over it. It must
    not receive values, return one, or run code when it is closed."""
    nodes = list(in_scope(node.body))
    yields = [each for each in nodes if isinstance(each, _YIELDS)]
    statements = {each.value for each in nodes if isinstance(each, ast.Expr)}
    return (
        bool(yields)
        and statements.issuperset(yields)
        and not any(isinstance(each, ast.Return) and each.value for each in nodes)
        and not _guard_of_a_yield(node)
        and not any("contextmanager" in ast.unparse(each) for each in node.decorator_list)
    )


def _guard_of_a_yield(node: Function) -> ast.Try | ast.With | None:
    guards = (each for each in in_scope(node.body) if isinstance(each, ast.Try | ast.With))
    return next((it for it in guards if {*map(type, in_scope([it]))} & {*_YIELDS}), None)


def _located(new: ast.stmt, source: ast.stmt) -> ast.stmt:
    """A new statement, at the lines of the one that it replaces."""
    ast.copy_location(new, source)
    # Python places a call at the last line of its statement, but a refusal means the first.
    if isinstance(source, ast.For | ast.While | ast.ClassDef):
        new.end_lineno, new.end_col_offset = new.lineno, new.col_offset
    return new


def _returning(value: ast.expr, context: _Context) -> ast.stmt:
    return ast.Return(ast.Tuple([value], ast.Load()) if context.is_in_body else value)


def _signal_is_not(value: ast.expr) -> ast.expr:
    return ast.Compare(load(_SIGNAL), [ast.IsNot()], [value])


def _within(manager: ast.expr, body: list[ast.stmt]) -> ast.stmt:
    return ast.With([ast.withitem(manager)], body)
