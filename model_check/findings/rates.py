"""The share of the runs in which an entry of a baseline accepts its finding.

A second cause of a known symptom looks like the first, but makes it more frequent. Runs are
independent, so the number of those with a finding is binomial.
"""

from __future__ import annotations

from math import log

_MARGIN, _UNSEEN = 3, 3
_CHANCE = 1e-4


def max_rate(seen: int, runs: int) -> float:
    """The limit for a finding that was ``seen`` in some of the ``runs``. It leaves room for chance,
    and for edits that change the timing.

    >>> max_rate(1, 4000), max_rate(34, 4000), max_rate(1800, 4000)
    (0.003, 0.028, 1.0)
    """
    return min(1.0, float(f"{_MARGIN * (seen + _UNSEEN) / runs:.2g}"))


def exceeds(seen: int, runs: int, rate: float) -> bool:
    """Whether chance cannot explain this count of findings at this rate, by the Chernoff bound.

    >>> exceeds(1, 1, 0.028), exceeds(25, 500, 0.028), exceeds(35, 500, 0.028)
    (False, False, True)
    """
    if seen <= rate * runs:
        return False
    outcomes = (seen, rate), (runs - seen, 1 - rate)
    return sum(n * log(n / (runs * share)) for n, share in outcomes if n) > -log(_CHANCE)
