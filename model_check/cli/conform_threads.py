"""``raft-ref conform --library`` for a library that owns its threads."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Protocol

import click
from msgspec import structs

from model_check.cli.against import AgainstOptions
from model_check.cli.answers import show_lines
from model_check.cli.baseline import BaselineOptions
from model_check.cli.changed_lines import change_notes
from model_check.cli.coverage import require_coverage
from model_check.cli.exit_codes import exit_code
from model_check.cli.options.adapter import AdapterOptions
from model_check.cli.options.budget import deadline_of
from model_check.cli.options.building import build_session
from model_check.cli.options.project import chosen, project_use
from model_check.cli.options.usage import given, refuse
from model_check.cli.output import live_status, require_writable, usable, write_json
from model_check.cli.plan import PlanOptions
from model_check.cli.sinks import Sinks
from model_check.conform.known_bugs import BugNames
from model_check.findings.base import kind_of
from model_check.findings.baseline_file import NewEntry
from model_check.findings.known import unknown_first
from model_check.findings.location import CauseLocation
from model_check.findings.races import accepts
from model_check.findings.signature import Signature
from model_check.kernel.deadline import Deadline
from model_check.kernel.machine import cores
from model_check.kernel.monitor import TOTALITY
from model_check.plan.checking import MOST_WORKERS
from model_check.plan.junit import causes_as_junit
from model_check.present.text.locations import location_annotations
from model_check.raft.bounds import Bounds
from model_check.recorded.runner.process import printed_text
from model_check.recorded.threaded.against import ThreadedBase
from model_check.recorded.threaded.answer import (
    cause_texts,
    threaded_answer,
    threaded_headline,
    threaded_lines,
)
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.functions import unshared_functions
from model_check.recorded.threaded.report import ThreadedReport, threaded_report
from model_check.recorded.threaded.search import (
    RUNS,
    ThreadedResult,
    ThreadedSearch,
    findings_of_seed,
    search_runs,
)
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.protocol.cluster import Adapter
from model_check.targets.base import BuiltBase
from model_check.targets.known_bugs import signatures_of
from model_check.targets.measuring import ChangeRecorder, CoverageRecorder
from model_check.targets.probed import ProbedBuild
from model_check.targets.target import Target
from raft_ref.entry.github import annotation

_APPLICABLE = frozenset(
    {
        *("path", "library_name", "source", "baseline_path", "update_baseline", "depth", "seed"),
        *("max_seconds", "workers", "stop_at_first", "verbose", "json_path", "junit_path"),
        *("github", "schedule_path", "coverage_path", "against", "adapter_options"),
    }
)
"""The parameters of ``raft-ref conform`` that apply to such a library. All others are refused."""
_LARGEST_SEED = (1 << 63) - 1


class _Options(Protocol):
    """The other options of ``raft-ref conform`` that apply."""

    @property
    def play(self) -> RunSelection: ...
    @property
    def baseline(self) -> BaselineOptions: ...
    @property
    def base(self) -> AgainstOptions: ...
    @property
    def adapter(self) -> AdapterOptions: ...
    @property
    def sinks(self) -> Sinks: ...
    @property
    def max_seconds(self) -> float | None: ...
    @property
    def schedule_path(self) -> str | None: ...
    @property
    def coverage_path(self) -> Path | None: ...
    @property
    def github(self) -> bool: ...


def conform_threads(target: Target, options: _Options, plan_options: PlanOptions) -> int:
    """Check the library, write the results, and return the exit code."""
    plan, baseline = options.play, options.baseline
    json_path, keep = options.sinks.json_path, options.schedule_path
    _require_applicable(target)
    if file := project_use().file:
        click.echo(f"using {file}", err=True)
    if plan.seed > _LARGEST_SEED:
        raise click.UsageError(f"--seed must be at most {_LARGEST_SEED}")
    require_writable(json_path, plan_options.junit_path)
    known = baseline.read(target, json_path, plan_options.junit_path, options.coverage_path)
    settings, session = options.adapter.unbuilt(Bounds().servers), build_session()
    require_coverage(path := options.coverage_path, target)
    coverage = CoverageRecorder(target, settings, path, session) if path else None
    if keep is not None:
        with usable(Path(keep)):
            Path(keep).mkdir(parents=True, exist_ok=True)
    with options.base.chosen() as against:
        base = None if against is None else target.base(against, settings, session)
    harness = target.command(session)
    changes = ChangeRecorder(target, settings, base, coverage, session) if base else None
    recorder = changes or coverage
    runs = ThreadedSearch(
        harness=Path((recorder.command if recorder else harness)[0]),
        unusual=target.unusual_conditions,
        limits=target.limits,
        runs=RUNS[plan_options.depth],
        seed=plan.seed,
        workers=plan.workers or min(cores(), MOST_WORKERS),
        stop_at_first=plan_options.stop_at_first,
        baseline=known,
        known=signatures_of(target.known_bugs),
        options=dict(options.adapter.adapter_options),
        base=_threaded_base(base, target, Path(harness[0])) if base else None,
        keep=None if keep is None else Path(keep),
    )
    outcome = _carried_out(runs, target, settings, deadline_of(options.max_seconds))
    if baseline.update_baseline:
        outcome = _update_baseline(outcome, baseline, target)
    report = threaded_report(outcome, target)
    if coverage:
        report = structs.replace(report, code_coverage=coverage.write())
    notes = change_notes(changes, fails=bool(report.causes))
    locations = [*_crash_locations(report, target.probed(settings, session))]
    report = structs.replace(report, locations=locations, notes=[*map(str, notes)])
    has_stdout, texts = write_json(report, json_path), [*cause_texts(report, outcome)]
    error = threaded_headline(report) if report.verdict == "inconclusive" else None
    plan_options.write_junit(causes_as_junit(texts, error, report.against))
    if has_stdout:
        show_lines(
            partial(threaded_answer, report, outcome, notes), threaded_lines(report, outcome)
        )
    if options.github and report.verdict != "conforms":
        _annotate(report, texts, err=not has_stdout)
    return exit_code(is_wrong=bool(texts), is_unfinished=error is not None)


def _crash_locations(report: ThreadedReport, build: ProbedBuild) -> Iterator[CauseLocation]:
    """Yield the library's stack for each cause that is a crash."""
    for number, cause in enumerate(report.causes, start=1):
        if build.table.sources and cause.violates == TOTALITY and cause.output:
            yield build.crash_location(number, printed_text(Path(cause.output)))


def _annotate(report: ThreadedReport, texts: Sequence[str], *, err: bool) -> None:
    """Print GitHub annotations for the ``texts`` of the causes, and at the lines of crashes."""
    for text in texts or [threaded_headline(report)]:
        title, _, details = text.partition(": ")
        is_error = bool(texts) or report.verdict == "inconclusive"
        click.echo(annotation(title, details, is_error=is_error), err=err)
    for location in report.locations if report.library.source else ():
        for line in location_annotations(location, report.causes[location.cause - 1].summary):
            click.echo(line, err=err)


def replay_threads(target: Target, name: str, sinks: Sinks, settings: Adapter) -> int:
    """Show a run of the known bug of this ``name``, or that of a seed, and return the exit code.

    The bug's recorded seed is tried first. An edit of the library changes the run of a seed, so
    further runs follow if need be.
    """
    if re.fullmatch("[0-9]{1,19}", name) and int(name) <= _LARGEST_SEED:
        return _replay_seed(target, int(name), sinks, settings)
    bugs = {bug.name: bug for bug in target.known_bugs}
    if (bug := bugs.get(name)) is None:
        raise click.UsageError(
            f"{target.name} owns its threads, so it takes no schedule: give the seed of a run, "
            f"or one of the known bugs {', '.join(bugs)}"
        )
    _require_applicable(target)
    refuse(given("baseline_path", "adapter_options"), f"does not apply to a replay of {name}")
    require_writable(sinks.json_path)
    plan = ThreadedSearch(
        harness=Path(target.command(build_session())[0]),
        unusual=target.unusual_conditions,
        limits=target.limits,
        runs=RUNS["quick"],
        seed=bug.seeds.get(target.version or "", bug.seeds.get("".join(bug.versions[:1]), 0)),
        stop_at_first=True,
        wanted=tuple(bug.signatures),
    )
    outcome = _carried_out(plan, target, settings, Deadline())
    if not outcome.causes:
        unseen = f"{outcome.runs:,} runs do not show {name}: it is fixed, or rare"
        outcome = replace(outcome, inconclusive_reasons=[unseen, *outcome.inconclusive_reasons])
    report = threaded_report(outcome, target)
    if write_json(report, sinks.json_path):
        show_lines(partial(threaded_answer, report, outcome), threaded_lines(report, outcome))
    return exit_code(is_wrong=bool(outcome.causes), is_unfinished=not outcome.causes)


def _replay_seed(target: Target, seed: int, sinks: Sinks, settings: Adapter) -> int:
    """Show the one run of ``seed`` in full, and return the exit code."""
    _require_applicable(target)
    refuse(given("baseline_path"), "does not apply to the replay of a seed")
    require_writable(sinks.json_path)
    plan = ThreadedSearch(
        harness=Path(target.command(build_session())[0]),
        unusual=target.unusual_conditions,
        limits=target.limits,
        runs=1,
        seed=seed,
        options=dict(settings.options),
    )
    outcome = _carried_out(plan, target, settings, Deadline())
    report = threaded_report(outcome, target)
    if write_json(report, sinks.json_path):
        click.echo("\n".join(threaded_lines(report, outcome)))
    return exit_code(is_wrong=bool(report.causes), is_unfinished=report.verdict == "inconclusive")


def _threaded_base(base: BuiltBase, target: Target, changed: Path) -> ThreadedBase:
    """Return the base with which the ``changed`` harness is compared."""
    harness = Path(base.command[0])
    unshared = unshared_functions(target.package, changed, harness)
    return ThreadedBase(base.name, harness, base.known, unshared)


def _carried_out(
    plan: ThreadedSearch, target: Target, settings: Adapter, deadline: Deadline
) -> ThreadedResult:
    """Return the outcome of ``plan``, with the known causes named and after the others."""
    with live_status("making the first runs") as update:
        outcome = search_runs(plan, deadline, update)
    if plan.base or not outcome.causes:
        return outcome
    names = BugNames(target, settings, build_session(), deadline)
    named = map(partial(_named, names, outcome.findings), outcome.causes)
    pairs = sorted(
        zip(named, outcome.entries, strict=True),
        key=lambda pair: (unknown_first(pair[0].known), bool(pair[0].candidates)),
    )
    causes, entries = zip(*pairs, strict=True)
    return replace(outcome, causes=causes, entries=entries)


def _named(names: BugNames, seen: frozenset[Signature], cause: FindingGroup) -> FindingGroup:
    """Return ``cause`` with the known bugs that it matches, given the findings ``seen`` in all
    runs. Only the conditions that all its runs have count."""
    if cause.exceeded:
        return cause
    run, found = cause.run, replace(cause.finding.signature, needs=cause.needs)

    def is_shown_by(command: tuple[str, ...]) -> bool:
        shown = findings_of_seed(Path(command[0]), run.seed, None, run.unusual, run.options)
        return kind_of(found) in map(kind_of, shown or ())

    known, candidates = names.of_threaded_cause(found, run.settings, seen, is_shown_by)
    return replace(cause, known=known, candidates=candidates)


def _require_applicable(target: Target) -> None:
    reason = f"does not apply to {target.name}, which runs on its own threads and is not stepped"
    refuse(given("html_path"), f"{reason}; raft-ref wire FILE --html draws a recording")
    names = (param.name or "" for param in click.get_current_context().command.params)
    refuse(chosen(*(name for name in names if name not in _APPLICABLE)), reason)


def _update_baseline(
    outcome: ThreadedResult, options: BaselineOptions, target: Target
) -> ThreadedResult:
    """Add the new findings to the baseline file, and return the outcome with them as known.

    A baseline changes no run, so no run is made again.
    """
    if outcome.search.keep is None:  # the answer names none of these recordings
        for place in {cause.run.files["wire"].parent for cause in outcome.causes}:
            shutil.rmtree(place)
    unusual = outcome.search.unusual
    entries: list[NewEntry] = []
    for cause, entry in zip(outcome.causes, outcome.entries, strict=True):
        if cause.exceeded or not any(accepts(added.signature, entry, unusual) for added in entries):
            entries.append(NewEntry(entry, (f"For example: {cause.finding.summary}.",)))
    before, after = {*outcome.search.baseline}, options.extend(target, entries)
    if entries:
        click.echo(f"added {len(entries)} to {options.baseline_path}", err=True)
    seen = outcome.seen | {index for index, entry in enumerate(after) if entry not in before}
    plan = replace(outcome.search, baseline=after)
    return replace(outcome, search=plan, causes=(), entries=(), seen=seen)
