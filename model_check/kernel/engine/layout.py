"""The arrays that compiled functions share, and the constants in them.

There are three layers of tables, each derived from the one before: `BaseTables` (what the system
said), `DerivedTables` (what components do), `KernelTables` (what the search reads). The search
writes to `Buffers`. All are named tuples of arrays, which compiled functions accept as arguments.

Invariants of all tables:

- Numbers are assigned from 0 and never change. An entry, once entered, never changes either. So a
  table may be copied to a larger array at any time between two phases, and stored rows stay valid.
- `UNKNOWN` (-1) marks an entry that has not been computed. `hash_tables` has the form of those
  tables that are indexed by two numbers.
- The number 0 stands for nothing: no fact, no messages sent, an inbox without messages. These are
  numbered first.
- A *range* is a start and a length in another table.

A global state is a *row* of *components*, one for each node: its local state together with its
*outbox*, the messages that it has in flight. An *inbox* is those of them that one receiver may get
next. A *fact* is what the properties remember of a step, in their *memory*, and a *view* is what
they compare of two nodes. A *miss* is a lookup of an entry that is not computed yet.
"""

from typing import NamedTuple

from model_check.kernel.engine.compiled import Int32s, Int64s, UInt32s, UInt64s

NO_PARENT = (1 << 32) - 1
"""Stands for the parent of the initial state."""
NO_VIOLATION = 1 << 20
"""The rank of no violation, which is higher than that of every property."""
OVER_LIMIT = -2
"""The rank of a memory that exceeds a limit. A step that leads to one is not enabled."""
RESTART = 1 << 30
"""A flag of an entry: the step breaks the connections of its node."""
EAGER = 1 << 29
"""A flag of an entry: the step disables nothing and is invisible to the properties.

That is, the node sends something, or moves to a state that `Node.simulates` the one before; the
step leaves no fact, violates nothing, breaks no connections and uses up no message. On a monotonic
network, everything that can happen before such a step can also happen after it, and leads to a
state that differs only by more messages in flight and by nodes that simulate those before. So the
state after the step *simulates* the state before it: transitions are monotonic in what is in flight
(P. A. Abdulla, K. Cerans, B. Jonsson and Y.-K. Tsay, "General Decidability Theorems for
Infinite-State Systems", 1996).

With ``EngineOptions.eager``, a state with such a step has no other transition. This is the
tau-prioritisation of confluence reduction, a relative of partial-order reduction (J. F. Groote and
J. van de Pol, "State Space Reduction Using Partial tau-Confluence", 2000), with simulation in the
place of bisimulation. No transition is postponed for ever, since each eager step adds something.
Verdicts are the same; a run to a violation may be longer.
"""
LIMITED = 1 << 28
"""A flag of an entry: a run may contain only a limited number of such steps (`Monitor.is_limited`).

Such an entry always stands for one transition, which does not count if the limit is exceeded. The
milestones that it reaches are in `KernelTables.entry_reached`.
"""

_KINDS = range(12)
MISS_INTERNAL, MISS_RECEIVED, MISS_MEMORY, MISS_PAIR = _KINDS[:4]
MISS_REMAINING, MISS_DISCONNECTED, MISS_IMAGES, MISS_MEMORY_IMAGES = _KINDS[4:8]
MISS_PRUNED, MISS_COLOURS, MISS_WORD, MISS_DROPPED = _KINDS[8:12]
"""The kinds of misses in `KernelTables`. A miss is a row of three numbers: its kind and a key."""


class GroupTables(NamedTuple):
    """The symmetry group: see `model_check.kernel.engine.symmetry`."""

    origins: Int64s
    """By renaming and node: the node that gets this node's name."""
    words: Int32s
    """By renaming: its generators in the order in which they are applied, and then zeros."""
    blocks: Int64s
    """By k, from 0 to the number of nodes: the size of a *block*, which is all renamings with the
    same first k `origins`. In a large group, the renamings of a block are consecutive."""
    swaps: Int64s
    """By two nodes: the renaming that only swaps them; `UNKNOWN` if the group lacks it."""


class LabellingTables(NamedTuple):
    """All that `model_check.kernel.engine.labelling` reads."""

    group: GroupTables
    images: Int32s
    """By component and generator: the renamed component."""
    memory_images: Int32s
    """By memory and generator: the renamed memory."""
    colours: Int64s
    """By component and node: a number that stays the same if both are renamed."""
    memory_colours: Int64s
    """By memory and node: a number that stays the same if both are renamed."""


class LabellingBuffers(NamedTuple):
    """All that `model_check.kernel.engine.labelling` writes."""

    misses: Int64s
    missed: Int64s
    """A one-element array: the number of misses, including those that did not fit."""
    colours: Int64s
    """Scratch, by node: its colour in the whole row."""
    twins: Int64s
    """Scratch, by node: its last twin before it; `UNKNOWN` for none."""
    blocks: Int64s
    """Scratch, by k: the first renaming of each block that is left after k nodes are chosen."""


class KernelTables(NamedTuple):
    """All that the search knows of the system.

    A *list* of steps is three numbers: the first of its `entries`, which are consecutive; then the
    number of entries (upper 32 bits) and of transitions (lower 32 bits); then a bit for each
    milestone that the transitions reach. Transitions with the same effect share an entry, and those
    that change nothing need none. So a list may have more transitions than entries.
    """

    local: Int32s
    """By component: its local state."""
    outbox: Int32s
    """By component: what its node has in flight."""
    inbox: Int32s
    """By component and receiver: the messages of the outbox that may be delivered next; 0 for none.
    Known as soon as the component has a number."""
    internal: Int64s
    """By component: the list of steps in which no other node takes part. These are events of the
    environment, deliveries of the node's messages to itself, and losses."""
    views: Int32s
    """By component: its view for pair properties."""
    remaining: Int32s
    """By component and receiver: the first of the `remaining_targets` for its deliveries there."""
    remaining_targets: Int32s
    """By message of the inbox: the component of the sender after its delivery."""
    disconnected: Int32s
    """By component and another node: the component after that node has restarted."""
    entries: Int32s
    """By entry: the component after the step, the fact, the rank of the violation, and flags
    (`RESTART`, `EAGER`, `LIMITED`). The bits below the flags are the position of the delivered
    message in the inbox; 0 if messages stay in flight."""
    entry_reached: Int64s
    """By `LIMITED` entry: a bit for each milestone that it reaches."""
    received: Int64s
    """A hash table of four columns: component and inbox as one key, then the list of deliveries of
    the inbox to the component. The sender is always another node: a step replaces the components of
    receiver and sender, which must be two."""
    dropped: Int64s
    """A hash table, by inbox and the local state of its receiver: the messages that are dropped
    there, as an inbox. It is far smaller than one by component would be."""
    pruned: Int64s
    """A hash table, by component and a value of `dropped`: the component without these messages."""
    memory_after: Int64s
    """A hash table, by memory and fact: the memory with the fact added."""
    memory_rank: Int32s
    """By memory: the rank of the violation that it shows, or `OVER_LIMIT`."""
    pair_rank: Int64s
    """A hash table, by the views of two nodes: the rank of the violation by the two together."""
    symmetry: LabellingTables
    is_labelled: bool
    """Whether the group is large. Then there are colours; otherwise, there are `least_images`."""
    least_images: Int32s
    """By component: its least image under the renamings that make its node node 1; then the range
    of `least_renamings` that yield this image."""
    least_renamings: Int32s


class Buffers(NamedTuple):
    """The rows that one worker has found, by owner, and the misses it has recorded."""

    rows: Int32s
    parents: UInt32s
    hashes: UInt64s
    stabilizers: Int32s
    """By row: the number of renamings that leave it unchanged."""
    counts: Int64s
    """By owner: the number of rows."""
    misses: Int64s
    deferred: Int64s
    """The rows to expand again when the misses have been filled in."""
    reached: Int64s
    """A bit for each milestone reached; then the same, including the row that is being expanded."""
    violation: Int64s
    """The lowest rank of a violation, and the row from which the violating step starts."""
    ranks: Int32s
    """By row of the batch: the lowest rank of a violation by its steps, if there is one."""
    enabled: Int64s
    """Scratch: the lists of steps enabled in a row, each as its first entry, the end of its
    entries, the node, and the sender. There is room for one list for each pair of nodes: see
    `gather`."""
    scratch: Int32s
    """Scratch: two rows."""
    counts_before: Int64s
    """Scratch: `counts` before the current row."""
    labelling: LabellingBuffers


# --- tables from which these are derived -------------------------------------------------------

BASE_MISS_DELIVERY, BASE_MISS_ENVIRONMENT, BASE_MISS_SENT, BASE_MISS_RESTARTED = _KINDS[:4]
BASE_MISS_OUTBOX, BASE_MISS_LOCAL_IMAGES, BASE_MISS_OUTBOX_IMAGES, BASE_MISS_PRUNED = _KINDS[4:8]
BASE_MISS_OUTBOX_COLOURS, BASE_MISS_WORD = _KINDS[8:10]
"""The kinds of misses in `BaseTables`."""

COMPONENTS = 0
ENTRIES = 1
REMAINING = 2
LEAST_RENAMINGS = 3
RECEIVED = 4
PRUNED = 5
"""The positions in `DerivedTables.counts`."""


class BaseTables(NamedTuple):
    """The answers of the system about its local states, messages and outboxes."""

    local_node: Int32s
    """By local state: its node, from 0."""
    local_view: Int32s
    environment: Int32s
    """By local state: the range of `environment_effects`, the effects of its enabled events."""
    environment_effects: Int32s
    effects: Int64s
    """By effect: the columns of `model_check.kernel.engine.steps.Effect`."""
    choices: Int32s
    """By choice, which stands for all outcomes of an event: the range of `choice_effects`."""
    choice_effects: Int32s
    delivery: Int64s
    """A hash table, by local state and message: the choice that the delivery gives."""
    inboxes: Int32s
    """By inbox: the range of `inbox_messages`."""
    inbox_messages: Int32s
    outbox_inboxes: Int32s
    """By outbox and receiver: the inbox."""
    outbox_remaining: Int32s
    """By outbox and receiver: the first of the `remaining_outboxes`, one for each message of the
    inbox."""
    remaining_outboxes: Int32s
    """The rest of an outbox after a delivery."""
    outbox_losses: Int32s
    """By outbox: the range of `loss_outboxes`."""
    loss_outboxes: Int32s
    """The rest of an outbox after a loss."""
    sent: Int64s
    """A hash table, by outbox and what its node sends: the outbox after sending."""
    restarted: Int64s
    """A hash table, by outbox and the `node_pair` of its node and the one that restarts: the outbox
    after the restart."""
    pruned: Int64s
    """A hash table, by outbox and a value of `KernelTables.dropped`: the outbox without these
    messages."""
    local_images: Int32s
    """By local state and generator."""
    outbox_images: Int32s
    """By outbox and generator."""
    local_colours: Int64s
    """By local state and node: see `LabellingTables.colours`. Entered with `local_images`."""
    outbox_colours: Int64s
    """By outbox and node: the node's colour. It grows with the number of messages."""
    group: GroupTables


class DerivedTables(NamedTuple):
    """The transitions of components. `KernelTables` explains the columns that both have."""

    counts: Int64s
    """The number of rows in use, by `COMPONENTS` and so on."""
    local: Int32s
    outbox: Int32s
    components: Int64s
    """A hash table, by local state and outbox: the component."""
    inbox: Int32s
    internal: Int64s
    views: Int32s
    remaining: Int32s
    remaining_targets: Int32s
    disconnected: Int32s
    entries: Int32s
    entry_reached: Int64s
    received: Int64s
    images: Int32s
    colours: Int64s
    least_images: Int32s
    least_renamings: Int32s
    pruned: Int64s
