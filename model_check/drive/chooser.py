"""The interface of whatever chooses the moves of a run."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Protocol

from model_check.drive.run import Run, RunMove
from model_check.drive.servers import M


class Chooser(Protocol[M]):
    """Chooses the moves of one run, and takes none. The same seed gives the same moves.

    Its caller owns the loop, the budget and the verdict, as in
    `model_check.drive.stabilize.take_moves`.
    """

    run: Run[M]

    def moves(self) -> Iterator[RunMove[M]]:
        """The next moves, which belong together; perhaps none. Take each before asking for the
        next. The caller may stop at any move."""
