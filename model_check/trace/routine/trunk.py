"""One copy of the Raft log that several servers share while their logged steps are checked.

Under a stable leader, every server's log is a prefix of the leader's. The trace checker's fast path
therefore keeps that log once, as a *trunk*, and checks each entry only once.

For example, a leader with 10 entries and followers with 9 and 7 use one trunk of 10 entries. Each
server stores only its own last index.
"""

from model_check.trace import spilling
from model_check.trace.routine.steps import PlainEntry
from raft_ref import Entry, Index, Term
from spec.observation.shared_log import Chain


class Trunk:
    """A log whose last entries are in a list. The first server to append or commit an entry checks
    it against the properties of the cluster; the others only compare it with the list."""

    __slots__ = ("_chains", "_entries", "_first", "committed", "committed_in", "last")

    def __init__(self, log: Chain) -> None:
        self._first = self.last = log.last_index
        self._chains = [log]
        """The prefixes that end at `_first` and later."""
        self._entries: list[PlainEntry | None] = []
        """The entries after `_first`; None for a configuration."""
        self.committed: Index = 0
        self.committed_in: Term = 0
        """The entries up to `committed` are on record as committed, in this term or earlier."""

    def prefix(self, index: Index) -> Chain:
        """The log up to ``index``, which is at most `last`."""
        position = index - self._first
        return self._chains[position] if position >= 0 else self._chains[0].until(index)

    def between(self, after: Index, until: Index) -> list[PlainEntry | None]:
        """The entries with ``after < index <= until``, which no snapshot covers."""
        first = self._first
        if after >= first:
            return self._entries[after - first : until - first]
        return [*map(_plain, self.prefix(until).between(after, until))]

    def grow(self, log: Chain, entry: PlainEntry | None) -> None:
        """Append ``entry``. ``log`` is the chain that ends with it."""
        self._chains.append(log)
        self._entries.append(entry)
        self.last += 1
        if len(self._entries) > spilling.ITEMS_IN_MEMORY:
            half = len(self._entries) // 2
            del self._chains[:half], self._entries[:half]
            self._first += half

    def takes(self, log: Chain) -> bool:
        """Whether ``log`` is a prefix of the trunk. If ``log`` extends the trunk by at most
        `spilling.ITEMS_IN_MEMORY` entries, the trunk first grows to match it."""
        if log.last_index <= self.last:
            return self.prefix(log.last_index) is log
        is_near = log.last_index - self.last <= spilling.ITEMS_IN_MEMORY
        if not is_near or log.until(self.last) is not self._chains[-1]:
            return False
        for longer, entry in reversed([*log.back_to(self.last)]):
            self.grow(longer, _plain(entry))
        return True


def _plain(entry: Entry) -> PlainEntry | None:
    return None if entry.members else PlainEntry(entry.term, entry.payload)
