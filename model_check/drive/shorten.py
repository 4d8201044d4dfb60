"""Shortening a guided run: the order in which moves are left out.

The result is *1-minimal*: without any one move, the violation is gone, whether the later moves stay
as they are or are adapted (`retaking`). A burst counts as one move, and its laps are bisected.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from itertools import takewhile
from math import inf
from typing import Generic

from model_check.drive.age_reduction import AgeReduction
from model_check.drive.bursts import Burst, units
from model_check.drive.failures import HANG
from model_check.drive.move_removal import MoveRemoval, moves_before_healing
from model_check.drive.run import Run
from model_check.drive.servers import M
from model_check.kernel.deadline import Deadline
from model_check.kernel.node import ExternalFailure
from model_check.kernel.shortening import Shortening, shorten
from raft_ref import ElectionTimeout

LONG = 60
"""Behind an adapter, a run of more moves is costly to take, so the cheap removals come first."""
FOR_ELECTIONS = 3_000
"""The steps after which the removal of whole elections from a costly run pauses. The number of
attempts is quadratic in that of the elections."""
MOST_HANGS = 30
"""Shortening is given up once failures have taken as long as this many step timeouts."""
LARGE, FOR_LARGE = 150, 10_000
"""It is also given up after so many steps, while bursts have more than `LARGE` moves."""


def shortened(run: Run[M], deadline: Deadline | None = None) -> Run[M]:
    """``run`` without moves and features, until no single one can be left out, and in as young a
    cluster as possible.

    At the deadline, or on an interrupt, it is returned as it is then. If its progress stops, moves
    before its healing phase are left out, and the rest is healed anew.
    """
    return shortened_within(run, deadline or Deadline())[0]


def shortened_within(run: Run[M], deadline: Deadline) -> tuple[Run[M], bool]:
    """`shortened`, and whether it was completed."""
    younger = AgeReduction[M](deadline.check)
    try:
        run, is_minimal = _with_fewest_moves(younger.as_new(run) or run, deadline)
        while not deadline.ended and (other := younger.youngest(run)):
            run, is_minimal = _with_fewest_moves(other, deadline) if is_minimal else (other, False)
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
        return run, False
    return run, is_minimal


def _with_fewest_moves(run: Run[M], deadline: Deadline) -> tuple[Run[M], bool]:
    if (recalled := _shortened_from_memory(run, deadline)) is None:
        return _Shortener(run, deadline).result(_Shortener.coarse_to_fine)
    shortest, is_minimal = recalled
    if not is_minimal:
        return recalled
    # If fingerprints omit something, the memory may have rejected a removal that is possible.
    return _Shortener(shortest, deadline).result(_Shortener.single_moves)


def _shortened_from_memory(run: Run[M], deadline: Deadline) -> tuple[Run[M], bool] | None:
    """Shorten ``run`` on `Servers.memoized`. None unless its own servers repeat the result."""
    try:
        if deadline.ended or (memoized := run.servers.memoized()) is None:
            return None
        start = run.copy()
        start.servers = memoized
        shortener = _Shortener(start, deadline, trusts_fingerprints=True)
        shortest, is_minimal = shortener.result(_Shortener.coarse_to_fine)
    except ExternalFailure:  # if the adapter is at fault, that shows again
        return None
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
        return None
    if shortest is start:
        return None
    with deadline.finishing():
        repeated = MoveRemoval[M](lambda: None, trusts_fingerprints=False).on(run.servers, shortest)
    return None if repeated is None else (repeated, is_minimal)


class _TooCostly(Exception):
    pass


class _Shortener(Generic[M]):
    """The orders of removal. Each private method returns whether it has removed something."""

    _shortening: Shortening[Run[M]]

    def __init__(
        self, run: Run[M], deadline: Deadline, *, trusts_fingerprints: bool = False
    ) -> None:
        self._first: Run[M] = run
        self._deadline = deadline
        self._most_waste = run.servers.waste + MOST_HANGS * HANG
        self._retaking: MoveRemoval[M] = MoveRemoval(
            self._before_move, trusts_fingerprints=trusts_fingerprints
        )

    def result(self, order: Callable[[_Shortener[M]], None]) -> tuple[Run[M], bool]:
        """The run after the removals of ``order``, and whether all were tried."""

        def begin(shortening: Shortening[Run[M]]) -> None:
            self._shortening = shortening
            shortening.accept(self._retaking.on(self._run.servers, self._run))
            order(self)

        without, deadline = self._retaking.without, self._deadline
        try:
            shortest = shorten(self._first, without, begin, length=_length, deadline=deadline)
        except _TooCostly:
            return self._run, False
        return shortest, deadline.ended is None

    def coarse_to_fine(self) -> None:
        """Whole elections, ever smaller pieces, and then all kinds of removals until none works."""
        shortening, retaking = self._shortening, self._retaking
        self._laps()
        self._irrelevant_moves()
        if self._is_large:
            # Few attempts are left. A fallback may need the members to be fixed, which is tried
            # first; and the moves after a burst are the cheap ones.
            shortening.accept(retaking.with_a_feature_less(self._run))
            self._pieces(1)
            self._laps()
        self._elections()
        size = len(self._units) // 4
        while size > 1:
            self._pieces(size)
            self._irrelevant_moves()
            size = min(size, len(self._units)) // 2
        while (
            self._servers() | self._elections() | self._pieces(1)
            or shortening.accept(retaking.with_a_feature_less(self._run))
            or shortening.accept(retaking.with_a_server_more(self._run))
            or self._laps()
            or self._pieces(2)
            or self._pieces(1, is_literal=True)
        ):
            self._irrelevant_moves()

    def single_moves(self) -> None:
        """For a run that is probably minimal."""
        if self._pieces(1, is_literal=True):
            self.coarse_to_fine()

    @property
    def _run(self) -> Run[M]:
        return self._shortening.shortest

    @property
    def _bursts(self) -> list[Burst]:
        return self._retaking.bursts(self._run)

    @property
    def _units(self) -> list[Burst]:
        return units(self._shortening.length, self._bursts)

    @property
    def _is_large(self) -> bool:
        return sum(len(each.places) for each in self._bursts) > LARGE

    @property
    def _is_costly(self) -> bool:
        is_slow = bool(self._bursts) or not self._run.servers.is_transparent
        return is_slow and self._shortening.length > LONG

    def _before_move(self) -> None:
        self._deadline.check()
        is_spent = self._retaking.steps > FOR_LARGE and self._is_large
        if is_spent or self._first.servers.waste >= self._most_waste:
            raise _TooCostly

    def _leave_out(self, places: Collection[int], *, is_literal: bool = False) -> bool:
        return bool(places) and self._shortening.accept(
            self._retaking.without(self._run, places, is_literal=is_literal)
        )

    def _irrelevant_moves(self) -> bool:
        """A broken rule or a failure depends on one server; other violations may depend on all."""
        run = self._run
        return self._is_costly and any(
            self._leave_out(self._retaking.irrelevant(run, nodes)) for nodes in ((), run.nodes)
        )

    def _elections(self) -> bool:
        """A piece that begins or ends within an election rarely leaves a run that makes sense."""
        before, retaking = self._shortening.length, self._retaking
        while True:
            until = retaking.steps + FOR_ELECTIONS if self._is_costly else inf
            pieces = _between_timeouts(self._run, self._units)
            if not any(self._leave_out(each) for each in pieces if retaking.steps < until):
                return self._shortening.length < before

    def _pieces(self, size: int, *, is_literal: bool = False) -> bool:
        """Each piece of this size, the last one first."""
        before, parts = self._shortening.length, self._units
        start = len(parts) - 1 - size
        while start > -size:
            piece = parts[max(start, 0) : start + size]
            if self._leave_out(range(piece[0].start, piece[-1].places.stop), is_literal=is_literal):
                parts = self._units
            start = min(start, len(parts) - 1) - (size if size > 2 else 1)
        return self._shortening.length < before

    def _laps(self) -> bool:
        """The last laps of each burst, the last burst first; then the same move of every lap."""
        before = end = self._shortening.length
        while earlier := [each for each in self._bursts if each.start < end]:
            burst, too_few, laps = earlier[-1], -1, 0
            while too_few < laps < burst.laps:
                if self._leave_out(burst.after(laps)):
                    burst = burst._replace(laps=laps)
                else:
                    too_few = laps
                laps = (too_few + burst.laps) // 2
            end = burst.start
        if self._shortening.length < before:
            return True
        columns = (it.places[at :: it.period] for it in self._bursts for at in range(it.period))
        return not self._is_large and any(map(self._leave_out, columns))

    def _servers(self) -> bool:
        """All moves of each server."""
        before = self._shortening.length
        for node in self._run.nodes:
            moves = moves_before_healing(self._run)
            self._leave_out({place for place, move in enumerate(moves) if move.node == node})
        return self._shortening.length < before


def _length(run: Run[M]) -> int:
    """The last move stays, since it shows the violation. A healing phase counts as that move."""
    return len(run.moves) if run.stall is None else run.stall.begins + 1


def _between_timeouts(run: Run[M], parts: list[Burst]) -> Iterator[range]:
    """The places from one election timeout to a later one, the longest piece first."""
    moves = moves_before_healing(run)
    starts = (each.start for each in parts if 0 < each.start < len(moves))
    cuts = [0, *(at for at in starts if moves[at].event == ElectionTimeout())]
    for distance in range(len(cuts) - 1, 0, -1):
        for start, end in zip(cuts, cuts[distance:], strict=False):
            # The timers that prepare the later election stay, if they are needed.
            timers = takewhile(lambda at: moves[at].event is not None, range(end - 1, start, -1))
            yield range(start, min([end, *timers]))
