"""Finds the lines that may use the order of a set while the user's modules are imported.

The order of a set of strings differs between processes. A comparison of a few processes would miss
a constant that only a rare order changes. So such a set may only be passed to the user's own code,
whose lines are watched in turn, and to the functions that are listed here.
"""

import ast
import dataclasses
import gc
import sys
import typing
from collections.abc import Callable, Iterator
from inspect import getattr_static
from types import FrameType, FunctionType, MappingProxyType, MethodType, ModuleType
from typing import Any

from model_check.proof.symbolic.classes import is_rewritten
from raft_ref.entry.definitions import is_library

LISTENERS: list[Callable[[FrameType, object, str], None]] = []
"""Each gets the frame, the value and the use of every marked expression."""

_ITERATED = "<iterated>"
"""The use that shows the order of a value, but not that of its parts."""
_ANY_USE = "<any>"
"""The use that may also show the order of its parts. Any other is the dotted name of a callee."""
_OF_SETS = str.split(
    "__ior__ add difference difference_update discard intersection intersection_update isdisjoint "
    "issubset issuperset remove symmetric_difference union update"
)
_IGNORING_ORDER = (
    *(all, any, bool, frozenset, isinstance, len, set, type, MappingProxyType, typing.cast),
    *(dataclasses.field, dataclasses.replace, list.append, dict.get, dict.setdefault),
    *(dict.__setitem__, object.__setattr__),
    *(vars(kind)[name] for kind in (set, frozenset) for name in _OF_SETS if name in vars(kind)),
)
_SHOWING_PARTS = str.split(
    "__format__ __getattribute__ __iter__ __reduce__ __reduce_ex__ __repr__ __str__"
)
"""With ``pop``, the attributes of a set that show its order."""
_IN_PLACE = {ast.Add: "__iadd__", ast.BitOr: "__ior__", ast.Mod: "__imod__"}
_NEVER_SETS = (ast.Constant, ast.JoinedStr, ast.Lambda, ast.Starred)
_MARK = "use_of_order"


def mark_iterables(tree: ast.Module) -> None:
    """Mark each expression whose order the code may use."""
    for node in ast.walk(tree):
        for each, use in _uses(node):
            if not isinstance(each, _NEVER_SETS):
                vars(each)[_MARK] = use


def _uses(node: ast.AST) -> Iterator[tuple[ast.expr, str]]:
    match node:
        case ast.For(target, source) | ast.comprehension(target, source):
            yield source, _ANY_USE if _is_divided(target) else _ITERATED
        case ast.List(parts, ast.Load()) | ast.Tuple(parts, ast.Load()):
            yield from ((it.value, _ITERATED) for it in parts if isinstance(it, ast.Starred))
        case ast.Assign([ast.Subscript(owner)], value):
            yield value, _dotted(owner, "__setitem__")
        case ast.Assign(targets, value) if any(map(_is_divided, targets)):
            yield value, _ANY_USE
        case (
            ast.withitem(value, ast.Tuple() | ast.List())
            | ast.BinOp(_, ast.Mod(), value)
            | ast.GeneratorExp(value)
        ):
            yield value, _ANY_USE
        case ast.YieldFrom() | ast.Yield(ast.expr()) | ast.FormattedValue():
            yield vars(node)["value"], _ANY_USE
        case ast.AugAssign(target, operator, value) if type(operator) in _IN_PLACE:
            yield value, _dotted(target, _IN_PLACE[type(operator)])
        case ast.Attribute(owner, name) if name == "pop" or name in _SHOWING_PARTS:
            yield owner, _ITERATED if name == "pop" else _ANY_USE
        case ast.Call(function, arguments, keywords):
            is_reordered = any(each.arg not in ("default", "reverse") for each in keywords)
            use = _dotted(function) + ("," if is_reordered else "")
            yield from ((it.value, _ANY_USE) for it in arguments if isinstance(it, ast.Starred))
            yield from ((it, use) for it in (*arguments, *(each.value for each in keywords)))
        case _:
            pass


def _is_divided(target: ast.expr) -> bool:
    return not isinstance(target, ast.Name | ast.Attribute)


def _dotted(node: ast.expr, *names: str) -> str:
    if isinstance(node, ast.Attribute):
        return _dotted(node.value, node.attr, *names)
    return ".".join((node.id, *names)) if isinstance(node, ast.Name) else _ANY_USE


def use_of(node: ast.AST) -> str | None:
    """If plain runs must pass the value of a node to `in_order`, the use to pass with it. After the
    name of a callee, a comma means that the call has a keyword such as ``key``."""
    return vars(node).get(_MARK)


def in_order[T](value: T, use: str) -> T:
    """A value whose order may be about to be used."""
    if LISTENERS:
        LISTENERS[-1](sys._getframe(1), value, use)
    return value


def shows_order(frame: FrameType, value: object, use: str) -> bool:
    """Whether a use of a value may have another result in another process."""
    if use == _ITERATED:
        return _has_varying_order(value)
    if not _holds_varying_order(value):
        return False
    function = _found(frame, use.removesuffix(","))
    if any(function is each for each in (sorted, min, max)):
        return use.endswith(",") or not _is_sortable(value)
    return not (any(function is each for each in _IGNORING_ORDER) or _is_watched(function))


def _has_varying_order(value: Any) -> bool:
    is_set = issubclass(type(value), set | frozenset)
    return is_set and len(value) > 1 and any(map(_has_varying_hash, value))


def _has_varying_hash(member: object) -> bool:
    method: object = type(member).__hash__
    return method is not vars(int)["__hash__"]


def _holds_varying_order(value: object) -> bool:
    """Whether a value has such a set at any depth, or is `hash` or `id` as a ``key``."""
    waiting, seen = [value], {id(value)}
    for each in waiting:
        if _has_varying_order(each):
            return True
        if not issubclass(type(each), type | ModuleType | FunctionType | FrameType):
            parts = {id(it): it for it in gc.get_referents(each) if id(it) not in seen}
            seen.update(parts)
            waiting += parts.values()
    return any(value is each for each in (hash, id))


def _is_sortable(members: Any) -> bool:
    """Whether the members of a set have only one sorted order."""
    kinds = {type(each).__lt__ for each in members} if _has_varying_order(members) else set()
    return kinds in ({str.__lt__}, {bytes.__lt__})


def _found(frame: FrameType, dotted: str) -> object:
    """The value of a dotted name, without running any code; None if that is not possible."""
    first, *names = dotted.split(".")
    scopes = (frame.f_locals, frame.f_globals, frame.f_builtins)
    found = next((each[first] for each in scopes if first in each), None)
    for name in names:
        found = getattr_static(found, name, None)
    return found


def _is_watched(function: Any) -> bool:
    """Whether a call only stores its arguments, or passes them to the user's own code."""
    if type(function) in (MethodType, classmethod, staticmethod):
        return _is_watched(function.__func__)
    if type(function) is FunctionType:
        return is_rewritten(function) and not is_library(function.__code__.co_filename)
    if not isinstance(function, type) or type(function).__call__ is not type.__call__:
        return False
    kind: Any = function
    if kind.__new__ is not object.__new__:
        return issubclass(kind, tuple) and hasattr(kind, "_fields")
    return dataclasses.is_dataclass(kind) or _is_watched(kind.__init__)
