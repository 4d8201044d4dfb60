"""The command line of differential testing."""

import secrets
import sys
from collections.abc import Sequence
from typing import Any

import click

from model_check.bench.tlc import TlcMissing
from model_check.cli.exit_codes import EXIT_INCONCLUSIVE, EXIT_USAGE
from model_check.support.deadline import Deadline
from tests.differential import explorers, guards, tlc, traces
from tests.differential.harness import Comparison, Findings, Rounds, Tally, until
from tests.differential.workers import in_parallel

COMPARISONS: dict[str, Comparison[Any]] = {
    each.name: each
    for each in (explorers.COMPARISON, guards.COMPARISON, traces.COMPARISON, tlc.COMPARISON)
}
COMMAND = "python -m tests.differential"


@click.command()
@click.option(
    "--minutes",
    type=click.FloatRange(min=0),
    default=10,
    show_default=True,
    help="Wall-clock time for all comparisons together, including shrinking.",
)
@click.option("--seed", type=click.IntRange(min=0), help="By default, a new one for every run.")
@click.option(
    "--only",
    type=click.Choice([*COMPARISONS]),
    multiple=True,
    help="Run only this comparison; may be repeated.",
)
@click.option(
    "--workers",
    type=click.IntRange(min=1),
    default=1,
    show_default=True,
    help="Number of processes that run rounds.",
)
@click.option(
    "--round",
    "number",
    type=click.IntRange(min=0),
    help="Run only this round of each comparison, in one process.",
)
def main(
    minutes: float, seed: int | None, only: tuple[str, ...], workers: int, number: int | None
) -> None:
    """Compare parts of the checker with each other on random cases.

    Exit codes: 0 for agreement, 1 for a disagreement, 2 if Java or TLC is missing, 4 after Ctrl-C
    or if a comparison had too few non-trivial cases.
    """
    seed = secrets.randbits(32) if seed is None else seed
    click.echo(f"seed {seed}")
    chosen = [each for name, each in COMPARISONS.items() if name in only or not only]
    deadline = Deadline(60 * minutes)
    try:
        findings = search(chosen, Rounds(seed, deadline), workers, number)
    except TlcMissing as missing:
        click.echo(f"error: {missing}; or choose other comparisons with --only", err=True)
        sys.exit(EXIT_USAGE)
    for each in chosen:
        click.echo(f"{each.name}: {describe_tally(findings.tallies[each.name])}")
    if findings.disagreement is not None:
        click.echo(describe_disagreement(findings, seed))
        sys.exit(1)
    is_cut_short = number is not None and deadline.left == 0
    stopped_by = deadline.ended or ("the time limit" if is_cut_short else None)
    reason = f"stopped by {stopped_by}" if stopped_by else lacking(chosen, findings)
    click.echo(f"inconclusive: {reason}" if reason else "agreement in all cases")
    sys.exit(EXIT_INCONCLUSIVE if reason else 0)


def search(
    chosen: Sequence[Comparison[Any]], rounds: Rounds, workers: int, number: int | None
) -> Findings:
    """The findings of round ``number``; if that is None, of all rounds before the deadline."""
    with until(rounds.deadline):
        for each in chosen:
            each.prepare(rounds.deadline)
        if number is not None:
            for each in chosen:
                if rounds.findings.disagreement is None:
                    rounds.run(each, number)
        elif workers == 1:
            rounds.share_time(chosen, 0, 1)
    if number is None and workers > 1 and rounds.deadline.ended is None:
        return in_parallel(chosen, rounds.seed, rounds.deadline, workers)
    return rounds.findings


def lacking(chosen: Sequence[Comparison[Any]], findings: Findings) -> str:
    """The counts that comparisons need and do not have; empty if there are none."""
    return "; ".join(
        f"{each.name} compared no {need}"
        for each in chosen
        for need in each.needs
        if not findings.tallies[each.name].counts[need]
    )


def describe_tally(tally: Tally) -> str:
    counts = "".join(f", {number:,} {name}" for name, number in sorted(tally.counts.items()))
    return f"{tally.cases:,} cases, {tally.nontrivial:,} non-trivial{counts}"


def describe_disagreement(findings: Findings, seed: int) -> str:
    found = findings.disagreement
    assert found is not None
    size = "shrunk" if findings.is_shrunk else "not fully shrunk"
    return (
        f"\ndisagreement in {found.comparison}, on this case ({size}):\n{found.case}\n\n"
        f"{found.error}\nto reproduce it:\n"
        f"{COMMAND} --seed {seed} --only {found.comparison} --round {found.round}"
    )


if __name__ == "__main__":
    main(prog_name=COMMAND)
