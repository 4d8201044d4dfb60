"""Two containers that Python fills and Numba-compiled code reads: a growing array, and a hash
table.

The compiled search looks up its transitions in NumPy arrays, and may not allocate. But the tables
grow as the search goes on. So Python adds entries to a `GrowingArray` or a `Lookup`, and passes
their current arrays to each compiled call.
"""

import zlib
from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from model_check.kernel.engine.compiled import UNKNOWN, Int64s
from model_check.kernel.engine.hash_tables import empty_table, put_all, with_room_for


class GrowingArray[Whole: (np.int32, np.int64)]:
    """An array of numbers, or of rows of numbers, that grows along its first axis."""

    def __init__(self, width: int | None, dtype: type[Whole]) -> None:
        self._shape = () if width is None else (width,)
        self._data: npt.NDArray[Whole] = np.full((64, *self._shape), UNKNOWN, dtype)
        self._length = 0
        self._pending: list[int | Sequence[int]] = []
        self._changed: dict[int, Sequence[int] | Int64s] = {}
        self.checksum = 0
        """The checksum of all that was written, up to the last access to `array`."""

    def __len__(self) -> int:
        return self._length + len(self._pending)

    def append(self, value: int | Sequence[int]) -> None:
        """Add a number or a row at the end. It is copied to the array on the next access."""
        self._pending.append(value)

    def extend(self, values: Sequence[int]) -> None:
        """`append` each of these numbers."""
        self._pending.extend(values)

    def put(self, at: int, row: Sequence[int] | Int64s) -> None:
        """Set a row, and `pad` the array up to it. It, too, is copied on the next access."""
        self._changed[at] = row

    def pad(self, length: int) -> None:
        """Extend the array to at least ``length`` with `UNKNOWN`."""
        self._make_room(length)
        self._length = max(self._length, length)

    @property
    def array(self) -> npt.NDArray[Whole]:
        """The array, followed by unused rows. It is valid until it grows."""
        if self._pending:
            end = len(self)
            self._make_room(end)
            self._data[self._length : end] = self._pending
            self.checksum = zlib.crc32(self._data[self._length : end].tobytes(), self.checksum)
            self._length = end
            self._pending.clear()
        if self._changed:
            places = np.fromiter(self._changed, np.int64)
            rows = np.array(list(self._changed.values()), self._data.dtype)
            self.pad(int(places.max()) + 1)
            self._data[places] = rows
            self.checksum = zlib.crc32(places.tobytes() + rows.tobytes(), self.checksum)
            self._changed.clear()
        return self._data

    def _make_room(self, length: int) -> None:
        if length > len(self._data):
            grown = np.full((2 * length, *self._shape), UNKNOWN, self._data.dtype)
            grown[: self._length] = self._data[: self._length]
            self._data = grown


class Lookup:
    """A hash table from pairs of 32-bit numbers to 32-bit numbers. Entries never change."""

    def __init__(self) -> None:
        self._table = empty_table(512)
        self._length = 0
        self._pending: list[int] = []
        """Three numbers for each entry."""
        self.checksum = 0
        """The checksum of all entries up to the last access to `array`."""

    def enter(self, high: int, low: int, value: int) -> None:
        """Enter the value of the key ``(high, low)``, which must be new."""
        self._pending += high, low, value

    @property
    def array(self) -> Int64s:
        """The table for `hash_tables.find`, with all entries so far."""
        if self._pending:
            high, low, values = np.array(self._pending, np.int64).reshape(-1, 3).T
            slots = np.stack((high << 32 | low, values), axis=1)  # see `hash_tables.pair_key`
            self.checksum = zlib.crc32(slots.tobytes(), self.checksum)
            self._length += len(slots)
            self._table = with_room_for(self._table, self._length)
            put_all(self._table, slots)
            self._pending.clear()
        return self._table


def numbers(width: int | None = None) -> GrowingArray[np.int32]:
    """An array of 32-bit numbers, or of rows of ``width`` of them."""
    return GrowingArray(width, np.int32)
