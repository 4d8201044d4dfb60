"""The progress, the errors and the time of a build, for libraries and projects alike."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

import click

from model_check.cli.exit_codes import BuildStopped
from model_check.cli.output import live_status, periodic_lines
from model_check.targets.errors import TargetError, WriteDenied
from raft_ref.entry.systems import require


def tell(line: str) -> None:
    """Show a line of progress."""
    click.echo(line, err=True)


@contextmanager
def building(what: str) -> Iterator[None]:
    """Show that ``what`` is being built, and stop the clock of ``--budget`` meanwhile.

    Raises:
        click.ClickException: for a `TargetError`.
    """
    require("adapters")
    start = time.monotonic()
    try:
        with (live_status if sys.stderr.isatty() else periodic_lines)(f"building {what}"):
            yield
    except WriteDenied as error:
        raise BuildStopped(str(error)) from None
    except TargetError as error:
        raise click.ClickException(str(error)) from None
    context = click.get_current_context(silent=True)
    if context is not None and context.obj is not None:  # a cold cache must not change the verdict
        context.obj += time.monotonic() - start
