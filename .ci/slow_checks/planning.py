"""Chooses the parts for a change, for a night and for a release."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property, partial
from math import ceil
from pathlib import Path

from slow_checks.changes import Changes, GitError, project_files
from slow_checks.distance import Dependencies, Distance, Link
from slow_checks.parts import PARTS, Part
from slow_checks.record import Record

BUDGET = 20
"""The minutes that the parts for a change may take, by default."""
NIGHT = 60
"""The minutes that a night should take."""


class Planner:
    """Compares the working tree in ``root`` with commits, to find the parts that have to run."""

    def __init__(self, root: Path, record: Record) -> None:
        self._root, self._record = root, record
        self._changes_since = cache(partial(Changes, root))

    @cached_property
    def _dependencies(self) -> Dependencies:
        return Dependencies(self._root, project_files(self._root))

    def affected(self, parts: Iterable[Part], commit: str) -> dict[Part, str]:
        """The parts that the changes since ``commit`` affect, nearest first, with the reasons."""
        distances: dict[str, dict[Part, Distance]] = defaultdict(dict)
        for part in parts:
            for file, distance in self._changed_dependencies(part, commit):
                distances[file][part] = distance
        return nearest_first(distances, self._record)

    def state(self, part: Part) -> tuple[bool, str]:
        """Whether a release still has to run ``part``, and the reason."""
        entry = self._record.entries.get(part.name)
        if entry is None:
            return True, "no recorded run"
        if entry.result != "passed":
            return True, f"{entry.result} at {entry.commit}"
        passed = f"passed at {entry.commit} in {entry.minutes:.1f} min"
        try:
            change = next(self._changed_dependencies(part, entry.commit), None)
        except GitError:
            return True, f"{passed}, but git does not find that commit"
        return (True, f"{passed}, but {change[0]} has changed") if change else (False, passed)

    def _changed_dependencies(self, part: Part, commit: str) -> Iterator[tuple[str, Distance]]:
        changes = self._changes_since(commit)
        for file in changes.files:
            distance = self._dependencies.distance(part, file)
            if distance is not None and changes.is_significant(file):
                yield file, distance
        for file in changes.settings_of(part):
            yield file, Distance(Link.OWN if file == PARTS else Link.SHARED)


def nearest_first(
    distances: Mapping[str, Mapping[Part, Distance]], record: Record
) -> dict[Part, str]:
    """The parts of some changed files in the order of priority, each with its reason.

    The nearest part of every file comes before the second nearest of any, so one file cannot take
    the whole budget. At equal distance, first shards go before second shards, and short parts
    before long ones: both give more kinds of checks in the same time.
    """
    candidates = []
    for file, of_file in distances.items():
        keys = {part: (of_file[part], part.shard, record.minutes(part)) for part in of_file}
        for rank, part in enumerate(sorted(keys, key=keys.__getitem__)):
            candidates.append(((rank, *keys[part]), part, of_file[part].explain(file)))
    reasons: dict[Part, str] = {}
    for _, part, reason in sorted(candidates, key=lambda candidate: candidate[0]):
        reasons.setdefault(part, reason)
    return reasons


def within_budget(parts: Iterable[Part], minutes: float, record: Record) -> list[Part]:
    """Each of ``parts`` that fits into the ``minutes`` that the parts before it have left."""
    chosen: list[Part] = []
    for part in parts:
        if record.total([*chosen, part]) <= minutes:
            chosen.append(part)
    return chosen


def next_piece(parts: Sequence[Part], minutes: float, record: Record) -> list[Part]:
    """Those of a release's remaining ``parts`` that run next, within ``minutes``.

    Background parts are spread evenly among the others, so that each piece has some to fill its
    idle time. Parts that have failed come last, or they could take the budget of every piece.
    """

    def priority(part: Part) -> tuple[bool, float]:
        queue = [other for other in parts if other.background == part.background]
        entry = record.entries.get(part.name)
        return entry is not None and entry.result == "failed", queue.index(part) / len(queue)

    return sorted(within_budget(sorted(parts, key=priority), minutes, record), key=parts.index)


def nights(parts: Sequence[Part], record: Record) -> list[list[Part]]:
    """``parts``, divided into nights of about equal length."""
    rotation: list[list[Part]] = [[] for _ in range(max(1, ceil(record.total(parts) / NIGHT)))]
    for part in sorted(parts, key=record.minutes, reverse=True):
        min(rotation, key=record.total).append(part)
    return rotation
