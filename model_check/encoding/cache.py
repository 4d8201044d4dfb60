"""A cache of bounded size, which avoids translating the same JSON twice."""

from collections.abc import Hashable


class BoundedCache[K: Hashable, V]:
    """A mapping whose total size is at most ``most``. When it is full, it is cleared.

    Runs repeat their beginnings, so most replies, states and messages have been translated before.
    `functools.lru_cache` does not fit: it limits the count, not the size, and hashes its arguments.
    """

    def __init__(self, most: int) -> None:
        self._most = most
        self._size = 0
        self._values: dict[K, V] = {}
        self.get = self._values.get

    def add(self, key: K, value: V, size: int) -> None:
        """Remember ``value``, which counts as ``size``."""
        self._size += size
        if self._size > self._most:
            self._values.clear()
            self._size = size
        self._values[key] = value
