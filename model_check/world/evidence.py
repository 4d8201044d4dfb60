"""Gathers the `Evidence` by which the `Locator` finds a bug in a Raft with threads.

The locator names the functions in which the user should look for a bug. The *world* is the Go
program that simulates the user's cluster, and *probes* are added statements that record which
blocks of code run. The *example* of a bug is the one run that is shown for it.

A crash has its stack. A run of the world is also repeated on the build with probes, and the world
notes the blocks of code that each step executes, which `suspects` weights. If
the finding needs a fault of a disk, a further repetition reports the calls on files. Those
calls count only if its records are those of the finding's run.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from itertools import count, islice
from pathlib import Path

import msgspec

from model_check.building.coverage.meter import recording_hits
from model_check.building.probed import ProbedBuild
from model_check.findings.grouping import ViolationGroup
from model_check.findings.location import Clue
from model_check.findings.signature import MIN_SAMPLES
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.locating.locator import Evidence
from model_check.locating.slicing import ProbedStep
from model_check.world.harness import Harness
from model_check.world.judges.file_calls import DISK_CONDITIONS, REPORTING, file_clues
from model_check.world.judges.records import first_difference, records_of
from model_check.world.runner.process import EndedRun, RunSpec, printed_text
from model_check.world.runs import start_run
from model_check.world.search import seeds_from
from model_check.world.sources import Crash
from model_check.world.suspects import SHORTENED, weighted_run
from model_check.world.tally import SimilarViolations

OTHER_RUNS = 3
"""The number of runs with whose steps a finding's steps are compared."""
FEW_FAULTS = 12
"""A run with more faults was not shortened enough to show that it needs them."""


def can_locate(group: SimilarViolations) -> bool:
    """Return whether the example of ``group`` has a stack, or can be repeated with probes."""
    return bool(group.run.world or _traceback(group))


def threaded_evidence(
    causes: Sequence[ViolationGroup[SimilarViolations]],
    harness: Harness,
    build: ProbedBuild,
    scratch: Path,
    on_progress: Callable[[str], None],
) -> Iterator[Evidence]:
    """Yield the evidence of each cause. In the world, yield it again once other runs have been made
    for comparison, since the budget may end during those. ``scratch`` must be empty."""
    if not (harness.is_world and build.table.probes):
        for cause in causes if build.table.sources else ():
            yield Evidence(cause=cause.number, crash=_traceback(cause.worst))
        return
    hits = scratch / "hits"
    command = recording_hits(build.command, build.table, hits)
    probed = replace(harness, command=command, writable=(hits,))
    numbers = count(1)

    def report_run() -> None:
        on_progress(f"locating the findings: run {next(numbers)} of {OTHER_RUNS + len(causes)}")

    all_evidence = []
    for cause in causes:
        evidence = _evidence_of(cause, harness, probed, scratch)
        report_run()
        all_evidence.append(evidence)
        yield evidence
    # Each kind of step counts once, or all but heartbeats would seem rare.
    usual = set[frozenset[int]]()
    # SPECTRA notes the blocks of each step, and BRIEF leaves out the fault-free phase.
    settings = {"SPECTRA": 1, "OUTPUT": 0, "BRIEF": 1}
    options = causes[0].worst.run.options
    for seed in islice(seeds_from(1), OTHER_RUNS):
        ended = start_run(probed, RunSpec(seed=seed), scratch, options, None, settings)
        report_run()
        usual.update(step.blocks for step in _steps_of(ended))
    if usual:
        yield from (replace(evidence, passing=tuple(usual)) for evidence in all_evidence)


def _evidence_of(
    cause: ViolationGroup[SimilarViolations], harness: Harness, probed: Harness, scratch: Path
) -> Evidence:
    """Repeat the example of ``cause`` on the ``probed`` harness. For now, its steps are compared
    only with each other."""
    group = cause.worst
    assert group.run.world is not None
    needs = _needed_conditions(group)
    clues = _clues(group, needs, harness, scratch)
    ended, is_same = _repeated(group, probed, scratch, {"SPECTRA": 1})
    run = weighted_run(group.finding, needs, _steps_of(ended), group.run.world.events)
    if not is_same:  # it has the same faults, but the servers may have other roles
        anywhere = (it._replace(window="any server", along="") for it in run.slice.effects)
        run = run._replace(slice=run.slice._replace(effects=[*run.slice.effects, *anywhere]))
    return Evidence(
        cause=cause.number,
        # The stack of a stall shows a goroutine that waits, and not the one that it waits for.
        crash="" if group.finding.rule == PROGRESS else _traceback(group),
        run=run,
        passing=tuple({*map(frozenset, run.steps)}),
        clues=clues,
    )


def _needed_conditions(group: SimilarViolations) -> frozenset[str]:
    """Return the conditions, such as a lost write, that the example seems to need."""
    needs = group.needs & group.finding.signature.needs
    schedule = group.run.world.schedule if group.run.world else None
    if schedule and len(schedule.faults) <= FEW_FAULTS:
        needs |= {SHORTENED}
    elif schedule and group.runs < MIN_SAMPLES:
        needs &= group.run.unusual  # it may have met the others by chance
    return needs | group.run.unusual if group.lost_files else needs


def _clues(
    group: SimilarViolations, needs: Set[str], harness: Harness, scratch: Path
) -> list[Clue]:
    """Return the holders of locks in a stall, and the calls on files behind a needed disk fault."""
    finding = group.finding
    clues = [*finding.evidence.clues] if isinstance(finding.evidence, Crash) else []
    if needs & DISK_CONDITIONS:
        reporting = replace(harness, command=(*REPORTING, *harness.command))
        ended, is_same = _repeated(group, reporting, scratch, {})
        if is_same:
            files = {loss.file for loss in group.lost_files or ()}
            clues += file_clues(ended.noted, finding, needs, files)
    return clues


def _steps_of(ended: EndedRun) -> list[ProbedStep]:
    notes = map(msgspec.json.decode, ended.notes.get("spectrum", ()))
    return [ProbedStep(it["t"], it["server"], frozenset(it["blocks"])) for it in notes]


def _repeated(
    group: SimilarViolations, harness: Harness, scratch: Path, settings: Mapping[str, int]
) -> tuple[EndedRun, bool]:
    """Return the example's run on ``harness``, and whether it is the same up to the finding."""
    run = group.run
    finding = group.finding
    assert run.world is not None
    end = schedule.end / 1e6 if (schedule := run.world.schedule) else 0
    # The fault-free phase may be long, and only a finding in it needs it.
    settings = {**settings, "OUTPUT": 0, "BRIEF": int(finding.time < end)}
    ended = start_run(harness, RunSpec(seed=run.seed), scratch, run.options, schedule, settings)
    difference = first_difference(run.seed, run.world.records, records_of(ended))
    return ended, not (difference and difference.time < min(finding.time, end))


def _traceback(group: SimilarViolations) -> str:
    """Return the text with the stack of the example's crash; empty if it has none."""
    for finding in filter(None, (group.finding, group.finding.harm)):
        if isinstance(finding.evidence, Crash) and group.run.world:
            return finding.evidence.traceback
    output = group.run.files.get("harness")
    return printed_text(output) if output and group.finding.rule == TOTALITY else ""
