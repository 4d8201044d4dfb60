"""Compiled helpers that add the steps of one node to the transition tables; `derived` calls them.

The search treats a node's local state together with its *outbox*, the messages that it has in
flight, as one number: a *component*. The steps that are possible from it form a *list* of entries,
each with the next component. An *effect* is what the node's step function has returned, as numbers.

Effects come from the *base tables*, which Python fills. If those lack an entry, a function records
a *base miss*, and is called again later. `layout` describes all tables.
"""

from model_check.kernel.engine.compiled import UNKNOWN, Int32s, Int64s, inlined, wide
from model_check.kernel.engine.hash_tables import find, put
from model_check.kernel.engine.layout import (
    BASE_MISS_OUTBOX,
    BASE_MISS_RESTARTED,
    BASE_MISS_SENT,
    COMPONENTS,
    EAGER,
    ENTRIES,
    LIMITED,
    NO_VIOLATION,
    RESTART,
    BaseTables,
    DerivedTables,
)

# The columns of `BaseTables.effects`, which are the fields of `steps.Effect`.
_AFTER, _SENT, _FACT, _RANK, _RESTARTS, _REACHED, _IS_LIMITED, _IS_EAGER = range(8)


@inlined
def node_pair(sender: int, restarted: int) -> int:
    """The sender of an outbox and the node that restarts, as one number."""
    return (sender << 8) | restarted


@inlined
def component_of(base: BaseTables, derived: DerivedTables, local: int, outbox: int) -> int:
    """The number of a component, which is assigned if the component is new.

    `UNKNOWN` if the inboxes of its outbox are not yet known: every numbered component has them.
    """
    known = find(derived.components, local, outbox)
    if known != UNKNOWN:
        return known
    if base.outbox_inboxes[outbox, 0] == UNKNOWN:
        return UNKNOWN
    component = derived.counts[COMPONENTS]
    derived.counts[COMPONENTS] = component + 1
    put(derived.components, local, outbox, component)
    derived.local[component] = local
    derived.outbox[component] = outbox
    derived.views[component] = base.local_view[local]
    for receiver in range(derived.inbox.shape[1]):
        derived.inbox[component, receiver] = base.outbox_inboxes[outbox, receiver]
    return wide(component)


@inlined
def record_miss(misses: Int64s, missed: int, kind: int, high: int, low: int) -> int:
    """Record a miss. Returns the number of misses."""
    misses[missed, 0] = kind
    misses[missed, 1] = high
    misses[missed, 2] = low
    return missed + 1


@inlined
def component_after(
    base: BaseTables, derived: DerivedTables, effect: int, outbox: int, misses: Int64s, missed: int
) -> tuple[int, int]:
    """The component after an effect, where ``outbox`` is in flight before the node sends.

    `UNKNOWN` if that is not known yet. Returns also the number of misses.
    """
    after = wide(base.effects[effect, _AFTER])
    sent = wide(base.effects[effect, _SENT])
    if sent != 0:
        extended = find(base.sent, outbox, sent)
        if extended == UNKNOWN:
            return UNKNOWN, record_miss(misses, missed, BASE_MISS_SENT, outbox, sent)
        outbox = extended
    target = component_of(base, derived, after, outbox)
    if target == UNKNOWN:
        return UNKNOWN, record_miss(misses, missed, BASE_MISS_OUTBOX, outbox, 0)
    return target, missed


@inlined
def add_limited(
    base: BaseTables, derived: DerivedTables, effect: int, target: int, flags: int
) -> None:
    """Add a `LIMITED` entry. These are never shared by several transitions."""
    end = derived.counts[ENTRIES]
    entry = derived.entries[end]
    entry[0] = target
    entry[1] = base.effects[effect, _FACT]
    entry[2] = base.effects[effect, _RANK]
    entry[3] = flags | LIMITED
    derived.entry_reached[end] = base.effects[effect, _REACHED]
    derived.counts[ENTRIES] = end + 1


@inlined
def add_entry(
    derived: DerivedTables, first: int, target: int, fact: int, rank: int, flags: int
) -> None:
    """Add an entry to the list that begins at ``first``, unless the list already has it."""
    end = derived.counts[ENTRIES]
    entries = derived.entries
    for known in range(first, end):
        if (
            entries[known, 0] == target
            and entries[known, 1] == fact
            and entries[known, 2] == rank
            and entries[known, 3] == flags
        ):
            return
    entries[end, 0] = target
    entries[end, 1] = fact
    entries[end, 2] = rank
    entries[end, 3] = flags
    derived.counts[ENTRIES] = end + 1


@inlined
def close_list(
    derived: DerivedTables, lists: Int64s, column: int, first: int, transitions: int, reached: int
) -> None:
    """Complete the list whose entries begin at ``first``: write its three numbers to ``lists``."""
    lists[column] = first
    lists[column + 1] = ((derived.counts[ENTRIES] - first) << 32) | transitions
    lists[column + 2] = reached


@inlined
def derive_steps(
    base: BaseTables,
    derived: DerivedTables,
    component: int,
    effects: Int32s,
    found: Int32s,
    outbox: int,
    flags: int,
    is_kept: bool,
    first: int,
    misses: Int64s,
    missed: int,
) -> tuple[int, int]:
    """Add steps of a component to the list that begins at ``first``.

    Their effects are the range ``found`` of ``effects``. ``outbox`` is what remains in flight after
    the delivery, if there is one. A step that changes nothing is only added if it ``is_kept``.
    Returns the number of misses, and a bit for each milestone that the list reaches by these steps.
    """
    # The order is that of `System.apply`: the message is removed, then a restart breaks the
    # connections, then the node sends.
    reached = 0
    for at in range(found[0], found[0] + found[1]):
        effect = wide(effects[at])
        rest = outbox
        its_flags = flags
        restarts = base.effects[effect, _RESTARTS] != 0
        if restarts:
            node = wide(base.local_node[derived.local[component]])
            pair = node_pair(node, node)
            rest = find(base.restarted, outbox, pair)
            if rest == UNKNOWN:
                missed = record_miss(misses, missed, BASE_MISS_RESTARTED, outbox, pair)
                continue
            its_flags |= RESTART
        # If the target is unknown, the entry is useless, but the caller discards the whole list
        # anyway.
        target, missed = component_after(base, derived, effect, rest, misses, missed)
        if base.effects[effect, _IS_LIMITED] != 0:
            add_limited(base, derived, effect, target, its_flags)
            continue
        fact = wide(base.effects[effect, _FACT])
        rank = wide(base.effects[effect, _RANK])
        if is_kept or restarts or target != component or fact != 0 or rank != NO_VIOLATION:
            if base.effects[effect, _IS_EAGER] != 0:
                its_flags |= EAGER
            add_entry(derived, first, target, fact, rank, its_flags)
        reached |= wide(base.effects[effect, _REACHED])
    return missed, reached
