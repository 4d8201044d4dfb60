"""Names the few places in a target's source at which to look for a bug.

The *target* is the Raft under test, and the *base* its build before the user's change. The check
repeats the run of a finding on a build with *probes*, which note the *blocks* of code that each
step executes. It gives that `Evidence` to `Locator.location`, which lists in this order:

1. the functions that differ from the base, if there is one;
2. the lines with a known part in the run: a `Clue`, the site of a crash, or a statement that does
   what the broken rule is about;
3. the functions that this run executes, and passing runs seldom do.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache, cached_property

from msgspec import structs

from model_check.building.base import BuiltBase
from model_check.building.changes import changed_lines
from model_check.building.probed import CodeFilter, ProbedBuild
from model_check.building.source_code import SourceFunction
from model_check.findings.location import CauseLocation, Clue, CodePlace
from model_check.locating.ranking import FunctionRanking, SuspectFunction, WeightedRun

MOST_FUNCTIONS = 5
"""The most places that are named for one cause."""
MOST_FACTS = 3
"""The most among them that have a known part in the run."""
_PASSES_ERROR_ON = re.compile(r"\A\s*return\b|\breturn\b.*(?:\berr\b|Errorf)")


type PassingSteps = tuple[frozenset[int], ...]
"""The blocks that each step of some runs without a violation executes."""


@dataclass(frozen=True, kw_only=True)
class Evidence:
    """All that a driver knows of the run of one cause."""

    cause: int
    """The number of the cause in the answer."""
    crash: str = ""
    """The output with the stack, if a server has crashed."""
    run: WeightedRun | None = None
    """The blocks of each step; None if the build has no probes."""
    passing: PassingSteps = ()
    """The steps with which those of `run` are compared."""
    clues: Sequence[Clue] = ()
    diverges_at: int | None = None
    """The number of the first step of `run` in which the base does something else."""


class Locator:
    """Finds places in the sources of ``build``, which may differ from those of a ``base``."""

    def __init__(self, build: ProbedBuild, base: BuiltBase | None = None) -> None:
        self.build = build
        self.base = base
        self._rankings: dict[PassingSteps, FunctionRanking] = {}

    @cached_property
    def changed(self) -> dict[SourceFunction, list[int]]:
        """The functions that differ from the base, with the first line of each change."""
        base = self.build.sources_of(self.base) if self.base else None
        return changed_lines(self.build.table.sources, base) if base else {}

    def location(self, evidence: Evidence) -> CauseLocation:
        """Return the places for one cause. Without probes, there is at most a crash's stack."""
        run = evidence.run
        # `code` tells which functions of the build may be named as suspects.
        if run is None:
            code = self.build.suspect_code(range(len(self.build.table.probes)))
            functions = []
            stack = self.build.stack(evidence.crash, code)
        else:
            ranking = self._ranking(evidence.passing)
            code = self.build.suspect_code(frozenset().union(ranking.counts, *run.steps))
            stack = self.build.stack(evidence.crash, code) if evidence.crash else []
            suspects = ranking.suspects(run, [frame.name for frame in stack])
            suspects = [it for it in suspects if self._may_be_named(it.function, code)]
            facts = self._facts(evidence, run, ranking, suspects)
            ranked = self._ranked_places(run, suspects, evidence.diverges_at)
            functions = _combined(facts, stack, ranked)[:MOST_FUNCTIONS]
        location = CauseLocation(
            cause=evidence.cause, functions=functions, stack=stack, diverges_at=evidence.diverges_at
        )
        return location.below(self.build.folder)

    def _ranking(self, passing: PassingSteps) -> FunctionRanking:
        if passing not in self._rankings:
            self._rankings[passing] = FunctionRanking(self.build.table, passing)
        return self._rankings[passing]

    def _may_be_named(self, function: SourceFunction, code: CodeFilter) -> bool:
        """Whether ``code`` admits the function, or it has changed in a build of only the Raft.
        The adapter of a dependency has all the words of Raft, and would take most places."""
        if self.build.only_drives_the_raft(function.file):
            return function in self.changed
        is_changed_raft = function in self.changed and self.build.has_only_the_raft
        return code(function.file, function.name) or is_changed_raft

    def _facts(
        self,
        evidence: Evidence,
        run: WeightedRun,
        ranking: FunctionRanking,
        suspects: Sequence[SuspectFunction],
    ) -> list[CodePlace]:
        """Return the lines with a known part in the run: those of the clues, and then, unless a
        server has crashed, one line in each function that does what the broken rule is about."""
        facts: list[CodePlace] = []
        for place in filter(None, map(self._place_of, evidence.clues)):
            if all((it.file, it.line) != (place.file, place.line) for it in facts):
                facts.append(place)
        if not evidence.crash:
            functions = [suspect.function for suspect in suspects]
            for place in run.slice.places(cache(ranking.code_of), functions):
                if all((it.file, it.name) != (place.file, place.name) for it in facts):
                    facts.append(place)
        return facts[:MOST_FACTS]

    def _ranked_places(
        self, run: WeightedRun, suspects: Sequence[SuspectFunction], diverges_at: int | None
    ) -> list[CodePlace]:
        """Return a line of each of the ``suspects`` that has changed or has a high enough score.
        Changed functions lead, first those that run in the step ``diverges_at``."""
        table = self.build.table
        probes = (table.probes[block] for block in run.steps[diverges_at]) if diverges_at else ()
        diverging = {table.function_at(probe.file, probe.line) for probe in probes}
        first = self.changed.keys() & diverging
        least_score = suspects[0].score * run.least_share if suspects else 0
        kept = [it for it in suspects if it.score >= least_score or it.function in self.changed]
        kept.sort(key=lambda it: (it.function not in first, it.function not in self.changed))
        return [*map(self._suspicious_line, kept)]

    def _place_of(self, clue: Clue) -> CodePlace | None:
        """Return the innermost frame of ``clue`` that does not merely return its error. The frame
        may be in the adapter, which often has the store."""
        frames = self.build.stack(clue.stack, self.build.may_be_at_fault)
        while clue.is_of_error and len(frames) > 1:
            lines = self.build.table.sources[frames[0].file].split("\n")[frames[0].line - 1 :]
            # In Go, the call and its ``if err != nil { return err }`` take up to three lines.
            if not _PASSES_ERROR_ON.search("\n".join(lines[:3])):
                break
            del frames[0]
        return structs.replace(frames[0], reason=clue.reason) if frames else None

    def _suspicious_line(self, suspect: SuspectFunction) -> CodePlace:
        """Return the suspicious line, or in a changed function the nearest change."""
        function = suspect.function
        changes = self.changed.get(suspect.function, [])
        line = min(changes, key=lambda line: abs(line - suspect.line), default=suspect.line)
        return CodePlace(name=function.name, file=function.file, line=line, changed=bool(changes))


def _combined(
    facts: list[CodePlace], stack: Sequence[CodePlace], ranked: list[CodePlace]
) -> list[CodePlace]:
    """Return the ``facts``, the site of the crash and the ``ranked`` places, without repetitions.
    Changed functions precede any facts. Without facts, the site of the crash precedes all else."""
    named = {(fact.file, fact.name) for fact in facts}
    others = [it for it in ranked if it.changed or (it.file, it.name) not in named]
    lines = {(fact.file, fact.line) for fact in facts}
    site = [frame for frame in stack[:1] if (frame.file, frame.line) not in lines]
    places = [*facts, *with_crash_first(others, site)]
    return sorted(places, key=lambda place: not place.changed) if facts else places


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
