"""How fast ``raft-ref conform`` judges steps and finds bugs, beside another installation.

Each installation is run as its user runs it, and on the same adapter: that of this installation's
core. Only its reports are read.
"""

from __future__ import annotations

import inspect
import os
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import msgspec

from model_check.bench.installations import BenchFailed, timed
from model_check.oracle.adapter.core import COMMAND
from model_check.raft.own_core import CORE_FUNCTIONS

OPTIONS = (
    *("noop=true", "pre_vote=true", "check_quorum=true", "transfer=true"),
    *("snapshots=true", "reads=index", "membership=single"),
)
"""The features of the core behind the adapter: those of a library in production."""


@dataclass(frozen=True, slots=True)
class Slip:
    """A bug of one line: in the core's ``function``, ``wrong`` stands in place of ``right``."""

    function: str
    right: str
    wrong: str

    def written(self, directory: Path) -> str:
        """Write the function into a file; returns the name of the mutant."""
        original, path = CORE_FUNCTIONS[self.function], directory / f"{self.function}.py"
        before, after = inspect.getsource(original).split(self.right)
        path.write_text(
            f"from {original.__module__} import *\n{before}{self.wrong}{after}", "utf-8"
        )
        return f"{path}:{self.function}"


SLIPS = (
    Slip("begin_round", "round=reads.round + 1", "round=reads.confirmed + 1"),
    Slip("is_up_to_date", "log.last_index)", "log.snapshot_index)"),
    Slip("handle_install_snapshot", "== state.current_term", "== state.log.last_term"),
    Slip("ready_target", "state.log.last_index", "state.last_applied"),
    Slip("snapshot_for", "index=state.log.snapshot_index", "index=state.commit_index"),
    Slip("handle_quorum_check", ", active=frozenset()", ""),
    Slip("has_leader", "isinstance(role, Leader) or ", ""),
    Slip("obeys", " and is_current", ""),
    Slip("may_lead", "> state.commit_index", "> state.log.snapshot_index"),
)
"""A choice of the mechanical mutants that were held out from tuning."""


@dataclass(frozen=True, slots=True)
class OracleSpeed:
    """The figures of one installation."""

    command: Sequence[str]
    steps_per_second: float
    """The speed of the plain command on the unchanged core, with all processors. Explorations and
    their share of the time are not counted."""
    steps_per_second_of_one: float
    """The same with one worker."""
    seconds: Sequence[float]
    """For each bug, the time until the command ended with its first finding, or gave up."""
    processor_seconds: Sequence[float]
    """The same in processor time, with the adapter's."""
    found: Sequence[bool]

    @property
    def median_seconds(self) -> float | None:
        """The median time to the first finding; None unless most bugs were found."""
        times = zip(self.seconds, self.found, strict=True)
        middle = median(seconds if found else float("inf") for seconds, found in times)
        return None if middle == float("inf") else middle


class _Rung(msgspec.Struct):
    bounds: object
    size: int
    seconds: float


class _Report(msgspec.Struct):
    """The fields that a ladder's report has in every release."""

    verdict: str
    rungs: list[_Rung]


def measure_oracles(
    commands: Sequence[Sequence[str]],
    slips: Sequence[Slip],
    budget: float,
    on_progress: Callable[[str], None],
) -> list[OracleSpeed]:
    """The figures of each installation; no run may take more than ``budget`` seconds.

    The installations take turns, so that a change in the machine's speed affects all alike.

    Raises:
        BenchFailed: if one of them gives no report, or takes no step.
    """
    with TemporaryDirectory(prefix="raft-ref-") as directory:
        on_progress("the unchanged core")
        of_all = [_steps_per_second(each, budget, []) for each in commands]
        of_one = [_steps_per_second(each, budget, ["--workers=1"]) for each in commands]
        tries = []
        for slip in slips:
            on_progress(f"a bug in {slip.function}")
            option = f"--option=mutant={slip.written(Path(directory))}"
            tries.append([_first_finding(each, budget, option) for each in commands])
    return [
        OracleSpeed(command, of_all[place], of_one[place], *map(list, zip(*own, strict=True)))
        for place, (command, *own) in enumerate(zip(commands, *tries, strict=True))
    ]


def _steps_per_second(command: Sequence[str], budget: float, options: Iterable[str]) -> float:
    started = time.monotonic()
    report = _conform(command, budget, options)
    elapsed = time.monotonic() - started
    runs = [each for each in report.rungs if each.bounds is None and each.size]
    if not runs:
        raise BenchFailed(f"{' '.join(command)} finished no runs in {budget:g} s; give more")
    # Rungs may run side by side, so their seconds only say how the elapsed time was shared.
    share = sum(each.seconds for each in runs) / sum(each.seconds for each in report.rungs)
    return sum(each.size for each in runs) / (share * elapsed)


def _first_finding(command: Sequence[str], budget: float, option: str) -> tuple[float, float, bool]:
    started, spent = time.monotonic(), sum(os.times()[2:4])
    verdict = _conform(command, budget, ["--stop-at-first", option]).verdict
    return time.monotonic() - started, sum(os.times()[2:4]) - spent, verdict == "violates"


def _conform(command: Sequence[str], budget: float, options: Iterable[str]) -> _Report:
    words = [*command, "conform", f"--budget={budget}s", "--json=-", *options]
    words += [*(f"--option={each}" for each in OPTIONS), "--", *COMMAND]
    done = timed(words)
    try:
        return msgspec.json.decode(done.output, type=_Report)
    except msgspec.DecodeError:
        raise BenchFailed(
            f"{' '.join(command)} gave no report of a ladder (exit code {done.exit_code}: "
            f"{done.complaint}); give the raft-ref program of a release from 2b9d725 on"
        ) from None
