"""The tables that ``raft-ref mutants`` and ``raft-ref mutants list`` print.

The command explores each mutant to show that the checker catches (*kills*) the bugs, and only them.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from rich.table import Table

from model_check.raft.mutant_run import MutantRun
from model_check.raft.mutants import Mutant


def catalogue_table(chosen: Iterable[Mutant]) -> Table:
    """Return a table that describes each mutant, without running any."""
    table = Table("id", "kind", "rule", "what it does")
    for mutant in chosen:
        table.add_row(mutant.id, mutant.kind, mutant.rule, mutant.title)
    return table


def mutants_table(runs: Iterable[MutantRun]) -> Table:
    """Return a table with the result of exploring each mutant."""
    words = ("id", "verdict", "by", "rule broken first")
    table = Table(*words, "actions", "states", "seconds")
    for run in runs:
        found = run.result.exploration
        table.add_row(
            run.mutant.id,
            run.verdict,
            _violated_properties(run),
            "" if run.first_breach is None else run.first_breach.rule.id,
            _counterexample_length(run),
            f"{found.states:,}",
            f"{run.seconds:.1f}",
        )
    return table


def _violated_properties(run: MutantRun) -> str:
    """Return the property that killed the mutant, or the auxiliary invariants that it violates
    while the safety properties of Figure 3 hold."""
    if run.tripped:
        return f"{', '.join(run.tripped)} (auxiliary alone)"
    return run.killed_by or ""


def _counterexample_length(run: MutantRun) -> str:
    """Return the number of actions to the violation, after "≤" if a shorter run may exist."""
    found = run.result.exploration
    if found.violation is None:
        return ""
    return f"{'' if found.is_shortest else '≤ '}{found.depth}"


def describe_mutants(runs: Sequence[MutantRun]) -> str:
    """Return the lines under the table: how many mutants have each verdict, and a legend."""
    counts = {
        verdict: sum(run.verdict == verdict for run in runs)
        for verdict in dict.fromkeys(run.verdict for run in runs)
    }
    total = ", ".join(f"{count} {verdict}" for verdict, count in counts.items())
    seconds = sum(run.seconds for run in runs)
    return (
        f"{len(runs)} mutants: {total}; in {seconds:.0f} s\n"
        "A length with ≤ is that of a run that needs each of its actions, but may not be the "
        "shortest."
    )
