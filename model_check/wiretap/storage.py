"""A table and a list that move their older parts to a temporary file.

They let the checker read recordings of Raft messages that do not fit in memory. Whole blocks are
packed with msgspec, which is several times faster than pickling single objects. ``kind`` is the
type of the values, which msgspec needs to unpack them.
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
"""The base-2 logarithm of the block size: 256 consecutive numbers are packed together."""
BLOCKS_IN_MEMORY = 8
PAGE = 256
"""The length at which to pack a list. So few values are still in the processor's cache."""


@cache
def _decoder(container: type, kind: Any) -> msgspec.msgpack.Decoder[Any]:
    return msgspec.msgpack.Decoder(list[kind] if container is list else dict[int, kind])


class _PackedPages:
    """Serialised blocks by number, each with a flag that says whether it had to be pickled."""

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
    """A table of values by number, which keeps only the most recently loaded blocks in memory.

    ``table[number >> BLOCK_BITS]`` is the block that has ``number``. Look it up anew for each
    change, since the block may have been evicted.

    >>> table = PackedTable(str, in_memory=1)
    >>> for number in (7, 7000):
    ...     table[number >> BLOCK_BITS][number] = f"value {number}"
    >>> table.at(7), len(table)
    ('value 7', 1)
    """

    def __init__(self, kind: Any, in_memory: int | None = None) -> None:
        self._pages = _PackedPages(_decoder(dict, kind))
        self._in_memory = in_memory or BLOCKS_IN_MEMORY
        self._is_frozen = False

    def freeze(self) -> None:
        """Declare that no value will change, so that an evicted block need not be packed again."""
        if len(self) >= self._in_memory:
            for block_number, block in self.items():
                self._pages.put(block_number, block)
            self._is_frozen = True

    def __missing__(self, block_number: int) -> dict[int, V]:
        """Load or create a block. If the memory is full, evict the oldest block first."""
        if len(self) >= self._in_memory:
            oldest = next(iter(self))
            leaving = self.pop(oldest)
            if not self._is_frozen:
                self._pages.put(oldest, leaving)
        block: dict[int, V] = self._pages.get(block_number) or {}
        self[block_number] = block
        return block

    def at(self, number: int) -> V | None:
        """The value of ``number``; None if it has none."""
        return self[number >> BLOCK_BITS].get(number)


class PackedList(Generic[V]):
    """An append-only list. The caller appends to `recent`, and calls `pack` from time to time."""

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
