"""Decides the verdict on a library with threads, and defines its JSON report.

A Raft library that owns its threads cannot be fed single events. So its *harness*, a Go program,
runs a whole cluster under random faults, once for each seed. It records the messages (the *wire*)
and the clients' operations (the *history*). Similar violations of many runs form a *cause*. A
*baseline* is the user's file of known findings, which do not fail the check. Nor do *old* findings,
which ``--against`` also sees in an earlier build, the *base*.

A *promise* is a guarantee beyond Raft in the library's documentation. A *symptom* is the harness's
name for a finding that it recognises directly. Races are instead named by the rare (*unusual*)
conditions that precede them.
"""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import Literal

from msgspec import structs

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.known import KnownMatch
from model_check.findings.location import CauseLocation
from model_check.findings.promises import LibraryPromise
from model_check.findings.settings import SettingValue, changed_settings, settings_phrase
from model_check.present.json.against import AgainstPart, against_part
from model_check.present.json.conform import KnownPart, known_parts
from model_check.present.json.report import Count, Report, ReportPart
from model_check.present.text.against import nothing_new
from model_check.present.text.summary import count
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.finding_text import described
from model_check.recorded.threaded.runs import HarnessRun
from model_check.recorded.threaded.search import ThreadedResult
from model_check.recorded.threaded.sources import FindingSource
from model_check.targets.coverage.meter import CodeCoverage
from model_check.targets.library_part import LibraryPart
from model_check.targets.target import Target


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
    """With `--against`, the runs of both builds by which it counts as new."""


class ThreadedReport(Report, frozen=True, kw_only=True):
    """The verdict of `raft-ref conform` on a library that owns its threads."""

    command: Literal["conform threads"] = "conform threads"
    verdict: Literal["violates", "inconclusive", "conforms"]
    """The verdict. With known findings alone it is `violates`, but the exit code is 0."""
    reason: str
    library: LibraryPart
    seed: Count
    runs: Count
    planned: Count
    reached: Mapping[str, Count]
    """The numbers of events such as elected leaders, summed over all runs."""
    causes: Sequence[ThreadedCause]
    """The causes that the baseline does not accept: unknown ones first, and then the worst."""
    doubts: Sequence[str]
    """The reasons why the check is incomplete."""
    baseline: Sequence[KnownPart]
    against: AgainstPart | None = None
    locations: Sequence[CauseLocation] = ()
    code_coverage: CodeCoverage | None = None
    availability_limits: Sequence[AvailabilityLimit] = ()
    """The stalls under a lasting fault that the library does not promise to avoid."""
    notes: Sequence[str] = ()
    """Warnings, such as on changed lines that no run has reached."""


def threaded_report(outcome: ThreadedResult, target: Target) -> ThreadedReport:
    """Return the report on all runs. A new cause outweighs an incomplete check."""
    assert target.library_part is not None  # only libraries have a harness
    causes = [_cause_part(cause, outcome, target) for cause in outcome.causes]
    verdict: Literal["violates", "inconclusive", "conforms"] = "violates"
    against = against_part(base.name, outcome.old) if (base := outcome.search.base) else None
    if causes:
        place = f" at line {causes[0].line} of a recording" if causes[0].line else ""
        reason = causes[0].violates + place
        if len(causes) > 1:
            reason += f", and {count(len(causes) - 1, 'more cause')}"
    elif outcome.inconclusive_reasons:
        verdict, reason = "inconclusive", outcome.inconclusive_reasons[0]
    elif against and against.old:
        reason = nothing_new(against)
    elif outcome.seen:
        reason = f"nothing new; the baseline accepts {count(len(outcome.seen), 'known finding')}"
    else:
        verdict, reason = "conforms", "no run breaks a rule, and each recovers from its faults"
    return ThreadedReport(
        verdict=verdict,
        reason=reason,
        library=target.library_part,
        seed=outcome.search.seed,
        runs=outcome.runs,
        planned=outcome.search.runs,
        reached=outcome.reached,
        causes=causes,
        against=against,
        doubts=outcome.inconclusive_reasons,
        baseline=known_parts(outcome.search.baseline, outcome.seen),
        availability_limits=[_with_run(limit, run, target) for limit, run in outcome.limits],
    )


def _with_run(limit: AvailabilityLimit, run: HarnessRun, target: Target) -> AvailabilityLimit:
    """Return ``limit`` with the settings of its run, and the command that repeats it."""
    replay = ["raft-ref", "conform", "replay", str(run.seed), *target.arguments, *_options(run)]
    return structs.replace(limit, settings=settings_phrase(run.settings), replay=shlex.join(replay))


def _options(run: HarnessRun) -> list[str]:
    return [f"--option={name}={value}" for name, value in run.options.items()]


def _cause_part(cause: FindingGroup, outcome: ThreadedResult, target: Target) -> ThreadedCause:
    """Return a cause as the report has it.

    Its replay command checks the saved file that proves it. For a finding of the harness, the
    command repeats the run, if the seed does so.
    """
    finding, seed = cause.finding, cause.run.seed
    files = {judge: str(path) for judge, path in cause.run.files.items()}
    replay = ["wire", files["wire"]]
    if finding.judge == "history":
        replay = ["linearizable", files["history"]]
    elif finding.judge == "harness" and seed not in outcome.unrepeated:
        replay = ["conform", *target.arguments, "--seed", str(seed), "--stop-at-first"]
        replay += _options(cause.run)
    mark = finding.symptom or " and ".join(sorted(cause.signature.needs))
    if finding.promise:
        mark = ", ".join([finding.signature.key, *sorted(cause.needs & cause.run.unusual)])
    return ThreadedCause(
        name=f"{finding.rule} ({mark})" if mark else finding.rule,
        violates=finding.rule,
        key=finding.signature.key,
        detail=finding.signature.detail,
        needs=sorted(cause.signature.needs),
        runs=cause.runs,
        max_rate=cause.exceeded.max_rate if cause.exceeded else None,
        also=sorted(cause.also - {finding.rule}),
        summary=finding.summary,
        consequence=finding.harm[0] if finding.harm else None,
        seed=seed,
        settings=changed_settings(cause.run.settings),
        promise=finding.promise,
        known=cause.known,
        candidates=cause.candidates,
        why_new=cause.why_new or None,
        judge=finding.judge,
        line=finding.line,
        steps=[f"{step.place}: {step.text}" for step in described(finding).steps],
        recording=files["wire"],
        history=files.get("history"),
        output=files.get("harness"),
        replay=["raft-ref", *replay],
    )
