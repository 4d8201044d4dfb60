"""Chooses which moves to leave out of a run with a violation, and in which order.

`with_moves_removed` is the innermost step of `model_check.simulator.shorten`. It is delta debugging
(`model_check.kernel.shortening`) with some knowledge of Raft: it tries whole elections and whole
servers before single moves, since those leave a run that still makes sense. `MoveRemoval` replays
each attempt, which succeeds if the same violation remains.

- A *burst* is a block of moves that repeats many times, such as 500 commands in a row.
- A *unit* is a whole burst, or a single move outside one. A *piece* is some consecutive units.
- A *large* run has many moves in bursts. A *costly* run is long, and has a burst or runs on an
  adapter. Both are slow to replay, so they get budgets, which count replayed moves.
- A *literal* attempt repeats the later moves exactly. Any other adapts them to the gap: a delivery
  then takes the most similar message.
"""

from collections.abc import Callable, Collection, Iterator
from functools import partial
from itertools import takewhile
from math import inf
from typing import Literal, NamedTuple

from model_check.kernel.shortening import Shortening, first_success
from model_check.simulator.bursts import Burst, units
from model_check.simulator.failures import HANG_COST
from model_check.simulator.move_removal import MoveRemoval, moves_before_healing
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage
from model_check.support.deadline import Deadline
from raft_ref import ElectionTimeout

COSTLY_LENGTH = 60
"""The length above which a run with bursts, or on servers in another process, is costly."""
ELECTION_REMOVAL_BUDGET = 3_000
"""The number of replayed moves without success after which no more elections are removed from a
costly run. The attempts grow quadratically with the number of elections."""
HASTY_BUDGET = 1_000
"""The number of moves that a hasty shortening may replay on a costly run after its first pass. Each
further pass takes quadratic time, and seldom removes much."""
MOST_HANGS = 30
"""Shortening is given up once crashed or hung servers have cost as much time as this many hangs."""
LARGE_RUN_MOVES = 150
"""The number of moves in bursts above which a run is large."""
LARGE_RUN_BUDGET = 10_000
"""The number of replayed moves after which shortening is given up if the run is still large."""

type Effort = Literal["thorough", "hasty", "verify"]
"""``thorough`` tries every removal, and ``hasty`` only those that often succeed. ``verify`` is for
a run that is probably minimal: it tries single moves, and is thorough only if one can go."""


class ShortenedRun[MessageT: RoutedMessage](NamedTuple):
    """The shortest run with the violation that was found."""

    run: Run[MessageT]
    is_complete: bool
    """Whether all attempts were made. The deadline or a budget may end them early."""


def with_moves_removed[MessageT: RoutedMessage](
    run: Run[MessageT], deadline: Deadline, effort: Effort, *, trusts_fingerprints: bool = False
) -> ShortenedRun[MessageT]:
    """Return ``run`` without the moves and features that its violation does not need. For
    ``trusts_fingerprints``, see `MoveRemoval`."""
    shortener = _Shortener(run, deadline, trusts_fingerprints=trusts_fingerprints)
    try:
        with deadline.interruptible(), deadline.phase("shortening the run"):
            shortener.shorten(effort)
    except _TooCostly:
        return ShortenedRun(shortener.run, is_complete=False)
    return ShortenedRun(shortener.run, is_complete=deadline.ended is None)


def length_of[MessageT: RoutedMessage](run: Run[MessageT]) -> int:
    """Return the number of moves of a run. A final fault-free phase without progress counts as one
    move."""
    return len(run.moves) if run.stall is None else run.stall.begins + 1


class _TooCostly(Exception):
    """Shortening has used up its budget."""


class _Shortener[MessageT: RoutedMessage]:
    """Tries removals on one run. A method that returns a bool says whether `run` has changed."""

    def __init__(
        self, run: Run[MessageT], deadline: Deadline, *, trusts_fingerprints: bool
    ) -> None:
        self._deadline = deadline
        self._first_servers = run.servers
        self._most_waste = run.servers.waste + MOST_HANGS * HANG_COST
        """The time lost to crashed or hung servers, counted in moves, at which shortening ends."""
        self._most_costly_steps = inf
        """The count of replayed moves beyond which nothing more is removed from a costly run."""
        self._removal: MoveRemoval[MessageT] = MoveRemoval(
            self._before_move, trusts_fingerprints=trusts_fingerprints
        )
        self._shortening: Shortening[Run[MessageT]] = Shortening(
            run, self._removal.without, length_of, deadline
        )

    @property
    def run(self) -> Run[MessageT]:
        """The shortest run so far."""
        return self._shortening.shortest

    def shorten(self, effort: Effort) -> None:
        """Make the attempts of ``effort``."""
        # The first replay records the checkpoints from which all attempts resume.
        self._shortening.accept(self._removal.replayed_on(self.run.servers, self.run))
        if effort == "verify":
            had_needless_move = self._remove_pieces(1, is_literal=True)
            if had_needless_move:
                self._shorten_thoroughly()
        elif effort == "hasty" and not self._is_large:
            self._shorten_hastily()
        else:
            self._shorten_thoroughly()

    # --- orders --------------------------------------------------------------------------------

    def _shorten_thoroughly(self) -> None:
        """Remove whole elections, then ever smaller pieces, then anything until nothing works."""
        self._remove_repetitions()
        self._remove_irrelevant_moves()
        if self._is_large:
            # The budget allows few attempts. Turning a feature off comes first: without membership
            # changes, the violation may prove to be a harmless deviation from the paper. Then come
            # the moves after a burst, which are the cheapest to remove.
            self._turn_off_feature()
            self._remove_pieces(1)
            self._remove_repetitions()
        self._remove_elections()
        size = len(self._units) // 4
        while size > 1:
            self._remove_pieces(size)
            self._remove_irrelevant_moves()
            size = min(size, len(self._units)) // 2
        self._repeat(
            usual=[self._remove_servers, self._remove_elections, partial(self._remove_pieces, 1)],
            last_resorts=[
                self._turn_off_feature,
                self._revive_server,
                self._simplify_event,
                self._remove_repetitions,
                partial(self._remove_pieces, 2),
                partial(self._remove_pieces, 1, is_literal=True),
            ],
        )

    def _shorten_hastily(self) -> None:
        """Remove pieces in one pass, then elections and small pieces until nothing works or
        `HASTY_BUDGET` is spent."""
        self._remove_repetitions()
        self._remove_irrelevant_moves()
        self._remove_growing_pieces()
        self._simplify()
        self._most_costly_steps = self._removal.steps + HASTY_BUDGET
        self._repeat(
            usual=[
                self._remove_servers,
                self._remove_elections,
                partial(self._remove_pieces, 2, is_hasty=True),
                partial(self._remove_pieces, 1, is_hasty=True),
            ],
            last_resorts=[self._simplify, partial(self._remove_pieces, 1, is_literal=True)],
        )

    def _repeat(
        self, usual: list[Callable[[], bool]], last_resorts: list[Callable[[], bool]]
    ) -> None:
        """Make passes until one changes nothing. A pass makes all ``usual`` attempts. Only if they
        fail, it tries the ``last_resorts``, up to the first that works."""
        while True:
            successes = [attempt() for attempt in usual]
            has_changed = any(successes) or first_success(attempt() for attempt in last_resorts)
            if not has_changed:
                return
            self._remove_irrelevant_moves()

    # --- the present run, and the budgets ------------------------------------------------------

    @property
    def _bursts(self) -> list[Burst]:
        return self._removal.bursts(self.run)

    @property
    def _units(self) -> list[Burst]:
        return units(self._shortening.length, self._bursts)

    @property
    def _is_large(self) -> bool:
        return sum(len(burst.positions) for burst in self._bursts) > LARGE_RUN_MOVES

    @property
    def _is_costly(self) -> bool:
        is_slow = bool(self._bursts) or not self.run.servers.is_white_box
        return is_slow and self._shortening.length > COSTLY_LENGTH

    def _before_move(self) -> None:
        self._deadline.check()
        is_spent = self._removal.steps > LARGE_RUN_BUDGET and self._is_large
        if is_spent or self._first_servers.waste >= self._most_waste:
            raise _TooCostly

    # --- attempts ------------------------------------------------------------------------------

    def _leave_out(
        self, positions: Collection[int], *, is_literal: bool = False, is_hasty: bool = False
    ) -> bool:
        """Try the run without the moves at ``positions``; see `MoveRemoval.without`."""
        is_spent = self._removal.steps > self._most_costly_steps and self._is_costly
        if is_spent or not positions:
            return False
        found = self._removal.without(self.run, positions, is_literal=is_literal, is_hasty=is_hasty)
        return self._shortening.accept(found)

    def _turn_off_feature(self) -> bool:
        return self._shortening.accept(self._removal.with_a_feature_less(self.run))

    def _revive_server(self) -> bool:
        return self._shortening.accept(self._removal.with_a_server_revived(self.run))

    def _simplify_event(self) -> bool:
        return self._shortening.accept(self._removal.with_a_simpler_event(self.run))

    def _simplify(self) -> bool:
        """Revive servers, and then simplify events, for as long as that works."""
        before = self.run
        for attempt in (self._revive_server, self._simplify_event):
            has_worked = True
            while has_worked:
                has_worked = attempt()
        return self.run is not before

    def _remove_irrelevant_moves(self) -> None:
        """In a costly run, remove at once all moves that did not influence the last step. If that
        fails, keep those that influenced any server: a property may depend on all servers."""
        if self._is_costly:
            is_removed = self._leave_out(self._removal.irrelevant(self.run, ()))
            if not is_removed:
                self._leave_out(self._removal.irrelevant(self.run, self.run.nodes))

    def _remove_servers(self) -> bool:
        """Try to remove all moves of one server, for each server."""
        before = self._shortening.length
        for node in self.run.nodes:
            moves = moves_before_healing(self.run)
            self._leave_out({position for position, move in enumerate(moves) if move.node == node})
        return self._shortening.length < before

    def _remove_elections(self) -> bool:
        """Remove stretches from one election timeout to another. A piece that begins or ends within
        an election rarely leaves a run that makes sense."""
        before = self._shortening.length
        is_removed = True
        while is_removed:
            limit = self._removal.steps + ELECTION_REMOVAL_BUDGET if self._is_costly else inf
            stretches = _between_timeouts(self.run, self._units)
            affordable = (stretch for stretch in stretches if self._removal.steps < limit)
            is_removed = bool(first_success(map(self._leave_out, affordable)))
        return self._shortening.length < before

    def _remove_pieces(
        self, size: int, *, is_literal: bool = False, is_hasty: bool = False
    ) -> bool:
        """Try to remove each piece of ``size`` units, from the end of the run backwards. The last
        move shows the violation, and stays."""
        before = self._shortening.length
        parts = self._units
        stride = size if size > 2 else 1  # pairs are tried at every position
        start = len(parts) - 1 - size
        while start > -size:
            piece = parts[max(start, 0) : start + size]
            positions = range(piece[0].start, piece[-1].positions.stop)
            is_removed = self._leave_out(positions, is_literal=is_literal, is_hasty=is_hasty)
            if is_removed:
                parts = self._units
            start = min(start, len(parts) - 1) - stride
        return self._shortening.length < before

    def _remove_growing_pieces(self) -> None:
        """Go backwards through the run once, and double the piece while removals succeed. All that
        follows a piece is then needed, so an attempt replays little, and soon shows its failure.

        The sizes are 1, 1, 2, 4, 8 and so on. A failure starts again at 1, and a single move that
        cannot be removed is passed over.
        """
        end = self._shortening.length - 1
        successes = 0
        while end > 0:
            start = max(0, end - 2 ** max(0, successes - 1))
            is_removed = self._leave_out(range(start, end), is_hasty=True)
            if is_removed or start == end - 1:
                end = min(start, self._shortening.length - 1)
            successes = successes + 1 if is_removed else 0

    def _remove_repetitions(self) -> bool:
        """Shorten each burst, the last first. If none shrinks, try to remove the same move from
        every repetition of one."""
        before = self._shortening.length
        earlier = self._bursts
        while earlier:
            last = earlier[-1]
            self._bisect_repetitions(last)
            earlier = [burst for burst in self._bursts if burst.start < last.start]
        if self._shortening.length < before:
            return True
        if self._is_large:
            return False
        same_moves = (
            burst.positions[offset :: burst.period]
            for burst in self._bursts
            for offset in range(burst.period)
        )
        return bool(first_success(map(self._leave_out, same_moves)))

    def _bisect_repetitions(self, burst: Burst) -> None:
        """Keep as few repetitions as possible. If a bug needs 65 of 100 commands, this tries 0, 50,
        75, 62 and so on, and ends at 65."""
        too_few = -1
        count = 0
        while too_few < count < burst.repetitions:
            is_enough = self._leave_out(burst.after(count))
            if is_enough:
                burst = burst._replace(repetitions=count)
            else:
                too_few = count
            count = (too_few + burst.repetitions) // 2


def _between_timeouts[MessageT: RoutedMessage](
    run: Run[MessageT], parts: list[Burst]
) -> Iterator[range]:
    """Yield the positions from one election timeout to a later one, the longest stretches first."""
    moves = moves_before_healing(run)
    starts = (part.start for part in parts if 0 < part.start < len(moves))
    timeouts = (start for start in starts if isinstance(moves[start].event, ElectionTimeout))
    cuts = [0, *timeouts]
    for distance in range(len(cuts) - 1, 0, -1):
        for start, end in zip(cuts, cuts[distance:], strict=False):
            # The events just before the later timeout stay, since its election may need them.
            timers = takewhile(
                lambda position: moves[position].event is not None, range(end - 1, start, -1)
            )
            yield range(start, min([end, *timers]))
