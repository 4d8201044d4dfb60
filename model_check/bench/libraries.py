"""Times a whole ``conform --depth quick`` of a library or a project, beside another installation.
Without one, a project is timed beside the example of a Linux program."""

import json
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import chdir, suppress
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import psutil

from model_check.bench.installations import BenchFailed, TimedProcess, timed
from model_check.building.projects.file import PROJECT_FILE
from model_check.output.answer import Table
from model_check.output.report import Duration, ReportPart

POLL = 0.5
"""The seconds between two measurements of the memory."""


class QuickCheck(ReportPart, frozen=True, kw_only=True):
    """The cost of checking one library on one seed: for this installation, then for the other."""

    library: str
    """A library's name, or the directory of a project. For a project without `--against`, the other
    check is that of the example of a program."""
    seed: int
    processor_seconds: Sequence[Duration]
    """The time of all processes, without builds."""
    memory_bytes: Sequence[int]
    """The peak of the resident memory of all processes together."""
    runs: Sequence[int] = ()
    """The number of runs in virtual time; 0 for a stepped Raft."""


def measure_checks(
    commands: Sequence[Sequence[str]],
    names: Sequence[str],
    seeds: Sequence[int],
    on_progress: Callable[[str], None],
) -> Iterator[QuickCheck]:
    """Yield the cost of each library or project, and seed. The installations take turns, so that a
    change in the machine's speed affects all alike.

    Raises:
        BenchFailed: if a check ends without a verdict.
    """
    for name, seed in product(names, seeds):
        on_progress(f"{name}, seed {seed}")
        naming = () if is_project(name) else (f"--library={name}",)
        with chdir(name if is_project(name) else "."):
            costs = [_cost(command, seed, *naming) for command in commands]
        yield _check(name, seed, costs)


def is_project(name: str) -> bool:
    """Return whether ``name`` is the directory of a project."""
    return Path(name, PROJECT_FILE).exists()


def measure_program(
    command: Sequence[str], project: str, seeds: Sequence[int], on_progress: Callable[[str], None]
) -> Iterator[QuickCheck]:
    """Yield for each seed the cost of the project in a directory, and that of the example.

    Raises:
        BenchFailed: if a check ends without a verdict.
    """
    for seed in seeds:
        on_progress(f"{project}, seed {seed}")
        with chdir(project):
            own = _cost(command, seed)
        with TemporaryDirectory(prefix="raft-ref-") as example, chdir(example):
            timed([*command, "adapter", "new", "--program"])
            of_example = _cost(command, seed)
        yield _check(project, seed, [own, of_example])


class _Cost(NamedTuple):
    seconds: float
    memory: int
    runs: int


def _check(name: str, seed: int, costs: Sequence[_Cost]) -> QuickCheck:
    seconds, memory, runs = zip(*costs, strict=True)
    return QuickCheck(
        library=name, seed=seed, processor_seconds=seconds, memory_bytes=memory, runs=runs
    )


def _cost(command: Sequence[str], seed: int, *naming: str) -> _Cost:
    """Return the processor seconds, the peak memory and the runs of a quick check."""
    words = *command, "conform", "--depth=quick", f"--seed={seed}", *naming
    timed([*words, "--budget=0.1s"])  # only builds: a budget does not end a build
    done, peak = timed_check([*words, "--json=-"])
    try:
        report = json.loads(done.output)
        # Only this kind of report counts runs in virtual time; others may have other "runs".
        runs = report["runs"] if report["command"] == "conform threads" else 0
    except ValueError, LookupError, TypeError:
        raise BenchFailed(f"{' '.join(words)} gave no report; run it alone to see why") from None
    return _Cost(round(done.processor_seconds, 1), peak, runs)


def timed_check(words: Sequence[str]) -> tuple[TimedProcess, int]:
    """Run a check, and return it with the peak memory of all its processes, in bytes.

    Raises:
        BenchFailed: if it ends without a verdict.
    """
    with ThreadPoolExecutor(1) as pool:
        check = pool.submit(timed, words)
        peak = 0
        while not wait([check], POLL).done:
            peak = max(peak, _memory_of_children())
    done = check.result()
    # An uncaught exception has the exit code of a finding, but prints no answer.
    if done.exit_code not in (0, 1) or not done.output:
        raise BenchFailed(
            f"{' '.join(words)} gave no verdict (exit code {done.exit_code}: {done.complaint}); "
            "run it alone to see why"
        )
    return done, peak


def _memory_of_children() -> int:
    total = 0
    for child in psutil.Process().children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            total += child.memory_info().rss
    return total


def checks_table(checks: Sequence[QuickCheck]) -> Table:
    """Return a table of the checks, with the ratios of this installation's figures to the other's.
    Checks in virtual time may differ in their numbers of runs, so their pace is compared too."""
    header = ["checked", "seed", "processor seconds", "the other's", "ratio", "memory"]
    has_runs = any(any(check.runs) for check in checks)
    if has_runs:
        header += "runs a processor second", "the other's", "ratio"
    rows: list[Sequence[str]] = []
    for check in checks:
        memory = f"{check.memory_bytes[0] >> 20} MiB"
        row = [check.library, str(check.seed), *_compared(check.processor_seconds, ".0f"), memory]
        if has_runs:
            pairs = zip(check.runs, check.processor_seconds, strict=True)
            paces = [runs / (seconds or 1) for runs, seconds in pairs]
            row += _compared(paces, ".3g") if all(paces) else ("", "", "")
        rows.append(row)
    return Table(header, rows)


def _compared(figures: Sequence[float], form: str) -> tuple[str, str, str]:
    """Return the texts of two figures, and of their ratio."""
    own, other = figures
    return f"{own:{form}}", f"{other:{form}}", f"{own / other:.2f}" if other else ""
