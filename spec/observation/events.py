"""Events at a server, as a monitor observes them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

from raft_ref.disk import ServerEvent
from raft_ref.types import NodeId


@dataclass(frozen=True, slots=True)
class UnknownMessage:
    """A message has arrived that the monitor cannot read, of this kind."""

    source: NodeId | None
    """The sender; None where it stands for any messages from any server."""
    kind: str


ObservedEvent: TypeAlias = ServerEvent | UnknownMessage
"""An event at a server, as a monitor sees it."""
