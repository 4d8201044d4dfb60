"""Faster forms of `dataclasses.replace` and `copy.copy`, for records that are updated in every
step.

Most steps leave most of the rule monitor's records as they are, and then no copy is made.
"""

from collections.abc import Callable
from dataclasses import fields
from functools import cache
from operator import attrgetter
from typing import Any


def changed[R](record: R, /, **values: object) -> R:
    """As `dataclasses.replace`, but ``record`` itself if it already has these values."""
    for name, value in values.items():
        if getattr(record, name) != value:
            break
    else:
        return record
    kind: Callable[..., R] = type(record)
    places, values_of = _layout(kind)
    arguments = [*values_of(record)]
    for name, value in values.items():
        arguments[places[name]] = value
    return kind(*arguments)


def shallow_copy[T](original: T) -> T:
    """As `copy.copy` for an object without slots, but several times as fast."""
    other = object.__new__(type(original))
    other.__dict__ = original.__dict__.copy()
    return other


@cache
def _layout(kind: Any) -> tuple[dict[str, int], Callable[[object], tuple[object, ...]]]:
    """The place of each field, and a function that gives the values of all."""
    names = [each.name for each in fields(kind)]
    return {name: place for place, name in enumerate(names)}, attrgetter(*names)
