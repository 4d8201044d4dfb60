"""The score of a sample, with its confidence interval."""

from __future__ import annotations

from collections.abc import Sequence
from math import sqrt
from statistics import NormalDist

from tests.mutation.first_run import Trial
from tests.mutation.search import Fate

_Z = NormalDist().inv_cdf(0.975)


def interval(killed: int, faults: int) -> tuple[float, float]:
    """Wilson's 95 % confidence interval for the share of the faults that are killed."""
    middle = killed + _Z**2 / 2
    radius = _Z * sqrt(killed * (faults - killed) / faults + _Z**2 / 4)
    return max(0, middle - radius) / (faults + _Z**2), (middle + radius) / (faults + _Z**2)


def table(trials: Sequence[Trial]) -> str:
    """The numbers of each package, and the score of all, in Markdown."""
    packages = dict.fromkeys(trial.package for trial in trials)
    groups = {name: [each for each in trials if each.package == name] for name in packages}
    counts = {name: _counts(group) for name, group in {**groups, "all": trials}.items()}
    faults, killed, equivalent, *_ = counts["all"]
    return "\n".join(
        [
            "| package | faults | killed | equivalent | survived | out of time |",
            "|---" * 6 + "|",
            *(f"| {name} | {' | '.join(map(str, row))} |" for name, row in counts.items()),
            "",
            "| score | killed | 95 % confidence interval |",
            "|---" * 3 + "|",
            f"| without equivalent faults | {_share(killed, faults - equivalent)} |",
            f"| of all faults | {_share(killed, faults)} |",
        ]
    )


def _counts(trials: Sequence[Trial]) -> tuple[int, ...]:
    alive = [each for each in trials if each.fate in (Fate.SURVIVED, Fate.OUT_OF_TIME)]
    fates = [each.fate for each in alive if each.equivalent is None]
    not_killed = len(alive) - len(fates), fates.count(Fate.SURVIVED), fates.count(Fate.OUT_OF_TIME)
    return len(trials), len(trials) - len(alive), *not_killed


def _share(killed: int, faults: int) -> str:
    if not faults:
        return "none | none"
    low, high = (round(100 * bound) for bound in interval(killed, faults))
    return f"{killed} of {faults}, {100 * killed / faults:.1f} % | {low} to {high} %"
