"""Immutable sets with fast lookup by a key, for the history that safety properties keep.

For example, State Machine Safety remembers all applied entries, and looks them up by index. In a
long run, these grow to thousands, so the set is kept sorted. An exhaustive search has only small
sets, but hashes them all the time, so a small set stays a ``frozenset``.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence, Set
from dataclasses import dataclass
from typing import Any

SMALL = 16
"""Up to this size, a set is a ``frozenset``. Explorations hash their memories, which are small."""


@dataclass(frozen=True, slots=True, eq=False)
class SortedSet[T](Set[T]):
    """An immutable set in the order of a key. It equals the ``frozenset`` of its items."""

    items: tuple[T, ...]
    keys: int
    """The number of distinct keys."""

    @classmethod
    def _from_iterable[U](cls, items: Iterable[U], /) -> frozenset[U]:
        return frozenset(items)

    def __contains__(self, item: object) -> bool:
        return item in self.items

    def __iter__(self) -> Iterator[T]:
        return iter(self.items)

    def __len__(self) -> int:
        return len(self.items)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Set) or len(self) != len(other):
            return False
        if isinstance(other, SortedSet) and self.keys == len(self):
            return self.items == other.items
        return frozenset(self) == frozenset(other)

    def __hash__(self) -> int:
        return hash(frozenset(self.items))


@dataclass(frozen=True)
class SetKey[T]:
    """Operations on sets whose items are looked up by ``key``."""

    key: Callable[[T], Any]

    def in_order(self, items: Set[T]) -> Sequence[T]:
        """The items by ascending key."""
        return items.items if type(items) is SortedSet else sorted(items, key=self.key)

    def between(self, items: Set[T], low: Any, high: Any) -> Sequence[T]:
        """The items with a key from ``low`` to ``high``."""
        ordered = self.in_order(items)
        key = self.key
        return ordered[bisect_left(ordered, low, key=key) : bisect_right(ordered, high, key=key)]

    def at(self, items: Set[T], key: object) -> Sequence[T]:
        """The items with this key."""
        return self.between(items, key, key)

    def is_unique(self, items: Set[T]) -> bool:
        """Whether no two items have the same key."""
        return self._count(items) == len(items)

    def updated(self, items: Set[T], added: Collection[T], removed: Collection[T] = ()) -> Set[T]:
        """``items`` without ``removed``, which it has, and with ``added``, which it then lacks."""
        if not (added or removed):
            return items
        if len(items) + len(added) - len(removed) <= SMALL:
            return frozenset(items).difference(removed).union(added)
        ordered = [*self.in_order(items)]
        keys = self._count(items)
        key = self.key
        for item in removed:
            del ordered[ordered.index(item, bisect_left(ordered, key(item), key=key))]
            keys -= not self._has(ordered, key(item))
        for item in sorted(added, key=key):
            keys += not self._has(ordered, key(item))
            insort(ordered, item, key=key)
        return SortedSet(tuple(ordered), keys)

    def _count(self, items: Set[T]) -> int:
        return items.keys if type(items) is SortedSet else len({*map(self.key, items)})

    def _has(self, ordered: Sequence[T], key: Any) -> bool:
        place = bisect_left(ordered, key, key=self.key)
        return place < len(ordered) and bool(self.key(ordered[place]) == key)
