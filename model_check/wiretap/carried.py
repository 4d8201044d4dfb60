"""Which entries of a term the requests of a wire have carried."""

from __future__ import annotations

from model_check.wiretap.calls import NO_TERM

_MOST_SKIPS = 64


class CarriedIndexes:
    """A set of indexes that mostly rise. If it has many skips, it takes some indexes as missing.

    >>> carried = CarriedIndexes()
    >>> for index in (1, 2, 5, 3):
    ...     carried.add(index)
    >>> carried.lacks(1, 3), carried.lacks(2, 5), carried.lacks(5, 6)
    (False, True, True)
    """

    def __init__(self) -> None:
        self.highest = NO_TERM
        self._skipped: list[range] = []

    def add(self, index: int) -> None:
        """A request carries the entry at ``index``."""
        if index > self.highest:
            if index > self.highest + 1:
                is_full = len(self._skipped) >= _MOST_SKIPS
                start = self._skipped.pop().start if is_full else self.highest + 1
                self._skipped.append(range(start, index))
            self.highest = index
        elif skip := next((each for each in self._skipped if index in each), None):
            parts = [it for it in (range(skip.start, index), range(index + 1, skip.stop)) if it]
            if len(self._skipped) + len(parts) <= _MOST_SKIPS + 1:
                at = self._skipped.index(skip)
                self._skipped[at : at + 1] = parts

    def lacks(self, first: int, last: int) -> bool:
        """Whether an index from ``first`` to ``last`` has not been carried."""
        skips = (each.start <= last and first < each.stop for each in self._skipped)
        return last > self.highest or any(skips)
