"""The Raft variables of a server at one moment: its term, vote, role, log and commit index.

A `Snapshot` is such a reading, and not Raft's snapshot of the state machine. `states` makes one
from the user's Raft after each callback, with indexes from 1 and servers as numbers. The kit
compares two of them to see what a step has changed, and reports them to the checker.
"""

from typing import NamedTuple

from raft_ref.adapter import Json

Log = list[Json]
type Base = tuple[int, int]
"""The index and the term of the last entry that a log has discarded."""
NO_BASE: Base = 0, 0


class Snapshot(NamedTuple):
    """A server's state at one moment, with the fields of the protocol's ``state``."""

    current_term: int
    voted_for: int | None
    role: str
    log: Log
    """The entries after `snapshot_index`."""
    commit_index: int
    snapshot_index: int = 0
    snapshot_term: int = 0

    @property
    def last_index(self) -> int:
        """The index of the last entry, which the snapshot may hold."""
        return self.snapshot_index + len(self.log)

    @property
    def base(self) -> Base:
        """The entry before `log`."""
        return self.snapshot_index, self.snapshot_term

    @property
    def term_and_vote(self) -> tuple[int, int | None]:
        """The term, and the candidate that has this server's vote in it."""
        return self.current_term, self.voted_for

    @property
    def persistent(self) -> tuple[int, int | None, Log]:
        """The fields that must survive a crash."""
        return self.current_term, self.voted_for, self.log

    def term_at(self, index: int) -> int | None:
        """The term of an entry: 0 before the log, and None after it or within the snapshot."""
        if index <= 0 or index == self.snapshot_index:
            return self.snapshot_term if index > 0 else 0
        return next((each["term"] for each in self.between(index - 1, index)), None)

    def between(self, after: int, last: int) -> Log:
        """The entries that the log has after the index ``after``, up to ``last``."""
        base = self.snapshot_index
        return self.log[max(after - base, 0) : max(last - base, 0)]

    def holds(self, index: int, term: int) -> bool:
        """Whether it has this entry, or has committed and discarded one at that index."""
        return index < self.snapshot_index or self.term_at(index) == term

    def has_entries_of(self, other: Snapshot) -> bool:
        """Whether the log, its base and the commit index are those of ``other``."""
        is_same_log = (self.log, self.base) == (other.log, other.base)
        return is_same_log and self.commit_index == other.commit_index

    def with_log(self, log: Log, base: Base) -> Snapshot:
        """This state with another log."""
        index, term = base
        return self._replace(log=log, snapshot_index=index, snapshot_term=term)

    def has_other_entries(self, earlier: Snapshot) -> bool:
        """Whether the log or the commit index has changed, other than by a compaction."""
        base = self.snapshot_index
        if base <= earlier.snapshot_index or earlier.term_at(base) != self.snapshot_term:
            return not self.has_entries_of(earlier)
        kept = earlier.between(base, earlier.last_index)
        return self.log != kept or self.commit_index != earlier.commit_index


INITIAL = Snapshot(current_term=0, voted_for=None, role="follower", log=[], commit_index=0)
