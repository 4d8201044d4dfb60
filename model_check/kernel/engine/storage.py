"""The state store: rows, parents and a hash index, in one partition for each worker."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import psutil

from model_check.kernel.engine.compiled import Int32s, Int64s, UInt32s
from model_check.kernel.engine.insertion import (
    AHEAD,
    BUCKET_BYTES,
    SLOTS,
    HashIndex,
    insert,
    rebuild,
)
from model_check.kernel.engine.layout import Buffers
from model_check.kernel.engine.packing import PackedRows, pack, unpack

LARGEST_LOAD = 0.88
"""The index grows when this share of its slots is used."""
GROWTH = 1.75
"""The factor by which it grows. So it takes between 6.1 and 10.6 bytes a row."""
FEWEST_BUCKETS = 1 << 12
CHUNK = 1 << 16
"""The number of rows that are unpacked at a time. A multiple of 64, so that they fill whole words.
"""


class StatePartition:
    """The states that one worker owns. Only that worker writes to it.

    Address space for rows and parents is reserved once, as much as the memory budget allows. The
    operating system provides pages when they are first written to, so rows never have to be copied.
    The index is rebuilt when it is full.
    """

    def __init__(self, width: int, size: int, most: int) -> None:
        """For at most ``most`` rows of ``width`` numbers, which take at most ``size`` bytes."""
        words = np.empty(size // 8 + width + 1, np.uint64)
        self._rows = PackedRows(words, np.ones(width, np.uint64), np.uint64(width))
        self.parents: UInt32s = np.empty(min(size // 4, most), np.uint32)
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
        rows = np.empty((len(places), len(self._rows.widths)), np.int32)
        unpack(self._rows, places, rows)
        return rows

    def row(self, place: int) -> Int32s:
        """The row at this place."""
        return self.rows(np.array([place])).ravel()

    def widen(self, widths: Sequence[int]) -> bool:
        """Give the numbers of each row so many bits, no fewer than before, if there is room."""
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
        position, end = 0, int(found.counts[owner])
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

    def reindex(self) -> None:
        """Build the index anew, with room for more rows."""
        buckets = FEWEST_BUCKETS
        while _room_in(buckets) <= self.stored:
            buckets = int(GROWTH * buckets)
        self._index = _empty_index(0)  # frees the old index before the new one is allocated
        self._index = _empty_index(buckets)
        row = np.empty(len(self._rows.widths), np.int32)
        rebuild(self._rows, self.stored, self._index, row, np.empty(AHEAD, np.uint64))

    def _capacity(self, rows: PackedRows) -> int:
        return min(len(self.parents), 64 * (len(rows.words) - 1) // int(rows.row_bits))


def _room_in(buckets: int) -> int:
    return int(LARGEST_LOAD * int(SLOTS) * buckets)


def _empty_index(buckets: int) -> HashIndex:
    """An index whose buckets are aligned to cache lines."""
    line = int(BUCKET_BYTES)
    space = np.zeros((buckets + 1) * line, np.uint8)
    tags = space[-space.ctypes.data % line :][: buckets * line]
    return HashIndex(tags, tags.view(np.uint32))


def memory_used() -> int:
    """Bytes of memory that this process uses."""
    used: int = psutil.Process().memory_info().rss
    return used


def memory_available() -> int:
    """Bytes of memory that this process could use: what it uses already, and what is free.

    The limit of a container bounds what counts as free.
    """
    free = int(psutil.virtual_memory().available)
    limits = [_number_in(path) for path in _LIMITS if path.exists()]
    return min([free, *(limit for limit in limits if limit is not None)]) + memory_used()


_LIMITS = (
    Path("/sys/fs/cgroup/memory.max"),
    Path("/sys/fs/cgroup/memory/memory.limit_in_bytes"),
)
"""The files in which Linux states the memory limit of a container."""


def _number_in(path: Path) -> int | None:
    text = path.read_text("ascii").strip()
    return int(text) if text.isdigit() else None


def cores() -> int:
    """The number of processors that this process may use."""
    if hasattr(os, "sched_getaffinity"):
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1
