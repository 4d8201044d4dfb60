"""Writes the outcome of a check to every place that the options name."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import click

from model_check.cli.determinism import saved_nondeterminism, show_nondeterminism
from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.options.adapter import refuse_bad_options
from model_check.cli.options.common import (
    html_option,
    json_option,
    refuse_to_share_stdout,
    show_option,
)
from model_check.cli.options.groups import parameter_field
from model_check.cli.options.usage import given
from model_check.cli.output import write_json
from model_check.cli.saving import save_runs, worst_run_files
from model_check.cli.short_answers import show_answer
from model_check.conform.check import AnyOutcome
from model_check.conform.output.annotations import annotations_of
from model_check.conform.output.answer import answer_of
from model_check.conform.output.details import show_details
from model_check.conform.output.report import report_of
from model_check.conform.output.text import text_of
from model_check.conform.stepped import SteppedOutcome
from model_check.explain.runs import Rendering
from model_check.output.files.failures import saving
from model_check.present.text.verdict_text import VerdictText, describe_failure, text_of_failure
from model_check.stepped.confirming.determinism import NotDeterministic


@dataclass(frozen=True, kw_only=True)
class Sinks:
    """Where to write a verdict, and how to show counterexamples."""

    rendering: Rendering = parameter_field(show_option)
    json_path: Path | None = parameter_field(json_option)
    html_path: Path | None = parameter_field(
        html_option(
            "the verdict, and a diagram of each counterexample with the command that replays it"
        )
    )

    def require_usable(self) -> None:
        """Check before the work that the sinks go together.

        Raises:
            click.ClickException: if they exclude each other.
        """
        refuse_to_share_stdout(self.rendering, self.json_path)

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
            click.ClickException: if the adapter has failed only because of an ``--option``.
        """
        # A search with threads has kept its recordings itself.
        stepped = outcome if isinstance(outcome, SteppedOutcome) else None
        saved_runs = worst_run_files(stepped, schedule_path) if stepped else {}
        text = text_of(outcome)
        if stepped and stepped.verdict == "adapter-failed":
            refuse_bad_options(stepped.setup.adapter, stepped.failure)
            text = replace(text, rows=(*text.rows, *saved_nondeterminism(stepped.failure)))
            self._write_files(outcome, text)
            click.echo(describe_failure(text), err=self.reserves_stdout)
        else:
            self._write_files(outcome, text)
            if not self.has_report_on_stdout:
                self._show(outcome, text, saved_runs)
            if stepped:
                _show_late_failure(stepped)
        for line in annotations_of(outcome, text, saved_runs) if github else ():
            click.echo(line, err=self.reserves_stdout)
        if stepped:
            save_runs(stepped, schedule_path)
        return EXIT_CODES[outcome.status]

    def _show(self, outcome: AnyOutcome, text: VerdictText, saved_runs: dict[int, str]) -> None:
        details = partial(
            show_details, outcome, text, self.rendering, wants_run=bool(given("show"))
        )
        if isinstance(outcome, SteppedOutcome) or not outcome.is_one_seed:
            show_answer(partial(answer_of, outcome, text, saved_runs), details)
        else:
            details()

    def _write_files(self, outcome: AnyOutcome, text: VerdictText) -> None:
        if self.json_path is not None:
            command = click.get_current_context().command.name
            write_json(report_of(outcome, command or ""), self.json_path)
        if self.html_path is not None:
            # Imported here, since templates take time to load and few runs need them.
            from model_check.web.pages.verdict import write_verdict

            with saving(self.html_path):
                write_verdict(outcome, text, self.html_path)


def _show_late_failure(outcome: SteppedOutcome) -> None:
    """Print a failure of the adapter that came after confirmed findings, which keep the verdict."""
    failed = outcome.failure
    if isinstance(failed, NotDeterministic) and failed.inputs:
        show_nondeterminism(failed)
    elif failed is not None:
        click.echo(describe_failure(text_of_failure(outcome.setup, failed)), err=True)
