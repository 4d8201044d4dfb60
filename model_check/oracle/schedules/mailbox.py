"""The messages of a run in the order in which they were sent, which the networks do not keep."""

from __future__ import annotations

from collections.abc import Iterable

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.oracle.adapter.schedule import ForeignAction, NetworkPart
from model_check.oracle.schedules.steps import MessageStep
from model_check.oracle.wire.messages import ForeignMessage
from raft_ref import Restart


class Mailbox:
    """Shared by the interpreter and the writer, so that a line means the same to both."""

    def __init__(self, network: NetworkPart) -> None:
        self.is_fifo, self._capacity = network.name == "fifo", network.max_in_flight
        self.pending: list[ForeignMessage] = []
        """The messages that were neither delivered nor lost since they were sent, oldest first."""
        self._delivered: dict[ForeignMessage, None] = {}

    def record(self, action: ForeignAction, sent: Iterable[ForeignMessage] = ()) -> None:
        """Note an action, and the messages that it has sent."""
        match action:
            case Deliver(message):
                self._delivered[message] = None
                self._remove(message)
            case Lose(message):
                self._remove(message)
            case Occur(node, event):
                if self.is_fifo and isinstance(event, Restart):
                    self.pending = [each for each in self.pending if node not in link_of(each)]
        for message in sent:
            if not self.is_fifo:
                self._remove(message)
            elif sum(link_of(each) == link_of(message) for each in self.pending) >= self._capacity:
                continue
            self.pending.append(message)

    def selected(self, step: MessageStep) -> list[ForeignMessage]:
        """The messages that ``step`` describes."""
        among = self._delivered if step.verb == "redeliver" else self.pending
        found = [each for each in among if step.matches(each)]
        return found if step.position is None else found[step.position :][:1]

    def _remove(self, message: ForeignMessage) -> None:
        if message in self.pending:
            self.pending.remove(message)


def link_of(message: ForeignMessage) -> tuple[int, int]:
    """The sender and the receiver."""
    return message.source, message.destination
