"""Random runs of the core with the features of an implementation, and all events around elections.

In the other kinds of runs, elections only serve to change the leader and its log. Here servers
also campaign against a leader that is alive, leaders lose their quorum, time out and hand over, and
clients ask followers.
"""

from __future__ import annotations

import random
from collections.abc import Collection, Iterator

from model_check.oracle.play.generators.partitions import PartitionedRun
from model_check.oracle.setup import with_features
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction
from raft_ref import (
    ClientRequest,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    NodeId,
    QuorumCheck,
    TransferRequest,
    TransferTimeout,
)

TURNS = 5
"""The events of the environment in one phase, after its election."""


def election_runs(
    servers: int, features: Collection[str], chance: random.Random
) -> Iterator[list[RaftAction]]:
    """Runs without end."""
    bounds = with_features(Bounds(servers=servers), features)
    while True:
        yield _ElectionRun(bounds, chance).generate()


class _ElectionRun(PartitionedRun):
    def _phase(self) -> None:
        chance, servers = self._chance, [*self._states]
        connected = chance.sample(servers, chance.randint(len(servers) // 2 + 1, len(servers)))
        if chance.random() < 0.7:
            self._in_flight.clear()
        if not any(map(self._leads, connected)):
            self._campaign(connected[0], connected[1:])
            self._deliver(connected, 3 * len(connected))
        for _ in range(TURNS):
            self._cause(*chance.choice([(at, each) for at in servers for each in self._events(at)]))
            self._deliver(connected, chance.choice((0, 1, 3)) * len(connected))

    def _events(self, node: NodeId) -> Iterator[Event]:
        """The events that may happen next; those that are listed twice are twice as likely."""
        bounds, request = self._core.bounds, ClientRequest(self._chance.choice(("v1", "v2")))
        yield from (ElectionTimeout(), request)
        if not self._leads(node):
            return
        yield from (HeartbeatTimeout(), request)
        if bounds.check_quorum:
            yield from (QuorumCheck(), QuorumCheck())
        if bounds.transfer:
            yield from (TransferRequest(each) for each in self._states if each != node)
            yield TransferTimeout()
