"""Random walks with the events of Figure 2, which prefer rare steps."""

from __future__ import annotations

from collections import Counter
from functools import cached_property

from model_check.drive.chooser import ChosenMoves
from model_check.drive.choosers.phases.partitions import PartitionChooser
from model_check.drive.run import NEW_COMMAND, RunMove
from model_check.drive.servers import M
from model_check.raft.situations import Situation, situation_of, state_class_of
from raft_ref import ElectionTimeout, HeartbeatTimeout, Restart

CHOICES = 4
"""The number of moves drawn at random; the one with the rarest situation is taken."""
CONTESTED = 0.25
"""The share of the timeouts that get a rival. With pre-votes, single steps hardly ever give one."""


class WalkChooser(PartitionChooser[M]):
    """A server may restart at any moment, and any message may arrive that the network allows."""

    phases = 60

    @cached_property
    def _times_taken(self) -> Counter[Situation]:
        return Counter()

    def _phase(self) -> ChosenMoves[M]:
        run, chance, node = self.run, self._chance, self._chance.choice(self._nodes)
        leaders = [*filter(self._leads, self._nodes)]
        messages = (*run.deliverable(), *chance.sample(run.delivered, min(2, len(run.delivered))))
        possible: list[RunMove[M]] = [
            *(RunMove(node, each) for each in (ElectionTimeout(), Restart())),
            *(RunMove(at, each) for at in leaders for each in (NEW_COMMAND, HeartbeatTimeout())),
            *(RunMove(each.link[1], None, each) for each in messages),
            *run.work_left(self._nodes),
        ]
        drawn = {self._situation(each): each for each in chance.choices(possible, k=CHOICES)}
        rarest = min(drawn, key=self._times_taken.__getitem__)
        self._times_taken[rarest] += 1
        move = drawn[rarest]
        if isinstance(move.event, ElectionTimeout):
            yield from self._end_contacts([it for it in self._nodes if chance.random() < 0.5])
        yield from [move] if move.event is None else self._cause(move.node, move.event)
        if isinstance(move.event, ElectionTimeout) and chance.random() < CONTESTED:
            yield from self._cause(chance.choice(self._nodes), ElectionTimeout())
            yield from self._deliver(self._nodes, 4 * len(self._nodes))

    def _situation(self, move: RunMove[M]) -> Situation:
        state, event = self._state(move.node), move.sending.arrival if move.sending else move.event
        assert event is not None
        return situation_of(state_class_of(state, has_reads=False), state, event)
