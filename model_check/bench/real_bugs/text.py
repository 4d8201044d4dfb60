"""The tables of ``raft-ref bench bugs``."""

from collections import Counter
from collections.abc import Sequence
from statistics import median
from typing import get_args

from model_check.bench.real_bugs.corpus import RealBug
from model_check.bench.real_bugs.measure import BugOutcome, BugResult
from model_check.bench.real_bugs.project import SimulationSpeed
from model_check.output.answer import Table


def corpus_table(bugs: Sequence[tuple[str, RealBug]]) -> Table:
    """Return a table with a row for each bug."""
    header = ["library", "fix", "bug", "consequence"]
    rows: list[Sequence[str]] = []
    for library, bug in bugs:
        rows.append([library, bug.commit, bug.mechanism, bug.harm])
    return Table(header, rows)


def results_table(results: Sequence[BugResult]) -> Table:
    """Return a table of the findings beside each bug, so that a reader can compare the causes."""
    header = ["library", "fix", "bug", "consequence", "result", "findings or reason"]
    rows: list[Sequence[str]] = []
    for result in results:
        bug = result.bug
        details = "\n".join(result.details)
        rows.append(
            [result.library, bug.commit, bug.mechanism, bug.harm, _outcome(result), details]
        )
    return Table(header, rows)


def _outcome(result: BugResult) -> str:
    seconds = f"{result.processor_seconds:.0f} s" if result.processor_seconds else ""
    located = {True: "located", False: "not located", None: ""}[result.is_located]
    return "\n".join(filter(None, (result.outcome, seconds, located)))


def totals_table(results: Sequence[BugResult]) -> Table:
    """Return a table that counts each outcome, among the grave bugs and among all."""
    outcomes = get_args(BugOutcome)
    header = ["bugs", "tried", *outcomes, "located"]
    rows: list[Sequence[str]] = []
    grave = [result for result in results if result.bug.is_grave]
    for name, group in (("grave", grave), ("all", results)):
        counts = Counter(result.outcome for result in group)
        located = [result.is_located for result in group if result.is_located is not None]
        cells = (str(counts[outcome]) for outcome in outcomes)
        rows.append([name, str(len(group)), *cells, f"{sum(located)} of {len(located)}"])
    return Table(header, rows)


def comparison_table(results: Sequence[BugResult], others: Sequence[BugResult]) -> Table:
    """Return a table that compares two installations. The times are the median processor seconds
    for the bugs that both have found."""
    header = ["bugs", "found", "by the other", "median seconds", "the other's", "ratio"]
    rows: list[Sequence[str]] = []
    pairs = [*zip(results, others, strict=True)]
    grave = [pair for pair in pairs if pair[0].bug.is_grave]
    for name, group in (("grave", grave), ("all", pairs)):
        cells = [str(sum(pair[side].outcome == "found" for pair in group)) for side in (0, 1)]
        if both := [pair for pair in group if pair[0].outcome == pair[1].outcome == "found"]:
            own, other = (median(pair[side].processor_seconds for pair in both) for side in (0, 1))
            cells += f"{own:.1f}", f"{other:.1f}", f"{own / other:.2f}" if other else ""
        rows.append([name, *cells])
    return Table(header, rows)


def speeds_table(speeds: Sequence[SimulationSpeed]) -> Table:
    """Return a table of the adapters' simulations, with the ratio to the first adapter."""
    first = speeds[0]
    header = ["adapter", "simulated steps a second", "ratio", "memory"]
    rows: list[Sequence[str]] = []
    for each in speeds:
        rate = each.steps_per_second
        ratio = f"{rate / first.steps_per_second:.2f}" if first.steps_per_second else ""
        rows.append([each.adapter, f"{rate:,}", ratio, f"{each.memory_bytes >> 20} MiB"])
    return Table(header, rows)
