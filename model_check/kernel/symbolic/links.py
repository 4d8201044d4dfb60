"""One network link in the symbolic search, which handles many contents of a link at once.

A *link* holds the messages in flight from one node to another, and its *content* is that queue.
Each content gets a number when it is first seen, so a set of contents is a bit mask. `LinkContents`
computes the *image* of such a set under a step: the contents after its delivery, restart and sends,
and after any losses that may follow. `diagrams` combines the links.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from typing import NamedTuple

from model_check.kernel.actions import Lose
from model_check.kernel.interning import Memo, Numbering
from model_check.kernel.network import Network
from spec.property_forms import NodeNumber

type ContentSet = int
"""A set of contents of one link, with a bit for the number of each."""
IDLE: ContentSet = 1
"""The link has no messages."""
LOSS = -1
"""Stands for all losses where the actions of the network are counted by message."""

type Losses = tuple[Lose[int], ...]


class LinkChange(NamedTuple):
    """The effect of a step on one link, in this order."""

    delivered: int | None = None
    restarted: NodeNumber | None = None
    sent: tuple[int, ...] = ()


UNCHANGED = LinkChange()


class LinkContents:
    """The contents of the link from ``sender`` to ``receiver``.

    Each is what ``sender`` has in flight in ``network`` if it sends to no other node.
    """

    def __init__(
        self, network: Network[int, Hashable], sender: NodeNumber, receiver: NodeNumber
    ) -> None:
        self.sender, self.receiver = sender, receiver
        self._network = network
        self._contents: Numbering[Hashable] = Numbering()
        self._contents.number(network.empty())
        self._image_of_one = Memo(self._compute_image_of_one)
        self._after_losses = Memo(self._compute_after_losses)
        self._actions_of_one = Memo(self._compute_actions_of_one)
        self.images = Memo(self._compute_image)
        """By change and set: the contents after the change and any number of losses."""
        self.actions = Memo(self._compute_actions)
        """By set: how often its contents enable the delivery of each message, and a `LOSS`."""

    def losses_between(self, changes: Iterable[LinkChange]) -> tuple[Losses, ...]:
        """The messages to lose before each of ``changes``, so that all are enabled, starting from
        an empty link. The total is minimal. For example, if a FIFO link carries a, then b, and only
        b is delivered, a is lost just before that delivery."""
        best: dict[int, tuple[Losses, ...]] = {0: ()}
        for change in changes:
            ways = [
                (after, (*earlier, losses))
                for content, earlier in best.items()
                for rest, losses in self._after_losses[content].items()
                for after in self._changed(change, rest)
            ]
            # For each content, the cheapest way comes last, and so is the one that the dict keeps.
            best = dict(sorted(ways, key=lambda way: _cost(way[1]), reverse=True))
        return min(best.values(), key=_cost)

    def _changed(self, change: LinkChange, content: int) -> Iterator[int]:
        """The contents after ``change``; none if its delivery is not enabled."""
        network = self._network
        rests = [self._contents[content]]
        if change.delivered is not None:
            deliveries = network.deliveries(self._contents[content])
            rests = [rest for each, rest in deliveries if each.message == change.delivered]
        if change.restarted is not None:
            rests = [network.restart(rest, self.sender, change.restarted) for rest in rests]
        if change.sent:
            addressed = tuple((self.receiver, message) for message in change.sent)
            rests = [network.send(rest, addressed) for rest in rests]
        return map(self._contents.number, rests)

    def _compute_after_losses(self, content: int) -> dict[int, Losses]:
        """The contents reachable from ``content`` by zero or more losses, each with a shortest
        sequence of them."""
        found: dict[int, Losses] = {content: ()}
        queue = [content]
        for each in queue:
            for lose, rest in self._network.losses(self._contents[each]):
                if (number := self._contents.number(rest)) not in found:
                    found[number] = (*found[each], lose)
                    queue.append(number)
        return found

    def _compute_image_of_one(self, key: tuple[LinkChange, int]) -> ContentSet:
        return sum({1 << rest for each in self._changed(*key) for rest in self._after_losses[each]})

    def _compute_image(self, key: tuple[LinkChange, ContentSet]) -> ContentSet:
        change, contents = key
        image = 0
        for content in _members(contents):
            image |= self._image_of_one[change, content]
        return image

    def _compute_actions_of_one(self, content: int) -> tuple[int, ...]:
        in_flight = self._contents[content]
        delivered = (each.message for each, _ in self._network.deliveries(in_flight))
        return (*delivered, *(LOSS for _ in self._network.losses(in_flight)))

    def _compute_actions(self, contents: ContentSet) -> Counter[int]:
        return Counter(each for one in _members(contents) for each in self._actions_of_one[one])


def _members(contents: ContentSet) -> Iterator[int]:
    while contents:
        highest = contents.bit_length() - 1
        yield highest
        contents ^= 1 << highest


def _cost(losses: tuple[Losses, ...]) -> tuple[int, list[int]]:
    """Fewer losses are better, and then later ones: these stand beside the step that needs them."""
    counts = [len(each) for each in losses]
    return sum(counts), counts
