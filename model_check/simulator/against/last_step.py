"""Shortens a failing run without changing which bug its last step shows.

When a changed build of a Raft is compared with an earlier one, each violation must be classed as
new or old. `similar` shortens the run for that. Ordinary shortening keeps any violation of the same
rule, and so may trade a new bug for an old one. Here the last step must also keep its `StepEffect`:
which parts of the state it changes, and which kinds of messages it sends.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from operator import ne
from typing import Any, NamedTuple

from model_check.findings.signature import Signature
from model_check.kernel.shortening import Shortening, in_sweeps, omitting, sweep
from model_check.simulator.against.nearby import progress_of
from model_check.simulator.against.replay import Occurrence, TolerantReplay
from model_check.simulator.move_removal import kind_of_message
from model_check.simulator.run import RunMove
from model_check.simulator.servers import Servers
from model_check.support.deadline import Deadline

MOST_STEPS = 60_000
"""The number of replayed moves after which shortening gives up."""


class StepEffect(NamedTuple):
    """The effect of a step, without the numbers that differ from run to run."""

    changes: tuple[bool, ...]
    """For each part of its server's `progress_of`, whether it has changed."""
    sent: frozenset[object]
    """The kinds of its messages."""


class _EffectReplay(TolerantReplay):
    _before: tuple[int, ...] = ()

    def take(self, position: int, move: RunMove[Any] | None) -> list[Signature]:
        self._before = progress_of(self.run, self.occurrence.moves[position].node)
        return super().take(position, move)

    def effect(self) -> StepEffect | None:
        """Take all moves, and return the effect of the last; None if it lacks the violation."""
        if not self.shows_violation():
            return None
        after = progress_of(self.run, self.occurrence.moves[-1].node)
        kinds = frozenset(map(kind_of_message, self.run.sent))
        return StepEffect(tuple(map(ne, self._before, after, strict=False)), kinds)


def effect_of(
    occurrence: Occurrence, servers: Servers[Any], before_each: Callable[[], None]
) -> StepEffect | None:
    """Return the effect of the violating step on ``servers``; None if they do not repeat it."""
    return _EffectReplay(occurrence, servers, before_each).effect()


def shortened_to_last_step(
    occurrence: Occurrence, servers: Servers[Any], before_each: Callable[[], None]
) -> Occurrence:
    """Return ``occurrence`` with fewer moves before its last move, which keeps its violation and
    its effect on ``servers``. Earlier violations are ignored."""
    effect = effect_of(occurrence, servers, before_each)
    if effect is None:
        return occurrence
    replayed_moves = 0

    def without(longer: Occurrence, places: Collection[int]) -> Occurrence | None:
        nonlocal replayed_moves
        if replayed_moves >= MOST_STEPS:
            return None
        attempt = replace(longer, moves=[*omitting(longer.moves, places)])
        replay = _EffectReplay(attempt, servers, before_each)
        has_same_effect = replay.effect() == effect
        replayed_moves += len(replay.run.moves)
        return replace(longer, moves=replay.run.moves) if has_same_effect else None

    shortening = Shortening(occurrence, without, lambda it: len(it.moves) - 1, Deadline())
    size = len(occurrence.moves) // 2
    while size > 1:
        sweep(shortening, size)
        size //= 2
    in_sweeps(shortening)
    return shortening.shortest
