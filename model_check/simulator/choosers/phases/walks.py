"""Generates random walks over the events of basic Raft (Figure 2), preferring rare kinds of steps.

The walk draws a few possible moves, and picks the move whose situation it has picked least often.
So a first conflicting AppendEntries wins over a tenth heartbeat.
"""

from collections import Counter
from functools import cached_property

from model_check.raft.situations import Situation, situation_of, state_class_of
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.phases.partitions import PartitionChooser
from model_check.simulator.run import NEW_COMMAND, RunMove, delivery_of
from model_check.simulator.servers import RoutedMessage
from raft_ref import ElectionTimeout, HeartbeatTimeout, Restart

CHOICES = 4
"""The number of moves drawn at random; the one with the rarest situation is taken."""
CONTESTED = 0.25
"""The share of the election timeouts that a second timeout follows at once. With pre-vote, single
random steps hardly ever produce two candidates."""


class WalkChooser[MessageT: RoutedMessage](PartitionChooser[MessageT]):
    """Chooses a walk with one random move in each phase. A server may restart at any moment, and
    any message may arrive that the network allows."""

    phases = 60

    @cached_property
    def _times_taken(self) -> Counter[Situation]:
        """How often this walk has picked each situation."""
        return Counter()

    def _phase(self) -> ChosenMoves[MessageT]:
        run = self.run
        chance = self._chance
        node = self._chance.choice(self._nodes)
        leaders = [*filter(self._leads, self._nodes)]
        messages = (*run.deliverable(), *chance.sample(run.delivered, min(2, len(run.delivered))))
        possible: list[RunMove[MessageT]] = [
            *(RunMove(node, event) for event in (ElectionTimeout(), Restart())),
            *(
                RunMove(leader, event)
                for leader in leaders
                for event in (NEW_COMMAND, HeartbeatTimeout())
            ),
            *map(delivery_of, messages),
            *run.work_left(self._nodes),
        ]
        drawn = {self._situation(move): move for move in chance.choices(possible, k=CHOICES)}
        rarest = min(drawn, key=self._times_taken.__getitem__)
        self._times_taken[rarest] += 1
        move = drawn[rarest]
        if isinstance(move.event, ElectionTimeout):
            yield from self._end_contacts([voter for voter in self._nodes if chance.random() < 0.5])
        if move.event is None:
            yield move
        else:
            yield from self._trigger(move.node, move.event)
        if isinstance(move.event, ElectionTimeout) and chance.random() < CONTESTED:
            yield from self._trigger(chance.choice(self._nodes), ElectionTimeout())
            yield from self._deliver_with_faults(self._nodes, 4 * len(self._nodes))

    def _situation(self, move: RunMove[MessageT]) -> Situation:
        """The situation of the step that ``move`` would cause."""
        state = self._state(move.node)
        event = move.sent_message.arrival if move.sent_message else move.event
        assert event is not None
        return situation_of(state_class_of(state, has_reads=False), state, event)
