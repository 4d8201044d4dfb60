"""Random runs of the core in which the network is partitioned again and again.

A uniform random walk rarely completes three elections with entries between them, which most bugs of
replication need. Here each phase elects a leader among a majority, lets it reach only some of the
servers, and ends at any moment. So logs diverge, and later leaders must repair them.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Iterable, Iterator

from model_check.kernel.actions import Deliver, Occur
from model_check.oracle.setup import with_features
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction, RaftNode
from raft_ref import (
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
    Message,
    NodeId,
    QuorumCheck,
    Receive,
    Restart,
)

LATE, REORDERED, CRASH = 0.1, 0.2, 0.03
"""For each delivery, the probabilities that any earlier message arrives before it, that it
overtakes others, and that a server restarts."""


def partitioned_runs(
    servers: int, features: Collection[str], chance: random.Random
) -> Iterator[list[RaftAction]]:
    """Runs without end; in some of them a message carries several entries."""
    while True:
        bounds = Bounds(servers=servers, max_entries=chance.choice((1, 1, 3)))
        yield PartitionedRun(with_features(bounds, features), chance).generate()


class PartitionedRun:
    """One random run of the core that ``bounds`` configure."""

    phases = 5

    def __init__(self, bounds: Bounds, chance: random.Random) -> None:
        self._chance = chance
        self._core = RaftNode(bounds)
        self._states = {node: self._core.initial(node) for node in range(1, bounds.servers + 1)}
        self._actions: list[RaftAction] = []
        self._sent: list[Message] = []
        self._in_flight: list[Message] = []

    def generate(self) -> list[RaftAction]:
        """Its actions."""
        for _ in range(self.phases):
            self._phase()
        return self._actions

    def _phase(self) -> None:
        chance, count = self._chance, len(self._states)
        leader, others = self._elect()
        for _ in range(chance.randint(1, 2) if self._leads(leader) else 0):
            self._propose(leader, chance.randint(0, 2))
            if chance.random() < 0.5:
                self._in_flight.clear()
                self._cause(leader, HeartbeatTimeout())
            reached = chance.sample(others, chance.randrange(count))
            self._deliver({leader, *reached}, chance.randint(1, 10) * len(reached))

    def _elect(self, *, avoids_leader: bool = False) -> tuple[NodeId, list[NodeId]]:
        """An election among a bare majority, which may fail; its candidate, and all others."""
        chance, count = self._chance, len(self._states)

        def rank(node: NodeId) -> tuple[bool, tuple[int, ...], float]:
            """A leader does not time out. Without its vote, only the best log can win."""
            log = self._states[node].log
            return (
                self._leads(node),
                (-log.last_term, -log.last_index) if avoids_leader else (),
                chance.random(),
            )

        leader, *others = sorted(self._states, key=rank)
        for _ in range(2):  # the first attempt may only bring it up to the current term
            if not self._leads(leader):
                self._in_flight.clear()
                voters = others if avoids_leader else chance.sample(others, count // 2)
                self._campaign(leader, voters[: count // 2])
        return leader, others

    def _propose(self, leader: NodeId, times: int) -> None:
        for _ in range(times):
            self._cause(leader, ClientRequest(self._chance.choice(("v1", "v2"))))

    def _settle(self, leader: NodeId, connected: Collection[NodeId]) -> None:
        """A heartbeat, and all messages between the ``connected`` servers, in order."""
        self._cause(leader, HeartbeatTimeout())
        while possible := self._between(connected):
            self._in_flight.remove(possible[0])
            self._arrive(possible[:1])

    def _between(self, connected: Collection[NodeId]) -> list[Message]:
        return [
            each
            for each in self._in_flight
            if each.source in connected and each.destination in connected
        ]

    def _repeat(self, is_wanted: Callable[[Message], bool], most: int) -> None:
        """Some of the wanted messages arrive, however long ago they were sent."""
        wanted = [*dict.fromkeys(filter(is_wanted, self._sent))]
        self._arrive(self._chance.sample(wanted, min(most, len(wanted))))

    def _arrive(self, messages: Iterable[Message]) -> None:
        for message in messages:
            self._cause(*self._core.arrival(message))

    def _expire(self, node: NodeId) -> None:
        """All leases of a server expire."""
        role, has_leases = self._states[node].role, self._core.bounds.reads == "lease"
        if has_leases and isinstance(role, Leader) and role.reads.expired < role.reads.round:
            self._cause(node, LeaseExpired(role.reads.round))

    def _campaign(self, candidate: NodeId, voters: Collection[NodeId]) -> None:
        """An election, once the timers of the voters have ended their contact with a leader."""
        bounds = self._core.bounds
        for node in self._states:
            self._expire(node)
        for voter in voters:
            for _ in range(2 if bounds.check_quorum and self._leads(voter) else 0):
                self._cause(voter, QuorumCheck())
            if bounds.sticky or bounds.pre_vote or bounds.reads == "lease":
                self._cause(voter, ContactLost())
        self._cause(candidate, ElectionTimeout())
        self._deliver({candidate, *voters}, len(voters) * (4 if bounds.pre_vote else 2))

    def _deliver(self, connected: Collection[NodeId], most: int) -> None:
        chance = self._chance
        for _ in range(most):
            if chance.random() < LATE and self._sent:
                self._cause(*self._core.arrival(chance.choice(self._sent)))
            if chance.random() < CRASH:
                self._cause(chance.choice([*self._states]), Restart())
            possible = self._between(connected)
            if not possible:
                return
            message = chance.choice(possible) if chance.random() < REORDERED else possible[0]
            self._in_flight.remove(message)
            self._cause(*self._core.arrival(message))

    def _leads(self, node: NodeId) -> bool:
        return isinstance(self._states[node].role, Leader)

    def _cause(self, node: NodeId, event: Event) -> None:
        self._actions.append(
            Deliver(event.message) if isinstance(event, Receive) else Occur(node, event)
        )
        outcome = self._core.step(node, self._states[node], event)
        self._states[node] = outcome.state
        self._sent += outcome.messages
        self._in_flight += outcome.messages
