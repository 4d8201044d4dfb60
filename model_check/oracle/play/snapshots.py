"""Random runs of the core in which followers fall behind a leader that compacts its log.

In each phase a leader commits with a bare majority, compacts, and then reaches the others. Their
logs may be short, conflict with the snapshot, or contain it without the leader knowing. Afterwards,
old snapshots and entries arrive again, and servers restart.
"""

from __future__ import annotations

import random
from collections.abc import Collection

from model_check.oracle.play.partitions import PartitionedRun
from model_check.oracle.play.walks import BATCH
from model_check.oracle.setup import with_features
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction
from raft_ref import (
    AppendEntries,
    Compact,
    HeartbeatTimeout,
    InstallSnapshot,
    NodeId,
    Restart,
)


def snapshot_runs(
    servers: int, features: Collection[str], seed: int, batch: int
) -> list[list[RaftAction]]:
    """The `BATCH` runs of this batch, always the same for the same ``seed``."""
    chance = random.Random(f"{seed}, {batch}")  # noqa: S311 - no secret
    cores = (Bounds(servers=servers, max_entries=chance.choice((1, 3, 3))) for _ in range(BATCH))
    used = {*features, "snapshots"}
    return [_SnapshotRun(with_features(each, used), chance).generate() for each in cores]


class _SnapshotRun(PartitionedRun):
    phases = 3

    def _phase(self) -> None:
        chance, half = self._chance, len(self._states) // 2
        leader, others = self._elect()
        if not self._leads(leader):
            return
        self._propose(leader, chance.randint(1, 3))
        if chance.random() < 0.15:  # it is cut off, with entries that will conflict
            return
        self._cause(leader, HeartbeatTimeout())
        if chance.random() < 0.4:
            self._without_answers(leader, others[half:])
        self._deliver({leader, *others[:half]}, 12 * half)
        self._propose(leader, chance.randint(0, 1))
        self._compact(leader)
        self._in_flight.clear()
        self._cause(leader, HeartbeatTimeout())
        self._deliver(self._states, chance.randint(2, 6) * len(others))
        for node in self._states:
            if chance.random() < 0.4:
                self._compact(node)
            if chance.random() < 0.15:
                self._cause(node, Restart())
        self._repeat(lambda each: isinstance(each, InstallSnapshot), 2)
        self._repeat(lambda each: isinstance(each, AppendEntries) and each.source == leader, 2)

    def _without_answers(self, leader: NodeId, followers: Collection[NodeId]) -> None:
        """The leader's messages reach ``followers``, whose answers stay in flight."""
        for message in [*self._in_flight]:
            if message.source == leader and message.destination in followers:
                self._in_flight.remove(message)
                self._cause(*self._core.arrival(message))

    def _compact(self, node: NodeId) -> None:
        """A compaction of applied entries; before it, sometimes, one that must be refused."""
        state = self._states[node]
        if state.last_applied < state.log.last_index and self._chance.random() < 0.3:
            self._cause(node, Compact(state.log.last_index))
        if applied := range(state.log.snapshot_index + 1, state.last_applied + 1):
            self._cause(node, Compact(self._chance.choice(applied)))
