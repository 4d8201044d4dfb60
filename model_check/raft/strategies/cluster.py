"""The cluster that a state machine drives: single actions, and the episodes made of them.

Single random actions rarely complete an election or a replication. The episodes do. They look only
at roles and at the addresses of messages, so they suit any implementation.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import NamedTuple, Protocol

from raft_ref import (
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Members,
    NodeId,
    NodeState,
)
from raft_ref.disk import ServerEvent, WriteCompleted

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code

MOST_HOPS = 24
"""An exchange ends after so many hops, even if the servers still answer each other."""


class NumberedMessage(NamedTuple):
    """One sending of a message. The sendings of a run are numbered from 0."""

    number: int
    source: NodeId
    destination: NodeId


class CheckedCluster(ABC):
    """Servers and their network. Each action is checked, and raises `AssertionError` if it violates
    a property or a rule."""

    servers: range
    events: frozenset[type]
    """The classes of the events that the servers take."""
    keeps_order: bool
    """Whether each link delivers its messages in order."""

    @property
    @abstractmethod
    def states(self) -> Sequence[NodeState]:
        """The state of server ``i`` is at ``i - 1``."""

    @property
    @abstractmethod
    def sent(self) -> int:
        """The number of sendings so far."""

    @abstractmethod
    def may_lead(self, server: NodeId) -> bool:
        """Whether it believes that it leads, or its role cannot be observed."""

    @abstractmethod
    def under_way(self) -> list[NumberedMessage]:
        """The messages that can arrive for the first time, the oldest first."""

    @abstractmethod
    def repeatable(self) -> list[NumberedMessage]:
        """The messages that have arrived and can arrive again, the last arrival last."""

    @abstractmethod
    def reached(self) -> list[str]:
        """The names of the milestones that the run has reached."""

    @abstractmethod
    def occur(self, server: NodeId, event: ServerEvent) -> bool:
        """Cause the event, or the nearest one that is possible; False if none is."""

    @abstractmethod
    def change(self, server: NodeId, goal: Members, *, at_once: bool) -> None:
        """Ask a server for the next change on the way to ``goal``, or for ``goal`` itself."""

    @abstractmethod
    def deliver(self, envelope: NumberedMessage) -> None:
        """Deliver a message that is under way or repeatable."""

    @abstractmethod
    def lose(self, envelope: NumberedMessage) -> None:
        """Lose a message that is under way on a link that keeps the order."""

    @abstractmethod
    def close(self) -> None:
        """End the servers."""

    # --- episodes ------------------------------------------------------------------------------

    def leaders(self) -> list[NodeId]:
        """All servers that may lead, deposed or not."""
        return [*filter(self.may_lead, self.servers)]

    def flush(self, servers: Iterable[NodeId]) -> None:
        """Complete all outstanding writes of these servers."""
        for server in servers if WriteCompleted in self.events else ():
            while self.occur(server, WriteCompleted()):
                pass

    def exchange(
        self,
        absent: Collection[NodeId],
        *,
        since: int = 0,
        hops: int | None = None,
        until: Callable[[], bool] = lambda: False,
    ) -> None:
        """Deliver the messages between all but the ``absent`` servers, and then their answers, for
        so many ``hops``. Those sent before ``since`` stay under way, unless links keep the order.
        """
        present = {*self.servers}.difference(absent)
        first = 0 if self.keeps_order else since
        for _ in range(hops or MOST_HOPS):
            self.flush(sorted(present))
            numbers = range(first, self.sent)
            if not (due := self._between(present, numbers)):
                return
            while due:
                for envelope in due:
                    if until():
                        return
                    self.deliver(envelope)
                due = self._between(present, numbers) if self.keeps_order else []

    def _between(self, servers: set[NodeId], numbers: range) -> list[NumberedMessage]:
        return [
            each
            for each in self.under_way()
            if each.number in numbers and each.source in servers and each.destination in servers
        ]

    def elect(self, candidate: NodeId, absent: Collection[NodeId]) -> None:
        """The servers that are not ``absent`` lose contact with their leader, and ``candidate``
        times out. Its first messages as leader stay under way."""
        absent = {*absent} - {candidate}
        for server in self.servers:
            if server not in absent and server != candidate:
                self.occur(server, ContactLost())
        since, has_led = self.sent, self.may_lead(candidate)
        self.occur(candidate, ElectionTimeout())
        self.exchange(absent, since=since, until=lambda: self.may_lead(candidate) and not has_led)

    def replicate(
        self, leader: NodeId, requests: int, absent: Collection[NodeId], hops: int | None = None
    ) -> None:
        """``leader`` gets some requests, and sends a round of heartbeats."""
        for _ in range(requests):
            self.request(leader)
        since = self.sent
        self.occur(leader, HeartbeatTimeout())
        if self.sent == since:  # it relies on what it has sent before
            since = 0
        self.exchange({*absent} - {leader}, since=since, hops=hops)

    def settle(self) -> None:
        """Without faults: the server with the most up-to-date log stands for election if none leads
        in the latest term, and the leader commits an entry of its term."""
        states = dict(zip(self.servers, self.states, strict=True))
        term = max(each.current_term for each in states.values())
        latest = [each for each in self.leaders() if states[each].current_term == term]
        logs = {
            server: (each.log.last_term, each.log.last_index) for server, each in states.items()
        }
        leader = max(latest or self.servers, key=logs.__getitem__)
        if not latest:
            self.elect(leader, ())
        state = self.states[leader - 1]
        self.replicate(leader, int(state.log.last_term < state.current_term), ())

    def request(self, server: NodeId) -> None:
        """A client sends a command. Different servers get different ones."""
        self.occur(server, ClientRequest(f"v{server}"))


class Implementation(Protocol):
    """A Raft of which clusters can be started."""

    sizes: tuple[int, ...]
    """The numbers of servers to try."""
    optional: tuple[str, ...]
    """The features that a cluster may have or not."""

    def start(
        self, servers: int, spare: int, batch: int, features: Collection[str]
    ) -> CheckedCluster:
        """A new cluster with these of the optional features. If the members can change, up to
        ``spare`` servers are none at first. A message has at most ``batch`` entries, if that can be
        chosen."""
