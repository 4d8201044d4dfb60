"""Allocates the transition tables of the compiled search, and enlarges them as it goes on.

Compiled code (`derived`) writes to these arrays, `layout.DerivedTables`, without allocating or
checking for room. So `tables` calls `with_room` before it, which copies the arrays that are nearly
full, and rehashes the hash tables among them.
"""

import numpy as np

from model_check.kernel.engine.compiled import UNKNOWN, Int32s
from model_check.kernel.engine.hash_tables import empty_table, with_room_for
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
        components=empty_table(SMALLEST),
        inbox=unknown(nodes),
        internal=np.full((SMALLEST, 3), UNKNOWN, np.int64),
        views=unknown(),
        remaining=unknown(nodes),
        remaining_targets=unknown(),
        disconnected=unknown(nodes),
        entries=unknown(4),
        entry_reached=np.zeros(SMALLEST, np.int64),
        received=empty_table(SMALLEST, 3),
        images=unknown(len(group.generators)),
        colours=np.full((SMALLEST, nodes if group.is_large else 0), UNKNOWN, np.int64),
        least_images=unknown(3),
        least_renamings=unknown(),
        pruned=empty_table(SMALLEST),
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
APPEND_ONLY = frozenset(
    ("local", "outbox", "inbox", "views", "entries", "entry_reached", "remaining_targets")
)
"""The tables whose rows are complete when they are added. Their unused rows are never read."""
_HASHED = {"components": COMPONENTS, "received": RECEIVED, "pruned": PRUNED}
"""The same for the hash tables."""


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
            shape = 2 * (used + room), *old.shape[1:]
            # Zeros take neither time nor memory before they are written to.
            is_final = name in APPEND_ONLY
            new = np.zeros(shape, old.dtype) if is_final else np.full(shape, UNKNOWN, old.dtype)
            new[:used] = old[:used]
            grown[name] = new
    for name, counted in _HASHED.items():
        grown[name] = with_room_for(getattr(tables, name), int(tables.counts[counted]) + room)
    return tables._replace(**grown)
