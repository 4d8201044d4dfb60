"""Three processor instructions for the hash tables of the compiled search, as Python does them.

They prefetch a cache line, compare 16 bytes at once, and find the lowest set bit; `insertion`
probes its buckets with them. `intrinsics` has the instructions themselves.
"""

from typing import Any

import numpy as np
import numpy.typing as npt

LANES = 16


def prefetch(array: npt.NDArray[Any], at: np.uint64 | int) -> None:
    """Begin to load an item of a flat array into the cache, without waiting for it."""


def equal_bytes(array: npt.NDArray[np.uint8], at: np.uint64, byte: np.uint64) -> np.uint64:
    """For the 16 bytes from a position on: a bit for each that equals the given one."""
    lanes = array.data[at : at + LANES].tobytes()
    bits = 0
    lane = -1
    while (lane := lanes.find(int(byte), lane + 1)) >= 0:
        bits |= 1 << lane
    return np.uint64(bits)


def lowest_bit(bits: np.uint64) -> np.uint64:
    """The position of the lowest bit that is set; 64 if none is."""
    value = int(bits) | 1 << 64
    return np.uint64((value & -value).bit_length() - 1)
