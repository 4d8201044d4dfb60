"""Compares the times in which the plans with and without simulation find each bug.

The gain matters most for *slow* bugs. But a bug that was merely unlucky on a seed would seem to
gain from any other search (regression to the mean). So a seed counts towards that gain only if the
bug is slow on the *other* seeds.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from statistics import median

from model_check.bench.searches.trial import TrialResult
from model_check.output.report import Duration, ReportPart

SLOW_SECONDS = 20
"""The median time without simulation above which a bug is slow."""
type _BySeed = Mapping[int, float | None]
"""The seconds until a bug was found, by seed; None for a miss."""


class BugTimes(ReportPart, frozen=True, kw_only=True):
    """The median processor seconds until one bug is found. A miss counts as the limit."""

    release: str
    bug: str
    seconds_without: Duration
    seconds_with: Duration
    found_without: int
    """The number of seeds on which it was found without simulation."""
    found_with: int
    ratio: float
    """The median without simulation, divided by the median with it."""
    slow_ratio: float | None
    """The same over each seed for which the other seeds' median without simulation is over 20 s;
    null if there is no such seed."""


class SearchComparison(ReportPart, frozen=True, kw_only=True):
    """The random searches with and without simulation, on the bugs of libraries."""

    seeds: Sequence[int]
    bugs: Sequence[BugTimes]
    slow_ratio: float | None
    """The median of the bugs' `slow_ratio`; null if none has one."""
    trials: Sequence[TrialResult]


def compare_trials(trials: Sequence[TrialResult], limit: float) -> SearchComparison:
    """Return the comparison of ``trials``, which have both plans for each bug and seed.

    A failure of the adapter cuts a search short, so that seed of that build counts for no plan.
    """
    failed = {
        (trial.release, bug, trial.seed)
        for trial in trials
        if trial.failures
        for bug in trial.found_after
    }
    # For each release and bug: the times by seed without simulation, and those with it.
    times = defaultdict[tuple[str, str], list[dict[int, float | None]]](lambda: [{}, {}])
    for trial in trials:
        for bug, seconds in trial.found_after.items():
            if (trial.release, bug, trial.seed) not in failed:
                times[trial.release, bug][trial.simulates][trial.seed] = seconds
    bugs = [_bug_times(*key, plain, simulated, limit) for key, (plain, simulated) in times.items()]
    ratios = [bug.slow_ratio for bug in bugs if bug.slow_ratio is not None]
    return SearchComparison(
        seeds=sorted({trial.seed for trial in trials}),
        bugs=bugs,
        slow_ratio=median(ratios) if ratios else None,
        trials=trials,
    )


def _bug_times(
    release: str, bug: str, plain: _BySeed, simulated: _BySeed, limit: float
) -> BugTimes:
    def middle(times: _BySeed, seeds: Iterable[int]) -> float:
        return median(limit if (time := times[seed]) is None else time for seed in seeds)

    seeds = {*plain}
    slow = [
        seed for seed in seeds if len(seeds) > 1 and middle(plain, seeds - {seed}) > SLOW_SECONDS
    ]
    return BugTimes(
        release=release,
        bug=bug,
        seconds_without=middle(plain, seeds),
        seconds_with=middle(simulated, seeds),
        found_without=sum(time is not None for time in plain.values()),
        found_with=sum(time is not None for time in simulated.values()),
        ratio=middle(plain, seeds) / middle(simulated, seeds),
        slow_ratio=middle(plain, slow) / middle(simulated, slow) if slow else None,
    )
