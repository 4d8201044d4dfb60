"""Canonical labelling: picks one representative among the states that differ only by renaming (an
*orbit*), without trying all renamings.

Each node of a row gets *colours*: numbers that describe how it occurs in each component, regardless
of its name. The renamings that order the nodes by colour are the *candidates*, and the
representative is the least row that a candidate yields. Colours move with their nodes under a
renaming, so all rows of an orbit get the same representative. Colours that are equal by accident
add candidates, but never cause a wrong result.

Most nodes of equal colour are *twins*: swapping them leaves the row unchanged, so only one of their
orders is tried. For example, six nodes have 720 orders. If one has a colour of its own and five
share another, 120 orders remain; if those five are twins, one remains. These are the vertex
invariants and the pruning by automorphisms of B. D. McKay ("Practical Graph Isomorphism", 1981).

Renamed components are computed on demand, since most are never needed. That causes many table
misses. So these functions record a miss and continue, to find more in one pass; the result is valid
only if `LabellingBuffers.missed` has not changed.
"""

from model_check.kernel.engine.compiled import UNKNOWN, Int32s, called, inlined, mix, unsigned, wide
from model_check.kernel.engine.layout import (
    MISS_COLOURS,
    MISS_MEMORY_IMAGES,
    MISS_WORD,
    LabellingBuffers,
    LabellingTables,
)


@inlined
def _miss(work: LabellingBuffers, kind: int, high: int, low: int) -> None:
    """Record a miss. Without room, it replaces another, which will then be missed again."""
    at = work.missed[0] % work.misses.shape[0]
    work.misses[at, 0] = kind
    work.misses[at, 1] = high
    work.misses[at, 2] = low
    work.missed[0] += 1


@inlined
def _image_at(
    tables: LabellingTables, work: LabellingBuffers, row: Int32s, renaming: int, position: int
) -> int:
    """One number of the image of ``row``; `UNKNOWN` after a miss."""
    words = tables.group.words
    if position == row.shape[0] - 1:
        images = tables.memory_images
        kind = MISS_MEMORY_IMAGES
        value = wide(row[position])
    else:
        images = tables.images
        kind = MISS_WORD
        value = wide(row[tables.group.origins[renaming, position]])
    image = value
    at = 0
    while words[renaming, at] != 0:
        before, image = image, wide(images[image, words[renaming, at]])
        if image == UNKNOWN:
            if kind == MISS_WORD:
                _miss(work, kind, value, renaming)
            else:
                _miss(work, kind, before, 0)
            break
        at += 1
    return image


@inlined
def _colour(tables: LabellingTables, work: LabellingBuffers, row: Int32s) -> None:
    """Combine the colours that each node has in all components into ``work.colours``."""
    nodes = row.shape[0] - 1
    for node in range(nodes):
        if tables.colours[row[node], 0] == UNKNOWN:
            _miss(work, MISS_COLOURS, wide(row[node]), 0)
    if tables.memory_colours[row[nodes], 0] == UNKNOWN:
        _miss(work, MISS_MEMORY_IMAGES, wide(row[nodes]), 0)
    for node in range(nodes):
        total = unsigned(tables.memory_colours[row[nodes], node])
        for other in range(nodes):
            total = unsigned(total + mix(unsigned(tables.colours[row[other], node])))
        work.colours[node] = wide(total >> 1)


@inlined
def _find_twins(tables: LabellingTables, work: LabellingBuffers, row: Int32s) -> int:
    """Fill ``work.twins``. Returns the number of renamings that only permute twins."""
    orders = 1
    for node in range(row.shape[0] - 1):
        work.twins[node] = UNKNOWN
        for other in range(node - 1, -1, -1):
            swap = tables.group.swaps[node, other]
            if swap == UNKNOWN or work.colours[node] != work.colours[other]:
                continue
            is_twin = True
            for position in range(row.shape[0]):
                is_twin &= _image_at(tables, work, row, swap, position) == row[position]
            if is_twin:
                work.twins[node] = other
                break
        # The k-th of a set of twins multiplies their orders by k.
        twin = work.twins[node]
        count = 1
        while twin != UNKNOWN:
            twin = work.twins[twin]
            count = count + 1
        orders *= count
    return orders


@inlined
def _find_candidates(tables: LabellingTables, work: LabellingBuffers, row: Int32s) -> int:
    """Choose the node for each position in turn, and follow all choices of the greatest colour.

    Returns the number of blocks of candidates, which are in the last row of ``work.blocks``.

    The first node is the one with most messages in flight, and the others are ordered by their
    colours in its component. So of the largest orbits of components, few members are ever stored.
    """
    origins = tables.group.origins
    sizes = tables.group.blocks
    work.blocks[0, 0] = 0
    count = 1
    for position in range(row.shape[0] - 1):
        chosen = 0
        for at in range(count):
            block = work.blocks[position, at]
            first = chosen
            end = block + sizes[position]
            # A block is all renamings that agree on the nodes chosen so far. Each of its sub-blocks
            # puts another node at this position.
            best = (UNKNOWN, 0)
            while block < end:
                node = origins[block, position]
                colour = tables.colours[row[origins[block, 0]], node], work.colours[node]
                if colour > best:
                    chosen = first
                    best = colour
                if colour == best:
                    # Twins are tried in one order only: a node follows its earlier twin.
                    is_next = work.twins[node] == UNKNOWN
                    for earlier in range(0 if is_next else position):
                        is_next |= origins[block, earlier] == work.twins[node]
                    if is_next:
                        work.blocks[position + 1, chosen] = block
                        chosen += 1
                block += sizes[position + 1]
        count = chosen
    return count


@called
def label(tables: LabellingTables, work: LabellingBuffers, row: Int32s, least: Int32s) -> int:
    """Write the canonical representative of the orbit of ``row`` to ``least``.

    Returns the size of its stabilizer; after a miss, any positive number.
    """
    nodes = row.shape[0] - 1
    missed = work.missed[0]
    _colour(tables, work, row)
    if work.missed[0] != missed:
        return 1
    orders = _find_twins(tables, work, row)
    if work.missed[0] != missed:
        return 1
    count = 0
    for at in range(_find_candidates(tables, work, row)):
        block = work.blocks[nodes, at]
        for renaming in range(block, block + tables.group.blocks[nodes]):
            # How this image compares with the least so far: negative for less, 0 for equal as yet.
            order = -1 if count == 0 else 0
            for position in range(nodes + 1):
                value = _image_at(tables, work, row, renaming, position)
                if order == 0:
                    order = value - least[position]
                if order > 0:
                    break
                least[position] = value
            if order <= 0:
                count = 1 if order < 0 else count + 1
    return count * orders
