"""`PlainStep`: a compact form of the commonest steps in a *trace*, a real Raft's log of its steps.

A trace may have millions of steps, nearly all under a stable leader. `native.plain` parses those
into this form, and the checker's fast path accepts them without running the rules. If it cannot,
`PlainStep.after` expands the step for the full check.

Such a step changes at most the log and the commit index. Its only messages are AppendEntries and
their replies, with no other fields than those declared here.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from hashlib import blake2b
from typing import Annotated, Any

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.encoding.parts import MOST
from model_check.encoding.values import Natural
from model_check.trace.spilling import BLOCK
from model_check.trace.steps import (
    Cause,
    EntryApplied,
    LogChange,
    MessageArrival,
    MessageSent,
    ObservedMessage,
    Place,
    ReadEnded,
    TraceStep,
)
from model_check.trace.whole import PackedSteps
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    ConflictHint,
    Entry,
    HeartbeatTimeout,
    Index,
    LeaseExpired,
    NodeId,
    ReadReady,
    ReadRequest,
    Term,
)
from raft_ref.types import ReadId, Round

_LONGEST_KEY = 96
"""The maximum length of a message's key, in bytes. A longer key is replaced by its hash."""


class PlainEntry(Struct, frozen=True, forbid_unknown_fields=True, gc=False):
    """An entry that is no configuration."""

    term: Natural
    command: str | None


class PlainRequest(Struct, frozen=True, forbid_unknown_fields=True, gc=False):
    """The fields of an AppendEntries."""

    term: Natural
    prev_log_index: Natural
    prev_log_term: Natural
    entries: list[PlainEntry]
    leader_commit: Natural
    round: Natural = 0


class PlainHint(Struct, frozen=True, forbid_unknown_fields=True, gc=False):
    """The hint in a rejection."""

    index: Annotated[int, Meta(ge=1, le=MOST)]
    term: Annotated[int, Meta(ge=1, le=MOST)] | None


class PlainReply(Struct, frozen=True, forbid_unknown_fields=True, gc=False):
    """The fields of an AppendEntriesReply."""

    term: Natural
    success: bool
    match_index: Natural
    round: Natural = 0
    hint: PlainHint | None = None


type Block = tuple[Term, int, int]
"""(term, index // BLOCK, round // BLOCK). It groups messages that are sent at about the same time,
so that they spill to disk together."""


class MessageId(Struct, array_like=True, gc=False):
    """A message, as far as a set of messages needs it."""

    block: Block
    key: bytes
    """Equal for equal messages, and for no others. A set is split by `block`, then by key."""


class PlainMessage(MessageId, array_like=True, gc=False):
    """A request or a reply."""

    line: int
    source: NodeId
    destination: NodeId
    request: PlainRequest | None
    reply: PlainReply | None

    @property
    def round(self) -> Round:
        """The heartbeat round that the message names; 0 for none."""
        fields = self.request or self.reply
        return fields.round if fields else 0

    @property
    def full(self) -> AppendEntries | AppendEntriesReply:
        """The message as the rules read it."""
        ends: dict[str, Any] = {"source": self.source, "destination": self.destination}
        if self.request is None:
            assert self.reply is not None
            fields = msgspec.structs.asdict(self.reply)
            hint = self.reply.hint
            fields["hint"] = hint and ConflictHint(index=hint.index, term=hint.term)
            return AppendEntriesReply(**ends, **fields)
        fields = msgspec.structs.asdict(self.request)
        fields["entries"] = _entries(self.request.entries)
        return AppendEntries(**ends, **fields)


_encode = msgspec.msgpack.Encoder().encode


def request_message(
    line: int, source: NodeId, destination: NodeId, request: PlainRequest
) -> PlainMessage:
    """A request in a line."""
    block = request.term, request.prev_log_index // BLOCK, request.round // BLOCK
    key = _encode((source, destination, msgspec.structs.astuple(request)))
    if len(key) > _LONGEST_KEY:
        key = blake2b(key, digest_size=16).digest()
    return PlainMessage(block, key, line, source, destination, request, None)


def reply_message(
    line: int, source: NodeId, destination: NodeId, reply: PlainReply
) -> PlainMessage:
    """A reply in a line."""
    block = reply.term, reply.match_index // BLOCK, reply.round // BLOCK
    key = _encode((source, destination, msgspec.structs.astuple(reply)))
    return PlainMessage(block, key, line, source, destination, None, reply)


def plain_message(message: ObservedMessage) -> PlainMessage | None:
    """Return ``message`` in its plain form, without a line; None if it has further fields."""
    if isinstance(message, AppendEntries):
        if any(each.members for each in message.entries):
            return None
        entries = [PlainEntry(each.term, each.payload) for each in message.entries]
        previous = message.prev_log_index, message.prev_log_term
        request = PlainRequest(
            message.term, *previous, entries, message.leader_commit, message.round
        )
        plain = request_message(0, message.source, message.destination, request)
    elif isinstance(message, AppendEntriesReply):
        hint = PlainHint(message.hint.index, message.hint.term) if message.hint else None
        reply = PlainReply(message.term, message.success, message.match_index, message.round, hint)
        plain = reply_message(0, message.source, message.destination, reply)
    else:
        return None
    return plain if plain.full == message else None


class PlainApply(Struct, array_like=True, gc=False):
    """An entry is applied."""

    line: int
    index: Index
    entry: PlainEntry | None


class PlainAnswer(Struct, array_like=True, gc=False):
    """A read is answered."""

    line: int
    read: ReadId
    index: Index


class PlainStep(Struct, array_like=True, gc=False):
    """A step that may be routine. Its cause is a message, a command, a read, or the end of the
    leases up to a round; without any of these, it is a heartbeat."""

    sent: list[PlainMessage]
    line: int
    received: PlainMessage | None
    command: str | None
    read: ReadId | None
    expired: Round | None
    commit_index: Index
    start: Index
    entries: list[PlainEntry]
    """With ``start``, as in `LogChange`."""
    last_log_index: Index | None
    last_log_term: Term | None
    applied: list[PlainApply]
    answered: list[PlainAnswer]

    @property
    def last_line(self) -> int:
        """The number of its last line."""
        outputs = self.sent, self.applied, self.answered
        return max([self.line, *(each[-1].line for each in outputs if each)])

    def after(self, previous: TraceStep) -> TraceStep:
        """The step as the rules read it. ``previous`` is any earlier step of the same server and
        file since which only the log and the commit index have changed."""

        def place(line: int) -> Place:
            return Place(line, previous.place.file, rank=previous.place.rank)

        observed = replace(
            previous.observed,
            commit_index=self.commit_index,
            log=LogChange(self.start, _entries(self.entries)),
            last_log_index=_shown(self.last_log_index),
            last_log_term=_shown(self.last_log_term),
        )
        applied = (
            EntryApplied(place(each.line), each.index, _entry(each.entry) if each.entry else UNSET)
            for each in self.applied
        )
        answered = (ReadEnded(place(it.line), ReadReady(it.read, it.index)) for it in self.answered)
        last = self.last_line
        return TraceStep(
            place(self.line),
            previous.server,
            self._cause(),
            observed,
            sent=tuple([MessageSent(place(each.line), each.full) for each in self.sent]),
            applied=tuple(applied),
            answered=tuple(answered),
            last_line=place(last) if self.sent or self.applied or self.answered else None,
        )

    def _cause(self) -> Cause:
        if self.received is not None:
            return MessageArrival(self.received.full)
        if self.read is not None:
            return ReadRequest(self.read)
        if self.expired is not None:
            return LeaseExpired(self.expired)
        return HeartbeatTimeout() if self.command is None else ClientRequest(self.command)


_decode_steps = msgspec.msgpack.Decoder(list[PlainStep]).decode


class _Sends(Struct, array_like=True, gc=False):
    """The first field of a `PlainStep`."""

    sent: list[MessageId]


_decode_sends = msgspec.msgpack.Decoder(list[_Sends]).decode


@dataclass(frozen=True, slots=True)
class PlainSteps(PackedSteps):
    """Consecutive steps of a server that may be routine."""

    encoded: bytes

    @classmethod
    def of(cls, previous: TraceStep, steps: list[PlainStep]) -> PlainSteps:
        """``steps``, which follow ``previous`` as in `PlainStep.after`."""
        has_reads = any(each.answered or each.read is not None for each in steps)
        return cls(previous, len(steps), has_reads, _encode(steps))

    def plain(self) -> list[PlainStep]:
        """The steps."""
        return _decode_steps(self.encoded)

    def sent(self) -> Iterator[MessageId]:
        """The messages of these steps. This takes half as long as `plain`."""
        return (each for step in _decode_sends(self.encoded) for each in step.sent)

    def unpacked(self) -> Iterator[TraceStep]:
        """The steps as the rules read them."""
        return (each.after(self.previous) for each in self.plain())


def _entry(entry: PlainEntry) -> Entry:
    return Entry(entry.term, entry.command)


def _entries(entries: Iterable[PlainEntry]) -> tuple[Entry, ...]:
    return tuple(map(_entry, entries))


def _shown(value: int | None) -> int | UnsetType:
    return UNSET if value is None else value
