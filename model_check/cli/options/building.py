"""Shows the progress of a command's builds, and keeps their time out of its budget.

A command may have to compile an adapter before its check. A `BuildSession` owns such builds, and
`build_session` returns the one session of the running command.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import cast

import click

from model_check.building.session import BuildSession
from model_check.cli.status_line import long_phase
from raft_ref.support.systems import require


def build_session() -> BuildSession:
    """Return the session of the running command, which ends with it."""
    session = BuildSession(partial(click.echo, err=True), _building)
    if (context := click.get_current_context(silent=True)) is None:
        return session
    if __name__ not in context.meta:
        context.meta[__name__] = context.with_resource(session)
    return cast("BuildSession", context.meta[__name__])


@contextmanager
def _building(what: str) -> Iterator[None]:
    """Show that ``what`` is being built, and stop the clock of ``--budget`` meanwhile."""
    require("adapters")
    start = time.monotonic()
    with long_phase(f"building {what}"):
        yield
    context = click.get_current_context(silent=True)
    if context is not None and context.obj is not None:  # a cold cache must not change the verdict
        context.obj += time.monotonic() - start  # the command's start time; see `main.run`
