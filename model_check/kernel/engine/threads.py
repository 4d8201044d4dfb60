"""Runs jobs on threads, while the main thread has a job of its own.

There is then one job more than there are processors. If the operating system shared them out, one
job would get a whole processor and end early, and that processor would be idle until the others
end. So the jobs take turns.
"""

import sys
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import contextmanager
from threading import Lock

from model_check.kernel.engine.compiled import INTERPRETER

SWITCH_INTERVAL = 5e-5
"""The seconds that a thread waits for the global interpreter lock after a compiled call, if the
main thread runs Python. By default, that would take as long as the call."""


class Turns:
    """A semaphore that serves threads in the order of their arrival."""

    def __init__(self, count: int) -> None:
        self._free = count
        self._waiting: deque[Lock] = deque()
        self._lock = Lock()

    def take(self) -> None:
        """Wait for a turn."""
        with self._lock:
            if self._free:
                self._free -= 1
                return
            called = Lock()
            called.acquire()
            self._waiting.append(called)
        called.acquire()

    def give(self) -> None:
        """End a turn."""
        with self._lock:
            if self._waiting:
                self._waiting.popleft().release()
            else:
                self._free += 1


class Threads:
    """Threads of which at most ``count`` are busy, the main thread included."""

    def __init__(self, count: int) -> None:
        self._count = count
        self._pool = ThreadPoolExecutor(count)
        self._turns = Turns(count)

    def run[A, T](
        self,
        work: Callable[[int, A], T],
        arguments: Iterable[A],
        meanwhile: Callable[[], None] = lambda: None,
    ) -> tuple[list[T], float]:
        """Call ``work`` with each argument and its number, and ``meanwhile`` on this thread. Wait
        for all, even after an interrupt.

        Returns the results of ``work``, and the processor seconds of its calls.
        """
        # Interpreted functions hold the global interpreter lock, so they would only contend for it.
        turns = self._turns = Turns(1 if INTERPRETER.is_used else self._count)

        def timed(number: int, argument: A) -> tuple[T, float]:
            turns.take()
            started = time.thread_time()
            try:
                return work(number, argument), time.thread_time() - started
            finally:
                turns.give()

        futures: list[Future[tuple[T, float]]] = []
        turns.take()
        try:
            with _switching_often():
                futures.extend(self._pool.submit(timed, *each) for each in enumerate(arguments))
                meanwhile()
            turns.give()
            wait(futures)
        except BaseException:
            turns.give()  # perhaps a second time, which does no harm
            wait(futures)
            raise
        results = [future.result() for future in futures]
        return [result for result, _ in results], sum(seconds for _, seconds in results)

    def pause(self) -> None:
        """From a call of ``work``: let a job that is waiting have the turn."""
        self._turns.give()
        self._turns.take()

    def close(self) -> None:
        """End the threads."""
        self._pool.shutdown()


@contextmanager
def _switching_often() -> Iterator[None]:
    usual = sys.getswitchinterval()
    sys.setswitchinterval(SWITCH_INTERVAL)
    try:
        yield
    finally:
        sys.setswitchinterval(usual)
