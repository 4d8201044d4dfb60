"""Times what ``conform`` does after the first finding of a Raft with goroutines or of a Linux
program: it shortens the run, and locates the bug. ``raft-ref bench conform DIR --finding``."""

import json
import os
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import product
from tempfile import TemporaryFile

import psutil

from model_check.bench.installations import BenchFailed
from model_check.bench.orphans import waiting_for_orphans
from model_check.output.answer import Table
from model_check.output.report import Duration, ReportPart

_SIGHTING = b"found a violation of "
"""The beginning of the line by which a check announces a finding."""


class FindingCost(ReportPart, frozen=True, kw_only=True):
    """The cost of explaining a project's first finding: for this installation, then for the other.
    Their searches may differ, and so find the bug in different runs."""

    project: str
    seed: int
    processor_seconds: Sequence[Duration]
    """The time of all processes from the first sight of the finding, with a build with probes.
    Empty, like `steps`, if an installation has missed the bug."""
    steps: Sequence[int]
    """The length of the whole story."""


def measure_findings(
    commands: Sequence[Sequence[str]],
    projects: Sequence[str],
    seeds: Sequence[int],
    on_progress: Callable[[str], None],
) -> Iterator[FindingCost]:
    """Yield the cost for each project and seed. The installations take turns.

    Raises:
        BenchFailed: if a check neither passes nor has such a finding.
    """
    for project, seed in product(projects, seeds):
        on_progress(f"{project}, seed {seed}")
        costs = [cost for it in commands if (cost := _cost(it, project, seed))]
        seconds, steps = zip(*costs, strict=True) if len(costs) == len(commands) else ((), ())
        yield FindingCost(project=project, seed=seed, processor_seconds=seconds, steps=steps)


def _cost(command: Sequence[str], project: str, seed: int) -> tuple[float, int] | None:
    """Return the processor seconds after the first finding, and the steps of its story. Return None
    for a check that passes."""
    options = "--depth=quick", "--stop-at-first", "--workers=1", f"--seed={seed}", "--json=-"
    words = *command, "conform", *options
    before = None
    with TemporaryFile() as report:
        with waiting_for_orphans():
            try:
                check = subprocess.Popen(words, cwd=project, stdout=report, stderr=subprocess.PIPE)  # noqa: S603 - the user's
            except OSError as error:
                raise BenchFailed(f"cannot start {words[0]}: {error.strerror}") from None
            with check:
                for line in check.stderr or ():
                    if before is None and line.startswith(_SIGHTING):
                        before = _seconds_of_children()
        if check.returncode == 0:
            return None
        report.seek(0)
        with suppress(ValueError, LookupError):
            steps = json.load(report)["causes"][0]["steps"]
            if before is not None:
                return round(_seconds_of_children() - before, 1), len(steps)
    raise BenchFailed(
        f"in {project}, {' '.join(words)} gave no finding with threads (exit code "
        f"{check.returncode}); run it alone to see why"
    )


def _seconds_of_children() -> float:
    """Return the processor time of this process's descendants, whether or not they have ended."""
    seconds = sum(os.times()[2:4])
    for child in psutil.Process().children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            seconds += sum(child.cpu_times()[:4])
    return seconds


def findings_table(costs: Sequence[FindingCost]) -> Table:
    """Return a table of the costs and their sums, with the ratio to the other installation."""
    found = [it for it in costs if it.steps]
    seconds = [*map(sum, zip(*(it.processor_seconds for it in found), strict=True))]
    steps = [*map(sum, zip(*(it.steps for it in found), strict=True))]
    header = ["project", "seed", "processor seconds", "steps"]
    header += ["the other's seconds", "its steps", "ratio"] * (len(seconds) > 1)
    rows = [[it.project, str(it.seed), *_cells(it.processor_seconds, it.steps)] for it in costs]
    rows.append(["all", "", *_cells(seconds, steps)])
    return Table(header, [row + [""] * (len(header) - len(row)) for row in rows])


def _cells(seconds: Sequence[float], steps: Sequence[int]) -> list[str]:
    cells = []
    for time, length in zip(seconds, steps, strict=True):
        cells += [f"{time:.1f}", str(length)]
    if any(seconds[1:]):
        cells.append(f"{seconds[0] / seconds[1]:.2f}")
    return cells or ["bug missed"]
