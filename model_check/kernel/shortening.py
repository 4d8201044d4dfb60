"""Shortening a run with a violation: actions are left out as long as the violation remains.

This is delta debugging (A. Zeller and R. Hildebrandt, "Simplifying and Isolating Failure-Inducing
Input", 2002). The caller says how a run is taken without some of its actions, and in which order
actions are left out. For example, if the violation needs a 3 and a 7:

>>> def without(run, places):
...     rest = omitting(run, places)
...     return rest if {3, 7} <= set(rest) else None
>>> shorten(tuple(range(10)), without, one_by_one, length=len)
(3, 7)

An *order* is a function that makes attempts on a `Shortening`. `one_by_one`, `in_sweeps` and
`in_halves` suit any run, and a caller that knows its runs can write its own. `without_parts` is for
a run with several kinds of parts, such as faults, commands and settings.
"""

from collections.abc import Callable, Collection, Iterable, Sequence

from model_check.support.deadline import Deadline


class Shortening[R]:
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
        self._without = without
        self._length = length
        self._deadline = deadline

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


def shorten[R](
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


def without_parts[R, T](
    run: R,
    parts_of: Callable[[R], Sequence[T]],
    without: Callable[[R, Sequence[T]], R | None],
    order: Callable[[Shortening[R]], None],
) -> R:
    """``run`` without those of its parts that ``order`` finds it does not need.

    This is `shorten` for one kind of part, and ``without`` gets the parts instead of their places.
    It is one step of a longer shortening, so it leaves the deadline and interrupts to its caller.

    >>> def without(run, letters):
    ...     return None if "b" in letters else "".join(it for it in run if it not in letters)
    >>> without_parts("a1b2c", lambda run: [it for it in run if it.isalpha()], without, in_halves)
    '1b2'
    """

    def without_places(longer: R, places: Collection[int]) -> R | None:
        parts = parts_of(longer)
        return without(longer, [parts[place] for place in places])

    shortening = Shortening(run, without_places, lambda it: len(parts_of(it)), Deadline())
    order(shortening)
    return shortening.shortest


def first_success[T](attempts: Iterable[T]) -> T | None:
    """Make lazy ``attempts`` up to the first with a true result, and return that; else None."""
    return next(filter(None, attempts), None)


def omitting[T](actions: Iterable[T], places: Collection[int]) -> tuple[T, ...]:
    """``actions`` without those at ``places``."""
    return tuple(action for place, action in enumerate(actions) if place not in places)


def one_by_one[R](shortening: Shortening[R]) -> None:
    """Remove single actions, the last first, until each is needed. This suits short runs.

    The result is *1-minimal*, but not necessarily a shortest run.
    """
    is_shorter: bool | None = True
    while is_shorter:
        places = reversed(range(shortening.length))
        is_shorter = first_success(shortening.leave_out((place,)) for place in places)


def in_sweeps[R](shortening: Shortening[R]) -> None:
    """As `one_by_one`, but a removal does not start the sweep again: for costly runs."""
    before = None
    while shortening.length != before:
        before = shortening.length
        sweep(shortening, 1)


def in_halves[R](shortening: Shortening[R]) -> None:
    """Try to remove all actions, then halves, quarters and so on, and at last single actions.

    This takes few attempts if few actions are needed. Each size is tried once, so the result may
    not be 1-minimal.
    """
    size = shortening.length
    while size:
        sweep(shortening, size)
        size = min((size + 1) // 2, size - 1, shortening.length)


def sweep[R](shortening: Shortening[R], size: int) -> None:
    """Try once to remove each piece of ``size`` consecutive actions, the last piece first."""
    for end in range(shortening.length, 0, -size):
        # A removal may have made the run end sooner.
        places = range(max(end - size, 0), min(end, shortening.length))
        if places:
            shortening.leave_out(places)
