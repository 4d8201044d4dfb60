"""Refuses to describe an object that might not equal its rebuilt copy.

Containers and dataclasses take an object to equal itself, without asking it. A description drops
the identity of values and of entries, so that shortcut must make no difference.
"""

from collections import Counter
from collections.abc import Hashable, Iterable
from dataclasses import fields
from decimal import Decimal
from functools import cache
from inspect import getattr_static
from types import FunctionType, MemberDescriptorType, NoneType, WrapperDescriptorType
from typing import Any

from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.objects import Contents, is_generated, once_per_class
from model_check.proof.symbolic.own_equality import compared_attributes
from model_check.proof.symbolic.stand_ins import StandIn

_COMMON = frozenset({NoneType, bool, int, str, tuple, list, dict})
_PLAIN_MODULES = ("pathlib", "uuid", "ipaddress")


def require_reflexive(found: Contents) -> None:
    """Refuse an object unless it equals another with the same parts, each of which does so too."""
    kind = found.kind
    if kind in _COMMON or not isinstance(kind, type):
        return
    if not _has_plain_equality(kind):
        _refuse_class(kind)
    if (names := _compared_names(kind)) is not None:
        if names and not _stores(kind, names, found.keys):
            RUN.refuse(
                f"a {kind.__qualname__} that compares a field which it does not store",
                "Assign each field in the constructor.",
            )
        _require_equal_to_themselves(found.values)


def _refuse_class(kind: type) -> None:
    RUN.refuse(
        f"a {kind.__qualname__}, which has its own `__eq__`, and is kept or copied",
        "Let it test the class with `isinstance`, and then only compare attributes with `==`.",
    )


def _require_equal_to_themselves(values: Iterable[Any]) -> None:
    for value in values:
        kind = type(value)
        if kind in _COMMON or issubclass(kind, StandIn):
            continue
        if not _has_plain_equality(kind) or (kind is Counter and id(value) in RUN.shared):
            _refuse_class(kind)
        if issubclass(kind, (float, complex, Decimal)) and not kind.__eq__(value, value):
            RUN.refuse("NaN in a field of an object", "Use None.")


@once_per_class
def _has_plain_equality(kind: type) -> bool:
    """Whether ``==`` only compares the parts of two objects."""
    return _is_plain(vars(_owner_of_equality(kind))["__eq__"])


def _owner_of_equality(kind: type) -> Any:
    """The class that defines ``==``. The method that `classes` gives to one without any asks the
    further bases first, so it does not count."""
    owners = (each for each in kind.__mro__ if "__eq__" in vars(each))
    return next(each for each in owners if not _is_by_identity(vars(each)["__eq__"]))


def _is_plain(method: Any) -> bool:
    if type(method) is not FunctionType:
        return type(method) is WrapperDescriptorType and method.__name__ == "__eq__"
    if method.__code__.co_filename.startswith("<attrs generated"):
        return not any(
            it.startswith("_") and it.endswith("_key") for it in method.__code__.co_names
        )
    if _attributes_of_own(method) is not None:
        return True
    home = method.__globals__.get("__name__", "")
    is_known = home in _PLAIN_MODULES or is_generated(method) or method is Counter.__eq__
    return (is_known and method.__name__ == "__eq__") or home.startswith(f"{__package__}.")


def _attributes_of_own(method: Any) -> tuple[str, ...] | None:
    is_users = type(method) is FunctionType and method.__code__.co_filename in RUN.files
    return compared_attributes(method.__code__) if is_users else None


@once_per_class
def _compared_names(kind: type) -> tuple[str, ...] | None:
    """The fields that ``==`` reads; None if it compares parts as a tuple does, or not at all."""
    owner = _owner_of_equality(kind)
    if (names := _attributes_of_own(vars(owner)["__eq__"])) is not None:
        return names
    if "__dataclass_fields__" in vars(owner) and is_generated(owner.__eq__):
        return tuple(each.name for each in fields(owner) if each.compare)
    if "__attrs_attrs__" in vars(owner):
        return tuple(each.name for each in owner.__attrs_attrs__ if each.eq)
    return () if owner is Counter else None


def _is_by_identity(method: object) -> bool:
    is_replaced = getattr(method, "__module__", None) == f"{__package__}.classes"
    return is_replaced and getattr(method, "__name__", None) == "equals"


@cache
def _stores(kind: Any, names: tuple[str, ...], keys: tuple[Hashable, ...]) -> bool:
    return {*names} <= {*keys} and shows_attributes(kind, names)


def shows_attributes(kind: type, names: Iterable[str]) -> bool:
    """Whether reading these attributes gives the stored values, and runs no code."""
    members = (getattr_static(kind, name, None) for name in names)
    descriptors = {type(each) for each in members if hasattr(type(each), "__get__")}
    return descriptors <= {MemberDescriptorType} and not any(
        type(vars(each).get("__getattribute__")) is FunctionType for each in kind.__mro__
    )
