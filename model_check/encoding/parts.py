"""`msgspec` types for the JSON of the core's values, derived from their declarations.

`raft_ref.schema` describes each field of the core by a *shape*, such as a number, an array or a
record. `Format.part` walks these shapes, and generates the matching `msgspec` type:
``ConflictHintPart`` for ``ConflictHint``. `value_of` converts a decoded part back to the core's
value.

Each file format (adapters, traces, vectors) has one `Format` with its conventions, such as how it
names servers. A new kind or field of the core then needs no change there.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cache, partial
from inspect import cleandoc
from typing import Annotated, Any, Union, assert_never

import msgspec
from msgspec import UNSET, Meta, Struct

from raft_ref.schema import (
    Array,
    Field,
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

MOST = 2**53 - 1
"""The highest integer that JSON numbers represent exactly in every language."""


@dataclass(frozen=True, slots=True)
class Format:
    """The base classes and conventions by which a file format writes the core's records."""

    record: type[Struct]
    """The base class of all objects."""
    member: type[Struct]
    """The base class of objects that are members of a sum type."""
    known: Mapping[type, type[Struct]] = field(default_factory=dict)
    """The `msgspec` types that are written by hand, by the type of the core that they encode."""
    null_may_be_missing: bool = False
    server: Any = Annotated[int, Meta(ge=1, le=MOST)]
    """The type of the name of a server."""
    _made: dict[type, type[Struct]] = field(default_factory=dict)

    def part(self, value_type: type) -> type[Struct]:
        """Return the `msgspec` type that encodes values of ``value_type``."""
        return self._part(value_type, self.record)

    def union(self, members: tuple[type, ...]) -> Any:
        """Return the union of the `msgspec` types that encode the ``members`` of a sum type."""
        return Union[tuple(self._part(member, self.member) for member in members)]  # noqa: UP007 - generated at run time

    def message_fields(self, kind: type, without: tuple[str, ...] = ()) -> type[Struct]:
        """Return the type for a message's fields, except its addresses and ``without``."""
        article = "an" if kind.__name__[0] in "AEIOU" else "a"
        return self._defined(
            f"{kind.__name__}Fields",
            [
                field
                for field in fields_of(kind)
                if field.name not in ("source", "destination", *without)
            ],
            self.record,
            f"The fields of {article} ``{kind.__name__}``.",
        )

    def type_of(self, shape: Shape) -> Any:
        """Return the type annotation for the JSON of values of this shape."""
        match shape:
            case Scalar(scalar_type, kind, least):
                if kind is Kind.SERVER:
                    return self.server
                return (
                    Annotated[int, Meta(ge=least, le=MOST)] if scalar_type is int else scalar_type
                )
            case Nullable(item):
                return Union[self.type_of(item), None]  # noqa: UP007 - likewise
            case Array(item) | SetOf(item):
                return list[self.type_of(item)]  # type: ignore[misc] # generated at run time
            case MapOf(_, _, value):  # by server, its number as a string
                key = Annotated[str, Meta(pattern="^[1-9][0-9]*$")]
                return dict[key, self.type_of(value)]  # type: ignore[misc] # generated at run time
            case Record(value_type):
                return self.part(value_type)
            case Sum(members):
                return self.union(members)
            case _:
                assert_never(shape)

    def _part(self, value_type: type, base: type[Struct]) -> type[Struct]:
        if value_type in self.known:
            return self.known[value_type]
        if value_type not in self._made:
            self._made[value_type] = self._defined(
                f"{value_type.__name__}Part",
                fields_of(value_type),
                base,
                cleandoc(value_type.__doc__ or "").split("\n\n")[0].replace("\n", " "),
            )
        return self._made[value_type]

    def _defined(
        self, name: str, declared: tuple[Field, ...] | list[Field], base: type[Struct], doc: str
    ) -> type[Struct]:
        return msgspec.defstruct(
            name,
            [self._field(field) for field in declared],
            bases=(base,),
            namespace={"__doc__": doc},
            module=__name__,
            frozen=True,
            kw_only=True,
        )

    def _field(self, declared: Field) -> tuple[str, Any] | tuple[str, Any, Any]:
        shape = declared.shape
        if declared.is_extension:  # absent where it has its default
            item = shape.item if isinstance(shape, Nullable) else shape
            return declared.json_name, Union[self.type_of(item), msgspec.UnsetType], UNSET  # noqa: UP007 - likewise
        if isinstance(shape, Nullable) and self.null_may_be_missing:
            return declared.json_name, self.type_of(shape), None
        return declared.json_name, self.type_of(shape)


def value_of(value_type: type, part: Struct, **others: object) -> Any:
    """Decode ``part`` into a ``value_type``. ``others`` add or override fields."""
    for name, json_name, convert in _conversions(value_type):
        if name not in others and (data := getattr(part, json_name, UNSET)) is not UNSET:
            others[name] = data if convert is None else convert(data)
    return value_type(**others)


type _Conversion = Callable[[Any], object] | None
"""From JSON data to a value; None if they are the same."""


@cache
def _conversions(value_type: type) -> tuple[tuple[str, str, _Conversion], ...]:
    declared = fields_of(value_type)
    return tuple((field.name, field.json_name, _conversion(field.shape)) for field in declared)


def _conversion(shape: Shape) -> _Conversion:
    match shape:
        case Scalar():
            return None
        case Nullable(item):
            inner = _conversion(item)
            return inner and (lambda data: None if data is None else inner(data))
        case Array(item) | SetOf(item):
            collect = tuple if isinstance(shape, Array) else frozenset
            convert = _conversion(item)
            return collect if convert is None else lambda data: collect(map(convert, data))
        case Record(value_type):
            return partial(value_of, value_type)
        case MapOf() | Sum():
            raise TypeError(f"no message has a field of such a shape: {shape}")
        case _:
            assert_never(shape)
