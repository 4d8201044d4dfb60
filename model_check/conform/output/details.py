"""Prints the outcome of a check in full, with the run of every finding: ``--verbose``."""

from __future__ import annotations

from collections.abc import Iterator

import click

from model_check.conform.check import AnyOutcome
from model_check.conform.output.text import headline
from model_check.conform.output.views import view_of
from model_check.conform.output.views.stepped import details_of
from model_check.conform.stepped import SteppedOutcome
from model_check.explain.pytest_file import Redoing, as_adapter_pytest
from model_check.explain.runs import Rendering, as_mermaid, run_steps
from model_check.output.rows import as_line, as_rows
from model_check.output.tables import table_lines
from model_check.output.text import steps_table
from model_check.present.text.availability import availability_lines
from model_check.present.text.locations import location_rows
from model_check.present.text.verdict_text import VerdictText
from model_check.recorded.runner.process import printed_text
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.protocol.observed import AdapterReplay
from model_check.stepped.schedules.interpreter import PlayedSchedule
from model_check.stepped.schedules.writer import schedule_text
from raft_ref.files.text import printable
from spec.describe import describe_undecidable


def show_details(
    outcome: AnyOutcome, text: VerdictText, rendering: Rendering, *, wants_run: bool = False
) -> None:
    """Print the verdict, its grounds and the runs. With ``wants_run``, even a schedule that was
    played to its end is shown.

    If the runs are rendered as a diagram or a test file, the text goes to standard error, so that
    standard output can be saved as that file.
    """
    click.echo("\n".join(_lines(outcome, text)), err=rendering != "table")
    if not isinstance(outcome, SteppedOutcome):
        return
    searched = outcome.searched
    if outcome.findings:
        _show_findings(outcome, rendering)
    elif isinstance(searched, PlayedSchedule) and (wants_run or searched.verdict != "played"):
        _show_run(searched.replay.run, rendering)


def _lines(outcome: AnyOutcome, text: VerdictText) -> Iterator[str]:
    """Yield the verdict and its grounds, and the causes whose runs need no table."""
    view, rows, notes = view_of(outcome), text.rows, text.notes
    if isinstance(outcome, SteppedOutcome):
        unjudged = (
            f"not judged: {name}, since {describe_undecidable(lacking, outcome.hidden)}"
            for name, lacking in outcome.unjudged.items()
        )
        notes = *unjudged, *notes
        if isinstance(outcome.searched, ReplayResult):  # its schedule has the setup
            rows, notes = (("library", view.target.title),), ()
    yield from (headline(outcome, text), *as_rows(rows), *map(as_line, notes))
    yield from availability_lines(outcome.availability_limits)
    if not isinstance(outcome, SteppedOutcome):
        yield from (f"\n[{cause.number}] {view.details(cause)}" for cause in outcome.causes)
        if outcome.output and (output := printed_text(outcome.output)):
            yield from ("", "The servers have printed:", *map(printable, output.splitlines()))


def _show_findings(outcome: SteppedOutcome, rendering: Rendering) -> None:
    """Print the run of each finding, after its description unless the headline has given that."""
    setup, err = outcome.setup, rendering != "table"
    for number, finding in enumerate(outcome.findings):
        is_first, cause = number == 0, outcome.cause_of(finding)
        if not is_first:
            click.echo(f"\n{details_of(outcome, finding)}", err=err)
        for line in as_rows(location_rows(cause.location if finding is cause.worst else None)):
            click.echo(line, err=err)
        if is_first and rendering == "table":
            click.echo()
        _show_run(finding.run, rendering, is_first=is_first)
    if rendering == "pytest":
        runs = [
            Redoing(finding.violation, schedule_text(setup, finding.run), setup.profile.name)
            for finding in outcome.findings
        ]
        click.echo(as_adapter_pytest(runs, setup.adapter.arguments), nl=False)


def _show_run(run: AdapterReplay, rendering: Rendering, *, is_first: bool = True) -> None:
    if rendering == "table":
        click.echo("\n".join(table_lines(steps_table(run_steps(run)))))
    elif rendering == "mermaid":  # a file holds one diagram, so the others go to stderr
        click.echo(as_mermaid(run), nl=False, err=not is_first)
