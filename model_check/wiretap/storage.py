"""Collections of typed values whose older parts are packed into a temporary file.

They pack with msgspec, which is several times faster than the pickling of single objects.
"""

from __future__ import annotations

import pickle
from collections.abc import Iterator
from functools import cache
from itertools import chain
from typing import Any, Generic, TypeVar

import msgspec

from model_check.oracle.traces.spilling import SpillingDict

V = TypeVar("V")

BLOCK_BITS = 8
"""The numbers that differ only in so many low bits are packed together."""
BLOCKS_IN_MEMORY = 8
PAGE = 256
"""Few enough values to be still in the processor's cache when they are packed."""


@cache
def _decoder(container: type, kind: Any) -> msgspec.msgpack.Decoder[Any]:
    return msgspec.msgpack.Decoder(list[kind] if container is list else dict[int, kind])


class _PackedPages:
    def __init__(self, decoder: msgspec.msgpack.Decoder[Any]) -> None:
        self._decode = decoder.decode
        self._pages: SpillingDict[int, tuple[bool, bytes]] | None = None

    def put(self, number: int, page: object) -> None:
        self._pages = self._pages or SpillingDict(in_memory=8)
        try:
            self._pages[number] = False, msgspec.msgpack.encode(page)
        except (OverflowError, UnicodeError):  # a huge number, or half of a surrogate pair
            self._pages[number] = True, pickle.dumps(page)

    def get(self, number: int) -> Any:
        found = None if self._pages is None else self._pages.get(number)
        if found is None:
            return None
        return pickle.loads(found[1]) if found[0] else self._decode(found[1])  # noqa: S301 - our own


class PackedTable(dict[int, dict[int, V]]):
    """Values by number. ``table[number >> BLOCK_BITS]`` is the dictionary that has ``number``; it
    must be asked for anew for each change, since it may have left the memory."""

    def __init__(self, kind: Any, in_memory: int | None = None) -> None:
        self._pages = _PackedPages(_decoder(dict, kind))
        self._in_memory = in_memory or BLOCKS_IN_MEMORY
        self._is_frozen = False

    def freeze(self) -> None:
        """No value will change any more, so a block that is read need not be packed again."""
        if len(self) >= self._in_memory:
            for name, block in self.items():
                self._pages.put(name, block)
            self._is_frozen = True

    def __missing__(self, name: int) -> dict[int, V]:
        if len(self) >= self._in_memory:
            oldest = next(iter(self))
            leaving = self.pop(oldest)
            if not self._is_frozen:
                self._pages.put(oldest, leaving)
        block: dict[int, V] = self._pages.get(name) or {}
        self[name] = block
        return block

    def at(self, number: int) -> V | None:
        """The value of ``number``; None if it has none."""
        return self[number >> BLOCK_BITS].get(number)


class PackedList(Generic[V]):
    """Values in order. They are appended to `recent`, until `pack` is called."""

    def __init__(self, kind: Any) -> None:
        self._pages, self._count = _PackedPages(_decoder(list, kind)), 0
        self.recent: list[V] = []

    def pack(self) -> None:
        """Move the recent values out of the memory."""
        self._pages.put(self._count, self.recent)
        self._count += 1
        self.recent.clear()

    def __iter__(self) -> Iterator[V]:
        return chain(chain.from_iterable(map(self._pages.get, range(self._count))), self.recent)
