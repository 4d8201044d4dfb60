"""Requests and replies in the terms of Figure 2, with the numbers that the wire has."""

from __future__ import annotations

from typing import Any, Final, TypeAlias

from msgspec import Struct

from model_check.wiretap.format import ServerLabel

NO_TERM: Final = -(1 << 62)
"""Below every term, wherever an implementation begins to count."""

OF_LEADERS: Final = frozenset({"append", "heartbeat", "snapshot"})
RESPONSES: Final = frozenset(
    {"grant", "refusal", "pre-vote grant", "pre-vote refusal", "ack", "rejection", "response"}
)
"""The one-way messages that answer. A `response` shows nothing but its sender's term."""

EntryPlace: TypeAlias = tuple[int, int]
"""The index and the term of an entry."""


class _Tapped(Struct, array_like=True, gc=False):
    pass


class TappedRequest(_Tapped, tag=6):
    """A request, or a one-way response."""

    kind: str
    """`vote`, `pre-vote`, `transfer` for a TimeoutNow, or one of `OF_LEADERS` or `RESPONSES`."""
    method: str
    line: int
    time: float | None
    sender: ServerLabel
    life: int
    receiver: ServerLabel
    is_posthumous: bool
    """Whether it left after its sender's crash. It may allow a step, but proves nothing."""
    term: int
    index: int
    """That of the entry that it names: the last, previous, last included or acknowledged."""
    index_term: int
    commit: int | None
    has_commit_term: bool
    """Whether it names the committed entry, so that the receiver can confirm it by itself."""
    snapshot_index: int | None
    runs: tuple[tuple[int, int], ...]
    """Its entries, as runs of item numbers."""
    end: int
    """The index of its last entry; ``index`` if it has none."""
    end_term: int
    hint: int | None = None
    """In a one-way rejection, the highest index at which the two logs may match."""


class TappedCall(_Tapped, tag=0):
    """One delivery of a request."""

    request: TappedRequest
    life: int
    line: int
    time: float | None


class TappedReply(_Tapped, tag=1):
    """The result of a call."""

    call: TappedCall
    line: int
    is_binding: bool
    """Whether it is held against its server: it is not after a crash, and surely of this call."""
    term: int
    """A lower bound of the term of the server: many reply with the term from before the request."""
    success: bool
    is_plain: bool
    """Whether no further flag or number qualifies its success."""
    match_index: int | None
    next_index: int | None
    commit: int | None
    stated: int
    """Its highest number that may be an index that the server holds; `NO_TERM` if it has none."""


class TappedApply(_Tapped, tag=3):
    """A command that a server applies."""

    server: ServerLabel
    line: int
    index: int
    command: Any


class UnansweredCall(_Tapped, tag=2):
    """A call that has ended without a reply that could be read."""

    call: TappedCall


class TappedStart(_Tapped, tag=4):
    """A server starts."""

    server: ServerLabel
    life: int
    line: int
    has_async_disk: bool


class MemberChange(Struct, array_like=True, gc=False, frozen=True):
    """A configuration, or a change of one. Servers have the names or ids of the entry."""

    voters: tuple[str, ...] | None = None
    """None if it is a change."""
    outgoing: tuple[str, ...] = ()
    steps: tuple[tuple[str, str], ...] = ()
    """Each server that it changes, and what that becomes: `voter`, `learner` or `removed`."""
    enters_joint: bool = False
    leaves_joint: bool = False
    is_known: bool = True


class TappedItem(_Tapped):
    """An element of a list, read as an entry of a log."""

    value: Any
    problem: str = ""
    """Why it is no entry, if it is none."""
    term: int = NO_TERM
    command: Any = None
    """None if it has none, or if it is not known."""
    own_index: int | None = None
    change: MemberChange | None = None


class TappedReturn(_Tapped, tag=5):
    """A reply arrives."""

    call: int
    line: int


DELIVER, HANDLED = range(2)
TappedEvent: TypeAlias = int | TappedRequest | TappedReturn | TappedApply | TappedStart
"""A number is one of these two moments, plus twice the number of its call. That packs several
times faster than a pair."""
