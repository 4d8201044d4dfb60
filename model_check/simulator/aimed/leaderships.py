"""Chooses the moves of a random run as a series of *leaderships*.

A leadership is an election, some commands, and their replication to some followers, which is often
broken off. A few of them in a row give conflicting logs, leaders that return, and many messages
that were held back.

Single random moves, as `model_check.simulator.choosers.environment` chooses them, would need
hundreds of steps for that. By then a run has long passed a size such as term 50.
"""

from functools import partial
from itertools import islice
from random import Random

from model_check.simulator.aimed.disturbances import Disturbances
from model_check.simulator.aimed.exchanges import (
    burst,
    election,
    holding_back,
    last_entry,
    leads,
    newest_server,
    replication,
    stepping_down,
)
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage
from raft_ref import ElectionTimeout, HeartbeatTimeout, NodeId
from raft_ref.event_kinds import EnvironmentEvent

LEADERSHIPS = 1, 2, 2, 3, 3, 4
"""The numbers of leaderships in a run."""
FEW_COMMANDS = 0, 1, 1, 1, 2, 3
"""The numbers of commands in a row, outside a batch."""
BATCH_SHARES = 0.6, 0.2
"""The probabilities that commands come as the first batch of a run, and as the second. There is no
third, since each takes longer than a whole leadership."""
REPLICATION_MOVES = 1, 1, 2, 2, 3, 4, 5, 6, None, None, None, None, None
"""The numbers of moves after which replication is broken off; None if it is completed."""
FIRST_LEADER_STAYS = 0.7
"""The probability that a leader goes on at first. It may be the server that has reached a size."""


class RandomLeaderships[MessageT: RoutedMessage]:
    """Chooses the further moves of ``run``."""

    def __init__(
        self, run: Run[MessageT], disturbances: Disturbances[MessageT], chance: Random
    ) -> None:
        self._run: Run[MessageT] = run
        self._disturbances: Disturbances[MessageT] = disturbances
        self._chance = chance
        self._batch_shares = [*BATCH_SHARES] if disturbances.batch else []
        self._rival_rate = chance.choice((0, 0.2, 0.6))
        self._same_candidate_rate = chance.choice((0.15, 0.4, 0.7))
        self._candidate = newest_server(run)
        """The server that has campaigned last."""

    def moves(self) -> ChosenMoves[MessageT]:
        """Yield the moves of a few leaderships. Take each before asking for the next."""
        run = self._run
        chance = self._chance
        for number in range(chance.choice(LEADERSHIPS)):
            stays = not number and chance.random() < FIRST_LEADER_STAYS
            if not (stays and leads(run, self._candidate)):
                yield from self._elect()
            for _ in range(chance.choice((1, 1, 2, 2, 3))):
                yield from self._work(self._candidate)
            yield from holding_back(run)
        yield from self._disturbances.flood(chance.choice(run.nodes))

    def _elect(self) -> ChosenMoves[MessageT]:
        """Let a server campaign among some voters. The requests of a rival may arrive later."""
        run = self._run
        chance = self._chance
        candidate = self._candidate = self._next_candidate()
        others = [node for node in run.nodes if node != candidate]
        yield from stepping_down(run, candidate, chance)
        if others and chance.random() < self._rival_rate:
            rival = others.pop(chance.randrange(len(others)))
            yield from run.moves_for(rival, ElectionTimeout())
            yield from holding_back(run)
        needed = len(run.nodes) // 2
        count = chance.choice((needed, needed, needed, len(others), len(others), needed - 1 or 1))
        voters = chance.sample(others, max(0, min(count, len(others))))
        highest_term = max(run.states[node - 1].current_term for node in (candidate, *voters))
        is_behind = run.states[candidate - 1].current_term < highest_term
        # The refusals of the first attempt tell a candidate that is behind of the current term.
        for _ in range(1 + is_behind):
            if not leads(run, candidate):
                yield from self._disturbances.among(election(run, candidate, voters, chance))

    def _next_candidate(self) -> NodeId:
        """Return the last candidate, or the server with the best log among a random few."""
        run = self._run
        chance = self._chance
        if chance.random() < self._same_candidate_rate and run.moves:
            return self._candidate
        others = [node for node in run.nodes if node != self._candidate or not run.moves]
        rivals = chance.sample(others, chance.randint(0, len(others)) or len(others))
        return max(rivals, key=partial(last_entry, run), default=self._candidate)

    def _work(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """Give ``leader`` some commands, and let it replicate to some followers."""
        run = self._run
        chance = self._chance
        if not leads(run, leader):
            return
        commands = self._commands()
        if commands and chance.random() < 0.7:
            yield from holding_back(run)
        yield from burst(run, leader, commands or [HeartbeatTimeout()] * (not run.pending))
        yield from self._disturbances.at(leader)
        others = [node for node in run.nodes if node != leader]
        needed = len(run.nodes) // 2
        count = chance.choice((0, min(1, needed), needed, needed, len(others), len(others)))
        for follower in chance.sample(others, count):
            moves = islice(replication(run, leader, follower), chance.choice(REPLICATION_MOVES))
            yield from self._disturbances.among(moves)

    def _commands(self) -> list[EnvironmentEvent]:
        if self._batch_shares and self._chance.random() < self._batch_shares[0]:
            del self._batch_shares[0]
            return self._disturbances.batch_of_commands()
        return self._disturbances.commands(self._chance.choice(FEW_COMMANDS))
