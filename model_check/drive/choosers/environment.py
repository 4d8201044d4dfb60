"""The environment of a run: the network, clients, timers and faults, as a stream of moves.

Left alone, it delivers messages and elects a leader whenever there is none, so that a run makes
progress. The `Rates` say how often it does something else.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import accumulate, permutations
from random import Random
from typing import Generic, Self

from model_check.drive.choosers.rates import AimedMoment, Happening, Rates, Reaction
from model_check.drive.choosers.requests import KINDS, random_event
from model_check.drive.rarity import rarest
from model_check.drive.run import Run, RunMove, SentMessage, delivery_of, loss_of
from model_check.drive.servers import M
from model_check.drive.situation_observer import SituationObserver
from raft_ref import (
    ApplyTurn,
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    Follower,
    HeartbeatTimeout,
    Leader,
    NodeId,
    QuorumCheck,
    ReadRequest,
    Receive,
    Restart,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.messages import ReadIndex
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy

CHOICES = 10
"""The number of moves that are drawn when the rarest is to be taken."""
LONGEST_TAIL = 6
"""A server with so many uncommitted entries rarely gets a request: more only cost time."""
RARE = 2
"""A step whose situation has occurred less often is worth interrupting a run for."""
RESENT, MOST_RESENT = 0.3, 6
"""The chance that old messages are resent after a read begins, and their number."""

_OF_LEADERS = "heartbeat", "read", "compact", "change", "transfer"


class Environment(Generic[M]):
    """Chooses the moves of ``run``; ``frequency`` says how often a situation like that of a move
    has occurred."""

    def __init__(
        self,
        run: Run[M],
        rates: Rates,
        chance: Random,
        frequency: Callable[[Run[M], RunMove[M]], float],
    ) -> None:
        self.run: Run[M] = run
        self._stances = run.observer(SituationObserver).stances
        self._chance = chance
        self._frequency: Callable[[Run[M], RunMove[M]], float] = frequency
        self._features = run.servers.checks.checker.features
        events = run.servers.events
        self._kinds = {
            name: [each for each in kinds if each in events] for name, kinds in KINDS.items()
        }
        self._cut: frozenset[tuple[NodeId, NodeId]] = frozenset()
        """The links that deliver nothing."""
        self._aimed: tuple[NodeId, Reaction] | None = None
        self._watched: NodeId | None = None
        """The server that has just had a moment, or taken a rare step."""
        self._resent: tuple[SentMessage[M], ...] = ()
        """Delivered messages that arrive again next."""
        self._paused: RunMove[M] | None = None
        """The move of a disk or an apply thread that does not happen for now."""
        self._failed_elections = 0
        self.set_rates(rates)

    @property
    def is_in_episode(self) -> bool:
        """Whether the run should go on, since its last moves have only prepared later ones."""
        return False

    def set_rates(self, rates: Rates) -> None:
        """Go on with other rates."""
        self._rates = rates
        self._happenings = [name for name in rates.weights if self._kinds.get(name, True)]
        self._weights = [*accumulate(rates.weights[name] for name in self._happenings)]

    def with_run(self, run: Run[M]) -> Self:
        """The same partitions and rates, for a copy of the run."""
        other = shallow_copy(self)
        other.run, other._stances = run, run.observer(SituationObserver).stances
        return other

    def moves(self) -> Iterator[RunMove[M]]:
        """The next few moves; perhaps none. Take each before asking for the next."""
        run, rates, draw = self.run, self._rates, self._chance.random
        if (planned := self._planned()) is not None:
            return planned
        writing = [node for node, each in enumerate(self._stances, 1) if "write" in each.pending]
        if self._paused:
            writing = [n for n in writing if RunMove(n, WriteCompleted()) != self._paused]
        if writing and draw() < rates.writing:
            return run.moves_for(self._chance.choice(writing), WriteCompleted())
        # A thread that applies is slower than a disk, so that it lags through elections.
        if ApplyTurn in run.servers.events and draw() < rates.writing**2:
            lagging = [n for n, each in enumerate(run.states, 1) if run.servers.backlog(each)]
            if lagging := [n for n in lagging if RunMove(n, ApplyTurn()) != self._paused]:
                return run.moves_for(self._chance.choice(lagging), ApplyTurn())
        under_way = self._under_way()
        if under_way and draw() < rates.delivery:
            is_oldest = draw() >= rates.reordering
            sending = under_way[0] if is_oldest else self._chance.choice(under_way)
            return self._delay([sending]) if draw() < rates.delay else iter([delivery_of(sending)])
        if not under_way and writing and draw() < rates.delivery:
            return run.moves_for(self._chance.choice(writing), WriteCompleted())
        if not under_way and self._leader() is None and draw() < 0.7:
            return self._elect()
        return self._happen(self._chance.choices(self._happenings, cum_weights=self._weights)[0])

    def _planned(self) -> Iterator[RunMove[M]] | None:
        """The moves that `notice` has prepared, if any."""
        if self._resent:
            resent, self._resent = self._resent, ()
            return map(delivery_of, resent)
        if self._watched is not None:
            node, self._watched = self._watched, None
            if rare := self._rare_move(node):
                return self._followed_up(rare)
        if self._aimed is not None:
            aimed, self._aimed = self._aimed, None
            return self._react(*aimed)
        return None

    def notice(self, step: MonitoredStep, count: float) -> None:
        """Aim the next move at the server of ``step``, if it has done something for that. Steps
        like it have occurred ``count`` times before."""
        if step.after is step.before:
            return
        if isinstance(step.event, ReadRequest) and isinstance(step.after.role, Leader):
            self._resend(step.node)
        moments = [*self._moments(step)]
        if (moments or count < RARE) and self._chance.random() < self._rates.curiosity:
            self._watched = step.node
        for moment in moments:
            self._failed_elections *= moment != "elected"
            probability, reactions = self._rates.aims.get(moment, (0, []))
            if probability and self._chance.random() < probability:
                self._aimed = step.node, self._chance.choice(reactions)
            elif (
                isinstance(step.event, ClientRequest) and self._chance.random() < self._rates.burst
            ):
                self._aimed = step.node, "request"

    def _moments(self, step: MonitoredStep) -> Iterator[AimedMoment]:
        before, after = step.before, step.after
        leads, pending = isinstance(after.role, Leader), self._stances[step.node - 1].pending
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
        if type(step.event) in (ReadRequest, TransferRequest):
            yield "asked"
        if isinstance(step.event, Restart):
            yield "restarted"

    # --- events --------------------------------------------------------------------------------

    def _happen(self, name: Happening) -> Iterator[RunMove[M]]:
        match name:
            case "election":
                yield from self._elect()
            case "partition":
                self._partition()
            case "heal":
                self._heal()
            case "old_message":
                yield from self._rarest(self._old_messages(CHOICES))
            case "rarest":
                names = [each for each in self._happenings if each in KINDS]
                events = map(self._drawn, self._chance.choices(names, k=CHOICES) if names else ())
                yield from self._rarest([*filter(None, events), *self._old_messages(CHOICES)])
            case _:
                yield from self._rarest(filter(None, [self._drawn(name)]))

    def _drawn(self, name: str, node: NodeId | None = None) -> RunMove[M] | None:
        """An event of the rate ``name``; by default at a server where it is likely to matter."""
        run, chance = self.run, self._chance
        if not self._kinds[name]:
            return None
        kind = chance.choice(self._kinds[name])
        if node is None:
            is_for_leader = (
                name not in ("compact", "timeout", "restart") and kind is not ContactLost
            )
            is_shared = name == "read" and "follower_reads" in self._features
            is_at_leader = chance.random() < (0.9 if is_for_leader and not is_shared else 0.25)
            node = chance.choice((is_at_leader and self._leaders()) or run.nodes)
        state = run.states[node - 1]
        is_full = state.log.last_index - state.commit_index >= LONGEST_TAIL
        if name == "request" and is_full and chance.random() < 0.8:
            return None
        event = random_event(kind, state, run.nodes, self._features, chance)
        return (
            None
            if kind is TransferRequest and event == TransferRequest(node)
            else RunMove(node, event)
        )

    def _rare_move(self, node: NodeId) -> RunMove[M] | None:
        """The rarest of the messages that ``node`` has just sent, of some events and old messages
        there, and of another server's timeout; None unless it is `RARE`."""
        run, chance = self.run, self._chance
        leads = self._stances[node - 1].role == "leader"
        names = _OF_LEADERS if leads else ("compact", "restart")
        last = len(run.moves) - 1
        moves = [delivery_of(it) for it in self._under_way() if it.origin == last]
        moves += filter(None, (self._drawn(name, node) for name in names))
        old = [each for each in (*run.delivered, *run.delayed) if each.link[1] == node]
        for some in (old, old[-12:]) if old else ():
            moves += map(delivery_of, chance.choices(some, k=3))
        if not leads and (others := [each for each in run.nodes if each != node]):
            moves.append(RunMove(chance.choice(others), ElectionTimeout()))
        return rarest(moves, partial(self._frequency, run), RARE)

    def _followed_up(self, rare: RunMove[M]) -> Iterator[RunMove[M]]:
        """``rare`` if it is possible; then its server is watched, even if it has not changed."""
        for move in self._rarest([rare]):
            self._watched = rare.node
            yield move

    def _rarest(self, moves: Iterable[RunMove[M]]) -> Iterator[RunMove[M]]:
        possible = [*moves]
        if len(possible) > 1:
            possible = [rarest(possible, partial(self._frequency, self.run)) or possible[0]]
        for move in possible:
            yield from [move] if move.event is None else self.run.moves_for(move.node, move.event)

    def _react(self, node: NodeId, reaction: Reaction) -> Iterator[RunMove[M]]:
        others = [each for each in self.run.nodes if each != node]
        if reaction in KINDS:
            yield from self._rarest(filter(None, [self._drawn(reaction, node)]))
        elif reaction == "mute":
            own = (each for each in self.run.deliverable() if each.link[0] == node)
            yield from self._delay([each for each in own if self._chance.random() < 0.7])
        else:
            self._split([node, *self._chance.sample(others, self._companions())])
            for _ in range(self._chance.randrange(4) if node in self._leaders() else 0):
                # What it appends now will conflict with the next leader's log.
                name = self._chance.choice(("request", "request", "request", "change", "read"))
                yield from self._rarest(filter(None, [self._drawn(name, node)]))
            if reaction == "depose":
                yield from self._elect()

    # --- elections -----------------------------------------------------------------------------

    def _leaders(self) -> list[NodeId]:
        """All servers that believe that they lead."""
        return [node for node, each in enumerate(self._stances, 1) if each.role == "leader"]

    def _leader(self) -> NodeId | None:
        """A leader that reaches at least half of the servers, none of which is in a later term."""
        states = self.run.states
        for node in self._leaders():
            reached = [states[each - 1].current_term for each in self._reached_by(node)]
            if 2 * len(reached) >= len(states) and max(reached) == states[node - 1].current_term:
                return node
        return None

    def _reached_by(self, node: NodeId) -> list[NodeId]:
        return [each for each in self.run.nodes if (node, each) not in self._cut]

    def _elect(self) -> Iterator[RunMove[M]]:
        """A timeout; mostly at a server that can win, after its voters have lost their leader."""
        run, chance = self.run, self._chance
        self._failed_elections += 1
        if self._failed_elections > 3:
            self._heal()
        leaders = self._leaders()
        others = [each for each in run.nodes if each not in leaders]
        if not others:
            return
        rivals = chance.sample(others, chance.randint(1, len(others)))
        candidate = max(rivals, key=self._prospects)
        if chance.random() < 0.4:
            timeouts = (RunMove[M](each, ElectionTimeout()) for each in others)
            candidate = min(timeouts, key=lambda move: self._frequency(run, move)).node
        for node in self._reached_by(candidate) if chance.random() < 0.85 else ():
            for event in self._end_of_contact(node) if node != candidate else ():
                yield from run.moves_for(node, event)
        yield from run.moves_for(candidate, ElectionTimeout())

    def _prospects(self, node: NodeId) -> tuple[bool, bool, int, int]:
        log = self.run.states[node - 1].log
        members = log.members_at(log.last_index)
        is_connected = 2 * len(self._reached_by(node)) > len(self.run.states)
        return is_connected, not members or members.is_voter(node), log.last_term, log.last_index

    def _end_of_contact(self, node: NodeId) -> list[EnvironmentEvent]:
        role, evidence = self.run.states[node - 1].role, self.run.judge.rules.evidence(node)
        if isinstance(role, Leader):  # the first check may still find a quorum
            return [QuorumCheck(), QuorumCheck()] if self._chance.random() < 0.3 else []
        # A server with leases is in contact after a restart, and need not report that.
        may_be = evidence.in_contact or evidence.leaders or "lease_reads" in self._features
        return [ContactLost()] if isinstance(role, Follower) and (role.in_contact or may_be) else []

    # --- the network ---------------------------------------------------------------------------

    def _under_way(self) -> list[SentMessage[M]]:
        """The messages that can be delivered. Those on a link that is cut are held back."""
        run = self.run
        if self._cut and run.network == "fifo":
            return [sent for sent in run.deliverable() if sent.link not in self._cut]
        self._hold_back_on_cut_links()
        return run.deliverable()

    def _hold_back_on_cut_links(self) -> None:
        """Set aside the messages that a partition blocks. On FIFO links they stay queued."""
        if self._cut and self.run.network != "fifo":
            self.run.links.hold_back_on(self._cut)

    def _delay(self, sendings: list[SentMessage[M]]) -> Iterator[RunMove[M]]:
        """Hold these messages back; on links that keep the order, lose them if that is allowed."""
        for sending in sendings:
            if self.run.network != "fifo":
                self.run.links.hold_back(sending)
            elif self.run.servers.setup.loss:
                yield loss_of(sending)

    def _old_messages(self, count: int) -> list[RunMove[M]]:
        """Deliveries of messages that were held back or delivered before, mostly recent ones."""
        run, chance = self.run, self._chance
        drawn: list[SentMessage[M]] = []
        for old in filter(None, (run.delayed, run.delivered or run.deliverable())):
            drawn += chance.choices(old[-chance.choice((6, 20, 60, len(old))) :], k=count // 2)
        return [*map(delivery_of, drawn)]

    def _resend(self, leader: NodeId) -> None:
        """Perhaps let a follower's request and the messages after it arrive again, in order, as
        from a transport that reconnects. Single repetitions hardly ever make up a whole exchange.
        """
        run = self.run
        if run.servers.is_transparent:  # the reads of a core are explored within bounds
            return
        inbox = [each for each in run.delivered if each.link[1] == leader]
        arrivals = enumerate(each.arrival for each in inbox)
        starts = [
            at
            for at, it in arrivals
            if isinstance(it, Receive) and isinstance(it.message, ReadIndex)
        ]
        if starts and self._chance.random() < RESENT:
            self._resent = tuple(inbox[self._chance.choice(starts[-3:]) :][:MOST_RESENT])

    def _companions(self) -> int:
        """How many servers are cut off together with one; the others remain a majority."""
        return self._chance.randint(0, max(0, (len(self.run.states) - 3) // 2))

    def _partition(self) -> None:
        chance, nodes = self._chance, self.run.nodes
        if chance.random() < 0.25:
            self._cut = frozenset(link for link in permutations(nodes, 2) if chance.random() < 0.3)
            return
        first = chance.choice((chance.random() < 0.5 and self._leaders()) or nodes)
        self._split([first, *chance.sample(nodes, self._companions())])
        if chance.random() < 0.35:  # it only sends, or only receives
            end = chance.randrange(2)
            self._cut = frozenset(link for link in self._cut if link[end] == first)

    def _split(self, side: list[NodeId]) -> None:
        links = permutations(self.run.nodes, 2)
        self._cut = frozenset(link for link in links if (link[0] in side) != (link[1] in side))

    def _heal(self) -> None:
        self._cut, self._failed_elections = frozenset(), 0
        if self._chance.random() < 0.25:
            self.run.links.release(self._chance.choice((2, 6, 12)))
        leader = self._leader()
        if leader is not None and HeartbeatTimeout in self.run.servers.events:
            self._aimed = leader, "heartbeat"
