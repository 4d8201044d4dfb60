"""``raft-ref schedule`` and ``raft-ref conform replay``: play the one run in a file.

``schedule`` plays it on the core unless an adapter is given; the core then runs behind an adapter
of its own. ``conform replay`` always needs an adapter, and also takes a baseline. In both, FILE may
be the name of a library's known bug (`schedule_path`), and ``_play`` does the work.
"""

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import click

from model_check.building.known_bugs import KnownBug, libraries_with_schedule
from model_check.building.target import Target
from model_check.cli.baseline import BaselineOptions
from model_check.cli.command import LongCommand
from model_check.cli.conform_shared import JudgeOptions
from model_check.cli.options.building import build_session
from model_check.cli.options.groups import group_field, pass_options
from model_check.cli.options.project import project_use
from model_check.cli.options.settings import completed_setup
from model_check.cli.options.usage import as_usage_error, given, refuse
from model_check.cli.progress import ShownProgress
from model_check.cli.saved_runs import ReplayedCore, read_run, read_schedule, replay_saved
from model_check.cli.verbose import is_verbose, verbose_option
from model_check.conform.locations import located
from model_check.conform.options import CheckOptions
from model_check.conform.replay import replay, saved_label, scheduled_setup, with_simplest_settings
from model_check.core_check.answer import replay_answer
from model_check.core_check.report import SavedReport, replay_report
from model_check.findings.signature import Baseline
from model_check.output.answer import Row
from model_check.raft.bounds import Bounds
from model_check.raft.fallbacks import core_fallbacks
from model_check.raft.named_core import NamedCore
from model_check.stepped.protocol import core as mutant_adapter
from model_check.stepped.protocol.schedule import Schedule
from model_check.stepped.schedules.parser import parse_text_schedule
from model_check.stepped.schedules.steps import TextSchedule
from model_check.stepped.schedules.writer import core_schedule_text
from model_check.stepped.setup import AdapterSetup
from spec.monitor.fallbacks import fallbacks_for, with_conditional
from spec.properties import PROPERTY_NAMES

_file_argument = click.argument(
    "path", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path)
)


@dataclass(frozen=True, kw_only=True)
class _ScheduleOptions(JudgeOptions):
    """The options of ``raft-ref schedule``."""

    replayed: ReplayedCore = group_field(ReplayedCore)


@click.command("schedule", cls=LongCommand)
@_file_argument
@verbose_option
@pass_options(_ScheduleOptions)
def schedule_command(judged: _ScheduleOptions, /, *, path: Path) -> int:
    """Play a schedule on the core or mutant that it names, or on the adapter that COMMAND starts.

    FILE has one step a line, such as "timeout 1", "deliver newest AppendEntries 1 -> 2", "request 1
    x130", "crash 3", "settle" or "expect leader 1"; see spec/formats/schedule_format.md. Every step
    is checked against the properties and rules. With --show, a run without a finding is shown, too.
    FILE may also be a report of raft-ref check. If it names code of yours, that code is run.

    Such a report, and a variant's own properties and rules, are first replayed on the core itself.
    If that settles the answer, --json writes the report of raft-ref check replay.

    Exit codes: 0 it was played to its end, 1 a property, a rule or an expectation is violated,
    2 usage error, 3 the adapter failed, 4 inconclusive: a step cannot be taken, or the run needs a
    deviation that may be a bug.
    """
    judged.sinks.require_usable()
    if judged.adapter.has_adapter:
        refuse(given("mutant", "core"), "changes the core: leave it out, or the adapter")
    path = schedule_path(path, judged.adapter.target)
    schedule = read_run(path, judged.replayed)
    if isinstance(schedule, SavedReport):
        saved = schedule
        run = replay_saved(schedule)
        if run.not_enabled is not None:
            answer = replay_answer(saved, run, "inconclusive")
            return judged.sinks.give(answer, replay_report(run, "inconclusive"))
        schedule = parse_text_schedule(core_schedule_text(saved.setup, run))
        schedule.finding = f"{saved.violation.property}: {saved.violation.explanation}"
    if judged.adapter.has_adapter:
        return _play(judged, schedule, judged.setup_within(Bounds()))
    judged = replace(judged, adapter=replace(judged.adapter, command=mutant_adapter.COMMAND))
    if isinstance(schedule, Schedule):
        raise click.UsageError(f"{path} has the payloads of an adapter: name it after --")
    schedule = judged.replayed.of_schedule(schedule, path)
    setup = judged.setup_within(Bounds())
    options = schedule.options | dict(setup.adapter.options)
    with as_usage_error():
        mutant_adapter.configured(schedule.servers, options, schedule.voters)
    schedule = replace(schedule, options=options)
    if (named := NamedCore.among(options)).is_own:
        return _play_on_own_core(judged, schedule, setup, named)
    return _play(judged, schedule, setup, core=named)


def _play_on_own_core(
    judged: JudgeOptions, schedule: TextSchedule, setup: AdapterSetup, named: NamedCore
) -> int:
    """`_play` ``schedule`` on the user's code, by the variant of Raft that it may declare."""
    from model_check.cli import schedule_variant  # few schedules need it

    chosen = completed_setup(judged.space, Bounds(), core=named.core, mutant=named.mutant)
    if exit_code := schedule_variant.answered_on_core(schedule, chosen, judged.sinks):
        return exit_code
    space = replace(setup.space, ignored=schedule_variant.own_names(chosen.additions))
    caveats = schedule_variant.own_caveats(chosen)
    return _play(judged, schedule, replace(setup, space=space), caveats=caveats, core=named)


@click.command("conform replay", cls=LongCommand)
@_file_argument
@click.option(
    "--baseline",
    "baseline_path",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Accept the findings in this file, and play the run on after them.",
)
@verbose_option
@pass_options(JudgeOptions)
def conform_replay_command(
    judged: JudgeOptions, /, *, path: Path, baseline_path: Path | None
) -> int:
    """Play a saved counterexample on an implementation again.

    FILE is a schedule that --save-schedule has written, or the "schedule" of a finding in a JSON
    report. COMMAND starts an adapter, as for raft-ref conform. An --option given here replaces the
    one in the schedule. If the run has several findings, the saved one is shown.

    With --library, FILE may also be the name of a known bug; --library list -v has the names.
    For a Raft with threads, it is a saved run or a seed; --verbose adds the servers' output.

    Exit codes: 0 it no longer violates anything, 1 it still does, 2 usage error, 3 the adapter
    failed, 4 inconclusive: the implementation does not take the run to its end.
    """
    target = judged.adapter.target
    sinks = judged.sinks
    sinks.require_usable()
    if target.has_threads:
        from model_check.cli.conform_threads import replay_threads  # few replays need it

        settings = judged.adapter.unbuilt(Bounds().servers)
        options = CheckOptions(settings=settings, profile=judged.profile)
        return replay_threads(target, str(path), options, sinks)
    known = BaselineOptions(baseline_path=baseline_path, update_baseline=False).read(target)
    file = schedule_path(path, target)
    bugs = target.known_bugs if file != path else ()
    stored_for = [bug for bug in bugs if file.stem in (bug.name, *bug.more_schedules)]
    return _play(judged, read_schedule(file), judged.setup_within(Bounds()), known, stored_for)


def _play(
    judged: JudgeOptions,
    schedule: Schedule | TextSchedule,
    named: AdapterSetup,
    baseline: Baseline = (),
    bugs: Sequence[KnownBug] = (),
    caveats: Sequence[Row] = (),
    core: NamedCore | None = None,
) -> int:
    """Play ``schedule`` on the adapter of ``named``, write the outcome, and return the exit
    code. ``bugs`` are the known bugs for which the schedule is stored. If the adapter only stands
    in for a ``core``, the run is judged as by ``raft-ref check``, and else as by ``conform``."""
    # The schedule's options override the project file's, but not the command line's.
    overridden = project_use().options.keys() & schedule.options.keys()
    options = tuple(option for option in named.adapter.options if option[0] not in overridden)
    setup = scheduled_setup(
        schedule, replace(named, adapter=replace(named.adapter, options=options))
    )
    if saved_label(schedule) == "ClientRedirection" and not given("properties"):
        setup = replace(setup, space=replace(setup.space, properties=PROPERTY_NAMES))
    fallbacks = (
        with_conditional(fallbacks_for(judged.limit))
        if core is None
        else core_fallbacks(core, judged.limit)
    )
    outcome = replay(setup, schedule, baseline=baseline, fallbacks=fallbacks)
    outcome = replace(outcome, work=replace(outcome.work, bugs_of_schedule=bugs))
    outcome = located(outcome, build_session(), ShownProgress())
    # Only the short answer names simpler settings, and the search for them takes seconds.
    outcome = outcome if is_verbose() else with_simplest_settings(outcome)
    return judged.sinks.write(outcome, caveats=caveats)


def schedule_path(argument: Path, target: Target) -> Path:
    """Return the file that ``argument`` names: the user's, or else a known bug's schedule.

    Raises:
        click.ClickException: if it is a bare name of neither. The message lists the schedules.
    """
    name = str(argument)
    shipped = target.schedules
    is_path = name == "-" or name != argument.name or os.path.lexists(name)
    if not shipped and not is_path and (owners := libraries_with_schedule(name)):
        remedy = f"for the known bug of that name, add --library {' or '.join(owners)}"
        raise click.ClickException(f"there is no file {name!r}; {remedy}")
    if not shipped or is_path:
        return argument
    if name not in shipped:
        problem = f"{name!r} is neither a file nor a known bug of {target.name}"
        raise click.ClickException(f"{problem}: give a file, or one of {', '.join(shipped)}")
    return shipped[name]
