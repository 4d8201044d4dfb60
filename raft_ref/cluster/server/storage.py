"""The interface by which a server saves its term, vote and log (Figure 2, persistent state).

The Raft core returns whole states, but a disk should write only what is new. So `change_between`
computes a `Change`, which `driver` gives to a `Storage`: SQLite in a live server, and memory in a
simulation. The *base* of a log is the last entry that a snapshot has replaced.
"""

from dataclasses import dataclass, replace
from typing import Protocol

from raft_ref.types import Entry, Index, Log, Members, NodeId, PersistentState, Term


@dataclass(frozen=True, slots=True)
class Identity:
    """The server and the cluster that a stored state belongs to."""

    server: NodeId
    cluster: str
    members: tuple[NodeId, ...]
    """The servers that have founded the cluster, ascending; none if it has yet to learn them."""


class StorageError(Exception):
    """The persistent state is damaged, or may not have been saved. The server must stop."""


@dataclass(frozen=True, slots=True)
class SnapshotFile:
    """A file with the state machine as of the entry at ``index``."""

    name: str
    index: Index
    size: int
    checksum: bytes
    """Its SHA-256."""


@dataclass(frozen=True, slots=True)
class StoredBase:
    """The last entry that a snapshot has replaced, the members as of it, and the snapshot."""

    index: Index
    term: Term
    members: Members | None
    file: SnapshotFile | None


@dataclass(frozen=True, slots=True)
class Change:
    """The difference between two persistent states: term, vote, and both ends of the log."""

    current_term: Term
    voted_for: NodeId | None
    start: Index
    """The log before this index is unchanged. From this index on, it consists of ``entries``."""
    entries: tuple[Entry, ...] = ()
    base: StoredBase | None = None
    """The new base of the log, which is before ``start``; None if it is unchanged."""
    epoch: int | None = None
    """The server's new epoch; None if it is unchanged. It rises with each start, and when the
    numbers that it reserves are used up. So the numbers of requests for a read index never repeat
    (see `raft_ref.types.Forwarding`)."""


class Storage(Protocol):
    """Keeps the persistent state of one server."""

    async def save(self, change: Change, note: bytes) -> None:
        """Make a change durable, completely or not at all, before returning.

        ``note`` is stored in the same transaction, and replaces the previous note.

        Raises:
            StorageError: if the change may not have become durable.
        """


def change_between(
    before: PersistentState, after: PersistentState, snapshot: SnapshotFile | None = None
) -> Change | None:
    """The change from one state of a server to a later one; None if they are equal.

    ``snapshot`` is the file of the later log's base.
    """
    if after is before:
        return None
    old, new = before.log, after.log
    start = first_difference(old, new)
    entries = new.between(start - 1, new.last_index)
    if (new.base, new.snapshot_members) != (old.base, old.snapshot_members):
        base = StoredBase(*new.base, new.snapshot_members, snapshot)
        return Change(after.current_term, after.voted_for, start, entries, base)
    is_log_unchanged = not entries and new.last_index == old.last_index
    if is_log_unchanged and (before.current_term, before.voted_for) == (
        after.current_term,
        after.voted_for,
    ):
        return None
    return Change(after.current_term, after.voted_for, start, entries)


def first_difference(before: Log, after: Log) -> Index:
    """The first index after the later base at which two logs of one server differ, or end.

    The search starts at the end: if both logs hold an entry with the same index and term, all
    entries before it are the same (Log Matching, §5.3). So its time depends on the size of the
    change, not on the length of the log.
    """
    if after is before:
        return after.last_index + 1
    index = min(before.last_index, after.last_index)
    while index > after.snapshot_index and before.entry_at(index) != after.entry_at(index):
        index -= 1
    return max(index, after.snapshot_index) + 1


def changed(state: PersistentState, change: Change) -> PersistentState:
    """The state after a change."""
    log = state.log
    base = change.base
    if base is not None:
        log = Log(log.between(base.index, log.last_index), base.index, base.term, base.members)
    if change.start <= log.last_index:
        log = log.truncate_from(change.start)
    return replace(
        state,
        current_term=change.current_term,
        voted_for=change.voted_for,
        log=log.append(*change.entries),
    )
