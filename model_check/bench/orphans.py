"""Counts the processor time of processes that outlive their parent.

The system adds a process's time to its parent's only if the parent waits for it. A check ends its
workers without letting them wait for the adapters that they keep for reuse.
"""

import ctypes
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import psutil

_SET_CHILD_SUBREAPER = 36
"""The operation of prctl(2) by which a process becomes the parent of its orphaned descendants."""
EXIT_TIMEOUT = 2
"""The seconds that orphans get to exit. A build's daemon may stay, and its time is not counted."""


@contextmanager
def waiting_for_orphans() -> Iterator[None]:
    """Adopt the orphans of this context, and wait for them at its end, so that `os.times` includes
    them. Only Linux allows that."""
    earlier = set(psutil.Process().children())
    _set_subreaper(True)
    try:
        yield
        psutil.wait_procs([*set(psutil.Process().children()) - earlier], EXIT_TIMEOUT)
    finally:
        _set_subreaper(False)


def _set_subreaper(is_subreaper: bool) -> None:
    if sys.platform == "linux":
        arguments = map(ctypes.c_ulong, (is_subreaper, 0, 0, 0))
        ctypes.CDLL(None).prctl(_SET_CHILD_SUBREAPER, *arguments)
