"""The option ``--against`` of the benchmarks, and their progress and errors."""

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
        return [THIS, *filter(None, [shlex.split(against or "")])]
    except ValueError as error:
        raise click.BadParameter(str(error), param_hint="--against") from None


@contextmanager
def measuring() -> Iterator[Callable[[str], None]]:
    """Show what is being measured, and report an installation that fails."""
    try:
        with live_status(STARTING) as on_progress:
            yield on_progress
    except BenchFailed as failed:
        raise click.ClickException(str(failed)) from None
