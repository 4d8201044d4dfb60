"""Finds the lines that use the order of a set while the user's modules are imported.

The order of a set of strings differs between processes. A comparison of a few processes would miss
a constant that only a rare order changes.
"""

import ast
import sys
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any

LISTENERS: list[Callable[[FrameType], None]] = []
"""Each gets the frame of every such use."""

_SHOWING_ORDER = frozenset(
    str.split(
        "accumulate ascii batched chain combinations Counter cycle deque dict Enum enumerate "
        "extend filter Flag format from_iterable fromkeys IntEnum IntFlag islice iter join list "
        "map namedtuple OrderedDict pairwise permutations product reduce repr str StrEnum tuple zip"
    )
)
"""The names of the functions whose result depends on the order of an argument."""
_IGNORING_ORDER = frozenset({"all", "any", "frozenset", "max", "min", "set", "sorted", "sum"})
"""Those whose result depends on it only if they get a ``key``."""
_NEVER_SETS = (ast.Constant, ast.GeneratorExp, ast.Lambda, ast.List, ast.Starred, ast.Tuple)
_MARK = "is_iterated"


def mark_iterables(tree: ast.Module) -> None:
    """Mark each expression whose order the code may use."""
    ignored: set[ast.AST] = set()
    for node in ast.walk(tree):  # it gives a node before those within it
        if isinstance(node, ast.Call) and _ignores_order(node):
            ignored.update(each for each in node.args if _keeps_elements_apart(each))
        elif node not in ignored:
            for each in _iterables(node):
                vars(each)[_MARK] = not isinstance(each, _NEVER_SETS)


def _name(call: ast.Call) -> str:
    return getattr(call.func, "id", "") or getattr(call.func, "attr", "")


def _ignores_order(call: ast.Call) -> bool:
    keywords = {each.arg for each in call.keywords}
    return _name(call) in _IGNORING_ORDER and keywords <= {"default", "reverse"}


def _keeps_elements_apart(node: ast.expr) -> bool:
    """Whether no element of a result depends on the position of another."""
    if isinstance(node, ast.Call):
        return _name(node) in ("list", "tuple") or (_name(node) == "map" and len(node.args) == 2)
    return isinstance(node, ast.GeneratorExp | ast.ListComp | ast.List)


def _iterables(node: ast.AST) -> Iterator[ast.expr]:
    match node:
        case ast.For():
            yield node.iter
        case ast.ListComp() | ast.DictComp() | ast.GeneratorExp():
            yield from (each.iter for each in node.generators)
        case ast.List(elements, ast.Load()) | ast.Tuple(elements, ast.Load()):
            yield from (each.value for each in elements if isinstance(each, ast.Starred))
        case ast.Assign([ast.Tuple() | ast.List(), *_]) | ast.YieldFrom() | ast.FormattedValue():
            yield node.value
        case ast.AugAssign(op=ast.Add()):
            yield node.value
        case ast.Call(ast.Attribute(owner, "pop"), []):
            yield owner
        case ast.Call(args=arguments):
            is_listed = _name(node) in _SHOWING_ORDER or _name(node) in _IGNORING_ORDER
            yield from (each.value for each in arguments if isinstance(each, ast.Starred))
            yield from arguments if is_listed else ()
        case _:
            pass


def is_marked(node: ast.AST) -> bool:
    """Whether plain runs must pass the value of a node to `in_order`."""
    return bool(vars(node).get(_MARK))


def in_order[T](value: T) -> T:
    """A value whose order is about to be used."""
    if LISTENERS and isinstance(value, set | frozenset) and _has_varying_order(value):
        for listener in LISTENERS:
            listener(sys._getframe(1))
    return value


def _has_varying_order(members: set[Any] | frozenset[Any]) -> bool:
    return len(members) > 1 and not all(isinstance(each, int) for each in members)
