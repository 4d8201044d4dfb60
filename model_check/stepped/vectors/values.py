"""The JSON of the core's values as types; `raft_ref.codec` writes and reads it.

The types are derived from the core's own, and a schema is generated from them. An optional field
belongs to an extension, which is off where the field is missing.
"""

from typing import TYPE_CHECKING

from msgspec import Struct

from model_check.encoding.parts import Format
from raft_ref import Config, Event, NodeState, Output
from raft_ref.schema import members_of


class VectorPart(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """An object in a file of vectors."""


def _without_part(name: str) -> str:
    return name.removesuffix("Part")


class Tagged(VectorPart, frozen=True, kw_only=True, tag_field="type", tag=_without_part):
    """A member of a sum type, with its name."""


FORMAT = Format(record=VectorPart, member=Tagged)

if TYPE_CHECKING:
    ConfigPart = Struct
    NodeStatePart = Struct
    EventPart = Struct
    OutputPart = Struct
else:
    ConfigPart = FORMAT.part(Config)
    NodeStatePart = FORMAT.part(NodeState)
    EventPart = FORMAT.union(members_of(Event))
    OutputPart = FORMAT.union(members_of(Output))
