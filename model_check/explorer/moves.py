"""Encodes the actions of a Raft run as short *moves*, so that a whole run fits into a URL.

The explorer, in which a reader steps through a run in a browser, keeps its state in that *address*.

A move is an event at a server, such as ``timeout-1``, ``request-1-v1`` or ``transfer-1-2``, or the
fate of a message, such as ``deliver-3``. Messages are numbered in the order in which they are first
sent. Where a server may take one of several steps, ``~2`` after the move names one, from 0.

A change of the members names servers by digits: ``change-1-12`` asks S1 for the voters S1 and S2,
``change-1-12to23`` for a joint configuration, and ``change-1-12plus3`` for S3 as a learner.

An adapter's own event is the rest of its line in a schedule, with ``_`` and two hexadecimal digits
for each byte that is no letter or digit: ``custom-1-Status_202``.
"""

import re
from collections.abc import Callable, Iterable
from typing import NamedTuple
from urllib.parse import unquote

from model_check.raft.custom_events import as_custom
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.schedules.steps import EventStep
from model_check.stepped.schedules.writer import event_words
from raft_ref import ChangeRequest, ClientRequest, Members, Receive
from raft_ref.disk import ServerEvent
from raft_ref.event_kinds import KINDS_BY_WORD, kind_of
from raft_ref.support.limits import MAX_RUN_SERVERS

EVENTS: dict[str, ServerEvent] = {
    word: kind.event_with() for word, kind in KINDS_BY_WORD.items() if kind.argument is None
}
NUMBERED: dict[str, Callable[[int], ServerEvent]] = {
    word: kind.event_with for word, kind in KINDS_BY_WORD.items() if kind.has_number
}
"""The events that have a number: a target, an index, a read, a round."""
FATES = ("deliver", "duplicate", "lose")
"""A message that is duplicated arrives, and a copy of it stays in flight."""


class AddressError(ValueError):
    """An address names no run; the message says why."""


class Move(NamedTuple):
    """An action of a run."""

    word: str
    """One of `EVENTS`, `NUMBERED` or `FATES`, ``request``, ``change`` or ``custom``."""
    number: int
    """The server, or for a fate the message."""
    command: str = ""
    """The argument: a client's command, a number, the members, or an adapter's own event."""
    choice: int = 0

    @property
    def event(self) -> ServerEvent:
        """The event of a move that is no fate."""
        if self.word == "custom":
            return _custom_event(self.command)
        if self.word in NUMBERED:
            return NUMBERED[self.word](int(self.command))
        if self.word == "change" and (named := _MEMBERS.fullmatch(self.command)):
            old, new, learners = (frozenset(map(int, each)) for each in named.groups(""))
            return ChangeRequest(Members(new, old, learners))
        return EVENTS.get(self.word, ClientRequest(self.command))

    def __str__(self) -> str:
        command = f"-{self.command}" if self.command else ""
        return f"{self.word}-{self.number}{command}{f'~{self.choice}' if self.choice else ''}"


type Moves = tuple[Move, ...]

_MOVE = re.compile(r"([a-z-]+)-(\d{1,9})(?:-(\w{1,40}))?(?:~(\d{1,9}))?", re.ASCII)
_CUSTOM = re.compile(r"custom-(\d{1,9})-(\w{1,500})", re.ASCII)
_MEMBERS = re.compile(r"(?:(\d+)to)?(\d+)(?:plus(\d+))?", re.ASCII)


def move_of(server: int, event: ServerEvent, choice: int = 0) -> Move:
    """The move that names an event at a server."""
    assert not isinstance(event, Receive)
    if custom := as_custom(event):
        words = event_words(server, event).split(" ", 2)[2].encode()
        if custom.like and not kind_of(custom.like).argument:  # a schedule asks the adapter
            words += f" as {kind_of(custom.like).word}".encode()
        escaped = re.sub(rb"[^A-Za-z0-9]", lambda found: b"_%02x" % ord(found[0]), words)
        return Move("custom", server, escaped.decode())
    if isinstance(event, ClientRequest):
        return Move("request", server, event.command, choice)
    if isinstance(event, ChangeRequest):
        groups = *event.members.halves, event.members.learners
        new, old, learners = ("".join(map(str, sorted(each))) for each in groups)
        named = (old and f"{old}to") + new + (learners and f"plus{learners}")
        return Move("change", server, named, choice)
    kind = kind_of(event)
    return Move(kind.word, server, str(kind.argument_of(event)) if kind.argument else "", choice)


def _custom_event(escaped: str) -> ServerEvent:
    text = f"servers {MAX_RUN_SERVERS}\ncustom 1 {unquote(escaped.replace('_', '%'))}"
    try:
        step = parse_text_schedule(text).lines[0].step
    except ScheduleError:
        raise AddressError(f"{escaped!r} is no custom event, such as Campaign") from None
    assert isinstance(step, EventStep)
    return step.event


def write_moves(moves: Iterable[Move]) -> str:
    """``moves`` with a dot between each two."""
    return ".".join(map(str, moves))


def parse_moves(text: str) -> Moves:
    """The moves that `write_moves` has written.

    Raises:
        AddressError: if one is malformed.
    """
    return tuple(map(_move, text.split("."))) if text else ()


def _words_taking(argument: str) -> tuple[str, ...]:
    if not argument:
        return (*EVENTS, *FATES)
    words = ("request", "change") if _MEMBERS.fullmatch(argument) else ("request",)
    return (*words, *NUMBERED) if argument.isdecimal() else words


def _move(text: str) -> Move:
    if custom := _CUSTOM.fullmatch(text):
        _custom_event(custom[2])
        return Move("custom", int(custom[1]), custom[2])
    match = _MOVE.fullmatch(text)
    if match is None or match[1] not in _words_taking(match[3] or ""):
        raise AddressError(f"{text!r} is no move, such as timeout-1, request-1-v1 or deliver-3")
    return Move(match[1], int(match[2]), match[3] or "", int(match[4] or 0))
