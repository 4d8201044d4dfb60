"""`Aim`: all that the search of this package is told about a suspected violation.

It is only advice. A wrong aim wastes time, but each run is checked like any other.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from raft_ref import NodeId

type Quantity = Literal["term", "index", "batch", "backlog", "heartbeats", "restarts", "deliveries"]
"""Something that a run can make large. A ``batch`` is a number of commands in a row, which gives
full messages, long conflicts and followers that are far behind. A ``backlog`` is one such series
that only the leader has, and that is too long to propose anew in each run. The last three are
counts of events at one server."""


class AimedSize(NamedTuple):
    """A value at or near which a quantity may matter."""

    quantity: Quantity
    value: int


class AimedStep(NamedTuple):
    """A kind of step that may break a rule."""

    server: NodeId
    event: type | None = None
    """The class of the event; None for a delivery."""
    kind: str | None = None
    """The kind of the message that is delivered, such as ``AppendEntries``."""
    is_at_leader: bool = False


@dataclass(frozen=True, kw_only=True)
class Aim:
    """The rules, steps, sizes and commands to try on one cluster."""

    rules: frozenset[str] = frozenset()
    """The ids of the suspected rules."""
    steps: tuple[AimedStep, ...] = ()
    sizes: Mapping[AimedSize, float] = field(default_factory=dict)
    """Each with its share of the time, relative to `small_share`."""
    small_share: float = 1
    """The share of the runs without any large size."""
    commands: tuple[str, ...] = ()
    """Commands to propose among the usual ones."""
    unusual_commands: tuple[str, ...] = ()
    """Commands for runs of their own, which have the `unusual_share`."""
    unusual_share: float = 0
    long_share: float = 0
    """The share of very long runs, in which every count grows."""
