"""A `Log` that stays fast with thousands of entries, for long simulated runs.

To find its members, a server searches its log backwards for the last configuration entry, in nearly
every step. A `LongLog` remembers where those entries are. `indexed` chooses between the two
classes.
"""

from bisect import bisect_right
from collections.abc import Callable
from functools import cached_property, lru_cache
from itertools import compress, count
from operator import attrgetter

from raft_ref.types import Entry, Index, Log, Members
from spec.observation.sequences import common_length

LONG = 32
"""Up to this length, a search through the entries is cheaper than an index."""

_CONTENT = attrgetter("snapshot_index", "snapshot_term", "snapshot_members", "entries")


class LongLog(Log):
    """A `Log`, to which it is equal, that searches for its configuration entries only once.

    The methods of `Log` still make every change, so that a bug in one of them shows.
    """

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Log) and _CONTENT(self) == _CONTENT(other)

    __hash__ = Log.__hash__

    def __repr__(self) -> str:
        return repr(Log(self.entries, *self.base, self.snapshot_members))

    @cached_property
    def _configurations(self) -> tuple[Index, ...]:
        return _configurations(self.entries, self.snapshot_index + 1)

    def configuration_index(self, until: Index) -> Index:
        """As in `Log`."""
        if not _searches_far(Log.configuration_index):
            return Log.configuration_index(self, until)
        found = bisect_right(self._configurations, until)
        return self._configurations[found - 1] if found else self.snapshot_index

    def append(self, *entries: Entry) -> Log:
        """As in `Log`."""
        return self._with_index(Log.append(self, *entries))

    def truncate_from(self, index: Index) -> Log:
        """As in `Log`."""
        return self._with_index(Log.truncate_from(self, index))

    def _with_index(self, log: Log) -> Log:
        """``log``, which need not search the entries that it shares with this one."""
        if isinstance(log, LongLog) and log.snapshot_index == self.snapshot_index:
            shared = common_length(self.entries, log.entries)
            last = self.snapshot_index + shared
            known = self._configurations
            new = _configurations(log.entries[shared:], last + 1)
            vars(log)["_configurations"] = known[: bisect_right(known, last)] + new
        return log


def indexed(log: Log) -> Log:
    """``log`` itself, or a `LongLog` if that is faster."""
    if type(log) is not Log or len(log.entries) <= LONG:
        return log
    return LongLog(log.entries, log.snapshot_index, log.snapshot_term, log.snapshot_members)


def _configurations(entries: tuple[Entry, ...], first: Index) -> tuple[Index, ...]:
    return tuple(compress(count(first), map(attrgetter("members"), entries)))


@lru_cache(maxsize=8)
def _searches_far(search: Callable[[Log, Index], Index]) -> bool:
    """The core under test may give up its search too early, and the index must not hide that."""
    log = Log((Entry(1, None, Members(frozenset({1}))), *(Entry(1, None),) * 2**14))
    return search(log, log.last_index) == 1
