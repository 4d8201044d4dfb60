"""Turns ranked functions into the few places that an answer names."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property

from model_check.findings.location import CodePlace
from model_check.targets.base import BuiltBase
from model_check.targets.locating.changes import changed_lines
from model_check.targets.locating.ranking import SuspectFunction
from model_check.targets.probed import CodeFilter, ProbedBuild
from model_check.targets.source_code import SourceFunction

MOST_FUNCTIONS = 5
"""The maximum number of functions that are named for one cause."""


def with_crash_first(places: list[CodePlace], stack: Sequence[CodePlace]) -> list[CodePlace]:
    """Return ``places`` with the crash site, the innermost frame of ``stack``, first. The site
    replaces the entry of its function, unless that entry is a changed line."""
    if not stack:
        return places
    site = stack[0]
    same = [place for place in places if (place.name, place.file) == (site.name, site.file)]
    # Several functions may have the same name.
    nearest = min(same, key=lambda place: abs(place.line - site.line), default=None)
    if nearest and nearest.line == site.line:
        site = nearest
    return [
        site,
        *(place for place in places if place != site and (place != nearest or place.changed)),
    ]


@dataclass(frozen=True)
class SuspectPlaces:
    """The places in the sources of ``build``, which may differ from those of a ``base``."""

    build: ProbedBuild
    base: BuiltBase | None

    @cached_property
    def changed(self) -> dict[SourceFunction, list[int]]:
        """The functions that differ from the base, with the first line of each change."""
        base = self.build.sources_of(self.base) if self.base else None
        return changed_lines(self.build.table.sources, base) if base else {}

    def of(
        self,
        suspects: Iterable[SuspectFunction],
        code: CodeFilter,
        stack: Sequence[CodePlace],
        diverging: Collection[SourceFunction | None] = (),
    ) -> list[CodePlace]:
        """Return the places of the first ``suspects`` in ``code``. The site of a crash leads, and
        then the changed functions, first those that run in the ``diverging`` step."""
        changed = self.changed.keys()
        first = changed & diverging
        ranked = sorted(
            suspects, key=lambda each: (each.function not in first, each.function not in changed)
        )
        places = [
            place
            for place in map(self._place_of, ranked)
            if code(place.file, place.name) or (place.changed and self.build.has_only_the_raft)
        ]
        return with_crash_first(places, stack)[:MOST_FUNCTIONS]

    def _place_of(self, suspect: SuspectFunction) -> CodePlace:
        """Return the suspicious line, or in a changed function the nearest change."""
        function, changes = suspect.function, self.changed.get(suspect.function, [])
        line = min(changes, key=lambda line: abs(line - suspect.line), default=suspect.line)
        return CodePlace(name=function.name, file=function.file, line=line, changed=bool(changes))
