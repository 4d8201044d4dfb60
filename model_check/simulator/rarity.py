"""Counts the kinds of steps that a random search of a Raft cluster has taken, to prefer rare kinds.

Like a coverage-guided fuzzer, the search draws a few possible moves, and takes the one that it has
seen least (`rarest`). A step's kind is its *situation*, such as "RequestVote of a later term at a
leader" (`model_check.raft.situations`). Its *details* are finer facts, such as whether that leader
has uncommitted entries (`details`).
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable
from itertools import count
from math import inf

from model_check.raft.situations import Detailed

_NUMBERS = defaultdict[Hashable, int](count().__next__)
"""The number of each detail, assigned when it is first seen."""


def numbered(details: Iterable[Hashable]) -> tuple[int, ...]:
    """The details as interned integers, which hash faster when they are looked up many times."""
    return tuple(map(_NUMBERS.__getitem__, details))


def rarest[ItemT](
    moves: Iterable[ItemT], frequency: Callable[[ItemT], float], below: float = inf
) -> ItemT | None:
    """The first move (an event or a delivery) with the lowest ``frequency``; None unless that is
    ``below`` the limit.

    After a move with the frequency 0, no further frequency is computed.

    >>> frequency = {"timeout": 7, "restart": 2, "read": 2}
    >>> rarest(frequency, frequency.get), rarest(frequency, frequency.get, below=2)
    ('restart', None)
    """
    found = None
    for move in moves:
        if below and (seen := frequency(move)) < below:
            found = move
            below = seen
    return found


class Rarity:
    """Counts how often each detail has occurred in each situation.

    Details are counted separately: with all their combinations, nearly every step would be the
    first of its kind. So after steps with the details (a, b) and (a, c), a step with (b, c) has the
    count 1, and a step with (a, d) the count 0. The last field of a situation, the server's pending
    work, counts as one more detail.
    """

    def __init__(self) -> None:
        self._counts = defaultdict[Hashable, defaultdict[Hashable, int]](lambda: defaultdict(int))

    def count(self, step: Detailed) -> int:
        """How often the rarest detail of ``step`` has occurred in its situation."""
        situation, details = step
        counts = self._counts[situation[:4]]  # all fields but `pending`
        least = counts[situation.pending]
        for detail in details:
            if (found := counts[detail]) < least:
                least = found
        return least

    def add(self, step: Detailed) -> None:
        """Count a step."""
        situation, details = step
        counts = self._counts[situation[:4]]
        for detail in (situation.pending, *details):
            counts[detail] += 1
