"""Puts Python objects together from the parts that `objects` finds, without running their code.

A mutable object is first made `blank`, so that it can be a part of itself.
"""

import gc
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from types import BuiltinMethodType, CellType, FunctionType, MethodType, SimpleNamespace
from typing import Any

from model_check.proof.symbolic.descriptions import AnyOrder, Rows
from model_check.proof.symbolic.domains import CONTAINERS
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.objects import Attribute, Closure, exact_key, slots_of
from model_check.proof.symbolic.stand_ins import ListStore, StandIn, Store

REFILLS: Counter[int] = Counter()
"""By id, how often `fill` has emptied a container, or the code has removed a key from it."""


def assembled(kind: Any, keys: Sequence[Any], values: list[Any]) -> Any:
    """A value object with these parts."""
    if kind is tuple and any(type(each) in (Rows, AnyOrder) for each in values):
        return Store.classes["list"](values, tuple)
    if isinstance(kind, Closure):
        function = FunctionType(kind.code, kind.module.value, None, values[0], tuple(values[2:]))
        function.__kwdefaults__ = values[1]
        return function
    if kind in _ASSEMBLERS:
        return _ASSEMBLERS[kind](keys, values)
    if issubclass(kind, tuple):
        return tuple.__new__(kind, values)
    thing = object.__new__(kind)
    fill(thing, kind, keys, values)
    return thing


def _partial_of(function: Any, arguments: Any, keywords: dict[str, Any]) -> partial[Any]:
    result: Any = partial(function)
    result.__setstate__((function, (*arguments,), keywords, None))  # it keeps that very dict
    return result  # type: ignore[no-any-return]


_ASSEMBLERS: dict[type, Any] = {
    frozenset: lambda keys, _: frozenset(keys),
    MethodType: lambda _, values: MethodType(*values),
    BuiltinMethodType: lambda keys, values: getattr(values[0], keys[0]),
    partial: lambda _, values: _partial_of(*values),
}


def blank(kind: Any, *, is_plain: bool = False) -> Any:
    """A mutable object without parts. A list is a stand-in, unless it ``is_plain``."""
    if kind in (list, deque):
        return kind() if is_plain else Store.classes["list"]([], kind)
    if kind in (dict, set, CellType):
        return kind()
    built_in = (
        it for it in kind.__mro__ if it in (dict, defaultdict, OrderedDict, SimpleNamespace)
    )
    base: Any = next(built_in, object)
    return base.__new__(kind)


def fill(thing: Any, kind: Any, keys: Sequence[Any], values: Sequence[Any]) -> None:
    """Give a mutable object these parts, in place of those that it has."""
    own = type(thing)
    if issubclass(own, ListStore):
        thing.parts = list(values)
    elif own in (list, deque, set):
        if any(type(each) in (Rows, AnyOrder) for each in values):
            RUN.refuse(
                "a list of unknown length that a library has made",
                "Make the list with `[...]` or `list(...)`.",
            )
        _empty(thing, own)
        (thing.update if own is set else thing.extend)(keys if own is set else values)
    elif own is CellType:
        if values:
            thing.cell_contents = values[0]
        else:
            del thing.cell_contents
    else:
        if own is not kind:
            vars(object)["__class__"].__set__(thing, kind)
        parts = dict(zip(keys, values, strict=True))
        (_fill_dict if issubclass(own, dict) else _set_attributes)(thing, parts)


def _empty(thing: Any, base: Any) -> None:
    if base.__len__(thing):
        REFILLS[id(thing)] += 1
        base.clear(thing)


def refills_behind(iterator: object) -> int:
    """A number that rises whenever a real iterator may have lost its place."""
    behind = gc.get_referents(iterator)
    return sum([REFILLS.get(id(it), 0) for it in behind if issubclass(type(it), CONTAINERS)])


def _is_same_key(old: object, new: object) -> bool:
    if issubclass(type(old), StandIn):
        return old is new or old == new
    return old is new or exact_key(old) == exact_key(new)


def _fill_dict(thing: Any, parts: dict[Any, Any]) -> None:
    base: Any = OrderedDict if isinstance(thing, OrderedDict) else dict
    items = {key: value for key, value in parts.items() if type(key) is not Attribute}
    _set_items(thing, base, items)
    if type(thing) is not dict:
        _set_attributes(thing, {key.name: it for key, it in parts.items() if key not in items})


def _set_items(thing: Any, base: Any, items: dict[Any, Any]) -> None:
    # The keys stay in place if they can, since a loop may be iterating over them.
    old = base.keys(thing)
    if len(old) != len(items) or not all(map(_is_same_key, old, items, strict=True)):
        _empty(thing, base)
    for key, value in items.items():
        base.__setitem__(thing, key, value)


def _set_attributes(thing: Any, attributes: dict[str, Any]) -> None:
    slots = slots_of(type(thing))
    for name, slot in slots.items():
        if name in attributes:
            slot.__set__(thing, attributes[name])
        else:
            with suppress(AttributeError):
                slot.__delete__(thing)
    if type(thing).__dictoffset__:
        own = object.__getattribute__(thing, "__dict__")
        items = {name: it for name, it in attributes.items() if name not in slots}
        if own:
            _set_items(own, dict, items)
        else:
            own.update(items)
