"""A cheaper form of a frozen dataclass.

The rule monitor creates several records in each of millions of steps, so their cost shows in every
check.
"""

from dataclasses import dataclass, field
from functools import cached_property
from typing import dataclass_transform


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def monitor_record[T](kind: type[T]) -> type[T]:
    """A dataclass that is frozen for the type checker alone. To enforce that at run time makes
    the constructor several times as slow."""
    has_derived = any(isinstance(each, cached_property) for each in vars(kind).values())
    return dataclass(slots=not has_derived, unsafe_hash="__hash__" not in vars(kind))(kind)
