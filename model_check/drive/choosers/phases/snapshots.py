"""Random runs in which followers fall behind a leader that compacts its log.

In each phase a leader commits with a bare majority, compacts, and then reaches the others. Their
logs may be short, conflict with the snapshot, or contain it without the leader knowing. Afterwards,
old snapshots and entries arrive again. Before an election, all servers may restart.
"""

from __future__ import annotations

from collections.abc import Collection, Generator

from model_check.drive.chooser import ChosenMoves
from model_check.drive.choosers.phases.partitions import PATIENCE, PartitionChooser
from model_check.drive.goals import content
from model_check.drive.run import RunMove, SentMessage
from model_check.drive.servers import M
from raft_ref import (
    AppendEntries,
    Compact,
    HeartbeatTimeout,
    InstallSnapshot,
    NodeId,
    Restart,
)


class SnapshotChooser(PartitionChooser[M]):
    """In each phase, a leader has to send a snapshot."""

    phases = 4

    def _phase(self) -> ChosenMoves[M]:
        chance = self._chance
        leader, others = yield from self._leader()
        if not self._leads(leader):
            return
        half = len(self._nodes) // 2
        ahead, behind = others[:half], others[half:]
        if self.run.network != "fifo" and chance.random() < 0.3:
            yield from self._overtake_snapshot(leader, ahead, behind)
        else:
            yield from self._leave_behind(leader, ahead)
        for node in self._nodes:
            if chance.random() < 0.4:
                yield from self._compact(node)
        yield from self._repeat(_is_snapshot, 2)
        yield from self._repeat(
            lambda each: isinstance(content(each), AppendEntries) and each.link[0] == leader, 2
        )

    def _leader(self) -> Generator[RunMove[M], None, tuple[NodeId, list[NodeId]]]:
        """The same leader, or the candidate of a new election; and all others."""
        chance = self._chance
        *others, last = sorted(
            self._nodes, key=lambda node: (self._state(node).current_term, self._leads(node))
        )
        if self._leads(last):
            if chance.random() < 0.6:
                return last, chance.sample(others, len(others))
            yield from self._propose(last, chance.choice((0, 1, 4)))  # these entries will conflict
            for node in self._nodes if chance.random() < 0.6 else ():
                yield from self._cause(node, Restart())
        return (yield from self._elect())

    def _leave_behind(self, leader: NodeId, ahead: list[NodeId]) -> ChosenMoves[M]:
        """The leader commits with the servers ``ahead``, compacts, and then reaches all."""
        yield from self._propose(leader, self._chance.randint(1, 3))
        yield from self._settle(leader, {leader, *ahead})
        yield from self._propose(leader, self._chance.randint(0, 1))
        yield from self._compact(leader)
        yield from self._cut_off()
        yield from self._cause(leader, HeartbeatTimeout())
        yield from self._deliver(self._nodes, self._chance.randint(2, 5) * len(self._nodes))
        if self._chance.random() < 0.5:  # a snapshot may take many refusals, or many chunks
            yield from self._settle(leader, self._nodes)

    def _overtake_snapshot(
        self, leader: NodeId, ahead: list[NodeId], behind: list[NodeId]
    ) -> ChosenMoves[M]:
        """Two entries are reordered on their way to the servers ``behind``, so the leader sends a
        snapshot of the first. Both entries arrive before it."""
        yield from self._settle(leader, self._nodes)
        yield from self._propose(leader, 1)
        yield from self._settle(leader, self._nodes)
        yield from self._propose(leader, 1)
        first = self._sent_to(behind)
        yield from self._arrive(self._sent_to(ahead))
        yield from self._propose(leader, 1)
        second = self._sent_to(behind)
        yield from self._arrive(self._sent_to([leader]))
        yield from self._cause(leader, Compact(self._state(leader).commit_index))
        sent = second
        for _ in range(PATIENCE):
            if not sent or any(map(_is_snapshot, sent)):
                break
            yield from self._arrive(sent)  # the leader backs off
            yield from self._arrive(self._sent_to([leader]))
            sent = self._sent_to(behind)
        yield from self._cause(
            leader, HeartbeatTimeout()
        )  # some leaders wait for it after a refusal
        # Any other message could tell the commit index, and so make the snapshot outdated.
        sent = [*filter(_is_snapshot, (*sent, *self._sent_to(behind)))]
        again = second if self.run.network == "replayable" else []
        yield from self._arrive([*first, *again, *sent])

    def _sent_to(self, nodes: Collection[NodeId]) -> list[SentMessage[M]]:
        """The messages in flight to ``nodes``, which are held back."""
        taken = [each for each in self.run.pending if each.link[1] in nodes]
        for each in taken:
            self.run.links.hold_back(each)
        return taken

    def _compact(self, node: NodeId) -> ChosenMoves[M]:
        """A compaction of committed entries; before it, sometimes, one that must be refused."""
        state = self._state(node)
        if state.commit_index < state.log.last_index and self._chance.random() < 0.3:
            yield from self._cause(node, Compact(state.log.last_index))
        if applied := range(state.log.snapshot_index + 1, state.commit_index + 1):
            yield from self._cause(node, Compact(self._chance.choice(applied)))


def _is_snapshot(sending: SentMessage[M]) -> bool:
    return isinstance(content(sending), InstallSnapshot)
