"""The threads of a search, and the processor time that they spend."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor, wait
from typing import TypeVar

A = TypeVar("A")
T = TypeVar("T")


def in_parallel(
    pool: ThreadPoolExecutor, work: Callable[[int, A], T], arguments: Iterable[A]
) -> tuple[list[T], float]:
    """Call ``work`` with each argument and its number, and wait for all, even after an interrupt.

    Returns the results, and the processor seconds of all calls.
    """

    def timed(number: int, argument: A) -> tuple[T, float]:
        started = time.thread_time()
        return work(number, argument), time.thread_time() - started

    futures = [pool.submit(timed, *each) for each in enumerate(arguments)]
    try:
        wait(futures)
    except KeyboardInterrupt:
        wait(futures)
        raise
    results = [future.result() for future in futures]
    return [result for result, _ in results], sum(seconds for _, seconds in results)
