"""Chooses the parts for a change, and for a night."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from fnmatch import fnmatchcase

from slow_checks.parts import Part
from slow_checks.record import Record

CHANGE_MINUTES = 20
NIGHT_MINUTES = 60


def is_below(file: str, path: str) -> bool:
    """Whether ``file`` is ``path`` or lies below it. A ``*`` in ``path`` matches within a name."""
    names, patterns = file.split("/"), path.split("/")
    return len(names) >= len(patterns) and all(map(fnmatchcase, names, patterns))


def affected(parts: Iterable[Part], files: Sequence[str], record: Record) -> dict[Part, str]:
    """The parts whose sources or tests include one of ``files``, each with such a file.

    First shards and short parts come first: both give more kinds of checks in the same time.
    """
    found = {}
    for part in sorted(parts, key=lambda part: (part.shard, record.minutes(part))):
        paths = part.tests, *part.sources
        if listed := [file for file in files if any(is_below(file, path) for path in paths)]:
            found[part] = listed[0]
    return found


def within_budget(parts: Iterable[Part], minutes: float, record: Record) -> list[Part]:
    """Each of ``parts`` that fits into the ``minutes`` that the parts before it have left."""
    chosen: list[Part] = []
    for part in parts:
        if record.total([*chosen, part]) <= minutes:
            chosen.append(part)
    return chosen


def nights(parts: Iterable[Part], minutes: float, record: Record) -> Iterator[list[Part]]:
    """The parts of each coming night. Those that have never run come first, then the oldest.

    A night always takes the first part that waits, so that even the longest gets its turn.
    """

    def last_run(part: Part) -> tuple[bool, str]:
        entry = record.entries.get(part.name)
        return (False, "") if entry is None else (True, entry.at)

    waiting = sorted(parts, key=last_run)
    while waiting:
        first, *others = waiting
        night = [first, *within_budget(others, minutes - record.minutes(first), record)]
        yield night
        waiting = [part for part in others if part not in night]
