"""``raft-ref conform``: check an implementation of Raft behind an adapter."""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import click

from model_check.cli.against import AgainstOptions
from model_check.cli.changed_lines import ChangeRecorder
from model_check.cli.command import LongCommand
from model_check.cli.conform_play import PlayOptions, play_runs
from model_check.cli.conform_shared import (
    adapter_failed,
    show_late_failure,
)
from model_check.cli.coverage import CoverageRecorder
from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.known_bugs import bugs_to_pass_over, with_names
from model_check.cli.locations import located
from model_check.cli.options.budget import (
    deadline_of,
)
from model_check.cli.options.groups import (
    group_field,
    option_field,
    pass_options,
)
from model_check.cli.options.project import chosen
from model_check.cli.output import live_status, require_writable
from model_check.cli.plan import (
    PLAN_OPTIONS,
    PlanOptions,
    check_by_plan,
    plan_exit_code,
    uses_plan,
)
from model_check.cli.saving import run_files, save_findings, save_limits
from model_check.cli.verbose import verbose_option
from model_check.plan.adapter.subject import AdapterSubject, adapter_subject
from model_check.plan.baseline import entries_of_plan
from model_check.plan.junit import as_junit, error_as_junit
from model_check.plan.report import foreign_plan_report
from model_check.plan.text import text_of_foreign_plan
from model_check.plan.verdict import PlanResult
from model_check.present.json.against import against_part
from model_check.present.text.against import with_base
from model_check.present.text.annotations import annotate
from model_check.present.text.baseline import with_baseline
from model_check.present.text.verdict_text import (
    VerdictText,
    describe_failure,
    text_of_failure,
)
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.setup import ForeignSetup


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
    if (library := options.adapter.library) is not None and library.library.has_threads:
        from model_check.cli.conform_threads import conform_threads  # few checks need it

        return conform_threads(library, options, options.plan)
    if _chooses_plan(options):
        return _check_by_plan(options)
    for ignored in chosen("against", "fail_on"):
        click.echo(f"warning: {ignored} does not apply to a single search", err=True)
    return play_runs(options)


def _chooses_plan(options: _ConformOptions) -> bool:
    """Return whether the options choose the fixed plan, and not a single search."""
    of_play = ["schedules", "walks", "voters", "properties", "rules"]
    of_play += [] if options.adapter.project or chosen("library_name", *PLAN_OPTIONS) else ["seed"]
    wants_plan = options.adapter.project or chosen(*PLAN_OPTIONS, "coverage_path", "against")
    of_play += [] if wants_plan else ["servers"]
    of_play += [] if options.play.engine == "ray" else ["engine"]
    return uses_plan(of_play, [*PLAN_OPTIONS, "coverage_path", "against"])


def _check_by_plan(options: _ConformOptions) -> int:
    """Run the fixed plan, write its answer and files, and return the exit code."""
    library = options.adapter.library
    known = options.known_findings(options.plan.junit_path, options.coverage_path)
    base = options.base.built(
        library or options.adapter.project, options.adapter.unbuilt(options.bounds.servers)
    )
    path = options.coverage_path
    coverage = CoverageRecorder(library, path) if path and library else None
    setup, sinks, write_junit = options.prepared_setup(), options.sinks, options.plan.write_junit
    require_writable(options.plan.junit_path)
    try:
        # A user's adapter is started for this, and may fail.
        coverage = coverage or (CoverageRecorder(None, path, setup.adapter) if path else None)
        setup = base.compared_in(setup) if base else setup
        if changes := ChangeRecorder(base, setup.adapter.command, coverage) if base else None:
            changes.measure_adapter(
                setup.adapter,
                is_remote=options.play.engine == "ray",
                stops_at_first=options.plan.stop_at_first,
            )
        adapter = replace(setup.adapter, command=(changes or coverage or setup.adapter).command)
        result, subject = _searched(options, replace(setup, adapter=adapter, baseline=known))
    except KeyboardInterrupt:  # also at the deadline
        write_junit(error_as_junit("inconclusive: stopped while the adapter was being tested"))
        raise
    except AdapterFailed as failed:
        write_junit(error_as_junit(describe_failure(text_of_failure(setup, failed))))
        return adapter_failed(failed, setup, sinks, github=options.github)
    failure, against = subject.failure, against_part(base.name, result.old) if base else None
    error = None if failure is None else describe_failure(text_of_failure(setup, failure))
    if options.plan.junit_path is not None:  # its detection power takes a second
        describe = text_of_foreign_plan(result, subject).describe
        write_junit(as_junit(result, describe, error, against))
    if failure is not None and not result.search_findings:
        return adapter_failed(failure, setup, sinks, github=options.github)
    text = text_of_foreign_plan(result, subject)
    text = with_base(text, against) if against else text
    text = with_baseline(text, result.known, known, is_complete=not result.unfinished_searches)
    text = _with_measurements(text, setup, coverage, changes)
    left = deadline_of(options.max_seconds).left if options.max_seconds else None
    locate = partial(located, text, seconds_left=left)
    text = locate(base.command, base.tree) if base else locate()
    text = replace(text, saved_runs=run_files(text.findings, options.schedule_path, text.costs))
    sinks.show(partial(foreign_plan_report, result, text), text)
    show_late_failure(failure, setup)
    if options.github:
        annotate(text, err=sinks.reserves_stdout)
    setup = replace(setup, profile=subject.profile)  # the check may have allowed more deviations
    save_findings(setup, text.findings, options.schedule_path, text.costs)
    save_limits(setup, text.availability_limits, options.schedule_path)
    is_broken = failure is not None and result.is_tolerated
    return EXIT_CODES["adapter-failed"] if is_broken else plan_exit_code(result)


def _with_measurements(
    text: VerdictText,
    setup: ForeignSetup,
    coverage: CoverageRecorder | None,
    changes: ChangeRecorder | None,
) -> VerdictText:
    """Return ``text`` with the code that has run, and with the unmeasured command of ``setup``."""
    fails = bool(text.findings) and not text.tolerance
    notes = (
        *(changes.notes(fails=fails) if changes else ()),
        *(coverage.notes() if coverage else ()),
    )
    unmeasured = replace(text.setup.adapter, command=setup.adapter.command)
    return replace(
        text,
        setup=replace(text.setup, adapter=unmeasured),
        code_coverage=coverage.write() if coverage else None,
        remarks=(*notes, *text.remarks),
    )


def _searched(
    options: _ConformOptions, setup: ForeignSetup
) -> tuple[PlanResult[Finding], AdapterSubject]:
    # A stored run has its own cluster and settings, and more conditions than a baseline should.
    is_plain = not (chosen("servers") or setup.adapter.options or options.baseline.baseline_path)
    known_bugs = bugs_to_pass_over(setup, options.plan, uses_stored_runs=is_plain)
    deadline, plan = deadline_of(options.max_seconds), options.play

    def check(setup: ForeignSetup) -> tuple[PlanResult[Finding], AdapterSubject]:
        with ExitStack() as stack:
            with live_status("testing the adapter"):
                subject = stack.enter_context(adapter_subject(setup, deadline, plan.seed))
            if chosen("servers"):
                subject.fixed_servers = setup.adapter.servers
            else:
                subject.refuse_undeclared_size()
            subject.known_bugs = known_bugs
            result = check_by_plan(
                options.plan, subject, deadline, where=plan, profile=options.limit
            )
        return result, subject

    result, subject = options.baseline.checked(
        setup, check, lambda done: entries_of_plan(done[0], deadline), deadline, most_updates=8
    )
    return with_names(result, subject, deadline), subject
