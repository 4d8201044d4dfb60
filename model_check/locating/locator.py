"""Names the few places in a target's source at which to look for a bug.

The *target* is the Raft under test, and the *base* its build before the user's change. The check
repeats the run of a finding on a build with *probes*, which note the *blocks* of code that each
step executes. It gives that `Evidence` to `Locator.location`, which lists in this order:

1. the functions that differ from the base, if there is one;
2. the lines with a known part in the run: a `Clue`, the site of a crash, a statement that does what
   the broken rule is about, or a branch that passing runs seldom take (`contrast`);
3. for a stepped Raft, the functions that this run's steps execute, and passing steps seldom do.
"""

import re
from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass
from functools import cache, cached_property

from msgspec import structs

from model_check.building.base import BuiltBase
from model_check.building.changes import changed_lines
from model_check.building.probed import CodeFilter, ProbedBuild
from model_check.building.source_code import SourceFunction, code_lines
from model_check.findings.location import CauseLocation, Clue, CodePlace, Observation
from model_check.locating.contrast import RunContrast, Sign, SuspectBranch, suspect_branches
from model_check.locating.ranking import OF_RAFT, FunctionRanking, SuspectFunction, WeightedRun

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
    contrast: RunContrast | None = None
    """Whole runs for comparison. With these, no function is named by its rank alone."""
    answering: Set[int] = frozenset()
    """The blocks that have answered a wrong read."""
    observations: Sequence[Observation] = ()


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
            ranked = self._ranked_places(run, suspects, evidence.diverges_at)
            if evidence.contrast is not None:
                ranked = [place for place in ranked if place.changed]
            facts = self._facts(evidence, run, ranking, [it.function for it in suspects], stack)
            functions = _combined(facts, stack, ranked)[:MOST_FUNCTIONS]
        location = CauseLocation(
            cause=evidence.cause,
            functions=functions,
            stack=stack,
            diverges_at=evidence.diverges_at,
            observations=evidence.observations,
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
        functions: Sequence[SourceFunction],
        stack: Sequence[CodePlace],
    ) -> list[CodePlace]:
        """Return the lines with a known part in the run: those of the clues, and one in each
        further function. ``functions`` has the suspects in their order."""
        clues = dict[tuple[str, int], CodePlace]()
        for place in filter(None, map(self._place_of, evidence.clues)):
            clues.setdefault((place.file, place.line), place)
        branches = suspect_branches(self.build.table, evidence.contrast or RunContrast(), functions)
        others = [it.place for it in branches if _is_telling(it, run, stack)]
        # A general helper, such as a transport, may leak a goroutine without harm.
        waits = (it for it in evidence.clues if it.is_of_wait and not self._place_of(it))
        others += (place for it in waits for place in self._frames_of(it)[:1])
        if not evidence.crash or evidence.contrast is not None:
            others += run.slice.places(cache(ranking.code_of), functions)
            others += self._answering_place(evidence.answering, functions)
        if not stack:  # or they would push the site of the crash back
            others += (it.place for it in branches if it.sign < Sign.CIRCUMSTANCE)
        if not (clues or others or stack):
            others = [it.place for it in branches]
        named = {(place.file, place.name) for place in clues.values()}
        further = dict[tuple[str, str], CodePlace]()
        for place in (it for it in others if (it.file, it.name) not in named):
            further.setdefault((place.file, place.name), place)
        # A read that is only stale has lost no data, so a fault of the disk has merely exposed it.
        first, last = (further, clues) if evidence.answering else (clues, further)
        return [*first.values(), *last.values()][:MOST_FACTS]

    def _answering_place(
        self, blocks: Set[int], functions: Sequence[SourceFunction]
    ) -> Iterator[CodePlace]:
        """Yield the last of the ``blocks`` in the first of the ``functions`` that has any."""
        table = self.build.table
        probes = sorted(table.probes[block] for block in blocks)
        lines = {table.function_at(probe.file, probe.line): probe.line for probe in probes}
        for it in [function for function in functions if function in lines][:1]:
            yield CodePlace(name=it.name, file=it.file, line=lines[it], reason="answers the read")

    def _ranked_places(
        self, run: WeightedRun, suspects: Sequence[SuspectFunction], diverges_at: int | None
    ) -> list[CodePlace]:
        """Return a line of each of the ``suspects``. Changed functions lead, first those that run
        in the step ``diverges_at``."""
        table = self.build.table
        probes = (table.probes[block] for block in run.steps[diverges_at]) if diverges_at else ()
        diverging = {table.function_at(probe.file, probe.line) for probe in probes}
        first = self.changed.keys() & diverging
        kept = sorted(
            suspects, key=lambda it: (it.function not in first, it.function not in self.changed)
        )
        return [*map(self._suspicious_line, kept)]

    def _place_of(self, clue: Clue) -> CodePlace | None:
        """Return the innermost frame of ``clue`` that does not merely return its error, or for a
        wait the innermost of the Raft. The frame may be in the adapter, which often has the store.
        """
        frames = self._frames_of(clue)
        if clue.is_of_error:
            frames = [it for it in frames if not self._passes_error_on(it)] or frames[-1:]
        elif clue.is_of_wait:
            frames = [*filter(self._is_of_raft, frames)]
        elif clue.operation:
            frames = [it for it in frames if re.search(clue.operation, it.name)] or frames
        return frames[0] if frames else None

    def _frames_of(self, clue: Clue) -> list[CodePlace]:
        frames = self.build.stack(clue.stack, self.build.may_be_at_fault)
        return [structs.replace(frame, reason=clue.reason) for frame in frames]

    def _passes_error_on(self, call: CodePlace) -> bool:
        lines = self.build.table.sources[call.file].split("\n")[call.line - 1 :]
        # In Go, the call and its ``if err != nil { return err }`` take up to three lines.
        return bool(_PASSES_ERROR_ON.search("\n".join(lines[:3])))

    def _is_of_raft(self, frame: CodePlace) -> bool:
        """Whether the function of a frame has a word of Raft."""
        function = self.build.table.function_at(frame.file, frame.line)
        lines = code_lines(frame.file, self.build.table.sources[frame.file])
        own = lines[function.line - 1 : function.last_line] if function else ()
        return any(map(OF_RAFT.search, own))

    def _suspicious_line(self, suspect: SuspectFunction) -> CodePlace:
        """Return the suspicious line, or in a changed function the nearest change."""
        function = suspect.function
        changes = self.changed.get(suspect.function, [])
        line = min(changes, key=lambda line: abs(line - suspect.line), default=suspect.line)
        return CodePlace(name=function.name, file=function.file, line=line, changed=bool(changes))


def _is_telling(branch: SuspectBranch, run: WeightedRun, stack: Sequence[CodePlace]) -> bool:
    """Return whether a branch says more than the broken rule or the ``stack`` of a crash."""
    # The way to a crash is rare in any case.
    is_on_stack = any((it.file, it.name) == (branch.place.file, branch.place.name) for it in stack)
    if branch.sign != Sign.CAUSE or is_on_stack:
        return False
    is_unique = branch.share == 0
    if stack or run.is_of_step:  # these point to a statement themselves
        return is_unique and branch.is_at_server
    # A bare return mostly drops a stale message, as it should.
    is_harmless = branch.only_returns and not branch.silence
    return is_unique or (branch.is_at_server and not is_harmless)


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
