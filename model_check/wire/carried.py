"""A compact set of the log indexes whose entries recorded AppendEntries have carried.

There is one set for each term. The checks of quorums use it to find entries that a leader has, but
that the recording never shows: such an entry may be a membership change.
"""

from model_check.wire.calls import NO_TERM

_MAX_GAPS = 64
"""The maximum number of gaps that a set stores, which bounds its memory."""


class CarriedIndexes:
    """A set of indexes, stored as the highest index and the gaps below it.

    Beyond `_MAX_GAPS`, some added indexes count as missing. That only makes the checks more
    cautious.

    >>> carried = CarriedIndexes()
    >>> for index in (1, 2, 5, 3):
    ...     carried.add(index)
    >>> carried.lacks(1, 3), carried.lacks(2, 5), carried.lacks(5, 6)
    (False, True, True)
    """

    def __init__(self) -> None:
        self.highest = NO_TERM
        self._gaps: list[range] = []

    def add(self, index: int) -> None:
        """Add ``index``: open a gap if it jumps ahead, or split the gap that contains it."""
        if index > self.highest:
            if index > self.highest + 1:
                is_full = len(self._gaps) >= _MAX_GAPS
                start = self._gaps.pop().start if is_full else self.highest + 1
                self._gaps.append(range(start, index))
            self.highest = index
        elif gap := next((missing for missing in self._gaps if index in missing), None):
            parts = [part for part in (range(gap.start, index), range(index + 1, gap.stop)) if part]
            if len(self._gaps) + len(parts) <= _MAX_GAPS + 1:
                position = self._gaps.index(gap)
                self._gaps[position : position + 1] = parts

    def lacks(self, first: int, last: int) -> bool:
        """Return whether any index from ``first`` to ``last``, inclusive, is missing."""
        overlaps = (gap.start <= last and first < gap.stop for gap in self._gaps)
        return last > self.highest or any(overlaps)
