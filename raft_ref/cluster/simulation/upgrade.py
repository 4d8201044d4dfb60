"""A rolling upgrade: the founders get this release one by one, while all other faults go on.

A server of release 2b9d725 is simulated by this release's server before its upgrade (see
`replication`), which fails on any frame that the earlier release would not understand. Live, a
server learns from handshakes that all others have this release. Here it does so at a random time,
so that for a while some servers use the new features and others do not.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from random import Random

from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation.event_queue import EventQueue
from raft_ref.cluster.simulation.host import Host

NOTICE_TIME: Seconds = 0.3
"""The mean time in which a running server notices that all have this release."""


@dataclass(slots=True)
class RollingUpgrade:
    """Upgrades servers that have not started yet."""

    queue: EventQueue
    chance: Random
    hosts: Sequence[Host]

    def schedule(self, within: Seconds) -> None:
        """Give all servers the earlier release, and each this one at some time."""
        for host in self.hosts:
            host.disk.is_upgraded, host.has_earlier_release = False, True
            self.queue.after(self.chance.uniform(0, within), partial(self._install, host))

    def _install(self, host: Host) -> None:
        host.crash()  # the earlier release does not hand over
        host.has_earlier_release = False
        host.start()
        self._notice(host)

    def _notice(self, host: Host) -> None:
        if host.disk.is_upgraded:
            return
        if host.server is not None and not any(each.has_earlier_release for each in self.hosts):
            host.server.upgrade()
        self.queue.after(self.chance.expovariate(1 / NOTICE_TIME), partial(self._notice, host))
