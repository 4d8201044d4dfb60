"""Which properties a step can affect.

A property names what it observes. A step that changes none of that has no fact for the property,
and cannot violate it, so a monitor need not evaluate it.
"""

from __future__ import annotations

from typing import TypeAlias

from raft_ref.events import (
    Apply,
    NotLeader,
    ReadLost,
    ReadReady,
    ReadRequest,
    Restart,
    Restore,
    Send,
)
from spec.observation.aspects import changed_fields
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Property

Changes: TypeAlias = tuple[str, ...]
"""Words of `Property.observes`."""

_ALL: Changes = ("all",)
_OF_OUTPUTS = {
    "applied": (Apply, Restore),
    "redirect": (NotLeader,),
    "read": (ReadReady, ReadLost),
}


def changes_in(step: RaftStep) -> Changes:
    """The observations that a step changes or makes."""
    before, after = step.before, step.after
    if isinstance(step.event, Restart):  # it begins with what was durable, which may be less
        return _ALL
    found = ["read"] if isinstance(step.event, ReadRequest) else []
    for output in step.outputs:
        if not isinstance(output, Send):
            found += [
                word
                for word, kinds in _OF_OUTPUTS.items()
                if isinstance(output, kinds) and word not in found
            ]
    if before is after:
        return tuple(found)
    found += changed_fields(before, after)
    if before.log.snapshot_index != after.log.snapshot_index:  # its entries count as committed
        found.append("commit_index")
    if before.last_applied != after.last_applied:
        found.append("last_applied")
    return tuple(found)


def is_affected(item: Property, changes: Changes) -> bool:
    """Whether a step with these changes may have a fact for a property, or violate it."""
    return changes == _ALL or not (item.observes | item.observes_instead).isdisjoint(changes)
