"""The address of a page in the explorer: a cluster, a run, and a position in the run.

An example is ``servers=3&run=timeout-1.deliver-1.deliver-3&at=2``. Each part of ``run`` is a move:
an event at a server, such as ``timeout-1`` or ``request-1-v1``, or what happens to a message, such
as ``deliver-3``. Messages are numbered in the order in which they are first sent.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Literal, TypeAlias, get_args
from urllib.parse import parse_qsl, urlencode

from model_check.raft.mutants.catalogue import MUTANTS
from raft_ref import Command, NodeId

EventWord: TypeAlias = Literal["timeout", "heartbeat", "restart", "write"]
Fate: TypeAlias = Literal["deliver", "lose"]

MOST_SERVERS, MOST_MOVES, MOST_BRANCHES = 9, 500, 12
"""Limits, so that no address keeps the program busy."""


class AddressError(ValueError):
    """An address names no run; the message says why."""


@dataclass(frozen=True, slots=True)
class EventAt:
    """A timeout, a crash, or a completed write at a server."""

    word: EventWord
    server: NodeId

    def __str__(self) -> str:
        return f"{self.word}-{self.server}"


@dataclass(frozen=True, slots=True)
class RequestAt:
    """A client sends a command to a server."""

    server: NodeId
    command: Command

    def __str__(self) -> str:
        return f"request-{self.server}-{self.command}"


@dataclass(frozen=True, slots=True)
class OfMessage:
    """A message is delivered or lost."""

    fate: Fate
    number: int
    """From 1, in the order in which messages are first sent."""

    def __str__(self) -> str:
        return f"{self.fate}-{self.number}"


Move: TypeAlias = EventAt | RequestAt | OfMessage
Moves: TypeAlias = tuple[Move, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class RunAddress:
    """The contents of a page.

    Raises:
        AddressError: if there is no such server, mutant or position.
    """

    servers: int = 3
    mutant: str | None = None
    """The mutant of the core that the servers run; None for the core itself."""
    run: Moves = ()
    at: int | None = None
    """The number of moves that have been made; None for all."""
    branches: tuple[Moves, ...] = ()
    """Other runs that the reader has left."""

    def __post_init__(self) -> None:
        if not 1 <= self.servers <= MOST_SERVERS:
            raise AddressError(f"servers must be 1 to {MOST_SERVERS}, not {self.servers}")
        if self.mutant is not None and self.mutant not in MUTANTS:
            raise AddressError(f"there is no mutant {self.mutant!r}")
        if max(map(len, (self.run, *self.branches))) > MOST_MOVES:
            raise AddressError(f"a run has at most {MOST_MOVES} moves")
        if self.at is not None and not 0 <= self.at <= len(self.run):
            raise AddressError(f"at must be 0 to {len(self.run)}, not {self.at}")

    @property
    def position(self) -> int:
        """The number of moves that have been made."""
        return len(self.run) if self.at is None else self.at

    @property
    def whole_run(self) -> RunAddress:
        """The run alone, at its end."""
        return replace(self, at=None, branches=())

    def moved_to(self, position: int) -> RunAddress:
        """The same run at another position."""
        return replace(self, at=None if position == len(self.run) else position)

    def then(self, move: Move) -> RunAddress:
        """The run with ``move`` made at this position.

        If that leaves the rest of the run, the run stays as a branch.
        """
        made = (*self.run[: self.position], move)
        if self.run[: len(made)] == made:
            return self.moved_to(len(made))
        return replace(self, run=made, at=None, branches=tuple(self._branches_with(made)))

    def switched_to(self, branch: Moves) -> RunAddress:
        """The run ``branch``, with this run among the branches."""
        return replace(self, run=branch, at=None, branches=tuple(self._branches_with(branch)))

    def _branches_with(self, run: Moves) -> Iterator[Moves]:
        """The runs that have been left, the latest first, but for those that ``run`` contains."""
        left = dict.fromkeys((self.run, *self.branches))
        kept = [each for each in left if run[: len(each)] != each]
        yield from kept[:MOST_BRANCHES]

    def pairs(self) -> tuple[tuple[str, str], ...]:
        """The names and values of the query string, without what is as by default."""
        given = {
            "servers": "" if self.servers == DEFAULT.servers else str(self.servers),
            "mutant": self.mutant or "",
            "run": _written(self.run),
            "at": "" if self.at is None else str(self.at),
        }
        branches = (("branch", _written(branch)) for branch in self.branches)
        return (*((name, value) for name, value in given.items() if value), *branches)

    def __str__(self) -> str:
        """The address as a query string."""
        return urlencode(self.pairs())


DEFAULT = RunAddress()


def parse_address(query: str) -> RunAddress:
    """The address that a query string gives.

    Raises:
        AddressError: if it gives none.
    """
    given = parse_qsl(query, keep_blank_values=True)
    branches = tuple(_moves(value) for name, value in given if name == "branch")
    single = {name: value for name, value in given if name != "branch" and value}
    unknown = sorted(single.keys() - {"servers", "mutant", "run", "at"})
    if unknown:
        raise AddressError(f"an address has no part {unknown[0]!r}")
    servers = _number(single, "servers")
    return RunAddress(
        servers=DEFAULT.servers if servers is None else servers,
        mutant=single.get("mutant"),
        run=_moves(single.get("run", "")),
        at=_number(single, "at"),
        branches=branches,
    )


def _number(given: Mapping[str, str], name: str) -> int | None:
    text = given.get(name)
    if text is None:
        return None
    if not text.isdecimal() or len(text) > 9:
        raise AddressError(f"{name} must be a number, not {text!r}")
    return int(text)


def _written(moves: Iterable[Move]) -> str:
    return ".".join(map(str, moves))


def _moves(text: str) -> Moves:
    return tuple(map(_move, text.split("."))) if text else ()


_MOVE = re.compile(
    rf"(?P<event>{'|'.join(get_args(EventWord))})-(?P<at>\d{{1,9}})"
    r"|request-(?P<to>\d{1,9})-(?P<command>\w{1,40})"
    rf"|(?P<fate>{'|'.join(get_args(Fate))})-(?P<message>\d{{1,9}})",
    re.ASCII,
)


def _move(text: str) -> Move:
    match = _MOVE.fullmatch(text)
    if match is None:
        raise AddressError(f"{text!r} is no move, such as timeout-1, request-1-v1 or deliver-3")
    for word in get_args(EventWord):
        if match["event"] == word:
            return EventAt(word, int(match["at"]))
    for fate in get_args(Fate):
        if match["fate"] == fate:
            return OfMessage(fate, int(match["message"]))
    return RequestAt(int(match["to"]), match["command"])
