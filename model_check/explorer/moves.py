"""The actions of a run, as an address writes them.

A move is an event at a server, such as ``timeout-1``, ``request-1-v1`` or ``transfer-1-2``, or the
fate of a message, such as ``deliver-3``. Messages are numbered in the order in which they are first
sent. Where a server may take one of several steps, ``~2`` after the move names one, from 0.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import NamedTuple, TypeAlias

from raft_ref import (
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    QuorumCheck,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.disk import ServerEvent, WriteCompleted

EVENTS: dict[str, ServerEvent] = {
    "timeout": ElectionTimeout(),
    "heartbeat": HeartbeatTimeout(),
    "restart": Restart(),
    "write": WriteCompleted(),
    "contact-lost": ContactLost(),
    "quorum-check": QuorumCheck(),
    "transfer-timeout": TransferTimeout(),
}
FATES = ("deliver", "duplicate", "lose")
"""A message that is duplicated arrives, and a copy of it stays in flight."""


class AddressError(ValueError):
    """An address names no run; the message says why."""


class Move(NamedTuple):
    """An action of a run."""

    word: str
    """One of `EVENTS` or `FATES`, ``request`` or ``transfer``."""
    number: int
    """The server, or for a fate the message."""
    command: str = ""
    """For a transfer, the number of its target."""
    choice: int = 0

    @property
    def event(self) -> ServerEvent:
        """The event of a move that is no fate."""
        if self.word == "transfer":
            return TransferRequest(int(self.command))
        return EVENTS.get(self.word, ClientRequest(self.command))

    def __str__(self) -> str:
        command = f"-{self.command}" if self.command else ""
        return f"{self.word}-{self.number}{command}{f'~{self.choice}' if self.choice else ''}"


Moves: TypeAlias = tuple[Move, ...]

_MOVE = re.compile(r"([a-z-]+)-(\d{1,9})(?:-(\w{1,40}))?(?:~(\d{1,9}))?", re.ASCII)


def write_moves(moves: Iterable[Move]) -> str:
    """``moves`` with a dot between each two."""
    return ".".join(map(str, moves))


def parse_moves(text: str) -> Moves:
    """The moves that `write_moves` has written.

    Raises:
        AddressError: if one is malformed.
    """
    return tuple(map(_move, text.split("."))) if text else ()


def _words_before(argument: str) -> tuple[str, ...]:
    if not argument:
        return (*EVENTS, *FATES)
    return ("request", "transfer") if argument.isdecimal() else ("request",)


def _move(text: str) -> Move:
    match = _MOVE.fullmatch(text)
    if match is None or match[1] not in _words_before(match[3] or ""):
        raise AddressError(f"{text!r} is no move, such as timeout-1, request-1-v1 or deliver-3")
    return Move(match[1], int(match[2]), match[3] or "", int(match[4] or 0))
