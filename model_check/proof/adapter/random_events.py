"""Chooses the events of a random run, on a network that loses, repeats and reorders messages."""

from collections.abc import Iterable, Mapping
from itertools import count
from random import Random
from typing import Any, NamedTuple

from model_check.proof.adapter.loading import Subject


class Call[MessageT](NamedTuple):
    """An event at a server."""

    node: int
    event: str
    """The adapter's method."""
    arguments: tuple[Any, ...] = ()
    """Those of the method; of a delivery, only the sender."""
    message: MessageT | None = None


class RandomEvents[MessageT]:
    """The events of one run. It must be told the result of each."""

    def __init__(self, subject: Subject, chance: Random) -> None:
        self._subject = subject
        self._chance = chance
        self._roles = dict.fromkeys(subject.nodes, "follower")
        self._commits = dict.fromkeys(subject.nodes, 0)
        self._in_flight: list[Call[MessageT]] = []
        self._commands = count(1)
        self._cut_off: int | None = None
        self._calm = 0
        """The number of steps in which messages are delivered before anything else happens."""

    def note(
        self, node: int, state: Mapping[str, Any], sent: Iterable[tuple[int, MessageT]] = ()
    ) -> None:
        """Take note of a server's new `AdapterServer.state`, and of its messages by receiver."""
        nodes = self._subject.nodes
        self._roles[node] = str(state.get("role"))
        self._commits[node] = state.get("commit_index", 0)
        self._in_flight += [Call(to, "deliver", (node,), it) for to, it in sent if to in nodes]
        del self._in_flight[: -3 * len(nodes)]

    def next_event(self) -> Call[MessageT]:
        """The event that happens now."""
        chance = self._chance
        node = chance.choice(self._subject.nodes)
        leaders = [each for each, role in self._roles.items() if role == "leader"]
        draw = chance.random()
        if draw < 0.02:
            self._cut_off = chance.choice([None, node])
        if self._calm:
            self._calm -= 1
            if self._in_flight:
                return self._delivery()
        if draw < 0.05 or not (leaders or self._in_flight):
            # Without a pause, few elections would end, and pre-vote would keep the terms low.
            self._calm = chance.choice([0, 4 * len(self._subject.nodes)])
            self._in_flight = self._in_flight[: 0 if self._calm else None]
            event = "election_timeout"
        elif draw > 0.96 and (own := self._subject.own_events):
            name, is_timeout = chance.choice(own)
            like = {"type": "election_timeout"} if is_timeout else None
            return Call(node, "custom_event", (name, 0, like))
        elif draw < 0.12:
            event = chance.choice(self._subject.events)
        elif leaders and (draw < 0.27 or not self._in_flight):
            node = chance.choice(leaders)
            event = "propose" if chance.random() < 0.7 else "heartbeat_timeout"
        else:
            return self._delivery()
        if event not in self._subject.events:
            return self._delivery() if self._in_flight else Call(node, "election_timeout")
        arguments: dict[str, tuple[object]] = {
            "propose": (f"v{next(self._commands)}",),
            "compact": (max(self._commits[node], 1),),
            "transfer": (chance.choice(self._subject.nodes),),
        }
        return Call(node, event, arguments.get(event, ()))

    def _delivery(self) -> Call[MessageT]:
        place = self._chance.randrange(len(self._in_flight))
        delivery = self._in_flight[place]
        if self._chance.random() < 0.95:
            del self._in_flight[place]
        if self._cut_off in (*delivery.arguments, delivery.node):
            return self.next_event()
        return delivery
