"""Where the verdict on an implementation is written."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

import click

from model_check.cli.options.common import json_option, refuse_to_share_stdout, show_option
from model_check.cli.options.groups import with_options
from model_check.cli.output import require_writable, usable, write_json
from model_check.present.json.report import Report
from model_check.present.text.runs import Rendering
from model_check.present.text.verdict_text import VerdictText, show_verdict

_F = TypeVar("_F", bound=Callable[..., Any])


def sink_options(command: _F) -> _F:
    """Give ``command`` the options that `sinks_from` needs."""
    return with_options(
        command,
        show_option,
        json_option,
        click.option(
            "--html",
            "html_path",
            type=click.Path(dir_okay=False, path_type=Path),
            help="Write an HTML page to this file: the verdict, and a diagram of each "
            "counterexample with the command that replays it.",
        ),
    )


class Sinks(NamedTuple):
    """Where to write a verdict, and how to show counterexamples."""

    rendering: Rendering
    json_path: Path | None
    html_path: Path | None

    @property
    def has_report_on_stdout(self) -> bool:
        """Whether standard output takes the JSON report and nothing else."""
        return str(self.json_path) == "-"

    @property
    def reserves_stdout(self) -> bool:
        """Whether standard output takes nothing but what a program will read."""
        return self.has_report_on_stdout or self.rendering != "table"

    def show(self, report: Callable[[], Report], text: VerdictText) -> None:
        """Write the files, and print the verdict."""
        self.write(report, text)
        if not self.has_report_on_stdout:
            show_verdict(text, self.rendering)

    def write(self, report: Callable[[], Report], text: VerdictText) -> None:
        """Write the files that the options name."""
        if self.json_path is not None:
            write_json(report(), self.json_path)
        if self.html_path is not None:
            # Imported here, since templates take time to load and few runs need them.
            from model_check.pages.verdict import write_verdict

            with usable(self.html_path):
                write_verdict(text, self.html_path)


def sinks_from(context: click.Context) -> Sinks:
    """The sinks that the options name.

    Raises:
        click.ClickException: if they exclude each other, or a file cannot be written.
    """
    params = context.params
    sinks = Sinks(params["show"], params["json_path"], params["html_path"])
    refuse_to_share_stdout(sinks.rendering, sinks.json_path)
    require_writable(sinks.json_path, sinks.html_path)
    return sinks
