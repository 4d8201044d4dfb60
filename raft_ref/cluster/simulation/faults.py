"""Injects random faults into a simulated cluster: crashes, power cuts, stops, pauses and
partitions.

A *storm* is a time in which the network loses, repeats and delays far more messages. `run` starts
`Faults`, which schedules itself on the simulation's event queue, and repairs everything at the end,
so that the servers must agree again.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from random import Random

from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation.event_queue import EventQueue
from raft_ref.cluster.simulation.host import Host
from raft_ref.cluster.simulation.network import PERFECT, STORM, NetworkConditions, SimulatedNetwork
from raft_ref.types import NodeId

CRASH_CHANCE = 0.002
"""The probability of a crash at each frame sent: then only part of a batch is sent."""


@dataclass(slots=True)
class Faults:
    """Injects a random fault now and then, up to an end."""

    queue: EventQueue
    chance: Random
    hosts: Mapping[NodeId, Host]
    network: SimulatedNetwork
    conditions: NetworkConditions
    """The conditions of the network between storms."""
    interval: Seconds
    """The mean time between two faults."""
    end_at: Seconds
    partitions: int = 0
    pauses: int = 0

    def begin(self) -> None:
        """Start injecting faults."""
        for host in self.hosts.values():
            host.crash_chance = CRASH_CHANCE
        self._wait()
        self._restart_crashed()

    def end(self) -> None:
        """Inject no more faults, and repair everything."""
        self.network.cut.clear()
        self.conditions = self.network.conditions = PERFECT
        for host in self.hosts.values():
            host.crash_chance = 0.0
            host.disk.files.is_full = False
            host.resume()
            host.start()
        self.queue.after(0.2, self.end)  # a server may still be stopping

    def _wait(self) -> None:
        self.queue.after(self.chance.expovariate(1 / self.interval), self._next)

    def _next(self) -> None:
        if self.queue.now >= self.end_at:
            return
        faults = (
            *(self._crash, self._pause, self._partition, self._cut_one_way, self._storm),
            *(self._cut_power, self._stop, self._cut_one_link, self._fill_disk),
        )
        self.chance.choice(faults)()
        self._wait()

    def _restart_crashed(self) -> None:
        """Restart crashed servers after some random time."""
        if self.queue.now < self.end_at:
            for host in self.hosts.values():
                if self.chance.random() < 0.3:
                    host.start()
            self.queue.after(0.2, self._restart_crashed)

    def _target(self) -> Host:
        """A random server, and preferably a leader, whose faults have more consequences."""
        present = [each for each in self.hosts.values() if not each.is_retired]
        leaders = [each for each in present if each.server and each.server.is_leader]
        prefers_leader = leaders and self.chance.random() < 0.5
        return self.chance.choice(leaders if prefers_leader else present)

    def _crash(self) -> None:
        self._target().crash()

    def _cut_power(self) -> None:
        """The fault strikes one server, or all at once."""
        for host in self.hosts.values() if self.chance.random() < 0.3 else [self._target()]:
            host.crash(is_power_cut=True)

    def _stop(self) -> None:
        self._target().stop()

    def _fill_disk(self) -> None:
        """For a while, there is no room for snapshots."""
        files = self._target().disk.files
        files.is_full = True
        self.queue.after(self.chance.uniform(0.1, 1), lambda: setattr(files, "is_full", False))

    def _cut_one_link(self) -> None:
        """Two servers cannot reach each other, but both reach all others."""
        one = self._target().config.id
        others = [n for n, each in self.hosts.items() if n != one and not each.is_retired]
        if others:
            self.partitions += 1
            other = self.chance.choice(others)
            self._cut({(one, other), (other, one)})

    def _pause(self) -> None:
        self.pauses += 1
        host = self._target()
        host.pause()
        self.queue.after(self.chance.uniform(0.1, 3), host.resume)

    def _partition(self) -> None:
        """Cut all links between two groups of servers."""
        servers = sorted(self.hosts)
        if len(servers) == 1:
            return
        self.partitions += 1
        some = set(self.chance.sample(servers, self.chance.randint(1, len(servers) - 1)))
        self._cut({(a, b) for a in servers for b in servers if (a in some) != (b in some)})

    def _cut_one_way(self) -> None:
        """Cut all links to one server, or all links from it."""
        self.partitions += 1
        one = self._target().config.id
        is_deaf = self.chance.random() < 0.5
        others = set(self.hosts) - {one}
        self._cut({(other, one) if is_deaf else (one, other) for other in others})

    def _cut(self, links: set[tuple[NodeId, NodeId]]) -> None:
        self.network.cut |= links
        self.queue.after(
            self.chance.uniform(0.2, 3), lambda: self.network.cut.difference_update(links)
        )

    def _storm(self) -> None:
        self.network.conditions = STORM
        self.queue.after(self.chance.uniform(0.1, 1), self._end_storm)

    def _end_storm(self) -> None:
        self.network.conditions = self.conditions
