"""Caches what the model's Python code does, in arrays of numbers that the compiled search can read.

These are the *base tables* (`layout.BaseTables`). They say, for example, what a node in local state
7 does on message 3. Compiled code (`derived`) cannot call Python, so it records a *miss* if an
entry is lacking. `tables` passes each miss to `BaseColumns.fill`, which calls the node or the
network.

An *outbox* is the messages that one node has in flight, and an *inbox* is those of them that one
receiver can get. An *image* of a value is that value with the nodes renamed (`symmetry`).
"""

from collections.abc import Callable, Hashable, Iterator
from typing import Any

import numpy as np

from model_check.kernel.contracts import ContractError
from model_check.kernel.engine import layout
from model_check.kernel.engine.arrays import GrowingArray, Lookup, numbers
from model_check.kernel.engine.compiled import UNKNOWN
from model_check.kernel.engine.component_steps import node_pair
from model_check.kernel.engine.layout import BaseTables
from model_check.kernel.engine.steps import Effect, Effects, Steps
from model_check.kernel.engine.symmetry import mapped
from model_check.kernel.engine.values import Number, Values
from model_check.kernel.interning import Memo, Numbering
from model_check.kernel.network import Addressed
from spec.property_forms import NodeNumber

type Inbox = tuple[Number, ...]
"""The numbers of its messages."""


class BaseColumns[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """The growing arrays behind `BaseTables`. `tables` matches attributes to its fields by name,
    without the leading underscore."""

    def __init__(self, values: Values[S, E, O, M, Q, H], steps: Steps[S, E, O, M, Q, H]) -> None:
        self._values = values
        self._steps = steps
        self._node = values.system.node
        self._network = values.network
        nodes = self._node.count
        generators = len(values.group.generators)
        self._environment = numbers(2)
        self._environment_effects = numbers()
        self._effects = GrowingArray(len(Effect._fields), np.int64)
        self._choices = numbers(2)
        self._choice_effects = numbers()
        self._choice_numbers: Numbering[Effects] = Numbering()
        self._effect_numbers: Numbering[Effect] = Numbering()
        self._delivery = Lookup()
        self._inboxes = numbers(2)
        self._inbox_messages = numbers()
        self._inbox_contents: list[Inbox] = []
        self._inbox_numbers = Memo(self._add_inbox)
        self._outbox_inboxes = numbers(nodes)
        self._outbox_remaining = numbers(nodes)
        self._remaining_outboxes = numbers()
        self._outbox_losses = numbers(2)
        self._loss_outboxes = numbers()
        self._sent = Lookup()
        self._restarted = Lookup()
        self._pruned = Lookup()
        self._local_images = numbers(generators)
        self._outbox_images = numbers(generators)
        coloured = nodes if values.group.is_large else 0
        self._local_colours = GrowingArray(coloured, np.int64)
        self._outbox_colours = GrowingArray(coloured, np.int64)
        self._analysed: set[Number] = set()
        self._renamed: set[Number] = set()
        """The outboxes that have an entry in `outbox_inboxes`, and in a small group's images."""
        self._word_images: Memo[Number, list[Number]] = Memo(lambda _: [UNKNOWN] * generators)
        """By outbox: its images under the generators of a large group, as far as they are known."""
        self._most_choices = 1
        self._most_events = self._longest_inbox = self._most_losses = 0
        self._inbox_numbers[()] = self._add_inbox(())  # the number 0

    @property
    def slack(self) -> int:
        """An upper bound of the rows that one request can add to any derived table, and of the
        misses that it can record.

        The functions in `model_check.kernel.engine.derived` write without checking for room. So
        each of them must stay below this bound, and it must be known before they are called.
        """
        deliveries = self._longest_inbox * self._most_choices
        images = len(self._values.group.generators)
        return images + deliveries + self._most_events + self._most_losses + 2

    def messages_of(self, inbox: Number) -> Iterator[M]:
        """The messages of an inbox."""
        return (self._values.messages[message] for message in self._inbox_contents[inbox])

    def part_of(
        self, inbox: Number, local: Number, choose: Callable[[Number, Inbox], Inbox]
    ) -> Number:
        """The inbox of the messages that ``choose`` selects from another for a local state."""
        return self._inbox_numbers[choose(local, self._inbox_contents[inbox])]

    def tables(self) -> BaseTables:
        """The current contents of the base tables, for compiled functions to read."""
        locals_ = len(self._values.locals)
        outboxes = len(self._values.outboxes)
        self._environment.pad(locals_)
        self._local_images.pad(locals_)
        self._local_colours.pad(locals_)
        for column in (
            self._outbox_inboxes,
            self._outbox_remaining,
            self._outbox_losses,
            self._outbox_images,
            self._outbox_colours,
        ):
            column.pad(outboxes)
        known: dict[str, Any] = {
            attribute.removeprefix("_"): column.array
            for attribute, column in vars(self).items()
            if isinstance(column, GrowingArray | Lookup)
        }
        return BaseTables(
            **known,
            local_node=self._values.local_node.array,
            local_view=self._values.local_view.array,
            group=self._values.group.tables,
        )

    def missed_steps(self, misses: list[list[int]]) -> Iterator[tuple[NodeNumber, S, E]]:
        """The steps that `fill` will compute for these misses. With symmetry, it also computes
        their images."""
        for kind, high, low in misses:
            match kind:
                case layout.BASE_MISS_DELIVERY:
                    yield (
                        *self._values.locals[high],
                        self._node.arrival(self._values.messages[low])[1],
                    )
                case layout.BASE_MISS_ENVIRONMENT:
                    node, state = self._values.locals[high]
                    for event in self._node.events(node, state):
                        yield node, state, event
                case _:
                    pass  # needs no step

    def fill(self, kind: int, high: int, low: int) -> None:
        """Fill in the entry that a derivation missed.

        ``high`` and ``low`` are its key, such as a local state and a message; see `BaseTables`.
        """
        match kind:
            case layout.BASE_MISS_DELIVERY:
                choice = self._choice(self._steps.delivered[high, low])
                self._delivery.enter(high, low, choice)
            case layout.BASE_MISS_ENVIRONMENT:
                self._list_environment_effects(high)
            case layout.BASE_MISS_SENT:
                sent = self._send(self._values.outboxes[high], self._values.sent[low])
                self._sent.enter(high, low, self._outbox(sent))
            case layout.BASE_MISS_RESTARTED:
                sender, restarted = divmod(low, node_pair(1, 0))
                outbox = self._values.outboxes[high]
                kept = self._network.restart(outbox, sender + 1, restarted + 1)
                self._restarted.enter(high, low, self._outbox(kept))
            case layout.BASE_MISS_PRUNED:
                kept = self._network.without(self._values.outboxes[high], self._inbox_contents[low])
                self._pruned.enter(high, low, self._outbox(kept))
            case layout.BASE_MISS_OUTBOX:
                self.analyse_outbox(high)
            case _:
                self._fill_images(kind, high, low)

    def _fill_images(self, kind: int, high: int, low: int) -> None:
        match kind:
            case layout.BASE_MISS_LOCAL_IMAGES:
                self._enter_images(high)
            case layout.BASE_MISS_OUTBOX_IMAGES:
                self._enter_outbox_images(high)
            case layout.BASE_MISS_OUTBOX_COLOURS:
                self._outbox_colours.put(high, self._values.outbox_colours(high))
            case layout.BASE_MISS_WORD:
                self._follow_word(high, low)
            case _:
                raise AssertionError(f"there is no base miss of kind {kind}")

    def _enter_images(self, local: Number) -> None:
        """Store the renamed versions (*images*) of a local state. With a large group, store the
        images and colours of its whole orbit, because a renaming is applied one generator at a
        time."""
        if self._local_images.array[local, 0] != UNKNOWN:
            return
        values = self._values
        images = values.local_images[local]
        values.view_images.enter(mapped(values.local_views.__getitem__, images))
        if not values.group.is_large:
            self._local_images.put(local, values.local_images.by_generator(local))
            return
        for image in np.unique(images).tolist():
            self._local_images.put(image, values.local_images.by_generator(image))
            self._local_colours.put(image, values.local_images.colours(image))

    def _enter_outbox_images(self, outbox: Number) -> None:
        """Store and analyse the images of all outboxes in an orbit of a small group."""
        if outbox in self._renamed:
            return
        for image, images in self._values.outbox_orbit(outbox).items():
            self._renamed.add(image)
            self._outbox_images.put(image, images)
            self.analyse_outbox(image)

    def _follow_word(self, outbox: Number, renaming: int) -> None:
        """Enter and analyse the images of an outbox under the generators of a renaming, in turn."""
        for generator in self._values.group.word(renaming):
            images = self._word_images[outbox]
            if images[generator] == UNKNOWN:
                images[generator] = self._values.rename_outbox(outbox, generator)
                self._outbox_images.put(outbox, images)
                self.analyse_outbox(images[generator])
            outbox = images[generator]

    def _send(self, outbox: Hashable, messages: tuple[Addressed[int], ...]) -> Hashable:
        """An outbox after its node has sent ``messages``, in the order of `Values.messages_sent`.

        Raises:
            ContractError: if another order gives another result, although the network says that it
                keeps no order.
        """
        sent = self._network.send(outbox, messages)
        has_no_order = len(messages) > 1 and not self._network.keeps_order
        if has_no_order and sent != self._network.send(outbox, messages[::-1]):
            raise ContractError(
                f"{type(self._network).__name__} says that it keeps no order, but the order of "
                "sending matters"
            )
        return sent

    def _effect_number(self, effect: Effect) -> Number:
        known = len(self._effect_numbers)
        number = self._effect_numbers.number(effect)
        if number == known:
            self._effects.append(effect)
        return number

    def _choice(self, effects: Effects) -> Number:
        """The number of a *choice*, which is the effects of all outcomes of one event."""
        known = len(self._choice_numbers)
        number = self._choice_numbers.number(effects)
        if number == known:
            self._most_choices = max(self._most_choices, len(effects))
            self._choices.append((len(self._choice_effects), len(effects)))
            for effect in effects:
                self._choice_effects.append(self._effect_number(effect))
        return number

    def _list_environment_effects(self, local: Number) -> None:
        first = len(self._environment_effects)
        for effects in self._steps.environment[local].values():
            for effect in effects:
                self._environment_effects.append(self._effect_number(effect))
        count = len(self._environment_effects) - first
        self._environment.put(local, (first, count))
        self._most_events = max(self._most_events, count)

    def _add_inbox(self, messages: Inbox) -> Number:
        self._longest_inbox = max(self._longest_inbox, len(messages))
        self._inboxes.append((len(self._inbox_messages), len(messages)))
        self._inbox_messages.extend(messages)
        self._inbox_contents.append(messages)
        return len(self._inbox_contents) - 1

    def _outbox(self, contents: Hashable) -> Number:
        """The number of an outbox. It is analysed at once, which saves a round of misses."""
        outbox = self._values.outboxes.number(contents)
        self.analyse_outbox(outbox)
        return outbox

    def analyse_outbox(self, outbox: Number) -> None:
        """Enter the possible deliveries and losses of an outbox, and what remains after each."""
        if outbox in self._analysed:
            return
        contents = self._values.outboxes[outbox]
        receivers = self._values.receivers
        nodes = range(self._node.count)
        messages: list[list[Number]] = [[] for _ in nodes]
        remaining: list[list[Number]] = [[] for _ in nodes]
        for deliver, rest in self._network.deliveries(contents):
            message = deliver.message
            receiver = receivers[message] - 1
            messages[receiver].append(message)
            if rest is contents or rest == contents:
                remaining[receiver].append(outbox)
            elif self._network.keeps_delivered:
                raise ContractError(
                    f"{type(self._network).__name__} says that it keeps what it delivers, but "
                    f"{self._values.messages[message]} does not stay in flight"
                )
            else:
                remaining[receiver].append(self._values.outboxes.number(rest))
        starts = []
        start = len(self._remaining_outboxes)
        for after_each in remaining:
            starts.append(start)
            start += len(after_each)
            self._remaining_outboxes.extend(after_each)
        losses = [self._values.outboxes.number(rest) for _, rest in self._network.losses(contents)]
        self._outbox_inboxes.put(outbox, [self._inbox_numbers[tuple(each)] for each in messages])
        self._outbox_remaining.put(outbox, starts)
        self._outbox_losses.put(outbox, (len(self._loss_outboxes), len(losses)))
        self._loss_outboxes.extend(losses)
        self._most_losses = max(self._most_losses, len(losses))
        self._analysed.add(outbox)
