"""The compiled loops that store rows: see `model_check.kernel.engine.storage`.

The hash index consists of *buckets* of one cache line each. A bucket has `SLOTS` slots. It holds a
*tag* for each, which is one byte of the row's hash; then the number of slots in use; then the place
of each row. All tags of a bucket are compared by one instruction, as in the F14 tables of Folly.
Equal tags prove nothing: then the rows are compared. A full bucket overflows into the next one.

The index is far larger than any cache. So the bucket of a row is prefetched `AHEAD` rows before its
turn, and the waits for memory overlap.
"""

from typing import NamedTuple

import numpy as np

from model_check.kernel.engine.compiled import (
    ONE,
    Bits,
    Int32s,
    UInt8s,
    UInt32s,
    UInt64s,
    compiled,
    inlined,
    natural,
    only_compiled,
)
from model_check.kernel.engine.instructions import equal_bytes, lowest_bit, prefetch
from model_check.kernel.engine.layout import Buffers
from model_check.kernel.engine.packing import WORD, PackedRows, has_row, read_row, write_row
from model_check.kernel.engine.rows import hash_row

BUCKET_BYTES = np.uint64(64)
SLOTS = np.uint64(12)
AHEAD = 32
_PLACE_BYTES = np.uint64(4)
_BYTE = np.uint64(0xFF)


class HashIndex(NamedTuple):
    """Two views of the same buckets. A bucket is named by the position of its first byte."""

    tags: UInt8s
    places: UInt32s


@inlined
def _bucket_of(index: HashIndex, hashed: Bits) -> Bits:
    """The bucket at which the search for a row begins, from the upper half of its hash."""
    buckets = np.uint64(index.tags.shape[0]) // BUCKET_BYTES
    return ((hashed >> 32) * buckets >> 32) * BUCKET_BYTES


@inlined
def _next(index: HashIndex, bucket: Bits) -> Bits:
    bucket += BUCKET_BYTES
    return np.uint64(0) if bucket == np.uint64(index.tags.shape[0]) else bucket


@inlined
def _tag_of(hashed: Bits) -> Bits:
    """The one-byte tag of a hash. It avoids the lowest bits, which may be equal for all rows of a
    partition."""
    return (hashed >> 24) & _BYTE


@inlined
def _used(index: HashIndex, bucket: Bits) -> Bits:
    return np.uint64(index.tags[bucket + SLOTS])


@inlined
def _matches(index: HashIndex, bucket: Bits, hashed: Bits) -> Bits:
    """A bit for each slot of a bucket that has the tag of this hash."""
    return equal_bytes(index.tags, bucket, _tag_of(hashed)) & ((ONE << _used(index, bucket)) - ONE)


@inlined
def _position(bucket: Bits, slot: Bits) -> Bits:
    """The position of a slot in `HashIndex.places`: the slots are at the end of their bucket."""
    return (bucket + BUCKET_BYTES) // _PLACE_BYTES - SLOTS + slot


@inlined
def _enter(index: HashIndex, bucket: Bits, hashed: Bits, place: int) -> None:
    slot = _used(index, bucket)
    index.tags[bucket + slot] = _tag_of(hashed)
    index.tags[bucket + SLOTS] = slot + ONE
    index.places[_position(bucket, slot)] = place


@inlined
def _search(rows: PackedRows, index: HashIndex, row: Int32s, hashed: Bits) -> tuple[bool, Bits]:
    """Whether ``row`` is stored; and its bucket, or else the one that has room for it."""
    bucket = _bucket_of(index, hashed)
    while True:
        matches = _matches(index, bucket, hashed)
        while matches:
            if has_row(rows, np.uint64(index.places[_position(bucket, lowest_bit(matches))]), row):
                return True, bucket
            matches &= matches - ONE
        if _used(index, bucket) < SLOTS:
            return False, bucket
        bucket = _next(index, bucket)


@only_compiled
def _prefetch(rows: PackedRows, index: HashIndex, later: Bits, hashed: Bits) -> None:
    """Prefetch the first bucket for the hash ``later``. For ``hashed``, prefetch what `_search`
    reads after that: a row, or the next bucket."""
    prefetch(index.tags, _bucket_of(index, later))
    bucket = _bucket_of(index, hashed)
    # Without branches, which could not be predicted: a useless prefetch costs less.
    matches = _matches(index, bucket, hashed)
    slot = min(lowest_bit(matches), SLOTS - ONE)
    place = index.places[_position(bucket, slot)] * np.uint64(matches != 0)
    prefetch(rows.words, place * rows.row_bits // WORD)
    prefetch(index.tags, bucket + BUCKET_BYTES * np.uint64(_used(index, bucket) == SLOTS))


@compiled
def insert(
    rows: PackedRows,
    parents: UInt32s,
    index: HashIndex,
    stored: int,
    limit: int,
    buffers: Buffers,
    owner: int,
    start: int,
    renamings: int,
) -> tuple[int, int, int]:
    """Store the rows in ``buffers`` for ``owner``, from ``start`` on, that are not stored yet.

    Stops when ``limit`` rows are stored and there is another new one. Returns the position reached,
    the number of stored rows, and the number of states that the new ones represent.
    """
    found = buffers.rows[owner]
    hashes = buffers.hashes[owner]
    end = buffers.counts[owner]
    states = 0
    for at in range(natural(start), natural(end)):
        if at + AHEAD < end:
            _prefetch(rows, index, hashes[at + AHEAD], hashes[at + AHEAD // 2])
        is_known, bucket = _search(rows, index, found[at], hashes[at])
        if not is_known:
            if stored >= limit:
                return at, stored, states
            _enter(index, bucket, hashes[at], stored)
            write_row(rows, np.uint64(stored), found[at])
            parents[stored] = buffers.parents[owner, at]
            stored += 1
            # With symmetry, a row stands for all its distinct renamings. The stabilizer is the
            # number of renamings that leave it unchanged.
            stabilizer = natural(buffers.stabilizers[owner, at])
            states += renamings if stabilizer == 1 else renamings // stabilizer
    return end, stored, states


@compiled
def rebuild(rows: PackedRows, stored: int, index: HashIndex, row: Int32s, hashes: UInt64s) -> None:
    """Enter all stored rows into an empty index.

    ``row`` and ``hashes`` are scratch space, the latter of `AHEAD` words.
    """
    # Each row is hashed and its bucket prefetched `AHEAD` rounds before it is entered.
    for at in range(stored + AHEAD):
        if at >= AHEAD:
            bucket = _bucket_of(index, hashes[at % AHEAD])
            while _used(index, bucket) == SLOTS:
                bucket = _next(index, bucket)
            _enter(index, bucket, hashes[at % AHEAD], at - AHEAD)
        if at < stored:
            read_row(rows, np.uint64(at), row)
            hashes[at % AHEAD] = hash_row(row)
            prefetch(index.tags, _bucket_of(index, hashes[at % AHEAD]))
