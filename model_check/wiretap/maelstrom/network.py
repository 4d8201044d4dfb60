"""The network between the nodes: it delays, holds and loses messages as it is told."""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable, Iterator
from math import inf
from typing import NamedTuple, TypeAlias

from model_check.wiretap.maelstrom.dialect import MessageGist
from model_check.wiretap.maelstrom.protocol import NodeMessage

AT_ONCE, HELD, LOST = 0.0, inf, -1.0
_BURST = 0.5
"""The seconds of its capacity that a link takes at once."""
NOT_RAFT = MessageGist("", {}, "other")


class NodeFlight(NamedTuple):
    """A message from one node to another."""

    number: int
    source: str
    target: str
    gist: MessageGist
    message: NodeMessage

    def touches(self, *nodes: str) -> bool:
        """Whether one of ``nodes`` is at one end, and none at the other."""
        return (self.source in nodes) != (self.target in nodes)


FlightFate: TypeAlias = Callable[[NodeFlight], float]
"""Gives the delay of a message in seconds, `HELD` or `LOST`."""


class NodeNetwork:
    """The messages in flight, and what those that were sent show of the cluster."""

    def __init__(self, capacity: float) -> None:
        """A link carries ``capacity`` messages a second, and loses the rest. Nodes that answer each
        rejection with a new request can otherwise take all of the machine."""
        self._capacity = capacity
        self._busy_until: dict[tuple[str, str], float] = {}
        self.fate: FlightFate = lambda _: HELD
        self.held: list[NodeFlight] = []
        self._due: list[tuple[float, int, NodeFlight]] = []
        self.counts: Counter[str] = Counter()
        self.leader: str | None = None
        """The last to begin to act as one."""
        self.leaderships = 0
        self.appends: Counter[str] = Counter()
        """By sender, the number of a leader's requests."""
        self.campaigns: Counter[str] = Counter()
        """By sender, the number of its requests for votes and pre-votes."""
        self.first_campaign: float | None = None
        self._term: int | None = None
        self._may_lead: set[str] = set()

    def send(self, flight: NodeFlight, now: float) -> None:
        """Take a message."""
        self._observe(flight, now)
        delay = AT_ONCE if flight.source == flight.target else self.fate(flight)
        self.counts["sent"] += 1
        busy = max(self._busy_until.get(link := (flight.source, flight.target), now), now)
        if delay == LOST or busy > now + _BURST:
            self.counts["lost"] += 1
            self.counts["overflow"] += delay != LOST
            return
        self._busy_until[link] = busy + 1 / self._capacity
        self.counts["late"] += delay > 0
        if delay == HELD:
            self.held.append(flight)
        else:
            heapq.heappush(self._due, (now + delay, flight.number, flight))

    def release(self, now: float, which: Callable[[NodeFlight], bool] = lambda _: True) -> None:
        """Let held messages arrive, whatever `fate` says by now."""
        held, self.held = self.held, []
        for flight in held:
            if which(flight):
                heapq.heappush(self._due, (now, flight.number, flight))
            else:
                self.held.append(flight)

    @property
    def next_arrival(self) -> float:
        """Its time; infinite if nothing is on its way."""
        return self._due[0][0] if self._due else inf

    def arrivals(self, now: float) -> Iterator[NodeFlight]:
        """The messages whose time has come."""
        while self.next_arrival <= now:
            yield heapq.heappop(self._due)[2]

    def _observe(self, flight: NodeFlight, now: float) -> None:
        gist, source = flight.gist, flight.source
        if gist.asks("vote", "pre-vote"):
            self.campaigns[source] += 1
            self._may_lead.add(source)
            self.first_campaign = self.first_campaign or now
        elif gist.is_of_leader:
            self.appends[source] += 1
            if gist.term is None or self._term is None:
                is_new = source in self._may_lead or self.leader is None
            else:
                is_new = gist.term > self._term
            if is_new:
                self.leader, self._term = source, gist.term
                self.leaderships += 1
                self._may_lead.discard(source)
