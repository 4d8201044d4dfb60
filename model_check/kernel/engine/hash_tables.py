"""The hash tables of the compiled search, from a pair of numbers to one or more numbers.

A table is an array with a power of two of *slots*, at most half of them in use. A slot has the key
in its first column, or `UNKNOWN` if it is free, and the values beside it, so that a lookup reads
one cache line. Collisions are resolved by linear probing.
"""

import numpy as np

from model_check.kernel.engine.compiled import UNKNOWN, Int64s, compiled, inlined, unsigned, wide


@inlined
def pair_key(high: int, low: int) -> int:
    """Two numbers below 2**31 as one key."""
    return wide(high) << 32 | wide(low)


@inlined
def first_slot(table: Int64s, key: int) -> int:
    """The slot at which the search for a key begins."""
    hashed = unsigned(key ^ key >> 19) * 0x9E3779B97F4A7C15
    return wide(hashed >> 32) & (len(table) - 1)


@inlined
def slot_of(table: Int64s, key: int) -> int:
    """The slot that has a key, or else the free one for it."""
    slot = first_slot(table, key)
    while table[slot, 0] != key and table[slot, 0] != UNKNOWN:
        slot = (slot + 1) & (len(table) - 1) & 0xFFFFFFFF  # see `compiled.natural`
    return slot


@inlined
def find(table: Int64s, high: int, low: int) -> int:
    """The first value of a key, or `UNKNOWN`."""
    return wide(table[slot_of(table, pair_key(high, low)), 1])


@inlined
def put(table: Int64s, high: int, low: int, value: int) -> int:
    """Enter a new key with its first value into a table that has room. Returns its slot."""
    key = pair_key(high, low)
    slot = slot_of(table, key)
    table[slot, 0] = key
    table[slot, 1] = value
    return slot


@compiled
def put_all(table: Int64s, slots: Int64s) -> None:
    """Enter those of ``slots`` that are in use into a table that has room for them."""
    for at in range(len(slots)):
        if slots[at, 0] != UNKNOWN:
            slot = slot_of(table, wide(slots[at, 0]))
            for column in range(slots.shape[1]):
                table[slot, column] = slots[at, column]


@compiled
def _find_slots(table: Int64s, pairs: Int64s, slots: Int64s) -> None:
    for at in range(len(pairs)):
        slots[at] = slot_of(table, pair_key(pairs[at, 0], pairs[at, 1]))


def slots_with(table: Int64s, pairs: Int64s) -> Int64s:
    """A copy of the slots that have these keys."""
    slots = np.empty(len(pairs), np.int64)
    _find_slots(table, np.ascontiguousarray(pairs), slots)
    return table[slots]


def empty_table(keys: int, values: int = 1) -> Int64s:
    """A table with room for at least this many keys, each with this many values."""
    return np.full((1 << (2 * keys - 1).bit_length(), 1 + values), UNKNOWN, np.int64)


def with_room_for(table: Int64s, keys: int) -> Int64s:
    """``table`` if it has room for this many keys in all, and otherwise a larger copy."""
    if 2 * keys <= len(table):
        return table
    larger = empty_table(2 * keys, table.shape[1] - 1)
    put_all(larger, table)
    return larger
