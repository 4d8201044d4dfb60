"""A log that knows where its configuration entries are.

The core reads the members from the log whenever it needs them (see `raft_ref.members`), and
`raft_ref.Log` searches for them entry by entry. That is several searches in each step, through
thousands of entries. `IndexedLog` is the same value, and gives the same answers at once.
"""

from dataclasses import dataclass

from raft_ref.types import Entry, Index, Log, Members


@dataclass(frozen=True, slots=True, eq=False)
class IndexedLog(Log):
    """A `Log`, to which it is equal, with an index of its configuration entries."""

    configurations: tuple[Index, ...] = ()
    """Their indexes, ascending."""

    @classmethod
    def of(cls, log: Log) -> IndexedLog:
        """``log`` with the index."""
        if isinstance(log, IndexedLog):
            return log
        return cls((), *log.base, log.snapshot_members).append(*log.entries)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Log) and _content(self) == _content(other)

    __hash__ = Log.__hash__

    def configuration_index(self, until: Index) -> Index:
        """As in `Log`."""
        for index in reversed(self.configurations):
            if index <= until:
                return index
        return self.snapshot_index

    def members_at(self, index: Index) -> Members | None:
        """As in `Log`."""
        return Log.members_at(self, index) if self.configurations else self.snapshot_members

    def append(self, *entries: Entry) -> IndexedLog:
        """As in `Log`."""
        new = [index for index, each in enumerate(entries, self.last_index + 1) if each.members]
        found = (*self.configurations, *new) if new else self.configurations
        return self._with(self.entries + entries, found)

    def truncate_from(self, index: Index) -> IndexedLog:
        """As in `Log`."""
        if index > self.last_index:
            return self
        kept = tuple(each for each in self.configurations if each < index)
        return self._with(self.between(self.snapshot_index, index - 1), kept)

    def compacted(self, index: Index) -> IndexedLog:
        """As in `Log`."""
        return IndexedLog.of(Log.compacted(self, index))

    def _with(self, entries: tuple[Entry, ...], found: tuple[Index, ...]) -> IndexedLog:
        return IndexedLog(
            entries, self.snapshot_index, self.snapshot_term, self.snapshot_members, found
        )


def _content(log: Log) -> tuple[object, ...]:
    return log.entries, log.snapshot_index, log.snapshot_term, log.snapshot_members
