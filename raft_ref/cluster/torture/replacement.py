"""Plays the operator in ``raft-ref cluster torture``: replaces servers and moves the leadership.

The run injects faults into the live Raft cluster meanwhile, which tests membership changes under
crashes and partitions. An order may therefore fail or go unanswered, and those of a replacement are
repeated.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field

from raft_ref.cluster.io.admin import Admin, AdminError
from raft_ref.cluster.io.local_cluster import LocalCluster, Member
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.torture.network import ProxyNetwork
from raft_ref.types import NodeId

PAUSE: Seconds = 0.3


@dataclass(slots=True)
class Replacements:
    """Replaces one server at a time."""

    cluster: LocalCluster
    network: ProxyNetwork
    start: Callable[[Member], Awaitable[None]]
    present: list[Member]
    """The servers that were started and not removed."""
    leaving: set[NodeId] = field(default_factory=set)
    """The servers whose removal was ordered. They may stop."""
    is_busy: bool = False

    async def replace(self, old: Member) -> None:
        """Add a new server, wait for its promotion, remove ``old``, and wait until that stops."""
        if self.is_busy:
            return
        number = max(self.cluster.members) + 1
        self.is_busy = True
        proxy = await self.network.listen_for(number, *self.cluster.unused_ports(1))
        new = self.cluster.new_member(number, links=self.network.links, beside=self.present)
        self.network.targets[number] = new.address
        await self.start(new)
        self.present.append(new)
        await self._insist(lambda admin: admin.add(number, proxy))
        while (
            str(number) not in (await asyncio.to_thread(new.info) or {}).get("voters", "").split()
        ):
            await asyncio.sleep(PAUSE)
        self.leaving.add(old.number)
        await self._insist(lambda admin: admin.remove(old.number))
        self.present.remove(old)
        self.network.faults.counts.replacements += 1
        while old.is_running:
            await asyncio.sleep(PAUSE)
        self.is_busy = False

    async def transfer(self, target: Member) -> None:
        """Try once to make a server the leader."""
        with suppress(AdminError):
            await asyncio.to_thread(self._admin().transfer, target.number)
            self.network.faults.counts.transfers += 1

    async def _insist(self, order: Callable[[Admin], str]) -> None:
        while True:
            with suppress(AdminError):
                await asyncio.to_thread(order, self._admin())
                return
            await asyncio.sleep(PAUSE)

    def _admin(self) -> Admin:
        admin = self.cluster.admin(timeout=2.0)
        admin.addresses = {each.number: each.address for each in self.present}
        return admin
