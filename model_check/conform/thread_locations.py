"""Names the functions in which to look for a finding in a Raft with threads.

A crash has its stack. A run of the world is also repeated on the build with probes, and the world
notes the blocks of code that each step executes; see `model_check.conform.thread_suspects`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import count, islice
from pathlib import Path

import msgspec

from model_check.conform.thread_suspects import ProbedStep, ThreadRanking, likely_suspects
from model_check.findings.cause import Cause
from model_check.findings.location import CauseLocation
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.recorded.runner.process import RunSpec, printed_text
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.harness import Harness
from model_check.recorded.threaded.runs import HarnessRun, start_run
from model_check.recorded.threaded.search import seeds_from
from model_check.recorded.threaded.sources import Crash
from model_check.recorded.threaded.world.notes import RunSchedule
from model_check.targets.base import BuiltBase
from model_check.targets.coverage.meter import recording_hits
from model_check.targets.locating.places import SuspectPlaces
from model_check.targets.probed import ProbedBuild

OTHER_RUNS = 3
"""The number of runs with whose steps a finding's steps are compared."""


def can_locate(group: FindingGroup) -> bool:
    """Return whether the example of ``group`` has a stack, or can be repeated with probes."""
    return bool(group.run.world or _traceback(group))


def thread_locations(
    causes: Sequence[Cause[FindingGroup]],
    harness: Harness,
    build: ProbedBuild,
    base: BuiltBase | None,
    scratch: Path,
    on_progress: Callable[[str], None],
) -> Iterator[CauseLocation]:
    """Yield the location of each cause. ``scratch`` is an empty directory."""
    if not (harness.is_world and build.table.probes):
        for cause in causes if build.table.sources else ():
            yield build.crash_location(cause.number, _traceback(cause.worst))
        return
    hits = scratch / "hits"
    command = recording_hits(build.command, build.table, hits)
    probed, numbers = replace(harness, command=command, writable=(hits,)), count(1)

    def steps_of(
        seed: int, run: HarnessRun, schedule: RunSchedule | None, until: float
    ) -> list[ProbedStep]:
        on_progress(f"locating the findings: run {next(numbers)} of {OTHER_RUNS + len(causes)}")
        # The fault-free phase may be long, and only a finding in it needs it.
        is_needed = schedule is not None and until * 1e6 >= schedule.end
        settings = {"SPECTRA": 1, "OUTPUT": 0, "BRIEF": int(not is_needed)}
        ended = start_run(probed, RunSpec(seed=seed), scratch, run.options, schedule, settings)
        return [msgspec.json.decode(it, type=ProbedStep) for it in ended.notes.get("spectrum", ())]

    seeds = islice(seeds_from(1), OTHER_RUNS)
    usual = [step for seed in seeds for step in steps_of(seed, causes[0].worst.run, None, 0)]
    ranking, places = ThreadRanking(build.table, usual), SuspectPlaces(build, base)
    for cause in causes:
        finding, run = cause.worst.finding, cause.worst.run
        assert run.world is not None
        # A stall has no suspects but changed functions.
        until = 0 if finding.rule == PROGRESS and not base else finding.time
        steps, events = steps_of(run.seed, run, run.world.schedule, until), run.world.events
        code = build.protocol_code(frozenset().union(*(step.blocks for step in (*usual, *steps))))
        stack = build.stack(_traceback(cause.worst), code)
        ranked = ranking.suspects(finding, steps, events, [frame.name for frame in stack])
        likely = likely_suspects(
            finding, [it for it in ranked if code(it.function.file, it.function.name)]
        )
        suspects = [it for it in ranked if it in likely or it.function in places.changed]
        # The stack of a stall shows a goroutine that waits, and not the one that it waits for.
        functions = places.of(suspects, code, () if finding.rule == PROGRESS else stack)
        yield CauseLocation(cause=cause.number, functions=functions, stack=stack)


def _traceback(group: FindingGroup) -> str:
    """Return the text with the stack of the example's crash; empty if it has none."""
    for finding in filter(None, (group.finding, group.finding.harm)):
        if isinstance(finding.evidence, Crash) and group.run.world:
            return finding.evidence.traceback
    output = group.run.files.get("harness")
    return printed_text(output) if output and group.finding.rule == TOTALITY else ""
