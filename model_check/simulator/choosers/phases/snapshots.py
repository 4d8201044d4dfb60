"""Generates random test runs in which followers fall behind a leader that compacts its log.

In each phase a leader commits with a bare majority, compacts, and then reaches the others. Their
logs may be short, conflict with the snapshot, or contain it without the leader knowing. Afterwards,
old snapshots and entries arrive again. Before an election, all servers may restart.
"""

from collections.abc import Collection, Generator

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.phases.partitions import MAX_EXCHANGE, PartitionChooser
from model_check.simulator.goals import content
from model_check.simulator.run import RunMove, SentMessage
from model_check.simulator.servers import RoutedMessage
from raft_ref import AppendEntries, Compact, HeartbeatTimeout, InstallSnapshot, NodeId, Restart


class SnapshotChooser[MessageT: RoutedMessage](PartitionChooser[MessageT]):
    """Chooses runs of a few phases, in each of which a leader has to send a snapshot."""

    phases = 4

    def _phase(self) -> ChosenMoves[MessageT]:
        """Make a leader send a snapshot, let some servers compact, and deliver old messages."""
        chance = self._chance
        leader, others = yield from self._keep_or_elect_leader()
        if not self._leads(leader):
            return
        half = len(self._nodes) // 2
        ahead = others[:half]
        behind = others[half:]
        if self.run.network != "fifo" and chance.random() < 0.3:
            yield from self._overtake_snapshot(leader, ahead, behind)
        else:
            yield from self._leave_behind(leader, ahead)
        for node in self._nodes:
            if chance.random() < 0.4:
                yield from self._compact(node)
        yield from self._deliver_old(_is_snapshot, 2)
        yield from self._deliver_old(
            lambda sent: isinstance(content(sent), AppendEntries) and sent.link[0] == leader, 2
        )

    def _keep_or_elect_leader(
        self,
    ) -> Generator[RunMove[MessageT], None, tuple[NodeId, list[NodeId]]]:
        """Keep the leader, or hold an election. Returns the leader or candidate, and the others."""
        chance = self._chance
        *others, last = sorted(
            self._nodes, key=lambda node: (self._state(node).current_term, self._leads(node))
        )
        if self._leads(last):
            if chance.random() < 0.6:
                return last, chance.sample(others, len(others))
            yield from self._propose(last, chance.choice((0, 1, 4)))  # these entries will conflict
            for node in self._nodes if chance.random() < 0.6 else ():
                yield from self._trigger(node, Restart())
        return (yield from self._elect())

    def _leave_behind(self, leader: NodeId, ahead: list[NodeId]) -> ChosenMoves[MessageT]:
        """The leader commits with the servers ``ahead``, compacts, and then reaches all."""
        yield from self._propose(leader, self._chance.randint(1, 3))
        yield from self._heartbeat_and_settle(leader, {leader, *ahead})
        yield from self._propose(leader, self._chance.randint(0, 1))
        yield from self._compact(leader)
        yield from self._hold_back_all()
        yield from self._trigger(leader, HeartbeatTimeout())
        yield from self._deliver_with_faults(
            self._nodes, self._chance.randint(2, 5) * len(self._nodes)
        )
        if self._chance.random() < 0.5:  # a snapshot may take many refusals, or many chunks
            yield from self._heartbeat_and_settle(leader, self._nodes)

    def _overtake_snapshot(
        self, leader: NodeId, ahead: list[NodeId], behind: list[NodeId]
    ) -> ChosenMoves[MessageT]:
        """Make a snapshot arrive at servers whose logs already go beyond it.

        Entry n+1 reaches the servers ``behind`` before entry n, so they reject it. The leader has
        compacted n, and sends a snapshot. Then n arrives, n+1 again if the network can duplicate,
        and only then the snapshot, which must not discard n+1.
        """
        yield from self._heartbeat_and_settle(leader, self._nodes)
        yield from self._propose(leader, 1)
        yield from self._heartbeat_and_settle(leader, self._nodes)
        yield from self._propose(leader, 1)
        first = self._intercept(behind)
        yield from self._arrive(self._intercept(ahead))
        yield from self._propose(leader, 1)
        second = self._intercept(behind)
        yield from self._arrive(self._intercept([leader]))
        yield from self._trigger(leader, Compact(self._state(leader).commit_index))
        sent = second
        for _ in range(MAX_EXCHANGE):
            if not sent or any(map(_is_snapshot, sent)):
                break
            yield from self._arrive(sent)  # the leader backs off
            yield from self._arrive(self._intercept([leader]))
            sent = self._intercept(behind)
        # After a rejection, some leaders send the snapshot only with the next heartbeat.
        yield from self._trigger(leader, HeartbeatTimeout())
        # Any other message could tell the commit index, and so make the snapshot outdated.
        sent = [*filter(_is_snapshot, (*sent, *self._intercept(behind)))]
        again = second if self.run.network == "replayable" else []
        yield from self._arrive([*first, *again, *sent])

    def _intercept(self, nodes: Collection[NodeId]) -> list[SentMessage[MessageT]]:
        """Hold back the messages in flight to ``nodes``, and return them for later delivery."""
        taken = [sent for sent in self.run.pending if sent.link[1] in nodes]
        for sent in taken:
            self.run.links.hold_back(sent)
        return taken

    def _compact(self, node: NodeId) -> ChosenMoves[MessageT]:
        """A compaction of committed entries; before it, sometimes, one that must be refused."""
        state = self._state(node)
        if state.commit_index < state.log.last_index and self._chance.random() < 0.3:
            yield from self._trigger(node, Compact(state.log.last_index))
        if applied := range(state.log.snapshot_index + 1, state.commit_index + 1):
            yield from self._trigger(node, Compact(self._chance.choice(applied)))


def _is_snapshot[MessageT: RoutedMessage](sent: SentMessage[MessageT]) -> bool:
    return isinstance(content(sent), InstallSnapshot)
