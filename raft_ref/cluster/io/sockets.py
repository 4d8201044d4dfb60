"""Options of TCP that improve a connection, but that a system may lack.

Python lacks the name of an option if it was built with old headers, as conda-forge's is, and a
kernel or a sandbox may refuse one. A connection then works without it.
"""

import socket
import sys
from contextlib import suppress

KEEP_ALIVE = 2
"""The seconds between keep-alives on connections between servers."""

_LONGEST_INTERVAL = 32767
"""Linux refuses more."""

_ON_LINUX = {"TCP_KEEPIDLE": 4, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 6, "TCP_NOTSENT_LOWAT": 25}


def keep_alive(connected: socket.socket, interval: int) -> None:
    """Have the kernel close an idle connection if the other machine no longer answers."""
    if not interval:
        return
    interval = min(interval, _LONGEST_INTERVAL)
    with suppress(OSError):
        connected.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    _set(connected, "TCP_KEEPIDLE", interval)
    _set(connected, "TCP_KEEPINTVL", max(1, interval // 3))
    _set(connected, "TCP_KEEPCNT", 3)


def limit_unsent(connected: socket.socket, size: int) -> None:
    """Have the kernel accept no more while it holds this many unsent bytes."""
    _set(connected, "TCP_NOTSENT_LOWAT", size)


def _set(connected: socket.socket, name: str, value: int) -> None:
    option = getattr(socket, name, _ON_LINUX[name] if sys.platform == "linux" else None)
    if option is not None:
        with suppress(OSError):
            connected.setsockopt(socket.IPPROTO_TCP, option, value)
