"""Lets the rules and properties judge a server whose writes take effect later (`raft_ref.disk`).

Such a server has two persistent states: the one in memory, and the one that is durable. A crash may
lose the difference, and that is no bug, as long as no message has relied on it. So a restart is
checked as a step from the durable state (`from_durable_state`).

The classes here add the disk to a server's state: `DiskState` for raft-ref's own Raft, the *core*,
and `ReportedState` for another implementation.
"""

from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field, fields, replace
from operator import attrgetter

from raft_ref.disk import AsyncDisk
from raft_ref.events import Restart
from raft_ref.messages import Message
from raft_ref.types import Follower, Index, Log, Members, NodeState, PersistentState
from spec.observation.shared_log import differences
from spec.property_forms import Step


@dataclass(frozen=True, slots=True)
class ExtendedState(NodeState):
    """The state of a server, and something beside it that a subclass adds."""

    server: NodeState = field(default_factory=NodeState)
    """The state itself; of a subclass, if the server remembers more than Raft requires."""


@dataclass(frozen=True, slots=True)
class DiskState(ExtendedState):
    """The volatile state of a server, and its disk."""

    disk: AsyncDisk = field(default_factory=AsyncDisk)


@dataclass(frozen=True, slots=True)
class StorageReport:
    """The faults of a server's disk, and the index of its durable state machine."""

    has_error: bool = False
    """Whether a call to its storage has returned an error since its last start."""
    is_armed: bool = False
    """Whether a later call will return an error."""
    has_stopped: bool = False
    """Whether it has stopped because of an error or of damage."""
    damaged_from: Index = 0
    """The lowest index whose record has been damaged in this run; 0 without damage."""
    resumed_at: Index | None = None
    """The last index that its state machine held at the last start, if that is reported."""
    reports_restores: bool = False
    """Whether it reports each snapshot that its state machine loads after the start."""

    @property
    def is_faulty(self) -> bool:
        """Whether the server may stop or stay silent, since its disk has failed."""
        return self.has_error or self.damaged_from > 0


NO_STORAGE_REPORT = StorageReport()


@dataclass(frozen=True, slots=True)
class ReportedState(NodeState):
    """The state of a server that reports its disk and members, as other implementations do."""

    disk: AsyncDisk | None = None
    """None if the server writes synchronously."""
    members: Members | None = field(default=None, kw_only=True)
    """The members that it says are in force; None if it does not say."""
    skips_pre_vote: bool = field(default=False, kw_only=True)
    """Whether it is configured to campaign without asking for pre-votes."""
    reports_timer: bool = field(default=False, kw_only=True)
    """Whether its outputs show the resets of its election timer."""
    has_strict_timer: bool = field(default=False, kw_only=True)
    """Whether it declares the narrower causes for a reset that etcd raft and its ports have."""
    has_equal_timeouts: bool = field(default=False, kw_only=True)
    """Whether a majority of its cluster shares one fixed election timeout."""
    storage: StorageReport = field(default=NO_STORAGE_REPORT, kw_only=True, repr=False)

    @property
    def has_pending_work(self) -> bool:
        """Whether it may still be handling an earlier event."""
        return bool(self.disk and self.disk.writes)

    @property
    def may_await_members(self) -> bool:
        """Whether the members of its snapshot may still wait for its disk or apply thread."""
        return False


@dataclass(frozen=True, slots=True)
class Released:
    """An observation among the outputs of a step: exactly these messages left the server.

    Without it, every message has left that no longer waits for a write. That is true of the core,
    but another implementation may also drop a message that waits, or send a copy of it.
    """

    messages: frozenset[Message]


@dataclass(frozen=True, slots=True)
class Acknowledged:
    """An observation among the outputs of a restart: the state that the crash had to leave.

    It stands for the disk of a server that shows none, and `spec.extensions.disk.losable` derives
    it. Without it, such a server must keep its whole persistent state. After a fault, it replaces
    the disk that a server shows; see `spec.extensions.disk.faults`.
    """

    persistent: PersistentState


def acknowledged_disk(outputs: Iterable[object]) -> AsyncDisk | None:
    """The disk for which the `Acknowledged` among the ``outputs`` of a restart stands, if any."""
    states = (output.persistent for output in outputs if isinstance(output, Acknowledged))
    return next(map(AsyncDisk, states), None)


def disk_at_crash[E: Hashable, O: Hashable](step: Step[NodeState, E, O]) -> AsyncDisk | None:
    """The disk from which ``step`` restarts; None if it is no restart, or may lose nothing."""
    if not isinstance(step.event, Restart):
        return None
    return acknowledged_disk(step.outputs) or disk_of(step.before)


def with_disk(server: NodeState, disk: AsyncDisk) -> DiskState:
    """``server`` with its ``disk``."""
    return _disk_state(*_fields_of(server), server=server, disk=disk, forwarding=server.forwarding)


_disk_state: Callable[..., DiskState] = DiskState
_fields_of = attrgetter(*(each.name for each in fields(NodeState) if not each.kw_only))


def disk_of(state: NodeState) -> AsyncDisk | None:
    """The disk of a server; None if it is synchronous."""
    while isinstance(state, ExtendedState):
        if isinstance(state, DiskState):
            return state.disk
        state = state.server
    return state.disk if isinstance(state, ReportedState) else None


def storage_of(state: NodeState) -> StorageReport:
    """What a server reports about its storage. The core's storage has no faults."""
    return state.storage if isinstance(state, ReportedState) else NO_STORAGE_REPORT


def reported_members(state: NodeState) -> Members | None:
    """The members that a server says are in force. No quorum is ever counted by them."""
    while isinstance(state, ExtendedState):
        state = state.server
    return state.members if isinstance(state, ReportedState) else None


def after_crash(state: NodeState, disk: AsyncDisk, kept: Index = 0) -> NodeState:
    """``state`` without what a crash loses of the persistent state.

    A restart is judged as a step from here. What no output has promised may be lost: a term, a
    vote, entries; and even entries that the server knew to be committed, since others hold them.
    The durable log is known to match the lost one at least up to ``kept``.
    """
    if disk.durable == state.persistent:
        return state
    kept = max(kept, last_common_index(state.log, disk.durable.log))
    return replace(
        state,
        persistent=disk.durable,
        role=Follower(),
        commit_index=min(state.commit_index, kept),
        last_applied=min(state.last_applied, kept),
    )


@dataclass(frozen=True)
class Recovery[E: Hashable, O: Hashable](Step[NodeState, E, O]):
    """A restart, as a step from the state that the crash has left."""

    crashed: NodeState
    """The state before the crash."""

    @property
    def last_observed(self) -> NodeState:
        """The state before the crash. No property has checked what was on the disk."""
        return self.crashed


def from_durable_state[E: Hashable, O: Hashable](
    step: Step[NodeState, E, O],
) -> Step[NodeState, E, O]:
    """``step``; if it is a restart, from the state that the crash has left."""
    disk = disk_at_crash(step)
    if disk is None or (left := after_crash(step.before, disk)) is step.before:
        return step
    return Recovery(step.node, left, step.event, step.after, step.outputs, step.before)


def last_common_index(log: Log, other: Log) -> Index:
    """The last index up to which two logs are known to be the same."""
    if log is other:
        return log.last_index
    if not (holds_base(log, other) and holds_base(other, log)):
        return min(log.snapshot_index, other.snapshot_index)
    first = next(differences(log, other), None)
    return min(log.last_index, other.last_index) if first is None else first - 1


def holds_base(log: Log, other: Log) -> bool:
    """Whether ``log``, or its snapshot, has the entry with which the snapshot of ``other`` ends."""
    index = other.snapshot_index
    return index < log.snapshot_index or log.term_at(index) == other.snapshot_term
