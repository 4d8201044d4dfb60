"""Lists the statements of a Python Raft, and small changes of each, as in mutation testing.

A `Statement` is a simple statement, or the header of a compound one. Its `Statement.disabled` form
does nothing, or takes the other branch. Its `Statement.variants` each undo a usual mistake: a wrong
operator or bound, a needless operand or call, or a number that limits a value.
"""

import ast
import builtins
from collections.abc import Iterator, Mapping
from copy import copy
from dataclasses import dataclass
from typing import Any, NamedTuple

from model_check.building.source_code import python_functions
from model_check.conform.after_proof.constants import LEAST_NUMBER, name_of, value_of
from model_check.findings.location import CodePlace

HUGE = 1 << 60
"""A number that limits nothing. It is too large for a list of that length to be tried."""
_SIMPLE = ast.Assign, ast.AugAssign, ast.AnnAssign, ast.Delete, ast.Return, ast.Expr
_TESTS = ast.Compare, ast.BoolOp
_COMPUTES = *_TESTS, ast.BinOp, ast.IfExp, ast.Slice, ast.Call, ast.JoinedStr, ast.comprehension
_ORDERS = ast.Eq, ast.NotEq, ast.Lt, ast.LtE, ast.Gt, ast.GtE
_OTHER_OPERATORS: Mapping[type, tuple[type, ...]] = {
    **{order: tuple(other for other in _ORDERS if other is not order) for order in _ORDERS},
    ast.Is: (ast.Eq,),
    ast.IsNot: (ast.NotEq,),
    ast.And: (ast.Or,),
    ast.Or: (ast.And,),
    ast.Add: (ast.Sub,),
    ast.Sub: (ast.Add,),
}
_FIELDS = ast.Attribute, ast.Subscript
_CONTAINER_METHODS = {*dir(list), *dir(set), *dir(dict)}
_OTHER_FUNCTIONS = {"min": "max", "max": "min", "any": "all", "all": "any"}


class Change(NamedTuple):
    """The replacement of a part of a statement, wherever the statement has that part."""

    old: ast.stmt | ast.expr
    new: ast.AST
    lifts_limit: bool = False
    """Whether it takes away a large number, which may have mattered long before a violation."""

    @property
    def is_removal(self) -> bool:
        """Whether a whole statement goes, which undoes its effect whether or not it is at fault."""
        return isinstance(self.new, ast.Pass)

    def __str__(self) -> str:
        if isinstance(self.new, ast.Constant) and self.new.value == HUGE:
            return f"without the limit `{ast.unparse(self.old)}`"
        if self.is_removal:
            return "without this statement"
        return f"with `{ast.unparse(self.new)}`"


@dataclass(frozen=True, eq=False)
class Statement:
    """The ``node`` at ``place`` in ``function``: a simple statement, a condition, or the items of a
    loop."""

    place: CodePlace
    function: ast.FunctionDef | ast.AsyncFunctionDef
    node: ast.stmt | ast.expr
    is_condition: bool = False
    guarded: tuple[ast.stmt, ...] = ()
    """For a condition: the statements that depend on it."""

    @property
    def lines(self) -> range:
        """The numbers of its lines."""
        return range(self.node.lineno, (self.node.end_lineno or 0) + 1)

    @property
    def first_line_of_function(self) -> int:
        """The line at which Python's code of the function begins."""
        return min(node.lineno for node in (self.function, *self.function.decorator_list))

    @property
    def stores(self) -> bool:
        """Whether it assigns to or deletes an attribute or an item, or changes a container."""
        match self.node:
            case ast.Expr(ast.Call(ast.Attribute(ast.Attribute() | ast.Subscript(), method))):
                return method in _CONTAINER_METHODS
            case _:
                fields = (it for it in ast.walk(self.node) if isinstance(it, _FIELDS))
                return not all(isinstance(field.ctx, ast.Load) for field in fields)

    def source_with(self, change: Change) -> str:
        """Return the source of the function after ``change``."""
        old = ast.dump(change.old)
        alike = {id(part) for part in ast.walk(self.node) if ast.dump(part) == old}
        return ast.unparse(_replaced(self.function, alike, change.new))

    def disabled(self) -> Change | None:
        """Return the change by which the statement has no effect, or the opposite one."""
        match self.node:
            case ast.expr():
                negation = Change(self.node, ast.UnaryOp(ast.Not(), self.node))
                return negation if self.is_condition else None
            case ast.Return(value=value) | ast.Assign(value=value) if isinstance(value, _TESTS):
                return Change(value, ast.UnaryOp(ast.Not(), value))
            case _:
                return Change(self.node, ast.Pass())

    def feeds(self, other: Statement) -> bool:
        """Return whether this statement computes a variable that the later ``other`` reads."""
        if not any(isinstance(part, _COMPUTES) for part in ast.walk(self.node)):
            return False
        is_earlier = self.function is other.function and self.place.line < other.place.line
        return is_earlier and bool(_names(self.node, ast.Store) & _names(other.node, ast.Load))

    def decides(self, other: Statement) -> bool:
        """Return whether the condition ``other`` only tests what this statement returns."""
        test = other.node.operand if isinstance(other.node, ast.UnaryOp) else other.node
        is_called = isinstance(test, ast.Call) and name_of(test.func) == self.function.name
        return other.is_condition and is_called and isinstance(self.node, ast.Return)

    def variants(self, named: Mapping[str, int | str]) -> Iterator[Change]:
        """Yield the changes that might correct the statement, given the ``named`` constants."""
        changes = [*_variants_in(self.node, named)]
        match self.node:
            case ast.Expr(ast.Call(ast.Attribute(owner, "setdefault"), [key, value])):
                assignment = ast.Assign([ast.Subscript(owner, key)], value, lineno=0)
                changes.insert(0, Change(self.node, assignment))
            case ast.stmt():
                changes.append(Change(self.node, ast.Pass()))
            case _ if self.is_condition:
                changes += (Change(self.node, ast.Constant(value)) for value in (True, False))
            case _:
                pass
        yield from {(ast.dump(it.old), ast.dump(it.new)): it for it in changes}.values()


def statements_in(sources: Mapping[str, str]) -> Iterator[Statement]:
    """Yield the statements in the functions of these files."""
    for file, source in sources.items():
        for function, tree in python_functions(file, source):
            for parent in ast.walk(tree):
                if node := _own_part(parent):
                    place = CodePlace(name=function.name, file=file, line=node.lineno)
                    is_condition = isinstance(parent, ast.If | ast.While | ast.match_case)
                    guarded = tuple(getattr(parent, "body", ())) if is_condition else ()
                    yield Statement(place, tree, node, is_condition, guarded)


def _own_part(node: ast.AST) -> ast.stmt | ast.expr | None:
    match node:
        case ast.If(test=part) | ast.While(test=part) | ast.For(iter=part):
            return part
        case ast.match_case(guard=guard):
            return guard
        case ast.Expr(value=ast.Constant()):  # a docstring
            return None
        case _:
            return node if isinstance(node, _SIMPLE) else None


def _names(node: ast.AST, use: type[ast.expr_context]) -> set[str]:
    return {it.id for it in ast.walk(node) if isinstance(it, ast.Name) and isinstance(it.ctx, use)}


def _replaced(node: Any, ids: set[int], new: ast.AST) -> Any:
    """Return a copy of ``node`` that has ``new`` in place of the nodes with these ``ids``."""
    if isinstance(node, list):
        return [_replaced(each, ids, new) for each in node]
    if id(node) in ids:
        return new
    if not isinstance(node, ast.AST):
        return node
    return _with(node, **{name: _replaced(it, ids, new) for name, it in ast.iter_fields(node)})


def _with(node: ast.AST, **fields: object) -> ast.AST:
    other = copy(node)
    vars(other).update(fields)
    return other


def _variants_in(node: ast.AST, named: Mapping[str, int | str]) -> Iterator[Change]:
    is_read = isinstance(getattr(node, "ctx", ast.Load()), ast.Load)
    value = value_of(node, named) if isinstance(node, ast.expr) and is_read else None
    if isinstance(node, ast.expr) and type(value) is int:
        yield from (Change(node, ast.Constant(value + offset)) for offset in (1, -1))
        if value >= LEAST_NUMBER:
            yield Change(node, ast.Constant(HUGE), lifts_limit=True)
        return
    children = [*ast.iter_child_nodes(node)]
    numbers = (value_of(it, named) for it in children if isinstance(it, ast.expr))
    has_limit = any(isinstance(it, int) and it >= LEAST_NUMBER for it in numbers)
    if isinstance(node, ast.expr):
        lifts_limit = has_limit or isinstance(node, ast.JoinedStr)
        yield from (Change(node, new, lifts_limit) for new in _alternatives(node))
    for child in children:
        yield from _variants_in(child, named)


def _alternatives(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the expressions that may have been meant by ``node``, but not by its parts."""
    match node:
        case ast.Compare():
            yield from _other_comparisons(node)
        case ast.BoolOp(op=junction, values=values):
            yield _with(node, op=_OTHER_OPERATORS[type(junction)][0]())
            for position in range(len(values)):
                yield _with(node, values=[*values[:position], *values[position + 1 :]])
        case ast.BinOp(left=left, op=arithmetic, right=right):
            yield from (it for it in (left, right) if not isinstance(it, ast.Constant))
            yield from (_with(node, op=it()) for it in _OTHER_OPERATORS.get(type(arithmetic), ()))
        case ast.IfExp(body=body, orelse=orelse):
            yield from (body, orelse)
        case ast.UnaryOp(operand=operand):
            yield operand
        case ast.JoinedStr(values=parts):
            yield from (part.value for part in parts if isinstance(part, ast.FormattedValue))
        case ast.Subscript(slice=ast.Slice() as bounds):
            yield from _other_slices(node, bounds)
        case ast.Call():
            yield from _other_calls(node)
        case _:
            pass


def _other_comparisons(comparison: ast.Compare) -> Iterator[ast.AST]:
    operators = comparison.ops
    for position, operator in enumerate(operators):
        for other in _OTHER_OPERATORS.get(type(operator), ()):
            changed = [*operators[:position], other(), *operators[position + 1 :]]
            yield _with(comparison, ops=changed)
    # All sides may be converted in the same wrong way, as in str(a) < str(b).
    sides = [comparison.left, *comparison.comparators]
    arguments = [it.args[0] for it in sides if isinstance(it, ast.Call) and it.args]
    if len(arguments) == len(sides):
        yield _with(comparison, left=arguments[0], comparators=arguments[1:])


def _other_slices(subscript: ast.Subscript, bounds: ast.Slice) -> Iterator[ast.AST]:
    for name, bound in (("lower", bounds.lower), ("upper", bounds.upper)):
        for new in (None, *_neighbours(bound)) if bound else ():
            yield _with(subscript, slice=_with(bounds, **{name: new}))


def _other_calls(call: ast.Call) -> Iterator[ast.AST]:
    for keyword in call.keywords:
        yield _with(call, keywords=[it for it in call.keywords if it is not keyword])
    if isinstance(call.func, ast.Attribute) and hasattr(str, call.func.attr):
        yield call.func.value
    if isinstance(call.func, ast.Name) and hasattr(builtins, call.func.id):
        yield from _neighbours(call) if call.func.id == "len" else call.args
        if other := _OTHER_FUNCTIONS.get(call.func.id):
            yield _with(call, func=ast.Name(other))


def _neighbours(number: ast.expr) -> Iterator[ast.expr]:
    return (ast.BinOp(number, operator, ast.Constant(1)) for operator in (ast.Add(), ast.Sub()))
