"""Chooses the moves of a random run as a series of *leaderships*.

A leadership is an election, some commands, and their replication to some followers, which is often
broken off. A few of them in a row give conflicting logs, leaders that return, and many messages
that were held back. After a step, its server may be *disturbed*: it restarts, gets an event out of
turn, or gets an old message. The `Aim` makes some disturbances likelier.

Single random moves, as `model_check.simulator.choosers.environment` chooses them, would need
hundreds of steps for that. By then a run has long passed a size such as term 50.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import islice
from random import Random
from typing import Generic, NamedTuple

from model_check.simulator.aimed.aim import Aim
from model_check.simulator.aimed.exchanges import (
    burst,
    election,
    holding_back,
    kind_of,
    leads,
    old_messages,
    replication,
)
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.run import NEW_COMMAND, Run, SentMessage, delivery_of
from model_check.simulator.servers import MessageT
from model_check.simulator.stabilize import background_work, stabilizing
from raft_ref import ClientRequest, Compact, ElectionTimeout, HeartbeatTimeout, NodeId, Restart
from raft_ref.event_kinds import EnvironmentEvent

FEW_COMMANDS = 0, 1, 1, 1, 2, 3
"""The numbers of commands in a row, outside a batch."""
BATCH_OFFSETS = -2, -1, -1, 0, 0, 0, 1, 1, 2, 3
"""The differences between a number of commands in a row and the aimed size of a batch."""
MOST_BATCHES = 2
"""The number of batches in one run. Each takes longer than a whole leadership."""
REPLICATION_MOVES = 1, 1, 2, 2, 3, 4, 5, 6, None, None, None, None, None
"""The numbers of moves after which replication is broken off; None if it is completed."""
AIMED_SHARE = 0.6
"""The share of the disturbances that follow the aim."""
MOST_ANSWERS = 4
"""The longest exchange that an old message starts."""
_EVENTS: dict[type, EnvironmentEvent] = {
    ClientRequest: NEW_COMMAND,
    ElectionTimeout: ElectionTimeout(),
    HeartbeatTimeout: HeartbeatTimeout(),
    Restart: Restart(),
}


class _Rates(NamedTuple):
    """The probabilities of one run. Each run draws its own, and leaves some faults out."""

    restart: float
    event: float
    old_message: float
    compaction: float
    """These four apply after each step."""
    rival: float
    """That a second server campaigns in the same term."""
    same_leader: float
    """That the last candidate goes on, or campaigns again."""
    aimed_command: float

    @classmethod
    def drawn(cls, chance: Random) -> _Rates:
        return cls(
            restart=chance.choice((0, 0, 0.02, 0.08)),
            event=chance.choice((0, 0.02, 0.08)),
            old_message=chance.choice((0, 0.1, 0.2, 0.4)),
            compaction=chance.choice((0, 0.05, 0.2)),
            rival=chance.choice((0, 0.2, 0.6)),
            same_leader=chance.choice((0.15, 0.4, 0.7)),
            aimed_command=chance.choice((0.2, 0.5, 1)),
        )


class RandomLeaderships(Generic[MessageT]):
    """Chooses the further moves of ``run``. With a ``batch``, some leaders get about that many
    commands in a row."""

    def __init__(self, run: Run[MessageT], aim: Aim, chance: Random, batch: int = 0) -> None:
        self._run: Run[MessageT] = run
        self._aim = aim
        self._chance = chance
        self._batch = batch
        self._batches = 0
        self._rates = _Rates.drawn(chance)
        self._candidate = max(run.nodes, key=lambda node: run.states[node - 1].current_term)
        """The server that has campaigned last."""

    def moves(self, count: int) -> ChosenMoves[MessageT]:
        """Yield the moves of ``count`` leaderships. Take each before asking for the next."""
        run = self._run
        chance = self._chance
        for number in range(count):
            # A prefix has brought its leader to the size, so that leader mostly goes on.
            stays = chance.random() < (self._rates.same_leader / 2 if number else 0.7)
            if not (stays and leads(run, self._candidate)):
                yield from self._elect()
            for _ in range(chance.choice((1, 1, 2, 2, 3))):
                yield from self._work(self._candidate)
            yield from holding_back(run)
        # Only a restart shows what a server has failed to store.
        for node in run.nodes:
            yield from run.moves_for(node, Restart())

    # --- elections -----------------------------------------------------------------------------

    def _elect(self) -> ChosenMoves[MessageT]:
        """Let a server campaign among some voters, and perhaps a rival among others."""
        run = self._run
        chance = self._chance
        candidate = self._candidate = self._next_candidate()
        others = [node for node in run.nodes if node != candidate]
        if leads(run, candidate):
            yield from run.moves_for(candidate, Restart())
        rival = chance.choice(others) if others and chance.random() < self._rates.rival else None
        if rival:
            yield from run.moves_for(rival, ElectionTimeout())
            yield from holding_back(run)
            others.remove(rival)
        needed = len(run.nodes) // 2
        count = chance.choice((needed, needed, needed, len(others), len(others), needed - 1 or 1))
        voters = chance.sample(others, max(0, min(count, len(others))))
        highest_term = max(run.states[node - 1].current_term for node in (candidate, *voters))
        is_behind = run.states[candidate - 1].current_term < highest_term
        # The refusals of the first attempt tell a candidate that is behind of the current term.
        for _ in range(1 + is_behind):
            if not leads(run, candidate):
                yield from self._disturbed(election(run, candidate, voters, chance))

    def _next_candidate(self) -> NodeId:
        """Return the last candidate, or the server with the best log among a random few."""
        run = self._run
        chance = self._chance
        if chance.random() < self._rates.same_leader:
            return self._candidate
        others = [node for node in run.nodes if node != self._candidate] or [self._candidate]

        def last_entry(node: NodeId) -> tuple[int, int]:
            log = run.states[node - 1].log
            return log.last_term, log.last_index

        return max(chance.sample(others, chance.randint(1, len(others))), key=last_entry)

    # --- commands and replication --------------------------------------------------------------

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
        yield from self._disturbance(leader)
        others = [node for node in run.nodes if node != leader]
        needed = len(run.nodes) // 2
        count = chance.choice((0, min(1, needed), needed, needed, len(others), len(others)))
        for follower in chance.sample(others, count):
            moves = islice(replication(run, leader, follower), chance.choice(REPLICATION_MOVES))
            yield from self._disturbed(moves)

    def _commands(self) -> list[EnvironmentEvent]:
        chance = self._chance
        count = chance.choice(FEW_COMMANDS)
        # A run that gets its first batch late has wasted its steps until then.
        share = 0.2 if self._batches else 0.6
        if self._batch and self._batches < MOST_BATCHES and chance.random() < share:
            self._batches += 1
            return [NEW_COMMAND] * (self._batch + chance.choice(BATCH_OFFSETS))
        return [self._command() for _ in range(count)]

    def _command(self) -> EnvironmentEvent:
        commands = self._aim.commands
        is_aimed = commands and self._chance.random() < self._rates.aimed_command
        return ClientRequest(self._chance.choice(commands)) if is_aimed else NEW_COMMAND

    # --- disturbances --------------------------------------------------------------------------

    def _disturbed(self, moves: ChosenMoves[MessageT]) -> ChosenMoves[MessageT]:
        """Yield ``moves``, each perhaps followed by a disturbance. Those of a long exchange get
        rarer, so that it can end."""
        for number, move in enumerate(moves):
            yield move
            if self._chance.random() * number < 2 * len(self._run.nodes):
                yield from self._disturbance(move.node)

    def _disturbance(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Perhaps disturb ``node``, which has just taken a step."""
        run = self._run
        chance = self._chance
        rates = self._rates
        steps = self._aim.steps
        aimed = chance.choice(steps) if steps and chance.random() < AIMED_SHARE else None
        if chance.random() < rates.compaction and Compact in run.servers.events:
            index = run.states[node - 1].commit_index - chance.choice((0, 0, 1, self._batch))
            yield from run.moves_for(node, Compact(max(index, 1)))
        if chance.random() < rates.restart:
            yield from run.moves_for(node, Restart())
        if aimed and aimed.event in _EVENTS and chance.random() < rates.old_message / 2:
            yield from self._event(node, _EVENTS[aimed.event])
        elif chance.random() < rates.event:
            yield from self._event(chance.choice(run.nodes), chance.choice([*_EVENTS.values()]))
        while chance.random() < rates.old_message:
            yield from self._old_message(node, aimed.kind if aimed else None)

    def _event(self, node: NodeId, event: EnvironmentEvent) -> ChosenMoves[MessageT]:
        yield from self._run.moves_for(node, self._command() if event is NEW_COMMAND else event)
        yield from background_work(self._run, [node])

    def _old_message(self, node: NodeId, kind: str | None) -> ChosenMoves[MessageT]:
        """Deliver an old message, if possible to ``node`` and of this ``kind``, and perhaps the
        answers to it. All links and kinds are equally likely, however many messages they have."""
        run = self._run
        chance = self._chance
        groups = defaultdict[tuple[NodeId, NodeId, str], list[SentMessage[MessageT]]](list)
        for sent in old_messages(run):
            groups[*sent.link, kind_of(sent)].append(sent)
        to_node = [key for key in groups if key[1] == node] if chance.random() < 0.8 else []
        keys = to_node or [*groups]
        if not keys:
            return
        group = groups[chance.choice([key for key in keys if key[2] == kind] or keys)]
        group.sort(key=lambda sent: sent.origin)
        old = chance.choice(group[-chance.choice((1, 3, len(group))) :])
        since = len(run.moves)
        yield delivery_of(old)
        answers = stabilizing(run, old.link, lambda sent: sent.origin >= since)
        yield from islice(answers, chance.randint(0, MOST_ANSWERS))
