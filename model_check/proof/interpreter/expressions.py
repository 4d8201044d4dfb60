"""Evaluates Python expressions symbolically, and binds the targets of assignments.

`evaluate` takes a node of the syntax tree and the `NameScope` with its variables, and returns one
symbolic value for all inputs. For example, ``a if c else b`` evaluates both sides, and merges them
into "if c then a else b" (`machine`). `statements` calls it. The table ``_EXPRESSIONS`` at the end
has the function for each supported kind of node; any other kind is refused.
"""

import ast
from collections.abc import Callable, Sequence
from functools import partial
from inspect import getattr_static
from types import FunctionType
from typing import Any

from model_check.proof.interpreter import operators, sequences
from model_check.proof.interpreter.comparison import equal, identical, is_below
from model_check.proof.interpreter.generated import is_generated
from model_check.proof.interpreter.library import formatted
from model_check.proof.interpreter.loops import flat_map
from model_check.proof.interpreter.machine import Placed
from model_check.proof.interpreter.objects import (
    answer_of,
    elements_of,
    formula,
    lazily,
    started,
    table_of,
    truth,
)
from model_check.proof.interpreter.scopes import NameScope, bind
from model_check.proof.interpreter.sequences import NO_KEYS, as_number, described
from model_check.proof.interpreter.source import FunctionNode, facts_of
from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, term_of
from model_check.proof.interpreter.values import (
    EMPTY,
    TEXT,
    OutsideSubset,
    SequencePart,
    Single,
    SymArguments,
    SymCallable,
    SymKeywords,
    SymObject,
    SymSequence,
    SymValue,
    lifted,
    tuple_of,
)

YIELDED = "<yielded>"
"""The variable in which a generator function collects its elements."""

_OPPOSITES: dict[type, type] = {ast.NotEq: ast.Eq, ast.IsNot: ast.Is, ast.NotIn: ast.In}
_COMPARISONS: dict[type, str] = {
    ast.Eq: "__eq__",
    ast.NotEq: "__ne__",
    ast.Lt: "__lt__",
    ast.LtE: "__le__",
    ast.Gt: "__gt__",
    ast.GtE: "__ge__",
}


def evaluate(scope: NameScope, node: ast.expr) -> SymValue:
    """The value of an expression."""
    if type(node) not in _EXPRESSIONS:
        scope.at(node)
        raise OutsideSubset(f"the expression {ast.unparse(node)}")
    return _EXPRESSIONS[type(node)](scope, node)


def condition(scope: NameScope, node: ast.expr) -> Sym:
    """The truth of an expression."""
    if not isinstance(node, ast.BoolOp):
        return truth(scope.machine, evaluate(scope, node))
    tests = [partial(condition, scope, each) for each in node.values]
    return short_circuit(scope, node, tests, until=TRUE if isinstance(node.op, ast.Or) else FALSE)


def short_circuit(
    scope: NameScope, node: Placed, tests: Sequence[Callable[[], Sym]], until: Sym = FALSE
) -> Sym:
    """The conjunction of the tests of a node, each run only if all before it hold; the disjunction
    if ``until`` is `TRUE`."""
    if len(tests) < 2:
        return tests[0]() if tests else ~until
    first = tests[0]()
    rest = partial(short_circuit, scope, node, tests[1:], until)
    goes_on = first if until is FALSE else ~first
    return formula(scope.machine.branch(node, goes_on, rest, lambda: until, -len(tests)))


def assign(scope: NameScope, target: ast.expr, value: SymValue) -> None:
    """Bind the target of an assignment or a loop."""
    machine = scope.machine
    if isinstance(target, ast.Name):
        scope.assign(target.id, value)
    elif isinstance(target, ast.Subscript):
        owner = evaluate(scope, target.value)
        index = evaluate(scope, target.slice)
        operators.set_item(machine, owner, index, value)
    elif isinstance(target, ast.Tuple | ast.List):
        items = elements_of(machine, value)
        fits, parts = unpacked(scope, items, [isinstance(it, ast.Starred) for it in target.elts])
        machine.throw_if(~fits, ValueError)
        for each, part in zip(target.elts, parts, strict=True):
            assign(scope, each.value if isinstance(each, ast.Starred) else each, part())
    else:
        raise OutsideSubset(f"an assignment to {ast.unparse(target)}")


def unpacked(
    scope: NameScope, items: SymSequence, stars: Sequence[bool]
) -> tuple[Sym, list[Callable[[], SymValue]]]:
    """Unpack ``items`` as in ``a, *b = items``; ``stars`` marks the starred target. Return the
    condition that the length fits, and for each target a function that computes its value."""
    size = sequences.length(items)
    count = len(stars)
    star = stars.index(True) if any(stars) else count

    def part(number: int) -> SymValue:
        from_end = size + (number - count)
        if number != star:
            return sequences.at(items, term_of(number) if number < star else from_end)
        middle = sequences.sliced(items, term_of(star), from_end + 1)
        return scope.machine.allocate(SymSequence(middle.parts, list))

    fits = size >= count - 1 if any(stars) else size.equals(count)
    return fits, [partial(part, number) for number in range(count)]


def closure(
    scope: NameScope, node: FunctionNode, run: Callable[[NameScope], SymValue]
) -> SymCallable:
    """A function that is defined within ``scope``. ``run`` is given the scope of a call."""
    declared = node.args
    names = facts_of(node).names
    defaults = [evaluate(scope, each) for each in declared.defaults]
    pairs = zip(declared.kwonlyargs, declared.kw_defaults, strict=True)
    keyword_defaults = {name.arg: evaluate(scope, each) for name, each in pairs if each}
    # The function may use the variables of ``scope`` after that has returned.
    scope.is_captured = True

    def call(arguments: SymArguments) -> SymValue:
        values = bind(declared, defaults, keyword_defaults, arguments)
        return called(scope.inner({*names, YIELDED}, values), node, run)

    return SymCallable(call)


def called(scope: NameScope, node: FunctionNode, run: Callable[[NameScope], SymValue]) -> SymValue:
    """The result of a function's body, whose variables are those of ``scope``."""
    machine = scope.machine
    line = scope.machine.line
    if machine.stack.count(node) > 1:
        raise OutsideSubset("recursion")
    machine.stack.append(node)
    try:
        result = machine.catching("return", partial(run, scope))
    finally:
        machine.stack.pop()
    machine.line = line
    scope.close()
    return result


# --- operators -----------------------------------------------------------------------------------


def _name(scope: NameScope, node: ast.Name) -> SymValue:
    scope.at(node)
    return scope.lookup(node.id)


def _named(scope: NameScope, node: ast.NamedExpr) -> SymValue:
    value = evaluate(scope, node.value)
    scope.assign(node.target.id, value)
    return value


def _unary(scope: NameScope, node: ast.UnaryOp) -> SymValue:
    if isinstance(node.op, ast.Not):
        return ~condition(scope, node.operand)
    number = as_number(scope.machine.cases(evaluate(scope, node.operand), as_number))
    return {ast.USub: -number, ast.UAdd: number, ast.Invert: -number - 1}[type(node.op)]


def _binary(scope: NameScope, node: ast.BinOp) -> SymValue:
    one, other = evaluate(scope, node.left), evaluate(scope, node.right)
    return operators.binary(scope.machine, type(node.op), one, other)


def _either(scope: NameScope, node: ast.BoolOp, start: int = 0) -> SymValue:
    """The value of ``a or b`` or ``a and b``, from the operand at ``start`` on."""
    value = evaluate(scope, node.values[start])
    if start == len(node.values) - 1:
        return value

    def decided(each: SymValue) -> SymValue:
        holds = truth(scope.machine, each)
        ends = holds if isinstance(node.op, ast.Or) else ~holds
        rest = partial(_either, scope, node, start + 1)
        return scope.machine.branch(node, ends, lambda: each, rest, start)

    return scope.machine.cases(value, decided)


def _conditional(scope: NameScope, node: ast.IfExp) -> SymValue:
    then, otherwise = (partial(evaluate, scope, each) for each in (node.body, node.orelse))
    return scope.machine.branch(node, condition(scope, node.test), then, otherwise)


def _comparison(scope: NameScope, node: ast.Compare) -> SymValue:
    def rest(left: SymValue, number: int) -> SymValue:
        right = evaluate(scope, node.comparators[number])
        holds = compared(scope, type(node.ops[number]), left, right)
        if number == len(node.ops) - 1:
            return holds
        then = partial(rest, right, number + 1)
        return scope.machine.branch(node, holds, then, lambda: FALSE, number)

    return rest(evaluate(scope, node.left), 0)


def compared(scope: NameScope, operator: type, left: SymValue, right: SymValue) -> Sym:
    """``left == right``, and the like."""
    return formula(scope.machine.contents([left, right], partial(_compared, scope, operator)))


def _compared(scope: NameScope, operator: type, left: SymValue, right: SymValue) -> Sym:
    machine = scope.machine
    if isinstance(left, SymObject) and isinstance(right, SymObject) and left.kind is right.kind:
        name = _COMPARISONS.get(operator, "")
        # A comparison that the class defines by hand is interpreted like any other method.
        method = getattr_static(left.kind, name, None)
        if isinstance(method, FunctionType) and not is_generated(left.kind, name):
            return formula(answer_of(machine, left, name, right))
    if operator in _OPPOSITES:
        return ~_compared(scope, _OPPOSITES[operator], left, right)
    if operator is ast.In:
        return formula(operators.contains(machine, right, left))
    if operator in (ast.Is, ast.Eq):
        return identical(left, right) if operator is ast.Is else equal(left, right)
    low, high = (right, left) if operator in (ast.Gt, ast.GtE) else (left, right)
    return is_below(low, high, or_equal=operator in (ast.LtE, ast.GtE))


def _attribute(scope: NameScope, node: ast.Attribute) -> SymValue:
    return operators.attribute(scope.machine, evaluate(scope, node.value), node.attr)


def _subscript(scope: NameScope, node: ast.Subscript) -> SymValue:
    machine = scope.machine
    owner = evaluate(scope, node.value)
    index = node.slice
    if not isinstance(index, ast.Slice):
        return machine.contents([owner, evaluate(scope, index)], partial(operators.item, machine))
    ends = [
        None if it is None else evaluate(scope, it) for it in (index.lower, index.upper, index.step)
    ]
    return machine.contents([owner, *ends], partial(operators.part_of_sequence, machine))


def _call(scope: NameScope, node: ast.Call) -> SymValue:
    function = evaluate(scope, node.func)
    positional = _spread(scope, node.args)
    keywords: dict[str, SymValue] = {}
    store = scope.machine.store
    for each in node.keywords:
        value = evaluate(scope, each.value)
        if each.arg is None and not isinstance(value, SymKeywords):
            raise OutsideSubset(f"** of {described(value)} in a call")
        more = {each.arg: value} if each.arg else value.values  # type: ignore[union-attr]
        if not keywords.keys().isdisjoint(more):
            raise OutsideSubset("a call with two values for one keyword")
        keywords.update(more)
    # Python may take the elements after a star only once it has the keywords.
    has_star = any(isinstance(each, ast.Starred) for each in node.args)
    if has_star and any(scope.machine.store[cell] is not value for cell, value in store.items()):
        raise OutsideSubset("a call with a * whose keywords change something")
    scope.at(node)
    return scope.machine.apply(function, SymArguments(positional, keywords))


def _text(scope: NameScope, node: ast.JoinedStr) -> SymValue:
    for each in node.values:
        if isinstance(each, ast.FormattedValue):
            if each.format_spec is not None:
                raise OutsideSubset("a format specification")
            formatted(scope.machine, evaluate(scope, each.value))
    return TEXT


# --- collections ---------------------------------------------------------------------------------


def _spread(scope: NameScope, nodes: Sequence[ast.expr]) -> tuple[SequencePart, ...]:
    """The parts of a sequence such as ``a, *b``."""
    parts: list[SequencePart] = []
    for each in nodes:
        if isinstance(each, ast.Starred):
            parts += elements_of(scope.machine, evaluate(scope, each.value)).parts
        else:
            parts.append(Single(TRUE, evaluate(scope, each)))
    return tuple(parts)


def _collected(scope: NameScope, node: ast.expr, items: SymSequence) -> SymValue:
    if isinstance(node, ast.Tuple):
        return items
    if isinstance(node, ast.List | ast.ListComp):
        return scope.machine.allocate(SymSequence(items.parts, list))
    is_set = isinstance(node, ast.Set | ast.SetComp)
    return scope.machine.allocate(
        sequences.as_set(items, set) if is_set else sequences.as_dict(items)
    )


def _display(scope: NameScope, node: ast.Tuple | ast.List | ast.Set) -> SymValue:
    return _collected(scope, node, SymSequence(_spread(scope, node.elts)))


def _dict(scope: NameScope, node: ast.Dict) -> SymValue:
    names = [each.value if isinstance(each, ast.Constant) else None for each in node.keys]
    # A dict with constant string keys is read-only here. Any other must have integer keys.
    if names and all(isinstance(each, str) for each in names):
        pairs = zip(names, node.values, strict=True)
        return SymKeywords({str(name): evaluate(scope, each) for name, each in pairs})
    table = NO_KEYS
    for key, value in zip(node.keys, node.values, strict=True):
        if key is None:
            more = table_of(scope.machine, evaluate(scope, value), takes_pairs=False)
        else:
            pair = tuple_of([evaluate(scope, key), evaluate(scope, value)])
            more = sequences.as_dict(tuple_of([pair]))
        table = sequences.updated(table, more)
    return scope.machine.allocate(table)


def _names_in(clauses: Sequence[ast.comprehension]) -> set[str]:
    return {it.id for each in clauses for it in ast.walk(each.target) if isinstance(it, ast.Name)}


def _generated(scope: NameScope, node: Any, items: SymValue, depth: int = 0) -> SymSequence:
    """The elements of a comprehension from its clause at ``depth``, which ranges over ``items``."""
    clause = node.generators[depth]
    machine = scope.machine
    names = _names_in([clause])
    later = _names_in(node.generators[depth + 1 :])
    if clause.is_async or not names.isdisjoint(later):
        raise OutsideSubset("a comprehension that is async, or binds a name twice")

    def result(inner: NameScope) -> SymValue:
        if depth + 1 < len(node.generators):
            return _generated(
                inner, node, evaluate(inner, node.generators[depth + 1].iter), depth + 1
            )
        if isinstance(node, ast.DictComp):
            return tuple_of([tuple_of([evaluate(inner, node.key), evaluate(inner, node.value)])])
        return tuple_of([evaluate(inner, node.elt)])

    def element(value: SymValue) -> SymValue:
        inner = scope.inner(names | later, {})  # all clauses have one scope
        assign(inner, clause.target, value)
        tests = [partial(condition, inner, each) for each in clause.ifs]
        is_kept = short_circuit(inner, clause.target, tests)
        return machine.branch(clause.target, is_kept, partial(result, inner), lambda: EMPTY)

    return flat_map(machine, elements_of(machine, items), element)


def _comprehension(scope: NameScope, node: Any) -> SymValue:
    items = evaluate(scope, node.generators[0].iter)
    if not isinstance(node, ast.GeneratorExp):
        return _collected(scope, node, _generated(scope, node, items))
    scope.is_captured = True
    return lazily(scope.machine, partial(_generated, scope, node, started(scope.machine, items)))


_EXPRESSIONS: dict[type, Callable[[NameScope, Any], SymValue]] = {
    ast.Constant: lambda scope, node: lifted(node.value),
    ast.Name: _name,
    ast.NamedExpr: _named,
    ast.UnaryOp: _unary,
    ast.BinOp: _binary,
    ast.BoolOp: _either,
    ast.IfExp: _conditional,
    ast.Compare: _comparison,
    ast.Attribute: _attribute,
    ast.Subscript: _subscript,
    ast.Call: _call,
    ast.Lambda: lambda scope, node: closure(scope, node, lambda it: evaluate(it, node.body)),
    ast.JoinedStr: _text,
    ast.Dict: _dict,
    **dict.fromkeys((ast.Tuple, ast.List, ast.Set), _display),
    **dict.fromkeys((ast.GeneratorExp, ast.ListComp, ast.SetComp, ast.DictComp), _comprehension),
}
