"""``raft-ref schedule`` and ``raft-ref conform replay``: play the one run in a file."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TypeVar

import click
from msgspec import structs

from model_check.cli.baseline import BaselineOptions
from model_check.cli.command import LongCommand
from model_check.cli.conform_shared import JudgeOptions, adapter_failed
from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.locations import located
from model_check.cli.options.groups import (
    pass_options,
)
from model_check.cli.options.project import project_use
from model_check.cli.options.usage import given, refuse
from model_check.cli.output import readable
from model_check.cli.sinks import Sinks
from model_check.cli.verbose import is_verbose, verbose_option
from model_check.encoding.decoding import AdapterProtocolError
from model_check.findings.promises import promise_label_in
from model_check.findings.signature import Baseline
from model_check.kernel.deadline import Deadline
from model_check.present.json.conform import ScheduleReport, conform_replay_report, known_parts
from model_check.present.json.report import Report
from model_check.present.json.schedule import played_schedule_report
from model_check.present.text.baseline import with_baseline
from model_check.present.text.notes import Note
from model_check.present.text.runs import Rendering, as_mermaid, as_table
from model_check.present.text.schedule import text_of_schedule
from model_check.present.text.tables import show_table
from model_check.present.text.verdict_text import (
    VerdictText,
    show_replay,
    show_verdict,
    text_of_replay,
)
from model_check.raft.bounds import Bounds
from model_check.stepped.confirming.accepted import ReplayBaseline
from model_check.stepped.confirming.determinism import (
    RunInputs,
    first_difference,
)
from model_check.stepped.confirming.fallbacks import with_fallbacks
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.confirming.saved import at_last_breach, up_to_finding
from model_check.stepped.protocol import core as mutant_adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import DETERMINISM, Schedule, parse_schedule
from model_check.stepped.schedules.healing import replay_healed_schedule
from model_check.stepped.schedules.interpreter import PlayedSchedule, play_schedule
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.schedules.steps import TextSchedule
from model_check.stepped.servers.simplest import simplest_settings
from model_check.stepped.setup import ForeignSetup
from model_check.targets.catalogue import Library, LibraryChoice, choice_of, libraries
from model_check.targets.known_bugs import known_bugs_of, shipped_schedules
from model_check.targets.projects.file import Project
from raft_ref.files.documents import read_json_or_text, require_json
from raft_ref.files.sources import InputFile
from spec.monitor.fallbacks import fallbacks_for
from spec.properties import PROPERTY_NAMES

_R = TypeVar("_R")

SIMPLIFYING_SECONDS = 20.0
"""The time limit on the search for simpler settings than those of a replayed run."""

_file_argument = click.argument(
    "path", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path)
)


@click.command("schedule", cls=LongCommand)
@_file_argument
@click.option(
    "--mutant",
    metavar="ID|FILE.py:FUNCTION",
    help="Play it on the core with a bug, as for raft-ref check.",
)
@verbose_option
@pass_options(JudgeOptions)
def schedule_command(judged: JudgeOptions, /, *, path: Path, mutant: str | None) -> int:
    """Play a schedule on the core, on a mutant, or on the adapter that COMMAND starts.

    FILE has one step a line, such as "timeout 1", "deliver newest AppendEntries 1 -> 2", "request 1
    x130", "crash 3", "settle" or "expect leader 1"; see spec/formats/schedule_format.md. Every step
    is checked against the properties and rules. With --show, a run without a finding is shown, too.

    Exit codes: 0 it was played to its end, 1 a property, a rule or an expectation is violated,
    2 usage error, 3 the adapter failed, 4 inconclusive: a step cannot be taken.
    """
    schedule = read_schedule(schedule_path(path, judged.adapter.library))
    if judged.adapter.has_adapter:
        refuse(given("mutant"), "changes the core: leave it out, or the adapter")
        return _play(judged, schedule, judged.setup_within(Bounds()))
    judged = replace(judged, adapter=replace(judged.adapter, command=mutant_adapter.COMMAND))
    setup = judged.setup_within(Bounds(), mutant)
    if isinstance(schedule, Schedule):
        raise click.UsageError(f"{path} has the payloads of an adapter: name it after --")
    options = schedule.core | dict(setup.adapter.options) | ({"mutant": mutant} if mutant else {})
    try:
        mutant_adapter.configured(schedule.servers, options, schedule.voters)
    except ValueError as error:
        raise click.UsageError(str(error)) from None
    return _play(judged, replace(schedule, options=options), setup)


@click.command("conform replay", cls=LongCommand)
@_file_argument
@click.option(
    "--baseline",
    "baseline_path",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Accept the known findings in this file, and play the run on after them.",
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
    For hashicorp-raft, it may be the seed of a run.

    Exit codes: 0 it no longer violates anything, 1 it still does, 2 usage error, 3 the adapter
    failed, 4 inconclusive: the implementation does not take the run to its end.
    """
    library, sinks = judged.adapter.library, judged.sinks
    if library is not None and library.library.has_threads:
        from model_check.cli.conform_threads import replay_threads  # few replays need it

        return replay_threads(library, str(path), sinks, judged.adapter.adapter_options)
    known = BaselineOptions(baseline_path=baseline_path, update_baseline=False).read(
        library, sinks.json_path, sinks.html_path
    )
    owner = library.library if library else judged.adapter.project
    file = schedule_path(path, library)
    notes = _notes_on_known(owner, file.stem) if owner and file != path else []
    return _play(judged, read_schedule(file), judged.setup_within(Bounds()), known, notes)


def _notes_on_known(owner: Library | Project, schedule: str) -> list[Note]:
    """Return which known finding a shipped ``schedule`` is for. A replay alone does not show that
    the application is at fault, or that only other versions have the bug."""
    notes = []
    for bug in known_bugs_of(owner):
        if schedule in (bug.name, *bug.more_schedules):
            brief = f"a known {bug.kind} in {', '.join(bug.versions) or 'this project'}"
            whole = f"this schedule is for {brief}: {bug.summary.replace('`', '')}"
            notes.append(Note(whole, caveat=("note", whole, f"this schedule is for {brief}")))
    return notes


def _play(
    judged: JudgeOptions,
    schedule: Schedule | TextSchedule,
    named: ForeignSetup,
    entries: Baseline = (),
    notes: Sequence[Note] = (),
) -> int:
    sinks, saved = (
        judged.sinks,
        promise_label_in(schedule.finding) or schedule.finding.partition(":")[0],
    )
    sinks.require_usable()
    outdated = project_use().options.keys() & schedule.options.keys()  # only flags overrule a run
    options = tuple(option for option in named.adapter.options if option[0] not in outdated)
    named = replace(named, adapter=replace(named.adapter, options=options))
    setup, known = scheduled_setup(schedule, named), ReplayBaseline(entries)
    if saved == "ClientRedirection" and not given("properties"):
        setup = replace(setup, space=replace(setup.space, properties=PROPERTY_NAMES))

    def result_of(play: Callable[[ForeignSetup], _R], replayed: Callable[[_R], ReplayResult]) -> _R:
        first = with_fallbacks(play, setup, fallbacks_for(judged.limit), replayed)
        if entries:
            return known.played_on(play, first, replayed)
        return up_to_finding(saved, play, first, replayed)

    def shown(result: ReplayResult) -> ReplayResult:
        return known.without_accepted(result, saved) if entries else at_last_breach(saved, result)

    try:
        if isinstance(schedule, Schedule) and saved == DETERMINISM:
            return _compare_processes(schedule, setup, sinks)
        if isinstance(schedule, Schedule):
            replay = partial(replay_healed_schedule, schedule=schedule)
            return _show_replay(
                shown(result_of(replay, lambda result: result)), schedule, known, sinks
            )
        play = partial(play_schedule, schedule=schedule)
        played = result_of(play, lambda played: played.replay)
        played = played.with_replay(shown(played.replay), schedule)
    except AdapterFailed as failed:
        return adapter_failed(failed, setup, sinks)
    report = partial(played_schedule_report, played)
    text = text_of_schedule(played, saved)
    text = replace(text, remarks=(*notes, *text.remarks))
    sinks.show(*_completed(report, text, known), partial(_show_played, played))
    return EXIT_CODES[played.verdict]


def _compare_processes(schedule: Schedule, setup: ForeignSetup, sinks: Sinks) -> int:
    """Replay a run that has shown nondeterminism, and return the exit code."""
    if found := first_difference(RunInputs.of(setup.adapter, schedule.actions)):
        return adapter_failed(found, setup, sinks)
    report = ScheduleReport(
        verdict="not_reproduced",
        failed_step=False,
        finding=None,
        library=choice_of(setup.adapter),
        actions_taken=len(schedule.actions),
        not_enabled=None,
    )
    text = VerdictText(
        setup=setup,
        name="the adapter",
        verdict="not reproduced",
        otherwise="new processes take this run in the same way",
        rows=(),
        scope="only its determinism, on one run",
    )
    sinks.show(lambda: report, text)
    return 0


def _completed(
    report: Callable[[], Report], text: VerdictText, known: ReplayBaseline
) -> tuple[Callable[[], Report], VerdictText]:
    """Return the report and the text of a replay, with locations and the accepted findings."""
    text = located(text)
    if len(text.findings) == 1 and not is_verbose():
        with suppress(AdapterFailed):  # the answer then names the run's own settings
            simplest = simplest_settings(text.setup, *text.findings, Deadline(SIMPLIFYING_SECONDS))
            text = replace(text, simplest_settings=simplest)
    if not known.entries:
        return lambda: structs.replace(report(), locations=text.locations), text
    text = with_baseline(text, known.seen, known.entries, is_complete=None)
    verdict = {"verdict": text.verdict} if text.verdict == "violates" else {}
    entries = known_parts(known.entries, known.seen)
    return lambda: structs.replace(
        report(), baseline=entries, locations=text.locations, **verdict
    ), text


def _show_played(played: PlayedSchedule, text: VerdictText, rendering: Rendering) -> None:
    show_verdict(text, rendering)
    if (played.verdict != "played" or given("show")) and not played.replay.findings:
        if rendering == "mermaid":
            click.echo(as_mermaid(played.replay.run), nl=False)
        elif rendering == "table":
            show_table(as_table(played.replay.run))


def _show_replay(
    redone: ReplayResult, schedule: Schedule, known: ReplayBaseline, sinks: Sinks
) -> int:
    if redone.verdict is None and (left := schedule.actions[len(redone.run.moments) :]):
        redone = replace(redone, run=replace(redone.run, not_enabled=left[0]))  # a known crash
    report = partial(conform_replay_report, redone)
    sinks.show(*_completed(report, text_of_replay(redone), known), show_replay)
    return 0 if redone.verdict is None else EXIT_CODES[redone.verdict]


def schedule_path(argument: Path, choice: LibraryChoice | None) -> Path:
    """Return the file that ``argument`` names: the user's, or else a known bug's schedule.

    Raises:
        click.ClickException: if it is a bare name of neither. The message lists the schedules.
    """
    name = str(argument)
    owner = choice.library if choice else project_use().project
    shipped = shipped_schedules(owner) if owner else {}
    is_path = name == "-" or name != argument.name or os.path.lexists(name)
    if choice is None and not shipped and not is_path:
        owners = [key for key, library in libraries().items() if name in shipped_schedules(library)]
        if owners:
            remedy = f"for the known bug of that name, add --library {' or '.join(owners)}"
            raise click.ClickException(f"there is no file {name!r}; {remedy}")
    if not shipped or is_path:
        return argument
    if name not in shipped:
        problem = (
            f"{name!r} is neither a file nor a known bug of {choice.name if choice else owner}"
        )
        raise click.ClickException(f"{problem}: give a file, or one of {', '.join(shipped)}")
    return shipped[name]


def read_schedule(path: Path) -> Schedule | TextSchedule:
    """The schedule in a file, as JSON or as text."""
    with readable(path):
        return schedule_in(read_json_or_text(path), path)


def schedule_in(content: bytes | str, path: Path) -> Schedule | TextSchedule:
    """The schedule in the JSON or the text of a file."""
    try:
        return parse_text_schedule(content) if isinstance(content, str) else parse_schedule(content)
    except (AdapterProtocolError, ScheduleError) as error:
        if isinstance(content, bytes):
            require_json(content, path)
        raise click.ClickException(f"{InputFile(path).name} is not a schedule: {error}") from None


def scheduled_setup(schedule: Schedule | TextSchedule, named: ForeignSetup) -> ForeignSetup:
    """The setup of ``schedule``, with the adapter, properties and rules of the command line."""
    network, adapter = schedule.network, named.adapter
    return replace(
        named,
        adapter=replace(
            adapter,
            servers=schedule.servers,
            options=tuple(sorted({**schedule.options, **dict(adapter.options)}.items())),
        ),
        space=replace(
            named.space,
            bounds=Bounds(servers=schedule.servers, voters=schedule.voters),
            age=schedule.age,
            network=network.name,
            max_in_flight=network.max_in_flight,
            loss=network.loss,
        ),
    )
