"""The memory and the processors that a search uses, and may use."""

import os
import sys
from functools import cache
from pathlib import Path

import psutil

from model_check.support.stop_reason import StopReason

SHARE_OF_MEMORY = 0.75
"""The share of the free memory that is used by default."""


def memory_limit(max_memory: int | None) -> int:
    """Bytes of memory that a search may use, given `Budget.max_memory`."""
    most = max_memory or int(SHARE_OF_MEMORY * memory_available())
    left = address_space_left()
    # Half of it is `reservable`, and threads and libraries map more than they use.
    return most if left is None else min(most, memory_used() + left // 3)


def reservable(size: int) -> int:
    """``size``, or less if two arrays of that size would take over half of the address space."""
    left = address_space_left()
    return size if left is None else min(size, left // 4)


def address_space_left() -> int | None:
    """Bytes that this process may still map, under ``ulimit -v`` or ``-d``; None without these."""
    if sys.platform != "linux":  # other systems do not enforce them
        return None
    process = psutil.Process()
    mapped = process.memory_info()
    limits = ((psutil.RLIMIT_AS, mapped.vms), (psutil.RLIMIT_DATA, mapped.data))
    most = ((process.rlimit(kind)[0], used) for kind, used in limits)
    left = (max(limit - used, 0) for limit, used in most if limit != psutil.RLIM_INFINITY)
    return min(left, default=None)


def describe_memory_limit(limit: int) -> str:
    """The reason to give when ``limit`` is reached, as in "stopped by ..."."""
    return StopReason("memory", f"the budget of {limit / 2**30:.3g} GiB of memory")


def memory_used() -> int:
    """Bytes of memory that this process uses."""
    used: int = _process(os.getpid()).memory_info().rss
    return used


@cache
def _process(pid: int) -> psutil.Process:
    """The process with this id. Looking it up takes longer than a small step of a search."""
    return psutil.Process(pid)


def memory_available() -> int:
    """Bytes of memory that this process could use: what it uses already, and what is free.

    The limit of a container bounds what counts as free.
    """
    free = int(psutil.virtual_memory().available)
    limits = [_number_in(path) for path in _LIMITS if path.exists()]
    return min([free, *(limit for limit in limits if limit is not None)]) + memory_used()


_LIMITS = (
    Path("/sys/fs/cgroup/memory.max"),
    Path("/sys/fs/cgroup/memory/memory.limit_in_bytes"),
)
"""The files in which Linux states the memory limit of a container."""


def _number_in(path: Path) -> int | None:
    text = path.read_text("ascii").strip()
    return int(text) if text.isdigit() else None


def cores() -> int:
    """The number of processors that this process may use."""
    if hasattr(os, "sched_getaffinity"):
        return len(os.sched_getaffinity(0))
    return os.cpu_count() or 1
