"""Compiled functions that hash and compare global states, and reduce them by symmetry.

A state is a *row* of numbers: one for each node, which stands for its local state and its messages
in flight, and one for the history that the properties remember. A renaming of the nodes turns a row
into an *image* of it, and all images form its *orbit*. Only one row of each orbit is stored:
`canonical` computes it for each successor.

A *miss* says that a table lacks an entry. Python fills it in, and the row is tried again.
"""

from model_check.kernel.engine.compiled import (
    UNKNOWN,
    Int32s,
    inlined,
    mix,
    natural,
    unsigned,
    wide,
)
from model_check.kernel.engine.labelling import label
from model_check.kernel.engine.layout import (
    MISS_IMAGES,
    MISS_MEMORY_IMAGES,
    KernelTables,
    LabellingBuffers,
)


@inlined
def hash_row(row: Int32s) -> int:
    """The `unsigned` hash of a row. It only says where to look: rows are compared in full."""
    total = unsigned(0)
    for position in range(row.shape[0]):
        total = unsigned((total + unsigned(row[position])) * 0x9E3779B97F4A7C15)
    return mix(total)


@inlined
def is_same(row: Int32s, other: Int32s) -> bool:
    """Whether two rows are equal."""
    for position in range(row.shape[0]):
        if row[position] != other[position]:
            return False
    return True


@inlined
def least_image(tables: KernelTables, row: Int32s, least: Int32s) -> tuple[int, int, int]:
    """Write the least image of ``row`` under a small group to ``least``.

    Returns the number of renamings that yield it, which is the size of its stabilizer; or 0 and a
    miss: its kind and its key. The least image begins with the least component that any node can
    have when it is renamed to node 1. So only the renamings that yield that component need to be
    compared (`KernelTables.least_images`).
    """
    nodes = row.shape[0] - 1
    symmetry = tables.symmetry
    smallest = 0x7FFFFFFF  # above every component
    for node in range(nodes):
        component = natural(row[node])
        if tables.least_images[component, 0] == UNKNOWN:
            return 0, MISS_IMAGES, wide(component)
        smallest = min(smallest, wide(tables.least_images[component, 0]))
    if symmetry.memory_images[row[nodes], 0] == UNKNOWN:
        return 0, MISS_MEMORY_IMAGES, wide(row[nodes])
    count = 0
    for node in range(nodes):
        component = natural(row[node])
        if tables.least_images[component, 0] != smallest:
            continue
        first = tables.least_images[component, 1]
        for at in range(first, first + tables.least_images[component, 2]):
            renaming = natural(tables.least_renamings[natural(at)])
            # How this image compares with the least so far: -1 for less, 0 for equal as yet.
            order = -1 if count == 0 else 0
            position = 0
            while position <= nodes:
                if position < nodes:
                    origin = symmetry.group.origins[renaming, position]
                    value = symmetry.images[natural(row[natural(origin)]), renaming]
                else:
                    value = symmetry.memory_images[row[nodes], renaming]
                if order == 0:
                    if value > least[position]:
                        order = 1
                        break
                    if value < least[position]:
                        order = -1
                if order < 0:
                    least[position] = value
                position += 1
            if order < 0:
                count = 1
            elif order == 0:
                count += 1
    return count, 0, 0


@inlined
def canonical(
    tables: KernelTables, work: LabellingBuffers, row: Int32s, least: Int32s
) -> tuple[int, int, int]:
    """Write the canonical representative of the orbit of ``row`` to ``least``.

    Returns the same as `least_image`. With a large group, misses are recorded in ``work`` instead.
    """
    if tables.is_labelled:
        return label(tables.symmetry, work, row, least), 0, 0
    return least_image(tables, row, least)
