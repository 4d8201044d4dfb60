"""The tables and sentences of ``raft-ref bench conform LIBRARY``."""

from collections.abc import Iterator, Sequence

from model_check.bench.searches.comparison import SLOW_SECONDS, SearchComparison
from model_check.bench.searches.trial import TrialResult
from model_check.output.answer import Table
from model_check.output.rows import count


def times_table(comparison: SearchComparison) -> Table:
    """Return a table with both medians of each bug, and their ratios."""
    header = ["bug", "without", "with", "ratio", "if slow"]
    rows: list[Sequence[str]] = []
    for release in dict.fromkeys(bug.release for bug in comparison.bugs):
        rows.append([release])
        rows += [
            [
                f"  {bug.bug}",
                f"{bug.seconds_without:.1f} ({bug.found_without})",
                f"{bug.seconds_with:.1f} ({bug.found_with})",
                f"{bug.ratio:.1f}",
                "" if bug.slow_ratio is None else f"{bug.slow_ratio:.1f}",
            ]
            for bug in comparison.bugs
            if bug.release == release
        ]
    return Table(
        header,
        rows,
        title="Median processor seconds, without and with simulation (seeds that found the bug)",
    )


def rates_table(trials: Sequence[TrialResult]) -> Table:
    """Return a table of the steps in a processor second, for each release and plan."""
    headings = "release", "simulation", "checked", "simulated", "in the adapter"
    rows: list[Sequence[str]] = []
    for release, simulates in sorted({(trial.release, trial.simulates) for trial in trials}):
        own = [
            trial for trial in trials if (trial.release, trial.simulates) == (release, simulates)
        ]
        seconds = sum(trial.seconds for trial in own)
        simulated = sum(trial.simulated_steps for trial in own)
        rows.append(
            [
                release,
                "with" if simulates else "without",
                _rate(sum(trial.checked_steps for trial in own), seconds),
                _rate(simulated, seconds),
                _rate(simulated, sum(trial.simulating_seconds for trial in own)),
            ]
        )
    return Table(headings, rows, title="Steps a processor second")


def _rate(steps: int, seconds: float) -> str:
    return f"{steps / seconds:,.0f}" if steps and seconds else ""


def conclusions(comparison: SearchComparison, limit: float) -> Iterator[str]:
    """Yield the method, the gain on slow bugs, and the bugs that simulation has missed."""
    yield (
        f"On {count(len(comparison.seeds), 'seed')}, the random searches of each plan ran in "
        "order, up to a bug's first checked violation, without shortening. The times include the "
        f"adapter's. A miss counts as {limit:g} s."
    )
    if failed := sum(bool(trial.failures) for trial in comparison.trials):
        yield (
            f"The adapter failed in {count(failed, 'trial')}. For the bugs of such a trial, its "
            "seed counts for neither plan."
        )
    slow = f"over {SLOW_SECONDS} s without simulation on the other seeds"
    if comparison.slow_ratio is None:
        yield f"No bug was measured at {slow}."
    else:
        bugs = count(sum(bug.slow_ratio is not None for bug in comparison.bugs), "slow bug")
        yield f"Median ratio of {bugs} ({slow}): {comparison.slow_ratio:.1f}"
    missed = [bug for bug in comparison.bugs if not bug.found_with]
    for heading, is_lost in (("Found only without simulation", True), ("Found by neither", False)):
        names = (
            f"{bug.bug} ({bug.release})" for bug in missed if bool(bug.found_without) == is_lost
        )
        yield f"{heading}: {', '.join(names) or 'none'}"
