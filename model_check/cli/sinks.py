"""Writes the outcome of a check to every place that the options name."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from model_check.cli.answers import show_answer, show_lines
from model_check.cli.determinism import saved_nondeterminism, show_nondeterminism
from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.options.adapter import refuse_bad_options
from model_check.cli.options.common import json_option, refuse_to_share_stdout, show_option
from model_check.cli.options.groups import (
    option_field,
    parameter_field,
)
from model_check.cli.options.usage import given
from model_check.cli.output import require_writable, usable, write_json
from model_check.cli.saving import save_runs, worst_run_files
from model_check.conform.check import AnyOutcome
from model_check.conform.output.annotations import stepped_annotations
from model_check.conform.output.answer import answer_of
from model_check.conform.output.details import show_details
from model_check.conform.output.report import report_of
from model_check.conform.output.text import text_of
from model_check.conform.stepped import SteppedOutcome
from model_check.present.text.runs import Rendering
from model_check.present.text.verdict_text import VerdictText, describe_failure, text_of_failure
from model_check.stepped.confirming.determinism import NotDeterministic

if TYPE_CHECKING:
    from model_check.conform.threads import ThreadedOutcome


@dataclass(frozen=True, kw_only=True)
class Sinks:
    """Where to write a verdict, and how to show counterexamples."""

    rendering: Rendering = parameter_field(show_option)
    json_path: Path | None = parameter_field(json_option)
    html_path: Path | None = option_field(
        "--html",
        type=click.Path(dir_okay=False, path_type=Path),
        help="Write an HTML page to this file: the verdict, and a diagram of each "
        "counterexample with the command that replays it.",
    )

    def require_usable(self) -> None:
        """Check before the work that its results can be written.

        Raises:
            click.ClickException: if the sinks exclude each other, or a file cannot be written.
        """
        refuse_to_share_stdout(self.rendering, self.json_path)
        require_writable(self.json_path, self.html_path)

    @property
    def has_report_on_stdout(self) -> bool:
        """Whether standard output takes the JSON report and nothing else."""
        return str(self.json_path) == "-"

    @property
    def reserves_stdout(self) -> bool:
        """Whether standard output takes nothing but what a program will read."""
        return self.has_report_on_stdout or self.rendering != "table"

    def write(
        self, outcome: AnyOutcome, *, schedule_path: str | None = None, github: bool = False
    ) -> int:
        """Write the files, print the verdict, save the runs, and return the exit code.

        Raises:
            click.ClickException: if a file cannot be written, or the adapter has failed only
                because of an ``--option``.
        """
        if isinstance(outcome, SteppedOutcome):
            annotations = self._write_stepped(outcome, schedule_path)
        else:
            annotations = self._write_threaded(outcome)
        for line in annotations if github else ():
            click.echo(line, err=self.reserves_stdout)
        if isinstance(outcome, SteppedOutcome):  # a search with threads has kept its recordings
            save_runs(outcome, schedule_path)
        return EXIT_CODES[outcome.status]

    def _write_stepped(self, outcome: SteppedOutcome, schedule_path: str | None) -> Iterator[str]:
        """Write the files and print the verdict. Return the annotations, which are made lazily."""
        text, saved_runs = text_of(outcome), worst_run_files(outcome, schedule_path)
        if outcome.verdict == "adapter-failed":
            refuse_bad_options(outcome.setup.adapter, outcome.failure)
            text = replace(text, rows=(*text.rows, *saved_nondeterminism(outcome.failure)))
            self._write_files(outcome, text)
            click.echo(describe_failure(text), err=self.reserves_stdout)
        else:
            self._write_files(outcome, text)
            if not self.has_report_on_stdout:
                wants_run = bool(given("show"))
                details = partial(show_details, outcome, text, self.rendering, wants_run=wants_run)
                show_answer(partial(answer_of, outcome, text, saved_runs), details)
            _show_late_failure(outcome)
        return stepped_annotations(outcome, text, saved_runs)

    def _write_threaded(self, outcome: ThreadedOutcome) -> Iterator[str]:
        """`_write_stepped` for a Raft with threads."""
        from model_check.conform.output.threads import ci, report, text  # slow to load

        if self.html_path is not None:
            from model_check.web.pages.threads import write_threaded_verdict  # see `_write_files`

            with usable(self.html_path):
                write_threaded_verdict(outcome, self.html_path)
        if write_json(report.threaded_report(outcome), self.json_path):
            if outcome.is_one_seed:
                click.echo("\n".join(text.threaded_lines(outcome)))
            else:
                show_lines(partial(text.threaded_answer, outcome), text.threaded_lines(outcome))
        return ci.threaded_annotations(outcome)

    def _write_files(self, outcome: SteppedOutcome, text: VerdictText) -> None:
        if self.json_path is not None:
            command = click.get_current_context().command.name
            write_json(report_of(outcome, command or ""), self.json_path)
        if self.html_path is not None:
            # Imported here, since templates take time to load and few runs need them.
            from model_check.web.pages.verdict import write_verdict

            with usable(self.html_path):
                write_verdict(outcome, text, self.html_path)


def _show_late_failure(outcome: SteppedOutcome) -> None:
    """Print a failure of the adapter that came after confirmed findings, which keep the verdict."""
    failed = outcome.failure
    if isinstance(failed, NotDeterministic) and failed.inputs:
        show_nondeterminism(failed)
    elif failed is not None:
        click.echo(describe_failure(text_of_failure(outcome.setup, failed)), err=True)
