"""Plays the network, clients, timers and faults of a simulated Raft cluster, at random.

By default, `Environment` delivers messages, and elects a leader whenever there is none, so that the
run makes progress. The `Rates` say how often it does something else. Two heuristics make bugs
likelier:

- Faults are aimed at critical *moments*. For example, a server restarts right after it has granted
  a vote, which shows whether the vote was durable.
- Rare steps are preferred. Of several drawn moves, the move whose situation the search has seen
  least is chosen.

The caller alternates between two methods. `Environment.moves` proposes the next moves, and
`Environment.notice` sees each step that was taken. `notice` takes no move itself: it stores a plan
in `_resent`, `_counting`, `_watched` or `_aimed`, and later calls of `moves` carry these out first,
in that order.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import accumulate
from random import Random
from typing import Self

from model_check.simulator.choosers.candidates import election_moves
from model_check.simulator.choosers.network import NetworkChooser, delay
from model_check.simulator.choosers.quorums import NEAR_QUORUM_SHARE, may_miscount, near_quorum
from model_check.simulator.choosers.rates import AimedMoment, EnvironmentActivity, Rates, Reaction
from model_check.simulator.choosers.requests import KINDS, random_event
from model_check.simulator.polling import only_repeats, overdue_timeout, poll_in
from model_check.simulator.rarity import rarest
from model_check.simulator.run import Run, RunMove, SentMessage, delivery_of
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.situation_observer import SituationObserver
from raft_ref import (
    ApplyTurn,
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    NodeId,
    ReadRequest,
    Receive,
    RequestTimeout,
    Restart,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from raft_ref.messages import ReadIndex
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy

CHOICES = 10
"""The number of moves that are drawn when the rarest is to be taken."""
LONGEST_TAIL = 6
"""A server with this many uncommitted entries rarely gets a command, since more only cost time."""
RARE = 2
"""A situation that was seen fewer times is rare, and its step comes before the ordinary choices."""
RESEND_CHANCE = 0.3
"""The probability that old messages are resent after a read begins."""
MOST_RESENT = 6
"""The maximum number of old messages that are resent then."""
RETRY_CHANCE = 0.6
"""The probability that a lost request times out next, once the cluster is quiet."""
POLL_CHANCE = 0.3
"""The probability that servers without a leader go on fetching from each other."""
DUE_RATES = 0.02, 0.1, 0.5
"""The probabilities that a *due* event, a call for which the library waits, comes next. A run draws
one of them. With the lowest, the call stays open through elections."""

_LEADER_EVENTS = "heartbeat", "read", "compact", "change", "transfer"
"""The kinds of events among which a rare step of a leader is sought."""

ELECTION_CHANCE = 0.7
"""The probability that an election comes next, if the cluster is quiet and has no leader."""

MUTED_SHARE = 0.7
"""The share of a server's messages in flight that the reaction ``mute`` delays."""


class Environment[MessageT: RoutedMessage](NetworkChooser[MessageT]):
    """Chooses the moves of ``run``. The caller takes them, and reports each step to `notice`.

    ``frequency`` returns how often the search has seen the situation that a move would cause.
    """

    def __init__(
        self,
        run: Run[MessageT],
        rates: Rates,
        chance: Random,
        frequency: Callable[[Run[MessageT], RunMove[MessageT]], float],
    ) -> None:
        super().__init__(run, chance)
        self._state_classes = run.observer(SituationObserver).state_classes
        self._frequency: Callable[[Run[MessageT], RunMove[MessageT]], float] = frequency
        self._features = run.servers.checks.checker.features
        events = run.servers.events
        self._kinds = {
            name: [kind for kind in kinds if kind in events] for name, kinds in KINDS.items()
        }
        """For each activity, such as "request", the classes of its events that the servers support.
        """
        self._aimed: tuple[NodeId, Reaction] | None = None
        """The planned reaction to a critical moment, and the server at which it is aimed."""
        self._watched: NodeId | None = None
        """The server at which to look for a rare step next."""
        self._counting: NodeId | None = None
        """The leader whose quorum check is tested next."""
        self._resent: tuple[SentMessage[MessageT], ...] = ()
        """Delivered messages that arrive again next."""
        self._paused: RunMove[MessageT] | None = None
        """The move of a paused disk or apply thread, which is not chosen. Subclasses set it."""
        self._failed_elections = 0
        self.set_rates(rates)

    @property
    def is_in_episode(self) -> bool:
        """Whether a scenario of several moves is unfinished, so that the run should not end yet."""
        return False

    def set_rates(self, rates: Rates) -> None:
        """Go on with other rates."""
        self._rates = rates
        self._due_rate = self._chance.choice(DUE_RATES) if self.run.servers.custom_events else 0
        # An activity without events, such as a partition, is not in `_kinds`, and always possible.
        self._activities = [name for name in rates.weights if self._kinds.get(name, True)]
        self._weights = [*accumulate(rates.weights[name] for name in self._activities)]

    def with_run(self, run: Run[MessageT]) -> Self:
        """A copy of this environment, with its partitions and rates, for a copy of the run."""
        other = shallow_copy(self)
        other.run = run
        other._state_classes = run.observer(SituationObserver).state_classes
        return other

    def moves(self) -> Iterator[RunMove[MessageT]]:
        """The next few moves; perhaps none. Take each before asking for the next.

        The first of these that applies and wins its draw is chosen: a planned reaction, a due
        event, a write, an apply, a delivery, a needed election, a retry, or a random activity.
        """
        run = self.run
        rates = self._rates
        draw = self._chance.random
        planned = self._planned_moves() or self._due_moves()
        if planned is not None:
            return planned
        writing = [
            node for node, state in enumerate(self._state_classes, 1) if "write" in state.pending
        ]
        if self._paused:
            writing = [node for node in writing if RunMove(node, WriteCompleted()) != self._paused]
        if writing and draw() < rates.writing:
            return run.moves_for(self._chance.choice(writing), WriteCompleted())
        # An apply thread is slower than a disk, so that it lags through elections.
        if ApplyTurn in run.servers.events and draw() < rates.writing**2:
            lagging = [
                node for node, state in enumerate(run.states, 1) if run.servers.backlog(state)
            ]
            if lagging := [node for node in lagging if RunMove(node, ApplyTurn()) != self._paused]:
                return run.moves_for(self._chance.choice(lagging), ApplyTurn())
        deliverable = self._worth_delivering()
        if deliverable and draw() < rates.delivery:
            is_oldest = draw() >= rates.reordering
            sent = deliverable[0] if is_oldest else self._chance.choice(deliverable)
            return delay(self.run, [sent]) if draw() < rates.delay else iter([delivery_of(sent)])
        if not deliverable and writing and draw() < rates.delivery:
            return run.moves_for(self._chance.choice(writing), WriteCompleted())
        if not deliverable and self._leader() is None and draw() < ELECTION_CHANCE:
            return self._elect()
        timeout = None if deliverable else overdue_timeout(run, run.nodes, self._cut)
        if timeout and draw() < RETRY_CHANCE:
            return iter([timeout])
        return self._activity_moves(
            self._chance.choices(self._activities, cum_weights=self._weights)[0]
        )

    def _planned_moves(self) -> Iterator[RunMove[MessageT]] | None:
        """The moves that `notice` has prepared, if any."""
        if self._resent:
            resent, self._resent = self._resent, ()
            return map(delivery_of, resent)
        if self._counting is not None:
            leader, self._counting = self._counting, None
            return near_quorum(self.run, leader, self._chance)
        if self._watched is not None:
            node, self._watched = self._watched, None
            if rare := self._rare_move(node):
                return self._followed_up(rare)
        if self._aimed is not None:
            aimed, self._aimed = self._aimed, None
            return self._react(*aimed)
        return None

    def _due_moves(self) -> Iterator[RunMove[MessageT]] | None:
        """Perhaps the moves of a due custom event; more likely if its step is rare, such as a fetch
        that returns to a deposed leader."""
        if not self._due_rate:
            return None
        run = self.run
        chance = self._chance
        due = [
            (node, event) for node in run.nodes for event in run.servers.due(run.states[node - 1])
        ]
        if not due:
            return None
        node, event = chance.choice(due)
        is_rare = self._frequency(run, RunMove(node, event)) < RARE
        rate = max(DUE_RATES) if is_rare else self._due_rate
        return run.moves_for(node, event) if chance.random() < rate else None

    def notice(self, step: MonitoredStep, count: float) -> None:
        """Perhaps plan a fault or a rare step at the server that has just taken ``step``.

        ``count`` is the number of earlier steps in the same situation.
        """
        if step.after is step.before:
            return
        if isinstance(step.event, ReadRequest) and isinstance(step.after.role, Leader):
            self._plan_resending(step.node)
        moments = [*self._moments(step)]
        # A commit is the moment to test whether the leader counts its quorum correctly.
        is_testable = "committed" in moments and may_miscount(self.run, step.node)
        if is_testable and self._chance.random() < NEAR_QUORUM_SHARE:
            self._counting = step.node
        if (moments or count < RARE) and self._chance.random() < self._rates.curiosity:
            self._watched = step.node
        for moment in moments:
            if moment == "elected":
                self._failed_elections = 0
            probability, reactions = self._rates.aims.get(moment, (0, []))
            if probability and self._chance.random() < probability:
                self._aimed = step.node, self._chance.choice(reactions)
            elif (
                isinstance(step.event, ClientRequest) and self._chance.random() < self._rates.burst
            ):
                self._aimed = step.node, "request"

    def _moments(self, step: MonitoredStep) -> Iterator[AimedMoment]:
        """The critical things that the server has done in ``step``."""
        before, after = step.before, step.after
        leads = isinstance(after.role, Leader)
        pending = self._state_classes[step.node - 1].pending
        old, new = before.persistent, after.persistent
        if new.voted_for not in (None, step.node, old.voted_for):
            yield "granted"
        if leads and not isinstance(before.role, Leader):
            yield "elected"
        elif new.log is not old.log and new.log.last_index > old.log.last_index:
            yield "appended" if leads else "acknowledged"
            if "change" in pending:
                yield "changed"
        if new.log.snapshot_index > old.log.snapshot_index:
            yield "compacted"
        if after.commit_index > before.commit_index:
            yield "committed"
        due = self.run.servers.due
        # The server was "asked" if it has a new due event, a read or a transfer to finish.
        owes_more = self._due_rate and len(due(after)) > len(due(before))
        if owes_more or type(step.event) in (ReadRequest, TransferRequest):
            yield "asked"
        if isinstance(step.event, Restart):
            yield "restarted"

    # --- events --------------------------------------------------------------------------------

    def _activity_moves(self, name: EnvironmentActivity) -> Iterator[RunMove[MessageT]]:
        """The moves of one activity. A partition begins and ends without a move."""
        match name:
            case "election":
                yield from self._elect()
            case "partition":
                self._partition(self._leaders())
            case "heal":
                self._heal()
            case "old_message":
                yield from self._moves_for_rarest(self._old_messages(CHOICES))
            case "rarest":
                names = [activity for activity in self._activities if activity in KINDS]
                events = map(
                    self._draw_event, self._chance.choices(names, k=CHOICES) if names else ()
                )
                yield from self._moves_for_rarest(
                    [*filter(None, events), *self._old_messages(CHOICES)]
                )
            case _:
                yield from self._moves_for_rarest(filter(None, [self._draw_event(name)]))

    def _draw_event(self, name: str, node: NodeId | None = None) -> RunMove[MessageT] | None:
        """A random event among ``KINDS[name]``; None if it is unsupported or pointless.

        Without ``node``, it goes where it is likely to matter: a command mostly to a leader.
        """
        run = self.run
        chance = self._chance
        if not self._kinds[name]:
            return None
        kind = chance.choice(self._kinds[name])
        if node is None:
            # An event meant for a leader is aimed at one 9 times in 10. Any other event, and a read
            # that followers can serve too, is aimed at one 1 time in 4.
            is_for_leader = name not in ("compact", "timeout", "restart") and kind not in (
                ContactLost,
                RequestTimeout,
            )
            is_shared = name == "read" and "follower_reads" in self._features
            is_at_leader = chance.random() < (0.9 if is_for_leader and not is_shared else 0.25)
            node = chance.choice((is_at_leader and self._leaders()) or run.nodes)
        state = run.states[node - 1]
        is_full = state.log.last_index - state.commit_index >= LONGEST_TAIL
        if name == "request" and is_full and chance.random() < 0.8:
            return None
        event = random_event(kind, state, run.nodes, self._features, chance)
        if kind is TransferRequest and event == TransferRequest(node):
            return None
        return RunMove(node, event)

    def _rare_move(self, node: NodeId) -> RunMove[MessageT] | None:
        """The rarest of the messages that ``node`` has just sent, of some events and old messages
        there, and of another server's timeout; None unless it is `RARE`."""
        run = self.run
        chance = self._chance
        leads = self._state_classes[node - 1].role == "leader"
        names = _LEADER_EVENTS if leads else ("compact", "restart")
        last = len(run.moves) - 1
        moves = [delivery_of(sent) for sent in self._deliverable() if sent.origin == last]
        moves += filter(None, (self._draw_event(name, node) for name in names))
        old = [sent for sent in (*run.delivered, *run.delayed) if sent.link[1] == node]
        # Draw three of all old messages, and three more of the last twelve.
        for pool in (old, old[-12:]) if old else ():
            moves += map(delivery_of, chance.choices(pool, k=3))
        if not leads and (others := [other for other in run.nodes if other != node]):
            moves.append(RunMove(chance.choice(others), ElectionTimeout()))
        return rarest(moves, partial(self._frequency, run), RARE)

    def _followed_up(self, rare: RunMove[MessageT]) -> Iterator[RunMove[MessageT]]:
        """Yield ``rare`` if it is possible, and plan another rare step at its server."""
        for move in self._moves_for_rarest([rare]):
            self._watched = rare.node
            yield move

    def _moves_for_rarest(self, moves: Iterable[RunMove[MessageT]]) -> Iterator[RunMove[MessageT]]:
        """The moves that carry out the rarest of ``moves``; none if that is impossible now."""
        possible = [*moves]
        if len(possible) > 1:
            possible = [rarest(possible, partial(self._frequency, self.run)) or possible[0]]
        for move in possible:
            if move.event is None:
                yield move
            else:
                yield from self.run.moves_for(move.node, move.event)

    def _react(self, node: NodeId, reaction: Reaction) -> Iterator[RunMove[MessageT]]:
        """The moves of a reaction at ``node``: an event, delayed messages, or a partition."""
        others = [other for other in self.run.nodes if other != node]
        if reaction in KINDS:
            yield from self._moves_for_rarest(filter(None, [self._draw_event(reaction, node)]))
        elif reaction == "mute":
            outgoing = (sent for sent in self.run.deliverable() if sent.link[0] == node)
            yield from delay(
                self.run, [sent for sent in outgoing if self._chance.random() < MUTED_SHARE]
            )
        else:  # "cut_off" or "depose"
            self._split([node, *self._chance.sample(others, self._draw_companion_count())])
            for _ in range(self._chance.randrange(4) if node in self._leaders() else 0):
                # Entries that the cut-off leader appends will conflict with the next leader's log.
                name = self._chance.choice(("request", "request", "request", "change", "read"))
                yield from self._moves_for_rarest(filter(None, [self._draw_event(name, node)]))
            if reaction == "depose":
                yield from self._elect()

    # --- elections -----------------------------------------------------------------------------

    def _leaders(self) -> list[NodeId]:
        """All servers that believe that they lead."""
        return [node for node, state in enumerate(self._state_classes, 1) if state.role == "leader"]

    def _leader(self) -> NodeId | None:
        """A leader that reaches at least half of the servers, none of which is in a later term."""
        states = self.run.states
        for node in self._leaders():
            reached = [states[other - 1].current_term for other in self._reached_by(node)]
            if 2 * len(reached) >= len(states) and max(reached) == states[node - 1].current_term:
                return node
        return None

    def _elect(self) -> Iterator[RunMove[MessageT]]:
        """Start an election. After three elections without a winner, the partition ends."""
        run = self.run
        chance = self._chance
        self._failed_elections += 1
        if self._failed_elections > 3:
            self._heal()
        frequency = partial(self._frequency, run)
        yield from election_moves(run, self._leaders(), self._reached_by, frequency, chance)

    # --- the network ---------------------------------------------------------------------------

    def _worth_delivering(self) -> list[SentMessage[MessageT]]:
        """The messages that can be delivered; none if they are only fetches that lead nowhere."""
        found = self._deliverable()
        if not found or not all(map(poll_in, found)):
            return found
        is_in_vain = self._leader() is None and self._chance.random() >= POLL_CHANCE
        return [] if is_in_vain or only_repeats(self.run, found) else found

    def _plan_resending(self, leader: NodeId) -> None:
        """Perhaps plan to deliver a follower's ReadIndex and the messages after it again, in order.

        A transport that reconnects does so, and the leader must not take the old acknowledgements
        for new ones. Independent duplicates would hardly ever make up such a sequence.
        """
        run = self.run
        # The reads of a pure step function are left to the bounded exhaustive search.
        if run.servers.is_white_box:
            return
        inbox = [sent for sent in run.delivered if sent.link[1] == leader]
        arrivals = enumerate(sent.arrival for sent in inbox)
        starts = [
            position
            for position, arrival in arrivals
            if isinstance(arrival, Receive) and isinstance(arrival.message, ReadIndex)
        ]
        if starts and self._chance.random() < RESEND_CHANCE:
            self._resent = tuple(inbox[self._chance.choice(starts[-3:]) :][:MOST_RESENT])

    def _heal(self) -> None:
        """End the partition, perhaps release some held-back messages, and plan a heartbeat."""
        self._cut = frozenset()
        self._failed_elections = 0
        if self._chance.random() < 0.25:
            self.run.links.release(self._chance.choice((2, 6, 12)))
        leader = self._leader()
        if leader is not None and HeartbeatTimeout in self.run.servers.events:
            self._aimed = leader, "heartbeat"
