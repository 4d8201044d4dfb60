"""Shows the progress of a check on standard error.

The code of ``raft-ref conform`` reports its phases to a `CheckObserver`, and knows no terminal.
`ShownProgress` is the observer that the command line gives it.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

import click

from model_check.cli.plan import plan_progress
from model_check.cli.status_line import STARTING, WithSpeed, live_progress, live_status, long_phase
from model_check.conform.answer import answer_of
from model_check.conform.observer import CheckObserver
from model_check.conform.stepped import SteppedOutcome
from model_check.kernel.explore import Figures
from model_check.output.rows import as_line
from model_check.plan.checking import PlanProgress
from model_check.stepped.play.campaign import CampaignProgress


class ShownProgress(CheckObserver):
    """Shows each phase of a check: in place on a terminal, and otherwise in lines."""

    def say(self, line: str) -> None:
        """Print ``line``."""
        click.echo(line, err=True)

    def status(self, starting: str) -> AbstractContextManager[Callable[[str], None]]:
        """Return a status line."""
        return long_phase(WithSpeed(starting))

    def searching(self) -> AbstractContextManager[PlanProgress]:
        """Return a bar over the searches of the plan."""
        return plan_progress()

    @contextmanager
    def playing(self) -> Iterator[Callable[[CampaignProgress], None]]:
        """Show the runs and steps so far."""
        with live_status("playing the first runs") as update:
            yield lambda progress: update(_describe_progress(progress))

    def exploring(self) -> AbstractContextManager[Callable[[Figures], None]]:
        """Return a status line with the depth and the states so far."""
        return live_progress(STARTING)

    def before_slow_locating(self, outcome: SteppedOutcome) -> None:
        """Print the verdict, so that the user need not wait for it."""
        self.say(as_line(answer_of(outcome).first_line))
        shortcut = "; Ctrl-C skips to the answer" if sys.stderr.isatty() else ""
        self.say(f"locating that in the source{shortcut}")


def _describe_progress(progress: CampaignProgress) -> str:
    """Return the status line: the runs played so far, and the steps checked per second."""
    runs = ", ".join(f"{number:,} {kind}" for kind, number in progress.runs.items())
    speed = progress.steps / max(progress.seconds, 1e-9)
    return f"{runs}: {progress.steps:,} steps judged ({speed:,.0f}/s)"
