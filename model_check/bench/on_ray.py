"""Measures what it costs to distribute the model checker with Ray: ``raft-ref bench ray``.

The same breadth-first search runs on threads, and on the actors of a private Ray cluster on this
machine. A superstep is one round in which all workers expand states and then exchange the
successors.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from dataclasses import dataclass

from model_check.bench.engines import MeasurementError, Size
from model_check.bench.profile import PROFILED, STATES
from model_check.bench.searches.clock import children_seconds
from model_check.kernel.distributed.connection import simulated_nodes
from model_check.kernel.explore import Budget, Figures, KernelCounters, ignore
from model_check.kernel.means import EngineName, Means
from model_check.raft.check import check

WAYS: tuple[tuple[EngineName, int, int], ...] = (
    ("compiled", 2, 1),
    ("ray", 2, 1),
    ("ray", 1, 1),
    ("ray", 2, 2),
    ("ray", 3, 3),
)
"""The engine, its workers, and the nodes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TimedSearch:
    """One search. It is timed from the end of its first superstep to the end of its last one."""

    engine: EngineName
    workers: int
    nodes: int
    """More than one are simulated on this machine."""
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
        MeasurementError: if actors and threads find different figures, or a search ends early.
        KeyboardInterrupt: if it is interrupted.
    """
    expected = None
    for engine, workers, nodes in WAYS:
        found, levels = _timed(engine, workers, nodes, STATES[size], on_progress)
        expected = expected or levels
        if levels != expected:
            raise MeasurementError(f"actors found the levels {levels}, and threads {expected}")
        yield found


def _timed(
    engine: EngineName,
    workers: int,
    nodes: int,
    states: int,
    on_progress: Callable[[Figures], None],
) -> tuple[TimedSearch, dict[int, tuple[int, int]]]:
    """The search, and its states and transitions at the end of each level that it completed."""
    levels: dict[int, tuple[int, int]] = {}
    started = time.monotonic()
    readings: list[tuple[float, float, float]] = []

    def read_clocks(found: Figures) -> None:
        # Each reading is the wall clock, this process's time, and that of its children.
        if not readings or found.states == states:
            readings.append((time.monotonic(), time.process_time(), children_seconds()))
        levels[found.depth] = found.states, found.transitions
        on_progress(found)

    budget, deadline = Budget(max_states=states).begun()
    means = Means(engine=engine, workers=workers, symmetry=False)
    with simulated_nodes(nodes) if nodes > 1 else nullcontext():
        found = check(PROFILED, budget, means, read_clocks).exploration
    deadline.check()
    if found.states != states:
        raise MeasurementError(f"the {engine} engine was stopped by {found.stopped_by}")
    seconds, own, others = (
        last - first for first, last in zip(readings[0], readings[-1], strict=True)
    )
    # The last level is incomplete.
    del levels[found.depth]
    timed = TimedSearch(
        engine=engine,
        workers=workers,
        nodes=nodes,
        states=states,
        transitions=found.transitions,
        starting=readings[0][0] - started,
        seconds=seconds,
        processor_seconds=own + others,
        driver_seconds=own,
        kernels=found.kernels,
    )
    return timed, levels
