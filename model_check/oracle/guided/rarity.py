"""How rare a step is, among those that a search has taken."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable
from itertools import count

from model_check.oracle.situations import Detailed

_NUMBERS = defaultdict[Hashable, int](count().__next__)


def numbered(details: Iterable[Hashable]) -> tuple[int, ...]:
    """A number for each detail. That is worth it for those which are looked up many times."""
    return tuple(map(_NUMBERS.__getitem__, details))


class Rarity:
    """Counts each situation together with each of its details, one at a time.

    The combinations of all details are too many: nearly every step would be the first of its kind.
    What is pending counts as one detail.
    """

    def __init__(self) -> None:
        self._counts = defaultdict[Hashable, defaultdict[Hashable, int]](lambda: defaultdict(int))

    def count(self, step: Detailed) -> int:
        """How often the rarest detail of ``step`` has occurred in its situation."""
        situation, details = step
        counts = self._counts[situation[:4]]
        return min(counts[situation.pending], *map(counts.__getitem__, details))

    def add(self, step: Detailed) -> None:
        """Count a step."""
        situation, details = step
        counts = self._counts[situation[:4]]
        for each in (situation.pending, *details):
            counts[each] += 1
