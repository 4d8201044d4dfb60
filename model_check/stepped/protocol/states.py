"""The JSON types of the field ``state`` in an adapter's replies: what it shows of a Raft server.

An adapter runs another Raft one event at a time, and reports the server's state after each. A field
that it cannot observe is left out (``UNSET``). `reported_state` translates the rest for the checks.
The published schema of the protocol is generated from these types.
"""

from collections.abc import Set
from typing import TYPE_CHECKING

from msgspec import UNSET, UnsetType

from model_check.encoding.entries import EntryRun
from model_check.encoding.messages import MessagePart
from model_check.encoding.number_sets import NumberRanges, lowest_absent
from model_check.encoding.values import ConfigurationPart, Natural, NodeNumber, ProtocolPart
from model_check.stepped.protocol.custom import ListedEventPart, OpenCallPart
from raft_ref import RoleName

if TYPE_CHECKING:
    _Reads = Set[int]
else:  # for an abstract set, msgspec would decode one that cannot be hashed
    _Reads = frozenset[Natural]


class ReadsPart(ProtocolPart, frozen=True, kw_only=True):
    """The reads that a server may still answer, and its rounds."""

    pending: NumberRanges
    round: Natural
    expired: Natural = 0


class ReadProgress(ProtocolPart, frozen=True, kw_only=True):
    """The reads and rounds of a server. They determine which events can happen next."""

    pending: _Reads
    """The reads that it may still answer. One that disappears without an answer is lost."""
    round: Natural
    """The last round that it has begun in its term."""
    expired: Natural = 0
    """The last round of its term whose lease has expired."""

    def as_data(self) -> dict[str, object]:
        """Return the fields as JSON data, for descriptions."""
        return {"pending": sorted(self.pending), "round": self.round, "expired": self.expired}

    def free_id(self) -> int:
        """The lowest number that no pending read has."""
        return lowest_absent(self.pending)


class StoredPart(ProtocolPart, frozen=True, kw_only=True):
    """The observable part of a persistent state."""

    current_term: Natural | UnsetType = UNSET
    voted_for: NodeNumber | UnsetType | None = UNSET
    log: list[EntryRun] | UnsetType = UNSET
    log_kept: Natural = 0
    """The number of entries that precede `log`, and are left out: they are the first ones of
    ``state.log`` in the server's previous reply."""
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
    reads: ReadsPart | UnsetType = UNSET
    members: ConfigurationPart | UnsetType = UNSET
    backlog: Natural | UnsetType = UNSET
    """The number of items that wait for the thread that applies."""
    shut_down: bool = False
    """Whether the server has stopped, and ignores all events but a restart."""
    disk_error: bool = False
    """Whether a call to the storage has returned an error since the last start."""
    fault_armed: bool = False
    """Whether a later call to the storage will return an error."""
    damaged_from: Natural = 0
    """The lowest index whose record has been damaged in this run."""
    resumed_at: Natural | None = None
    """The last index that a durable state machine held at the last start."""
    skips_pre_vote: bool = False
    """Whether the server is configured to campaign without asking for pre-votes."""
    due: tuple[ListedEventPart, ...] = ()
    """The custom events that the application owes, the most urgent first."""
    offered: tuple[ListedEventPart, ...] = ()
    """The custom events that matter in this state."""
    open_calls: tuple[OpenCallPart, ...] = ()
    busy: bool = False
    """Whether the server must take its due events before it can crash."""
