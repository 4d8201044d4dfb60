"""Compares the values within a plain run with those of the symbolic run.

Equal results can hide a wrong model. If ``n`` is 1 in Python and 0 in the symbolic run, then
``n * term // 1000`` is the same in every example with a small term. So both bodies of a function
note each operand that they compute, and each value of a plain run must be one that the path has at
that place. Only scalars and the lengths of containers are compared, and not their order or count.
A value that the inputs do not determine, such as a time or a loop's counter, matches any.
"""

import ast
from collections import defaultdict, deque
from collections.abc import Container, Iterable, Iterator, Set
from contextlib import contextmanager
from typing import Any

from model_check.proof.interpreter.terms import Sym
from model_check.proof.symbolic.descriptions import OneOf
from model_check.proof.symbolic.example import Example, TooLarge
from model_check.proof.symbolic.execution import RUN, has_only_inputs
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.matching import matches
from model_check.proof.symbolic.operations import is_imitation
from model_check.proof.symbolic.paths import Intermediate, Place
from model_check.proof.symbolic.scalars import Choice, Number

_SCALARS = frozenset({type(None), bool, int, str, bytes})
_CONTAINERS = frozenset({list, tuple, deque, dict, set, frozenset})
_NOTED = (
    *(ast.Name, ast.Attribute, ast.Subscript, ast.Call, ast.BinOp, ast.NamedExpr, ast.JoinedStr),
    *(ast.ListComp, ast.SetComp, ast.DictComp),
)
_OPERANDS: dict[type, tuple[str, ...]] = {
    **dict.fromkeys((ast.If, ast.IfExp, ast.While, ast.Assert), ("test",)),
    ast.AugAssign: ("value",),
    ast.BinOp: ("left", "right"),
    ast.BoolOp: ("values",),
    ast.Call: ("args",),
    ast.Compare: ("left", "comparators"),
    ast.Match: ("subject",),
    ast.Slice: ("lower", "upper"),
    ast.Subscript: ("slice",),
    ast.UnaryOp: ("operand",),
    ast.comprehension: ("ifs",),
}
"""By the class of a node, the fields of which it may use less than the whole value."""
_PLACES: list[Place] = []
"""By its number, the line of each expression that is noted."""


def number_operands(tree: ast.Module, file: str) -> None:
    """Give a ``number`` to each expression of a module's functions whose value is to be noted."""
    for each in dict.fromkeys(_operands_within(tree, is_in_function=False)):
        # Python tests the truth of a chain's part once, and would test a noted result again.
        if isinstance(each, _NOTED) or (isinstance(each, ast.Compare) and len(each.ops) == 1):
            vars(each)["number"] = len(_PLACES)
            _PLACES.append((file, each.lineno))


def _operands_within(node: ast.AST, *, is_in_function: bool) -> Iterator[ast.AST]:
    if is_in_function and isinstance(node, ast.BinOp):
        yield node
    has_body = isinstance(node, ast.FunctionDef | ast.Lambda)
    for name, field in ast.iter_fields(node):
        children = field if isinstance(field, list) else [field]
        for child in () if name in ("annotation", "returns", "pattern") else children:
            if is_in_function and name in _OPERANDS.get(type(node), ()):
                yield child.value if isinstance(child, ast.Starred) else child
            if isinstance(child, ast.AST):
                is_within = is_in_function or (has_body and name == "body")
                yield from _operands_within(child, is_in_function=is_within)


def noted[T](number: int, value: T) -> T:
    """The value of the expression with a number, after it has been noted."""
    if (found := RUN.intermediates) is not None:
        own: Any = value
        kind = type(own)
        if kind in _SCALARS:
            found.append((number, kind, own))
        elif kind is Number:
            found.append((number, int, own.term))
        elif kind in _CONTAINERS:
            found.append((number, kind, len(own)))
        else:
            found.append((number, *_outline(own)))
    return value


def _outline(value: Any) -> tuple[type | None, object]:
    kind = type(value)
    if kind is Choice:
        return OneOf, value.one_of
    if kind is SymbolicList:
        return value.kind, len(value.items) if value.is_known else value.length
    if kind is float:  # NaN does not equal itself
        return float, value.hex()
    return None if is_imitation(value) else object, None


@contextmanager
def noting() -> Iterator[list[Intermediate]]:
    """Within this, the values of a plain run are added to a list."""
    found = RUN.intermediates = []
    try:
        yield found
    finally:
        RUN.intermediates = None


def unexplained(
    plain: Iterable[Intermediate], symbolic: Set[Intermediate], example: Example
) -> list[Intermediate]:
    """The values of a plain run that a path does not have in an example."""
    missing = [each for each in dict.fromkeys(plain) if each not in symbolic]
    by_number = defaultdict(list)
    for each in symbolic if missing else ():
        by_number[each[0]].append(each)
    return [
        real
        for real in missing
        if not any(_stands_for(each, real, example) for each in by_number[real[0]])
    ]


def _stands_for(symbolic: Intermediate, plain: Intermediate, example: Example) -> bool:
    (_, kind, own), (_, real_kind, real) = symbolic, plain
    try:
        if isinstance(own, OneOf):
            is_known = real_kind in _SCALARS and has_only_inputs(own.code)
            return not is_known or matches(own, real, example)
        if isinstance(own, Sym) and kind is real_kind:
            return not has_only_inputs(own) or example.value(own) == real
    except TooLarge:
        return True
    return kind is None


def unknown_numbers(values: Set[Intermediate], numbers: Container[int]) -> list[tuple[int, Sym]]:
    """Those values of some expressions that are terms over the inputs, in a fixed order."""
    terms = ((it, own) for it, _, own in values if it in numbers and isinstance(own, Sym))
    known = (each for each in terms if has_only_inputs(each[1]))
    return sorted(known, key=lambda each: (each[0], each[1].order))


def place_of(value: Intermediate) -> Place:
    """The line that has computed a value."""
    return _PLACES[value[0]]
