"""``raft-ref conform``: check an implementation of Raft behind an adapter."""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path

import click

from model_check.cli.against import AgainstOptions
from model_check.cli.command import LongCommand
from model_check.cli.conform_play import PlayOptions, play_runs
from model_check.cli.coverage import require_coverage
from model_check.cli.known_bugs import bugs_to_pass_over, with_names
from model_check.cli.locations import located
from model_check.cli.options.budget import (
    deadline_of,
)
from model_check.cli.options.building import build_session
from model_check.cli.options.groups import (
    group_field,
    option_field,
    pass_options,
)
from model_check.cli.options.project import chosen, project_use
from model_check.cli.output import live_status, require_writable
from model_check.cli.plan import (
    PLAN_OPTIONS,
    PlanOptions,
    uses_plan,
)
from model_check.cli.progress import ShownProgress
from model_check.cli.verbose import verbose_option
from model_check.conform.baseline import GivenBaseline
from model_check.conform.outcome import BaselineUse, BaseResult, ReachedCode
from model_check.conform.output.junit import junit_of
from model_check.conform.stepped import SteppedOutcome, outcome_of_failure, outcome_of_plan
from model_check.findings.signature import Baseline
from model_check.plan.adapter.subject import AdapterSubject, adapter_subject
from model_check.plan.baseline import entries_of_plan
from model_check.plan.checking import check_by_plan
from model_check.plan.junit import error_as_junit
from model_check.plan.verdict import PlanResult
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.setup import ForeignSetup
from model_check.targets.measuring import ChangeRecorder, CoverageRecorder


@dataclass(frozen=True, kw_only=True)
class _ConformOptions(PlayOptions):
    plan: PlanOptions = group_field(PlanOptions)
    base: AgainstOptions = group_field(AgainstOptions)
    coverage_path: Path | None = option_field(
        "--coverage",
        type=click.Path(dir_okay=False, path_type=Path),
        help="Write the lines of the Raft that the check has run to this file: a cover profile for "
        "Go, JaCoCo's XML for a --library in Java, and otherwise LCOV.",
    )


@click.command(
    "conform",
    cls=LongCommand,
    epilog="With --schedules, --walks, --voters, --property or --no-rules, with --servers but no "
    "--depth, and with --seed but no --depth or --library, this is raft-ref conform play instead. "
    "With --depth, --servers N keeps every search at N servers.",
)
@verbose_option
@pass_options(_ConformOptions)
def conform_command(options: _ConformOptions, /) -> int:
    """Check an implementation of Raft: search for runs that break a property or a rule.

    COMMAND starts an adapter, a program that drives the servers of the implementation; raft-ref
    adapter new writes one. --library builds the adapter for a known library. A library that owns
    its threads cannot be stepped: --library then checks random runs on those threads. Without
    either, the table [conform] of raft-ref.toml builds and starts the adapter, and sets defaults.

    The adapter is tested first. Then follows a fixed plan: scripted runs that expose known bugs,
    random runs, and small exhaustive searches. The worst finding is shown with a run to it and its
    consequence, such as a lost commit; --verbose shows the runs of all. The verdict is conforms
    only if the whole plan was done, and every declared feature and event had an effect.

    Exit codes: 0 the implementation conforms, 1 it violates a property or a rule, or failed on a
    step, 2 usage error, 3 the adapter failed, 4 inconclusive.
    """
    if (target := options.adapter.target).has_threads:
        from model_check.cli.conform_threads import conform_threads  # few checks need it

        return conform_threads(target, options, options.plan)
    if _chooses_plan(options):
        return _check_by_plan(options)
    for ignored in chosen("against", "fail_on"):
        click.echo(f"warning: {ignored} does not apply to a single search", err=True)
    return play_runs(options)


def _chooses_plan(options: _ConformOptions) -> bool:
    """Return whether the options choose the fixed plan, and not a single search."""
    of_play = ["schedules", "walks", "voters", "properties", "rules"]
    of_play += (
        [] if project_use().starts_adapter or chosen("library_name", *PLAN_OPTIONS) else ["seed"]
    )
    wants_plan = project_use().starts_adapter or chosen(*PLAN_OPTIONS, "coverage_path", "against")
    of_play += [] if wants_plan else ["servers"]
    of_play += [] if options.play.engine == "ray" else ["engine"]
    return uses_plan(of_play, [*PLAN_OPTIONS, "coverage_path", "against"])


def _check_by_plan(options: _ConformOptions) -> int:
    """Run the fixed plan, write its answer and files, and return the exit code."""
    outcome = _checked(options)
    if options.plan.junit_path is not None:  # its detection power takes a second
        options.plan.write_junit(junit_of(outcome))
    return options.write(outcome)


def _checked(options: _ConformOptions) -> SteppedOutcome:
    target, session = options.adapter.target, build_session()
    baseline = options.given_baseline(options.plan.junit_path, options.coverage_path)
    settings = options.adapter.unbuilt(options.bounds.servers)
    require_coverage(path := options.coverage_path, target)
    base = options.base.built(target, settings)
    setup, write_junit = options.prepared_setup(), options.plan.write_junit
    require_writable(options.plan.junit_path)
    try:
        # The adapter is started for this, and may fail.
        coverage = CoverageRecorder(target, settings, path, session) if path else None
        changes = None
        if base:
            setup = base.compared_in(setup, session)
            changes = ChangeRecorder(
                target,
                settings,
                base,
                coverage,
                session,
                is_remote=options.play.engine == "ray",
                stops_at_first=options.plan.stop_at_first,
            )
        adapter = replace(setup.adapter, command=(changes or coverage or setup.adapter).command)
        result, subject = _searched(options, replace(setup, adapter=adapter), baseline)
    except KeyboardInterrupt:  # also at the deadline
        write_junit(error_as_junit("inconclusive: stopped while the adapter was being tested"))
        raise
    except AdapterFailed as failed:
        return outcome_of_failure(setup, failed)
    subject.given = replace(subject.given, adapter=setup.adapter)
    is_complete = not result.unfinished_searches
    outcome = replace(
        outcome_of_plan(result, subject),
        against=BaseResult(base.name, result.old) if base else None,
        baseline=BaselineUse.of(
            baseline.entries, subject.baseline, result.known, is_complete=is_complete
        ),
    )
    if outcome.verdict == "adapter-failed":
        return outcome
    reached = ReachedCode.of(coverage, changes, fails=outcome.status == "failed")
    left = deadline_of(options.max_seconds).left if options.max_seconds else None
    outcome = replace(outcome, reached_code=reached)
    return located(outcome, ShownProgress(), base, seconds_left=left)


def _searched(
    options: _ConformOptions, setup: ForeignSetup, baseline: GivenBaseline
) -> tuple[PlanResult[Finding], AdapterSubject]:
    # A stored run has its own cluster and settings, and more conditions than a baseline should.
    is_plain = not (chosen("servers") or setup.adapter.options or baseline.path)
    setup, observer = replace(setup, baseline=baseline.entries), ShownProgress()
    known_bugs = bugs_to_pass_over(setup, options.plan, uses_stored_runs=is_plain)
    deadline, plan = deadline_of(options.max_seconds), options.play

    def check(entries: Baseline) -> tuple[PlanResult[Finding], AdapterSubject]:
        with ExitStack() as stack:
            with live_status("testing the adapter"):
                given = replace(setup, baseline=entries)
                subject = stack.enter_context(adapter_subject(given, deadline, plan.seed))
            if chosen("servers"):
                subject.fixed_servers = setup.adapter.servers
            else:
                subject.refuse_undeclared_size()
            subject.known_bugs = known_bugs
            settings = options.plan.settings(plan, options.limit)
            result = check_by_plan(subject, settings, deadline, observer.searching())
        return result, subject

    result, subject = baseline.checked(
        check,
        lambda done: entries_of_plan(done[0], deadline),
        deadline,
        observer.say,
        most_updates=8,
    )
    return with_names(result, subject, deadline), subject
