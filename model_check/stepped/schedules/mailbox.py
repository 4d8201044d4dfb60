"""Finds the messages that a line of a text schedule means, such as ``deliver RequestVote 1 -> 2``.

A schedule is a run that people can write, and names a message only by its link, its kind and
perhaps some fields. A `Mailbox` keeps the run's messages in the order of their sending, so that a
line can also ask for the oldest or the newest. `interpreter` plays lines with it, and `writer`
tests with it that a line selects the right message.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Set
from heapq import merge
from itertools import count, islice

from model_check.encoding.messages import FIGURE_2_KINDS, AdapterMessage
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.stepped.protocol.schedule import AdapterAction, NetworkPart
from model_check.stepped.schedules.steps import MessageStep
from raft_ref import Restart


class Mailbox:
    """The messages of a run. Interpreter and writer share it, so a line means the same to both."""

    def __init__(self, network: NetworkPart) -> None:
        self.is_fifo = network.name == "fifo"
        self._capacity = network.max_in_flight
        # Each sending has a number, so that none of thousands is found by a scan.
        self._next_number = count().__next__
        self._pending: dict[int, AdapterMessage] = {}
        """The messages in flight by number, oldest first. `_links` has the same for each link."""
        self._links: defaultdict[tuple[int, int], dict[int, AdapterMessage]] = defaultdict(dict)
        self._of_other_kinds: dict[int, AdapterMessage] = {}
        self._numbers: defaultdict[AdapterMessage, list[int]] = defaultdict(list)
        """The numbers of each message's copies in flight. Only a FIFO link holds several copies."""
        self._delivered: dict[AdapterMessage, None] = {}

    @property
    def pending(self) -> Iterable[AdapterMessage]:
        """The messages that were neither delivered nor lost since they were sent, oldest first."""
        return self._pending.values()

    @property
    def of_other_kinds(self) -> Iterable[AdapterMessage]:
        """The `pending` messages whose kinds are not in Figure 2."""
        return self._of_other_kinds.values()

    def among(self, nodes: Set[int]) -> Iterator[AdapterMessage]:
        """The `pending` messages from and to ``nodes``."""
        links = (each.items() for link, each in self._links.items() if each and {*link} <= nodes)
        return (message for _, message in merge(*links))

    def is_pending(self, message: AdapterMessage) -> bool:
        """Whether ``message`` is among the `pending` messages."""
        return bool(self._numbers.get(message))

    def record(self, action: AdapterAction, sent: Iterable[AdapterMessage] = ()) -> None:
        """Note an action, and the messages that it has sent."""
        match action:
            case Deliver(message):
                self._delivered[message] = None
                self._remove(message)
            case Lose(message):
                self._remove(message)
            case Occur(node, event):
                if self.is_fifo and isinstance(event, Restart):
                    for message in [each for each in self.pending if node in link_of(each)]:
                        self._remove(message)
        for message in sent:
            link = self._links[link_of(message)]
            if not self.is_fifo:
                self._remove(message)
            elif len(link) >= self._capacity:
                continue
            number = self._next_number()
            self._numbers[message].append(number)
            self._pending[number] = link[number] = message
            if message.kind not in FIGURE_2_KINDS:
                self._of_other_kinds[number] = message

    def selected(self, step: MessageStep) -> list[AdapterMessage]:
        """The messages that ``step`` describes."""
        link = self._links[step.source, step.destination]
        position = step.position
        among = self._delivered.keys() if step.verb == "redeliver" else link.values()
        if position == -1:
            return [*islice(filter(step.matches, reversed(among)), 1)]
        found = filter(step.matches, among)
        if position is None:
            return [*found]
        return [*islice(found, position, position + 1)] if position < len(among) else []

    def _remove(self, message: AdapterMessage) -> None:
        if numbers := self._numbers.get(message):
            number = numbers.pop(0)
            del self._pending[number], self._links[link_of(message)][number]
            self._of_other_kinds.pop(number, None)


def link_of(message: AdapterMessage) -> tuple[int, int]:
    """The sender and the receiver."""
    return message.source, message.destination
