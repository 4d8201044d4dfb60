"""Random runs of the core in which followers fall behind a leader that compacts its log.

In each phase a leader commits with a bare majority, compacts, and then reaches the others. Their
logs may be short, conflict with the snapshot, or contain it without the leader knowing. Afterwards,
old snapshots and entries arrive again. Before an election, all servers may restart.
"""

from __future__ import annotations

import random
from collections.abc import Collection, Iterator

from model_check.oracle.play.generators.partitions import PartitionedRun
from model_check.oracle.setup import with_features
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction
from raft_ref import (
    AppendEntries,
    Compact,
    HeartbeatTimeout,
    InstallSnapshot,
    Message,
    NodeId,
    Restart,
)


def snapshot_runs(
    servers: int, features: Collection[str], chance: random.Random
) -> Iterator[list[RaftAction]]:
    """Runs without end, with snapshots whatever the ``features``."""
    while True:
        entries, window = chance.choice((1, 1, 3)), chance.choice((None, 4))
        bounds = Bounds(servers=servers, max_entries=entries, window=window)
        yield _SnapshotRun(with_features(bounds, {*features, "snapshots"}), chance).generate()


class _SnapshotRun(PartitionedRun):
    phases = 4

    def _phase(self) -> None:
        chance = self._chance
        leader, others = self._leader()
        if not self._leads(leader):
            return
        half = len(self._states) // 2
        ahead, behind = others[:half], others[half:]
        if self._core.bounds.window and chance.random() < 0.5:
            self._overtake_snapshot(leader, ahead, behind)
        else:
            self._leave_behind(leader, ahead)
        for node in self._states:
            if chance.random() < 0.4:
                self._compact(node)
        self._repeat(lambda each: isinstance(each, InstallSnapshot), 2)
        self._repeat(lambda each: isinstance(each, AppendEntries) and each.source == leader, 2)

    def _leader(self) -> tuple[NodeId, list[NodeId]]:
        """The same leader, or the candidate of a new election; and all others."""
        chance = self._chance
        *others, last = sorted(
            self._states, key=lambda node: (self._states[node].current_term, self._leads(node))
        )
        if self._leads(last):
            if chance.random() < 0.6:
                return last, chance.sample(others, len(others))
            self._propose(last, chance.choice((0, 1, 4)))  # these entries will conflict
            for node in self._states if chance.random() < 0.6 else ():
                self._cause(node, Restart())
        return self._elect()

    def _leave_behind(self, leader: NodeId, ahead: list[NodeId]) -> None:
        """The leader commits with the servers ``ahead``, compacts, and then reaches all."""
        self._propose(leader, self._chance.randint(1, 3))
        self._settle(leader, {leader, *ahead})
        self._propose(leader, self._chance.randint(0, 1))
        self._compact(leader)
        self._in_flight.clear()
        self._cause(leader, HeartbeatTimeout())
        self._deliver(self._states, self._chance.randint(2, 5) * len(self._states))

    def _overtake_snapshot(self, leader: NodeId, ahead: list[NodeId], behind: list[NodeId]) -> None:
        """Two entries are reordered on their way to the servers ``behind``, so the leader sends a
        snapshot of the first. Both entries arrive before it."""
        self._settle(leader, self._states)
        self._propose(leader, 1)
        self._settle(leader, self._states)
        self._propose(leader, 1)
        first = self._sent_to(behind)
        self._arrive(self._sent_to(ahead))
        self._propose(leader, 1)
        second = self._sent_to(behind)
        self._arrive(self._sent_to([leader]))
        self._cause(leader, Compact(self._states[leader].last_applied))
        sent = second
        while sent and not any(isinstance(each, InstallSnapshot) for each in sent):
            self._arrive(sent)  # the leader backs off
            self._arrive(self._sent_to([leader]))
            sent = self._sent_to(behind)
        self._cause(leader, HeartbeatTimeout())  # some leaders wait for it after a refusal
        self._arrive([*first, *second, *sent])

    def _sent_to(self, nodes: Collection[NodeId]) -> list[Message]:
        """The messages in flight to ``nodes``, which are taken out of the network."""
        taken = [each for each in self._in_flight if each.destination in nodes]
        self._in_flight = [each for each in self._in_flight if each.destination not in nodes]
        return taken

    def _compact(self, node: NodeId) -> None:
        """A compaction of applied entries; before it, sometimes, one that must be refused."""
        state = self._states[node]
        if state.last_applied < state.log.last_index and self._chance.random() < 0.3:
            self._cause(node, Compact(state.log.last_index))
        if applied := range(state.log.snapshot_index + 1, state.last_applied + 1):
            self._cause(node, Compact(self._chance.choice(applied)))
