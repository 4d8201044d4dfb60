"""Stored rows are packed: each number takes as many bits as the highest of its kind needs.

The rows of a partition are one sequence of bits in 64-bit words, the lowest bit first. Positions
are unsigned here, since numba tests every signed index for being negative.
"""

from typing import NamedTuple

import numpy as np

from model_check.kernel.engine.compiled import ONE, Bits, Int32s, Int64s, UInt64s, compiled, inlined

WORD = np.uint64(64)


class PackedRows(NamedTuple):
    """Rows of numbers. One more word must follow the last row: it is read, and ignored."""

    words: UInt64s
    widths: UInt64s
    """By position in a row: the number of bits, from 1 to 31."""
    row_bits: Bits
    """Their sum."""


@inlined
def _read(words: UInt64s, bit: Bits, width: Bits) -> Bits:
    at = bit // WORD
    shift = bit % WORD
    # In two steps, since a shift by 64 is undefined.
    value: Bits = (words[at] >> shift) | ((words[at + ONE] << ONE) << (WORD - ONE - shift))
    return value & ((ONE << width) - ONE)


@inlined
def read_row(rows: PackedRows, place: Bits, row: Int32s) -> None:
    """Copy the row at ``place`` to ``row``."""
    bit = place * rows.row_bits
    for position in range(row.shape[0]):
        row[position] = _read(rows.words, bit, rows.widths[position])
        bit += rows.widths[position]


@inlined
def has_row(rows: PackedRows, place: Bits, row: Int32s) -> bool:
    """Whether the row at ``place`` equals ``row``."""
    bit = place * rows.row_bits
    for position in range(row.shape[0]):
        if _read(rows.words, bit, rows.widths[position]) != np.uint64(row[position]):
            return False
        bit += rows.widths[position]
    return True


@inlined
def write_row(rows: PackedRows, place: Bits, row: Int32s) -> None:
    """Write ``row`` at ``place``. This clears the rest of the word in which it ends."""
    at = place * rows.row_bits // WORD
    used = place * rows.row_bits % WORD
    word = rows.words[at] & ((ONE << used) - ONE)
    for position in range(row.shape[0]):
        value = np.uint64(row[position])
        width = rows.widths[position]
        word |= value << used
        used += width
        if used > WORD - ONE:
            rows.words[at] = word
            at = at + ONE
            used = used - WORD
            word = value >> (width - used)
    if used:
        rows.words[at] = word


@compiled
def unpack(rows: PackedRows, places: Int64s, unpacked: Int32s) -> None:
    """Copy the rows at ``places`` to ``unpacked``."""
    for at in range(places.shape[0]):
        read_row(rows, np.uint64(places[at]), unpacked[at])


@compiled
def pack(rows: PackedRows, first: int, unpacked: Int32s) -> None:
    """Write the rows ``unpacked`` from the place ``first`` on."""
    for at in range(unpacked.shape[0]):
        write_row(rows, np.uint64(first + at), unpacked[at])
