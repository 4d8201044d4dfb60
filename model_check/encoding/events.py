"""Generates a `msgspec` struct for each kind of Raft event, such as a timeout, for the JSON
formats.

Adapters' requests, saved runs and traces all have events, each format with its own base class and
further fields. `EventTypes` derives the subclasses from the one list in `raft_ref.event_kinds`, so
a new event appears in every format and schema by itself.
"""

import sys
from collections.abc import Iterable, Mapping
from typing import Any, Union, cast

import msgspec
from msgspec import Struct

from model_check.encoding.messages import FORMAT
from model_check.encoding.parts import Format
from model_check.encoding.values import ConfigurationPart, configuration_part, members_in
from raft_ref import Members
from raft_ref.event_kinds import EVENT_KINDS, EnvironmentEvent, EventKind, kind_of

_PUBLISHED_STEMS = {"transfer": "BeginTransfer", "read": "BeginRead", "change": "BeginChange"}
"""The type names that the schemas of adapters and schedules use for these events. Their
`regular_stem` would collide with a class of the core."""


def published_stem(kind: EventKind) -> str:
    """The first part of the name of an event's types, such as ``QuorumCheck``."""
    return _PUBLISHED_STEMS.get(kind.name) or regular_stem(kind)


def regular_stem(kind: EventKind) -> str:
    """Return the name of an event in the style of a class name, such as ``QuorumCheck``."""
    return kind.name.title().replace("_", "")


def subtype[S: Struct](
    base: type[S], name: str, tag: str, doc: str, fields: Iterable[tuple[str, Any]] = ()
) -> type[S]:
    """A subclass of ``base``. It is added to the module of ``base``, where pickle looks for it."""
    made = msgspec.defstruct(
        name,
        fields,
        bases=(base,),
        namespace={"__doc__": doc},
        module=base.__module__,
        tag=tag,
        frozen=True,
        kw_only=True,
    )
    setattr(sys.modules[base.__module__], name, made)
    return cast("type[S]", made)


def event_type[S: Struct](base: type[S], name: str, kind: EventKind, values: Format) -> type[S]:
    """Define the subclass of ``base`` for one kind of event. ``values`` encodes its argument."""
    shapes = [kind.argument.shape] if kind.argument else []
    fields = [(kind.argument_name, values.type_of(shape)) for shape in shapes]
    return subtype(base, name, kind.name, kind.summary, fields)


def union_of(*types: type) -> Any:
    """Return the union of ``types``, which are generated at run time."""
    return Union[types]  # noqa: UP007 - generated at run time


class EventTypes[S: Struct]:
    """A `msgspec` type for each kind of event, for a format that refers to servers by number."""

    def __init__(self, base: type[S], suffix: str) -> None:
        self.types: Mapping[str, type[S]] = {
            name: event_type(base, published_stem(kind) + suffix, kind, FORMAT)
            for name, kind in EVENT_KINDS.items()
        }
        """The type of each event, by the event's name."""
        self._kinds = {made: EVENT_KINDS[name] for name, made in self.types.items()}

    def part(self, event: EnvironmentEvent, **others: object) -> S:
        """Encode ``event``. ``others`` are the fields of the base class."""
        kind = kind_of(event)
        if kind.argument is not None:
            value = kind.argument_of(event)
            is_members = isinstance(value, Members)
            others[kind.argument_name] = configuration_part(value) if is_members else value
        return self.types[kind.name](**others)

    def event(self, part: S) -> EnvironmentEvent:
        """Decode the event in ``part``."""
        kind = self._kinds[type(part)]
        value = getattr(part, kind.argument_name, None)
        return kind.event_with(members_in(value) if isinstance(value, ConfigurationPart) else value)
