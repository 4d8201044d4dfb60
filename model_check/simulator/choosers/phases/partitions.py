"""Generates random test runs in which the network is partitioned again and again.

A uniform random walk rarely completes three elections with entries between them, which most bugs of
replication need. Here each phase elects a leader among a majority, lets it reach only some of the
servers, and ends at any moment. So logs diverge, and later leaders must repair them.

A partition is implicit: apart from an occasional stray message, only messages among the
``connected`` servers are delivered.

Subclasses override ``_phase`` to stress other parts of Raft.
"""

import random
from collections.abc import Callable, Collection, Generator, Iterable
from functools import partial
from itertools import takewhile

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.network import delay
from model_check.simulator.polling import only_repeats, overdue_timeout
from model_check.simulator.run import NEW_COMMAND, Run, RunMove, SentMessage, delivery_of
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import any_message, never
from raft_ref import (
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    NodeId,
    NodeState,
    QuorumCheck,
    Restart,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.observation.extensions.disk import disk_of

LATE_CHANCE = 0.1
"""The probability that some earlier message arrives before a delivery."""
REORDER_CHANCE = 0.2
"""The probability that a delivery overtakes other messages."""
CRASH_CHANCE = 0.03
"""The probability that a server restarts before a delivery."""
EARLY_HEARTBEAT = 0.1
EARLY_CRASH = 0.05
"""The probabilities that a heartbeat, or a crash, comes before the next write completes."""
MAX_EXCHANGE = 40
"""The limit on the deliveries of one exchange, per server, and on the moves while waiting for a
message: servers may go on for ever."""


class PartitionChooser[MessageT: RoutedMessage]:
    """Chooses a whole run among the initial voters. It completes a disk write only if no message
    can arrive among the connected servers; the caller may complete it earlier."""

    phases = 5
    """The number of phases in a run."""
    uses_spare_servers = False
    """Whether servers that are not voters at the start take part."""

    def __init__(self, run: Run[MessageT], chance: random.Random) -> None:
        self.run: Run[MessageT] = run
        self._chance = chance
        self._bounds = run.servers.setup.bounds
        self._nodes = [*run.nodes][: None if self.uses_spare_servers else self._bounds.voters]
        self.unsupported: list[EnvironmentEvent] = []
        """The events that were chosen, but that the servers do not support."""

    def moves(self) -> ChosenMoves[MessageT]:
        """The moves of all phases. Take each before asking for the next."""
        for _ in range(self.phases):
            yield from self._phase()

    def _phase(self) -> ChosenMoves[MessageT]:
        """Elect a leader, give it commands, and let it replicate to a random subset for a while."""
        chance = self._chance
        count = len(self._nodes)
        leader, others = yield from self._elect()
        for _ in range(chance.randint(1, 2) if self._leads(leader) else 0):
            yield from self._propose(leader, chance.randint(0, 2))
            if chance.random() < 0.5:
                yield from self._hold_back_all()
                yield from self._trigger(leader, HeartbeatTimeout())
            reached = chance.sample(others, chance.randrange(count))
            yield from self._deliver_with_faults(
                {leader, *reached}, chance.randint(1, 10) * len(reached)
            )

    def _elect(
        self, *, avoids_leader: bool = False
    ) -> Generator[RunMove[MessageT], None, tuple[NodeId, list[NodeId]]]:
        """Hold an election among a bare majority. Returns the candidate, which may have lost, and
        all other servers. With ``avoids_leader``, the old leader is left out of it if possible."""
        chance = self._chance
        count = len(self._nodes)

        def rank(node: NodeId) -> tuple[bool, tuple[int, ...], float]:
            """The sort key of candidates. Leaders come last, since they do not time out. Without
            the leader's vote, the most recent log has the best chance."""
            log = self._state(node).log
            return (
                self._leads(node),
                (-log.last_term, -log.last_index) if avoids_leader else (),
                chance.random(),
            )

        leader, *others = sorted(self._nodes, key=rank)
        for _ in range(2):  # The first attempt may only bring the candidate up to the current term.
            if not self._leads(leader):
                yield from self._hold_back_all()
                voters = others if avoids_leader else chance.sample(others, count // 2)
                yield from self._campaign(leader, voters[: count // 2])
        return leader, others

    def _propose(self, leader: NodeId, times: int) -> ChosenMoves[MessageT]:
        for _ in range(times):
            yield from self._trigger(leader, NEW_COMMAND)

    def _campaign(self, candidate: NodeId, voters: Collection[NodeId]) -> ChosenMoves[MessageT]:
        """Time out ``candidate``, and deliver messages among it and ``voters`` until it leads."""
        yield from self._end_contacts(voters)
        yield from self._trigger(candidate, ElectionTimeout())
        connected = {candidate, *voters}
        yield from self._deliver_with_faults(
            connected, 6 * len(connected), partial(self._leads, candidate)
        )

    def _end_contacts(self, voters: Iterable[NodeId]) -> ChosenMoves[MessageT]:
        """The timers after which these servers listen to a candidate, if they have them."""
        for voter in voters:
            # A leader needs two quorum checks to step down, since the first may still find a
            # quorum.
            for _ in range(2 if self._leads(voter) else 0):
                yield from self.run.moves_for(voter, QuorumCheck())
            yield from self.run.moves_for(voter, ContactLost())

    def _trigger(self, node: NodeId, event: EnvironmentEvent) -> ChosenMoves[MessageT]:
        """The moves for an event at a server. An unsupported event has none, and is recorded."""
        if type(event) not in self.run.servers.events:
            self.unsupported.append(event)
        return self.run.moves_for(node, event)

    def _state(self, node: NodeId) -> NodeState:
        return self.run.states[node - 1]

    def _leads(self, node: NodeId) -> bool:
        return isinstance(self._state(node).role, Leader)

    # --- the network ---------------------------------------------------------------------------

    def _heartbeat_and_settle(
        self, leader: NodeId, connected: Collection[NodeId]
    ) -> ChosenMoves[MessageT]:
        """A heartbeat, and all messages between the ``connected`` servers, in order."""
        yield from self._trigger(leader, HeartbeatTimeout())
        for _ in range(MAX_EXCHANGE * len(connected)):
            if not (found := (yield from self._work_until_deliverable(connected))):
                return
            yield from self._arrive(found[:1])

    def _deliver_with_faults(
        self, connected: Collection[NodeId], most: int, until: Callable[[], bool] = never
    ) -> ChosenMoves[MessageT]:
        """Deliver up to ``most`` messages among the ``connected`` servers, with random duplicates,
        restarts and reordering."""
        chance = self._chance
        for _ in takewhile(lambda _: not until(), range(most)):
            if chance.random() < LATE_CHANCE:
                yield from self._deliver_old(any_message, 1)
            if chance.random() < CRASH_CHANCE:
                yield from self._trigger(chance.choice(self._nodes), Restart())
            if not (found := (yield from self._work_until_deliverable(connected))):
                return
            is_reordered = chance.random() < REORDER_CHANCE
            yield from self._arrive([chance.choice(found)] if is_reordered else found[:1])

    def _work_until_deliverable(
        self, among: Collection[NodeId]
    ) -> Generator[RunMove[MessageT], None, list[SentMessage[MessageT]]]:
        """Yield writes, apply turns and request timeouts until a message can arrive ``among`` these
        servers.

        Returns the messages that can then arrive; none if the servers are quiet.
        """
        run = self.run
        chance = self._chance
        for _ in range(MAX_EXCHANGE):
            found = [
                sent
                for sent in run.deliverable()
                if sent.link[0] in among and sent.link[1] in among
            ]
            if found and not only_repeats(run, found):
                return found
            work = [*run.work_left(among)] or [*filter(None, [overdue_timeout(run, among)])]
            if not work:
                break
            if chance.random() < EARLY_HEARTBEAT and (leaders := [*filter(self._leads, among)]):
                yield from run.moves_for(chance.choice(leaders), HeartbeatTimeout())
            elif chance.random() < EARLY_CRASH:
                yield from run.moves_for(chance.choice(work).node, Restart())
            else:
                yield chance.choice(
                    [move for move in work if self._has_waiting_message(move.node)] or work
                )
        return []

    def _has_waiting_message(self, node: NodeId) -> bool:
        """Whether a message of ``node`` waits for a disk write."""
        disk = disk_of(self._state(node))
        return disk is not None and any(write.messages for write in disk.writes)

    def _deliver_old(
        self, is_wanted: Callable[[SentMessage[MessageT]], bool], most: int
    ) -> ChosenMoves[MessageT]:
        """Deliver up to ``most`` random wanted messages, even old or already delivered ones."""
        run = self.run
        wanted = [*filter(is_wanted, (*run.delivered, *run.delayed, *run.deliverable()))]
        return self._arrive(self._chance.sample(wanted, min(most, len(wanted))))

    def _arrive(self, messages: Iterable[SentMessage[MessageT]]) -> ChosenMoves[MessageT]:
        return map(delivery_of, messages)

    def _hold_back_all(self) -> ChosenMoves[MessageT]:
        yield from delay(self.run, [*self.run.pending])
