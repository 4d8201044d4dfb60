"""The simulated network between Raft nodes under test, which delays, holds and loses messages.

A fault sets `NodeNetwork.fate`, a function that decides what happens to each message. The network
also infers from the traffic who leads and who asks for votes, so that faults can be aimed.
"""

import heapq
from collections import Counter
from collections.abc import Callable, Iterator
from math import inf
from typing import NamedTuple

from model_check.maelstrom.dialect import MessageMeaning
from model_check.maelstrom.protocol import NodeMessage

AT_ONCE = 0.0
"""The delay of a message that arrives immediately."""
HELD = inf
"""The delay of a message that waits until `NodeNetwork.release` is called."""
LOST = -1.0
"""The delay that marks a message as lost."""
_MAX_BACKLOG_SECONDS = 0.5
"""A link loses new messages while it would need more than this time to carry the earlier ones."""
NOT_RAFT = MessageMeaning("", {}, "other")
"""The meaning of a message that is no part of Raft."""


class MessageInFlight(NamedTuple):
    """A message in flight from one node to another, with its meaning in Raft."""

    number: int
    """A serial number, which orders the messages that are due at the same time."""
    source: str
    target: str
    meaning: MessageMeaning
    message: NodeMessage

    def crosses(self, *nodes: str) -> bool:
        """Return whether the message passes between ``nodes`` and the rest of the cluster."""
        return (self.source in nodes) != (self.target in nodes)


type FlightFate = Callable[[MessageInFlight], float]
"""A function that returns the delay of a message in seconds, `HELD` or `LOST`."""


class NodeNetwork:
    """The messages in flight, and what the traffic has shown of leaders and elections."""

    def __init__(self, capacity: float) -> None:
        """A link carries ``capacity`` messages a second, and loses the rest. Nodes that answer each
        rejection with a new request can otherwise use up all processor time."""
        self._capacity = capacity
        self._busy_until: dict[tuple[str, str], float] = {}
        self.fate: FlightFate = lambda _: HELD
        self.held: list[MessageInFlight] = []
        self._due: list[tuple[float, int, MessageInFlight]] = []
        self.counts: Counter[str] = Counter()
        self.leader: str | None = None
        """The node that most recently began to act as the leader."""
        self.leaderships = 0
        """The number of times that a node has begun to lead."""
        self.appends: Counter[str] = Counter()
        """By sender, the number of its appends, heartbeats and snapshots."""
        self.campaigns: Counter[str] = Counter()
        """By sender, the number of its requests for votes and pre-votes."""
        self.first_campaign: float | None = None
        """The time of the first request for a vote or a pre-vote."""
        self._term: int | None = None
        self._may_lead: set[str] = set()

    def send(self, flight: MessageInFlight, now: float) -> None:
        """Schedule, hold or lose a message, as `fate` and the capacity of its link decide."""
        self._observe(flight, now)
        delay = AT_ONCE if flight.source == flight.target else self.fate(flight)
        self.counts["sent"] += 1
        link = flight.source, flight.target
        busy = max(self._busy_until.get(link, now), now)
        if delay == LOST or busy > now + _MAX_BACKLOG_SECONDS:
            self.counts["lost"] += 1
            self.counts["overflow"] += delay != LOST
            return
        self._busy_until[link] = busy + 1 / self._capacity
        self.counts["late"] += delay > 0
        if delay == HELD:
            self.held.append(flight)
        else:
            heapq.heappush(self._due, (now + delay, flight.number, flight))

    def release(
        self, now: float, which: Callable[[MessageInFlight], bool] = lambda _: True
    ) -> None:
        """Let held messages arrive, without consulting `fate` again."""
        held, self.held = self.held, []
        for flight in held:
            if which(flight):
                heapq.heappush(self._due, (now, flight.number, flight))
            else:
                self.held.append(flight)

    @property
    def next_arrival(self) -> float:
        """The time of the next delivery; infinite if none is scheduled."""
        return self._due[0][0] if self._due else inf

    def arrivals(self, now: float) -> Iterator[MessageInFlight]:
        """Remove and yield the messages that are due."""
        while self.next_arrival <= now:
            yield heapq.heappop(self._due)[2]

    def _observe(self, flight: MessageInFlight, now: float) -> None:
        """Count requests, and notice a new leader by an append or snapshot with a higher term. If
        terms cannot be read, a new leader must have asked for votes since it last began to lead."""
        meaning = flight.meaning
        source = flight.source
        if meaning.is_request_of("vote", "pre-vote"):
            self.campaigns[source] += 1
            self._may_lead.add(source)
            self.first_campaign = self.first_campaign or now
        elif meaning.is_of_leader:
            self.appends[source] += 1
            if meaning.term is None or self._term is None:
                is_new = source in self._may_lead or self.leader is None
            else:
                is_new = meaning.term > self._term
            if is_new:
                self.leader = source
                self._term = meaning.term
                self.leaderships += 1
                self._may_lead.discard(source)
