"""The command ``python -m tests.mutation``."""

from __future__ import annotations

import json
import signal
import sys
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import click
import msgspec

from model_check.kernel.machine import cores
from tests.mutation import records
from tests.mutation.faults import SEED, Change, Fault, faults_in, sample
from tests.mutation.packages import PACKAGES, files_of
from tests.mutation.score import Score, table
from tests.mutation.search import KillerSearch
from tests.mutation.workspace import CannotMeasure, Workspace, interrupted
from tests.support.paths import ROOT


@click.command(context_settings={"show_default": True})
@click.argument("packages", nargs=-1, type=click.Choice(PACKAGES), metavar="[PACKAGE]...")
@click.option("--seed", default=SEED, help="Chooses the sample.")
@click.option("--try", "named", multiple=True, help="A test, or a file of tests, to try first.")
@click.option(
    "--seconds",
    default=120.0,
    help="For each fault: how long to try the tests that execute it, if no other has killed it.",
)
@click.option(
    "--coverage",
    type=click.Path(file_okay=False, path_type=Path),
    default=".mutation/coverage",
    help="Says which tests execute which lines. Delete it to have that measured again.",
)
@click.option("--record", is_flag=True, help="Write the killers into tests/mutation/killed/.")
@click.option("--only-new", is_flag=True, help="Trust the record, and try only the other faults.")
@click.option("--workers", type=click.IntRange(1), default=cores(), help="Faults at once.")
def main(
    *,
    packages: tuple[str, ...],
    seed: int,
    named: tuple[str, ...],
    seconds: float,
    coverage: Path,
    record: bool,
    only_new: bool,
    workers: int,
) -> None:
    """Plant sampled faults in these packages, or in all, and count those that a test notices.

    Exit codes: 0 every score is at least 98 %; 1 one is not; 2 usage, an explanation of a fault
    that no longer exists, or a test that fails without a fault; 4 interrupted.
    """
    if record and seed != SEED:
        raise click.UsageError(f"only the sample of the seed {SEED} has a record")
    scores = {}
    try:
        with Workspace(ROOT).copy() as clean:
            search = KillerSearch(clean, named, seconds, coverage.absolute(), workers)
            for package in packages or PACKAGES:
                faults = sample(package, seed)
                explained = _explained(package)
                hints = records.recorded_killers(package)
                killable = [fault for fault in faults if fault.change not in explained]
                killers = _killers(search, killable, hints, only_new, workers)
                if record:
                    records.record_killers(package, killers)
                survivors = [fault.change for fault in killable if fault.change not in killers]
                for change in survivors:
                    click.echo(_as_explanation(package, change))
                scores[package] = Score(len(killers), len(faults) - len(killable), len(survivors))
    except CannotMeasure as error:
        click.echo(f"no score: {error}", err=True)
        sys.exit(2)
    except KeyboardInterrupt:
        click.echo("interrupted", err=True)
        sys.exit(4)
    click.echo(f"\nseed {seed}\n{table(scores)}")
    sys.exit(0 if all(score.passes for score in scores.values()) else 1)


def _explained(package: str) -> set[Change]:
    """The faults that are explained as equivalent.

    Raises:
        CannotMeasure: if one of them does not exist.
    """
    explained = set(records.explanations(package))
    files = {change.file for change in explained} & set(files_of(package))
    found = (each for file in files for each in faults_in(file, (ROOT / file).read_text("utf-8")))
    for change in explained - {fault.change for fault in found}:
        raise CannotMeasure(f"remove this fault from {records.EQUIVALENT.name}: {change}")
    return explained


def _killers(
    search: KillerSearch,
    faults: Sequence[Fault],
    hints: Mapping[Change, str],
    only_new: bool,
    workers: int,
) -> dict[Change, str]:
    """The faults that are killed, each with its test."""
    trusted = hints if only_new else {}
    tried = [fault for fault in faults if fault.change not in trusted]
    recorded = {hints[fault.change] for fault in tried if fault.change in hints}
    search.require_passing(recorded)  # first, since all copies then share what they compile
    found: dict[Change, str] = {}
    with ThreadPoolExecutor(workers) as pool:
        try:
            results = pool.map(lambda fault: search.killer(fault, hints.get(fault.change)), tried)
            for fault, test in zip(tried, results, strict=True):
                where = f"{fault.change.file}:{fault.lines.start}"
                click.echo(f"{where}: {f'killed by {test}' if test else 'SURVIVED'}")
                if test is not None:
                    found[fault.change] = test
        except BaseException:
            interrupted.set()
            pool.shutdown(cancel_futures=True)
            raise
    search.require_passing(set(found.values()) - recorded)
    known = {**trusted, **found}
    return {fault.change: known[fault.change] for fault in faults if fault.change in known}


def _as_explanation(package: str, change: Change) -> str:
    """A survivor as an entry of ``equivalent.toml``."""
    fields = msgspec.to_builtins(change).items()
    lines = (f"fault.{key} = {json.dumps(value, ensure_ascii=False)}" for key, value in fields)
    return "\n".join(["", f"[[{package}]]", *lines, 'why = ""'])


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    main()
