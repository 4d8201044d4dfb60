"""Names the functions in which to look for a finding in a Raft with threads.

A crash has its stack. A run of the world is also repeated on the build with probes, and the world
notes the blocks of code that each *step* executes: a server's work until it is idle again. The
steps just before the events that prove the finding are compared with the steps of other runs; see
`model_check.targets.locating.ranking`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from pathlib import Path

import msgspec

from model_check.findings.cause import Cause
from model_check.findings.location import CauseLocation
from model_check.kernel.monitor import TOTALITY
from model_check.recorded.runner.process import RunSpec, printed_text
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.harness import Harness
from model_check.recorded.threaded.runs import HarnessRun, start_run
from model_check.recorded.threaded.search import seeds_from
from model_check.recorded.threaded.sources import Crash, RunFinding
from model_check.targets.base import BuiltBase
from model_check.targets.coverage.meter import recording_hits
from model_check.targets.locating.places import SuspectPlaces
from model_check.targets.locating.ranking import FunctionRanking
from model_check.targets.probed import ProbedBuild

OTHER_RUNS = 3
"""The number of runs with whose steps a finding's steps are compared."""
_VIOLATION, _EVIDENCE, _CONSEQUENCE, _ANY_STEP = 1.0, 0.5, 0.1, 0.01
"""The weights of the steps at a finding's last event, at its earlier events, at the events of its
consequence, and of all other steps before it."""
_DECAY = 1.0, 0.6, 0.4, 0.2
"""The factors for a server's last steps before an event. A sync or a pause splits a handler."""


class _Step(msgspec.Struct):
    t: float
    server: int
    blocks: frozenset[int]


def can_locate(group: FindingGroup) -> bool:
    """Return whether the example of ``group`` has a stack, or can be repeated with probes."""
    return bool(group.run.world or _traceback(group))


def thread_locations(
    causes: Sequence[Cause[FindingGroup]],
    harness: Harness,
    build: ProbedBuild,
    base: BuiltBase | None,
    scratch: Path,
) -> Iterator[CauseLocation]:
    """Yield the location of each cause. ``scratch`` is an empty directory."""
    if not (harness.is_world and build.table.probes):
        for cause in causes if build.table.sources else ():
            yield build.crash_location(cause.number, _traceback(cause.worst))
        return
    hits = scratch / "hits"
    command = recording_hits(build.command, build.table, hits)
    probed = replace(harness, command=command, writable=(hits,))

    def steps_of(run: HarnessRun, seed: int | None = None) -> list[_Step]:
        schedule = run.world.schedule if run.world and seed is None else None
        spec, settings = RunSpec(seed=seed or run.seed), {"SPECTRA": 1, "OUTPUT": 0}
        ended = start_run(probed, spec, scratch, run.options, schedule, settings)
        return [msgspec.json.decode(it, type=_Step) for it in ended.notes.get("spectrum", ())]

    seeds = islice(seeds_from(1), OTHER_RUNS)
    usual = [step.blocks for seed in seeds for step in steps_of(causes[0].worst.run, seed)]
    ranking, places = FunctionRanking(build.table, usual), SuspectPlaces(build, base)
    for cause in causes:
        finding, steps = cause.worst.finding, steps_of(cause.worst.run)
        spectra = [step.blocks for step in steps]
        code = build.protocol_code(frozenset().union(*usual, *spectra))
        stack = build.stack(_traceback(cause.worst), code)
        description, names = f"{finding.rule} {finding.summary}", [frame.name for frame in stack]
        suspects = ranking.suspects(spectra, _weights(steps, finding), description, names)
        functions = places.of(suspects, code, stack)
        yield CauseLocation(cause=cause.number, functions=functions, stack=stack)


def _weights(steps: Sequence[_Step], finding: RunFinding) -> list[float]:
    """Return how likely each step is to have caused ``finding``."""
    weights = [_ANY_STEP * (step.t <= finding.time) for step in steps]
    events = [(moment, _CONSEQUENCE) for moment in (finding.harm.moments if finding.harm else ())]
    events += [(moment, _EVIDENCE) for moment in finding.moments[:-1]]
    events += [(moment, _VIOLATION) for moment in finding.moments[-1:]]
    for moment, weight in events:
        earlier = (
            number
            for number, step in reversed([*enumerate(steps)])
            if step.t <= moment.time and moment.server in (None, step.server)
        )
        for number, factor in zip(earlier, _DECAY, strict=False):
            weights[number] = max(weights[number], weight * factor)
    return weights


def _traceback(group: FindingGroup) -> str:
    """Return the text with the stack of the example's crash; empty if it has none."""
    for finding in filter(None, (group.finding, group.finding.harm)):
        if isinstance(finding.evidence, Crash) and group.run.world:
            return finding.evidence.traceback
    output = group.run.files.get("harness")
    return printed_text(output) if output and group.finding.rule == TOTALITY else ""
