"""Shortening a guided run: the order in which moves are left out, and how the rest is taken.

Without one move, the messages of the later ones have other terms and indexes. So a delivery names
its message not by its contents, but by the move that sent it. If that move is gone, the newest
message of the same kind on the link takes its place.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from itertools import pairwise, takewhile
from typing import Generic

from model_check.kernel.deadline import Deadline
from model_check.kernel.node import ExternalFailure
from model_check.kernel.shortening import Shortening, shorten
from model_check.oracle.guided.healing import heal
from model_check.oracle.guided.run import Run, RunMove, Sending
from model_check.oracle.guided.servers import M, Servers
from raft_ref import ElectionTimeout, NodeId, Receive

LONG = 60
"""If steps are scarce, a run of more moves first loses all those without an effect."""
FOR_ELECTIONS = 0.3
"""The share of scarce steps for the first removal of whole elections. A long run has so many pairs
of them that none would be left for the rest."""


def shortened(run: Run[M], deadline: Deadline | None = None) -> Run[M]:
    """``run`` without moves and features, until no single one can be left out.

    At the deadline, or on an interrupt, it is returned as it is then. If its progress stops, moves
    before its healing phase are left out, and the rest is healed anew.
    """
    return shortened_within(run, None, deadline or Deadline())[0]


def shortened_within(run: Run[M], steps: int | None, deadline: Deadline) -> tuple[Run[M], bool]:
    """`shortened`, with about so many steps of the servers; and whether these have sufficed."""
    recalled = _shortened_from_memory(run, steps, deadline) if steps else None
    shortest, is_minimal = recalled or _shortened(run, steps, deadline)
    if shortest is run or shortest.stall is None or run.servers.is_transparent:
        return shortest, is_minimal
    with deadline.finishing():  # so far, a cycle of fingerprints has counted as a stall
        before = Run.of(run.servers, (each.action for each in _moves(shortest)))
        healing = heal(before, shortest.stall.down)
    return (run, False) if healing.stall is None else (healing.run, is_minimal)


def _shortened_from_memory(
    run: Run[M], steps: int, deadline: Deadline
) -> tuple[Run[M], bool] | None:
    """Shorten ``run`` on `Servers.memoized`. None unless its own servers repeat the result."""
    try:
        if deadline.ended or (memoized := run.servers.memoized()) is None:
            return None
        start = run.copy()
        start.servers = memoized
        shortest, is_minimal = _shortened(start, steps, deadline)
    except ExternalFailure:  # if the adapter is at fault, that shows again
        return None
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
        return None
    if shortest is start:
        return None
    with deadline.finishing():
        repeated = _Retaking[M](lambda: None, None).on(run.servers, shortest)
    return None if repeated is None else (repeated, is_minimal)


def _shortened(run: Run[M], steps: int | None, deadline: Deadline) -> tuple[Run[M], bool]:
    retaking = _Retaking[M](deadline.check, steps)

    def order(shortening: Shortening[Run[M]]) -> None:
        shortening.leave_out(())
        if steps and shortening.length > LONG and (idle := retaking.idle(shortening.shortest)):
            shortening.leave_out(idle)
        with retaking.within(FOR_ELECTIONS):
            _leave_out_elections(shortening)
        size = shortening.length // 4
        while size > 1:
            _leave_out(shortening, size)
            size = min(size, shortening.length) // 2
        while (
            _leave_out_servers(shortening)
            | _leave_out_elections(shortening)
            | _leave_out(shortening, 1)
            or shortening.accept(retaking.with_a_feature_less(shortening.shortest))
            or shortening.accept(retaking.with_a_server_more(shortening.shortest))
            or _leave_out(shortening, 2)
        ):
            pass

    def within_steps(shortening: Shortening[Run[M]]) -> None:
        with retaking.within(1):
            order(shortening)

    shortest = shorten(run, retaking.without, within_steps, length=_length, deadline=deadline)
    return shortest, deadline.ended is None and not retaking.is_exhausted


def _moves(run: Run[M]) -> list[RunMove[M]]:
    """The moves before a healing phase that has failed."""
    return run.moves if run.stall is None else run.moves[: run.stall.begins]


def _length(run: Run[M]) -> int:
    """The last move stays, since it shows the violation. A healing phase counts as that move."""
    return len(run.moves) if run.stall is None else run.stall.begins + 1


def _leave_out_elections(shortening: Shortening[Run[M]]) -> bool:
    """Try to leave out all from one election timeout to a later one, the longest piece first.
    A piece that begins or ends within an election rarely leaves a run that makes sense."""
    moves = _moves(shortening.shortest)
    cuts = [0, *(at for at, it in enumerate(moves) if at and it.event == ElectionTimeout())]
    for distance in range(len(cuts) - 1, 0, -1):
        for start, end in zip(cuts, cuts[distance:], strict=False):
            # The timers that prepare the later election stay, if they are needed.
            timers = takewhile(lambda at: moves[at].event is not None, range(end - 1, start, -1))
            if shortening.leave_out(range(start, min([end, *timers]))):
                _leave_out_elections(shortening)
                return True
    return False


def _leave_out(shortening: Shortening[Run[M]], size: int) -> bool:
    """Try to leave out each piece of this size, the last one first."""
    before = shortening.length
    start = before - 1 - size
    while start > -size:
        shortening.leave_out(range(max(start, 0), start + size))
        start = min(start, shortening.length - 1) - (size if size > 2 else 1)
    return shortening.length < before


def _leave_out_servers(shortening: Shortening[Run[M]]) -> bool:
    """Try to leave out all moves of each server."""
    before = shortening.length
    for node in shortening.shortest.nodes:
        own = [place for place, move in enumerate(_moves(shortening.shortest)) if move.node == node]
        if own:
            shortening.leave_out(own)
    return shortening.length < before


class _OutOfSteps(Exception):
    pass


class _Retaking(Generic[M]):
    """Takes the shortest run so far again, until so many ``steps`` are taken.
    ``before_each`` is called before each move."""

    def __init__(self, before_each: Callable[[], None], steps: int | None) -> None:
        self._before_each = before_each
        self._most_steps, self._steps, self._share = steps, 0, 1.0
        self._first_waste: int | None = None
        self.is_exhausted = False
        self._prefixes: list[Run[M]] = []
        """The run that was returned last, before each of its moves."""

    @contextmanager
    def within(self, share: float) -> Iterator[None]:
        """End the block once this share of all steps is taken. It `is_exhausted` by the last."""
        outer, self._share = self._share, share
        try:
            yield
            self.is_exhausted = False
        except _OutOfSteps:
            self.is_exhausted = True
        finally:
            self._share = outer

    def on(self, servers: Servers[M], run: Run[M]) -> Run[M] | None:
        return self._take(run, servers, ())

    def without(self, run: Run[M], places: Collection[int]) -> Run[M] | None:
        return self._take(run, run.servers, places)

    def idle(self, run: Run[M]) -> set[int]:
        """The places of the moves that change no state, and send nothing that arrives."""
        origins = {each.sending.origin for each in run.moves if each.sending is not None}
        return {
            place
            for place, (before, after) in enumerate(pairwise(self._prefixes))
            if before.states == after.states and place not in origins
        }

    def with_a_feature_less(self, run: Run[M]) -> Run[M] | None:
        return next(
            filter(None, (self._take(run, each, ()) for each in run.servers.simpler())), None
        )

    def with_a_server_more(self, run: Run[M]) -> Run[M] | None:
        down = frozenset[NodeId]() if run.stall is None else run.stall.down
        tried = (self._take(run, run.servers, (), revived=each) for each in sorted(down))
        return next(filter(None, tried), None)

    def _take(
        self, old: Run[M], servers: Servers[M], without: Collection[int], revived: NodeId = 0
    ) -> Run[M] | None:
        """The other moves on ``servers``, if they lead to the same violation, and are fewer if any
        was left out. The server that is ``revived`` takes part in the healing phase."""
        self._check_steps(servers)
        shared = min([*without, len(self._prefixes) - 1]) if without and self._prefixes else 0
        prefixes = self._prefixes[:shared]
        run = (self._prefixes[shared] if shared else Run(servers, only=old.violated)).resume()
        places = {place: place for place in range(shared)}
        self._steps += 0 if servers.restores_at_once else shared
        for place in range(shared, len(_moves(old))):
            self._before_each()
            for each in () if place in without else _similar(run, old.moves[place], places):
                places[place] = len(run.moves)
                prefixes.append(run.copy())
                run.take(each)
                self._steps += 1
                if run.violated is None:
                    continue
                if run.label != old.label or len(run.moves) > len(old.moves) - bool(without):
                    return None
                if run.is_known():
                    return None
                self._prefixes = prefixes
                return run
        if old.stall is None or len(run.moves) > old.stall.begins - bool(without):
            return None
        down = old.stall.down - {revived}
        healing = heal(run, down, trusts_fingerprints=True, before_each=self._before_each)
        self._steps += healing.steps
        if healing.stall is None or healing.run.is_known():
            return None
        self._prefixes = [*prefixes, run]
        return healing.run

    def _check_steps(self, servers: Servers[M]) -> None:
        if self._first_waste is None:
            self._first_waste = servers.waste
        spent = self._steps + servers.waste - self._first_waste
        if self._most_steps is not None and spent >= self._most_steps * self._share:
            raise _OutOfSteps


def _similar(run: Run[M], move: RunMove[M], places: dict[int, int]) -> Iterator[RunMove[M]]:
    """The moves of ``run`` for a move of another run, whose moves are now at ``places``."""
    wanted = move.sending
    if wanted is None:
        assert move.event is not None
        yield from run.moves_for(move.node, move.event)
        return
    origin, kind = places.get(wanted.origin), _kind(wanted)
    possible = [
        each
        for each in (*run.delivered, *run.delayed, *run.deliverable())
        if each.link == wanted.link and (run.network == "fifo" or _kind(each) == kind)
    ]
    if possible:
        found = max(
            possible,
            key=lambda each: (
                each.origin == origin,
                each.message == wanted.message,
                each not in run.delivered,
                each.origin,
            ),
        )
        yield move._replace(sending=found)


def _kind(sending: Sending[M]) -> object:
    arrival = sending.arrival
    return type(arrival.message) if isinstance(arrival, Receive) else arrival
