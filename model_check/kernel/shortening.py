"""Shortening a run with a violation: actions are left out as long as the violation remains.

This is delta debugging (A. Zeller and R. Hildebrandt, "Simplifying and Isolating Failure-Inducing
Input", 2002). The caller says how a run is taken without some of its actions, and in which order
actions are left out. For example, if the violation needs a 3 and a 7:

>>> def without(run, places):
...     rest = omitting(run, places)
...     return rest if {3, 7} <= set(rest) else None
>>> shorten(tuple(range(10)), without, one_by_one, length=len)
(3, 7)
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import Generic, TypeVar

from model_check.kernel.deadline import Deadline
from model_check.kernel.node import T

R = TypeVar("R")
"""A run, in whatever form its owner keeps it."""


class Shortening(Generic[R]):
    """The shortest violating run found so far, and the operations that try to shorten it; see
    `shorten`."""

    def __init__(
        self,
        run: R,
        without: Callable[[R, Collection[int]], R | None],
        length: Callable[[R], int],
        deadline: Deadline,
    ) -> None:
        self.shortest = run
        """The best run so far. It always has the violation, so shortening may be interrupted."""
        self._without, self._length, self._deadline = without, length, deadline

    @property
    def length(self) -> int:
        """The number of actions of `shortest`."""
        return self._length(self.shortest)

    def leave_out(self, places: Collection[int]) -> bool:
        """Leave out the actions at ``places`` if the violation remains. Returns whether it does."""
        self._deadline.check()
        return self.accept(self._without(self.shortest, places))

    def accept(self, run: R | None) -> bool:
        """Make the violating ``run`` the new `shortest` and return True; return False if it is
        None."""
        if run is not None:
            self.shortest = run
        return run is not None


def shorten(
    run: R,
    without: Callable[[R, Collection[int]], R | None],
    order: Callable[[Shortening[R]], None],
    *,
    length: Callable[[R], int],
    deadline: Deadline | None = None,
) -> R:
    """``run`` without the actions that ``order`` finds it does not need.

    ``without(run, places)`` takes a run without the actions at these places, counted from 0. It
    returns the new run if that has the same violation, which may come sooner, and otherwise None.
    At the deadline, or on an interrupt, the run is returned as it is then.
    """
    deadline = deadline or Deadline()
    shortening = Shortening(run, without, length, deadline)
    with deadline.interruptible(), deadline.phase("shortening the run"):
        order(shortening)
    return shortening.shortest


def omitting(actions: Iterable[T], places: Collection[int]) -> tuple[T, ...]:
    """``actions`` without those at ``places``."""
    return tuple(action for place, action in enumerate(actions) if place not in places)


def one_by_one(shortening: Shortening[R]) -> None:
    """Remove single actions, the last first, until each is needed. This suits short runs.

    The result is *1-minimal*, but not necessarily a shortest run.
    """
    while any(shortening.leave_out((place,)) for place in reversed(range(shortening.length))):
        pass


def in_sweeps(shortening: Shortening[R]) -> None:
    """As `one_by_one`, but a removal does not start the sweep again: for costly runs."""
    before = None
    while shortening.length != before:
        place = before = shortening.length
        while (place := min(place, shortening.length) - 1) >= 0:
            shortening.leave_out((place,))
