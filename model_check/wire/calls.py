"""The parsed form of recorded Raft messages, in the terms of Figure 2.

Implementations name their fields differently. The reader of a recording translates each message
into one of these *tapped* types, and the checks see nothing else. Terms and indexes keep the
implementation's own numbering.

A *call* is one delivery of a request; in a one-way protocol, it has no reply. ``time`` is in
milliseconds. A *life* numbers one run of a server, from a start to a crash, and a *line* is a line
number in the recording.
"""

from typing import Any, Final

from msgspec import Struct

from model_check.wire.format import ServerLabel

NO_TERM: Final = -(1 << 62)
"""The value of an absent term or index. It is below any real value, even a negative one."""

LEADER_REQUESTS: Final = frozenset({"append", "heartbeat", "snapshot"})
"""The kinds of requests that only a leader sends."""
RESPONSES: Final = frozenset(
    {"grant", "refusal", "pre-vote grant", "pre-vote refusal", "ack", "rejection", "response"}
)
"""The kinds of one-way responses. `grant` and `refusal` answer a RequestVote, and `ack` and
`rejection` an AppendEntries. A `response` shows nothing but its sender's term."""

type EntryIndexTerm = tuple[int, int]
"""The index and the term of an entry."""


class _Tapped(Struct, array_like=True, gc=False):
    """The base of the parsed types, which are packed as arrays when they move to a temporary
    file."""


class TappedRequest(_Tapped, tag=6):
    """A request, or a one-way response."""

    kind: str
    """The kind of message: `vote`, `pre-vote`, `transfer` for a TimeoutNow, or one of
    `LEADER_REQUESTS` or `RESPONSES`."""
    method: str
    line: int
    time: float | None
    sender: ServerLabel
    life: int
    receiver: ServerLabel
    is_after_crash: bool
    """Whether the request was sent after its sender's recorded crash, by a thread that was still
    running. It can justify what its receiver does, but is no evidence against its sender."""
    term: int
    index: int
    """The index that it names: lastLogIndex, prevLogIndex, lastIncludedIndex, or in a response the
    acknowledged or rejected index."""
    index_term: int
    """The term of the entry at `index`."""
    commit: int | None
    has_commit_term: bool
    """Whether the request also has the term of the committed entry, so that the receiver can
    compare that entry with its own log."""
    snapshot_index: int | None
    runs: tuple[tuple[int, int], ...]
    """The request's entries, as inclusive ranges of their serial numbers in the `EntryTable`. These
    numbers are not log indexes."""
    end: int
    """The index of the request's last entry; ``index`` if it has no entries."""
    end_term: int
    hint: int | None = None
    """In a one-way rejection, the highest index at which the two logs may match."""
    is_last_chunk: bool = False
    """In a snapshot, whether a flag such as ``done`` is set."""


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
    """Whether the reply is evidence against its server: the server had not crashed, and the reply
    certainly belongs to this call."""
    term: int
    """A lower bound of the server's term: many servers reply with their term before the request."""
    success: bool
    is_plain: bool
    """Whether a success covers the whole request: no other flag or number may restrict it."""
    match_index: int | None
    next_index: int | None
    commit: int | None
    stated: int
    """The highest number in the reply that may be an index in the server's log, or `NO_TERM`."""
    has_success_flag: bool = True
    """False if `success` is inferred, as from the term in the reply to a snapshot."""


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
    """A start or a restart of a server. The flags declare whether it may show a term before storing
    it, answer a snapshot before installing it, and resume its role after a restart."""

    server: ServerLabel
    life: int
    line: int
    has_async_disk: bool
    has_async_snapshots: bool | None
    keeps_role: bool | None
    stored_until: int
    """See `model_check.wire.format.UpRecord`."""


class MemberChange(Struct, array_like=True, gc=False, frozen=True):
    """A whole configuration, or a change to the previous one. Servers are named as in the entry."""

    voters: tuple[str, ...] | None = None
    """All voters of the new configuration; None if only the `steps` are given."""
    outgoing: tuple[str, ...] = ()
    """The old voters of a joint configuration."""
    steps: tuple[tuple[str, str], ...] = ()
    """Each changed server with its new status: `voter`, `learner` or `removed`."""
    enters_joint: bool = False
    leaves_joint: bool = False
    is_known: bool = True
    """False if the entry changes the membership in a way that could not be read."""


class TappedItem(_Tapped):
    """An element of a list in a request, parsed as a log entry."""

    value: Any
    problem: str = ""
    """The reason why it cannot be read as an entry; empty if it can."""
    term: int = NO_TERM
    command: Any = None
    """The client's command; None if there is none, or if its field was not recognised."""
    own_index: int | None = None
    """The index that the entry states for itself, if any."""
    change: MemberChange | None = None


class TappedReturn(_Tapped, tag=5):
    """The arrival of a call's reply at the sender of the request."""

    call: int
    line: int


DELIVER, HANDLED = range(2)
TappedEvent = int | TappedRequest | TappedReturn | TappedApply | TappedStart
"""An event that the checks replay. An integer is ``2 * call + DELIVER`` for the start of a handler,
or ``2 * call + HANDLED`` for its end. An integer packs several times faster than a pair."""
