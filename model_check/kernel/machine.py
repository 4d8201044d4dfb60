"""The memory and the processors that a search uses, and may use."""

from __future__ import annotations

import os
from pathlib import Path

import psutil

SHARE_OF_MEMORY = 0.75
"""The share of the free memory that is used by default."""


def memory_limit(max_memory: int | None) -> int:
    """Bytes of memory that a search may use, given `Budget.max_memory`."""
    return max_memory or int(SHARE_OF_MEMORY * memory_available())


def describe_memory_limit(limit: int) -> str:
    """The reason to give when ``limit`` is reached, as in "stopped by ..."."""
    return f"the budget of {limit / 2**30:.3g} GiB of memory"


def memory_used() -> int:
    """Bytes of memory that this process uses."""
    used: int = psutil.Process().memory_info().rss
    return used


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
