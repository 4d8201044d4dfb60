"""The way in which a running check shows its progress, without knowing how that is displayed.

``raft-ref conform`` passes a `CheckObserver` to all its searches.
`model_check.cli.progress.ShownProgress` is the subclass that prints.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING

from model_check.plan.checking import PlanProgress

if TYPE_CHECKING:
    from model_check.conform.stepped import SteppedOutcome
    from model_check.kernel.explore import Figures
    from model_check.stepped.play.campaign import CampaignProgress


class CheckObserver:
    """Is told what a check is doing. This class ignores it all; the command line has a subclass.

    A method that returns a context manager stands for a phase, which lasts until that exits.
    """

    def say(self, line: str) -> None:
        """Show a line at once, such as a warning."""

    def status(self, starting: str) -> AbstractContextManager[Callable[[str], None]]:
        """Return a phase with a description, which the yielded function replaces."""
        return nullcontext(lambda _: None)

    def searching(self) -> AbstractContextManager[PlanProgress]:
        """Return the phase in which the plan runs."""
        return nullcontext(PlanProgress())

    def playing(self) -> AbstractContextManager[Callable[[CampaignProgress], None]]:
        """Return the phase in which prepared runs are played."""
        return nullcontext(lambda _: None)

    def exploring(self) -> AbstractContextManager[Callable[[Figures], None]]:
        """Return the phase in which all states within bounds are explored."""
        return nullcontext(lambda _: None)

    def before_slow_locating(self, outcome: SteppedOutcome) -> None:
        """Note that the verdict stands, and that locating its causes may take minutes."""
