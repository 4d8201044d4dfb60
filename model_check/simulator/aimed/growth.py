"""Builds the *prefixes* of a search: short runs to a large term, index, or number of events.

`ClusterGrowth.moves_to` elects a leader, commits an entry, and then repeats the cheapest moves that
raise one quantity, in bursts as long as it is far away. It keeps a copy of the run at each of the
last few values. A bug may need some preparation before the value is reached, such as an election or
a conflict, which raises it further.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import islice, takewhile
from random import Random

from model_check.simulator.aimed.aim import AimedSize, AimedStep, Quantity
from model_check.simulator.aimed.exchanges import (
    MOVES_PER_VOTER,
    burst,
    dropping,
    election,
    holding_back,
    kind_of,
    leads,
    replication,
)
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.candidates import campaign_moves
from model_check.simulator.run import NEW_COMMAND, Run, delivery_of
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import background_work, stabilizing
from raft_ref import AppendEntries, ElectionTimeout, HeartbeatTimeout, NodeId, Restart
from raft_ref.event_kinds import EnvironmentEvent

_DISTANCES: Mapping[Quantity, Sequence[int]] = {
    "term": (0, 1, 1, 1, 2, 2, 2, 3, 3, 3, 4, 5),
    "index": (0, 1, 1, 1, 1, 2, 2, 3),
}
_DISTANCES_OF_COUNTS = 0, 1, 1, 2, 2, 3, 4
"""The distances below the size at which the run is copied, each as often as it should be used."""
BACKLOG_MARGIN = 10
"""The excess of the last backlog over the size. The rivals of its leader append entries too."""
COMMITTED_AT_ONCE = 128
"""The longest burst while the index grows. Each command may resend all entries of its burst."""
EVENTS_AT_ONCE = 4_096
"""The longest burst of other events. A search can stop between two."""


class ClusterGrowth[MessageT: RoutedMessage]:
    """Chooses the moves by which the new ``run`` grows. The server of ``step`` gets its role."""

    def __init__(self, run: Run[MessageT], step: AimedStep, chance: Random) -> None:
        self.below: list[Run[MessageT]] = []
        """Copies of the run at and a little below the size, to draw from."""
        self.above: Run[MessageT] | None = None
        """A copy just above the size, if that was reached."""
        self._run: Run[MessageT] = run
        self._step = step
        self._chance = chance
        other = step.server % len(run.nodes) + 1
        self._leader = step.server if step.is_at_leader else other
        self._follower = other if step.is_at_leader else step.server
        self._followers = [node for node in run.nodes if node != self._leader]
        self._repetitions = 0
        """The count of the repeated event, if the quantity is such a count."""

    def moves_to(self, size: AimedSize) -> ChosenMoves[MessageT]:
        """Yield the moves to just above ``size``. They end early if the servers do not grow."""
        run = self._run
        yield from election(run, self._leader, self._followers, self._chance)
        if not leads(run, self._leader):
            return
        quantity = size.quantity
        distances = _DISTANCES.get(quantity, _DISTANCES_OF_COUNTS)
        first_copied = size.value - max(distances)
        last = size.value + BACKLOG_MARGIN * (quantity == "backlog")
        yield from self._commit(1)
        if quantity not in ("index", "term"):
            # An entry that is not committed yet gives a faulty count something to spoil.
            yield from burst(run, self._leader, [NEW_COMMAND])
            yield from holding_back(run)
        grow = self._growth(quantity)
        while (value := self._value(quantity)) <= last:
            if first_copied <= value <= size.value:
                self.below += [run.copy()] * distances.count(size.value - value)
            yield from grow(min(max(first_copied - value, 1), EVENTS_AT_ONCE))
            yield from dropping(run)
            if self._value(quantity) == value:
                return
        self.above = run.copy()

    def _value(self, quantity: Quantity) -> int:
        states = self._run.states
        leader = states[self._leader - 1]
        if quantity == "term":
            return max(state.current_term for state in states)
        if quantity == "index":
            return leader.log.last_index
        if quantity == "backlog":
            return leader.log.last_index - min(state.log.last_index for state in states)
        return self._repetitions

    def _growth(self, quantity: Quantity) -> Callable[[int], ChosenMoves[MessageT]]:
        """Return the function whose moves raise ``quantity``, at most by its argument."""
        growths: dict[Quantity, Callable[[int], ChosenMoves[MessageT]]] = {
            "term": self._raise_term,
            "index": lambda most: self._commit(min(most, COMMITTED_AT_ONCE)),
            "backlog": lambda most: burst(self._run, self._leader, [NEW_COMMAND] * most),
            "heartbeats": partial(self._repeat, self._leader, HeartbeatTimeout()),
            "restarts": partial(self._repeat, self._step.server, Restart()),
            "deliveries": lambda _: self._deliver_again(),
        }
        return growths[quantity]

    def _commit(self, count: int) -> ChosenMoves[MessageT]:
        """Propose ``count`` commands, and replicate them to all servers."""
        yield from burst(self._run, self._leader, [NEW_COMMAND] * count)
        for follower in self._followers:
            yield from replication(self._run, self._leader, follower)
        yield from holding_back(self._run)

    def _raise_term(self, most: int) -> ChosenMoves[MessageT]:
        """Enter the next term. If that has needed no message, go on with a burst of timeouts."""
        run = self._run
        before = len(run.moves)
        yield from self._enter_next_term()
        if all(move.sent_message is None for move in run.moves[before:]):
            yield from dropping(run)
            yield from burst(run, self._follower, [ElectionTimeout()] * (most - 1))

    def _enter_next_term(self) -> ChosenMoves[MessageT]:
        """Let a follower time out. With pre-votes, it needs answers before it raises its term."""
        run = self._run
        term = self._value("term")
        among = self._followers
        yield from campaign_moves(run, self._follower, among, self._chance)
        yield from background_work(run, [self._follower])
        answers = takewhile(lambda _: self._value("term") == term, stabilizing(run, among))
        yield from islice(answers, MOVES_PER_VOTER * len(among))

    def _repeat(self, node: NodeId, event: EnvironmentEvent, count: int) -> ChosenMoves[MessageT]:
        before = len(self._run.moves)
        yield from burst(self._run, node, [event] * count)
        self._repetitions += count * (len(self._run.moves) > before)

    def _deliver_again(self) -> ChosenMoves[MessageT]:
        """Repeat the last message of the aimed kind, if possible one to the aimed server."""
        kind = self._step.kind or AppendEntries.__name__
        alike = [sent for sent in self._run.delivered if kind_of(sent) == kind]
        if alike:
            last = max(reversed(alike), key=lambda sent: sent.link[1] == self._step.server)
            earlier = sum(sent.link[1] == last.link[1] for sent in alike)
            self._repetitions = max(self._repetitions, earlier) + 1
            yield delivery_of(last)
