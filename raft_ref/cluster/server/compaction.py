"""Decides when a Raft server takes a snapshot, and when it discards its log (dissertation §5.1).

`snapshots` asks `Compaction` for both decisions. The file itself is written by a *job*, away from
the server's loop.

A snapshot is due when the log has grown about as large as the last snapshot (§5.1.2). So writing
snapshots takes a bounded share of the disk's time, and the log stays in proportion to the store.

The server keeps working while the file is written (see `overlay`). A leader then keeps its entries
for a while if a follower that answers still needs them. Otherwise a follower that lags a little
would need a whole snapshot, and one that is receiving a snapshot would have to begin again.

It keeps them for up to 20 election timeouts of silence, or until three more snapshots are due. A
leader rewrites a snapshot that a follower rejects as damaged.
"""

from dataclasses import dataclass

from raft_ref.cluster.server.jobs import JobResult, WriteSnapshot
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.server.storage import SnapshotFile
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import Index

MAX_CHUNK = 2**20
"""The most bytes of a snapshot in one frame."""

ENTRY_WEIGHT = 1000
"""For the proportion to a snapshot, an entry counts as at least this many bytes."""

MAX_STRETCH = 10
"""A large snapshot raises the limit on entries at most this many times: the core copies the
references to all entries whenever it appends one."""

MAX_HELD = 3
"""A leader discards entries that a follower needs once this many further snapshots would be due."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SnapshotPolicy:
    """The settings of snapshots.

    Raises:
        ValueError: if one is out of its range.
    """

    entries: int = 5000
    """While the store is small, a snapshot is taken after this many entries."""
    size: int = 4 * 2**20
    """Or after commands of this many bytes, if that is sooner."""
    chunk: int = 2**18
    """The bytes that a server asks for at once, when it receives a snapshot."""

    def __post_init__(self) -> None:
        if min(self.entries, self.size) < 1 or not 1 <= self.chunk <= MAX_CHUNK:
            raise ValueError(
                f"entries and size of snapshots must be at least 1, and chunk 1 to {MAX_CHUNK:,}"
            )


@dataclass(slots=True)
class Compaction:
    """The snapshots that one server takes."""

    policy: SnapshotPolicy = SnapshotPolicy()
    base: SnapshotFile | None = None
    """The snapshot that ends with the base of the log."""
    written: SnapshotFile | None = None
    """A later one that is durable, but whose entries are still in the log."""
    is_suspect: bool = False
    """Whether the file of the base is damaged, so that another snapshot is due."""
    entries: int = 0
    """The number of entries applied since the last snapshot began."""
    size: int = 0
    """The size of their commands."""
    _is_writing: bool = False
    _not_before: Seconds = 0.0
    _has_failed: bool = False

    @property
    def is_busy(self) -> bool:
        """Whether a snapshot has begun, and its entries are still in the log."""
        return self._is_writing or self.written is not None

    def begin(self, now: Seconds, applied: Index, machine: StateMachine) -> WriteSnapshot | None:
        """The job for a snapshot of a state machine, if one is due."""
        is_due = self.is_suspect or self._has_failed or self._has_grown(1)
        if not is_due or self.is_busy or now < self._not_before:
            return None
        if applied <= (self.base.index if self.base else 0):
            return None
        self._is_writing = True
        self.entries = 0
        self.size = 0
        return WriteSnapshot(applied, machine.freeze())

    def finish(self, result: JobResult, machine: StateMachine, retry_at: Seconds) -> None:
        """Take the result of that job. If it has failed, another begins at ``retry_at``."""
        machine.thaw()
        self._is_writing = False
        self._has_failed = not isinstance(result, SnapshotFile)
        if not isinstance(result, SnapshotFile):
            self._not_before = retry_at
        elif self.base is None or result.index > self.base.index:
            self.written = result

    def may_discard(self, needed_from: Index | None) -> bool:
        """Whether the log is now compacted to `written`, if followers need it from this index."""
        if self.written is None:
            return False
        is_needed = needed_from is not None and needed_from <= self.written.index
        return not is_needed or self.is_suspect or self._has_grown(MAX_HELD)

    def rebase(self, file: SnapshotFile) -> None:
        """The log now begins after this snapshot."""
        if file is not self.written:
            self.entries = self.size = 0
        self.base = file
        self.is_suspect = False
        if self.written is not None and self.written.index <= file.index:
            self.written = None

    def _has_grown(self, times: int) -> bool:
        policy = self.policy
        last = self.written or self.base
        if self.entries < policy.entries and self.size < policy.size:
            return False
        size = last.size if last else 0
        entries = min(max(policy.entries, size // ENTRY_WEIGHT), MAX_STRETCH * policy.entries)
        return self.entries >= times * entries or self.size >= times * max(policy.size, size)
