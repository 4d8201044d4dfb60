"""Times a whole ``conform --depth quick`` of a library, a Python adapter or the Go kit's example,
beside another installation; of the example with goroutines, beside the stepped Go skeleton; or of a
project around a Linux program, beside the example of that kind."""

from __future__ import annotations

import re
import shlex
import shutil
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import chdir, suppress
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import psutil

from model_check.adapters.kits import GOROUTINES
from model_check.bench.installations import BenchFailed, TimedProcess, python_of, timed
from model_check.output.answer import Table
from model_check.output.report import Duration, ReportPart

GO_EXAMPLE = "go"
"""The name of the project that ``adapter new --lang go`` writes."""
POLL = 0.5
"""The seconds between two measurements of the memory."""


class QuickCheck(ReportPart, frozen=True, kw_only=True):
    """The cost of checking one library on one seed: for this installation, then for the other."""

    library: str
    """A library's name, a Python adapter with its arguments, `go`, `goroutines`, whose other check
    is that of the stepped Go skeleton, or the directory of a project around a program."""
    seed: int
    processor_seconds: Sequence[Duration]
    """The time of all processes, without builds."""
    memory_bytes: Sequence[int]
    """The peak of the resident memory of all processes together."""
    runs: Sequence[int] = ()
    """The number of runs in virtual time; 0 for a stepped Raft."""


def measure_libraries(
    commands: Sequence[Sequence[str]],
    libraries: Sequence[str],
    seeds: Sequence[int],
    on_progress: Callable[[str], None],
) -> Iterator[QuickCheck]:
    """Yield the cost of each library and seed. The installations take turns, so that a change in
    the machine's speed affects all alike.

    Raises:
        BenchFailed: if a check ends without a verdict.
    """
    for library, seed in product(libraries, seeds):
        on_progress(f"{library}, seed {seed}")
        if library == GO_EXAMPLE:
            costs = [_cost_of_example(command, seed, "--lang=go") for command in commands]
        else:
            checks = [(command, _naming(library, command)) for command in commands]
            costs = [_cost(command, seed, *naming) for command, naming in checks]
        yield _check(library, seed, costs)


def measure_in_world(
    command: Sequence[str], name: str, seeds: Sequence[int], on_progress: Callable[[str], None]
) -> Iterator[QuickCheck]:
    """Yield for each seed the cost of the example with goroutines, and that of the stepped Go
    skeleton. Any other ``name`` is a project's directory, beside the example of a program.

    Raises:
        BenchFailed: if a check ends without a verdict.
    """
    for seed in seeds:
        on_progress(f"{name}, seed {seed}")
        if name == GOROUTINES:
            own = _cost_of_example(command, seed, "--lang=go", "--threads")
            yield _check(
                name, seed, [own, _cost_of_example(command, seed, "--lang=go", "--no-kit")]
            )
        else:
            with chdir(name):
                own = _cost(command, seed)
            yield _check(name, seed, [own, _cost_of_example(command, seed, "--program")])


class _Cost(NamedTuple):
    seconds: float
    memory: int
    runs: int


def _check(name: str, seed: int, costs: Sequence[_Cost]) -> QuickCheck:
    seconds, memory, runs = zip(*costs, strict=True)
    return QuickCheck(
        library=name, seed=seed, processor_seconds=seconds, memory_bytes=memory, runs=runs
    )


def _cost_of_example(command: Sequence[str], seed: int, *flags: str) -> _Cost:
    """Return the cost of the project that ``adapter new`` writes with these flags."""
    program, *arguments = command
    command = str(Path(shutil.which(program) or program).absolute()), *arguments
    with TemporaryDirectory(prefix="raft-ref-") as project, chdir(project):
        timed([*command, "adapter", "new", *flags])
        return _cost(command, seed)


def script_in(name: str) -> list[str]:
    """Return the words of ``name`` if it is a Python file with arguments, and otherwise none."""
    with suppress(ValueError):
        if (words := shlex.split(name)) and words[0].endswith(".py"):
            return words
    return []


def _naming(name: str, command: Sequence[str]) -> list[str]:
    """Return the last words of a check. A script gets the installation's own Python and kit."""
    script = script_in(name)
    return ["--", python_of(command), *script] if script else [f"--library={name}"]


def _cost(command: Sequence[str], seed: int, *naming: str) -> _Cost:
    """Return the processor seconds, the peak memory and the runs of a quick check."""
    words = *command, "conform", "--depth=quick", f"--seed={seed}", *naming
    if "--" not in words:
        timed([*words, "--budget=0.1s"])  # only builds: a budget does not end a build
    done, peak = timed_check(words)
    runs = re.search(r"(\d+)\s+of\s+\d+\s+runs\s+in\s+virtual", done.output.decode())
    return _Cost(round(done.processor_seconds, 1), peak, int(runs[1]) if runs else 0)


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
    """Return a table of the checks, with the ratio of this installation's time to the other's."""
    has_runs = any(any(check.runs) for check in checks)
    header = [
        "checked",
        "seed",
        "processor seconds",
        "the other's",
        "ratio",
        "memory",
        *(["runs a minute"] if has_runs else []),
    ]
    rows: list[Sequence[str]] = []
    for check in checks:
        own, other = check.processor_seconds
        times = f"{own:.0f}", f"{other:.0f}", f"{own / other:.2f}" if other else ""
        memory = f"{check.memory_bytes[0] >> 20} MiB"
        pace = 60 * sum(check.runs[:1]) / (own or 1)
        rows.append([check.library, str(check.seed), *times, memory, *[f"{pace:.0f}"] * has_runs])
    return Table(header, rows)
