"""Makes the runs by which a finding is explained: its own run again, and others for comparison.

The runs are those of the *world*, the Go program that simulates a user's cluster. Here it notes
more than in a search: what the servers wait for at the end, the errors in their replies, and on a
build with probes the blocks of code that each step executes.

A *neighbour* of a finding's run has nearly its schedule: it lacks one fault, or has other timings.
If it passes, the code that only the finding's run executes is a likely cause.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain, islice
from pathlib import Path

import msgspec

from model_check.findings.base import kind_of
from model_check.findings.stall import PROGRESS
from model_check.locating.slicing import ProbedStep
from model_check.world.examples.attempts import MILLISECOND, needs_patience, schedule_of
from model_check.world.harness import Harness
from model_check.world.judges.file_calls import REPORTING
from model_check.world.judges.notes import RunSchedule
from model_check.world.judges.output import PrintedLine, lines_in
from model_check.world.judges.records import first_difference, records_of
from model_check.world.judges.run import judge_run
from model_check.world.runner.process import EndedRun, RunSpec
from model_check.world.runs import start_run, varied
from model_check.world.scenes import HASTY
from model_check.world.search import seeds_from
from model_check.world.sources import RunFinding
from model_check.world.tally import SimilarViolations

_RANDOM_RUNS = 10
_OTHER_TIMINGS = 4
_REMOVED_FAULTS = 4
"""The most random runs of a check, and the most neighbours of each kind."""
_MOST_COST = 20
"""The cost, in usual runs, after which no more random runs or neighbours are made."""
_SHORT_PATIENCE = 30
"""The election timeouts that a changed run gets for each step of its recovery."""


class _SpectrumNote(msgspec.Struct, gc=False):
    t: float
    server: int
    blocks: frozenset[int]


_STEP = msgspec.json.Decoder(_SpectrumNote)


@dataclass(frozen=True, kw_only=True)
class ExplainedRun:
    """A run with all that the world has noted. Times are in milliseconds."""

    noted: Sequence[tuple[str, str]] = ()
    """The kind and the text of each note."""
    steps: Sequence[ProbedStep] = ()
    printed: Sequence[PrintedLine] = ()
    findings: Sequence[RunFinding] = ()
    has_passed: bool = False
    is_example: bool = False
    """Whether it has the records of the finding's run, up to the finding or the end of its faults.
    Probes and reports may change the course of a run."""
    faults_end: float = 0
    cost: int = 1
    """The number of usual runs that take as long."""

    @property
    def stall(self) -> RunFinding | None:
        """The finding that the cluster has not recovered."""
        return next((it for it in self.findings if it.rule == PROGRESS), None)

    def finding_like(self, finding: RunFinding) -> RunFinding | None:
        """Return its first finding of the same kind."""
        kind = kind_of(finding.signature)
        return next((it for it in self.findings if kind_of(it.signature) == kind), None)


@dataclass(frozen=True)
class Explainer:
    """Makes runs like the example of a group of similar violations, in the folder ``scratch``."""

    harness: Harness
    scratch: Path
    on_run: Callable[[], None]

    def reporting_calls(self) -> Explainer:
        """Return the explainer whose servers also report their calls on files."""
        command = (*REPORTING, *self.harness.command)
        return replace(self, harness=replace(self.harness, command=command))

    def repetition(self, group: SimilarViolations) -> ExplainedRun:
        """Return the example's run. No stall is waited out if the finding shows earlier, too."""
        if group.finding.rule == PROGRESS or not needs_patience(group):
            hasty = self.changed(group, schedule_of(group))
            if hasty.finding_like(group.finding):
                return hasty
        return self._run(group, group.run.seed, schedule_of(group))

    def changed(self, group: SimilarViolations, schedule: RunSchedule) -> ExplainedRun:
        """Return the run with the example's seed and another schedule."""
        return self._run(group, group.run.seed, schedule._replace(patience=_SHORT_PATIENCE))

    def without_faults(self, group: SimilarViolations) -> ExplainedRun:
        """Return the run of a healthy cluster with the example's commands."""
        schedule = schedule_of(group)
        return self.changed(group, _without(schedule, schedule.faults))

    def neighbours(self, group: SimilarViolations) -> Iterator[ExplainedRun]:
        """Yield the example's neighbours, as many as `_MOST_COST` allows."""
        schedule = schedule_of(group)._replace(patience=_SHORT_PATIENCE)
        faults = schedule.faults
        removed = [faults, *([fault] for fault in faults[::-1][:_REMOVED_FAULTS] if faults[1:])]
        fewer = (self.changed(group, _without(schedule, it)) for it in removed if it)
        seeds = (varied(group.run.seed, number + 1) for number in range(_OTHER_TIMINGS))
        return _affordable(chain(fewer, (self._run(group, seed, schedule) for seed in seeds)))

    def random_runs(self, group: SimilarViolations) -> Iterator[ExplainedRun]:
        """Yield runs that show which code is usual, as many as `_MOST_COST` allows."""
        seeds = islice(seeds_from(1), _RANDOM_RUNS)
        return _affordable(self._run(group, seed | HASTY, None) for seed in seeds)

    def _run(
        self, group: SimilarViolations, seed: int, schedule: RunSchedule | None
    ) -> ExplainedRun:
        """Make and check a run. Without a ``schedule``, the seed chooses it."""
        settings = {"EXPLAIN": 1, "SPECTRA": 1, "OUTPUT": 1}
        spec = RunSpec(seed=seed)
        ended = start_run(self.harness, spec, self.scratch, group.run.options, schedule, settings)
        self.on_run()
        if "done" not in ended.notes:  # it explains nothing, and must not cost the verdict
            return ExplainedRun(cost=_MOST_COST)
        judged = judge_run(ended, self.harness, self.scratch / "history")
        steps = map(_STEP.decode, ended.notes.get("spectrum", ()))
        ends = (msgspec.json.decode(text)["t"] for text in ended.notes.get("faults_end", ()))
        is_alike = seed == group.run.seed and schedule and schedule[:2] == schedule_of(group)[:2]
        run = ExplainedRun(
            noted=[note for note in ended.noted if note[0] != "spectrum"],
            steps=[ProbedStep(it.t, it.server, it.blocks) for it in steps],
            printed=lines_in(ended.output().splitlines()),
            findings=judged.found,
            has_passed="recovered" in ended.notes and not judged.found,
            is_example=bool(is_alike) and _repeats(ended, group),
            faults_end=min(ends, default=0),
            cost=judged.world.cost,
        )
        ended.discard()
        return run


def _without(schedule: RunSchedule, removed: Sequence[object]) -> RunSchedule:
    return schedule._replace(items=tuple(it for it in schedule.items if it not in removed))


def _affordable(runs: Iterable[ExplainedRun]) -> Iterator[ExplainedRun]:
    """Yield ``runs``, which are made on demand, until they have cost `_MOST_COST`."""
    cost = 0
    for run in runs:
        yield run
        cost += run.cost
        if cost >= _MOST_COST:
            return


def _repeats(ended: EndedRun, group: SimilarViolations) -> bool:
    """Return whether a run has the records of the example, up to its finding or its recovery."""
    assert group.run.world is not None
    difference = first_difference(group.run.seed, group.run.world.records, records_of(ended))
    until = min(group.finding.time, schedule_of(group).end / MILLISECOND)
    return not (difference and difference.time < until)
