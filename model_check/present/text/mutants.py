"""The bug catalogue and the searches for its bugs as text: ``raft-ref mutants``."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from rich.table import Table

from model_check.raft.mutant_run import MutantRun
from model_check.raft.mutants import Mutant


def catalogue_table(chosen: Iterable[Mutant]) -> Table:
    """A row for each mutant."""
    table = Table("id", "kind", "rule", "what it does")
    for mutant in chosen:
        table.add_row(mutant.id, mutant.kind, mutant.rule, mutant.title)
    return table


def mutants_table(runs: Iterable[MutantRun]) -> Table:
    """A row for each mutant that was explored."""
    words = ("id", "verdict", "by", "rule broken first")
    table = Table(*words, "actions", "states", "seconds")
    for run in runs:
        found = run.result.exploration
        table.add_row(
            run.mutant.id,
            run.verdict,
            _by(run),
            "" if run.first_breach is None else run.first_breach.rule.id,
            _length(run),
            f"{found.states:,}",
            f"{run.seconds:.1f}",
        )
    return table


def _by(run: MutantRun) -> str:
    if run.tripped:
        return f"{', '.join(run.tripped)} (auxiliary alone)"
    return run.killed_by or ""


def _length(run: MutantRun) -> str:
    found = run.result.exploration
    if found.violation is None:
        return ""
    return f"{'' if found.is_shortest else '≤ '}{found.depth}"


def describe_mutants(runs: Sequence[MutantRun]) -> str:
    """How many mutants have each verdict."""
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
