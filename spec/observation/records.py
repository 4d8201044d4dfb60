"""Cheaper forms of a frozen dataclass and of `functools.cached_property`.

The rule monitor creates several records in each of millions of steps, so their cost shows in every
check.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeVar, dataclass_transform

__all__ = ["derived", "monitor_record"]

_T = TypeVar("_T")


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def monitor_record(kind: type[_T]) -> type[_T]:
    """A dataclass that is frozen for the type checker alone. To enforce that at run time makes
    the constructor several times as slow."""
    has_derived = any(isinstance(each, _Derived) for each in vars(kind).values())
    return dataclass(slots=not has_derived, unsafe_hash="__hash__" not in vars(kind))(kind)


class _Derived:
    """As `functools.cached_property`, which takes a lock in Python 3.11."""

    def __init__(self, compute: Callable[[Any], object]) -> None:
        self._compute = compute
        self._name = compute.__name__
        self.__doc__ = compute.__doc__

    def __get__(self, record: object, owner: type | None = None) -> object:
        if record is None:
            return self
        value = self._compute(record)
        setattr(record, self._name, value)
        return value


if TYPE_CHECKING:
    from functools import cached_property as derived
else:
    derived = _Derived
