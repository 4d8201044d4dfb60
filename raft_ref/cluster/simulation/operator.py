"""A simulated operator, who adds and removes servers and transfers the leadership, amid the faults.

It gives its *orders* at random, to test membership changes at moments that a careful person would
avoid. `run` creates it if the simulation's scale asks for one.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from random import Random

from raft_ref.cluster.server.orders import (
    AddServer,
    AdminAnswer,
    AdminOrder,
    PromoteServer,
    RemoveServer,
    TransferLeadership,
)
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation.event_queue import EventQueue
from raft_ref.cluster.simulation.host import Host
from raft_ref.types import Members, NodeId

INTERVAL: Seconds = 0.2
"""The mean time between two orders. An operator does not wait for the answer to the last one."""


@dataclass(slots=True)
class Operator:
    """Gives random orders up to an end, which keep the cluster near its first size."""

    queue: EventQueue
    chance: Random
    hosts: dict[NodeId, Host]
    public: list[Host]
    """The hosts that clients use."""
    new_host: Callable[[NodeId], Host]
    size: int
    end_at: Seconds
    _newcomer: Host | None = None
    """A server that is not known to be added yet."""

    def schedule(self) -> None:
        """Schedule the next order."""
        self.queue.after(self.chance.expovariate(1 / INTERVAL), self._next)

    def _next(self) -> None:
        running = [each.server for each in self.hosts.values() if each.server is not None]
        for server in running:  # live, such a server is told when it connects
            for removed in server.state_machine.roster.removed:
                self._retire(self.hosts[removed])
        leaders = [each for each in running if each.is_leader]
        if self.queue.now < self.end_at and leaders:
            leader = self.chance.choice(leaders)
            order = self._order(leader.replica.members)
            self.hosts[leader.config.id].give(order, partial(self._answered, order))
        self.schedule()

    def _order(self, members: Members) -> AdminOrder:
        dice = self.chance.random()
        anyone = self.chance.choice(sorted(members.servers))
        if dice < 0.2:
            return TransferLeadership(self.chance.choice((anyone, None)))
        if dice < 0.4 and members.learners:
            return PromoteServer(min(members.learners))
        if len(members.servers) > self.size or (dice > 0.9 and len(members.servers) == self.size):
            return RemoveServer(anyone)
        if self._newcomer is None or self._newcomer.is_retired:
            number = max(self.hosts) + 1
            self._newcomer = self.hosts[number] = self.new_host(number)
            if self.chance.random() < 0.8:  # otherwise it is added while it is down
                self._newcomer.start()
        number = self._newcomer.config.id
        return AddServer(number, f"server-{number}", promote=self.chance.random() < 0.8)

    def _answered(self, order: AdminOrder, answer: AdminAnswer) -> None:
        newcomer = self._newcomer
        is_added = isinstance(order, AddServer) and answer.outcome == "done"
        if is_added and newcomer is not None and newcomer.config.id == order.server:
            self._newcomer = None
            if not newcomer.is_retired:
                self.public.append(newcomer)

    def _retire(self, host: Host) -> None:
        if not host.is_retired:
            host.retire()
            self.public[:] = [each for each in self.public if each is not host] or [
                each for each in self.hosts.values() if not each.is_retired
            ]
