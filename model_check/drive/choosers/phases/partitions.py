"""Random runs in which the network is partitioned again and again.

A uniform random walk rarely completes three elections with entries between them, which most bugs of
replication need. Here each phase elects a leader among a majority, lets it reach only some of the
servers, and ends at any moment. So logs diverge, and later leaders must repair them.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Generator, Iterable
from functools import partial
from itertools import takewhile
from typing import Generic

from model_check.drive.chooser import ChosenMoves
from model_check.drive.run import NEW_COMMAND, Run, RunMove, SentMessage
from model_check.drive.servers import M
from model_check.drive.stabilize import any_message, never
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
from spec.extensions.disk.evidence import disk_of

LATE, REORDERED, CRASH = 0.1, 0.2, 0.03
"""For each delivery, the probabilities that any earlier message arrives before it, that it
overtakes others, and that a server restarts."""
IMPATIENT, TORN = 0.1, 0.05
"""The probabilities that a heartbeat, or a crash, comes before the next write completes."""
PATIENCE = 40
"""The most moves of one exchange for each server: they may answer each other for ever."""


class PartitionChooser(Generic[M]):
    """Chooses a whole run among the initial voters. It completes a write only if no message is
    under way; the caller may complete it earlier."""

    phases = 5
    uses_spare_servers = False

    def __init__(self, run: Run[M], chance: random.Random) -> None:
        self.run: Run[M] = run
        self._chance, self._bounds = chance, run.servers.setup.bounds
        self._nodes = [*run.nodes][: None if self.uses_spare_servers else self._bounds.voters]
        self.unsupported: list[EnvironmentEvent] = []
        """The events that it has chosen, and that the servers do not take."""

    def moves(self) -> ChosenMoves[M]:
        """The moves of all phases. Take each before asking for the next."""
        for _ in range(self.phases):
            yield from self._phase()

    def _phase(self) -> ChosenMoves[M]:
        chance, count = self._chance, len(self._nodes)
        leader, others = yield from self._elect()
        for _ in range(chance.randint(1, 2) if self._leads(leader) else 0):
            yield from self._propose(leader, chance.randint(0, 2))
            if chance.random() < 0.5:
                yield from self._cut_off()
                yield from self._cause(leader, HeartbeatTimeout())
            reached = chance.sample(others, chance.randrange(count))
            yield from self._deliver({leader, *reached}, chance.randint(1, 10) * len(reached))

    def _elect(
        self, *, avoids_leader: bool = False
    ) -> Generator[RunMove[M], None, tuple[NodeId, list[NodeId]]]:
        """An election among a bare majority, which may fail; its candidate, and all others."""
        chance, count = self._chance, len(self._nodes)

        def rank(node: NodeId) -> tuple[bool, tuple[int, ...], float]:
            """A leader does not time out. Without its vote, only the best log can win."""
            log = self._state(node).log
            return (
                self._leads(node),
                (-log.last_term, -log.last_index) if avoids_leader else (),
                chance.random(),
            )

        leader, *others = sorted(self._nodes, key=rank)
        for _ in range(2):  # the first attempt may only bring it up to the current term
            if not self._leads(leader):
                yield from self._cut_off()
                voters = others if avoids_leader else chance.sample(others, count // 2)
                yield from self._campaign(leader, voters[: count // 2])
        return leader, others

    def _propose(self, leader: NodeId, times: int) -> ChosenMoves[M]:
        for _ in range(times):
            yield from self._cause(leader, NEW_COMMAND)

    def _campaign(self, candidate: NodeId, voters: Collection[NodeId]) -> ChosenMoves[M]:
        yield from self._end_contacts(voters)
        yield from self._cause(candidate, ElectionTimeout())
        connected = {candidate, *voters}
        yield from self._deliver(connected, 6 * len(connected), partial(self._leads, candidate))

    def _end_contacts(self, voters: Iterable[NodeId]) -> ChosenMoves[M]:
        """The timers after which these servers listen to a candidate, if they have them."""
        for voter in voters:
            for _ in range(2 if self._leads(voter) else 0):  # the first may still find a quorum
                yield from self.run.moves_for(voter, QuorumCheck())
            yield from self.run.moves_for(voter, ContactLost())

    def _cause(self, node: NodeId, event: EnvironmentEvent) -> ChosenMoves[M]:
        if type(event) not in self.run.servers.events:
            self.unsupported.append(event)
        return self.run.moves_for(node, event)

    def _state(self, node: NodeId) -> NodeState:
        return self.run.states[node - 1]

    def _leads(self, node: NodeId) -> bool:
        return isinstance(self._state(node).role, Leader)

    # --- the network ---------------------------------------------------------------------------

    def _settle(self, leader: NodeId, connected: Collection[NodeId]) -> ChosenMoves[M]:
        """A heartbeat, and all messages between the ``connected`` servers, in order."""
        yield from self._cause(leader, HeartbeatTimeout())
        for _ in range(PATIENCE * len(connected)):
            if not (found := (yield from self._released(connected))):
                return
            yield from self._arrive(found[:1])

    def _deliver(
        self, connected: Collection[NodeId], most: int, until: Callable[[], bool] = never
    ) -> ChosenMoves[M]:
        """At most so many messages between the ``connected`` servers, with faults in between."""
        chance = self._chance
        for _ in takewhile(lambda _: not until(), range(most)):
            if chance.random() < LATE:
                yield from self._repeat(any_message, 1)
            if chance.random() < CRASH:
                yield from self._cause(chance.choice(self._nodes), Restart())
            if not (found := (yield from self._released(connected))):
                return
            is_reordered = chance.random() < REORDERED
            yield from self._arrive([chance.choice(found)] if is_reordered else found[:1])

    def _released(
        self, among: Collection[NodeId]
    ) -> Generator[RunMove[M], None, list[SentMessage[M]]]:
        """Writes and apply turns, until messages can arrive ``among`` these servers; and those."""
        run, chance = self.run, self._chance
        for _ in range(PATIENCE):
            found = [it for it in run.deliverable() if it.link[0] in among and it.link[1] in among]
            if found or not (work := [*run.work_left(among)]):
                return found
            if chance.random() < IMPATIENT and (leaders := [*filter(self._leads, among)]):
                yield from run.moves_for(chance.choice(leaders), HeartbeatTimeout())
            elif chance.random() < TORN:
                yield from run.moves_for(chance.choice(work).node, Restart())
            else:
                yield chance.choice([it for it in work if self._holds_back(it.node)] or work)
        return []

    def _holds_back(self, node: NodeId) -> bool:
        disk = disk_of(self._state(node))
        return disk is not None and any(each.messages for each in disk.writes)

    def _repeat(self, is_wanted: Callable[[SentMessage[M]], bool], most: int) -> ChosenMoves[M]:
        """Some of the wanted messages arrive, however long ago they were sent."""
        run = self.run
        wanted = [*filter(is_wanted, (*run.delivered, *run.delayed, *run.deliverable()))]
        return self._arrive(self._chance.sample(wanted, min(most, len(wanted))))

    def _arrive(self, sendings: Iterable[SentMessage[M]]) -> ChosenMoves[M]:
        return (RunMove(each.link[1], None, each) for each in sendings)

    def _cut_off(self) -> ChosenMoves[M]:
        """Hold all messages back; on links that keep the order, lose them if that is allowed."""
        for each in [*self.run.pending]:
            if self.run.network != "fifo":
                self.run.links.hold_back(each)
            elif self.run.servers.setup.loss:
                yield RunMove(each.link[1], None, each, is_loss=True)
