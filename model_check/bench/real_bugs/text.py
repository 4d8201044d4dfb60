"""The tables of ``raft-ref bench bugs``."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import get_args

from rich.table import Table

from model_check.bench.real_bugs.corpus import RealBug
from model_check.bench.real_bugs.measure import BugOutcome, BugResult


def corpus_table(bugs: Sequence[tuple[str, RealBug]]) -> Table:
    """Return a table with a row for each bug."""
    table = Table("library", "fix", "bug", "harm")
    for library, bug in bugs:
        table.add_row(library, bug.commit, bug.mechanism, bug.harm)
    return table


def results_table(results: Sequence[BugResult]) -> Table:
    """Return a table of the findings beside each bug, so that a reader can compare the causes."""
    table = Table("library", "fix", "bug", "harm", "result", "findings or reason", show_lines=True)
    for result in results:
        bug, details = result.bug, "\n".join(result.details)
        table.add_row(result.library, bug.commit, bug.mechanism, bug.harm, result.outcome, details)
    return table


def totals_table(results: Sequence[BugResult]) -> Table:
    """Return a table that counts each outcome, among the grave bugs and among all."""
    outcomes = get_args(BugOutcome)
    table = Table("bugs", "tried", *outcomes)
    grave = [result for result in results if result.bug.is_grave]
    for name, group in (("grave", grave), ("all", results)):
        counts = Counter(result.outcome for result in group)
        table.add_row(name, str(len(group)), *(str(counts[outcome]) for outcome in outcomes))
    return table
