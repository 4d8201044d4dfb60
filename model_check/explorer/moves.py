"""The actions of a run, as an address writes them.

A move is an event at a server, such as ``timeout-1`` or ``request-1-v1``, or the fate of a message,
such as ``deliver-3``. Messages are numbered in the order in which they are first sent. Where a
server may take one of several steps, ``~2`` after the move names one, counting from 0.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import NamedTuple, TypeAlias

from raft_ref import ElectionTimeout, HeartbeatTimeout, Restart
from raft_ref.disk import ServerEvent, WriteCompleted

EVENTS: dict[str, ServerEvent] = {
    "timeout": ElectionTimeout(),
    "heartbeat": HeartbeatTimeout(),
    "restart": Restart(),
    "write": WriteCompleted(),
}
FATES = ("deliver", "duplicate", "lose")
"""A message that is duplicated arrives, and a copy of it stays in flight."""


class AddressError(ValueError):
    """An address names no run; the message says why."""


class Move(NamedTuple):
    """An action of a run."""

    word: str
    """One of `EVENTS` or `FATES`, or ``request``."""
    number: int
    """The server, or for a fate the message."""
    command: str = ""
    choice: int = 0

    def __str__(self) -> str:
        command = f"-{self.command}" if self.command else ""
        return f"{self.word}-{self.number}{command}{f'~{self.choice}' if self.choice else ''}"


Moves: TypeAlias = tuple[Move, ...]

_MOVE = re.compile(r"([a-z]+)-(\d{1,9})(?:-(\w{1,40}))?(?:~(\d{1,9}))?", re.ASCII)


def write_moves(moves: Iterable[Move]) -> str:
    """``moves`` with a dot between each two."""
    return ".".join(map(str, moves))


def parse_moves(text: str) -> Moves:
    """The moves that `write_moves` has written.

    Raises:
        AddressError: if one is malformed.
    """
    return tuple(map(_move, text.split("."))) if text else ()


def _move(text: str) -> Move:
    match = _MOVE.fullmatch(text)
    if match is None or match[1] not in (("request",) if match[3] else (*EVENTS, *FATES)):
        raise AddressError(f"{text!r} is no move, such as timeout-1, request-1-v1 or deliver-3")
    return Move(match[1], int(match[2]), match[3] or "", int(match[4] or 0))
