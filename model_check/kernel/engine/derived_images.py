"""Fills the tables by which the compiled search renames nodes, for symmetry reduction.

States that differ only by a renaming are stored once (`symmetry`). So the search needs the *images*
of each *component*, a node's state with its messages in flight: the components that the renamings
turn it into. With few renamings, `derive_images` stores all. With many, `labelling` picks a few by
*colours* (`derive_colours`), and applies each as a *word* of generators (`derive_word`).

`derived` calls these functions. If Python has not yet supplied a value, they record a *miss*.
"""

from model_check.kernel.engine.compiled import UNKNOWN, Int64s, inlined, wide
from model_check.kernel.engine.component_steps import component_of, record_miss
from model_check.kernel.engine.layout import (
    BASE_MISS_LOCAL_IMAGES,
    BASE_MISS_OUTBOX,
    BASE_MISS_OUTBOX_COLOURS,
    BASE_MISS_OUTBOX_IMAGES,
    BASE_MISS_WORD,
    LEAST_RENAMINGS,
    BaseTables,
    DerivedTables,
)


@inlined
def derive_images(
    base: BaseTables, derived: DerivedTables, component: int, misses: Int64s, missed: int
) -> int:
    """Derive the images of a component, and the least one in which its node is node 1.

    Returns the number of misses.
    """
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    missed_before = missed
    if base.local_images[local, 0] == UNKNOWN:
        missed = record_miss(misses, missed, BASE_MISS_LOCAL_IMAGES, local, 0)
    if base.outbox_images[outbox, 0] == UNKNOWN:
        missed = record_miss(misses, missed, BASE_MISS_OUTBOX_IMAGES, outbox, 0)
    if missed > missed_before:
        return missed
    renamings = derived.images.shape[1]
    for renaming in range(renamings):
        image_outbox = wide(base.outbox_images[outbox, renaming])
        image = component_of(base, derived, wide(base.local_images[local, renaming]), image_outbox)
        if image == UNKNOWN:
            missed = record_miss(misses, missed, BASE_MISS_OUTBOX, image_outbox, 0)
        derived.images[component, renaming] = image
    if missed > missed_before:
        return missed
    node = base.local_node[local]
    # Above every component. Only the renamings that make its node node 1 are considered.
    least = 0x7FFFFFFF
    for renaming in range(renamings):
        if base.group.origins[renaming, 0] == node:
            least = min(least, wide(derived.images[component, renaming]))
    first = end = derived.counts[LEAST_RENAMINGS]
    for renaming in range(renamings):
        if base.group.origins[renaming, 0] == node and derived.images[component, renaming] == least:
            derived.least_renamings[end] = renaming
            end += 1
    derived.counts[LEAST_RENAMINGS] = end
    derived.least_images[component, 0] = least
    derived.least_images[component, 1] = first
    derived.least_images[component, 2] = end - first
    return missed


@inlined
def derive_colours(
    base: BaseTables, derived: DerivedTables, component: int, misses: Int64s, missed: int
) -> int:
    """Derive the colours of all nodes in a component. Returns the number of misses."""
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    if base.local_colours[local, 0] == UNKNOWN:
        return record_miss(misses, missed, BASE_MISS_LOCAL_IMAGES, local, 0)
    if base.outbox_colours[outbox, 0] == UNKNOWN:
        return record_miss(misses, missed, BASE_MISS_OUTBOX_COLOURS, outbox, 0)
    for node in range(derived.colours.shape[1]):
        # The outbox weighs most. The mask keeps a colour from being negative, like `UNKNOWN`.
        colour = (base.outbox_colours[outbox, node] << 24) + base.local_colours[local, node]
        derived.colours[component, node] = colour & 0x7FFFFFFFFFFFFFFF
    return missed


@inlined
def derive_word(
    base: BaseTables,
    derived: DerivedTables,
    component: int,
    renaming: int,
    misses: Int64s,
    missed: int,
) -> int:
    """Derive the images that a component goes through under the generators of a renaming.

    Returns the number of misses.
    """
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    if base.local_images[local, 0] == UNKNOWN:  # entered for a whole orbit at once
        return record_miss(misses, missed, BASE_MISS_LOCAL_IMAGES, local, 0)
    original = outbox
    at = 0
    while base.group.words[renaming, at] != 0:
        generator = base.group.words[renaming, at]
        local = wide(base.local_images[local, generator])
        outbox = wide(base.outbox_images[outbox, generator])
        if outbox == UNKNOWN:
            return record_miss(misses, missed, BASE_MISS_WORD, original, renaming)
        image = component_of(base, derived, local, outbox)
        derived.images[component, generator] = image
        component = image
        at = at + 1
    return missed
