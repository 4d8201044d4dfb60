"""A stopwatch for the processor time of this process and of the adapters that it starts."""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import psutil


class ProcessorClock:
    """A stopwatch that starts when it is created. The time spent reading it does not count."""

    def __init__(self) -> None:
        self._children_origin = children_seconds()
        self._own_origin = time.process_time()
        self._is_paused = False

    def adapter_seconds(self) -> float:
        """Return the time of the child processes."""
        before = time.process_time()
        seconds = children_seconds() - self._children_origin
        self._own_origin += time.process_time() - before
        return seconds

    def seconds(self) -> float:
        """Return the time of all processes."""
        return self.adapter_seconds() + time.process_time() - self._own_origin

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Leave out the work in this context, which must not read the clock. Pauses may nest."""
        if self._is_paused:
            yield
            return
        self._is_paused = True
        own = time.process_time()
        children = children_seconds()
        try:
            yield
        finally:
            self._children_origin += children_seconds() - children
            self._own_origin += time.process_time() - own
            self._is_paused = False


def children_seconds() -> float:
    """Return the processor time of all descendants, whether they have ended or still run."""
    # The user and system time of the children that have ended, and then of those that run.
    seconds = sum(os.times()[2:4])
    for child in psutil.Process().children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            seconds += sum(child.cpu_times()[:4])
    return seconds
