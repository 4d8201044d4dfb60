"""The methods that a `Mapping` inherits, and some built-in functions, within the subset. These
functions are interpreted."""

from __future__ import annotations

from collections.abc import Mapping


def get(self: Mapping[int, object], key: int, default: object = None) -> object:
    """`Mapping.get`."""
    try:
        return self[key]
    except KeyError:
        return default


def contains(self: Mapping[int, object], key: int) -> bool:
    """`Mapping.__contains__`."""
    try:
        self[key]
    except KeyError:
        return False
    return True


def keys(self: Mapping[int, object]) -> tuple[int, ...]:
    """The elements of `Mapping.keys`."""
    return tuple(self)


def values(self: Mapping[int, object]) -> tuple[object, ...]:
    """The elements of `Mapping.values`."""
    return tuple(self[key] for key in self)


def items(self: Mapping[int, object]) -> tuple[tuple[int, object], ...]:
    """The elements of `Mapping.items`."""
    return tuple((key, self[key]) for key in self)


def attribute_or(owner: object, name: str, default: object) -> object:
    """``getattr`` with a default."""
    try:
        return getattr(owner, name)
    except AttributeError:
        return default


def has_attribute(owner: object, name: str) -> bool:
    """``hasattr``."""
    try:
        getattr(owner, name)
    except AttributeError:
        return False
    return True
