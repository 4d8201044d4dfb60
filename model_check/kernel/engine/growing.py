"""Allocates the transition tables of the compiled search, and enlarges them as it goes on.

Compiled code (`derived`) writes to these arrays, `layout.DerivedTables`, without allocating or
checking for room. So `tables` calls `with_room` before it, which copies the arrays that are nearly
full, and rehashes the hash tables among them.
"""

import numpy as np

from model_check.kernel.engine.compiled import EMPTY_KEY, UNKNOWN, Int32s, Int64s, compiled, put_all
from model_check.kernel.engine.kernels import find_received
from model_check.kernel.engine.layout import (
    COMPONENTS,
    ENTRIES,
    LEAST_RENAMINGS,
    PRUNED,
    RECEIVED,
    REMAINING,
    DerivedTables,
)
from model_check.kernel.engine.symmetry import RenamingGroup

SMALLEST = 1 << 12


def empty_tables(nodes: int, group: RenamingGroup) -> DerivedTables:
    """Tables without any component."""

    def unknown(*shape: int) -> Int32s:
        return np.full((SMALLEST, *shape), UNKNOWN, np.int32)

    return DerivedTables(
        counts=np.zeros(6, np.int64),
        local=unknown(),
        outbox=unknown(),
        component_keys=np.full(2 * SMALLEST, EMPTY_KEY, np.uint64),
        component_values=np.empty(2 * SMALLEST, np.int32),
        inbox=unknown(nodes),
        internal=np.full((SMALLEST, 3), UNKNOWN, np.int64),
        views=unknown(),
        remaining=unknown(nodes),
        remaining_targets=unknown(),
        disconnected=unknown(nodes),
        entries=unknown(4),
        entry_reached=np.zeros(SMALLEST, np.int64),
        received=np.full((2 * SMALLEST, 4), UNKNOWN, np.int64),
        images=unknown(len(group.generators)),
        colours=np.full((SMALLEST, nodes if group.is_large else 0), UNKNOWN, np.int64),
        least_images=unknown(3),
        least_renamings=unknown(),
        pruned_keys=np.full(2 * SMALLEST, EMPTY_KEY, np.uint64),
        pruned_values=np.empty(2 * SMALLEST, np.int32),
    )


_COUNTED = {
    "local": COMPONENTS,
    "outbox": COMPONENTS,
    "inbox": COMPONENTS,
    "internal": COMPONENTS,
    "views": COMPONENTS,
    "remaining": COMPONENTS,
    "disconnected": COMPONENTS,
    "images": COMPONENTS,
    "colours": COMPONENTS,
    "least_images": COMPONENTS,
    "remaining_targets": REMAINING,
    "entries": ENTRIES,
    "entry_reached": ENTRIES,
    "least_renamings": LEAST_RENAMINGS,
}
"""By table: the position in `DerivedTables.counts` of the number of its rows."""


def rows_used(tables: DerivedTables) -> dict[str, int]:
    """By table, except for hash tables: the number of rows in use."""
    return {name: int(tables.counts[counted]) for name, counted in _COUNTED.items()}


def with_room(tables: DerivedTables, room: int) -> DerivedTables:
    """The same tables, each with room for at least ``room`` more rows."""
    grown = {}
    for name, counted in _COUNTED.items():
        old = getattr(tables, name)
        used = int(tables.counts[counted])
        if used + room > len(old):
            new = np.full((2 * (used + room), *old.shape[1:]), UNKNOWN, old.dtype)
            new[:used] = old[:used]
            grown[name] = new
    # The hash tables, which are kept at most half full.
    for name, counted in (("component", COMPONENTS), ("pruned", PRUNED)):
        needed = 2 * (int(tables.counts[counted]) + room)
        old_keys = getattr(tables, f"{name}_keys")
        old_values = getattr(tables, f"{name}_values")
        if needed > len(old_keys):
            known = old_keys != EMPTY_KEY
            keys = np.full(_size(needed), EMPTY_KEY)
            values = np.empty(_size(needed), np.int32)
            put_all(keys, values, old_keys[known], old_values[known])
            grown |= {f"{name}_keys": keys, f"{name}_values": values}
    needed = 2 * (int(tables.counts[RECEIVED]) + room)
    if needed > len(tables.received):
        received = np.full((_size(needed), 4), UNKNOWN, np.int64)
        move_received(tables.received, received)
        grown["received"] = received
    return tables._replace(**grown)


def _size(needed: int) -> int:
    """The size of a hash table that needs so many slots: a power of two, with some to spare."""
    return 1 << (2 * needed - 1).bit_length()


@compiled
def move_received(old: Int64s, new: Int64s) -> None:
    """Enter all rows of one `KernelTables.received` into another."""
    for slot in range(old.shape[0]):
        if old[slot, 0] != UNKNOWN:
            key = old[slot, 0]
            free = find_received(new, key >> 32, key & 0xFFFFFFFF)
            for column in range(4):
                new[free, column] = old[slot, column]


def received_rows(received: Int64s, misses: Int64s) -> Int64s:
    """The rows of `KernelTables.received` that answer these misses."""
    slots = np.empty(len(misses), np.int64)
    _find_slots(received, misses, slots)
    return received[slots]


@compiled
def _find_slots(received: Int64s, misses: Int64s, slots: Int64s) -> None:
    for at in range(misses.shape[0]):
        slots[at] = find_received(received, misses[at, 1], misses[at, 2])
