"""Chooses the few places that an answer names, for stepped Rafts and Rafts with threads alike.

A line whose part in the run is known comes before all statistics.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from functools import cache, cached_property

from msgspec import structs

from model_check.findings.location import CauseLocation, Clue, CodePlace
from model_check.targets.base import BuiltBase
from model_check.targets.locating.changes import changed_lines
from model_check.targets.locating.ranking import FunctionRanking, SuspectFunction, WeightedRun
from model_check.targets.probed import ProbedBuild
from model_check.targets.source_code import SourceFunction

MOST_FUNCTIONS, MOST_FACTS = 5, 3
"""The most places that are named for one cause, and the most among them with a reason."""
_PASSES_ERROR_ON = re.compile(r"\A\s*return\b|\breturn\b.*(?:\berr\b|Errorf)")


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

    def location(
        self,
        cause: int,
        ranking: FunctionRanking,
        run: WeightedRun,
        crash: str = "",
        facts: Iterable[CodePlace] = (),
        diverging: Collection[SourceFunction | None] = (),
    ) -> CauseLocation:
        """Return the location of a ``cause``, given the output of its ``crash``, if any.

        Changed functions lead, first those that run in the ``diverging`` step. The ``facts``
        follow, and then the site of the crash or the lines that the rule is about.
        Without facts, that site precedes all else.
        """
        build, changed = self.build, self.changed.keys()
        code = build.suspect_code(frozenset().union(ranking.counts, *run.steps))
        stack = build.stack(crash, code) if crash else []
        ranked = [
            it
            for it in ranking.suspects(run, [frame.name for frame in stack])
            if code(*it.function[:2]) or (it.function in changed and build.has_only_the_raft)
        ]
        effects = run.slice.places(cache(ranking.code_of), [it.function for it in ranked])
        least, first = ranked[0].score * run.least_share if ranked else 0, changed & diverging
        ranked = [it for it in ranked if it.score >= least or it.function in changed]
        ranked.sort(key=lambda it: (it.function not in first, it.function not in changed))
        places = [*map(self._suspicious_line, ranked)]
        known = dict[tuple[str, int], CodePlace]()
        for place in (it for it in facts if len(known) < MOST_FACTS):
            known.setdefault((place.file, place.line), place)
        for place in (it for it in effects if len(known) < MOST_FACTS and not crash):
            if all((it.file, it.name) != (place.file, place.name) for it in known.values()):
                known[place.file, place.line] = place
        named = {(it.file, it.name) for it in known.values()}
        places = [it for it in places if it.changed or (it.file, it.name) not in named]
        site = [it for it in stack[:1] if (it.file, it.line) not in known]
        places = [*known.values(), *with_crash_first(places, site)]
        places.sort(key=lambda place: bool(known) and not place.changed)
        located = CauseLocation(cause=cause, functions=places[:MOST_FUNCTIONS], stack=stack)
        return located.below(build.folder)

    def place_of(self, clue: Clue) -> CodePlace | None:
        """Return the innermost frame of ``clue`` that does not merely return its error. The frame
        may be in the adapter, which often has the store."""
        frames = self.build.stack(clue.stack, self.build.may_be_at_fault)
        while clue.is_of_error and len(frames) > 1:
            lines = self.build.table.sources[frames[0].file].split("\n")[frames[0].line - 1 :]
            if not _PASSES_ERROR_ON.search("\n".join(lines[:3])):
                break
            del frames[0]
        return structs.replace(frames[0], reason=clue.reason) if frames else None

    def _suspicious_line(self, suspect: SuspectFunction) -> CodePlace:
        """Return the suspicious line, or in a changed function the nearest change."""
        function, changes = suspect.function, self.changed.get(suspect.function, [])
        line = min(changes, key=lambda line: abs(line - suspect.line), default=suspect.line)
        return CodePlace(name=function.name, file=function.file, line=line, changed=bool(changes))
