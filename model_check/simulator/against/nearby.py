"""Searches for a violation on the base, in runs close to a run of the changed build.

A change of timing or batching opens other ways to an old bug: the base may need one more round
trip, heartbeat or write to get as far. `NearbySearch.finds` tries three kinds of variation:

1. Random tries (`_VariedReplay`) take the run's moves, and insert deliveries, writes and heartbeats
   where a message is missing, or where a server lags behind its state in the run. If a delivery
   takes a server beyond that state, later tries may lose that message.
2. The last writes and heartbeats are left out one at a time, since the base may need one less.
3. A heartbeat's round trip is added at the end, since the base may send the faulty message later.

The search must not wander off to an old bug that merely breaks the same rule. So it adds no
request, election timeout, crash or duplicate, and the violation must be at the same server.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from random import Random
from typing import Any

from model_check.findings.conditions import LOST_WRITE, unusual
from model_check.findings.signature import Signature
from model_check.simulator.against.replay import (
    Occurrence,
    TolerantReplay,
    is_same_move,
    listing_run,
    violations_by,
)
from model_check.simulator.move_removal import kind_of_message
from model_check.simulator.run import Run, RunMove, delivery_of
from model_check.simulator.servers import Servers
from model_check.simulator.stabilize import stabilize
from raft_ref import HeartbeatTimeout, Leader, NodeId

MOST_TRIES = 200
"""The number of tries for a run that the base does not follow."""
LITERAL_TRIES = 12
"""The number of tries if the base takes the same moves, which leaves little to vary."""
MOST_OMISSIONS = 16
"""The number of a run's last writes, applies and heartbeats that are each left out in a try."""
INSERTIONS = 8, 24, 2, 64
"""The limits on the moves that are inserted at one place, which the tries take in turn."""
ROUND_TRIP_MOVES = 24
"""The limit on the deliveries and writes that follow one heartbeat."""


def _last_sent(run: Run[Any]) -> set[tuple[NodeId, object]]:
    """Return the destination and the kind of each message that the last move has sent."""
    return {(sent.link[1], kind_of_message(sent)) for sent in run.sent}


def progress_of(run: Run[Any], node: NodeId) -> tuple[int, ...]:
    """Return how far a server has come, as numbers that deliveries and writes raise."""
    state = run.states[node - 1]
    return (
        state.current_term,
        isinstance(state.role, Leader),
        state.log.last_index,
        state.log.snapshot_index,
        state.commit_index,
    )


class NearbySearch:
    """The search on the base for one violation, the ``occurrence``. Its run is first repeated on
    the ``changed`` servers, to learn how far each move gets there."""

    def __init__(
        self, occurrence: Occurrence, changed: Servers[Any], before_each: Callable[[], None]
    ) -> None:
        self.occurrence = occurrence
        self.before_each = before_each
        self.progress: list[tuple[int, ...]] = []
        """The `progress_of` of each move's server after that move."""
        self.work: list[list[RunMove[Any]]] = []
        """The writes and applies that wait at each move's server after that move."""
        self.overtaking: set[int] = set()
        """The positions of the deliveries by which a try has got ahead of the run."""
        self._earlier: list[int] = []
        """The positions of the earlier violations in the run that are like the occurrence."""
        self._own_moves: list[int] = []
        """The positions of the writes, applies, due events and heartbeats."""
        run = listing_run(changed, occurrence.checked)
        last = len(occurrence.moves) - 1
        run.prefetch(move.action for move in occurrence.moves[:last])
        for position, move in enumerate(occurrence.moves):
            if isinstance(move.event, HeartbeatTimeout) or move in run.work_left([move.node]):
                self._own_moves.append(position)
            is_like = any(map(occurrence.is_like, violations_by(run, [move])))
            if is_like and position < last and self.is_in_place(move.node):
                self._earlier.append(position)
            self.progress.append(progress_of(run, move.node))
            self.work.append([*run.work_left([move.node])])
        self._last_sent = _last_sent(run)

    def is_in_place(self, node: NodeId) -> bool:
        """Return whether a violation at ``node`` can correspond to the occurrence."""
        return not self.occurrence.is_of_one_server or node == self.occurrence.moves[-1].node

    def corresponds(self, position: int, count: int) -> bool:
        """Return whether the base's ``count``-th such violation, at this position of the run, is
        the occurrence rather than an earlier violation. The change may have delayed it."""
        is_further = count > len(self._earlier) and position > max(self._earlier, default=-1)
        return is_further or position == len(self.occurrence.moves) - 1

    def finds(self, base: Servers[Any], steps: int, *, is_literal: bool) -> bool:
        """Return whether the base shows the violation within about ``steps`` steps. ``is_literal``
        says that the base could take exactly the moves of the run."""
        # If the base took the same moves, it lacks no message, and only its own work is varied.
        delivers = not is_literal or self.occurrence.stall is not None
        limit = steps
        for number in range(LITERAL_TRIES if is_literal else MOST_TRIES):
            replay = _VariedReplay(self, base, number, delivers=delivers)
            if replay.shows_violation():
                return True
            if (steps := steps - len(replay.run.moves)) <= 0:
                break
        if self._needs_one_move_less(base, limit):
            return True
        return is_literal and self.occurrence.is_of_one_server and self._is_sent_later(base)

    def _needs_one_move_less(self, base: Servers[Any], steps: int) -> bool:
        """Return whether the base shows the violation without one of the servers' own moves: a
        write, an apply, a due event or a heartbeat. It tries the last first, for about ``steps``.
        """
        occurrence = self.occurrence
        for omitted in reversed(self._own_moves[-MOST_OMISSIONS:]):
            replay = TolerantReplay(occurrence, base, self.before_each)
            found = list[Signature]()
            for position, move in enumerate(occurrence.moves):
                is_taken = position != omitted and replay.run.failure is None
                found = replay.take(position, replay.counterpart(move) if is_taken else None)
            # A stall is told by its symptom, even if a crash now loses the omitted write.
            stalls = (
                replace(stall, needs=stall.needs - {LOST_WRITE})
                for stall in (replay.healed() if occurrence.stall else ())
            )
            if any(map(self.is_same, stalls if occurrence.stall else found)):
                return True
            if (steps := steps - len(replay.run.moves)) <= 0:
                break
        return False

    def _is_sent_later(self, base: Servers[Any]) -> bool:
        """Return whether the violating step sends a message that the base sends only after the
        round trip of a heartbeat, with the same violation.

        For example, the base sends each snapshot wrongly, and the change sends snapshots sooner.
        """
        replay = TolerantReplay(self.occurrence, base, self.before_each)
        replay.shows_violation()
        run = replay.run
        node = self.occurrence.moves[-1].node
        # `early` has the messages that only the changed build sends in the last step.
        if run.failure is not None or not (early := self._last_sent - _last_sent(run)):
            return False
        start = len(run.moves)
        is_found = False

        def take(move: RunMove[Any]) -> None:
            nonlocal is_found
            self.before_each()
            is_same = any(map(self.is_same, violations_by(run, [move])))
            is_found |= is_same and move.node == node and bool(early & _last_sent(run))

        for heartbeat in [*run.moves_for(node, HeartbeatTimeout())]:
            take(heartbeat)
            stabilize(
                run,
                {node, *(peer for peer, _ in early)},
                limit=ROUND_TRIP_MOVES,
                only=lambda sent: sent.origin >= start or run.network == "fifo",
                take=take,
            )
        return is_found

    def is_same(self, found: Signature) -> bool:
        """Return whether ``found`` is like the occurrence, and has no rare condition that the
        occurrence lacks."""
        further = found.needs - self.occurrence.signature.needs
        return self.occurrence.is_like(found) and not (unusual(further) or LOST_WRITE in further)


class _VariedReplay(TolerantReplay):
    """One try: a replay on the base with random extra moves, seeded by ``number``. Without
    ``delivers``, these are only a server's own writes, applies and heartbeats, and no
    deliveries."""

    def __init__(
        self, search: NearbySearch, base: Servers[Any], number: int, *, delivers: bool
    ) -> None:
        super().__init__(search.occurrence, base, search.before_each)
        self._search = search
        self._delivers = delivers
        self._chance = Random(number)  # noqa: S311 - no secret
        self._most = INSERTIONS[number % len(INSERTIONS)]
        self._noise = number % 3 / (len(search.occurrence.moves) + 1)
        """The probability, at each move, of a purely random variation."""
        self._position = 0
        self._violations = 0
        self._is_found = False
        """The current position in the changed build's run; the number of like violations so far;
        and whether one of them corresponds to the occurrence."""

    def shows_violation(self) -> bool:
        occurrence = self.occurrence
        for self._position, move in enumerate(occurrence.moves):
            self._follow(move)
            if self._is_found or self.run.failure is not None:
                return self._is_found
        if occurrence.stall:
            return any(map(self._search.is_same, self.healed()))
        # The base may do later what the changed build does in the last step.
        self._insert(self._ends_of(occurrence.moves[-1]), lambda: False)
        return self._is_found

    def _follow(self, move: RunMove[Any]) -> None:
        """Take the counterpart of ``move``, with the moves that it needs for the same effect.

        Moves are inserted before it until its message exists, and after it until its server has
        caught up and done the same writes. Each part is sometimes skipped, so that tries differ.
        """
        run = self.run
        chance = self._chance
        position = self._position
        nodes = self._ends_of(move)
        # A strict try inserts moves until the very same message exists, not just a similar one.
        is_strict = chance.random() < 0.2

        def is_possible() -> bool:
            found = self.counterpart(move)
            return found is not None and (not is_strict or is_same_move(found, move))

        def has_caught_up() -> bool:
            pairs = zip(progress_of(run, move.node), self._search.progress[position], strict=True)
            return all(reached >= wanted for reached, wanted in pairs)

        if chance.random() < self._noise:
            self._insert(nodes, lambda: chance.random() < 0.3)
        if move.sent_message and chance.random() < 0.8:
            self._insert(nodes, is_possible)
        chosen = self.counterpart(move)
        if self._delivers and move.sent_message and chance.random() < self._noise:
            chosen = chance.choice([None, *map(delivery_of, self.candidates(move.sent_message))])
        self._take_or_lose(move, chosen)
        if chance.random() < 0.9:
            self._insert(nodes, has_caught_up)
        for _ in range(self._most if chance.random() < 0.8 else 0):
            waiting = self._search.work[position]
            if not (late := [work for work in run.work_left([move.node]) if work not in waiting]):
                break
            self._note(move.node, violations_by(run, late[:1]))

    def _take_or_lose(self, move: RunMove[Any], chosen: RunMove[Any] | None) -> None:
        """Take the ``chosen`` counterpart of ``move``. If this delivery has taken the base beyond
        the run's state in an earlier try, leave it out half of the time."""
        run = self.run
        search = self._search
        position = self._position
        if position in search.overtaking and self._chance.random() < 0.5:
            chosen = None
        before = progress_of(run, move.node)
        self._note(move.node, self.take(position, chosen))
        steps = zip(before, search.progress[position], progress_of(run, move.node), strict=True)
        may_lose = self._delivers and move.sent_message
        if may_lose and any(old <= wanted < new for old, wanted, new in steps):
            search.overtaking.add(position)

    def _ends_of(self, move: RunMove[Any]) -> Collection[NodeId]:
        """Draw the servers among which moves are inserted: mostly those that ``move`` involves."""
        if not self._delivers:
            return [move.node]
        if self._chance.random() < 0.15:
            return self.run.nodes
        if move.sent_message:
            return move.sent_message.link
        return move.node, self._chance.choice(self.run.nodes)

    def _insert(self, nodes: Collection[NodeId], is_enough: Callable[[], bool]) -> None:
        """Take random writes, deliveries and heartbeats among ``nodes``, until ``is_enough``."""
        run = self.run
        chance = self._chance
        leaders = [node for node in nodes if isinstance(run.states[node - 1].role, Leader)]
        for _ in range(self._most):
            if self._is_found or run.failure is not None or is_enough():
                return
            self._before_each()
            moves = [*run.work_left(nodes)]
            if self._delivers:
                between = [sent for sent in run.deliverable() if {*sent.link} <= {*nodes}]
                # Only the newest three are offered: the run may need older messages to come late.
                moves += map(delivery_of, between[-3:])
            if leaders and (not moves or chance.random() < 0.1):
                moves = [*run.moves_for(leaders.pop(), HeartbeatTimeout())]
            if not moves:
                return
            move = chance.choice(moves)
            self._note(move.node, violations_by(run, [move]))

    def _note(self, node: NodeId, found: list[Signature]) -> None:
        """Record whether a step of ``node`` with these violations is the one that is sought."""
        if self._search.is_in_place(node) and any(map(self._search.is_same, found)):
            self._violations += 1
            self._is_found |= self._search.corresponds(self._position, self._violations)
