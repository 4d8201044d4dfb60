"""The set of visited states of the compiled search, which takes most of its memory.

A state is a *row* of numbers. Each worker stores its own *partition* of them, in three arrays: the
rows, bit-packed in the order of their discovery (`packing`); the parent of each, for
counterexamples; and a hash index, which tells whether a row is new (`insertion`). A row's *place*
is its position in its partition. `StorageBudget` stops the search before memory or disk runs out.
"""

import mmap
import shutil
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Protocol

import numpy as np
import psutil

from model_check.kernel.engine.compiled import Int32s, Int64s, UInt8s, UInt32s
from model_check.kernel.engine.insertion import (
    AHEAD,
    BUCKET_BYTES,
    SLOTS,
    HashIndex,
    insert,
    rebuild,
)
from model_check.kernel.engine.layout import NO_PARENT, Buffers
from model_check.kernel.engine.packing import PackedRows, pack, unpack
from model_check.kernel.explore import Budget
from model_check.support.machine import describe_memory_limit, memory_limit, memory_used, reservable
from model_check.support.stop_reason import StopReason

SPARE_DISK = 1 << 28
"""The bytes that are left free on a disk."""
HIGHEST_NUMBER = NO_PARENT - 1
"""State numbers have 32 bits."""
LARGEST_LOAD = 0.88
"""The index grows when this share of its slots is used."""
GROWTH = 1.75
"""The factor by which it grows. So it takes between 6.1 and 10.6 bytes a row."""
FEWEST_BUCKETS = 1 << 12
CHUNK = 1 << 16
"""The number of rows that are unpacked at a time. A multiple of 64, so that they fill whole words.
"""


class StoredStates(Protocol):
    """A `StatePartition` as the search sees it. It may be in another process."""

    width: int
    stored: int
    states: int

    @property
    def bytes_used(self) -> int:
        """See `StatePartition.bytes_used`."""

    def rows(self, places: Int64s) -> Int32s:
        """The rows at these places."""

    def row(self, place: int) -> Int32s:
        """The row at this place."""
        return self.rows(np.array([place])).ravel()

    def parents_of(self, first: int, end: int) -> UInt32s:
        """The parents of the rows from ``first`` up to ``end``."""

    def widen(self, widths: Sequence[int]) -> bool:
        """See `StatePartition.widen`."""

    def append(self, rows: Int32s, parents: UInt32s) -> bool:
        """See `StatePartition.append`."""

    def reindex(self) -> None:
        """See `StatePartition.reindex`."""


class StatePartition(StoredStates):
    """The states that one worker owns. Only that worker writes to it.

    Address space for rows and parents is reserved once, as much as the memory budget allows. The
    operating system provides pages when they are first written to, so rows never have to be copied.
    The index is rebuilt when it is full.

    With ``spill``, that address space maps files in this directory, and the operating system keeps
    in memory what fits. Both are written from front to back, and a level is read in the same order.
    A row is read out of order only if a successor has its tag in the index, which stays in memory.
    """

    def __init__(self, width: int, size: int, most: int, spill: Path | None = None) -> None:
        """For at most ``most`` rows of ``width`` numbers, which take at most ``size`` bytes."""
        self.width = width
        words = _reserve(8 * (size // 8 + width + 1), spill).view(np.uint64)
        self._rows = PackedRows(words, np.ones(width, np.uint64), np.uint64(width))
        self.parents: UInt32s = _reserve(4 * min(size // 4 + 1, most), spill).view(np.uint32)
        self.stored = 0
        self.states = 0
        """The number of states that the stored rows represent: the sum of the sizes of their
        orbits."""
        self._index = _empty_index(FEWEST_BUCKETS)

    @property
    def bytes_used(self) -> int:
        """Bytes of memory for the stored states: rows, parents and index."""
        bits = int(self._rows.row_bits) + 8 * self.parents.itemsize
        return self.stored * bits // 8 + self._index.tags.nbytes

    @property
    def bytes_to_grow(self) -> int:
        """The additional bytes that the index takes when it grows."""
        return int((GROWTH - 1) * self._index.tags.nbytes)

    def rows(self, places: Int64s) -> Int32s:
        """The rows at these places."""
        rows = np.empty((len(places), self.width), np.int32)
        unpack(self._rows, places, rows)
        return rows

    def parents_of(self, first: int, end: int) -> UInt32s:
        """The parents of the rows from ``first`` up to ``end``."""
        return self.parents[first:end]

    def widen(self, widths: Sequence[int]) -> bool:
        """Repack the rows with ``widths`` bits for each column. Widths may only grow. Return False
        if the rows would not fit."""
        if sum(widths) == self._rows.row_bits:
            return True
        wider = PackedRows(self._rows.words, np.array(widths, np.uint64), np.uint64(sum(widths)))
        if self.stored > self._capacity(wider):
            return False
        # In place and from the end, so that no row is overwritten before it is read.
        for first in reversed(range(0, self.stored, CHUNK)):
            pack(wider, first, self.rows(np.arange(first, min(first + CHUNK, self.stored))))
        self._rows = wider
        return True

    def insert(self, found: Buffers, owner: int, limit: int, renamings: int) -> bool:
        """Store the rows in ``found`` for ``owner`` that are not stored yet. See `widen` first.

        Returns False if there is no room, or if more than ``limit`` would be stored in total.
        """
        position = 0
        end = int(found.counts[owner])
        limit = min(limit, self._capacity(self._rows))
        while position < end:
            buckets = len(self._index.tags) // int(BUCKET_BYTES)
            position, self.stored, states = insert(
                self._rows,
                self.parents,
                self._index,
                self.stored,
                min(limit, _room_in(buckets)),
                found,
                owner,
                position,
                renamings,
            )
            self.states += states
            if position < end:
                if self.stored >= limit:
                    return False
                self.reindex()
        return True

    def append(self, rows: Int32s, parents: UInt32s) -> bool:
        """Store rows that are known to be new, if there is room. `reindex` must follow."""
        end = self.stored + len(rows)
        if end > self._capacity(self._rows):
            return False
        pack(self._rows, self.stored, rows)
        self.parents[self.stored : end] = parents
        self.stored = end
        return True

    def reindex(self) -> None:
        """Build the index anew, with room for more rows."""
        buckets = FEWEST_BUCKETS
        while _room_in(buckets) <= self.stored:
            buckets = int(GROWTH * buckets)
        self._index = _empty_index(0)  # frees the old index before the new one is allocated
        self._index = _empty_index(buckets)
        row = np.empty(self.width, np.int32)
        rebuild(self._rows, self.stored, self._index, row, np.empty(AHEAD, np.uint64))

    def _capacity(self, rows: PackedRows) -> int:
        return min(len(self.parents), 64 * (len(rows.words) - 1) // int(rows.row_bits))


class StorageBudget:
    """The room that a search has for its states: memory, and with `Budget.spill` a disk."""

    def __init__(self, budget: Budget) -> None:
        self._memory = memory_limit(budget.max_memory)
        self._spill = budget.spill
        self._of_memory = describe_memory_limit(self._memory)
        self._of_rows = f"the free space in {self._spill}" if self._spill else self._of_memory

    def partitions(self, width: int, count: int, owners: int) -> list[StatePartition]:
        """``count`` empty partitions that share the room, of ``owners`` in the whole search."""
        size = self._memory if self._spill is None else shutil.disk_usage(self._spill).free
        if (allowed := reservable(size)) < size:
            size = allowed
            self._of_rows = "the limit on address space (ulimit -v)"
        most = HIGHEST_NUMBER // owners
        share = min(size // count, 4 * width * most)
        return [StatePartition(width, share, most, self._spill) for _ in range(count)]

    def why_full(self, partitions: Sequence[StatePartition], owners: int) -> str:
        """Why a partition has no room for a row, as in "stopped by ..."."""
        if any(each.stored == HIGHEST_NUMBER // owners for each in partitions):
            return StopReason("states", "the limit of 2**32 stored states")
        return self._of_rows

    def exhausted(self, partitions: Sequence[StatePartition]) -> str | None:
        """The limit that the next batch might exceed, as in "stopped by ..."; or None."""
        used = memory_used()
        if self._spill is not None:
            # A write to a mapped file on a full disk kills the process. Rows may also widen.
            spare = SPARE_DISK + sum(partition.bytes_used for partition in partitions) // 8
            if shutil.disk_usage(self._spill).free < spare:
                return self._of_rows
            used -= getattr(psutil.Process().memory_info(), "shared", 0)  # pages of files, on Linux
        growth = sum(partition.bytes_to_grow for partition in partitions)
        return self._of_memory if used + growth > self._memory else None


def _reserve(size: int, spill: Path | None) -> UInt8s:
    """Address space. A file behind it has no name, so it disappears however the process ends."""
    if spill is None:
        return np.empty(size, np.uint8)
    with tempfile.TemporaryFile(dir=spill) as file:
        file.truncate(size)
        return np.frombuffer(mmap.mmap(file.fileno(), size), np.uint8)


def _room_in(buckets: int) -> int:
    return int(LARGEST_LOAD * int(SLOTS) * buckets)


def _empty_index(buckets: int) -> HashIndex:
    """An index whose buckets are aligned to cache lines."""
    line = int(BUCKET_BYTES)
    space = np.zeros((buckets + 1) * line, np.uint8)
    tags = space[-space.ctypes.data % line :][: buckets * line]
    return HashIndex(tags, tags.view(np.uint32))
