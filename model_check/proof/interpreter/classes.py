"""Recognizes the classes whose behaviour is built into the interpreter: frozen dataclasses, named
tuples and plain enumerations.

Python lets a class redefine nearly anything. So each test here asks for exactly the code that the
standard library writes, and everything else is either interpreted or refused.
"""

from __future__ import annotations

from abc import ABCMeta
from dataclasses import fields
from enum import Enum, EnumType
from inspect import getattr_static
from types import FunctionType, MemberDescriptorType, ModuleType
from typing import Any, NamedTuple

ORDER_METHODS = ("__lt__", "__le__", "__gt__", "__ge__")
_OF_ENUMS = ("__eq__", "__ne__", "__str__", "__repr__", "__format__", "name", "value")
_OF_ANNOTATIONS = {"__annotations__", "__annotate_func__", "__classdictcell__"}


class _PlainTuple(NamedTuple):
    """A reference for the special members that every named tuple has."""

    first: int


def overrides(kind: type, name: str) -> bool:
    """Whether ``kind``, or a base class other than ``object``, defines ``name``."""
    return any(name in vars(each) for each in kind.__mro__[:-1])


def has_plain_metaclass(kind: object) -> bool:
    """Whether something is a class whose metaclass adds no attributes, equality or calls."""
    return type(kind) in (type, ABCMeta)


def is_frozen_dataclass(kind: type) -> bool:
    """Whether a class is itself declared as a frozen dataclass."""
    return bool(getattr(vars(kind).get("__dataclass_params__"), "frozen", False))


def has_plain_fields(kind: type) -> bool:
    """Whether reading a field of a dataclass gives the value that its constructor has stored."""
    members = (getattr_static(kind, each.name, None) for each in fields(kind))
    are_plain = all(
        isinstance(it, MemberDescriptorType) or not hasattr(it, "__set__") for it in members
    )
    return are_plain and not overrides(kind, "__getattribute__")


def is_generated(kind: type, name: str, function: object = None) -> bool:
    """Whether `dataclasses` has written a method for this very class. An inherited one knows other
    fields. ``function`` is the method, if the class has it in a wrapper."""
    function = function or vars(kind).get(name)
    return (
        isinstance(function, FunctionType)
        and function.__code__.co_qualname == f"__create_fn__.<locals>.{name}"
        and name in vars(kind)
        and vars(kind)[name].__qualname__ == f"{kind.__qualname__}.{name}"
    )


def is_named_tuple(kind: type) -> bool:
    """Whether a class is a named tuple without special methods of its own."""
    new = getattr(vars(kind).get("__new__"), "__func__", None)
    special = {name for name in vars(kind) if name.startswith("__")} - _OF_ANNOTATIONS
    return (
        kind.__bases__ == (tuple,)
        and getattr(new, "__globals__", {}).get("__name__") == f"namedtuple_{kind.__name__}"
        and special <= vars(_PlainTuple).keys()
    )


def field_names(kind: Any) -> tuple[str, ...]:
    """The fields of a named tuple or a dataclass, in order."""
    return kind._fields if is_named_tuple(kind) else tuple(each.name for each in fields(kind))


def is_record(thing: object) -> bool:
    """Whether an object is no more than its class and its fields, which never change."""
    kind = type(thing)
    is_frozen = is_frozen_dataclass(kind) or is_named_tuple(kind)
    return is_frozen and getattr(thing, "__dict__", {}).keys() <= set(field_names(kind))


def is_plain_enum(kind: type) -> bool:
    """Whether a class is an enumeration whose members are neither numbers nor texts."""
    return (
        type(kind) is EnumType
        and kind.__bases__ == (Enum,)
        and all(getattr_static(kind, name) is getattr_static(Enum, name) for name in _OF_ENUMS)
    )


def is_unique(thing: object) -> bool:
    """Whether an object equals only itself."""
    is_class = has_plain_metaclass(thing) or type(thing) is EnumType
    return is_class or is_plain_enum(type(thing)) or type(thing) in (FunctionType, ModuleType)
