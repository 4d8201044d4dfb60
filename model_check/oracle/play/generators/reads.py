"""Random runs of the core in which clients read where the answer is most likely to be stale.

That is at a new leader, which does not know yet what its predecessor has committed; and at a
deposed one, which then gets old answers to its heartbeats. Clients also ask followers.
"""

from __future__ import annotations

import random
from collections.abc import Collection, Iterator

from model_check.oracle.play.generators.partitions import PartitionedRun
from model_check.oracle.setup import with_features
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction
from raft_ref import (
    AppendEntriesReply,
    ElectionTimeout,
    HeartbeatTimeout,
    NodeId,
    ReadRequest,
    Restart,
    TransferRequest,
    TransferTimeout,
)


def read_runs(
    servers: int, features: Collection[str], chance: random.Random
) -> Iterator[list[RaftAction]]:
    """Runs without end; with ReadIndex, unless ``features`` has leases."""
    used = features if "lease_reads" in features else {*features, "read_index"}
    bounds = with_features(Bounds(servers=servers), used)
    while True:
        yield _ReadRun(bounds, chance).generate()


class _ReadRun(PartitionedRun):
    phases = 3

    def _phase(self) -> None:
        chance, half = self._chance, len(self._states) // 2
        leader, others = self._elect(avoids_leader=True)
        connected = {leader, *others[:half]}  # a deposed leader is the last of the others
        if chance.random() < 0.6:
            self._in_flight.clear()
            self._read(leader, connected)
        for _ in range(chance.randint(1, 2) if self._leads(leader) else 0):
            self._propose(leader, 1)
            if chance.random() < 0.7:
                self._settle(leader, connected)
            else:
                self._deliver(connected, chance.randint(1, 4) * half)
            if chance.random() < 0.6:
                self._read(leader, connected)
        if others and self._core.bounds.reads == "lease":
            self._endanger_lease(leader, others)
        for node in others:
            if self._leads(node) or chance.random() < 0.3:
                self._read(node, self._states if chance.random() < 0.5 else ())

    def _read(self, node: NodeId, connected: Collection[NodeId]) -> None:
        """A read, perhaps old answers, and then its own round among the ``connected`` servers."""
        self._cause(node, ReadRequest(len(self._actions) + 1))
        self._repeat(
            lambda each: isinstance(each, AppendEntriesReply) and each.destination == node,
            self._chance.choice((0, 0, 3)),
        )
        self._deliver(connected, self._chance.choice((0, 2, 2)) * len(connected))

    def _endanger_lease(self, leader: NodeId, others: list[NodeId]) -> None:
        """A read after a transfer, after a rival's campaign, or after late answers."""
        chance = self._chance
        if self._core.bounds.transfer and chance.random() < 0.4:
            self._cause(leader, TransferRequest(others[0]))
            if chance.random() < 0.5:
                self._cause(leader, TransferTimeout())
        elif chance.random() < 0.5:
            if chance.random() < 0.5:
                self._cause(others[0], Restart())
            for _ in range(2):  # the first attempt may only reach the leader's term
                self._cause(others[-1], ElectionTimeout())
            self._deliver(others, 3 * len(others))
        else:
            self._cause(leader, HeartbeatTimeout())
            self._expire(leader)
            self._deliver({leader, *others[:-1]}, 3 * len(others))
        self._read(leader, ())
