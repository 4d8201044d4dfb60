"""A cache of bounded size, which avoids translating the same JSON twice."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Generic, TypeVar

_K = TypeVar("_K", bound=Hashable)
_V = TypeVar("_V")


class BoundedCache(Generic[_K, _V]):
    """A mapping whose total size is at most ``most``. When it is full, it is cleared.

    Runs repeat their beginnings, so most replies, states and messages have been translated before.
    `functools.lru_cache` does not fit: it limits the count, not the size, and hashes its arguments.
    """

    def __init__(self, most: int) -> None:
        self._most = most
        self._size = 0
        self._values: dict[_K, _V] = {}
        self.get = self._values.get

    def add(self, key: _K, value: _V, size: int) -> None:
        """Remember ``value``, which counts as ``size``."""
        self._size += size
        if self._size > self._most:
            self._values.clear()
            self._size = size
        self._values[key] = value
