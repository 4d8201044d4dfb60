"""Where the verdict on an implementation is written."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import click

from model_check.cli.answers import show_answer
from model_check.cli.options.common import json_option, refuse_to_share_stdout, show_option
from model_check.cli.options.groups import (
    option_field,
    parameter_field,
)
from model_check.cli.output import require_writable, usable, write_json
from model_check.present.json.report import Report
from model_check.present.text.conform_answer import conform_answer
from model_check.present.text.runs import Rendering
from model_check.present.text.verdict_text import VerdictText, show_verdict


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

    def show(
        self,
        report: Callable[[], Report],
        text: VerdictText,
        show_all: Callable[[VerdictText, Rendering], None] = show_verdict,
    ) -> None:
        """Write the files, and print the verdict. ``show_all`` prints its verbose text."""
        self.write(report, text)
        if not self.has_report_on_stdout:
            show_answer(partial(conform_answer, text), partial(show_all, text, self.rendering))

    def write(self, report: Callable[[], Report], text: VerdictText) -> None:
        """Write the files that the options name."""
        if self.json_path is not None:
            write_json(report(), self.json_path)
        if self.html_path is not None:
            # Imported here, since templates take time to load and few runs need them.
            from model_check.web.pages.verdict import write_verdict

            with usable(self.html_path):
                write_verdict(text, self.html_path)
