"""The state of a server, as an adapter reports it."""

from __future__ import annotations

from itertools import count

from msgspec import UNSET, UnsetType

from model_check.oracle.wire.messages import MessagePart
from model_check.oracle.wire.values import (
    ConfigurationPart,
    EntryPart,
    Natural,
    NodeNumber,
    ProtocolPart,
)
from raft_ref import RoleName


class ReadProgress(ProtocolPart, frozen=True, kw_only=True):
    """The reads and rounds of a server. They determine which events can happen next."""

    pending: frozenset[Natural]
    """The reads that it may still answer. One that disappears without an answer is lost."""
    round: Natural
    """The last round that it has begun in its term."""
    expired: Natural = 0
    """The last round of its term whose lease has expired."""

    def free_id(self) -> int:
        """The lowest number that no pending read has."""
        return next(each for each in count(1) if each not in self.pending)


class StoredPart(ProtocolPart, frozen=True, kw_only=True):
    """The observable part of a persistent state."""

    current_term: Natural | UnsetType = UNSET
    voted_for: NodeNumber | UnsetType | None = UNSET
    log: list[EntryPart] | UnsetType = UNSET
    snapshot_index: Natural = 0
    snapshot_term: Natural = 0
    snapshot_members: ConfigurationPart | UnsetType = UNSET


class WritePart(ProtocolPart, frozen=True, kw_only=True):
    """An outstanding write."""

    durable: StoredPart
    """The whole state on the disk once this write is completed."""
    messages: list[MessagePart]
    """The messages that the server has made, and holds back until then."""


class DiskPart(ProtocolPart, frozen=True, kw_only=True):
    """The disk of a server that goes on while it writes."""

    durable: StoredPart
    """The state that a crash keeps."""
    writes: list[WritePart]
    """The outstanding writes, the oldest first."""


class StatePart(StoredPart, frozen=True, kw_only=True):
    """The observable state of a server."""

    role: RoleName | UnsetType = UNSET
    commit_index: Natural | UnsetType = UNSET
    disk: DiskPart | UnsetType = UNSET
    in_contact: bool | UnsetType = UNSET
    transferee: NodeNumber | UnsetType | None = UNSET
    reads: ReadProgress | UnsetType = UNSET
    members: ConfigurationPart | UnsetType = UNSET
    backlog: Natural | UnsetType = UNSET
    """The number of items that wait for the thread that applies."""
    shut_down: bool = False
    """Whether the server has stopped, and ignores all events but a restart."""
    skips_pre_vote: bool = False
    """Whether the server is configured to campaign without asking for pre-votes."""
