"""Draws the commands of a run, and the *disturbances* between its planned steps.

After a step, its server may compact its log, restart, get an event out of turn, or get an old
message, and any server may get a custom event of its adapter. The events and messages of the `Aim`
are the likeliest. Each run draws its own rates, and leaves some faults out (swarm testing), since a
frequent fault prevents what other bugs need.
"""

from collections import defaultdict
from collections.abc import Sequence
from itertools import islice
from random import Random
from typing import NamedTuple

from model_check.simulator.aimed.aim import Aim
from model_check.simulator.aimed.exchanges import kind_of
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.custom import CustomEventMixer
from model_check.simulator.run import NEW_COMMAND, Run, SentMessage, delivery_of
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import background_work, stabilizing
from raft_ref import ClientRequest, Compact, ElectionTimeout, HeartbeatTimeout, NodeId, Restart
from raft_ref.event_kinds import EnvironmentEvent

BATCH_OFFSETS = -2, -1, -1, 0, 0, 0, 1, 1, 2, 3
"""The differences between a number of commands in a row and the aimed size of a batch."""
AIMED_SHARE = 0.6
"""The share of the disturbances that follow the aim."""
MOST_ANSWERS = 4
"""The longest exchange that an old message starts."""
MOST_FLOODED = 8
"""The number of old messages that arrive in a `Disturbances.flood`."""
CUSTOM_EVENT_SCALE = 2
"""The factor on the usual rates of custom events, since a trial is short."""
_EVENTS: dict[type, EnvironmentEvent] = {
    ClientRequest: NEW_COMMAND,
    ElectionTimeout: ElectionTimeout(),
    HeartbeatTimeout: HeartbeatTimeout(),
    Restart: Restart(),
}


class _MessageClass(NamedTuple):
    """The messages of one link, kind and term."""

    receiver: NodeId
    sender: NodeId
    kind: str
    term: int


type _Classes[MessageT: RoutedMessage] = dict[_MessageClass, list[SentMessage[MessageT]]]


class Disturbances[MessageT: RoutedMessage]:
    """The commands and faults of ``run``. ``scale`` is the factor on the rates of faults, and
    ``batch`` the aimed number of commands in a row, if any."""

    def __init__(
        self, run: Run[MessageT], aim: Aim, chance: Random, *, batch: int, scale: float
    ) -> None:
        self.batch = batch
        self._run: Run[MessageT] = run
        self._aim = aim
        self._chance = chance
        self._restart_rate = scale * chance.choice((0, 0, 0, 0.02, 0.08, 0.3))
        self._event_rate = scale * chance.choice((0, 0.02, 0.08))
        self._aimed_event_rate = scale * chance.choice((0, 0.05, 0.2))
        self._old_message_rate = scale * chance.choice((0, 0.1, 0.2, 0.4))
        self._compaction_rate = scale * chance.choice((0, 0.05, 0.2))
        self._aimed_command_rate = chance.choice((0.2, 0.5, 1))
        self._custom_events = CustomEventMixer(run, chance, scale=CUSTOM_EVENT_SCALE * scale)

    def commands(self, count: int) -> list[EnvironmentEvent]:
        """Return this many commands, some of them those of the aim."""
        return [self._command() for _ in range(count)]

    def batch_of_commands(self) -> list[EnvironmentEvent]:
        """Return about `batch` commands."""
        return [NEW_COMMAND] * (self.batch + self._chance.choice(BATCH_OFFSETS))

    def _command(self) -> EnvironmentEvent:
        commands = self._aim.commands
        is_aimed = commands and self._chance.random() < self._aimed_command_rate
        return ClientRequest(self._chance.choice(commands)) if is_aimed else NEW_COMMAND

    def among(self, moves: ChosenMoves[MessageT]) -> ChosenMoves[MessageT]:
        """Yield ``moves``, each perhaps followed by a disturbance. Those of a long exchange get
        rarer, so that it can end."""
        for number, move in enumerate(moves):
            yield move
            if self._chance.random() * number < 2 * len(self._run.nodes):
                yield from self.at(move.node)

    def at(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Perhaps disturb ``node``, which has just taken a step."""
        run = self._run
        chance = self._chance
        steps = self._aim.steps
        aimed = chance.choice(steps) if steps and chance.random() < AIMED_SHARE else None
        if chance.random() < self._compaction_rate:
            yield from self.compaction(node)
        if chance.random() < self._restart_rate:
            yield from run.moves_for(node, Restart())
        if aimed and aimed.event in _EVENTS and chance.random() < self._aimed_event_rate:
            yield from self._event(node, _EVENTS[aimed.event])
        if chance.random() < self._event_rate:
            yield from self._event(chance.choice(run.nodes), chance.choice([*_EVENTS.values()]))
        yield from self._custom_events.between()
        while chance.random() < self._old_message_rate and (classes := self._old_messages()):
            keys = [key for key in classes if key.receiver == node] or [*classes]
            keys = [key for key in keys if aimed and key.kind == aimed.kind] or keys
            yield from self._arrival(classes[chance.choice(keys)])

    def compaction(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Let ``node`` compact its committed entries, or all but one or a batch, if it can."""
        kept = self._chance.choice((0, 0, 1, self.batch + 1))
        index = self._run.states[node - 1].commit_index - kept
        return self._run.moves_for(node, Compact(max(index, 1)))

    def flood(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Deliver old messages of several classes to ``node``, first those of an aimed kind."""
        classes = self._old_messages()
        keys = [key for key in classes if key.receiver == node]
        self._chance.shuffle(keys)
        aimed_kinds = {step.kind for step in self._aim.steps}
        keys.sort(key=lambda key: key.kind not in aimed_kinds)
        for key in keys[:MOST_FLOODED]:
            yield from self._arrival(classes[key])

    def _event(self, node: NodeId, event: EnvironmentEvent) -> ChosenMoves[MessageT]:
        yield from self._run.moves_for(node, self._command() if event is NEW_COMMAND else event)
        yield from background_work(self._run, [node])

    def _old_messages(self) -> _Classes[MessageT]:
        """Return the messages that may arrive late or again. Drawing a class first keeps a long
        exchange from crowding out all others."""
        classes = defaultdict[_MessageClass, list[SentMessage[MessageT]]](list)
        for sent in (*self._run.delivered, *self._run.delayed):
            sender, receiver = sent.link
            term = getattr(getattr(sent.arrival, "message", None), "term", 0)
            classes[_MessageClass(receiver, sender, kind_of(sent), term)].append(sent)
        return classes

    def _arrival(self, alike: Sequence[SentMessage[MessageT]]) -> ChosenMoves[MessageT]:
        """Deliver one of these messages, mostly a late one, and perhaps the answers to it."""
        run = self._run
        chance = self._chance
        in_order = sorted(alike, key=lambda sent: sent.origin)
        old = chance.choice(in_order[-chance.choice((1, 3, len(alike))) :])
        since = len(run.moves)
        yield delivery_of(old)
        answers = stabilizing(run, old.link, lambda sent: sent.origin >= since)
        yield from islice(answers, chance.randint(0, MOST_ANSWERS))
