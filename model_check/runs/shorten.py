"""Shrinks a random run that shows a violation to a short counterexample (delta debugging).

This module decides which moves to try leaving out, from large pieces to single moves. `MoveRemoval`
replays each attempt, which succeeds if the same violation remains. Features are turned off too, and
`AgeReduction` lowers the run's age. `SettingsReduction` returns a library's settings to their
defaults.

The result is *1-minimal*: without any one move the violation is gone, whether the later moves are
replayed literally or adapted to the gap (a delivery then takes the most similar message). A burst
counts as one move, and its number of repetitions is bisected. Only a *hasty* shortening of a long
run may stop before that (`HASTY_BUDGET`).

The functions nest in this order: `shortened_within` simplifies settings, `_with_same_settings`
lowers the age, and `_with_fewest_moves` removes moves. For speed, attempts first *trust
fingerprints*: they take two states for equal if a server reports the same digest for both. A digest
may omit state, so the result is confirmed by a replay without that shortcut.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from itertools import takewhile
from math import inf
from typing import Any, Generic, TypeAlias

from model_check.kernel.deadline import Deadline
from model_check.kernel.node import ExternalFailure
from model_check.kernel.shortening import Shortening, shorten
from model_check.runs.age_reduction import AgeReduction
from model_check.runs.bursts import Burst, units
from model_check.runs.failures import HANG_COST
from model_check.runs.move_removal import MoveRemoval, moves_before_healing
from model_check.runs.run import Run
from model_check.runs.servers import MessageT, Servers, ServersUnusable
from model_check.runs.settings_reduction import SettingsReduction
from raft_ref import ElectionTimeout

COSTLY_LENGTH = 60
"""The length above which a run with bursts, or on servers in another process, is costly to
replay."""
ELECTION_REMOVAL_BUDGET = 3_000
"""The number of replayed moves without success after which `_remove_elections` gives up on a costly
run. Its attempts grow quadratically with the number of elections."""
HASTY_BUDGET = 1_000
"""The number of moves that `hastily` may replay on a costly run after its first pass. Each further
pass takes quadratic time, and seldom removes much."""
MOST_HANGS = 30
"""Shortening is given up once crashed or hung servers have cost as much time as this many hangs."""
LARGE_RUN_MOVES = 150
"""The number of moves in bursts above which a run is large."""
LARGE_RUN_BUDGET = 10_000
"""The number of replayed moves after which shortening is given up if the run is still large."""

_RemovalOrder: TypeAlias = Callable[["_Shortener[Any]"], None]
"""A method that tries removals in some order."""


def shortened(run: Run[MessageT], deadline: Deadline | None = None) -> Run[MessageT]:
    """``run`` with as few moves and features, and as low a starting term and index, as possible.

    At the deadline, or on an interrupt, the shortest run so far is returned. If the violation is a
    lack of progress in a final fault-free phase, only moves before that phase are left out, and the
    phase is run again for each attempt.
    """
    return _with_same_settings(run, deadline or Deadline(), _Shortener.coarse_to_fine)[0]


def shortened_within(
    run: Run[MessageT], deadline: Deadline, *, is_hasty: bool = False
) -> tuple[Run[MessageT], bool]:
    """Return ``run`` shortened and with the simplest settings, and whether that work was completed.
    With ``is_hasty``, the attempts that seldom succeed are omitted, so the run may stay
    longer."""
    order: _RemovalOrder = _Shortener.hastily if is_hasty else _Shortener.coarse_to_fine
    run, is_minimal = _with_same_settings(run, deadline, order)
    while not deadline.ended:
        simpler = _with_simplest_settings(run, deadline)
        if simpler is run or not is_minimal or deadline.ended:
            return simpler, is_minimal and not deadline.ended
        run, is_minimal = _with_same_settings(simpler, deadline, order)
        if is_hasty or _length(run) == _length(simpler):
            break
    return run, is_minimal


def _with_simplest_settings(
    run: Run[MessageT], deadline: Deadline, *, trusts_fingerprints: bool = True
) -> Run[MessageT]:
    """``run`` with the simplest settings that are found before the deadline."""
    reduction = SettingsReduction(run, deadline.check, trusts_fingerprints=trusts_fingerprints)
    with deadline.interruptible():
        reduction.reduce()
    if reduction.run is run or run.stall is None or not trusts_fingerprints:
        return reduction.run
    confirmed = _repeated(reduction.run.servers, reduction.run, deadline)
    return confirmed or _with_simplest_settings(run, deadline, trusts_fingerprints=False)


def _repeated(
    servers: Servers[MessageT], run: Run[MessageT], deadline: Deadline
) -> Run[MessageT] | None:
    """Return ``run`` replayed on ``servers``, even if the time is up; None if the violation is
    gone. Equal fingerprints are not taken for equal states."""
    removal = MoveRemoval[MessageT](lambda: None, trusts_fingerprints=False)
    with deadline.finishing():
        return removal.replayed_on(servers, run)


def _with_same_settings(
    run: Run[MessageT], deadline: Deadline, order: _RemovalOrder
) -> tuple[Run[MessageT], bool]:
    """Return ``run`` after the removals of ``order``, from the lowest initial term and index that
    keep its violation; and whether all removals were tried."""
    younger = AgeReduction[MessageT](deadline.check)
    try:
        run, is_complete = _with_fewest_moves(younger.in_new_cluster(run) or run, deadline, order)
        while not deadline.ended and (other := younger.at_lowest_age(run)):
            run, is_complete = (
                _with_fewest_moves(other, deadline, order) if is_complete else (other, False)
            )
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
        return run, False
    return run, is_complete


def _with_fewest_moves(
    run: Run[MessageT], deadline: Deadline, order: _RemovalOrder
) -> tuple[Run[MessageT], bool]:
    """Return ``run`` after the removals of ``order``, and whether all were tried. Cached steps are
    tried first."""
    if (cached := _shortened_with_cache(run, deadline, order)) is None:
        return _Shortener(run, deadline).result(order)
    shortest, is_complete = cached
    if not is_complete or order is _Shortener.hastily:
        return cached
    # The cache confuses states that differ only in what a server does not report, so it may have
    # rejected a removal that is possible.
    return _Shortener(shortest, deadline).result(_Shortener.single_moves)


def _shortened_with_cache(
    run: Run[MessageT], deadline: Deadline, order: _RemovalOrder
) -> tuple[Run[MessageT], bool] | None:
    """Shorten ``run`` on servers that cache steps by the fingerprint of a state. None if there is
    no such cache, or if the real servers do not reproduce the result."""
    try:
        if deadline.ended or (memoized := run.servers.memoized()) is None:
            return None
        start = run.copy()
        start.servers = memoized
        shortener = _Shortener(start, deadline, trusts_fingerprints=True)
        shortest, is_minimal = shortener.result(order)
    except ServersUnusable:
        raise
    except ExternalFailure:  # a lasting failure recurs, and is reported, without the cache
        return None
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
        return None
    if shortest is start:
        return None
    repeated = _repeated(run.servers, shortest, deadline)
    return None if repeated is None else (repeated, is_minimal)


class _TooCostly(Exception):
    """Shortening has used up its budget of steps."""


class _Shortener(Generic[MessageT]):
    """Tries removals on one run. Each ``_remove`` method returns whether the run became shorter.

    `coarse_to_fine`, `hastily` and `single_moves` are the orders of removals that `result` can
    take. A *unit* is a single move or a whole burst, and a *piece* is a stretch of consecutive
    units. Two kinds of run get smaller budgets. A *large* run has many moves in bursts. A *costly*
    run is long, and has a burst or runs on an adapter.
    """

    _shortening: Shortening[Run[MessageT]]

    def __init__(
        self, run: Run[MessageT], deadline: Deadline, *, trusts_fingerprints: bool = False
    ) -> None:
        self._first: Run[MessageT] = run
        self._deadline = deadline
        self._most_costly_steps = inf
        """The count of replayed steps beyond which nothing more is removed from a costly run."""
        self._most_waste = run.servers.waste + MOST_HANGS * HANG_COST
        """The time lost to crashed or hung servers, counted in steps, at which shortening ends."""
        self._removal: MoveRemoval[MessageT] = MoveRemoval(
            self._before_move, trusts_fingerprints=trusts_fingerprints
        )

    def result(self, order: _RemovalOrder) -> tuple[Run[MessageT], bool]:
        """The run after the removals of ``order``, and whether all were tried."""

        def begin(shortening: Shortening[Run[MessageT]]) -> None:
            self._shortening = shortening
            shortening.accept(self._removal.replayed_on(self._run.servers, self._run))
            order(self)

        without, deadline = self._removal.without, self._deadline
        try:
            shortest = shorten(self._first, without, begin, length=_length, deadline=deadline)
        except _TooCostly:
            return self._run, False
        return shortest, deadline.ended is None

    def hastily(self) -> None:
        """Remove pieces in one pass, then elections and small pieces until nothing works or
        `HASTY_BUDGET` is spent."""
        if self._is_large:
            self.coarse_to_fine()
            return
        self._remove_repetitions()
        self._remove_irrelevant_moves()
        self._remove_growing_pieces()
        self._simplify()
        self._most_costly_steps = self._removal.steps + HASTY_BUDGET
        while (
            self._remove_servers()
            | self._remove_elections()
            | self._remove_pieces(2, is_hasty=True)
            | self._remove_pieces(1, is_hasty=True)
            or self._simplify()
            or self._remove_pieces(1, is_literal=True)
        ):
            self._remove_irrelevant_moves()

    def coarse_to_fine(self) -> None:
        """Remove whole elections, then ever smaller pieces, then anything until nothing works."""
        shortening, removal = self._shortening, self._removal
        self._remove_repetitions()
        self._remove_irrelevant_moves()
        if self._is_large:
            # The budget allows few attempts. Turning a feature off comes first: without membership
            # changes, the violation may prove to be a harmless deviation from the paper. Then come
            # the moves after a burst, which are the cheapest to remove.
            shortening.accept(removal.with_a_feature_less(self._run))
            self._remove_pieces(1)
            self._remove_repetitions()
        self._remove_elections()
        size = len(self._units) // 4
        while size > 1:
            self._remove_pieces(size)
            self._remove_irrelevant_moves()
            size = min(size, len(self._units)) // 2
        # The first three removals all run in each pass; the others only if those have failed.
        while (
            self._remove_servers() | self._remove_elections() | self._remove_pieces(1)
            or shortening.accept(removal.with_a_feature_less(self._run))
            or shortening.accept(removal.with_a_server_revived(self._run))
            or shortening.accept(removal.with_a_simpler_event(self._run))
            or self._remove_repetitions()
            or self._remove_pieces(2)
            or self._remove_pieces(1, is_literal=True)
        ):
            self._remove_irrelevant_moves()

    def single_moves(self) -> None:
        """Verify that no single move can be removed; if one can, shorten the run in full."""
        if self._remove_pieces(1, is_literal=True):
            self.coarse_to_fine()

    @property
    def _run(self) -> Run[MessageT]:
        return self._shortening.shortest

    @property
    def _bursts(self) -> list[Burst]:
        return self._removal.bursts(self._run)

    @property
    def _units(self) -> list[Burst]:
        """The run divided into bursts and single moves."""
        return units(self._shortening.length, self._bursts)

    @property
    def _is_large(self) -> bool:
        return sum(len(burst.positions) for burst in self._bursts) > LARGE_RUN_MOVES

    @property
    def _is_costly(self) -> bool:
        is_slow = bool(self._bursts) or not self._run.servers.is_white_box
        return is_slow and self._shortening.length > COSTLY_LENGTH

    def _before_move(self) -> None:
        self._deadline.check()
        is_spent = self._removal.steps > LARGE_RUN_BUDGET and self._is_large
        if is_spent or self._first.servers.waste >= self._most_waste:
            raise _TooCostly

    def _leave_out(self, positions: Collection[int], **how: bool) -> bool:
        """Try the run without the moves at ``positions``. Returns whether the result was kept."""
        if self._removal.steps > self._most_costly_steps and self._is_costly:
            return False
        return bool(positions) and self._shortening.accept(
            self._removal.without(self._run, positions, **how)
        )

    def _simplify(self) -> bool:
        """Revive servers and simplify events while that works. Return whether the run changed."""
        before, removal = self._run, self._removal
        for attempt in (removal.with_a_server_revived, removal.with_a_simpler_event):
            while self._shortening.accept(attempt(self._run)):
                pass
        return self._run is not before

    def _remove_irrelevant_moves(self) -> bool:
        """In a costly run, remove at once all moves that did not influence the last step. If that
        fails, keep those that influenced any server: a property may depend on all servers."""
        run = self._run
        return self._is_costly and any(
            self._leave_out(self._removal.irrelevant(run, nodes)) for nodes in ((), run.nodes)
        )

    def _remove_elections(self) -> bool:
        """Remove stretches from one election timeout to another. A piece that begins or ends within
        an election rarely leaves a run that makes sense."""
        before, removal = self._shortening.length, self._removal
        while True:
            until = removal.steps + ELECTION_REMOVAL_BUDGET if self._is_costly else inf
            pieces = _between_timeouts(self._run, self._units)
            if not any(self._leave_out(piece) for piece in pieces if removal.steps < until):
                return self._shortening.length < before

    def _remove_pieces(self, size: int, **how: bool) -> bool:
        """Try to remove each piece of ``size`` consecutive units, from the end of the run
        backwards. For ``how``, see `MoveRemoval.without`."""
        before, parts = self._shortening.length, self._units
        start = len(parts) - 1 - size
        while start > -size:
            piece = parts[max(start, 0) : start + size]
            if self._leave_out(range(piece[0].start, piece[-1].positions.stop), **how):
                parts = self._units
            # Pairs are tried at every position; larger pieces do not overlap.
            start = min(start, len(parts) - 1) - (size if size > 2 else 1)
        return self._shortening.length < before

    def _remove_growing_pieces(self) -> None:
        """Go backwards through the run once, and double the piece while removals succeed. All that
        follows a piece is then needed, so an attempt replays little, and soon shows its failure.

        The sizes are 1, 1, 2, 4, 8 and so on. A failure starts again at 1, and a single move that
        cannot be removed is passed over.
        """
        end, successes = self._shortening.length - 1, 0
        while end > 0:
            start = max(0, end - 2 ** max(0, successes - 1))
            is_removed = self._leave_out(range(start, end), is_hasty=True)
            if is_removed or start == end - 1:
                end = min(start, self._shortening.length - 1)
            successes = successes + 1 if is_removed else 0

    def _remove_repetitions(self) -> bool:
        """Bisect the number of repetitions of each burst, the last burst first.

        If a bug needs 65 of 100 commands, this tries 0, 50, 75, 62, ... and ends at 65. If no burst
        shrinks, it tries to remove the same move from every repetition.
        """
        before = end = self._shortening.length
        while earlier := [burst for burst in self._bursts if burst.start < end]:
            burst, too_few, count = earlier[-1], -1, 0
            while too_few < count < burst.repetitions:
                if self._leave_out(burst.after(count)):
                    burst = burst._replace(repetitions=count)
                else:
                    too_few = count
                count = (too_few + burst.repetitions) // 2
            end = burst.start
        if self._shortening.length < before:
            return True
        columns = (
            burst.positions[offset :: burst.period]
            for burst in self._bursts
            for offset in range(burst.period)
        )
        return not self._is_large and any(map(self._leave_out, columns))

    def _remove_servers(self) -> bool:
        """Try to remove all moves of one server, for each server."""
        before = self._shortening.length
        for node in self._run.nodes:
            moves = moves_before_healing(self._run)
            self._leave_out({position for position, move in enumerate(moves) if move.node == node})
        return self._shortening.length < before


def _length(run: Run[MessageT]) -> int:
    """The number of moves of a run. A final fault-free phase without progress (``run.stall``)
    counts as one move."""
    return len(run.moves) if run.stall is None else run.stall.begins + 1


def _between_timeouts(run: Run[MessageT], parts: list[Burst]) -> Iterator[range]:
    """The ranges of positions from one election timeout to a later timeout, the longest first."""
    moves = moves_before_healing(run)
    starts = (part.start for part in parts if 0 < part.start < len(moves))
    cuts = [
        0,
        *(position for position in starts if isinstance(moves[position].event, ElectionTimeout)),
    ]
    for distance in range(len(cuts) - 1, 0, -1):
        for start, end in zip(cuts, cuts[distance:], strict=False):
            # The events just before the later timeout stay, since its election may need them.
            timers = takewhile(
                lambda position: moves[position].event is not None, range(end - 1, start, -1)
            )
            yield range(start, min([end, *timers]))
