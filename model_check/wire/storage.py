"""A table and a list that move their older parts to a temporary file.

They let the checker read recordings of Raft messages that do not fit in memory. Whole blocks are
packed with msgspec, which is several times faster than pickling single objects. Both containers
take the type of their values (``kind``), which msgspec needs to unpack them.
"""

import pickle
from collections.abc import Iterator
from functools import cache
from itertools import chain
from typing import Any

import msgspec

from model_check.trace.spilling import SpillingDict

BLOCK_BITS = 8
"""The base-2 logarithm of the block size: 256 consecutive keys are packed together."""
BLOCKS_IN_MEMORY = 8
PAGE = 256
"""The number of recent values at which callers pack a `PackedList`. It is small, so that the values
are still in the processor's cache."""


@cache
def _decoder(container: type, kind: Any) -> msgspec.msgpack.Decoder[Any]:
    return msgspec.msgpack.Decoder(list[kind] if container is list else dict[int, kind])


class _PackedBlocks:
    """Serialised blocks by number, each with a flag that says whether it had to be pickled."""

    def __init__(self, decoder: msgspec.msgpack.Decoder[Any]) -> None:
        self._decode = decoder.decode
        self._packed: SpillingDict[int, tuple[bool, bytes]] | None = None

    def put(self, number: int, block: object) -> None:
        self._packed = self._packed or SpillingDict(in_memory=8)
        try:
            self._packed[number] = False, msgspec.msgpack.encode(block)
        except OverflowError, UnicodeError:  # a huge number, or half of a surrogate pair
            self._packed[number] = True, pickle.dumps(block)

    def get(self, number: int) -> Any:
        found = None if self._packed is None else self._packed.get(number)
        if found is None:
            return None
        is_pickled, data = found
        return pickle.loads(data) if is_pickled else self._decode(data)  # noqa: S301 - our own


class PackedTable[ValueT](dict[int, dict[int, ValueT]]):
    """A table of values by integer key, which keeps only the most recently loaded blocks in memory.

    ``table[number >> BLOCK_BITS]`` is the block that has ``number``. Look it up anew for each
    change, since the block may have been evicted. ``len`` counts the blocks in memory.

    >>> table = PackedTable(str, in_memory=1)
    >>> for number in (7, 7000):
    ...     table[number >> BLOCK_BITS][number] = f"value {number}"
    >>> table.at(7), len(table)
    ('value 7', 1)
    """

    def __init__(self, kind: Any, in_memory: int | None = None) -> None:
        self._packed = _PackedBlocks(_decoder(dict, kind))
        self._in_memory = in_memory or BLOCKS_IN_MEMORY
        self._is_frozen = False

    def freeze(self) -> None:
        """Declare that no value will change, so that an evicted block need not be packed again. A
        table that has not filled its memory is left as it is, to save packing it at all."""
        if len(self) >= self._in_memory:
            for block_number, block in self.items():
                self._packed.put(block_number, block)
            self._is_frozen = True

    def __missing__(self, block_number: int) -> dict[int, ValueT]:
        """Load or create a block. If the memory is full, evict the oldest block first."""
        if len(self) >= self._in_memory:
            oldest = next(iter(self))
            leaving = self.pop(oldest)
            if not self._is_frozen:
                self._packed.put(oldest, leaving)
        block: dict[int, ValueT] = self._packed.get(block_number) or {}
        self[block_number] = block
        return block

    def at(self, number: int) -> ValueT | None:
        """The value of ``number``; None if it has none."""
        return self[number >> BLOCK_BITS].get(number)


class PackedList[ValueT]:
    """An append-only list. The caller appends to `recent`, and calls `pack` from time to time."""

    def __init__(self, kind: Any) -> None:
        self._packed = _PackedBlocks(_decoder(list, kind))
        self._block_count = 0
        self.recent: list[ValueT] = []

    def pack(self) -> None:
        """Move the recent values out of the memory."""
        self._packed.put(self._block_count, self.recent)
        self._block_count += 1
        self.recent.clear()

    def __iter__(self) -> Iterator[ValueT]:
        return chain(
            chain.from_iterable(map(self._packed.get, range(self._block_count))), self.recent
        )
