"""The parts of raft-ref that need a POSIX system, such as Linux or macOS.

macOS has all parts, with three differences. A search's default memory limit ignores containers.
``--spill`` counts its files as used memory. In the live cluster, a heartbeat can wait behind
entries.
"""

import os
import sys
from typing import Literal

type Part = Literal[
    "adapters", "cluster", "checkpoints", "spill", "ray", "lab", "maelstrom", "record"
]

NEEDS_POSIX: dict[Part, tuple[str, str]] = {
    "adapters": ("an adapter (which also plays schedules)", "process groups, and select on pipes"),
    "maelstrom": ("raft-ref maelstrom", "process groups, and select on pipes"),
    "cluster": ("a live cluster", "signals, resource limits, and fsync on directories"),
    "checkpoints": ("a checkpoint", "flock, and fsync on directories"),
    "spill": ("--spill", "sparse files"),
    "ray": ("a search on Ray", "signals, and /tmp"),
    "lab": ("raft-ref lab", "process groups, and signals"),
    "record": ("raft-ref record", "signals, and ports that refuse connections at once"),
}
"""For each part: its name in a message, and what it uses."""

ELSEWHERE = "run it on Linux or macOS, or in WSL"


class UnsupportedSystem(Exception):
    """This system lacks what a part of raft-ref needs. The message is one line."""


def is_posix() -> bool:
    """Whether this system has what `NEEDS_POSIX` lists."""
    try:
        import fcntl  # noqa: F401 - Windows lacks it
    except ImportError:
        return False
    return sys.platform != "win32" and hasattr(os, "killpg")


def require(part: Part) -> None:
    """Require that ``part`` works on this system.

    Raises:
        UnsupportedSystem: if it does not.
    """
    if not is_posix():
        name, uses = NEEDS_POSIX[part]
        raise UnsupportedSystem(f"{name} is not supported on Windows (it uses {uses}): {ELSEWHERE}")
