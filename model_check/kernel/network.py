"""The network: which messages are in flight, and how they are delivered and lost.

`Network` is the interface. Its three implementations, from the most to the least permissive:

===============  ==================================================================================
`Replayable`     A message may be delivered any number of times, in any order, or never.
`Once`           A message in flight is delivered at most once, in any order.
`Fifo`           Each link is a bounded queue, which may lose messages and breaks on a restart.
===============  ==================================================================================

To the nodes, every run over `Once` or `Fifo` is also a run over `Replayable`, which only requires
that a message was sent before it arrives. So a property that holds over `Replayable` holds over all
three. It also has the smallest state space, since its set of messages only grows.
"""

from abc import ABC, abstractmethod
from bisect import insort
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from dataclasses import dataclass
from itertools import filterfalse, repeat

from model_check.kernel.actions import Deliver, Lose
from model_check.kernel.contracts import ContractError
from spec.property_forms import NodeNumber

type Addressed[M: Hashable] = tuple[NodeNumber, M]
"""A message with its receiver."""

type Messages[M: Hashable] = tuple[M, ...]
"""A set of messages as a tuple ordered by `repr`: compact, and the same in every process."""

type Queues[M: Hashable] = tuple[tuple[NodeNumber, tuple[M, ...]], ...]
"""For each receiver that a sender has messages in flight to, in ascending order: their queue."""


class Network[M: Hashable, Q: Hashable](ABC):
    """How messages are kept, delivered and lost. All methods are pure functions.

    Messages in flight belong to their sender: those of one node do not depend on those of others. A
    network must never inspect a message, since an engine may pass it numbers instead.
    """

    keeps_delivered: bool
    """Whether a message stays in flight when it is delivered."""
    keeps_order: bool
    """Whether the order in which messages to the same node were sent matters."""
    breaks_on_restart: bool
    """Whether a restart of a node loses messages that it sent, or that were sent to it."""
    has_independent_links = False
    """Whether the messages from one node to another are kept, delivered and lost regardless of all
    other messages. The symbolic engine believes this."""

    @property
    def is_monotonic(self) -> bool:
        """Whether further messages in flight never prevent a delivery, now or later."""
        return self.keeps_delivered

    @abstractmethod
    def empty(self) -> Q:
        """No messages in flight."""

    @abstractmethod
    def send(self, in_flight: Q, messages: tuple[Addressed[M], ...]) -> Q:
        """``in_flight`` after its sender has also sent ``messages``, in this order."""

    @abstractmethod
    def messages(self, in_flight: Q) -> tuple[M, ...]:
        """All messages in flight."""

    @abstractmethod
    def deliveries(self, in_flight: Q) -> Iterable[tuple[Deliver[M], Q]]:
        """Each possible next delivery, and what remains in flight after it."""

    def without(self, in_flight: Q, messages: Collection[M]) -> Q:
        """``in_flight`` without ``messages``.

        Raises:
            TypeError: if the network cannot remove messages. Only a monotonic one has to.
        """
        raise TypeError(f"{type(self).__name__} cannot drop messages")

    @abstractmethod
    def losses(self, in_flight: Q) -> Iterable[tuple[Lose[M], Q]]:
        """Each possible next loss, and what remains in flight after it."""

    @abstractmethod
    def restart(self, in_flight: Q, sender: NodeNumber, node: NodeNumber) -> Q:
        """The messages of ``sender`` that remain after ``node`` has restarted."""

    @abstractmethod
    def rename(
        self,
        in_flight: Q,
        message: Callable[[M], M],
        node: Callable[[NodeNumber], NodeNumber],
    ) -> Q:
        """``in_flight`` with every message and every node replaced."""


@dataclass(frozen=True)
class Replayable[M: Hashable](Network[M, "Messages[M]"]):
    """A message may be delivered any number of times, in any order, or never.

    In flight is the set of all messages ever sent. Loss, duplication and reordering need no actions
    of their own: they are choices of what to deliver next.
    """

    keeps_delivered = True
    keeps_order = False
    breaks_on_restart = False
    has_independent_links = True

    def empty(self) -> Messages[M]:
        return ()

    def send(self, in_flight: Messages[M], messages: tuple[Addressed[M], ...]) -> Messages[M]:
        merged = list(in_flight)
        for _, message in messages:
            if message not in merged:
                insort(merged, message, key=repr)
                _require_distinct_repr(merged, message)
        return tuple(merged) if len(merged) > len(in_flight) else in_flight

    def messages(self, in_flight: Messages[M]) -> tuple[M, ...]:
        return in_flight

    def deliveries(self, in_flight: Messages[M]) -> Iterator[tuple[Deliver[M], Messages[M]]]:
        return zip(map(Deliver, in_flight), repeat(in_flight))

    def without(self, in_flight: Messages[M], messages: Collection[M]) -> Messages[M]:
        return tuple(filterfalse(messages.__contains__, in_flight))

    def losses(self, in_flight: Messages[M]) -> tuple[()]:
        return ()

    def restart(self, in_flight: Messages[M], sender: NodeNumber, node: NodeNumber) -> Messages[M]:
        return in_flight

    def rename(
        self,
        in_flight: Messages[M],
        message: Callable[[M], M],
        node: Callable[[NodeNumber], NodeNumber],
    ) -> Messages[M]:
        return tuple(sorted(map(message, in_flight), key=repr))


@dataclass(frozen=True)
class Once[M: Hashable](Replayable[M]):
    """A message in flight is delivered at most once, in any order.

    In flight is a set: sending a message that is still in flight changes nothing.
    """

    keeps_delivered = False

    @property
    def is_monotonic(self) -> bool:
        """True: sending and delivering the same messages keeps a superset a superset."""
        return True

    def deliveries(self, in_flight: Messages[M]) -> Iterator[tuple[Deliver[M], Messages[M]]]:
        return (
            (Deliver(message), in_flight[:position] + in_flight[position + 1 :])
            for position, message in enumerate(in_flight)
        )


@dataclass(frozen=True)
class Fifo[M: Hashable](Network[M, "Queues[M]"]):
    """Each ordered pair of nodes has a queue, as over TCP.

    A message that is sent while ``capacity`` messages wait on its link is lost. With ``loss``, the
    first message of a queue may get lost, too. A restart empties the queues from and to the node.

    Raises:
        ValueError: if the capacity is below 1.
    """

    keeps_delivered = False
    keeps_order = True
    breaks_on_restart = True
    has_independent_links = True

    capacity: int = 2
    loss: bool = True

    def __post_init__(self) -> None:
        if self.capacity < 1:
            raise ValueError(f"the capacity of a link must be at least 1, not {self.capacity}")

    def empty(self) -> Queues[M]:
        return ()

    def send(self, in_flight: Queues[M], messages: tuple[Addressed[M], ...]) -> Queues[M]:
        queues = dict(in_flight)
        for receiver, message in messages:
            queue = queues.get(receiver, ())
            if len(queue) < self.capacity:
                queues[receiver] = (*queue, message)
        return tuple(sorted(queues.items(), key=lambda item: item[0]))

    def messages(self, in_flight: Queues[M]) -> tuple[M, ...]:
        return tuple(message for _, queue in in_flight for message in queue)

    def deliveries(self, in_flight: Queues[M]) -> Iterator[tuple[Deliver[M], Queues[M]]]:
        return ((Deliver(message), remaining) for message, remaining in self._heads(in_flight))

    def losses(self, in_flight: Queues[M]) -> Iterator[tuple[Lose[M], Queues[M]]]:
        heads = self._heads(in_flight) if self.loss else ()
        return ((Lose(message), remaining) for message, remaining in heads)

    def restart(self, in_flight: Queues[M], sender: NodeNumber, node: NodeNumber) -> Queues[M]:
        return tuple(item for item in in_flight if node not in (sender, item[0]))

    def rename(
        self,
        in_flight: Queues[M],
        message: Callable[[M], M],
        node: Callable[[NodeNumber], NodeNumber],
    ) -> Queues[M]:
        renamed = ((node(to), tuple(map(message, queue))) for to, queue in in_flight)
        return tuple(sorted(renamed, key=lambda item: item[0]))

    def _heads(self, in_flight: Queues[M]) -> Iterator[tuple[M, Queues[M]]]:
        """The first message of each queue, and what remains in flight without it."""
        for position, (receiver, (first, *rest)) in enumerate(in_flight):
            queue = ((receiver, tuple(rest)),) if rest else ()
            yield first, in_flight[:position] + queue + in_flight[position + 1 :]


def _require_distinct_repr[M: Hashable](messages: list[M], message: M) -> None:
    """Refuse a second message with the same `repr`.

    The order of the two would depend on which was sent first, and equal sets would be different
    tuples.
    """
    place = messages.index(message)
    if place and repr(messages[place - 1]) == repr(message):
        raise ContractError(f"two different messages have the same repr, {message!r}")
