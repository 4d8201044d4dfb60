"""How rare a step is, among those that a search has taken."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable
from itertools import count
from math import inf
from typing import TypeVar

from model_check.raft.situations import Detailed

_T = TypeVar("_T")

_NUMBERS = defaultdict[Hashable, int](count().__next__)


def numbered(details: Iterable[Hashable]) -> tuple[int, ...]:
    """A number for each detail. That is worth it for those which are looked up many times."""
    return tuple(map(_NUMBERS.__getitem__, details))


def rarest(moves: Iterable[_T], frequency: Callable[[_T], float], below: float = inf) -> _T | None:
    """The first of the rarest moves, if it is ``below`` a limit. A new one ends the search."""
    found = None
    for move in moves:
        if below and (seen := frequency(move)) < below:
            found, below = move, seen
    return found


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
        least = counts[situation.pending]
        for each in details:
            if (found := counts[each]) < least:
                least = found
        return least

    def add(self, step: Detailed) -> None:
        """Count a step."""
        situation, details = step
        counts = self._counts[situation[:4]]
        for each in (situation.pending, *details):
            counts[each] += 1
