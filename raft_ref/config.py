"""The settings of a server: its name, the other servers, and the extensions that are on."""

from dataclasses import dataclass, field
from typing import Annotated

from raft_ref.features import EXCLUSIVE, NEEDS
from raft_ref.schema import EXTENSION, AtLeast
from raft_ref.types import NodeId


@dataclass(frozen=True, slots=True)
class Window:
    """The limit on what a leader may have sent to one peer without an acknowledgement.

    Raises:
        ValueError: if one of the limits is below 1.
    """

    max_entries: Annotated[int, AtLeast(1)]
    max_size: Annotated[int, AtLeast(1)] | None = None
    """In characters of commands; None for no limit. The last entry sent may exceed it."""

    def __post_init__(self) -> None:
        for name in ("max_entries", "max_size"):
            limit = getattr(self, name)
            if limit is not None and limit < 1:
                raise ValueError(f"{name} of a window must be at least 1, not {limit}")


@dataclass(frozen=True, slots=True, kw_only=True)
class Config:
    """The settings of one server, which never change.

    Raises:
        ValueError: if ``id`` is not one of ``servers``, one of these is negative,
            ``max_entries_per_append`` or ``max_size_per_append`` is below 1, both kinds of reads
            are on, or an extension lacks one that it needs.
    """

    id: NodeId
    servers: frozenset[NodeId]
    """All servers of the cluster, including this one. If the members change: all that may ever be
    among them."""
    max_entries_per_append: Annotated[int, AtLeast(1)] = 64
    """The most entries in one AppendEntries. §5.3 does not limit them."""
    max_size_per_append: Annotated[int, AtLeast(1)] | None = field(default=None, metadata=EXTENSION)
    """The most characters of commands in one AppendEntries; None for no limit. A single entry may
    be longer."""
    conflict_hints: bool = field(default=False, metadata=EXTENSION)
    """Whether a rejection says where the logs conflict; see `extensions.conflict_hints`."""
    pipelining: Window | None = field(default=None, metadata=EXTENSION)
    """How much a leader may send ahead of acknowledgements; None if it does not pipeline. See
    `extensions.pipelining`."""
    noop: bool = field(default=False, metadata=EXTENSION)
    """Whether a new leader appends an entry without a command; see `extensions.noop`."""
    pre_vote: bool = field(default=False, metadata=EXTENSION)
    """Whether a server asks for pre-votes before an election; see `extensions.prevote`."""
    sticky: bool = field(default=False, metadata=EXTENSION)
    """Whether a server that has a leader ignores candidates; see `extensions.contact`."""
    check_quorum: bool = field(default=False, metadata=EXTENSION)
    """Whether a leader that no quorum answers steps down; see `extensions.contact`."""
    transfer: bool = field(default=False, metadata=EXTENSION)
    """Whether leadership can be transferred; see `extensions.transfer`."""
    snapshots: bool = field(default=False, metadata=EXTENSION)
    """Whether logs are compacted, and snapshots sent; see `extensions.snapshots`."""
    read_index: bool = field(default=False, metadata=EXTENSION)
    """Whether a leader answers reads, each after a round of heartbeats; see `extensions.reads`."""
    lease_reads: bool = field(default=False, metadata=EXTENSION)
    """Whether it answers reads, without a round while it has a lease; see `extensions.leases`."""
    follower_reads: bool = field(default=False, metadata=EXTENSION)
    """Whether followers answer reads, too; see `extensions.follower_reads`."""
    single_server_changes: bool = field(default=False, metadata=EXTENSION)
    """Whether voters can be added and removed one at a time; see `extensions.membership`."""
    joint_consensus: bool = field(default=False, metadata=EXTENSION)
    """Whether any number of voters can change, through a joint configuration."""
    auto_leave: bool = field(default=False, metadata=EXTENSION)
    """Whether a leader leaves a committed joint configuration without being asked."""
    members_on_apply: bool = field(default=False, metadata=EXTENSION)
    """Whether a configuration takes effect when it is applied, not when it is appended.

    A limit: if leaders remove themselves and their last messages are lost, it may happen that no
    server is ever elected again; see `extensions.membership`."""

    def __post_init__(self) -> None:
        for one, other in EXCLUSIVE:
            if getattr(self, one) and getattr(self, other):
                raise ValueError(f"choose {one} or {other}, not both")
        for name, needed in NEEDS.items():
            if getattr(self, name) and not any(getattr(self, each) for each in needed):
                raise ValueError(f"{name} needs {' or '.join(needed)}")
        if self.id not in self.servers:
            raise ValueError(f"server {self.id} is not one of the servers {sorted(self.servers)}")
        if min(self.servers) < 0:
            raise ValueError(f"servers must not be negative: {sorted(self.servers)}")
        if self.max_entries_per_append < 1:
            raise ValueError(
                f"max_entries_per_append must be at least 1, not {self.max_entries_per_append}"
            )
        if self.max_size_per_append is not None and self.max_size_per_append < 1:
            raise ValueError(
                f"max_size_per_append must be at least 1, not {self.max_size_per_append}"
            )

    @property
    def changes_members(self) -> bool:
        """Whether the members of the cluster can change (§6)."""
        return self.single_server_changes or self.joint_consensus

    @property
    def known(self) -> frozenset[NodeId]:
        """The servers whose messages this one accepts, whether or not they are members (§6)."""
        return self.servers

    @property
    def peers(self) -> tuple[NodeId, ...]:
        """The other servers, in ascending order."""
        return tuple(sorted(self.servers - {self.id}))
