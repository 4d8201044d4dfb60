"""``raft-ref conform play``: play runs on the implementation of Raft behind an adapter."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

import click
from msgspec import structs

from model_check.cli.baseline import BaselineOptions
from model_check.cli.command import LongCommand
from model_check.cli.conform_shared import (
    CounterexampleOptions,
    check_and_report,
    tolerantly,
)
from model_check.cli.options.budget import (
    deadline_of,
    max_seconds_option,
)
from model_check.cli.options.groups import (
    group_field,
    option_field,
    parameter_field,
    pass_options,
)
from model_check.cli.options.settings import (
    settings_field,
)
from model_check.cli.output import live_status
from model_check.cli.verbose import verbose_option
from model_check.findings.signature import Baseline
from model_check.kernel.deadline import enforced
from model_check.plan.baseline import entries_of_runs
from model_check.present.json.conform import (
    campaign_report,
    known_parts,
)
from model_check.present.json.report import Report
from model_check.present.text.baseline import with_baseline
from model_check.present.text.campaign import describe_progress, text_of_campaign
from model_check.present.text.verdict_text import (
    VerdictText,
)
from model_check.stepped.play.campaign import Campaign, run_campaign
from model_check.stepped.play.selection import (
    DEFAULT_KINDS,
    SCHEDULE_KINDS,
    RunSelection,
    ScheduleKind,
)
from model_check.stepped.setup import ForeignSetup


@dataclass(frozen=True, kw_only=True)
class PlayOptions(CounterexampleOptions):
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
    play: RunSelection = settings_field(RunSelection())
    max_seconds: float | None = parameter_field(max_seconds_option)
    baseline: BaselineOptions = group_field(BaselineOptions)

    def known_findings(self, *outputs: Path | None) -> Baseline:
        """The baseline, which neither the sinks nor further ``outputs`` may overwrite."""
        saved = None if self.schedule_path is None else Path(self.schedule_path)
        sinks = self.sinks.json_path, self.sinks.html_path, saved
        return self.baseline.read(self.adapter.library, *sinks, *outputs)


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
    return play_runs(options)


def play_runs(options: PlayOptions) -> int:
    """Play the runs, write the results, and return the exit code."""
    known, prepared = options.known_findings(), options.prepared_setup()
    deadline = deadline_of(options.max_seconds)

    def play(setup: ForeignSetup) -> Campaign:
        selection = replace(options.play, kinds=options.schedules or DEFAULT_KINDS)
        with live_status("playing the first runs") as update, enforced(deadline):
            return run_campaign(
                setup, selection, lambda progress: update(describe_progress(progress)), deadline
            )

    def check(setup: ForeignSetup) -> Campaign:
        # An exploration for the harm of a new breach could show that of a known one.
        setup = replace(setup, baseline=known, escalates=options.baseline.baseline_path is None)
        # Each pass ends at its first finding, so an update needs many.
        return options.baseline.checked(
            setup, tolerantly(play, options), entries_of_runs, deadline, most_updates=50
        )

    def text_of(result: Campaign) -> VerdictText:
        text, is_complete = text_of_campaign(result), not (result.findings or result.stopped_by)
        return with_baseline(text, result.progress.known, known, is_complete=is_complete)

    def report_of(result: Campaign) -> Report:
        text = text_of(result)
        entries = known_parts(result.setup.baseline, text.known)
        return structs.replace(campaign_report(result), verdict=text.verdict, baseline=entries)

    return check_and_report(options, prepared, check, report_of, text_of)
