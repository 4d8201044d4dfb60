"""The JSON report of ``raft-ref conform`` on a Raft that owns its threads.

Such a Raft is checked by many random runs of a simulated cluster. The report has a `ThreadedCause`
for each presumed bug, with the one run that shows it best. The docstrings of the classes and their
fields become the descriptions in the JSON schema.
"""

from collections.abc import Mapping, Sequence
from typing import Literal

from model_check.building.coverage.meter import CodeCoverage
from model_check.building.library_part import CheckedLibrary
from model_check.conform.answer.source import source_notes
from model_check.conform.answer.threads import replay_of
from model_check.conform.answer.threads.scope import checks_left_out, faults_left_out, judges_of
from model_check.conform.answer.threads.story import other_rules, steps_of
from model_check.conform.report.parts import AcceptedPart, AgainstPart, accepted_parts, against_part
from model_check.conform.threads import ThreadedOutcome, ThreadedWork
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.controls import ControlResult
from model_check.findings.grouping import ViolationGroup
from model_check.findings.known import KnownMatch
from model_check.findings.location import CauseLocation
from model_check.findings.promises import LibraryPromise
from model_check.findings.settings import SettingValue, changed_settings
from model_check.output.report import Count, Report, ReportPart
from model_check.world.judges.notes import LeftOut, RunSizes
from model_check.world.judges.records import Difference
from model_check.world.sources import FindingSource
from model_check.world.tally import SimilarViolations, runs_of


class ThreadedCause(ReportPart, frozen=True, kw_only=True):
    """Similar findings, and the run that shows them best."""

    name: str
    """The violated rule or property, with the name of the symptom or the conditions in
    parentheses."""
    violates: str
    """The rule or property; `Totality` for a panic, or `Progress`."""
    key: str
    """The stable name of the kind of violation, as in a baseline."""
    detail: str
    """The violation in words, with `#` for numbers."""
    needs: Sequence[str]
    """The conditions that these runs had met before the violation, such as `torn write`."""
    runs: Count
    """The number of runs with this cause."""
    max_rate: float | None
    """The share of the runs in which the baseline allows this cause, if that share is exceeded."""
    also: Sequence[str]
    """The other rules and properties that those runs violate first."""
    summary: str
    consequence: str | None
    """The worst property that the run violates from there on."""
    seed: Count
    judge: FindingSource
    """The source of the finding. `wire`: the messages prove it. `history`: the clients' answers
    do. `harness`: it needs a view of the servers."""
    line: Count
    """The line of the recording at which the violation is proved."""
    steps: Sequence[str]
    recording: str
    """The path of the file with the run's messages."""
    history: str | None
    """The path of the file with the clients' operations."""
    output: str | None
    """The path of what the run has printed, such as the stack of a panic."""
    replay: Sequence[str]
    """The command that shows the violation again."""
    settings: Sequence[SettingValue] = ()
    """The settings of the run that are not at their defaults."""
    promise: LibraryPromise | None = None
    """The library's own promise, if the finding is that it is broken."""
    known: Sequence[KnownMatch] = ()
    candidates: Sequence[str] = ()
    """The names of the known races whose conditions the run had met, if the runs do not tell which
    one is at fault, if any. `known` is then empty."""
    why_new: str | None = None
    """With `--against`, the runs of both builds by which it counts as new, or why it may be old."""
    needs_both_versions: bool = False
    """Whether rolling upgrades show it, but neither the base nor the new code alone."""
    saved_run: str | None = None
    """For a project: the path of the file that `raft-ref conform replay` repeats."""
    fails: bool = True
    """Whether it is bad enough for `--fail-on`."""


class ThreadedScope(ReportPart, frozen=True, kw_only=True):
    """How much the runs of a project have checked."""

    judges: Mapping[str, Sequence[str]]
    """The checks that have applied, for each of `clients`, `states` and `messages` with any."""
    checks_left_out: Sequence[LeftOut]
    faults_left_out: Sequence[LeftOut]
    deviations: Sequence[str]
    """The ids of the allowed deviations that runs have needed."""
    repeated: Count
    """The number of runs that were made twice."""
    differences: Sequence[Difference]
    """Those of them that have differed."""
    scenes: Mapping[str, Count] = {}
    """The scenes that the Raft can play, each with the number of runs that show its goal."""
    missed_scenes: Mapping[str, str] = {}
    """Those whose goal no run shows, each with the reason."""
    largest: RunSizes | None = None


class ThreadedReport(Report, frozen=True, kw_only=True):
    """The verdict of `raft-ref conform` on a Raft that owns its threads."""

    command: Literal["conform threads"] = "conform threads"
    verdict: Literal["violates", "inconclusive", "conforms", "not reproduced"]
    """The verdict. With accepted findings alone it is `violates`, but the exit code is 0."""
    reason: str
    library: CheckedLibrary
    seed: Count
    runs: Count
    planned: Count
    reached: Mapping[str, Count]
    """The numbers of events such as elected leaders, summed over all runs."""
    causes: Sequence[ThreadedCause]
    """The causes that the baseline does not accept: unknown ones first, and then the worst."""
    doubts: Sequence[str]
    """The reasons why the check is incomplete."""
    unfinished_runs: Sequence[str] = ()
    """The paths of the saved runs that have ended at a limit, and so have no verdict."""
    baseline: Sequence[AcceptedPart]
    against: AgainstPart | None = None
    locations: Sequence[CauseLocation] = ()
    code_coverage: CodeCoverage | None = None
    availability_limits: Sequence[AvailabilityLimit] = ()
    """The stalls under a lasting fault that the library does not promise to avoid."""
    notes: Sequence[str] = ()
    """Warnings, such as on changed lines that no run has reached."""
    scope: ThreadedScope | None = None
    """Null for a library."""
    controls: Sequence[ControlResult] = ()
    """The results of the control runs, which are made only for a project that would pass."""


def threaded_report(outcome: ThreadedOutcome, reason: str) -> ThreadedReport:
    """Return the report on all runs. ``reason`` is the headline of their answer."""
    result = outcome.work.result
    verdict = outcome.verdict
    assert verdict in ("violates", "inconclusive", "conforms", "not reproduced")
    return ThreadedReport(
        verdict=verdict,
        reason=reason,
        library=outcome.target.library_part,
        seed=result.search.seed,
        runs=result.runs,
        planned=result.planned,
        reached=result.reached,
        causes=[_cause_part(cause, outcome) for cause in outcome.causes],
        doubts=result.inconclusive_reasons,
        unfinished_runs=[*map(str, result.unfinished)],
        baseline=accepted_parts(outcome.baseline.entries, outcome.baseline.seen),
        against=against_part(outcome.against),
        locations=outcome.locations,
        code_coverage=outcome.reached_code.coverage,
        availability_limits=outcome.availability_limits,
        notes=[*map(str, source_notes(outcome))],
        scope=_scope_part(outcome.work),
        controls=result.controls,
    )


def _scope_part(work: ThreadedWork) -> ThreadedScope | None:
    scope = work.result.scope
    if scope is None:
        return None
    return ThreadedScope(
        judges=judges_of(scope),
        checks_left_out=[*checks_left_out(work)],
        faults_left_out=[*faults_left_out(work)],
        deviations=sorted(scope.deviations),
        repeated=scope.repeated,
        scenes={scene.name: runs for scene, runs in work.result.scenes.items()},
        missed_scenes={scene.name: why for scene, why in work.result.missed_scenes.items()},
        largest=scope.sizes,
        differences=scope.differences,
    )


def _cause_part(
    cause: ViolationGroup[SimilarViolations], outcome: ThreadedOutcome
) -> ThreadedCause:
    group = cause.worst
    finding = cause.worst.finding
    files = {judge: str(path) for judge, path in group.run.files.items()}
    replay = replay_of(outcome, group)
    return ThreadedCause(
        name=group.name,
        violates=finding.rule,
        key=finding.signature.key,
        detail=finding.signature.detail,
        needs=sorted(group.signature.needs),
        runs=runs_of(cause.findings),
        max_rate=group.exceeded.max_rate if group.exceeded else None,
        also=other_rules(cause),
        summary=finding.summary,
        consequence=finding.consequence[0] if finding.consequence else None,
        seed=group.run.seed,
        settings=changed_settings(group.run.settings),
        promise=finding.promise,
        known=cause.known,
        candidates=cause.candidates,
        why_new=cause.why_new or None,
        needs_both_versions=group.needs_both_versions,
        judge=finding.judge,
        line=finding.line,
        steps=[f"{step.place}: {step.text}" for step in steps_of(group)],
        recording=files["wire"],
        history=files.get("history"),
        output=files.get("harness"),
        replay=[replay.path if word == replay.file else word for word in replay.command],
        saved_run=str(group.saved) if group.saved else None,
        fails=cause.fails,
    )
