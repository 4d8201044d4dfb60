"""Generates random test runs that stress elections, quorum checks and leadership transfer.

In the other kinds of runs, elections only serve to change the leader and its log. Here servers
also campaign against a leader that is alive, leaders lose their quorum, time out and hand over, and
clients ask followers.
"""

from collections.abc import Iterator

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.phases.partitions import PartitionChooser
from model_check.simulator.run import NEW_COMMAND
from model_check.simulator.servers import RoutedMessage
from raft_ref import (
    ElectionTimeout,
    HeartbeatTimeout,
    NodeId,
    QuorumCheck,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent

TURNS = 5
"""The number of random events in one phase, after its election."""


class ElectionChooser[MessageT: RoutedMessage](PartitionChooser[MessageT]):
    """Chooses runs in which events occur at any server, while a random majority is connected."""

    def _phase(self) -> ChosenMoves[MessageT]:
        """Connect a majority, hold an election if it has no leader, and cause `TURNS` events. After
        each event, some of the majority's messages may arrive."""
        chance = self._chance
        servers = self._nodes
        connected = chance.sample(servers, chance.randint(len(servers) // 2 + 1, len(servers)))
        if chance.random() < 0.7:
            yield from self._hold_back_all()
        if not any(map(self._leads, connected)):
            yield from self._campaign(connected[0], connected[1:])
            yield from self._deliver_with_faults(connected, 3 * len(connected))
        for _ in range(TURNS):
            possible = [(node, event) for node in servers for event in self._possible_events(node)]
            yield from self._trigger(*chance.choice(possible))
            yield from self._deliver_with_faults(
                connected, chance.choice((0, 1, 3)) * len(connected)
            )

    def _possible_events(self, node: NodeId) -> Iterator[EnvironmentEvent]:
        """The events that may happen next; those that are listed twice are twice as likely."""
        bounds = self._bounds
        request = NEW_COMMAND
        yield from (ElectionTimeout(), request)
        if not self._leads(node):
            return
        yield from (HeartbeatTimeout(), request)
        if bounds.check_quorum:
            yield from (QuorumCheck(), QuorumCheck())
        if bounds.transfer:
            yield from (TransferRequest(target) for target in self._nodes if target != node)
            yield TransferTimeout()
