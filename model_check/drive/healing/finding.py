"""The finding of a healing phase that has failed: its cycle, if it has one, and its words."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from typing import Generic, NamedTuple

from model_check.drive.healing.unmet import UnmetGoal
from model_check.drive.run import Run
from model_check.drive.servers import M
from model_check.findings.stall import PROGRESS, Stall
from spec.describe import servers_text

SHOWN_PERIODS = 3
"""The periods that a finding without a cycle shows."""


class PeriodEnd(NamedTuple, Generic[M]):
    """The end of a period."""

    run: Run[M]
    lack: UnmetGoal
    key: Hashable
    """All that determines the next period."""


def with_stall(marks: Sequence[PeriodEnd[M]], stall: Stall, *, is_endless: bool) -> Run[M]:
    """The run up to the end of the first lap of a cycle, with ``stall`` and its explanation.

    ``is_endless`` says whether an exchange of messages was cut short.
    """
    exact = next(_returns([each.key for each in marks]), None)
    lap = exact or _recurring([*map(_kinds_between, marks, marks[1:])])
    run, lack, _ = marks[min(SHOWN_PERIODS, len(marks) - 1) if lap is None else lap[1]]
    cycle = None if lap is None else len(marks[lap[0]].run.moves)
    if lap:
        stall = replace(stall, goal=lack.words, key=lack.key)
    links = f"all links work but those of {servers_text(stall.down)}" if stall.down else ""
    words = [
        f"{stall.goal}, although from action {stall.begins + 1} on, "
        f"{links or 'all links work'}, and timers fire fairly"
    ]
    if is_endless:
        words.append("servers answer each other without end, which was cut short")
    if cycle is not None and cycle < len(run.moves):
        how = "for ever, in the same states" if exact else "with other numbers"
        words.append(f"actions {cycle + 1} to {len(run.moves)} repeat {how}")
    if not (exact and run.servers.is_transparent):
        words.append(f"this is a bounded finding, after {stall.timeouts} election timeouts")
    run.violated = PROGRESS
    run.stall = replace(
        stall,
        explanation="; ".join(words),
        cycle=cycle,
        is_exact=exact is not None,
    )
    return run


def _returns(keys: Sequence[Hashable]) -> Iterator[tuple[int, int]]:
    """The places of two equal keys, the earliest second one first."""
    return ((keys.index(key), place) for place, key in enumerate(keys) if key in keys[:place])


def _kinds_between(first: PeriodEnd[M], second: PeriodEnd[M]) -> object:
    moves = second.run.moves[len(first.run.moves) :]
    return tuple(
        (each.node, type(each.event), each.sending.link if each.sending else None) for each in moves
    )


def _recurring(periods: Sequence[object]) -> tuple[int, int] | None:
    """The first lap of what repeats to the end, three times or more: its beginning and end."""
    for end in range(1, len(periods)):
        for start in range(end):
            if start + 3 * (end - start) <= len(periods) and all(
                one == other for one, other in zip(periods[start:], periods[end:], strict=False)
            ):
                return start, end
    return None
