"""The option ``--against`` of the benchmarks, and their progress and errors."""

import os
import shlex
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

import click

from model_check.bench.installations import THIS, BenchFailed
from model_check.cli.status_line import STARTING, live_status

against_option = click.option(
    "--against",
    metavar="COMMAND",
    help="Also measure another installation, such as old-venv/bin/raft-ref.",
)


def installations(against: str | None) -> list[Sequence[str]]:
    """The command of this installation, and that of ``--against`` if it was given."""
    try:
        other = shlex.split(against or "")
    except ValueError as error:
        raise click.BadParameter(str(error), param_hint="--against") from None
    if other and os.path.dirname(other[0]) and os.path.exists(other[0]):
        other[0] = os.path.abspath(other[0])  # a project is checked in its own directory
    return [THIS, other] if other else [THIS]


@contextmanager
def measuring() -> Iterator[Callable[[str], None]]:
    """Show what is being measured, and report an installation that fails."""
    try:
        with live_status(STARTING) as on_progress:
            yield on_progress
    except BenchFailed as failed:
        raise click.ClickException(str(failed)) from None
