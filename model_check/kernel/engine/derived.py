"""Computes the transitions of components from the base tables.

A *component* is the local state of a node together with its *outbox*, which is what it has in
flight. There are few distinct local states, messages and outboxes. The system itself is asked what
they do to each other (`BaseTables`, filled by `model_check.kernel.engine.tables`). There are many
components, and far more pairs of a component and an inbox. What these do follows from the base
tables by lookups, so it is computed here, in compiled code.

If the base tables lack an entry, a function records a *base miss*, and what it has written so far
does not count. Missing entries of `DerivedTables` are requested again once the base misses are
filled. The functions write without checking for room: see `BaseColumns.slack`.
"""

from model_check.kernel.engine.compiled import UNKNOWN, Int64s, compiled, inlined, wide
from model_check.kernel.engine.component_steps import (
    add_entry,
    close_list,
    component_of,
    derive_steps,
    node_pair,
    record_miss,
)
from model_check.kernel.engine.derived_images import derive_colours, derive_images, derive_word
from model_check.kernel.engine.hash_tables import find, put
from model_check.kernel.engine.layout import (
    BASE_MISS_DELIVERY,
    BASE_MISS_ENVIRONMENT,
    BASE_MISS_OUTBOX,
    BASE_MISS_PRUNED,
    BASE_MISS_RESTARTED,
    COMPONENTS,
    ENTRIES,
    LEAST_RENAMINGS,
    MISS_COLOURS,
    MISS_DISCONNECTED,
    MISS_IMAGES,
    MISS_INTERNAL,
    MISS_PRUNED,
    MISS_RECEIVED,
    MISS_REMAINING,
    MISS_WORD,
    NO_VIOLATION,
    PRUNED,
    RECEIVED,
    REMAINING,
    BaseTables,
    DerivedTables,
)


@inlined
def derive_received(
    base: BaseTables,
    derived: DerivedTables,
    component: int,
    inbox: int,
    keeps_delivered: bool,
    misses: Int64s,
    missed: int,
) -> int:
    """Derive the list of deliveries of another node's inbox to a component.

    Returns the number of misses.
    """
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    first = wide(derived.counts[ENTRIES])
    missed_before = missed
    reached = 0
    start = base.inboxes[inbox, 0]
    length = base.inboxes[inbox, 1]
    transitions = 0
    for at in range(length):
        message = wide(base.inbox_messages[start + at])
        choice = find(base.delivery, local, message)
        if choice == UNKNOWN:
            missed = record_miss(misses, missed, BASE_MISS_DELIVERY, local, message)
            continue
        # A choice is all outcomes of the delivery: a start and a count in `choice_effects`.
        transitions += base.choices[choice, 1]
        # By the position, the search finds the sender's component after the delivery. If messages
        # stay in flight, that component does not change, and deliveries with the same effect can
        # share an entry.
        flags = 0 if keeps_delivered else wide(at)
        effects = base.choice_effects
        found = base.choices[choice]
        is_kept = not keeps_delivered
        missed, bits = derive_steps(
            base, derived, component, effects, found, outbox, flags, is_kept, first, misses, missed
        )
        reached |= bits
    if missed > missed_before:
        derived.counts[ENTRIES] = first  # discards the list
        return missed
    slot = put(derived.received, component, inbox, first)
    close_list(derived, derived.received[slot], 1, first, transitions, reached)
    derived.counts[RECEIVED] += 1
    return missed


@inlined
def derive_self_deliveries(
    base: BaseTables,
    derived: DerivedTables,
    component: int,
    first: int,
    misses: Int64s,
    missed: int,
) -> tuple[int, int, int]:
    """Add the deliveries of a node's messages to itself to the list that begins at ``first``.

    Sender and receiver are one component, so these are steps in `internal`, never in `received`.
    Returns the number of misses, the number of transitions, and a bit for each milestone reached.
    """
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    node = wide(base.local_node[local])
    inbox = base.outbox_inboxes[outbox, node]
    offset = base.outbox_remaining[outbox, node]
    start = base.inboxes[inbox, 0]
    length = base.inboxes[inbox, 1]
    transitions = 0
    reached = 0
    for at in range(length):
        message = wide(base.inbox_messages[start + at])
        choice = find(base.delivery, local, message)
        if choice == UNKNOWN:
            missed = record_miss(misses, missed, BASE_MISS_DELIVERY, local, message)
            continue
        transitions += base.choices[choice, 1]
        remaining = wide(base.remaining_outboxes[offset + at])
        effects = base.choice_effects
        found = base.choices[choice]
        missed, bits = derive_steps(
            base, derived, component, effects, found, remaining, 0, False, first, misses, missed
        )
        reached |= bits
    return missed, transitions, reached


@inlined
def derive_internal(
    base: BaseTables,
    derived: DerivedTables,
    component: int,
    misses: Int64s,
    missed: int,
) -> int:
    """Derive the list of steps of a component in which no other node takes part.

    Returns the number of misses.
    """
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    first = wide(derived.counts[ENTRIES])
    missed_before = missed
    if base.environment[local, 0] == UNKNOWN:
        return record_miss(misses, missed, BASE_MISS_ENVIRONMENT, local, 0)
    missed, transitions, reached = derive_self_deliveries(
        base, derived, component, first, misses, missed
    )
    effects = base.environment_effects
    found = base.environment[local]
    missed, bits = derive_steps(
        base, derived, component, effects, found, outbox, 0, False, first, misses, missed
    )
    reached |= bits
    losses = base.outbox_losses[outbox, 1]
    for at in range(base.outbox_losses[outbox, 0], base.outbox_losses[outbox, 0] + losses):
        target = component_of(base, derived, local, wide(base.loss_outboxes[at]))
        if target == UNKNOWN:
            missed = record_miss(misses, missed, BASE_MISS_OUTBOX, wide(base.loss_outboxes[at]), 0)
            continue
        add_entry(derived, first, target, 0, NO_VIOLATION, 0)
    if missed > missed_before:
        derived.counts[ENTRIES] = first
        return missed
    transitions += wide(base.environment[local, 1]) + losses
    close_list(derived, derived.internal[component], 0, first, transitions, reached)
    return missed


@inlined
def derive_remaining(
    base: BaseTables,
    derived: DerivedTables,
    component: int,
    receiver: int,
    misses: Int64s,
    missed: int,
) -> int:
    """Derive the component of the sender after each delivery to ``receiver``.

    Returns the number of misses.
    """
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    first = wide(derived.counts[REMAINING])
    missed_before = missed
    inbox = base.outbox_inboxes[outbox, receiver]
    start = base.outbox_remaining[outbox, receiver]
    length = base.inboxes[inbox, 1]
    for position in range(length):
        remaining = wide(base.remaining_outboxes[start + position])
        target = component_of(base, derived, local, remaining)
        if target == UNKNOWN:
            missed = record_miss(misses, missed, BASE_MISS_OUTBOX, remaining, 0)
        derived.remaining_targets[first + position] = target
    if missed == missed_before:
        derived.counts[REMAINING] = first + length
        derived.remaining[component, receiver] = first
    return missed


@inlined
def derive_disconnected(
    base: BaseTables,
    derived: DerivedTables,
    component: int,
    restarted: int,
    misses: Int64s,
    missed: int,
) -> int:
    """Derive the component after another node, ``restarted``, has restarted.

    Returns the number of misses.
    """
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    pair = node_pair(wide(base.local_node[local]), restarted)
    kept = find(base.restarted, outbox, pair)
    if kept == UNKNOWN:
        return record_miss(misses, missed, BASE_MISS_RESTARTED, outbox, pair)
    target = component_of(base, derived, local, kept)
    if target == UNKNOWN:
        return record_miss(misses, missed, BASE_MISS_OUTBOX, kept, 0)
    derived.disconnected[component, restarted] = target
    return missed


@inlined
def derive_pruned(
    base: BaseTables,
    derived: DerivedTables,
    component: int,
    dropped: int,
    misses: Int64s,
    missed: int,
) -> int:
    """Derive a component without the messages of the inbox ``dropped``.

    Returns the number of misses.
    """
    local = wide(derived.local[component])
    outbox = wide(derived.outbox[component])
    kept = find(base.pruned, outbox, dropped)
    if kept == UNKNOWN:
        return record_miss(misses, missed, BASE_MISS_PRUNED, outbox, dropped)
    target = component_of(base, derived, local, kept)
    if target == UNKNOWN:
        return record_miss(misses, missed, BASE_MISS_OUTBOX, kept, 0)
    put(derived.pruned, component, dropped, target)
    derived.counts[PRUNED] += 1
    return missed


@compiled
def derive(
    base: BaseTables,
    derived: DerivedTables,
    requests: Int64s,
    start: int,
    slack: int,
    keeps_delivered: bool,
    misses: Int64s,
    deferred: Int64s,
) -> tuple[int, int, int]:
    """Derive the entries that ``requests`` name, from ``start`` on, as long as there is room.

    A request adds at most ``slack`` rows to any table. Returns the position reached, the number of
    base misses, and the number of requests that were copied to ``deferred``, to be made again once
    these are filled.
    """
    missed = 0
    deferrals = 0
    for at in range(start, requests.shape[0]):
        counts = derived.counts
        # Hash tables, the last three, must stay at most half full.
        full = (
            counts[COMPONENTS] + slack > derived.local.shape[0]
            or counts[ENTRIES] + slack > derived.entries.shape[0]
            or counts[REMAINING] + slack > derived.remaining_targets.shape[0]
            or counts[LEAST_RENAMINGS] + slack > derived.least_renamings.shape[0]
            or 2 * (counts[RECEIVED] + slack) > derived.received.shape[0]
            or 2 * (counts[COMPONENTS] + slack) > derived.components.shape[0]
            or 2 * (counts[PRUNED] + slack) > derived.pruned.shape[0]
        )
        if full or missed + 2 * slack > misses.shape[0]:
            return at, missed, deferrals
        kind = wide(requests[at, 0])
        high = wide(requests[at, 1])
        low = wide(requests[at, 2])
        before = missed
        if kind == MISS_RECEIVED:
            missed = derive_received(base, derived, high, low, keeps_delivered, misses, missed)
        elif kind == MISS_INTERNAL:
            missed = derive_internal(base, derived, high, misses, missed)
        elif kind == MISS_REMAINING:
            missed = derive_remaining(base, derived, high, low, misses, missed)
        elif kind == MISS_DISCONNECTED:
            missed = derive_disconnected(base, derived, high, low, misses, missed)
        elif kind == MISS_PRUNED:
            missed = derive_pruned(base, derived, high, low, misses, missed)
        elif kind == MISS_IMAGES:
            missed = derive_images(base, derived, high, misses, missed)
        elif kind == MISS_COLOURS:
            missed = derive_colours(base, derived, high, misses, missed)
        elif kind == MISS_WORD:
            missed = derive_word(base, derived, high, low, misses, missed)
        if missed > before:
            deferred[deferrals, 0] = kind
            deferred[deferrals, 1] = high
            deferred[deferrals, 2] = low
            deferrals += 1
    return requests.shape[0], missed, deferrals
