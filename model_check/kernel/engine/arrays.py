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

from model_check.kernel.engine.compiled import EMPTY_KEY, UNKNOWN, Int32s, Int64s, UInt64s, put_all


class GrowingArray[Whole: (np.int32, np.int64)]:
    """An array of numbers, or of rows of numbers, that grows along its first axis."""

    def __init__(self, width: int | None, dtype: type[Whole]) -> None:
        self._shape = () if width is None else (width,)
        self._data: npt.NDArray[Whole] = np.full((64, *self._shape), UNKNOWN, dtype)
        self._length = 0
        self._pending: list[int | Sequence[int]] = []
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
        """Set a row, and `pad` the array up to it."""
        if at >= self._length:
            self.pad(at + 1)
        self.array[at] = row
        self.checksum = zlib.crc32(self._data[at].tobytes(), self.checksum ^ at)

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
        return self._data

    def _make_room(self, length: int) -> None:
        if length > len(self._data):
            grown = np.full((2 * length, *self._shape), UNKNOWN, self._data.dtype)
            grown[: self._length] = self._data[: self._length]
            self._data = grown


class Lookup:
    """A hash table from pairs of 32-bit numbers to 32-bit numbers. Entries never change."""

    def __init__(self) -> None:
        self._keys, self._values = _empty(1024)
        self._length = 0
        self._pending: list[tuple[int, int, int]] = []
        self.checksum = 0
        """The checksum of all entries up to the last call of `arrays`."""

    def enter(self, high: int, low: int, value: int) -> None:
        """Enter the value of the key ``(high, low)``, which must be new."""
        self._pending.append((high, low, value))

    def arrays(self) -> tuple[UInt64s, Int32s]:
        """Keys and values for `compiled.find`, with all entries so far."""
        if self._pending:
            self._length += len(self._pending)
            if 2 * self._length > len(self._keys):
                old = self._keys != EMPTY_KEY
                old_keys = self._keys[old]
                old_values = self._values[old]
                self._keys, self._values = _empty(4 * len(self._keys), self._length)
                put_all(self._keys, self._values, old_keys, old_values)
            new = np.array(self._pending, np.uint64)
            self.checksum = zlib.crc32(new.tobytes(), self.checksum)
            keys = new[:, 0] << np.uint64(32) | new[:, 1]
            values = new[:, 2].astype(np.int32)
            put_all(self._keys, self._values, keys, values)
            self._pending.clear()
        return self._keys, self._values


def _empty(size: int, entries: int = 0) -> tuple[UInt64s, Int32s]:
    """The arrays of an empty table of at least ``size`` slots, a power of two, which ``entries``
    entries fill at most by half."""
    while size < 2 * entries:
        size *= 2
    return np.full(size, EMPTY_KEY, np.uint64), np.empty(size, np.int32)


def numbers(width: int | None = None) -> GrowingArray[np.int32]:
    """An array of 32-bit numbers, or of rows of ``width`` of them."""
    return GrowingArray(width, np.int32)
