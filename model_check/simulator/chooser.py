"""The interface of a chooser: a strategy that decides what happens next in a simulated Raft
cluster.

A *move* is an event at a server, such as a timeout, or the delivery or loss of a message. A chooser
looks at the `Run` so far and proposes further moves, at random or by a script. The strategies are
in `model_check.simulator.choosers`.
"""

from collections.abc import Iterator
from typing import Protocol

from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage

type ChosenMoves[MessageT: RoutedMessage] = Iterator[RunMove[MessageT]]
"""Moves that are computed lazily from the run's state. Take each before asking for the next."""


class Chooser[MessageT: RoutedMessage](Protocol):
    """Proposes the moves of one run, but does not execute them. A seed determines the moves.

    Its caller owns the loop, the budget and the verdict, as in
    `model_check.simulator.stabilize.take_moves`.
    """

    run: Run[MessageT]

    def moves(self) -> ChosenMoves[MessageT]:
        """The next group of related moves, which may be empty.

        Take each move before asking for the next. The caller may stop at any move.
        """
