"""Numbers for the values of a system, and the images of each value under renamings.

Local states, messages, outboxes (what one node has in flight), facts, memories and views are
numbered in the order in which they are first found. Compiled functions see nothing but the numbers.

A *fact* is what the properties remember of a step, in their *memory*. A *view* is the part of a
local state that properties of two nodes compare. The *image* of a value is that value with the
nodes renamed, for symmetry reduction; a *generator* is one of the renamings that make up all others
(`symmetry`).
"""

from collections.abc import Callable, Hashable, Iterable
from functools import partial
from typing import cast

import numpy as np

from model_check.kernel.contracts import ContractError
from model_check.kernel.engine.arrays import numbers
from model_check.kernel.engine.compiled import Int64s, mix
from model_check.kernel.engine.layout import NO_VIOLATION, OVER_LIMIT
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.explore import AsymmetryError
from model_check.kernel.interning import Memo, Numbering
from model_check.kernel.monitor import Violation
from model_check.kernel.network import Addressed, Network
from model_check.kernel.node import ExternalFailure
from model_check.kernel.system import System
from spec.property_forms import NodeNumber, Renaming

type Number = int

type Alternatives = tuple[Number, ...]
"""The facts of all outcomes of an event that differ in nothing but their facts, in ascending order.

Facts cannot be renamed, since no property says how. Instead, the image of a fact is the fact that
the renamed step leaves. If several outcomes of an event differ in their facts alone, it is unknown
which of them is the image of which. But all of them together must lead to the same memories.
"""

MOST_MILESTONES = 62
"""Sets of milestones are the bits of one 64-bit number."""


class Values[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """The numbered values of ``system``, and their images under the renamings in ``group``."""

    def __init__(self, system: System[S, E, O, M, Q, H], group: RenamingGroup) -> None:
        self.system = system
        self.group = group
        self.is_symmetric = len(group) > 1
        # A network never inspects a message, so it can carry numbers instead.
        self.network = cast("Network[int, Hashable]", system.network)
        self.locals: Numbering[tuple[NodeNumber, S]] = Numbering()
        self.messages: Numbering[M] = Numbering()
        self.events: Numbering[E] = Numbering()
        self.sent: Numbering[tuple[Addressed[int], ...]] = Numbering()
        self.facts: Numbering[Hashable] = Numbering()
        self.step_facts: Numbering[tuple[Number, Alternatives]] = Numbering()
        """A fact as a step leaves it, with its alternatives. The tables call the number of such a
        pair a fact. Without symmetry, the alternatives are not needed, and are empty."""
        self.alternatives: Numbering[Alternatives] = Numbering()
        self.memories: Numbering[H] = Numbering()
        self.views: Numbering[tuple[NodeNumber, Hashable]] = Numbering()
        self.outboxes: Numbering[Hashable] = Numbering()
        self._milestones: Numbering[str] = Numbering()
        self.nothing_sent = self.sent.number(())
        self.no_fact = self.step_fact(self.facts.number(None), ())
        self.local_node = numbers()
        self.local_view = numbers()
        """By local state: its node, from 0; and its view."""
        self.memory_rank = numbers()
        """By memory: see `KernelTables.memory_rank`."""
        self.receivers = Memo(self._receiver)
        """By message: its receiver."""
        self.local_views = Memo(self._view)
        self._view_examples: list[Number] = []
        """By view: a local state that has it."""
        self.local_images = group.images(self._rename_local)
        self.message_images = group.images(self._rename_message)
        self._renamed_messages = [
            Memo(partial(self._message_image, generator)).__getitem__
            for generator in range(len(group.generators))
        ]
        """By generator: the function from a message to its image."""
        self.sent_images = group.images(self._rename_sent)
        self.event_images = group.images(self._rename_event)
        self._message_colours = Memo(self._colour_message)
        self.memory_images = group.images(self._rename_memory)
        self.alternative_images = group.images(_unknown_facts)
        self.view_images = group.images(self._rename_view)

    # --- numbers -----------------------------------------------------------------------------

    def local(self, node: NodeNumber, state: S) -> Number:
        """The number of a node's local state."""
        known = len(self.locals)
        number = self.locals.number((node, state))
        if number == known:
            self.local_node.append(node - 1)
            self.local_view.append(self.local_views[number])
        return number

    def outbox(self, own: Q) -> Number:
        """The number of what a node has in flight, after its messages are replaced by numbers."""
        network = cast("Network[Hashable, Hashable]", self.network)
        number = cast("Callable[[Hashable], int]", self.messages.number)
        return self.outboxes.number(network.rename(own, number, lambda node: node))

    def messages_sent(self, messages: Iterable[Addressed[M]]) -> Number:
        """The number of the messages that a step sends."""
        addressed = ((receiver, self.messages.number(message)) for receiver, message in messages)
        return self._sent(addressed)

    def step_fact(self, fact: Number, alternatives: Alternatives) -> Number:
        """The number of a fact together with its alternatives."""
        return self.step_facts.number((fact, alternatives))

    def memory(self, memory: H) -> Number:
        """The number of a memory of the monitor."""
        known = len(self.memories)
        number = self.memories.number(memory)
        if number == known:
            monitor = self.system.monitor
            exceeds_limit = monitor.exceeds_limit(memory)
            rank = OVER_LIMIT if exceeds_limit else self.rank(monitor.check_history(memory))
            self.memory_rank.append(rank)
        return number

    def milestones_reached(self, names: Iterable[str]) -> int:
        """The set of these milestones, as bits.

        Raises:
            ValueError: if there are more than `MOST_MILESTONES`.
        """
        return sum({1 << self._milestone(name) for name in names})

    def milestones(self, reached: int) -> list[str]:
        """The milestones whose bits are set."""
        return [self._milestones[bit] for bit in range(len(self._milestones)) if reached >> bit & 1]

    def rank(self, violation: Violation | None) -> int:
        """The rank of the violated property, or `NO_VIOLATION`.

        Raises:
            ContractError: if it is outside the range that is reserved for properties.
        """
        if violation is None:
            return NO_VIOLATION
        rank = self.system.monitor.rank(violation)
        if not 0 <= rank < NO_VIOLATION:
            raise ContractError(f"{violation} has rank {rank}, which is not from 0 to 2**20 - 1")
        return rank

    def _milestone(self, name: str) -> Number:
        number = self._milestones.number(name)
        if number >= MOST_MILESTONES:
            raise ValueError(f"there may be at most {MOST_MILESTONES} milestones")
        return number

    def _receiver(self, message: Number) -> NodeNumber:
        return self.system.node.arrival(self.messages[message])[0]

    def _view(self, local: Number) -> Number:
        node, state = self.locals[local]
        known = len(self.views)
        number = self.views.number((node, self.system.monitor.view(state)))
        if number == known:
            self._view_examples.append(local)
        return number

    def _sent(self, addressed: Iterable[Addressed[int]]) -> Number:
        """The number of a sequence of messages, sorted as far as the order does not matter.

        At most, the order of messages to the same receiver does.
        """
        if self.network.keeps_order:
            return self.sent.number(tuple(sorted(addressed, key=lambda item: item[0])))
        return self.sent.number(tuple(sorted(addressed)))

    # --- renaming ----------------------------------------------------------------------------

    def outbox_colours(self, outbox: Number) -> Int64s:
        """See `BaseTables.outbox_colours`. They are the sums of those of the messages, so that the
        orbit of the outbox need not be computed."""
        messages = self.network.messages(self.outboxes[outbox])
        none = np.zeros(self.system.node.count, np.int64)
        return sum((self._message_colours[message] for message in messages), none)

    def _colour_message(self, message: Number) -> Int64s:
        """The colour of each node in a message. Colours are hashed so that their sums rarely
        collide, and are all near 2**28 so that a sum grows with the number of messages."""
        colours = self.message_images.colours(message).tolist()
        return np.array([(1 << 28) + (mix(each) >> 44) for each in colours], np.int64)

    def _rename_sent(self, sent: Number, generator: int) -> Number:
        node = self.group.generators[generator].node
        return self._sent(
            (node(receiver), self.message_images.by_generator(message)[generator])
            for receiver, message in self.sent[sent]
        )

    def _rename_event(self, event: Number, generator: int) -> Number:
        return self.events.number(self._renamed(self.events[event], generator))

    def _renamed[T](
        self, value: T, generator: int, rename: Callable[[T, Renaming], T] | None = None
    ) -> T:
        """The image of a state, event or message, by default under `Node.rename`.

        Raises:
            AsymmetryError: if the node raises any exception, although it claims symmetry.
        """
        try:
            return (rename or self.system.node.rename)(value, self.group.generators[generator])
        except ExternalFailure:
            raise
        except Exception as error:
            raise AsymmetryError(
                f"{value} cannot be renamed: {type(error).__name__}: {error}"
            ) from error

    def _rename_local(self, local: Number, generator: int) -> Number:
        node, state = self.locals[local]
        image = self._renamed(state, generator, partial(self.system.node.rename_state, node))
        return self.local(self.group.generators[generator].node(node), image)

    def _rename_view(self, view: Number, generator: int) -> Number:
        """The image of a view: the view of the image of a local state that has it."""
        images = self.local_images.by_generator(self._view_examples[view])
        return self.local_views[images[generator]]

    def _rename_message(self, message: Number, generator: int) -> Number:
        return self.messages.number(self._renamed(self.messages[message], generator))

    def _message_image(self, generator: int, message: Number) -> Number:
        return self.message_images.by_generator(message)[generator]

    def outbox_orbit(self, outbox: Number) -> dict[Number, list[Number]]:
        """See `RenamingGroup.orbit`. Outboxes are too many to be kept in `Images`."""
        renamings = range(len(self.group))
        return self.group.orbit(outbox, [self.rename_outbox(outbox, each) for each in renamings])

    def rename_outbox(self, outbox: Number, generator: int) -> Number:
        """The image of an outbox under a generator."""
        return self.outboxes.number(
            self.network.rename(
                self.outboxes[outbox],
                self._renamed_messages[generator],
                self.group.generators[generator].node,
            )
        )

    def _rename_memory(self, memory: Number, generator: int) -> Number:
        names = self.group.generators[generator]
        renamed = self.memory(self.system.monitor.rename(self.memories[memory], names))
        if self.memory_rank.array[renamed] != self.memory_rank.array[memory]:
            raise AsymmetryError("a renaming changes whether the memory of a property violates it")
        return renamed


def _unknown_facts(alternatives: Number, generator: int) -> Number:
    # The images of facts are entered when a step is computed, before any is looked up.
    raise AssertionError(f"the image of the facts {alternatives} under {generator} is unknown")
