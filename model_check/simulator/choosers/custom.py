"""Mixes an adapter's custom events into the moves that another chooser makes for a random run.

A *custom event* is a call or a fault that only one library has, such as a failing write. A server's
state may list it as *due* (the library waits for this call) or *offered* (it matters now).

As in swarm testing, each run enables a random subset of the events, and some runs none. The total
rate does not grow with the number of events, so they do not crowd out standard events. A custom
event comes

- in place of a standard event of which it is a variant (``like``), since the chooser has put that
  event where it matters;
- directly before another step of its server, if it *arms* a fault, as "fail the next write" does;
- between the chooser's moves, at any server. Of several draws, the rarest step is taken.
"""

from collections.abc import Callable, Iterable, Iterator
from random import Random

from model_check.raft.custom_events import CustomEvent, EventDeclaration
from model_check.simulator.choosers.requests import random_event
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage
from raft_ref import Leader, NodeId, role_name
from raft_ref.event_kinds import EVENT_KINDS, kind_of

PLAIN_SHARE = 0.3
"""The share of the runs that get no custom events, apart from those that are due."""
SUBSET_SIZES = 1, 2, 3, 5, 8
"""The numbers of events that a run may enable, besides those that a state offers."""
RATES = 0.03, 0.06, 0.12
"""The probabilities of a custom event between two groups of moves. A run draws one."""
ARMING = 2
REPLACING = 4
"""The factors on that rate for arming a fault before a step, and for replacing a standard event."""
MOST_EVENTS = 16
"""The maximum number of custom events in one run. Custom events all over a long burst would keep it
from being shortened."""
DRAWS = 4
"""The number of candidate events that are drawn; the event whose step is rarest is taken."""

type _Choice = tuple[EventDeclaration, int | None]
"""A kind of event and its argument."""


class CustomEventMixer[MessageT: RoutedMessage]:
    """Adds custom events to ``run``. If the adapter declares none, nothing is drawn from
    ``chance``.

    ``frequency`` says how often a search has seen the step of a move. ``scale`` multiplies the
    rates, for a run that is much longer or shorter than a hundred moves.
    """

    def __init__(
        self,
        run: Run[MessageT],
        chance: Random,
        frequency: Callable[[RunMove[MessageT]], float] = lambda _: 1,
        scale: float = 1,
    ) -> None:
        self._run: Run[MessageT] = run
        self._frequency: Callable[[RunMove[MessageT]], float] = frequency
        self._chance = chance
        self._left = 0
        self._rate = 0.0
        """`_left` is the number of custom events that the run may still get."""
        self._enabled: list[EventDeclaration] = []
        """The kinds of events that this run may draw in any state."""
        self._enabled_offers: set[str] = set()
        """The names of the events that this run may draw where a state offers them."""
        kinds = run.servers.custom_events.values()
        if kinds and chance.random() >= PLAIN_SHARE:
            self._left = MOST_EVENTS
            self._rate = scale * chance.choice(RATES)
            self._enabled_offers = {
                kind.name for kind in kinds if chance.random() < kind.weight / 2
            }
            # A `listed_only` event is possible only while a server's state offers it.
            if free := [kind for kind in kinds if not kind.listed_only]:
                weights = [kind.weight for kind in free]
                self._enabled = chance.choices(free, weights, k=chance.choice(SUBSET_SIZES))

    def mixed(
        self, choose: Callable[[], Iterable[RunMove[MessageT]]]
    ) -> Iterable[RunMove[MessageT]]:
        """Return the moves of ``choose`` with custom events. Take each before asking for the
        next."""
        return self._mixed(choose) if self._left > 0 else choose()

    def _mixed(
        self, choose: Callable[[], Iterable[RunMove[MessageT]]]
    ) -> Iterator[RunMove[MessageT]]:
        yield from self.between()
        for move in choose():
            node = move.node
            event = move.event
            if move.is_loss or self._left <= 0:
                yield move
            elif self._happens(ARMING) and (fault := self._choice(node, _only_arms)):
                self._left -= 1
                yield RunMove(node, fault[0].event(fault[1]))
                # Arming may have changed the server's state, so check that the event can still
                # occur.
                yield from self._run.moves_for(node, event) if event else [move]
            else:
                yield self._replaced(move)

    def between(self) -> Iterable[RunMove[MessageT]]:
        """Return the moves of a custom event that is tied to no other move; mostly none."""
        if self._left <= 0 or not self._happens(1):
            return ()
        drawn = filter(None, (self._random_move() for _ in range(DRAWS)))
        move = min(drawn, key=self._frequency, default=None)
        if move is None or move.event is None:
            return ()
        self._left -= 1
        return self._run.moves_for(move.node, move.event)

    def _replaced(self, move: RunMove[MessageT]) -> RunMove[MessageT]:
        """Return ``move``, or sometimes a custom event that is like its event."""
        event = move.event
        if event is None or isinstance(event, CustomEvent) or not self._happens(REPLACING):
            return move
        name = kind_of(event).name
        if (choice := self._choice(move.node, lambda kind: kind.like == name)) is None:
            return move
        self._left -= 1
        return RunMove(move.node, choice[0].event(choice[1], event))

    def _random_move(self) -> RunMove[MessageT] | None:
        """Return an enabled event at a random server. A leader is three times as likely."""
        run = self._run
        chance = self._chance
        weights = [3 if isinstance(state.role, Leader) else 1 for state in run.states]
        (node,) = chance.choices(run.nodes, weights)
        if (choice := self._choice(node, lambda kind: not _only_arms(kind))) is None:
            return None
        (kind, argument) = choice
        like = None
        if kind.like is not None:
            state = run.states[node - 1]
            features = run.servers.checks.checker.features
            like = random_event(EVENT_KINDS[kind.like].type, state, run.nodes, features, chance)
        return RunMove(node, kind.event(argument, like))

    def _choice(self, node: NodeId, fits: Callable[[EventDeclaration], bool]) -> _Choice | None:
        """Draw an enabled event that ``fits``, and that the state of ``node`` allows. Offered
        events get half of the draws."""
        run = self._run
        chance = self._chance
        state = run.states[node - 1]
        role = role_name(state.role)

        def is_allowed(kind: EventDeclaration) -> bool:
            return fits(kind) and (not kind.roles or role in kind.roles)

        kinds = [*filter(is_allowed, self._enabled)]
        offered = [
            (kind, argument)
            for kind, argument in run.servers.offered(state)
            if kind.name in self._enabled_offers and is_allowed(kind)
        ]
        if offered and (not kinds or chance.random() < 0.5):
            return chance.choices(offered, [kind.weight for kind, _ in offered])[0]
        if not kinds:
            return None
        kind = chance.choice(kinds)
        arguments = run.nodes if kind.argument == "server" else range(kind.max + 1)
        return kind, chance.choice(arguments) if kind.argument else None

    def _happens(self, factor: float) -> bool:
        return self._chance.random() < factor * self._rate


def _only_arms(kind: EventDeclaration) -> bool:
    """Whether the event only prepares a fault for a later step, as "fail the next write" does."""
    return kind.arms and kind.like is None
