"""Injects faults into a live cluster on this machine, like Jepsen's *nemesis*.

It takes the faults that `plan` has drawn, each at its time. It kills and pauses the servers'
processes by signals, cuts their links at the proxies of `network`, and cuts their disks' `power`.
At the end it repairs everything, so that the cluster must recover.

In a *storm*, the network loses and delays many messages. A *supply* is the power of one server's
disk.
"""

import asyncio
import signal
from collections.abc import Coroutine, Sequence
from random import Random

from raft_ref.cluster.io.local_cluster import LocalCluster, Member
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation.network import NORMAL, PERFECT, STORM
from raft_ref.cluster.torture.clients import Clock
from raft_ref.cluster.torture.network import LinkKey, ProxyNetwork
from raft_ref.cluster.torture.plan import (
    Fault,
    GracefulStop,
    Kill,
    OneWayPartition,
    PartialPartition,
    Partition,
    Pause,
    PlannedFault,
    PowerCut,
    Replacement,
    Reset,
    Storm,
    Target,
    Transfer,
)
from raft_ref.cluster.torture.power import PowerSupply, can_record
from raft_ref.cluster.torture.replacement import Replacements
from raft_ref.types import NodeId


class Nemesis:
    """Starts the servers of one cluster, and injects faults into it."""

    def __init__(self, cluster: LocalCluster, network: ProxyNetwork, clock: Clock) -> None:
        self._network = network
        self._faults = network.faults
        self._counts = network.faults.counts
        self._clock = clock
        self._storms = 0
        """The number of storms at present."""
        self._supplies: dict[NodeId, PowerSupply] = {}
        self.present = list(cluster.members.values())
        """The servers that were not removed."""
        self.operator = Replacements(cluster, network, self.start, self.present)
        self.orders: list[asyncio.Task[None]] = []
        """The operator's work, which may need the repair to end."""
        self.killed: set[NodeId] = set()
        """The servers that were killed and not restarted yet."""
        self.leader: NodeId | None = None
        """The leader, if known. `run.TortureRun` sets it."""

    async def start(self, member: Member) -> None:
        """Start a server, on a disk whose power can be cut if this machine allows that."""
        if member.number not in self._supplies and can_record():
            supply = self._supplies[member.number] = PowerSupply(member.settings.directory)
            member.launch = supply.launch
        await asyncio.to_thread(member.start)

    def close(self) -> None:
        """Remove the records of system calls, once all servers have ended."""
        for supply in self._supplies.values():
            supply.settle()

    async def carry_out(self, planned: Sequence[PlannedFault]) -> None:
        """Inject each fault at its time. Returns when the last one is over."""
        async with asyncio.TaskGroup() as group:
            for each in planned:
                await asyncio.sleep(max(0.0, each.at - self._clock.now))
                group.create_task(self._inject(each.fault))

    def repair(self) -> None:
        """End the losses of the network. All other faults have ended by themselves."""
        self._faults.conditions = PERFECT

    async def _inject(self, fault: Fault) -> None:
        match fault:
            case Kill() | PowerCut() | GracefulStop():
                everyone = isinstance(fault, PowerCut) and fault.is_total
                await self._end(self.present if everyone else [self._member(fault.target)], fault)
            case Pause(target, seconds):
                await self._pause(self._member(target), seconds)
            case Partition() | OneWayPartition() | PartialPartition():
                links = self._links_of(fault)
                self._faults.partitions.append(links)
                await asyncio.sleep(fault.seconds)
                self._faults.partitions.remove(links)
            case Reset(target):
                self._network.reset(self._member(target).number)
            case Storm(seconds):
                await self._storm(seconds)
            case Replacement(target):
                self._order(self.operator.replace(self._member(target)))
            case Transfer(target):
                self._order(self.operator.transfer(self._member(target)))

    def _order(self, work: Coroutine[None, None, None]) -> None:
        self.orders.append(asyncio.create_task(work))

    def _at(self, place: int) -> Member:
        """The plan numbers the servers by their places, since they are replaced."""
        return self.present[-place % len(self.present)]

    def _member(self, target: Target) -> Member:
        leaders = [each for each in self.present if each.number == self.leader]
        return leaders[0] if target.prefers_leader and leaders else self._at(target.server)

    async def _end(self, members: Sequence[Member], fault: Kill | PowerCut | GracefulStop) -> None:
        members = [each for each in members if each.number not in self.killed]
        self.killed |= {each.number for each in members}
        for member in members:
            if not isinstance(fault, GracefulStop):
                member.signal(signal.SIGKILL)
        for member in members:
            await asyncio.to_thread(member.stop)
            supply = self._supplies.get(member.number)
            if isinstance(fault, GracefulStop):
                self._counts.stops += 1
            elif isinstance(fault, PowerCut) and supply is not None:
                await asyncio.to_thread(supply.cut, Random(self._faults.chance.random()))  # noqa: S311
                self._counts.power_cuts += 1
            else:
                self._counts.kills += 1
        await asyncio.sleep(fault.seconds)
        for member in members:
            await self.start(member)
            self._counts.restarts += 1
            self.killed.discard(member.number)

    async def _pause(self, member: Member, seconds: Seconds) -> None:
        if member.number in self.killed:
            return
        self._counts.pauses += 1
        member.signal(signal.SIGSTOP)
        await asyncio.sleep(seconds)
        member.signal(signal.SIGCONT)

    def _links_of(
        self, fault: Partition | OneWayPartition | PartialPartition
    ) -> frozenset[LinkKey]:
        """The links that a fault cuts, which is counted."""
        servers = [each.number for each in self.present]
        pairs = [(a, b) for a in servers for b in servers if a != b]
        match fault:
            case Partition(places):
                self._counts.partitions += 1
                some = {self._at(each).number for each in places}
                return frozenset((a, b) for a, b in pairs if (a in some) != (b in some))
            case OneWayPartition(target, is_deaf):
                self._counts.one_way_partitions += 1
                one = self._member(target).number
                return frozenset((a, b) for a, b in pairs if (b if is_deaf else a) == one)
            case PartialPartition(target):
                self._counts.partial_partitions += 1
                one = self._member(target).number
                other = servers[servers.index(one) - 1]
                return frozenset({(one, other), (other, one)})

    async def _storm(self, seconds: Seconds) -> None:
        self._counts.storms += 1
        self._storms += 1
        self._faults.conditions = STORM
        await asyncio.sleep(seconds)
        self._storms -= 1
        if self._storms == 0:
            self._faults.conditions = NORMAL
