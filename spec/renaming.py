"""Renames the servers and the clients' commands in a state, message or other value of `raft_ref`.

Raft treats all servers alike, and never looks into a command. So two states that differ only by
swapping S1 and S2 behave alike, and the model checker stores only one of them (symmetry reduction).

`rename` needs no code for each type: a value's declaration gives the *shape* of each field, which
says where it holds servers or commands (`raft_ref.schema`). This also covers subclasses.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import cache
from typing import Any, assert_never, cast

from raft_ref.schema import (
    Array,
    Kind,
    MapOf,
    Nullable,
    Record,
    Scalar,
    SetOf,
    Shape,
    Sum,
    fields_of,
)
from spec.property_forms import Renaming

type _Renamer = Callable[[Any, Renaming], Any]


def rename[V](value: V, renaming: Renaming) -> V:
    """``value``, a dataclass, with all servers and commands in it renamed.

    Raises:
        TypeError: if a field has a type without a shape.
    """
    value_type: type = type(value)
    renamer = _of_type(value_type)
    return value if renamer is None else cast(V, renamer(value, renaming))


@cache
def _of_type(value_type: type) -> _Renamer | None:
    """The function that renames values of this type; None if they contain no names."""
    of_fields = {
        field.name: renamer
        for field in fields_of(value_type)
        if (renamer := _of_shape(field.shape)) is not None
    }
    if not of_fields:
        return None

    def renamed(value: Any, renaming: Renaming) -> Any:
        changes = {
            name: renamer(getattr(value, name), renaming) for name, renamer in of_fields.items()
        }
        return replace(value, **changes)

    return renamed


def _of_shape(shape: Shape) -> _Renamer | None:
    """The function that renames values of this shape; None if they contain no names."""
    match shape:
        case Scalar(kind=Kind.SERVER):
            return lambda server, renaming: renaming.node(server)
        case Scalar(kind=Kind.COMMAND):
            return lambda command, renaming: renaming.value(command)
        case Scalar():
            return None
        case Nullable(item):
            return _unless_none(_of_shape(item))
        case Array(item):
            return _each(tuple, _of_shape(item))
        case SetOf(item):
            return _each(frozenset, _of_shape(item))
        case MapOf(map_type, key, value):
            return _of_map(map_type, _of_shape(key), _of_shape(value))
        case Record() | Sum():
            return rename  # by the type of the value, which may be a subclass
        case _:
            assert_never(shape)


def _unless_none(renamer: _Renamer | None) -> _Renamer | None:
    if renamer is None:
        return None
    return lambda value, renaming: None if value is None else renamer(value, renaming)


def _each(collection: Callable[[Any], Any], renamer: _Renamer | None) -> _Renamer | None:
    if renamer is None:
        return None
    return lambda items, renaming: collection(renamer(item, renaming) for item in items)


def _of_map(map_type: type, key: _Renamer | None, value: _Renamer | None) -> _Renamer | None:
    if key is None and value is None:
        return None

    def renamed(pairs: Any, renaming: Renaming) -> Any:
        found = (
            (
                at if key is None else key(at, renaming),
                held if value is None else value(held, renaming),
            )
            for at, held in pairs.items()
        )
        return map_type(tuple(sorted(found)))

    return renamed
