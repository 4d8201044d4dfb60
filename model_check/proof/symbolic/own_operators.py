"""Refuses an operand whose class, or metaclass, has operators of its own beside a stand-in.

Which of two operands Python asks first, and whether it asks at all, depends on their real classes
and on their hashes. A stand-in has neither.
"""

import sys
from collections import deque
from collections.abc import Callable
from enum import Flag
from functools import cache, wraps
from types import FunctionType
from typing import Any

from model_check.proof.symbolic.descriptions import ATOMS
from model_check.proof.symbolic.execution import RUN

ARITHMETIC = ("add", "sub", "mul", "truediv", "floordiv", "mod", "pow")
BITWISE = ("and", "or", "xor", "lshift", "rshift")
ORDERINGS = ("lt", "le", "gt", "ge")
_BINARY = (*ARITHMETIC, *BITWISE, *(f"r{name}" for name in (*ARITHMETIC, *BITWISE)), *ORDERINGS)
_BY_KEY = ("contains", "getitem", "setitem", "delitem")
EQUALITY = frozenset({"__eq__", "__ne__", "__hash__", "__class__"})
OPERATORS = EQUALITY | {f"__{name}__" for name in _BINARY}
_CONVERSIONS = frozenset({"__int__", "__index__", "__float__", "__iter__", "__len__"})
_VALUES = (int, float, str, bytes, tuple, list, deque, dict, set, frozenset)
_PACKAGE = f"{__package__}."


def is_of_library(kind: type) -> bool:
    """Whether a class is one of Python's own, or of the prover's."""
    module = str(kind.__module__)
    found: object = sys.modules.get(module)
    is_rewritten = getattr(found, "__file__", None) in RUN.files
    is_standard = module.partition(".")[0] in sys.stdlib_module_names and not is_rewritten
    is_named_there = getattr(found, kind.__name__, None) is kind
    is_in_c = not kind.__flags__ & (1 << 9)  # the flag of a class that was made at run time
    return module.startswith(_PACKAGE) or (is_standard and (is_named_there or is_in_c))


def special_method(thing: object, name: str) -> Any:
    """The bound method that Python calls for an operation. Only the class of an object counts."""
    kind = type(thing)
    return next(vars(it)[name] for it in kind.__mro__ if name in vars(it)).__get__(thing, kind)


@cache
def _own_names(kind: Any) -> frozenset[str]:
    """The special methods in which a class differs from those of the library."""
    is_value = issubclass(kind, _VALUES)
    members = (it for base in kind.__mro__ if not is_of_library(base) for it in vars(base).items())
    return frozenset(
        "__eq__" if name in _CONVERSIONS else name
        for name, member in members
        if (name in OPERATORS or (is_value and name in _CONVERSIONS))
        and member is not vars(Flag).get(name, Flag)
        and (is_value or not _is_by_class_and_fields(member))
    )


def _is_by_class_and_fields(member: object) -> bool:
    """Whether `dataclasses` or `classes` has written a method. These leave other classes alone."""
    if type(member) is not FunctionType:
        return member is None
    code = member.__code__
    is_generated = code.co_filename == "<string>" and code.co_qualname.startswith("__create_fn__.")
    return is_generated or member.__globals__.get("__name__", "").startswith(_PACKAGE)


def require_plain_class(kind: type, names: frozenset[str] = OPERATORS) -> None:
    """Refuse a class that has one of these methods of its own."""
    if type(kind) is not type:
        require_plain_class(type(kind), EQUALITY)
    if not names.isdisjoint(_own_names(kind)):
        RUN.refuse(
            f"a {kind.__qualname__}, which has its own operators, beside an unknown",
            "Use a plain value, and a function for the operation.",
        )


def require_plain_operators(value: Any, names: frozenset[str] = OPERATORS) -> None:
    """`require_plain_class` for a value, or for each option of a `Choice`."""
    kind = type(value)
    if type(kind) is type and kind in ATOMS:
        return
    require_plain_class(kind, names)
    if "one_of" in vars(kind) and is_of_library(kind):
        for _, option in value.one_of.options:
            require_plain_operators(option.value, names)


def guard(kind: type, name: str) -> None:
    """Let a method that a class of stand-ins defines check its operands, if it is an operator."""
    operator = name.strip("_") if name.startswith("__") else ""
    # A list takes positions, and compares its elements one by one.
    is_by_key = operator in _BY_KEY and not hasattr(kind, "parts")
    if not (operator in (*_BINARY, "eq", "ne") or is_by_key):
        return
    names = OPERATORS if operator in _BINARY else EQUALITY
    method: Callable[..., Any] = vars(kind)[name]

    @wraps(method)
    def guarded(self: object, other: object, /, *rest: object) -> Any:
        require_plain_operators(self, names)
        require_plain_operators(other, names)
        return method(self, other, *rest)

    setattr(kind, name, guarded)
