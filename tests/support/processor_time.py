"""A plugin of pytest that keeps each test of the README's command small.

If `LIMIT` is set in the environment, a test fails whose call, or whose fixtures, take more seconds
of processor time than that, with the processes that it has waited for. ``.ci/run`` sets it. Without
it nothing is timed. On a slow machine, the limit grows in proportion. One full garbage
collection does not count.
"""

from __future__ import annotations

import gc
import os
import time
import timeit
from collections.abc import Generator
from contextlib import contextmanager

import pytest

LIMIT = "RAFT_REF_TEST_SECONDS"

_WORK, _TIMES, _USUAL_SECONDS = "{i: str(i) for i in range(1000)}", 1000, 0.09


def _slowness() -> float:
    """How many times slower than usual this machine is now; at least 1."""
    return max(1, timeit.timeit(_WORK, number=_TIMES, timer=time.process_time) / _USUAL_SECONDS)


def _processor_seconds() -> float:
    return sum(os.times()[:4])


@contextmanager
def _full_collections() -> Generator[list[float]]:
    """Give a list that receives the processor seconds of each full garbage collection."""
    durations, started = [], _processor_seconds()

    def record(phase: str, info: dict[str, int]) -> None:
        nonlocal started
        if phase == "start":
            started = _processor_seconds()
        elif info["generation"] == 2:
            durations.append(_processor_seconds() - started)

    gc.callbacks.append(record)
    try:
        yield durations
    finally:
        gc.callbacks.remove(record)


@contextmanager
def _limited() -> Generator[None]:
    if LIMIT not in os.environ:
        yield
        return
    limit, before = float(os.environ[LIMIT]), _processor_seconds()
    with _full_collections() as collections:
        yield
    # A collection takes as long as the objects and the garbage of earlier tests make it.
    seconds = _processor_seconds() - before - max(collections, default=0)
    if seconds > limit and seconds > limit * _slowness():
        words = f"took {seconds:.1f} s of processor time, over {limit:g}; make the test smaller"
        pytest.fail(words, pytrace=False)


def pytest_collection_finish() -> None:
    """Load the engine, late imports and the caches of hypothesis: no test is charged for these."""
    if LIMIT in os.environ:
        import pydot  # noqa: F401 - it may have no bytecode yet
        from hypothesis import find, strategies

        from model_check.raft.bounds import Bounds
        from model_check.raft.check import Setup, check

        check(Setup(bounds=Bounds(servers=2)))
        find(strategies.text(), bool)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup() -> Generator[None, object, object]:
    with _limited():
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call() -> Generator[None, object, object]:
    with _limited():
        return (yield)
