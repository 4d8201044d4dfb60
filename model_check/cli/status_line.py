"""Shows on standard error what a command is working on.

`described_bar` is the one display: a bar on a terminal, and elsewhere a line every
`STATUS_SECONDS`, or none with ``--verbose``. The ``live_`` functions wrap it for a text, a count,
or an exploration.
"""

import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from typing import TYPE_CHECKING, NamedTuple

import click

from model_check.cli.verbose import is_verbose
from model_check.stepped.protocol.speed import SPEED
from model_check.support.deadline import COMPILING, RESUMING, Deadline
from raft_ref.support.text import shortened

# Every command imports this module, so what takes long to import is imported where it is used.
if TYPE_CHECKING:
    from model_check.kernel.explore import Figures

STARTING = "loading the engine"
"""Shown until there is progress to report."""
STATUS_SECONDS = 10.0
"""Between two lines of progress in a pipe."""

_displays: list[Callable[[str], None]] = []
"""For each open progress display, the function that changes its status."""
_printing: list[threading.Event] = []
"""For each open `periodic_lines`, the event that ends it. Only the innermost prints."""


class WithSpeed(NamedTuple):
    """A status whose text also says if an adapter is slow, as measured when it is displayed."""

    status: object

    def __str__(self) -> str:
        return "; ".join(filter(None, (str(self.status), SPEED.remark())))


def explain_slowness() -> None:
    """Print, once, what an adapter has said about its slow events."""
    explanation = SPEED.new_explanation()
    if explanation:
        click.echo(f"note: {explanation}", err=True)


def announce(phase: str) -> None:
    """Announce a phase that takes long without showing progress, even if stderr is no terminal."""
    if phase in (COMPILING, RESUMING):
        # An open bar replaces `sys.stderr` to print above itself, which `err=True` would bypass.
        click.echo(phase, file=sys.stderr)
        for update in _displays:
            update(phase)


def prepare_explorer() -> None:
    """Compile the engine unless it is compiled, and announce it."""
    # Imported here, since it takes a second that most commands need not spend.
    from model_check.kernel.engine.prepared import prepare

    prepare(Deadline(on_phase=announce))


@contextmanager
def periodic_lines(status: object) -> Iterator[Callable[[object], None]]:
    """Print the latest status at intervals, which count from the start of the command."""
    latest = deque([status], maxlen=1)
    ended = threading.Event()
    context = click.get_current_context(silent=True)
    started = (context.find_object(float) if context else None) or time.monotonic()

    def report() -> None:
        with suppress(OSError):  # a closed pipe, which the command itself reports
            while not ended.wait(STATUS_SECONDS - (time.monotonic() - started) % STATUS_SECONDS):
                if _printing[-1:] != [ended]:
                    continue
                line = f"[{time.monotonic() - started:.0f} s] {latest[0]}"
                click.echo(shortened(line, 97), err=True)
                if SPEED.remark():
                    explain_slowness()

    thread = threading.Thread(target=report, daemon=True)
    _printing.append(ended)
    thread.start()
    try:
        yield latest.append
    finally:
        ended.set()
        thread.join()
        _printing.remove(ended)


@contextmanager
def live_status(starting: object) -> Iterator[Callable[[str], None]]:
    """Show a status that can be changed: in place on a terminal, and else in lines."""
    with described_bar(starting) as show:
        yield lambda status: show(status, None, None)


def long_phase(status: object) -> AbstractContextManager[Callable[[str], None]]:
    """Return a `live_status` that a pipe gets even from a command with a verbose output."""
    is_silent = is_verbose() and not sys.stderr.isatty()
    return periodic_lines(status) if is_silent else live_status(status)


@contextmanager
def live_bar(description: str) -> Iterator[Callable[[int, int | None], None]]:
    """Show a progress bar. Yields a function that takes the work done and the total, if known."""
    with described_bar(description) as show:
        yield lambda done, total: show(
            f"{description}: {done / total:.0%}" if total else description, done, total
        )


@contextmanager
def described_bar(starting: object) -> Iterator[Callable[[object, int | None, int | None], None]]:
    """Show a status, with a bar on a terminal. Yields ``show(status, done, total)``, in which None
    leaves a number as it was. The status is turned into text each time that it is displayed."""
    with _display(starting) as show:

        def update(status: str) -> None:
            show(status, None, None)

        _displays.append(update)
        try:
            yield show
        finally:
            _displays.remove(update)


@contextmanager
def _display(starting: object) -> Iterator[Callable[[object, int | None, int | None], None]]:
    if not sys.stderr.isatty():
        lines = nullcontext(lambda _: None) if is_verbose() else periodic_lines(starting)
        with lines as update:
            yield lambda status, _done, _total: update(status)
        return
    from rich.console import Console
    from rich.progress import BarColumn, Progress, TextColumn, TimeElapsedColumn
    from rich.table import Column

    status = TextColumn("{task.fields[status]}", markup=False, table_column=Column(no_wrap=False))
    columns = BarColumn(20), TimeElapsedColumn(), status
    console = Console(stderr=True)
    with Progress(*columns, console=console, transient=True, refresh_per_second=4) as bar:
        task = bar.add_task("", total=None, status=starting)
        yield lambda text, done, of: bar.update(task, status=text, completed=done, total=of)


@contextmanager
def live_progress(starting: str) -> Iterator[Callable[[Figures], None]]:
    """Show the progress of an exploration."""
    with live_status(starting) as update:

        def show(found: Figures) -> None:
            speed = found.states / max(found.seconds, 1e-9)
            memory = "" if found.memory_bytes is None else f", {found.memory_bytes / 2**30:.2f} GiB"
            update(
                f"depth {found.depth}: {found.states:,} states ({speed:,.0f}/s), "
                f"{found.frontier:,} to expand{memory}"
            )

        yield show
