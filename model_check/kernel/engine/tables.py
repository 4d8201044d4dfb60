"""Owns all tables of a system, and computes the entries that the search finds missing.

Local steps come from `model_check.kernel.engine.base_columns`, the transitions of components from
`model_check.kernel.engine.derived`, and the results of properties from
`model_check.kernel.engine.property_tables`.

The compiled search cannot call Python, so it looks up each step in arrays, and records a *miss* if
an entry is lacking. `Tables.fill` computes those. A *row* is a global state as numbers: for each
node a *component*, its local state with its messages in flight; and then the properties' memory.

Filling alternates between two kinds of work, so that the search can go on beside it.
`Tables.derive` is compiled, writes to the tables that the search reads, and collects *questions*
for the system. `Tables.answer` asks these in Python, and writes nothing that the search reads.
"""

import zlib
from collections.abc import Callable, Hashable, Iterator
from typing import cast

import numpy as np

from model_check.kernel.engine import layout
from model_check.kernel.engine.ancestors import TargetRows, target_rows
from model_check.kernel.engine.arrays import GrowingArray, Lookup, numbers
from model_check.kernel.engine.base_columns import BaseColumns
from model_check.kernel.engine.buffers import labelling_buffers, shape_of, take_misses
from model_check.kernel.engine.compiled import Int32s, Int64s
from model_check.kernel.engine.component_steps import component_of
from model_check.kernel.engine.derived import derive
from model_check.kernel.engine.growing import empty_tables, rows_used, with_room
from model_check.kernel.engine.layout import KernelTables, LabellingTables
from model_check.kernel.engine.property_tables import PropertyTables
from model_check.kernel.engine.rows import canonical
from model_check.kernel.engine.steps import CompiledForgetting, Steps
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.engine.values import Number, Values
from model_check.kernel.forgetting import DropPolicy
from model_check.kernel.network import Network
from model_check.kernel.system import State, System
from spec.property_forms import NodeNumber


class Tables[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """The tables of ``system``, closed under the renamings in ``group``.

    Raises:
        AsymmetryError: here or from any method, if a renaming changes the behaviour of the system.
        ValueError: if there are more than `MOST_MILESTONES` milestones.
    """

    def __init__(
        self,
        system: System[S, E, O, M, Q, H],
        group: RenamingGroup,
        *,
        forget: DropPolicy | None = None,
        check_deadline: Callable[[], None] = lambda: None,
    ) -> None:
        """With ``forget``, rows have no messages to drop. ``check_deadline`` is called regularly,
        and may raise an exception to stop."""
        self._values = Values(system, group)
        self.steps = Steps(self._values)
        self._base = BaseColumns(self._values, self.steps)
        self._properties = PropertyTables(self._values)
        self._network = self._values.network
        self._node = system.node
        self._group = group
        self._prunes = forget is not None
        self.forgetting = CompiledForgetting(self._values, self.steps, forget or DropPolicy())
        self._check_deadline = check_deadline
        self._memories_after = Lookup()
        self._pair_ranks = Lookup()
        self._dropped = Lookup()
        self._memory_images = numbers(len(group.generators))
        self._memory_colours = GrowingArray(system.node.count, np.int64)
        self._labelling = labelling_buffers(shape_of(group))
        self._derived = empty_tables(system.node.count, group)
        self._deferred = np.empty(0, np.int64)
        """The misses whose derivation waits for an answer, packed like the questions."""
        self._questions = np.empty(0, np.int64)
        """The misses in the kernel tables that Python answers."""
        self._answered = np.empty(0, np.int64)
        """Those of the last call of `answer`."""
        self._base_questions = np.empty(0, np.int64)
        """The misses in the base tables."""
        self._most_requests = 0
        self.rounds = 0
        """The number of calls of `derive` that had anything to do."""

    def milestones(self, reached: int) -> list[str]:
        """The milestones in a set that is given as bits."""
        return self._values.milestones(reached)

    # --- states and rows ---------------------------------------------------------------------

    def row(self, state: State[S, Q, H]) -> Int32s:
        """The row of a state, before any renaming."""
        row = []
        locals_ = [
            self._values.local(node, local) for node, local in enumerate(state.nodes, start=1)
        ]
        for local, in_flight in zip(locals_, state.in_flight, strict=True):
            outbox = self._values.outbox(in_flight)
            if self._prunes:
                outbox = self._pruned(outbox, locals_)
            self._base.analyse_outbox(outbox)
            row.append(component_of(self._base.tables(), self._derived, local, outbox))
        self._make_room()
        return np.array([*row, self._values.memory(state.memory)], np.int32)

    def _pruned(self, outbox: Number, locals_: list[Number]) -> Number:
        """An outbox without the messages that are dropped at nodes in these local states."""
        values = self._values
        contents = values.outboxes[outbox]
        for node, local in enumerate(locals_, start=1):
            inbox = [it for it in self._network.messages(contents) if values.receivers[it] == node]
            contents = self._network.without(contents, self.forgetting.dropped(local, inbox))
        return values.outboxes.number(contents)

    def canonical(self, row: Int32s) -> tuple[Int32s, int]:
        """The canonical representative of the orbit of ``row``, and the size of its stabilizer."""
        if not self._values.is_symmetric:
            return row, 1
        least = np.empty_like(row)
        while True:
            count, kind, key = canonical(self.kernel_tables(), self._labelling, row, least)
            # A count of 0 means one miss, which is returned. A large group records its misses.
            misses = take_misses(self._labelling) if count else np.array([[kind, key, 0]], np.int64)
            if not len(misses):
                return least, count
            self.fill(misses)

    @property
    def widths(self) -> list[int]:
        """By position in a row: the number of bits that suffice for all numbers so far."""
        components = int(self._derived.counts[layout.COMPONENTS])
        counts = [components] * self._node.count + [len(self._values.memories)]
        return [count.bit_length() for count in counts]

    def targets(self, rows: Int32s) -> TargetRows:
        """Stored rows, prepared for the search for their predecessors."""
        values = self._values

        def orbit_of(local: Number) -> Int32s:
            return values.local_images[local] if values.is_symmetric else np.array([local])

        return target_rows(rows, self._derived.local, orbit_of)

    def views_of(self, rows: Int32s) -> Int32s:
        """The part of each row that properties see: the views of the nodes, and the memory."""
        views = self._derived.views[rows[:, :-1]]
        return np.concatenate((views, rows[:, -1:]), axis=1)

    def states_of(self, row: Int32s) -> tuple[S, ...]:
        """The local states of a row."""
        return tuple(
            self._values.locals[int(self._derived.local[component])][1] for component in row[:-1]
        )

    def state_of(self, row: Int32s) -> State[S, Q, H]:
        """The state that a row stands for."""
        network = cast("Network[Hashable, Hashable]", self._network)
        message = cast("Callable[[Hashable], Hashable]", self._values.messages.__getitem__)
        outboxes = self._derived.outbox[row[:-1]].tolist()
        in_flight = tuple(
            network.rename(self._values.outboxes[outbox], message, lambda node: node)
            for outbox in outboxes
        )
        memory = self._values.memories[int(row[-1])]
        return State(self.states_of(row), cast("tuple[Q, ...]", in_flight), memory)

    def local_state(self, number: Number) -> S:
        """The local state with this number."""
        return self._values.locals[number][1]

    def deliverable(self, inbox: Number) -> Iterator[M]:
        """The messages of an inbox."""
        return self._base.messages_of(inbox)

    # --- tables and misses -------------------------------------------------------------------

    def kernel_tables(self) -> KernelTables:
        """The current contents of the tables that the search reads."""
        self._memory_images.pad(len(self._values.memories))
        self._memory_colours.pad(len(self._values.memories))
        derived = self._derived._asdict()
        return KernelTables(
            **{name: derived[name] for name in KernelTables._fields if name in derived},
            memory_after=self._memories_after.array,
            memory_rank=self._values.memory_rank.array,
            pair_rank=self._pair_ranks.array,
            dropped=self._dropped.array,
            symmetry=LabellingTables(
                self._group.tables,
                self._derived.images,
                self._memory_images.array,
                self._derived.colours,
                self._memory_colours.array,
            ),
            is_labelled=self._group.is_large,
        )

    def rows_used(self) -> dict[str, int]:
        """By derived table, except for hash tables: the number of rows in use."""
        return rows_used(self._derived)

    def checksum(self) -> int:
        """A checksum of all that the system has answered. The derived tables follow from that."""
        self._base.tables()  # both enter what is pending
        self.kernel_tables()
        columns = [
            column.checksum
            for owner in (self, self._base, self._values)
            for column in vars(owner).values()
            if isinstance(column, GrowingArray | Lookup)
        ]
        # -1 has all bits set, and so gives every milestone.
        others = self.milestones(-1), self._network.keeps_delivered, self._group.checksum
        return zlib.crc32(repr((columns, others)).encode())

    def fill(self, misses: Int64s) -> None:
        """Fill in the entries that the search missed."""
        self.derive(misses)
        while self.has_questions:
            self.answer()
            self.derive(misses[:0])

    @property
    def has_questions(self) -> bool:
        """Whether a miss that was passed to `derive` is still not filled in."""
        return bool(len(self._questions) or len(self._base_questions))

    def derive(self, misses: Int64s) -> None:
        """Enter the answers, and what follows from them for these misses and the earlier ones."""
        if not len(misses) and not self.has_questions:
            return
        self.rounds += 1
        # The search may have missed an entry again while it was being answered.
        new = np.setdiff1d(packed_misses(misses), self._answered, assume_unique=True)
        kinds = new >> _KIND
        for _, memory, _ in unpacked_misses(new[kinds == layout.MISS_MEMORY_IMAGES]).tolist():
            self._check_deadline()
            self._memory_images.put(memory, self._values.memory_images.by_generator(memory))
            self._memory_colours.put(memory, self._values.memory_images.colours(memory))
        self._questions = new[_IS_ASKED[kinds]]
        self._derive(unpacked_misses(_distinct(self._deferred, new[_IS_DERIVED[kinds]])))
        self.kernel_tables()  # enters the answers

    def answer(self) -> None:
        """Ask the system the questions of the last call of `derive`."""
        questions = unpacked_misses(self._questions)
        self._node.prefetch(self._deliveries(questions[questions[:, 0] == layout.MISS_DROPPED]))
        for kind, high, low in questions.tolist():
            self._check_deadline()
            match kind:
                case layout.MISS_DROPPED:
                    dropped = self._base.part_of(high, low, self.forgetting.dropped)
                    self._dropped.enter(high, low, dropped)
                case layout.MISS_MEMORY:
                    self._memories_after.enter(high, low, self._properties.memory_after(high, low))
                case layout.MISS_PAIR:
                    self._pair_ranks.enter(high, low, self._properties.pair_rank(high, low))
                case _:
                    raise AssertionError(f"there is no miss of kind {kind}")
        self._answered = self._questions
        base_misses = unpacked_misses(self._base_questions).tolist()
        self._node.prefetch(self._base.missed_steps(base_misses))
        for miss in base_misses:
            self._check_deadline()
            self._base.fill(*miss)
        # Here, the search can go on beside this, since the arrays that it reads are only copied.
        self._base.tables()
        self._make_room(2 * self._most_requests)

    def _deliveries(self, misses: Int64s) -> Iterator[tuple[NodeNumber, S, E]]:
        """The deliveries that may be computed to decide which messages of these inboxes to drop."""
        for _, inbox, local in misses.tolist():
            for message in self.deliverable(inbox):
                yield *self._values.locals[local], self._node.arrival(message)[1]

    def _derive(self, requests: Int64s) -> None:
        """Derive the requested entries, as far as the base tables allow."""
        # The slack bounds the rows and the misses that one request can add.
        slack = self._base.slack
        misses = np.empty((4 * max(len(requests), slack), 3), np.int64)
        deferred = np.empty_like(requests)
        self._deferred = self._base_questions = np.empty(0, np.int64)
        self._most_requests = max(self._most_requests, len(requests))
        position = 0
        while position < len(requests):
            self._make_room(len(requests) - position)
            position, missed, deferrals = derive(
                self._base.tables(),
                self._derived,
                requests,
                position,
                slack,
                self._network.keeps_delivered,
                misses,
                deferred,
            )
            self._deferred = np.concatenate((self._deferred, _packed(deferred[:deferrals])))
            self._base_questions = _distinct(self._base_questions, _packed(misses[:missed]))

    def _make_room(self, requests: int = 1) -> None:
        self._derived = with_room(self._derived, self._base.slack * 4 + requests)


_KIND = 58
"""The position of the kind in a packed miss. No number in a miss needs more than 29 bits."""
_KINDS = np.arange(1 << (63 - _KIND))
_IS_ASKED = np.isin(_KINDS, (layout.MISS_MEMORY, layout.MISS_PAIR, layout.MISS_DROPPED))
_IS_DERIVED = ~_IS_ASKED & (_KINDS != layout.MISS_MEMORY_IMAGES)
"""By kind of miss: whether `Tables.answer` fills it in, and whether `derived` does."""


def distinct_misses(misses: Int64s) -> Int64s:
    """The distinct misses in ascending order, which does not depend on the workers' timing."""
    return unpacked_misses(packed_misses(misses))


def packed_misses(misses: Int64s) -> Int64s:
    """One number for each distinct miss."""
    return _distinct(_packed(misses))


def unpacked_misses(packed: Int64s) -> Int64s:
    """The inverse of `packed_misses`."""
    mask = (1 << 29) - 1
    return np.stack((packed >> _KIND, packed >> 29 & mask, packed & mask), axis=1)


def _packed(misses: Int64s) -> Int64s:
    return misses[:, 0] << _KIND | misses[:, 1] << 29 | misses[:, 2]


def _distinct(*parts: Int64s) -> Int64s:
    """The distinct numbers in ascending order. ``np.unique`` hashes them first, which is slower."""
    numbers = np.concatenate(parts)
    numbers.sort()
    return numbers.compress(np.diff(numbers, prepend=-1) != 0)
