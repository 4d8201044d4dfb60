"""Plain Python versions of `Mapping`'s inherited methods, and of ``getattr`` and ``hasattr``.

The symbolic interpreter reads only a subset of Python. If the code under proof calls one of the
originals, it interprets the function here instead, which stays within that subset.
"""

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


def size(self: Mapping[int, object]) -> int:
    """`MappingView.__len__`."""
    return len(self)


def has_key(self: Mapping[int, object], key: int) -> bool:
    """`KeysView.__contains__`."""
    return key in self


def has_item(self: Mapping[int, object], item: tuple[int, object]) -> bool:
    """`ItemsView.__contains__`."""
    key, value = item
    try:
        own = self[key]
    except KeyError:
        return False
    return (own,) == (value,)


VIEW_METHODS: dict[object, dict[str, object]] = {
    keys: {"__len__": size, "__contains__": has_key},
    values: {"__len__": size},
    items: {"__len__": size, "__contains__": has_item},
}
"""By view: the special methods that ask its mapping, and do not iterate."""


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
