"""Runs a simulated cluster until it is quiet: its deliveries, disk writes and applies are done.

`stabilizing` yields the moves that finish pending work, `take_moves` executes any moves up to a
goal or a limit, and `stabilize` combines the two.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from enum import Enum, auto
from typing import Any

from model_check.simulator.polling import only_repeats, overdue_timeout
from model_check.simulator.run import Run, RunMove, SentMessage, delivery_of
from model_check.simulator.servers import RoutedMessage
from raft_ref import NodeId

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code


class Stabilized(Enum):
    """Why no further move was taken."""

    QUIET = auto()
    """No move is left to take. Messages may still be in flight: fetches and answers that only
    repeat themselves, messages that the caller's filter or choice of servers excludes, and those
    behind them on a link that keeps the order."""
    REACHED = auto()
    """The caller's goal is reached."""
    LIMIT = auto()
    """The limit was reached with moves left. Servers may answer each other for ever."""
    VIOLATED = auto()
    """The run violates a property or a rule, or a server has failed."""


def never() -> bool:
    """The goal that is never reached."""
    return False


def any_message(sent: SentMessage[Any]) -> bool:
    """The filter that rejects no message."""
    return True


def stabilize[MessageT: RoutedMessage](
    run: Run[MessageT],
    among: Collection[NodeId],
    *,
    limit: int,
    until: Callable[[], bool] = never,
    only: Callable[[SentMessage[MessageT]], bool] = any_message,
    take: Callable[[RunMove[MessageT]], object] | None = None,
) -> Stabilized:
    """Complete writes, apply entries and deliver messages among these servers until they are quiet.

    No timer fires. Messages that ``only`` rejects stay in flight. `take_moves` explains the rest.
    """
    return take_moves(run, stabilizing(run, among, only), limit=limit, until=until, take=take)


def take_moves[MessageT: RoutedMessage](
    run: Run[MessageT],
    moves: Iterable[RunMove[MessageT]],
    *,
    limit: int,
    until: Callable[[], bool] = never,
    take: Callable[[RunMove[MessageT]], object] | None = None,
) -> Stabilized:
    """Take at most ``limit`` moves, ``until`` a goal is reached or the run violates something.

    ``take`` stands in for `Run.take`, for a caller that counts, records or checks the moves.
    """
    remaining = iter(moves)
    take = take or run.take
    while run.violated is None:
        if until():
            return Stabilized.REACHED
        if (move := next(remaining, None)) is None:
            return Stabilized.QUIET
        if (limit := limit - 1) < 0:
            return Stabilized.LIMIT
        take(move)
    return Stabilized.VIOLATED


def stabilizing[MessageT: RoutedMessage](
    run: Run[MessageT],
    among: Collection[NodeId],
    only: Callable[[SentMessage[MessageT]], bool] = any_message,
    only_work: Callable[[RunMove[MessageT]], bool] | None = None,
) -> Iterator[RunMove[MessageT]]:
    """Yield the moves of `stabilize` without taking them. Take each before asking for the next.

    Disks and apply threads finish first, in the order of ``among``; then the oldest message
    arrives. Writes and apply turns that ``only_work`` rejects stay undone. The moves may have no
    end.
    """
    yield from background_work(run, among, only_work)
    for move in deliveries(run, among, only):
        yield move
        yield from background_work(run, (move.node,), only_work)


def retrying[MessageT: RoutedMessage](
    run: Run[MessageT], among: Collection[NodeId]
) -> Iterator[RunMove[MessageT]]:
    """Yield the moves of `stabilizing`, with the timeouts by which servers repeat lost requests."""
    yield from stabilizing(run, among)
    while timeout := overdue_timeout(run, among):
        yield timeout
        yield from stabilizing(run, among)


def background_work[MessageT: RoutedMessage](
    run: Run[MessageT],
    among: Iterable[NodeId],
    only: Callable[[RunMove[MessageT]], bool] | None = None,
) -> Iterator[RunMove[MessageT]]:
    """The moves in which the disks and apply threads of these servers finish their work, except for
    the moves that ``only`` rejects."""
    for node in among:
        while move := next(filter(only, run.work_left((node,))), None):
            yield move


def deliveries[MessageT: RoutedMessage](
    run: Run[MessageT],
    among: Collection[NodeId],
    only: Callable[[SentMessage[MessageT]], bool] = any_message,
) -> Iterator[RunMove[MessageT]]:
    """The deliveries among these servers, the oldest message first, and then of the answers.

    A message that ``only`` rejects is passed over for good; on a link that keeps the order, it
    holds up those behind it. Fetches and answers that only repeat themselves stay in flight.
    """
    links = run.links
    present = frozenset(among)

    def is_wanted(sent: SentMessage[MessageT]) -> bool:
        return present.issuperset(sent.link) and only(sent)

    for sent in links.oldest_first():
        if links.ahead_of(sent) is None and is_wanted(sent):
            if only_repeats(run, filter(is_wanted, run.pending)):
                return
            yield delivery_of(sent)
