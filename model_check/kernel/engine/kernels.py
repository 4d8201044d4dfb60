"""The compiled search: from a row to its successors.

`expand` computes the successors of some rows from `KernelTables` and writes them to `Buffers`, one
buffer for each *owner*. The owner of a row is the worker whose partition it belongs to, which its
hash determines.

If a table lacks an entry, the kernel records a *miss*, discards what it has written for the current
row, defers that row, and continues with the next one.

A *row* is a global state: a *component* for each node, which numbers its local state together with
its messages in flight, and then the memory of the properties. An *entry* is one step of a
component. A miss is a kind and a key of two numbers, ``high`` and ``low``. `layout` has all tables.
"""

from model_check.kernel.engine.compiled import (
    UNKNOWN,
    Int32s,
    Int64s,
    compiled,
    inlined,
    natural,
    only_compiled,
    unsigned,
    wide,
)
from model_check.kernel.engine.component_steps import record_miss
from model_check.kernel.engine.hash_tables import find, first_slot, pair_key, slot_of
from model_check.kernel.engine.instructions import prefetch
from model_check.kernel.engine.layout import (
    EAGER,
    LIMITED,
    MISS_DISCONNECTED,
    MISS_DROPPED,
    MISS_INTERNAL,
    MISS_MEMORY,
    MISS_PAIR,
    MISS_PRUNED,
    MISS_RECEIVED,
    MISS_REMAINING,
    NO_VIOLATION,
    OVER_LIMIT,
    RESTART,
    Buffers,
    KernelTables,
)
from model_check.kernel.engine.rows import canonical, hash_row, is_same


@only_compiled
def prefetch_lists(tables: KernelTables, row: Int32s) -> None:
    """Prefetch what `gather` reads for ``row``: `KernelTables.received` outgrows the cache."""
    for sender in range(row.shape[0] - 1):
        prefetch(tables.internal[natural(row[sender])], 0)
        inboxes = tables.inbox[natural(row[sender])]
        for node in range(row.shape[0] - 1):
            if node != sender:
                slot = first_slot(tables.received, pair_key(row[node], inboxes[node]))
                prefetch(tables.received[slot], 0)


@inlined
def gather(
    tables: KernelTables, buffers: Buffers, row: Int32s, missed: int
) -> tuple[int, int, int, int]:
    """Collect the lists of steps that are enabled in ``row`` in ``buffers.enabled``.

    Returns the number of lists (`UNKNOWN` if any is missing), of entries in them, of transitions
    that these stand for, and of misses recorded so far.
    """
    nodes = row.shape[0] - 1
    enabled = buffers.enabled
    misses = buffers.misses
    count = 0
    entries = 0
    transitions = 0
    before = missed
    reached = wide(buffers.reached[0])
    for node in range(nodes):
        component = natural(row[node])
        for sender in range(-1, nodes):
            # Messages of a node to itself are in `internal`. So each of n nodes has at most n
            # lists: n * n is the room in `buffers.enabled`.
            if sender == node:
                continue
            if sender < 0:
                # A list is its first entry, its size, and a bit for each milestone that it reaches.
                # The size has the entries in its upper 32 bits, and the transitions below.
                first = wide(tables.internal[component, 0])
                size = wide(tables.internal[component, 1])
                bits = wide(tables.internal[component, 2])
                kind = MISS_INTERNAL
                key = 0
            else:
                inbox = wide(tables.inbox[natural(row[sender]), node])
                if inbox == 0:
                    continue
                slot = slot_of(tables.received, pair_key(component, inbox))
                first = wide(tables.received[slot, 1])
                size = wide(tables.received[slot, 2])
                bits = wide(tables.received[slot, 3])
                kind = MISS_RECEIVED
                key = inbox
            if first == UNKNOWN:
                missed = record_miss(misses, missed, kind, component, key)
                continue
            prefetch(tables.entries[natural(first)], 0)
            enabled[count, 0] = first
            enabled[count, 1] = first + (size >> 32)
            enabled[count, 2] = node
            enabled[count, 3] = sender
            count = natural(count + (size >> 32 != 0))  # many lists have no entries
            entries += size >> 32
            transitions += size & 0xFFFFFFFF
            reached |= bits
    if missed > before:
        return UNKNOWN, 0, 0, missed
    buffers.reached[1] = reached
    return count, entries, transitions, missed


@inlined
def prune_link(
    tables: KernelTables, row: Int32s, sender: int, receiver: int
) -> tuple[int, int, int]:
    """Remove from ``row`` the messages of ``sender`` that are dropped at ``receiver``.

    Returns zeros, or a miss: its kind and its key.
    """
    component = natural(row[sender])
    inbox = wide(tables.inbox[component, receiver])
    if inbox != 0:
        local = wide(tables.local[natural(row[receiver])])
        dropped = find(tables.dropped, inbox, local)
        if dropped == UNKNOWN:
            return MISS_DROPPED, inbox, local
        if dropped != 0:
            pruned = find(tables.pruned, component, dropped)
            if pruned == UNKNOWN:
                return MISS_PRUNED, component, dropped
            row[sender] = pruned
    return 0, 0, 0


@inlined
def prune(tables: KernelTables, row: Int32s, node: int, after: Int32s) -> tuple[int, int, int]:
    """Drop messages from ``after``, to which a step of ``node`` leads from ``row``.

    `model_check.kernel.forgetting` says which. ``row`` has none to drop. So there can only be some
    to ``node``, if its state changed, and to the nodes that it sent any to.

    Returns zeros, or a miss: its kind and its key.
    """
    before = natural(row[node])
    own = natural(after[node])
    moved = tables.local[own] != tables.local[before]
    for other in range(row.shape[0] - 1):
        kind, high, low = prune_link(tables, after, other, node) if moved else (0, 0, 0)
        if kind == 0 and tables.inbox[own, other] != tables.inbox[before, other]:
            kind, high, low = prune_link(tables, after, node, other)
        if kind != 0:
            return kind, high, low
    return 0, 0, 0


@inlined
def successor(
    tables: KernelTables,
    keeps_delivered: bool,
    prunes: bool,
    row: Int32s,
    entry: int,
    node: int,
    sender: int,
    after: Int32s,
) -> tuple[int, int, int, int]:
    """Write the row to which ``entry``, a step of ``node``, leads from ``row`` to ``after``.

    ``sender`` is the node whose message is delivered; negative for steps in `internal`.

    Returns the rank of the violation (`NO_VIOLATION` for none), or `OVER_LIMIT`; or `UNKNOWN` and a
    miss: its kind and its key.
    """
    nodes = row.shape[0] - 1
    for position in range(nodes + 1):
        after[position] = row[position]
    target = natural(tables.entries[entry, 0])
    fact = tables.entries[entry, 1]
    rank = wide(tables.entries[entry, 2])
    flags = tables.entries[entry, 3]
    if sender >= 0 and not keeps_delivered:
        offset = tables.remaining[row[sender], node]
        if offset == UNKNOWN:
            return UNKNOWN, MISS_REMAINING, wide(row[sender]), node
        # The bits below the flags are the position of the delivered message in its inbox.
        after[sender] = tables.remaining_targets[offset + (flags & (LIMITED - 1))]
    if flags & RESTART:
        for other in range(nodes):
            if other != node:
                disconnected = tables.disconnected[after[other], node]
                if disconnected == UNKNOWN:
                    return UNKNOWN, MISS_DISCONNECTED, wide(after[other]), node
                after[other] = disconnected
    after[node] = target
    # A fact is what the properties must remember of the step.
    if fact != 0:
        memory = find(tables.memory_after, row[nodes], fact)
        if memory == UNKNOWN:
            return UNKNOWN, MISS_MEMORY, wide(row[nodes]), wide(fact)
        after[nodes] = memory
        if tables.memory_rank[memory] == OVER_LIMIT:
            return OVER_LIMIT, 0, 0, 0
        rank = min(rank, wide(tables.memory_rank[memory]))
    # A view is the part of a node's state that properties of two nodes read.
    view = wide(tables.views[target])
    if view != tables.views[natural(row[node])]:
        for other in range(nodes):
            if other != node:
                other_view = wide(tables.views[natural(row[other])])
                pair_rank = find(tables.pair_rank, view, other_view)
                if pair_rank == UNKNOWN:
                    return UNKNOWN, MISS_PAIR, view, other_view
                rank = min(rank, wide(pair_rank))
    if prunes:
        kind, high, low = prune(tables, row, node, after)
        if kind != 0:
            return UNKNOWN, kind, high, low
    return rank, 0, 0, 0


@inlined
def emit(
    tables: KernelTables,
    buffers: Buffers,
    after: Int32s,
    parent: int,
    renamings: int,
    least: Int32s,
) -> tuple[int, int]:
    """Write the canonical representative of ``after`` to the buffer of its owner.

    Returns zeros, or a miss: its kind and its key.
    """
    stabilizer = 1
    if renamings > 1:
        stabilizer, kind, key = canonical(tables, buffers.labelling, after, least)
        if stabilizer == 0:
            return kind, key
        after = least
    hashed = hash_row(after)
    owners = buffers.counts.shape[0]
    # A mask gives the same as a division for a power of two, and is faster.
    if owners & (owners - 1):
        owner = natural(hashed % unsigned(owners))
    else:
        owner = natural(hashed & unsigned(owners - 1))
    place = natural(buffers.counts[owner])
    for position in range(after.shape[0]):
        buffers.rows[owner, place, position] = after[position]
    buffers.parents[owner, place] = parent
    buffers.hashes[owner, place] = hashed
    buffers.stabilizers[owner, place] = stabilizer
    buffers.counts[owner] = place + 1
    return 0, 0


@inlined
def eager_successor(
    tables: KernelTables, buffers: Buffers, row: Int32s, count: int, prunes: bool, after: Int32s
) -> tuple[int, int, int, int]:
    """Write the row to which the first eager step leads from ``row`` to ``after``.

    Returns whether there is an eager step that still changes ``row`` after messages are
    dropped; or `UNKNOWN` and a miss: its kind and its key. See `layout.EAGER`.
    """
    for at in range(count):
        for entry in range(buffers.enabled[at, 0], buffers.enabled[at, 1]):
            if tables.entries[entry, 3] & EAGER:
                node = wide(buffers.enabled[at, 2])
                for position in range(row.shape[0]):
                    after[position] = row[position]
                after[node] = tables.entries[entry, 0]
                if prunes:
                    kind, high, low = prune(tables, row, node, after)
                    if kind != 0:
                        return UNKNOWN, kind, high, low
                    if is_same(row, after):
                        continue
                return 1, 0, 0, 0
    return 0, 0, 0, 0


@inlined
def emit_successors(
    tables: KernelTables,
    buffers: Buffers,
    row: Int32s,
    count: int,
    parent: int,
    keeps_delivered: bool,
    prunes: bool,
    renamings: int,
    eager: bool,
    missed: int,
) -> tuple[int, int, int, int, int]:
    """Emit every successor of ``row`` that violates nothing. `gather` found ``count`` lists of
    steps.

    Returns the number of misses recorded so far. If there is no new one, the other results are the
    lowest rank of the violations, the size of the orbit of ``row``, whether only an eager step was
    taken, and the number of steps that are not enabled because they exceed a limit.
    """
    enabled = buffers.enabled
    after = buffers.scratch[0]
    least = buffers.scratch[1]
    misses = buffers.misses
    stabilizer = 1
    if renamings > 1:
        stabilizer, kind, key = canonical(tables, buffers.labelling, row, least)
        if stabilizer == 0:
            return record_miss(misses, missed, kind, key, 0), 0, 0, 0, 0
    lowest = NO_VIOLATION
    orbit = renamings // stabilizer
    over_limit = 0
    if eager:
        is_eager, kind, high, low = eager_successor(tables, buffers, row, count, prunes, after)
        if is_eager == 1:
            kind, high = emit(tables, buffers, after, parent, renamings, least)
        if kind != 0:
            missed = record_miss(misses, missed, kind, high, low)
        if is_eager:
            return missed, lowest, orbit, 1, 0
    for at in range(count):
        node = natural(enabled[at, 2])
        sender = wide(enabled[at, 3])
        for entry in range(natural(enabled[at, 0]), natural(enabled[at, 1])):
            if eager and tables.entries[entry, 3] & EAGER:
                continue  # `eager_successor` has found that it changes nothing
            rank, kind, high, low = successor(
                tables, keeps_delivered, prunes, row, entry, node, sender, after
            )
            if rank == OVER_LIMIT:
                over_limit += 1
                continue
            if rank != UNKNOWN:
                if tables.entries[entry, 3] & LIMITED:
                    buffers.reached[1] |= tables.entry_reached[entry]
                if rank < NO_VIOLATION:
                    lowest = min(lowest, wide(rank))
                elif not is_same(row, after):
                    kind, high = emit(tables, buffers, after, parent, renamings, least)
            # Go on after a miss, or the row would be expanded again for each of its successors.
            if kind != 0 and missed < misses.shape[0]:
                missed = record_miss(misses, missed, kind, high, low)
    return missed, lowest, orbit, 0, over_limit


@compiled
def expand(
    tables: KernelTables,
    buffers: Buffers,
    rows: Int32s,
    batch: Int64s,
    worker: int,
    keeps_delivered: bool,
    prunes: bool,
    renamings: int,
    eager: bool,
) -> tuple[int, int, int, int]:
    """Write the successors of ``rows``, whose places are ``batch``, as long as there is room.

    Returns the number of rows of the batch that were processed, of those among them that are
    deferred, of misses, and of transitions from the others.
    """
    owners = buffers.counts.shape[0]
    room = buffers.parents.shape[1]
    # Stop early enough that no miss is lost: which would depend on the rows before it.
    most_misses = buffers.misses.shape[0] // 2
    counts_before = buffers.counts_before
    deferred = 0
    missed = 0
    transitions = 0
    for taken in range(batch.shape[0]):
        row = rows[taken]
        if taken + 2 < batch.shape[0]:
            prefetch_lists(tables, rows[taken + 2])
        if max(missed, buffers.labelling.missed[0]) > most_misses:
            return taken, deferred, missed, transitions
        count, entries, row_transitions, missed = gather(tables, buffers, row, missed)
        if count == UNKNOWN:
            buffers.deferred[deferred] = batch[taken]
            deferred += 1
            continue
        fullest = 0
        for owner in range(owners):
            counts_before[owner] = buffers.counts[owner]
            fullest = max(fullest, wide(counts_before[owner]))
        # In the worst case, all successors belong to the owner whose buffer is fullest.
        if fullest + entries > room:
            return taken, deferred, missed, transitions
        parent = batch[taken] * owners + worker
        missed_before = missed
        unlabelled = buffers.labelling.missed[0]
        missed, lowest, orbit, is_eager, over_limit = emit_successors(
            tables, buffers, row, count, parent, keeps_delivered, prunes, renamings, eager, missed
        )
        # After a miss, take back the successors of this row, and defer it.
        if missed > missed_before or buffers.labelling.missed[0] != unlabelled:
            for owner in range(owners):
                buffers.counts[owner] = counts_before[owner]
            buffers.deferred[deferred] = batch[taken]
            deferred += 1
            continue
        # With symmetry, the row stands for ``orbit`` states, each with these transitions.
        transitions += (1 if is_eager else row_transitions - over_limit) * orbit
        buffers.reached[0] = buffers.reached[1]
        if lowest < NO_VIOLATION:
            buffers.ranks[taken] = lowest
            if lowest < buffers.violation[0]:
                buffers.violation[0] = lowest
                buffers.violation[1] = parent
    return batch.shape[0], deferred, missed, transitions
