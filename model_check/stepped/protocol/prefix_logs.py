"""Stores the versions of a long log in little more space than the longest of them.

The record of a run has a state for each step. If a log grows by one entry in each, separate tuples
would take memory in proportion to the square of its length.
"""

from bisect import bisect_right
from collections import deque
from itertools import compress, count
from operator import attrgetter
from threading import Lock

from raft_ref import Entry, Log
from spec.observation.long_log import LongLog
from spec.observation.sequences import common_length

MANY_ENTRIES = 64
"""Up to this length, a log costs too little to be shared or abridged."""


class _Longest:
    """The longest known entries among some that are prefixes of each other."""

    def __init__(self) -> None:
        self.entries: tuple[Entry, ...] = ()
        self.configurations: tuple[int, ...] = ()
        """The positions of the configuration entries, from 1."""

    def agrees_with(self, entries: tuple[Entry, ...]) -> bool:
        """Whether either is a prefix of the other."""
        return common_length(self.entries, entries) == min(len(self.entries), len(entries))

    def extend_to(self, entries: tuple[Entry, ...]) -> None:
        """Take ``entries``, which agree with these, if they are more."""
        if new := entries[len(self.entries) :]:
            positions = count(len(self.entries) + 1)
            self.configurations += tuple(compress(positions, map(attrgetter("members"), new)))
            self.entries = entries


class _PrefixLog(LongLog):
    """A log that has its own tuple only while it is in use, and otherwise only its length."""

    _longest: _Longest
    _length: int

    def __getattr__(self, name: str) -> tuple[Entry, ...]:
        """Python calls this only for a missing attribute, such as the dropped `entries`."""
        if name != "entries":
            raise AttributeError(name)
        entries = self._longest.entries[: self._length]
        with _lock:
            if id(self) not in _in_use:
                object.__setattr__(self, "entries", entries)
                _begin_use(self)
        return entries


_MOST_IN_USE = 64
_in_use: dict[int, _PrefixLog] = {}
"""The logs that have their tuples, by `id`, the oldest first."""
_recent = deque[_Longest](maxlen=16)
"""The one that was used last comes first."""
_lock = Lock()


def sharing_entries(log: Log) -> Log:
    """Return a log that equals ``log``, and shares its entries with recent ones."""
    entries = log.entries
    shared = _PrefixLog(entries, log.snapshot_index, log.snapshot_term, log.snapshot_members)
    with _lock:
        if longest := next((each for each in _recent if each.agrees_with(entries)), None):
            _recent.remove(longest)
        else:
            longest = _Longest()
        _recent.appendleft(longest)
        longest.extend_to(entries)
        held = longest.configurations[: bisect_right(longest.configurations, len(entries))]
        indexes = tuple(log.snapshot_index + each for each in held)
        vars(shared).update(_longest=longest, _length=len(entries), _configurations=indexes)
        _begin_use(shared)
    return shared


def _begin_use(log: _PrefixLog) -> None:
    _in_use[id(log)] = log
    if len(_in_use) > _MOST_IN_USE:
        object.__delattr__(_in_use.pop(next(iter(_in_use))), "entries")
