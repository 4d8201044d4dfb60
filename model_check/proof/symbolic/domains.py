"""The classes and the magnitude of values whose content is not followed.

That is enough to tell which operations on them can raise an exception.
"""

import copyreg
import hashlib
import math
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from enum import Enum
from functools import cache
from types import FunctionType, MethodType, NoneType
from typing import Any
from uuid import UUID

from model_check.proof.symbolic.execution import RUN


class PlainData:
    """Stands for any class whose objects are shown, compared and copied without the user's code."""


class AnyObject:
    """Stands for any class at all."""


class AwareDatetime:
    """Stands for a `datetime` with a time zone, which cannot be compared with one without."""


HASH = type(hashlib.sha256())
NUMBERS = frozenset({bool, int, float})
TEXTS = frozenset({str, bytes})
CONTAINERS = (list, dict, set, deque, defaultdict, Counter, OrderedDict)
"""The built-in containers that can change."""
COLLECTIONS = (*CONTAINERS, tuple, frozenset)

LARGEST_COUNT = 2.0**64
"""The bound of a clock's reading, a term, an index or a count."""
_WIDER_BOUNDS = (LARGEST_COUNT, 2.0**128, 2.0**256, 2.0**512, math.inf)
"""Rounding absorbs the addition of one of these to the next, so that a sum keeps its bound."""
_DEPTHS = (4, 8, 16)
"""The steps in which a depth grows. Python's recursion may fail on data that has no last one."""

_USUAL: dict[type, Any] = {
    NoneType: None,
    bool: True,
    int: 2,
    float: 1.5,
    str: "a b=1",
    bytes: b"a b=1",
    datetime: datetime(2020, 1, 2),
    AwareDatetime: datetime(2020, 1, 2, tzinfo=UTC),
    timedelta: timedelta(seconds=1),
    UUID: UUID(int=1),
    HASH: hashlib.sha256(),
}
SCALARS = frozenset(_USUAL)
_OF_MAKING = ("__init__", "__post_init__", "__annotate_func__")


@dataclass(frozen=True, slots=True)
class Domain:
    """A set of values."""

    kinds: frozenset[type] = frozenset()
    """Each has one of these: a class of `SCALARS`, `PlainData` or `AnyObject`."""
    bound: float = 0.0
    """No number is further from 0. If this is infinite, a float may be so too, or be NaN."""
    is_ascii: bool = True
    """Whether all strings and bytes are."""
    depth: int = 0
    """No `PlainData` is nested more deeply."""

    @property
    def kind(self) -> type | None:
        """The class of all values; None if there is not just one."""
        if len(self.kinds) != 1 or not self.is_typed:
            return None
        (kind,) = self.kinds
        return datetime if kind is AwareDatetime else kind

    @property
    def is_typed(self) -> bool:
        """Whether all values are scalars."""
        return self.kinds <= SCALARS

    def __or__(self, other: Domain) -> Domain:
        """A domain with the values of both. A bound that grows takes a large step, so that a loop,
        or a run of any length, soon has its last one."""
        bound = self.bound if self.bound >= other.bound else other.widened().bound
        depth = self.depth
        if other.depth > depth:
            depth = next(each for each in _DEPTHS if each >= other.depth)
        return Domain(self.kinds | other.kinds, bound, self.is_ascii and other.is_ascii, depth)

    @property
    def has_huge_integers(self) -> bool:
        """Whether an integer may be too large for a float, or for a text."""
        return int in self.kinds and math.isinf(self.bound)

    @property
    def may_be_nan(self) -> bool:
        """Whether a float may be NaN or infinite."""
        return float in self.kinds and math.isinf(self.bound)

    def widened(self) -> Domain:
        """The domain with the next of a few bounds."""
        if self.kinds.isdisjoint(NUMBERS):
            return self
        return replace(self, bound=next(each for each in _WIDER_BOUNDS if each >= self.bound))

    def only(self, kind: type) -> Domain:
        """Its values of one kind."""
        bound = self.bound if kind in NUMBERS else 0.0
        return Domain(frozenset({kind}), bound, self.is_ascii or kind not in TEXTS)

    def ordered_kinds(self) -> list[type]:
        """The kinds, in the same order in every process."""
        return sorted(self.kinds, key=lambda each: each.__name__)

    def usual_samples(self) -> list[Any]:
        """A value of each class. It shows nothing about the others but what their class decides."""
        return [_USUAL[each] for each in self.ordered_kinds()]

    def has_class_of(self, value: object) -> bool:
        """Whether a real value is of one of its kinds."""
        return not self.is_typed or domain_of_constant(value).kinds <= self.kinds


NOTHING = Domain()
PLAIN = Domain(frozenset({PlainData}))
ANYTHING = Domain(frozenset({AnyObject}))
COUNTS = Domain(frozenset({int}), LARGEST_COUNT)
ASCII_TEXT = Domain(frozenset({str}))
ANY_BYTES = Domain(frozenset({bytes}), is_ascii=False)
ANY_TEXT = Domain(frozenset({str}), is_ascii=False)


def domain_of_data(parts: Sequence[Domain]) -> Domain:
    """The domain of a container or a dataclass. It is plain only if no part, and no depth, can make
    Python fail to show, compare or copy it."""
    depth = 1 + max((each.depth for each in parts), default=0)
    is_odd = any(it.has_huge_integers or it.kinds & {AnyObject, HASH} for it in parts)
    return ANYTHING if is_odd or depth > _DEPTHS[-1] else replace(PLAIN, depth=depth)


def domain_of_kind(kind: type | None) -> Domain:
    """All values of a class."""
    if kind not in SCALARS:
        return ANYTHING
    kinds = {datetime, AwareDatetime} if kind is datetime else {kind}
    return Domain(frozenset(kinds), math.inf if kind in NUMBERS else 0.0, kind not in TEXTS)


def domain_of_constant(value: Any) -> Domain:
    """The least domain that has a real value."""
    kind = type(value)
    if kind is datetime and value.tzinfo is not None:
        kind = AwareDatetime if type(value.tzinfo) is type(UTC) else AnyObject
    elif kind not in SCALARS:
        is_plain = isinstance(value, Enum) and is_plain_class(kind)
        return PLAIN if is_plain and not has_special_methods(type(value._value_)) else ANYTHING
    bound = magnitude(value) if kind in NUMBERS else 0.0
    return Domain(frozenset({kind}), bound, kind not in TEXTS or value.isascii())


def magnitude(number: float) -> float:
    """The `Domain.bound` of a number."""
    return float(abs(number)) if abs(number) < 2**1023 else math.inf


def is_plain_class(kind: type) -> bool:
    """Whether Python shows and copies an instance by its default rules, and `pickle` finds it."""
    found: object = sys.modules.get(kind.__module__)
    for name in kind.__qualname__.split("."):
        found = getattr(found, name, None)
    return found is kind and kind not in copyreg.dispatch_table and not has_special_methods(kind)


def has_special_methods(kind: type) -> bool:
    """Whether showing, comparing or copying an instance may run the user's code."""
    return _has_special_methods(kind)


@cache
def _has_special_methods(kind: Any) -> bool:
    members = (each for base in kind.__mro__ for each in vars(base).items())
    special = (it for name, it in members if name.startswith("__") and name not in _OF_MAKING)
    return any(map(is_users_function, special))


def is_users_function(value: Any) -> bool:
    """Whether a value is a rewritten function, or wraps one as `reprlib.recursive_repr` does."""
    if type(value) in (staticmethod, classmethod, MethodType):
        return is_users_function(value.__func__)
    if type(value) is not FunctionType:
        return False
    is_rewritten = value.__code__.co_filename in RUN.files
    return is_rewritten or is_users_function(getattr(value, "__wrapped__", None))
