"""Letting a cluster finish what it has begun: the one loop that takes moves until a stated end."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from enum import Enum, auto
from typing import Any

from model_check.drive.run import Run, RunMove, SentMessage
from model_check.drive.servers import M
from raft_ref import NodeId

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code


class Stabilized(Enum):
    """Why no further move was taken."""

    QUIET = auto()
    """No move is left."""
    REACHED = auto()
    """The caller's goal is reached."""
    LIMIT = auto()
    """A move is left after the last one allowed. Servers may answer each other for ever."""
    VIOLATED = auto()
    """The run violates a property or a rule, or a server has failed."""


def never() -> bool:
    """The goal that is never reached."""
    return False


def any_message(sending: SentMessage[Any]) -> bool:
    """The filter that rejects no message."""
    return True


def stabilize(
    run: Run[M],
    among: Collection[NodeId],
    *,
    limit: int,
    until: Callable[[], bool] = never,
    only: Callable[[SentMessage[M]], bool] = any_message,
    take: Callable[[RunMove[M]], object] | None = None,
) -> Stabilized:
    """Complete writes, apply entries and deliver messages among these servers until none is left.

    No timer fires. Messages that ``only`` rejects stay under way. See `take_moves` for the end.
    """
    return take_moves(run, stabilizing(run, among, only), limit=limit, until=until, take=take)


def take_moves(
    run: Run[M],
    moves: Iterable[RunMove[M]],
    *,
    limit: int,
    until: Callable[[], bool] = never,
    take: Callable[[RunMove[M]], object] | None = None,
) -> Stabilized:
    """Take at most ``limit`` moves, ``until`` a goal is reached or the run violates something.

    ``take`` stands in for `Run.take`, for a caller that counts, records or checks the moves.
    """
    remaining, take = iter(moves), take or run.take
    while run.violated is None:
        if until():
            return Stabilized.REACHED
        if (move := next(remaining, None)) is None:
            return Stabilized.QUIET
        if (limit := limit - 1) < 0:
            return Stabilized.LIMIT
        take(move)
    return Stabilized.VIOLATED


def stabilizing(
    run: Run[M], among: Collection[NodeId], only: Callable[[SentMessage[M]], bool] = any_message
) -> Iterator[RunMove[M]]:
    """The moves of `stabilize`, for a chooser. Take each before asking for the next.

    Disks and apply threads finish first, in the order of ``among``; then the oldest message
    arrives. The moves may have no end.
    """
    yield from background_work(run, among)
    for move in deliveries(run, among, only):
        yield move
        yield from background_work(run, (move.node,))


def background_work(run: Run[M], among: Iterable[NodeId]) -> Iterator[RunMove[M]]:
    """The moves in which the disks and apply threads of these servers finish."""
    for node in among:
        while move := next(run.work_left((node,)), None):
            yield move


def deliveries(
    run: Run[M], among: Collection[NodeId], only: Callable[[SentMessage[M]], bool] = any_message
) -> Iterator[RunMove[M]]:
    """The deliveries among these servers, the oldest message first, and then of the answers.

    ``only`` is asked once about each message. On a link that keeps the order, a rejected message
    holds up those behind it.
    """
    links, present = run.links, frozenset(among)
    for sending in links.oldest_first():
        if present.issuperset(sending.link) and links.ahead_of(sending) is None and only(sending):
            yield RunMove(sending.link[1], None, sending)
