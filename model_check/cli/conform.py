"""``raft-ref conform``: check an implementation of Raft behind an adapter."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TypeVar

import click
from msgspec import structs

from model_check.cli.against import AgainstOptions
from model_check.cli.baseline import BaselineOptions
from model_check.cli.command import LongCommand
from model_check.cli.coverage import CoverageRecorder
from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.known_bugs import with_names
from model_check.cli.ladder import (
    LADDER_OPTIONS,
    LadderOptions,
    is_ladder,
    ladder_exit_code,
    run_ladder,
)
from model_check.cli.locations import located
from model_check.cli.options.adapter import AdapterOptions
from model_check.cli.options.budget import (
    BudgetOptions,
    deadline_of,
    max_seconds_option,
)
from model_check.cli.options.groups import (
    group_field,
    option_field,
    parameter_field,
    pass_options,
)
from model_check.cli.options.library import first_profile, limiting_profile
from model_check.cli.options.profile import PAPER_OR_HARMLESS, profile_option
from model_check.cli.options.search import BeamOptions, completed_means
from model_check.cli.options.settings import (
    NETWORK,
    completed_setup,
    require_explorable,
    settings_field,
)
from model_check.cli.options.usage import given
from model_check.cli.output import STARTING, live_progress, live_status, require_writable
from model_check.cli.saving import prepare_saving, save_findings
from model_check.cli.sinks import Sinks
from model_check.cli.verbose import verbose_option
from model_check.findings.signature import Baseline
from model_check.kernel.deadline import enforced
from model_check.kernel.means import Means
from model_check.kernel.option import options_of
from model_check.ladder.baseline import entries_of_ladder, entries_of_runs
from model_check.ladder.foreign import ForeignSubject, foreign_subject
from model_check.ladder.junit import as_junit, error_as_junit
from model_check.ladder.report import foreign_ladder_report
from model_check.ladder.text import text_of_foreign_ladder
from model_check.ladder.verdict import PlanResult
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.foreign.fallbacks import with_fallbacks
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.learn.exploration import Conformance, conform
from model_check.oracle.learn.table_file import TableError
from model_check.oracle.play.campaign import Campaign, run_campaign
from model_check.oracle.play.plan import DEFAULT_KINDS, SCHEDULE_KINDS, Plan, ScheduleKind
from model_check.oracle.setup import ForeignSetup
from model_check.present.json.against import against_part
from model_check.present.json.conform import (
    campaign_report,
    conform_report,
    failure_report,
    known_parts,
)
from model_check.present.json.report import Report
from model_check.present.text.against import with_base
from model_check.present.text.baseline import with_baseline
from model_check.present.text.campaign import describe_progress, text_of_campaign
from model_check.present.text.conformance import text_of_conformance
from model_check.present.text.verdict_text import (
    VerdictText,
    annotate,
    describe_failure,
    describe_finding,
    show_failure,
    text_of_failure,
)
from model_check.raft.bounds import OF_THE_CORE, Bounds
from model_check.raft.check import Setup
from spec.monitor.fallbacks import fallbacks_for
from spec.monitor.profiles import Profile

_Result = TypeVar("_Result", Conformance, Campaign)


# --- options -------------------------------------------------------------------------------------


_WITH_RULES = Setup(bounds=Bounds(), rules=True)


@dataclass(frozen=True, kw_only=True)
class JudgeOptions:
    """An adapter, what to check of it, and where the verdict goes."""

    space: Setup = settings_field(_WITH_RULES, "properties", "rules")
    profile: Profile | None = parameter_field(profile_option(PAPER_OR_HARMLESS))
    adapter: AdapterOptions = group_field(AdapterOptions)
    sinks: Sinks = group_field(Sinks)

    @property
    def limit(self) -> Profile | None:
        """The profile that decides which deviations may be enabled automatically."""
        return limiting_profile(self.profile, self.adapter.library)

    def setup_within(self, bounds: Bounds, mutant: str | None = None) -> ForeignSetup:
        """The implementation that the options name, and what to check of it."""
        space = completed_setup(self.space, bounds, mutant=mutant)
        adapter = self.adapter.with_servers(bounds.servers)
        profile = first_profile(self.profile, self.adapter.library, adapter.options)
        return ForeignSetup(adapter=adapter, space=space, profile=profile)


@dataclass(frozen=True, kw_only=True)
class _SearchOptions(JudgeOptions):
    """Those of the commands that look for a counterexample themselves."""

    space: Setup = settings_field(_WITH_RULES, "properties", "rules", *NETWORK)
    bounds: Bounds = settings_field(Bounds(), "servers", "voters")
    schedule_path: str | None = option_field(
        "--save-schedule",
        metavar="FILE|DIR/",
        help="Write the first counterexample to this file, for raft-ref conform replay: as "
        "text, or with the exact payloads if the name ends in .json. A directory gets a file for "
        "each finding.",
    )
    github: bool = option_field(
        "--github",
        is_flag=True,
        help="Also print counterexamples, and any other failure, as GitHub annotations.",
    )


@dataclass(frozen=True, kw_only=True)
class PlayOptions(_SearchOptions):
    """The options of ``raft-ref conform play``."""

    schedules: tuple[ScheduleKind, ...] = option_field(
        "--schedules",
        type=click.Choice(SCHEDULE_KINDS),
        multiple=True,
        help="Which runs to play; may be repeated. By default, the first four. mutants: runs that "
        "expose the bugs of raft-ref mutants. cover: runs that together take every step of the "
        "core within two terms. random: random walks that prefer steps rarely taken before. "
        "partitions: random runs with many changes of leader, so that logs diverge. elections: "
        "random runs in which leaders time out, followers get commands, and the declared features "
        "are used. snapshots: followers fall behind a leader that compacts. reads: clients read at "
        "new and deposed leaders. membership: the members change, and leaders are cut off "
        "meanwhile. The last four are added to other random runs if the adapter declares such a "
        "feature.",
    )
    plan: Plan = settings_field(Plan())
    max_seconds: float | None = parameter_field(max_seconds_option)
    baseline: BaselineOptions = group_field(BaselineOptions)

    def known_findings(self, *outputs: Path | None) -> Baseline:
        """The baseline, which neither the sinks nor further ``outputs`` may overwrite."""
        saved = None if self.schedule_path is None else Path(self.schedule_path)
        sinks = self.sinks.json_path, self.sinks.html_path, saved
        return self.baseline.read(self.adapter.library, *sinks, *outputs)


@dataclass(frozen=True, kw_only=True)
class _ConformOptions(PlayOptions):
    ladder: LadderOptions = group_field(LadderOptions)
    base: AgainstOptions = group_field(AgainstOptions)
    coverage_path: Path | None = option_field(
        "--coverage",
        type=click.Path(dir_okay=False, path_type=Path),
        help="With --library: write the lines of its protocol code that the check has run to this "
        "file: a cover profile for Go, LCOV for Rust, or JaCoCo's XML for Java.",
    )


@dataclass(frozen=True, kw_only=True)
class _ExploreOptions(_SearchOptions):
    bounds: Bounds = settings_field(
        Bounds(), *(name for name in options_of(Bounds) if name not in OF_THE_CORE)
    )
    means: Means = settings_field(Means(), "engine", "address", "workers", "eager", "reduce")
    beam: BeamOptions = group_field(BeamOptions)
    budget: BudgetOptions = group_field(BudgetOptions)
    table_path: Path | None = option_field(
        "--table",
        type=click.Path(dir_okay=False, path_type=Path),
        help="Keep the answers of the adapter in this file, and reuse those that it holds.",
    )


# --- the commands --------------------------------------------------------------------------------


@click.command("conform play", cls=LongCommand)
@verbose_option
@pass_options(PlayOptions)
def conform_play_command(options: PlayOptions, /) -> int:
    """Check an implementation of Raft by playing runs on it.

    COMMAND starts an adapter, a program that drives the servers of the implementation;
    spec/formats/adapter_protocol.md says how to write one. Runs of the reference core are played on
    these servers, and every step is checked. A counterexample is played again on a fresh process
    before it is shown.

    raft-ref conform explore tries everything that can happen within bounds instead, and raft-ref
    conform replay plays a saved counterexample again.

    Exit codes: 0 the implementation conforms, 1 it violates a property or a rule, or failed on a
    step, 2 usage error, 3 the adapter failed, 4 inconclusive.
    """
    return _play(options)


def _play(options: PlayOptions) -> int:
    known, prepared = options.known_findings(), _prepared(options)
    deadline = deadline_of(options.max_seconds)

    def play(setup: ForeignSetup) -> Campaign:
        plan = replace(options.plan, kinds=options.schedules or DEFAULT_KINDS)
        with live_status("playing the first runs") as update, enforced(deadline):
            return run_campaign(
                setup, plan, lambda progress: update(describe_progress(progress)), deadline
            )

    def check(setup: ForeignSetup) -> Campaign:
        # An exploration for the harm of a new breach could show that of a known one.
        setup = replace(setup, baseline=known, escalates=options.baseline.baseline_path is None)
        # Each pass ends at its first finding, so an update needs many.
        return options.baseline.checked(
            setup, _tolerantly(play, options), entries_of_runs, deadline, most_updates=50
        )

    def text_of(result: Campaign) -> VerdictText:
        text, is_complete = text_of_campaign(result), not (result.findings or result.stopped_by)
        return with_baseline(text, result.progress.known, known, is_complete=is_complete)

    def report_of(result: Campaign) -> Report:
        text = text_of(result)
        entries = known_parts(result.setup.baseline, text.known)
        return structs.replace(campaign_report(result), verdict=text.verdict, baseline=entries)

    return _judge(options, prepared, check, report_of, text_of)


@click.command(
    "conform",
    cls=LongCommand,
    epilog="With --schedules, --walks, --servers, --voters, --property or --no-rules, and with "
    "--seed but no --depth or --library, this is raft-ref conform play instead.",
)
@verbose_option
@pass_options(_ConformOptions)
def conform_command(options: _ConformOptions, /) -> int:
    """Check an implementation of Raft: search for runs that break a property or a rule.

    COMMAND starts an adapter, a program that drives the servers of the implementation; raft-ref
    adapter new writes one. --library builds the adapter for a known library. A library that owns
    its threads cannot be stepped: --library then checks random runs on those threads.

    The adapter is tested first. Then follows a fixed plan: scripted runs that expose known bugs,
    random runs, and small exhaustive searches. The worst finding is shown with a run to it and its
    consequence, such as a lost commit; --verbose shows the runs of all. The verdict is conforms
    only if the whole plan was done, and every declared feature and event had an effect.

    Exit codes: 0 the implementation conforms, 1 it violates a property or a rule, or failed on a
    step, 2 usage error, 3 the adapter failed, 4 inconclusive.
    """
    if (library := options.adapter.library) is not None and library.library.has_threads:
        from model_check.cli.conform_threads import conform_threads  # few checks need it

        return conform_threads(library, options, options.ladder)
    of_play = ["schedules", "walks", "servers", "voters", "properties", "rules"]
    of_play += [] if given("library_name", *LADDER_OPTIONS) else ["seed"]
    of_play += [] if options.plan.engine == "ray" else ["engine"]
    if not is_ladder(of_play, [*LADDER_OPTIONS, "coverage_path", "against"]):
        return _play(options)
    known = options.known_findings(options.ladder.junit_path, options.coverage_path)
    base = options.base.built(library)
    coverage = options.coverage_path and CoverageRecorder(library, options.coverage_path)
    setup, sinks, write_junit = _prepared(options), options.sinks, options.ladder.write_junit
    require_writable(options.ladder.junit_path)
    adapter = replace(setup.adapter, command=coverage.command) if coverage else setup.adapter
    try:
        setup = base.compared_in(setup) if base else setup
        result, subject = _ladder(options, replace(setup, adapter=adapter, baseline=known))
    except KeyboardInterrupt:  # also at the deadline
        write_junit(error_as_junit("stopped while the adapter was being tested"))
        raise
    except AdapterFailed as failed:
        write_junit(error_as_junit(describe_failure(text_of_failure(setup, failed))))
        return adapter_failed(failed, setup, sinks, github=options.github)
    failure, against = subject.failure, against_part(base.name, result.old) if base else None
    error = None if failure is None else describe_failure(text_of_failure(setup, failure))
    if options.ladder.junit_path is not None:  # its detection power takes a second
        write_junit(as_junit(result, describe_finding, error, against))
    if failure is not None and not result.rung_findings:
        return adapter_failed(failure, setup, sinks, github=options.github)
    text = text_of_foreign_ladder(result, subject)
    text = with_base(text, against) if against else text
    text = with_baseline(text, result.known, known, is_complete=not result.unfinished_rungs)
    if coverage:
        unmeasured = replace(text.setup.adapter, command=setup.adapter.command)
        text = replace(
            text, setup=replace(text.setup, adapter=unmeasured), code_coverage=coverage.write()
        )
    text = located(text, base.command if base else None)
    sinks.show(partial(foreign_ladder_report, result, text), text)
    if options.github:
        annotate(text, err=sinks.reserves_stdout)
    save_findings(setup, text.findings, options.schedule_path)
    is_broken = failure is not None and result.is_tolerated
    return EXIT_CODES["adapter-failed"] if is_broken else ladder_exit_code(result)


def _ladder(
    options: _ConformOptions, setup: ForeignSetup
) -> tuple[PlanResult[Finding], ForeignSubject]:
    deadline, plan = deadline_of(options.max_seconds), options.plan

    def check(setup: ForeignSetup) -> tuple[PlanResult[Finding], ForeignSubject]:
        with ExitStack() as stack:
            with live_status("testing the adapter"):
                subject = stack.enter_context(foreign_subject(setup, deadline, plan.seed))
            result = run_ladder(
                options.ladder, subject, deadline, where=plan, profile=options.limit
            )
        return result, subject

    result, subject = options.baseline.checked(
        setup, check, lambda done: entries_of_ladder(done[0], deadline), deadline, most_updates=8
    )
    return with_names(result, subject, deadline), subject


@click.command("conform explore", cls=LongCommand)
@verbose_option
@pass_options(_ExploreOptions)
def conform_explore_command(options: _ExploreOptions, /) -> int:
    """Check an implementation of Raft exhaustively within bounds.

    COMMAND starts an adapter, as for raft-ref conform. It is asked once for each distinct step of a
    server. From the answers, every order of events and messages within the bounds is tried. A
    counterexample is as short as possible, and is played on a fresh process before it is shown.

    Exit codes: 0 the implementation conforms within the bounds, 1 it violates a property or a rule,
    or failed on a step, 2 usage error, 3 the adapter failed, 4 inconclusive.
    """
    require_explorable(options.space.properties)
    means = completed_means(options.means, options.beam, options.bounds.servers)
    prepared = _prepared(options)
    budget = options.budget.for_engine(means.engine)

    def explore(setup: ForeignSetup) -> Conformance:
        with live_progress(STARTING) as on_progress, enforced(budget.deadline):
            return conform(setup, budget, means, options.table_path, on_progress)

    try:
        return _judge(
            options, prepared, _tolerantly(explore, options), conform_report, text_of_conformance
        )
    except TableError as error:
        raise click.ClickException(str(error)) from None


# --- parts ---------------------------------------------------------------------------------------


def _prepared(options: _SearchOptions) -> ForeignSetup:
    """The setup to judge. It first checks that the results can be written."""
    options.sinks.require_usable()
    prepare_saving(options.schedule_path)
    return options.setup_within(options.bounds)


def _tolerantly(
    judge: Callable[[ForeignSetup], _Result], options: _SearchOptions
) -> Callable[[ForeignSetup], _Result]:
    """``judge``, repeated with the built-in departures that its findings need."""
    return lambda setup: with_fallbacks(judge, setup, fallbacks_for(options.limit), lambda it: it)


def _judge(
    options: _SearchOptions,
    setup: ForeignSetup,
    judge: Callable[[ForeignSetup], _Result],
    report_of: Callable[[_Result], Report],
    text_of: Callable[[_Result], VerdictText],
) -> int:
    """Judge the implementation, write the results, and return the exit code."""
    sinks = options.sinks
    try:
        result = judge(setup)
    except AdapterFailed as failed:
        return adapter_failed(failed, setup, sinks, github=options.github)
    text = text_of(result)
    sinks.show(partial(report_of, result), text)
    if options.github:
        annotate(text, err=sinks.reserves_stdout)
    unconfirmed = () if result.unconfirmed is None else (result.unconfirmed,)
    save_findings(setup, result.findings or unconfirmed, options.schedule_path)
    return EXIT_CODES[result.verdict]


def adapter_failed(
    failed: AdapterFailed, setup: ForeignSetup, sinks: Sinks, *, github: bool = False
) -> int:
    """Report the fault of an adapter, and return the exit code."""
    text = text_of_failure(setup, failed)
    command = click.get_current_context().command.name
    sinks.write(partial(failure_report, command or "", failed), text)
    show_failure(text, err=sinks.reserves_stdout)
    if github:
        annotate(text, err=sinks.reserves_stdout)
    return EXIT_CODES["adapter-failed"]
