"""The same search on threads and on the actors of a private Ray cluster."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass

import psutil

from model_check.kernel.explore import Budget, Figures, KernelCounters, ignore
from model_check.raft.check import EngineName, Means, check
from model_check.studies.bench import MeasurementError, Size
from model_check.studies.bench_engine import PROFILED, STATES

WAYS: tuple[tuple[EngineName, int], ...] = (("compiled", 2), ("ray", 2), ("ray", 1))


@dataclass(frozen=True, slots=True, kw_only=True)
class TimedSearch:
    """One search. It is timed from the end of its first superstep to the end of its last one."""

    engine: EngineName
    workers: int
    states: int
    transitions: int
    starting: float
    """The wall-clock seconds before that: for Ray, the actors, and loading the kernels."""
    seconds: float
    processor_seconds: float
    """The sum over all processes, including Ray's own."""
    driver_seconds: float
    """The part of it in the process of the command."""
    kernels: KernelCounters


def compare_with_threads(
    size: Size, on_progress: Callable[[Figures], None] = ignore
) -> Iterator[TimedSearch]:
    """Search in each of the `WAYS`.

    Raises:
        MeasurementError: if as many actors as threads find other figures, or a search ends early.
        KeyboardInterrupt: if it is interrupted.
    """
    transitions: dict[int, int] = {}
    for engine, workers in WAYS:
        found = _timed(engine, workers, STATES[size], on_progress)
        if transitions.setdefault(workers, found.transitions) != found.transitions:
            raise MeasurementError(
                f"actors found {found.transitions} transitions, and threads {transitions[workers]}"
            )
        yield found


def _timed(
    engine: EngineName, workers: int, states: int, on_progress: Callable[[Figures], None]
) -> TimedSearch:
    started = time.monotonic()
    readings: list[tuple[float, float, float]] = []

    def read_clocks(found: Figures) -> None:
        if not readings or found.states == states:
            readings.append((time.monotonic(), time.process_time(), _time_of_descendants()))
        on_progress(found)

    budget, deadline = Budget(max_states=states).begun()
    means = Means(engine=engine, workers=workers, symmetry=False)
    found = check(PROFILED, budget, means, read_clocks).exploration
    deadline.check()
    if found.states != states:
        raise MeasurementError(f"the {engine} engine was stopped by {found.stopped_by}")
    seconds, own, others = (
        last - first for first, last in zip(readings[0], readings[-1], strict=True)
    )
    return TimedSearch(
        engine=engine,
        workers=workers,
        states=states,
        transitions=found.transitions,
        starting=readings[0][0] - started,
        seconds=seconds,
        processor_seconds=own + others,
        driver_seconds=own,
        kernels=found.kernels,
    )


def _time_of_descendants() -> float:
    seconds = 0.0
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            seconds += sum(process.cpu_times()[:4])
    return seconds
