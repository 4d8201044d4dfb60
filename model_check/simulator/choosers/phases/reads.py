"""Generates random test runs in which clients read where the answer is most likely to be stale.

That is at a new leader, which does not know yet what its predecessor has committed; and at a
deposed one, which then gets old answers to its heartbeats. Clients also ask followers.
"""

from collections.abc import Collection

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.phases.partitions import PartitionChooser
from model_check.simulator.goals import content
from model_check.simulator.servers import RoutedMessage
from raft_ref import (
    AppendEntriesReply,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    NodeId,
    ReadRequest,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from spec.observation.extensions.reads import ALL_ROUNDS


class ReadChooser[MessageT: RoutedMessage](PartitionChooser[MessageT]):
    """Chooses runs in which each leader is elected without the previous leader learning of it."""

    phases = 3

    def _phase(self) -> ChosenMoves[MessageT]:
        """Elect a leader, read there before and after it commits, then read elsewhere."""
        chance = self._chance
        half = len(self._nodes) // 2
        leader, others = yield from self._elect(avoids_leader=True)
        connected = {leader, *others[:half]}  # a deposed leader is the last of the others
        if chance.random() < 0.6:
            yield from self._hold_back_all()
            yield from self._read(leader, connected)
        for _ in range(chance.randint(1, 2) if self._leads(leader) else 0):
            yield from self._propose(leader, 1)
            if chance.random() < 0.7:
                yield from self._heartbeat_and_settle(leader, connected)
            else:
                yield from self._deliver_with_faults(connected, chance.randint(1, 4) * half)
            if chance.random() < 0.6:
                yield from self._read(leader, connected)
        if others and self._bounds.reads == "lease":
            yield from self._endanger_lease(leader, others)
        for node in others:
            if self._leads(node) or chance.random() < 0.3:
                yield from self._read(node, self._nodes if chance.random() < 0.5 else ())
        # Leave an entry whose commit the next leader has not heard of. Many libraries announce each
        # commit at once, so the exchange is cut short.
        if self._leads(leader) and chance.random() < 0.7:
            yield from self._hold_back_all()
            yield from self._propose(leader, 1)
            yield from self._deliver_with_faults(connected, 2 * half)

    def _read(self, node: NodeId, connected: Collection[NodeId]) -> ChosenMoves[MessageT]:
        """Ask ``node`` for a read. Old acknowledgements may arrive, which must not confirm it; then
        perhaps the messages among the ``connected`` servers, which can."""
        yield from self._trigger(node, ReadRequest(0))
        yield from self._deliver_old(
            lambda sent: isinstance(content(sent), AppendEntriesReply) and sent.link[1] == node,
            self._chance.choice((0, 0, 3)),
        )
        yield from self._deliver_with_faults(
            connected, self._chance.choice((0, 2, 2)) * len(connected)
        )

    def _endanger_lease(self, leader: NodeId, others: list[NodeId]) -> ChosenMoves[MessageT]:
        """Read at the leader when it may wrongly trust its lease: after a transfer, after a rival's
        campaign, or after acknowledgements that arrive once the lease has expired."""
        chance = self._chance
        if self._bounds.transfer and chance.random() < 0.4:
            yield from self._trigger(leader, TransferRequest(others[0]))
            if chance.random() < 0.5:
                yield from self._trigger(leader, TransferTimeout())
        elif chance.random() < 0.5:
            if chance.random() < 0.5:
                yield from self._trigger(others[0], Restart())
            for _ in range(2):  # the first attempt may only reach the leader's term
                yield from self._trigger(others[-1], ElectionTimeout())
            yield from self._deliver_with_faults(others, 3 * len(others))
        else:
            yield from self._trigger(leader, HeartbeatTimeout())
            yield from self._trigger(leader, LeaseExpired(ALL_ROUNDS))
            yield from self._deliver_with_faults({leader, *others[:-1]}, 3 * len(others))
        yield from self._read(leader, ())
