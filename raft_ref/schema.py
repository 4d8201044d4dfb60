"""Shapes: the declarations of the core's values as data, read from the annotations of their fields.

A field is declared once, in its dataclass. A number or text that identifies something carries its
`Kind` in its annotation: `raft_ref.NodeId` is ``Annotated[int, Kind.SERVER]``. The rest of the code
derives from the shape what depends on a declaration: JSON (`raft_ref.codec`), renaming under
symmetry, limits on the wire, the formats of adapters, traces and vectors, symbols of the proof, and
text.

Such code is a ``match`` over the seven shapes, so a new field or a new member of a sum type needs
no change there.
"""

import types
from collections.abc import Mapping
from dataclasses import dataclass, fields
from enum import Enum
from functools import cache
from typing import Annotated, Final, Union, get_args, get_origin, get_type_hints

EXTENSION: Final = {"extension": True}
"""Metadata of a field that belongs to an extension. If such a field has its default, the value is
one of Figure 2, and its JSON omits the field."""


class Kind(Enum):
    """The kind of thing that a number or text identifies."""

    SERVER = "server"
    TERM = "term"
    INDEX = "index"
    COMMAND = "command"


@dataclass(frozen=True, slots=True)
class AtLeast:
    """In an annotation: the minimum of a number."""

    least: int


@dataclass(frozen=True, slots=True)
class JsonName:
    """In the annotation of a field: its name in JSON, if that differs."""

    name: str


@dataclass(frozen=True, slots=True)
class Scalar:
    """A number, a Boolean or a text."""

    type: type[int] | type[bool] | type[str]
    kind: Kind | None = None
    least: int = 0
    """The minimum, if it is a number."""


@dataclass(frozen=True, slots=True)
class Nullable:
    """A value that may be None."""

    item: Shape


@dataclass(frozen=True, slots=True)
class Array:
    """A tuple of any length."""

    item: Shape


@dataclass(frozen=True, slots=True)
class SetOf:
    """A frozenset."""

    item: Shape


@dataclass(frozen=True, slots=True)
class MapOf:
    """A mapping that is a dataclass with a field ``pairs``, such as `raft_ref.IndexMap`."""

    type: type
    key: Shape
    value: Shape


@dataclass(frozen=True, slots=True)
class Record:
    """A dataclass; see `fields_of`."""

    type: type


@dataclass(frozen=True, slots=True)
class Sum:
    """One of several dataclasses."""

    members: tuple[type, ...]


Shape = Scalar | Nullable | Array | SetOf | MapOf | Record | Sum


@dataclass(frozen=True, slots=True)
class Field:
    """The declaration of a field of a dataclass."""

    name: str
    json_name: str
    shape: Shape
    is_extension: bool
    default: object
    """The default value; `dataclasses.MISSING` if the field is required."""


class ShapelessField(TypeError):
    """No shape describes a field of a dataclass. The argument names the field."""


def fields_of(value_type: type) -> tuple[Field, ...]:
    """The fields of a dataclass, in the order of their declaration.

    Raises:
        TypeError: if ``value_type`` is not a dataclass, or a field has no shape.
    """
    return _fields_of(value_type)


@cache
def _fields_of(value_type: type) -> tuple[Field, ...]:
    annotations = get_type_hints(value_type, include_extras=True)
    return tuple(
        Field(
            each.name,
            _json_name(annotations[each.name], each.name),
            _shape_of_field(annotations[each.name], f"{value_type.__name__}.{each.name}"),
            each.metadata == EXTENSION,
            each.default,
        )
        for each in fields(value_type)
    )


def _shape_of_field(annotation: object, place: str) -> Shape:
    try:
        return shape_of(annotation)
    except TypeError as error:
        raise ShapelessField(f"{place}: {error}") from None


@cache
def shape_of(annotation: object) -> Shape:
    """The shape of the values that an annotation allows.

    Raises:
        TypeError: if no shape describes these values.
    """
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Annotated:
        return _scalar(*arguments) if isinstance(arguments[0], type) else shape_of(arguments[0])
    if annotation is int or annotation is bool or annotation is str:
        return _scalar(annotation)
    if origin in (types.UnionType, Union):
        others = tuple(each for each in arguments if each is not types.NoneType)
        item = shape_of(others[0]) if len(others) == 1 else Sum(others)
        return item if len(others) == len(arguments) else Nullable(item)
    if origin is tuple and arguments[1:] == (...,):
        return Array(shape_of(arguments[0]))
    if origin is frozenset:
        return SetOf(shape_of(arguments[0]))
    if isinstance(annotation, type) and issubclass(annotation, Mapping):
        ((_, pairs),) = get_type_hints(annotation, include_extras=True).items()
        key, value = get_args(get_args(pairs)[0])
        return MapOf(annotation, shape_of(key), shape_of(value))
    if isinstance(annotation, type) and hasattr(annotation, "__dataclass_fields__"):
        return Record(annotation)
    raise TypeError(f"no shape describes the values of this annotation: {annotation!r}")


def members_of(sum_type: object) -> tuple[type, ...]:
    """The members of a sum type, such as `raft_ref.Message`."""
    shape = shape_of(sum_type)
    return shape.members if isinstance(shape, Sum) else ()


def _json_name(annotation: object, name: str) -> str:
    details = get_args(annotation) if get_origin(annotation) is Annotated else ()
    return next((each.name for each in details if isinstance(each, JsonName)), name)


def _scalar(scalar_type: type, *details: object) -> Scalar:
    kind = next((each for each in details if isinstance(each, Kind)), None)
    least = max((each.least for each in details if isinstance(each, AtLeast)), default=0)
    return Scalar(scalar_type, kind, least)
