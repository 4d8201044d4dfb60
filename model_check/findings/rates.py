"""Notices when an accepted finding has become much more frequent.

A second bug with the same symptom looks like the first bug, but makes the symptom more frequent. So
a baseline's entry accepts its finding only in a share of the runs. This needs independent runs, as
a Raft with threads has: the number of runs with a finding is then binomial.
"""

from math import log

_MARGIN = 3
"""The factor by which a finding may become more frequent."""
_UNSEEN = 3
"""The number of findings that is added to a count, since a small count may be low by chance."""
_CHANCE = 1e-4
"""The greatest probability that a finding at its allowed rate is reported as too frequent."""


def max_rate(seen: int, runs: int) -> float:
    """Return the share of runs to allow for a finding that was ``seen`` in this many of the
    ``runs``. The share leaves room for chance, and for edits that change the timing.

    >>> max_rate(1, 4000), max_rate(34, 4000), max_rate(1800, 4000)
    (0.003, 0.028, 1.0)
    """
    return min(1.0, float(f"{_MARGIN * (seen + _UNSEEN) / runs:.2g}"))


def exceeds(seen: int, runs: int, rate: float) -> bool:
    """Return whether ``seen`` findings in ``runs`` are more than chance explains at this ``rate``,
    by the Chernoff bound.

    >>> exceeds(1, 1, 0.028), exceeds(25, 500, 0.028), exceeds(35, 500, 0.028)
    (False, False, True)
    """
    if seen <= rate * runs:
        return False
    # The bound is exp(-runs * D), where D is the relative entropy of the seen share to `rate`.
    outcomes = (seen, rate), (runs - seen, 1 - rate)
    exponent = sum(count * log(count / (runs * share)) for count, share in outcomes if count)
    return exponent > -log(_CHANCE)
