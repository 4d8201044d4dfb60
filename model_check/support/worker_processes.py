"""Worker processes that end when they are no longer needed."""

import signal
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager, suppress
from multiprocessing import active_children, get_context
from multiprocessing.process import BaseProcess
from threading import current_thread, main_thread

LOSS = "the loss of a worker"
"""The reason to give for `WorkerLost`, as in "stopped by ..."."""


class WorkerLost(KeyboardInterrupt):
    """A worker on a cluster is gone. Like a deadline, this ends the work as Ctrl-C does."""


class ClusterUnavailable(Exception):
    """Workers cannot be started on a cluster. The message says why, and what to do."""


class RayMissing(ClusterUnavailable):
    """Ray is not installed."""


@contextmanager
def workers(
    count: int, initializer: Callable[[], None] | None = None
) -> Iterator[ProcessPoolExecutor]:
    """A pool of ``count`` processes, each of which calls ``initializer`` first.

    On leaving the context, calls that are still running are killed.
    """
    if sys.platform == "win32":
        count = min(count, 61)  # `ProcessPoolExecutor` refuses more there
    others = set(active_children())
    # Spawned, not forked: forking a process that has threads is unsafe.
    pool = ProcessPoolExecutor(count, get_context("spawn"), initializer)
    try:
        yield pool
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        for child in set(active_children()) - others:
            _terminate(child)
        pool.shutdown()


def _terminate(worker: BaseProcess) -> None:
    """End ``worker`` and the processes that it has started. A busy adapter would outlive it."""
    import psutil  # not at the top, since every command imports this module

    descendants = []
    with suppress(psutil.NoSuchProcess):
        descendants = psutil.Process(worker.pid).children(recursive=True)
    worker.terminate()
    for process in descendants:
        with suppress(psutil.Error):
            process.kill()


@contextmanager
def leaving_interrupts_to_the_parent() -> Iterator[None]:
    """Processes that are started in this context ignore Ctrl-C, so that they print no traceback.

    This process handles a Ctrl-C that arrives meanwhile when the context ends.
    Has no effect outside the main thread, where signal handlers cannot be set, or on Windows.
    """
    if current_thread() is not main_thread() or not hasattr(signal, "pthread_sigmask"):
        yield
        return
    # Children inherit that the signal is blocked. Other threads of this process may still get it.
    received: list[int] = []
    handler = signal.signal(signal.SIGINT, lambda number, _: received.append(number))
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        signal.signal(signal.SIGINT, handler)
        if received:
            signal.raise_signal(signal.SIGINT)
