"""The command ``python -m tests.mutation``: the first run of a fresh sample of faults."""

from __future__ import annotations

import hashlib
import signal
import sys
from collections.abc import Sequence
from pathlib import Path

import click
import msgspec

from tests.mutation import first_run
from tests.mutation.faults import sample
from tests.mutation.first_run import FirstRun, Trial
from tests.mutation.packages import PACKAGES
from tests.mutation.places import Project
from tests.mutation.score import table
from tests.mutation.search import KillerSearch, search_options
from tests.mutation.workspace import CannotMeasure, Workspace, threads
from tests.support.paths import ROOT


@click.command(context_settings={"show_default": True})
@click.argument("packages", nargs=-1, type=click.Choice(PACKAGES), metavar="[PACKAGE]...")
@click.option("--seed", type=int, required=True, help="Chooses the sample.")
@click.option("--size", type=click.IntRange(1), default=22, help="Faults for each package.")
@click.option("--show", is_flag=True, help="Only print the recorded result of this seed.")
@search_options
def main(
    *,
    packages: tuple[str, ...],
    seed: int,
    size: int,
    show: bool,
    named: tuple[str, ...],
    seconds: float,
    coverage: Path,
    workers: int,
) -> None:
    """Plant sampled faults in these packages, or in all, and count those that a test notices.

    The result goes to tests/mutation/first_runs/SEED.json. No fault of a seed is tried twice; an
    interrupted run is continued. Exit codes: 0 measured; 2 usage, or no measurement; 4 interrupted.
    """
    run = first_run.load(seed)
    if show and run is None:
        raise click.UsageError(f"the seed {seed} has no recorded run; leave out --show")
    if run is None or not show:
        fresh = FirstRun(seed, size, seconds, _digest())
        run = run or fresh
        if msgspec.structs.replace(run, trials=[]) != msgspec.structs.replace(fresh, trials=[]):
            raise click.UsageError(
                f"the seed {seed} has had its first run, with other code or options; "
                "choose another seed, or print that run with --show"
            )
        try:
            with Workspace(ROOT).copy() as clean:
                clean.prepare()
                search = KillerSearch(clean, named, seconds, coverage, workers)
                _complete(run, packages or PACKAGES, search, workers)
        except CannotMeasure as error:
            click.echo(f"no score: {error}", err=True)
            sys.exit(2)
        except KeyboardInterrupt:
            click.echo("interrupted; the same command continues", err=True)
            sys.exit(4)
    for trial in run.trials:
        if trial.test is None and trial.equivalent is None:
            click.echo(f"\n{trial.fate}: {trial.fault}")
    click.echo(f"\nseed {seed}\n{table(run.trials)}")


def _digest() -> str:
    project = Project(ROOT)
    return hashlib.sha256(msgspec.json.encode((project.sources, project.tests))).hexdigest()[:16]


def _complete(run: FirstRun, packages: Sequence[str], search: KillerSearch, workers: int) -> None:
    """Try the faults of the sample that ``run`` lacks, and save it after each."""
    tried = {trial.fault for trial in run.trials}
    drawn = [(name, fault) for name in packages for fault in sample(name, run.seed, run.size)]
    left = [(name, fault) for name, fault in drawn if fault.change not in tried]
    with threads(workers) as pool:
        fates = pool.map(search.fate, [fault for _, fault in left])
        for (package, fault), (fate, test) in zip(left, fates, strict=True):
            click.echo(f"{fault.change.file}:{fault.lines.start}: {fate} {test or ''}".rstrip())
            run.trials.append(Trial(package, fault.change, fate, test))
            run.save()
    for test in sorted(search.unreliable):
        click.echo(f"not counted, since it fails without a fault, or only sometimes: {test}")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    main()
