"""How fast ``raft-ref conform`` judges steps and finds bugs, beside another installation.

Each installation is run as a user would run it. Both check the same adapter, which wraps this
installation's core. Each also checks its own core in process, and perhaps a library. The benchmark
reads only their reports.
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

from model_check.bench.installations import BenchFailed, TimedProcess, timed
from model_check.raft.own_core import CORE_FUNCTIONS
from model_check.stepped.protocol.core import COMMAND

OPTIONS = (
    *("noop=true", "pre_vote=true", "check_quorum=true", "transfer=true"),
    *("snapshots=true", "reads=index", "membership=single"),
)
"""The features of the core behind the adapter: those of a library in production."""


@dataclass(frozen=True, slots=True)
class OneLineBug:
    """A bug of one line: in the core's ``function``, ``wrong`` stands in place of ``right``."""

    function: str
    right: str
    wrong: str

    def written(self, directory: Path) -> str:
        """Write the function into a file; returns the name of the mutant."""
        original = CORE_FUNCTIONS[self.function]
        path = directory / f"{self.function}.py"
        before, after = inspect.getsource(original).split(self.right)
        path.write_text(
            f"from {original.__module__} import *\n{before}{self.wrong}{after}", "utf-8"
        )
        return f"{path}:{self.function}"


ONE_LINE_BUGS = (
    OneLineBug("begin_round", "round=reads.round + 1", "round=reads.confirmed + 1"),
    OneLineBug("is_up_to_date", "log.last_index)", "log.snapshot_index)"),
    OneLineBug("handle_install_snapshot", "== state.current_term", "== state.log.last_term"),
    OneLineBug("ready_target", "state.log.last_index", "state.last_applied"),
    OneLineBug("snapshot_for", "index=state.log.snapshot_index", "index=state.commit_index"),
    OneLineBug("handle_quorum_check", ", active=frozenset()", ""),
    OneLineBug("has_leader", "isinstance(role, Leader) or ", ""),
    OneLineBug("obeys", " and is_current", ""),
    OneLineBug("may_lead", "> state.commit_index", "> state.log.snapshot_index"),
)
"""A choice of the mechanical mutants that were held out from tuning.

The last three are legal with `OPTIONS` and the default profile: ``has_leader`` is reported only
with ``sticky``, and ``obeys`` and ``may_lead`` with ``--profile strict``."""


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
    core_steps_per_second: float | None = None
    """The steps of ``check --depth quick`` in a processor second, with one worker."""

    @property
    def median_seconds(self) -> float | None:
        """The median time to the first finding; None unless most bugs were found."""
        times = zip(self.seconds, self.found, strict=True)
        middle = median(seconds if found else float("inf") for seconds, found in times)
        return None if middle == float("inf") else middle


class _ReportedSearch(msgspec.Struct):
    bounds: object
    size: int
    seconds: float


class _Report(msgspec.Struct):
    """The fields that a plan's report has in every release."""

    verdict: str
    rungs: list[_ReportedSearch]


def measure_oracles(
    commands: Sequence[Sequence[str]],
    bugs: Sequence[OneLineBug],
    budget: float,
    on_progress: Callable[[str], None],
) -> list[OracleSpeed]:
    """The figures of each installation; no run may take more than ``budget`` seconds.

    The installations take turns, so that a change in the machine's speed affects all alike.

    Raises:
        BenchFailed: if one of them gives no report, or takes no step.
    """
    adapter = ["--", *COMMAND]
    on_progress("the unchanged core")
    of_all = [_steps_per_second(each, budget, adapter) for each in commands]
    of_one = [_steps_per_second(each, budget, ["--workers=1", *adapter]) for each in commands]
    tries = []
    with TemporaryDirectory(prefix="raft-ref-") as directory:
        for bug in bugs:
            on_progress(f"a bug in {bug.function}")
            options = [f"--option=mutant={bug.written(Path(directory))}", *adapter]
            tries.append([_first_finding(each, budget, options) for each in commands])
    on_progress("the core in process")
    of_core = [_steps_per_processor_second(each, budget) for each in commands]
    speeds = []
    for place, (command, *own) in enumerate(zip(commands, *tries, strict=True)):
        seconds, spent, found = map(list, zip(*own, strict=True))
        speed = OracleSpeed(
            command, of_all[place], of_one[place], seconds, spent, found, of_core[place]
        )
        speeds.append(speed)
    return speeds


def _steps_per_processor_second(command: Sequence[str], budget: float) -> float:
    """That of ``check``. Only the time of the searches that take runs counts."""
    report, done = _searched(command, "check", budget, ["--depth=quick", "--workers=1"])
    runs = _runs_in(report, command, budget)
    seconds = sum(each.seconds for each in runs) * done.processor_seconds / done.seconds
    return sum(each.size for each in runs) / seconds


def _runs_in(report: _Report, command: Sequence[str], budget: float) -> list[_ReportedSearch]:
    runs = [each for each in report.rungs if each.bounds is None and each.size]
    if not runs:
        raise BenchFailed(f"{' '.join(command)} finished no runs in {budget:g} s; give more")
    return runs


def _steps_per_second(command: Sequence[str], budget: float, options: Iterable[str]) -> float:
    started = time.monotonic()
    report = _conform(command, budget, options)
    elapsed = time.monotonic() - started
    runs = _runs_in(report, command, budget)
    # Searches may run side by side, so their seconds only say how the elapsed time was shared.
    share = sum(each.seconds for each in runs) / sum(each.seconds for each in report.rungs)
    return sum(each.size for each in runs) / (share * elapsed)


def _first_finding(
    command: Sequence[str], budget: float, options: Iterable[str]
) -> tuple[float, float, bool]:
    started = time.monotonic()
    spent = sum(os.times()[2:4])
    verdict = _conform(command, budget, ["--stop-at-first", *options]).verdict
    return time.monotonic() - started, sum(os.times()[2:4]) - spent, verdict == "violates"


def _conform(command: Sequence[str], budget: float, options: Iterable[str]) -> _Report:
    arguments = [*(f"--option={each}" for each in OPTIONS), *options]
    return _searched(command, "conform", budget, arguments)[0]


def _searched(
    command: Sequence[str], verb: str, budget: float, arguments: Iterable[str]
) -> tuple[_Report, TimedProcess]:
    done = timed([*command, verb, f"--budget={budget}s", "--json=-", *arguments])
    try:
        return msgspec.json.decode(done.output, type=_Report), done
    except msgspec.DecodeError:
        raise BenchFailed(
            f"{' '.join(command)} gave no report of a plan (exit code {done.exit_code}: "
            f"{done.complaint}); give the raft-ref program of release 0.8.0 or later"
        ) from None
