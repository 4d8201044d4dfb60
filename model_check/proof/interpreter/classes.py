"""The classes that the interpreter reads, and the parts that they may have.

Python lets a class redefine nearly anything. So this module lists what is allowed: metaclasses,
bases, special members, and what may stand in the place of a field. Any other class is refused,
whichever statement or decorator has made it.
"""

import sys
from abc import ABC, ABCMeta
from collections import abc
from collections.abc import Iterator
from dataclasses import fields
from enum import Enum, EnumType
from inspect import getattr_static
from types import FunctionType, MemberDescriptorType, ModuleType
from typing import Any, Generic, NamedTuple

from model_check.proof.interpreter.generated import has_generated_new, is_generated

ORDER_METHODS = ("__lt__", "__le__", "__gt__", "__ge__")

_INTERFACES = frozenset(vars(abc)[name] for name in abc.__all__)
_BUILT_IN = frozenset(
    {object, type(None), bool, int, float, str, bytes, tuple, range, list, dict, set, frozenset}
)
_BASES = frozenset({object, ABC, Generic, *abc.Mapping.__mro__})
_EXCEPTIONS = frozenset(
    {BaseException, Exception, ArithmeticError, AssertionError, AttributeError, IndexError}
    | {KeyError, LookupError, NotImplementedError, OverflowError, RuntimeError, StopIteration}
    | {TypeError, ValueError, ZeroDivisionError}
)
"""Those whose constructors store any arguments."""

SPECIAL_METHODS = frozenset(
    {"__init__", "__post_init__", "__eq__", "__ne__", *ORDER_METHODS, "__bool__", "__len__"}
    | {"__iter__", "__getitem__", "__contains__", "__hash__", "__repr__", "__str__"}
    | {"__getstate__", "__setstate__", "__replace__"}
)
"""The special methods that the interpreter calls where Python does, or that no code within the
subset makes Python call."""
_DESCRIPTIONS = frozenset(
    {"__module__", "__doc__", "__dict__", "__weakref__", "__slots__", "__annotations__"}
    | {"__dataclass_fields__", "__dataclass_params__", "__abstractmethods__", "__orig_bases__"}
    | {"__parameters__", "__type_params__", "__firstlineno__", "__static_attributes__"}
    | {"__annotate_func__", "__annotations_cache__", "__classdictcell__", "__slotnames__"}
    | {"__init_subclass__", "__final__"}
    | {"__msgspec_cache__"}  # msgspec adds it to a class when it first decodes one
)
"""The special members that have no effect once the class exists."""
_OF_ENUMS = ("__new__", "name", "value")


class _PlainTuple(NamedTuple):
    """A reference for the special members that every named tuple has."""

    first: int


def is_standard(thing: object) -> bool:
    """Whether a class or a function is from the standard library."""
    return str(getattr(thing, "__module__", "")).partition(".")[0] in sys.stdlib_module_names


def overrides(kind: type, name: str) -> bool:
    """Whether ``kind``, or a base class other than ``object``, defines ``name``."""
    return any(name in vars(each) for each in kind.__mro__[:-1])


def has_plain_metaclass(kind: object) -> bool:
    """Whether something is a class whose metaclass adds no attributes, equality or calls."""
    return type(kind) is type or type(kind) is ABCMeta


def class_refusal(kind: type) -> str | None:
    """Why the interpreter cannot read a class, and what to write instead; None if it can."""
    found = next(_unknown_parts(kind), None)
    return found and f"the class {kind.__name__}, {found}"


def _unknown_parts(kind: type) -> Iterator[str]:
    if type(kind) is EnumType:
        if not is_plain_enum(kind):
            yield "which is no plain enumeration: derive it from Enum alone, with no special method"
    elif not has_plain_metaclass(kind):
        yield f"which has the metaclass {type(kind).__name__}: use a frozen dataclass without one"
    elif not (kind in _BUILT_IN or kind in _INTERFACES or is_named_tuple(kind)):
        for base in (it for it in kind.__mro__ if it not in _BASES and it not in _EXCEPTIONS):
            if is_standard(base):
                yield f"which is a {base.__name__}: use a frozen dataclass, with that as a field"
            yield from _unknown_members(base)
        if is_frozen_dataclass(kind):
            yield from _unknown_fields(kind)


def _unknown_members(kind: type) -> Iterator[str]:
    for name, member in vars(kind).items():
        if name.startswith("__") and not _is_known(kind, name, member):
            if name in SPECIAL_METHODS:
                yield f"whose {name} is no plain function: write it as a def without a decorator"
            if name == "__new__" and issubclass(kind, tuple):
                yield "a NamedTuple with special methods: remove them, or use a frozen dataclass"
            yield f"which defines {name}: use a method with an ordinary name"


def _is_known(kind: type, name: str, member: object) -> bool:
    if name == "__match_args__":
        return type(member) is tuple and all(type(each) is str for each in member)
    if name in ("__setattr__", "__delattr__"):
        return is_generated(kind, name)
    if name in SPECIAL_METHODS:
        return type(member) is FunctionType or (name == "__hash__" and member is None)
    return name in _DESCRIPTIONS


def _unknown_fields(kind: type) -> Iterator[str]:
    for name in field_names(kind):
        member = getattr_static(kind, name, None)
        is_slot = type(member) is MemberDescriptorType and member.__name__ == name
        is_default = not any(hasattr(type(member), it) for it in ("__set__", "__delete__"))
        if name.startswith("__") or not (is_slot or is_default):
            yield f"whose field {name} is also a property, or has a special name: rename the field"


def is_frozen_dataclass(kind: type) -> bool:
    """Whether a class is itself declared as a frozen dataclass."""
    return bool(getattr(vars(kind).get("__dataclass_params__"), "frozen", False))


def is_named_tuple(kind: type) -> bool:
    """Whether a class is a named tuple without special methods of its own."""
    if kind.__bases__ != (tuple,) or type(kind) is not type:
        return False
    special = {name for name in vars(kind) if name.startswith("__")} - _DESCRIPTIONS
    return special <= vars(_PlainTuple).keys() and has_generated_new(kind)


def field_names(kind: Any) -> tuple[str, ...]:
    """The fields of a named tuple or a dataclass, in order."""
    return kind._fields if is_named_tuple(kind) else tuple(each.name for each in fields(kind))


def is_record(thing: object) -> bool:
    """Whether an object of a class without a `class_refusal` is no more than its class and its
    fields, which never change."""
    kind = type(thing)
    if not (is_frozen_dataclass(kind) or is_named_tuple(kind)):
        return False
    names = field_names(kind)
    has_all = all(hasattr(thing, name) for name in names)
    return has_all and getattr(thing, "__dict__", {}).keys() <= set(names)


def is_plain_enum(kind: type) -> bool:
    """Whether a class is an enumeration whose members are neither numbers nor texts."""
    if type(kind) is not EnumType or kind.__bases__ != (Enum,):
        return False
    own = (name for name in vars(kind) if name.startswith("__") or name in _OF_ENUMS)
    return all(it in _DESCRIPTIONS or vars(kind)[it] is Enum.__new__ for it in own)


def is_unique(thing: object) -> bool:
    """Whether an object equals only itself."""
    is_class = has_plain_metaclass(thing) or type(thing) is EnumType
    return is_class or is_plain_enum(type(thing)) or type(thing) in (FunctionType, ModuleType)
