"""Writes the outcome of ``conform``, its subcommands or ``schedule`` wherever the options say.

`Sinks` groups the options ``--show``, ``--json`` and ``--html``. Its `write` is the last call of
those commands: it turns the outcome of the check into an answer, prints that, and saves the runs.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

import click

from model_check.cli.answers import give_answer
from model_check.cli.options.adapter import refuse_bad_options
from model_check.cli.options.common import (
    html_option,
    json_option,
    refuse_to_share_stdout,
    show_option,
)
from model_check.cli.options.groups import parameter_field
from model_check.cli.saving import run_paths, save_runs
from model_check.conform.answer import answer_of
from model_check.conform.outcome import CheckOutcome
from model_check.conform.report import report_of
from model_check.conform.stepped import SteppedOutcome, SteppedWork
from model_check.explain.pytest_file import Redoing, as_adapter_pytest
from model_check.explain.runs import Rendering, as_mermaid
from model_check.output.answer import Answer, Row
from model_check.output.report import Report
from model_check.stepped.schedules.interpreter import PlayedSchedule
from model_check.stepped.schedules.writer import schedule_text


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

    def write(
        self,
        outcome: CheckOutcome[Any, Any],
        *,
        schedule_path: str | None = None,
        junit_path: Path | None = None,
        caveats: Sequence[Row] = (),
    ) -> int:
        """Give the answer on ``outcome`` with further ``caveats``, save its runs, and return the
        exit code.

        Raises:
            click.ClickException: if the adapter has failed only because of an ``--option``.
        """
        # Only a stepped Raft has schedules. A search with threads has kept its recordings itself.
        stepped: SteppedOutcome | None = outcome if isinstance(outcome.work, SteppedWork) else None
        if stepped and stepped.verdict == "adapter-failed":
            refuse_bad_options(stepped.work.setup.adapter, stepped.failure)
        answer = answer_of(outcome, run_paths(stepped, schedule_path) if stepped else {})
        answer = replace(answer, caveats=[*answer.caveats, *caveats])
        command = click.get_current_context().command.name or ""
        exit_code = self.give(answer, partial(report_of, outcome, answer, command), junit_path)
        if stepped:
            _export_runs(stepped.work, self.rendering)
            save_runs(stepped, schedule_path)
        return exit_code

    def give(
        self, answer: Answer, report: Report | Callable[[], Report], junit_path: Path | None = None
    ) -> int:
        """Give ``answer`` with its ``report`` in every chosen form, and return the exit code."""
        return give_answer(
            answer,
            report,
            json_path=self.json_path,
            html_path=self.html_path,
            junit_path=junit_path,
            to_stderr=self.rendering != "table",
        )


def _export_runs(work: SteppedWork, rendering: Rendering) -> None:
    """Print the runs as a diagram or a test file, if ``--show`` asks for that."""
    setup = work.setup
    runs = [finding.run for finding in work.findings]
    if rendering == "pytest" and runs:
        tests = [Redoing(it.violation, schedule_text(setup, it), setup.profile.name) for it in runs]
        click.echo(as_adapter_pytest(tests, setup.adapter.arguments), nl=False)
    elif rendering == "mermaid":
        if isinstance(work.searched, PlayedSchedule) and not runs:
            runs = [work.searched.replay.run]
        for index, run in enumerate(runs):  # a file holds one diagram, so the others go to stderr
            click.echo(as_mermaid(run), nl=False, err=index > 0)
