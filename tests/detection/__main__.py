"""The command ``python -m tests.detection``."""

from collections import Counter
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import get_args

import click

from model_check.support.machine import cores
from tests.detection import record
from tests.detection.harm import HarmSearch, Suspect, replay_known_runs
from tests.detection.mutants import CoreMutant, Half, core_mutants
from tests.detection.record import TRIALS, Line, Trial
from tests.detection.trial import exit_code

_half = click.option("--half", type=click.Choice(get_args(Half)), default="tuning")
_file = click.argument("path", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path))


@click.group(context_settings={"show_default": True})
def main() -> None:
    """Measure how many mechanical mutants of the core the plans find: first harm, then try.

    Improve the search only with the half "tuning", or the other half says nothing any more.
    """


@main.command("harm")
@_half
@click.option("--sample", type=click.IntRange(1), help="Only so many mutants; by default all.")
@click.option("--key", "keys", multiple=True, help="Only the mutants whose keys begin so.")
@click.option("--steps", default=300_000, help="The steps of the unchanged core.")
@click.option("--share", default=0.03, help="The share of those that each mutant may take.")
@click.option("--seed", default=0)
@_file
def harm_command(
    *,
    half: Half,
    sample: int | None,
    keys: tuple[str, ...],
    steps: int,
    share: float,
    seed: int,
    path: Path,
) -> None:
    """Look for the harm of the mutants that FILE does not call harmful yet, and add it."""
    lines = {each.key: each for each in record.read(path)} if path.exists() else {}
    mutants = [
        each
        for each in core_mutants(half)[:sample]
        if each.key.startswith(keys or "")
        and (each.key not in lines or lines[each.key].effect in ("none", "harmless"))
    ]
    with TemporaryDirectory() as directory:
        suspects = [
            Suspect(
                each.written(Path(directory)),
                differs=each.key in lines and lines[each.key].effect != "none",
            )
            for each in mutants
        ]
        search = HarmSearch(suspects, seed, share)
        for tenth in range(1, 11):
            while search.steps < steps * tenth / 10:
                search.take_run()
            for each in suspects if tenth == 10 else ():
                if not each.harm:
                    replay_known_runs(each)
            lines |= {each.key: each for each in map(_line, mutants, suspects, strict=False)}
            record.write(path, lines.values())
            click.echo(f"{search.steps:,} steps: {_effects(lines.values())}")


def _line(mutant: CoreMutant, suspect: Suspect) -> Line:
    if suspect.raises or not suspect.harm:
        effect = "raises" if suspect.raises else "harmless" if suspect.differs else "none"
        return Line(mutant.key, mutant.change, effect)
    harm = {
        "check": next(iter(suspect.harm.values())),
        "conform with no-ops": suspect.harm.get(True),
        "conform without no-ops": suspect.harm.get(False),
    }
    return Line(mutant.key, mutant.change, "harmful", {k: v for k, v in harm.items() if v})


def _effects(lines: Iterable[Line]) -> str:
    counted = Counter(each.effect for each in lines)
    return ", ".join(f"{effect} {count}" for effect, count in sorted(counted.items()))


@main.command("try")
@_half
@click.option("--trial", "trials", type=click.Choice(TRIALS), multiple=True, default=TRIALS)
@click.option("--workers", type=click.IntRange(1), default=cores())
@_file
def try_command(*, half: Half, trials: tuple[Trial, ...], workers: int, path: Path) -> None:
    """Run the plain commands on the harmful mutants of FILE, and add their exit codes to it.

    Those that it already has are not measured again.
    """
    lines, mutants = record.read(path), {each.key: each for each in core_mutants(half)}
    if gone := [each.change for each in lines if each.key not in mutants]:
        raise click.UsageError(f"the half {half} has no such mutant; run harm again:\n{gone[0]}")
    tasks = [
        (line, trial)
        for line in lines
        for trial in trials
        if trial in line.harm and trial not in line.exit_codes
    ]
    with TemporaryDirectory() as directory, ThreadPoolExecutor(workers) as pool:
        names = {line.key: mutants[line.key].written(Path(directory)) for line, _ in tasks}
        codes = pool.map(lambda it: exit_code(it[1], names[it[0].key], it[0].harm[it[1]]), tasks)
        try:
            for (line, trial), code in zip(tasks, codes, strict=True):
                line.exit_codes[trial] = code
                record.write(path, lines)
                if code != 1:
                    click.echo(f"{trial} exits with {code}: {line.key}, {line.change}")
        finally:
            pool.shutdown(cancel_futures=True)
    click.echo(_effects(lines))
    for trial in trials:
        click.echo("{}: {} of {}".format(trial, *record.rate(lines, trial)))


if __name__ == "__main__":
    main()
