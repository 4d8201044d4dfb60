"""Converts the cause, message or state in one line of a *trace*, a real Raft's log of its steps.

`reader` calls this for traces in raft-ref's own JSON format, and assembles the results into steps
for the checker.

`Parts` converts the types of `lines` to those of `steps`, and replaces the names of servers by
numbers. A message is first decoded strictly, and then with the spelling of its fields repaired. If
both fail, it is an error if its kind is spelt exactly as the format's. Otherwise it becomes an
`OpaqueMessage`, like a message of an unknown kind.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import msgspec
from msgspec import UNSET, UnsetType

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.encoding.messages import MESSAGE_FIELDS, MESSAGE_TYPES, decoded_message
from model_check.encoding.parts import value_of
from model_check.encoding.spelling import UnknownWord, kind_spelt, respelt, shape_of
from model_check.inputs.loggers import plain
from model_check.inputs.records import as_json
from model_check.trace.native.kinds import OtherKinds
from model_check.trace.native.lines import (
    EVENT_LINES,
    NAMED_REQUEST_FIELDS,
    AnyStepLine,
    CompactLine,
    ElidedEntriesFields,
    LogPart,
    Name,
    NamedEntry,
    NamedMembers,
    NamedSnapshotFields,
    ObservedFieldsPart,
    ObservedMessagePart,
    ReceiveLine,
    SendLine,
    ShutdownLine,
    StartLine,
    UnmodelledLine,
)
from model_check.trace.steps import (
    Cause,
    ElidedEntries,
    LogBase,
    LogChange,
    MessageArrival,
    MessageSent,
    ObservedFields,
    ObservedMessage,
    OpaqueMessage,
    Place,
    Shutdown,
    Start,
    TraceError,
    UnmodelledEvent,
    elided,
    endpoints_of,
    source_of,
)
from raft_ref import AppendEntries, Compact, Entry, InstallSnapshot, NodeId, RequestVote
from raft_ref.schema import Kind
from raft_ref.support.text import listed, shortened
from raft_ref.tracing import kind_name
from raft_ref.types import Members

_ELIDED = msgspec.json.Decoder(ElidedEntriesFields)
_REQUEST: msgspec.json.Decoder[Any] = msgspec.json.Decoder(NAMED_REQUEST_FIELDS)
_SNAPSHOT = msgspec.json.Decoder(NamedSnapshotFields)
_OBJECT = msgspec.json.Decoder(dict[str, msgspec.Raw])
_VALUES = msgspec.json.Decoder(dict[str, Any])
_SNAPSHOT_KIND = kind_name(InstallSnapshot)
_FIELDS = {
    **MESSAGE_FIELDS,
    "AppendEntries": NAMED_REQUEST_FIELDS,
    _SNAPSHOT_KIND: NamedSnapshotFields,
}
_SENDERS = ("candidateid", "leaderid")
"""The fields of Figure 2 that repeat the source of a message."""
_REPLIES: dict[type, str] = {
    RequestVote: "RequestVoteReply",
    AppendEntries: "AppendEntriesReply",
    ElidedEntries: "AppendEntriesReply",
}
_NOBODY = frozenset(
    {"", "none", "None", "NONE", "null", "nil", "<nil>", "undefined"}
    | {form(number) for number in (0, -1, 2**32 - 1, 2**64 - 1) for form in (int, str)}
)
"""The values that implementations log for "no server", including -1 as an unsigned number."""
_NUMERAL = re.compile(r"0|-?[1-9][0-9]{0,19}")

UNMODELLED_KINDS = {
    "InstallSnapshot": "snapshot of another kind than raft.InstallSnapshot",
    "InstallSnapshotReply": "reply to a snapshot of another kind than AppendEntriesReply",
    "PreVote": "pre-vote of another kind than raft.PreVote",
    "PreVoteReply": "pre-vote of another kind than raft.PreVoteReply",
}
"""The kinds of message that the rules do not cover, each with the feature that it belongs to."""
_OF_EXTENSIONS = frozenset({*UNMODELLED_KINDS, "TimeoutNow"})


@dataclass(frozen=True, slots=True)
class Parts:
    """Reads the parts of the lines of a trace whose first line has these names.

    Raises:
        TraceError: if a part contradicts another.
        AdapterProtocolError: if a part has the wrong form.
    """

    names: Sequence[Name]
    """The names of all servers of the first line, in its order."""
    initial: NamedMembers | None = None
    """The members according to the first line; None if they cannot change."""
    ignored: dict[str, None] = field(default_factory=dict)
    """Collects the names of the fields that were ignored."""
    kinds: OtherKinds = field(default_factory=OtherKinds)
    notes: dict[str, None] = field(default_factory=dict)
    """Remarks on names that are written in two ways."""
    numbers: dict[Name, NodeId] = field(init=False)
    """The number of each server's name: first the servers of the first line, then other addresses
    in the order of their lines."""

    def __post_init__(self) -> None:
        numbers = {name: number for number, name in enumerate(self.names, start=1)}
        object.__setattr__(self, "numbers", numbers)

    def number(self, place: Place, name: Name) -> NodeId:
        """The number of a server, which the first line must name."""
        number = self.numbers.get(name) or self._alike(name)
        if not 1 <= number <= len(self.names):
            among = listed([repr(each) for each in self.names])
            raise TraceError(
                f"the first line does not name server {shortened(repr(name))}, only "
                f'{among}; add a server without a vote to "learners", or to "joining"',
                place,
            )
        return number

    def address(self, place: Place, name: Name) -> NodeId:
        """The number of a source, destination or candidate, whether the first line names it or
        not."""
        number = self.numbers.get(name) or self._alike(name)
        if not number:
            number = self.numbers[name] = len(self.numbers) + 1
        return number

    def _alike(self, name: Name) -> NodeId:
        """The number of the server whose name differs only in type, such as 1 for "1"; 0 if none
        does."""
        other: Name = str(name)
        if isinstance(name, str) and _NUMERAL.fullmatch(name):
            other = int(name)
        number = self.numbers.get(other, 0)
        if number:
            self.notes[f"{name!r} was written {other!r} before; both name the same server"] = None
        return number

    def is_nobody(self, name: Name) -> bool:
        """Whether a name stands for no server, as in a language without null."""
        return name in _NOBODY and name not in self.numbers and not self._alike(name)

    def cause(self, place: Place, server: NodeId, line: AnyStepLine) -> Cause:
        """The cause of the step that a line begins."""
        match line:
            case StartLine():
                return Start()
            case ShutdownLine():
                return Shutdown()
            case UnmodelledLine(feature=feature):
                return UnmodelledEvent(feature)
            case ReceiveLine(message=message):
                return self._arrival(place, server, message)
            case CompactLine(state=state):
                return Compact(_base(state).index)
            case _:
                return self._event(place, line)

    def _event(self, place: Place, line: AnyStepLine) -> Cause:
        kind = EVENT_LINES[type(line)]
        argument: Any = getattr(line, kind.argument_name, None)
        if kind.argument_kind is Kind.SERVER:
            argument = self.address(place, argument)
        elif isinstance(argument, NamedMembers):
            argument = self._configuration(place, argument)
        return kind.event_with(argument)

    def _arrival(self, place: Place, server: NodeId, part: ObservedMessagePart) -> Cause:
        message = self.message(place, part)
        if self.address(place, part.destination) != server:
            raise TraceError(
                f"a message to server {part.destination!r} arrives at another server", place
            )
        if source_of(message) == server:
            return MessageArrival(message)  # whatever its kind, it is taken for a timer
        if isinstance(message, OpaqueMessage) and _kind(part.kind) in UNMODELLED_KINDS:
            return UnmodelledEvent(UNMODELLED_KINDS[_kind(part.kind)])
        return MessageArrival(message)

    def sent(self, place: Place, server: NodeId, line: SendLine, cause: Cause) -> list[MessageSent]:
        """The message of a ``send`` line, as a list; empty if the server sends it to itself."""
        message = self.message(place, line.message)
        part = line.message
        if source_of(message) != server:
            raise TraceError(
                f"server {line.server!r} sends a message from {part.source!r} to "
                f"{part.destination!r}; log a message as sent only at its source",
                place,
            )
        if isinstance(message, OpaqueMessage) and isinstance(cause, MessageArrival):
            # An unknown kind that is sent back to a request's sender may be a misnamed reply.
            due = _REPLIES.get(type(cause.message))
            if due and message.destination == source_of(cause.message):
                self.kinds.add_answer(place, part.kind, due)
        return [] if endpoints_of(message)[1] == server else [MessageSent(place, message)]

    def message(self, place: Place, part: ObservedMessagePart) -> ObservedMessage:
        """A message, as far as it was logged."""
        source = self.address(place, part.source)
        destination = self.address(place, part.destination)
        text = bytes(part.fields)
        kind = part.kind if part.kind in MESSAGE_TYPES else _kind(part.kind)
        if kind in MESSAGE_TYPES:
            try:
                message = self._understood(place, source, destination, kind, text)
            except AdapterProtocolError as error:
                mended = self._mended(place, source, destination, kind, text)
                if mended is None and kind == part.kind:
                    raise AdapterProtocolError(f"{error} in the {kind}") from None
                message = mended or OpaqueMessage(source, destination, part.kind)
            if not isinstance(message, OpaqueMessage):
                self.kinds.understood.add(kind)
                return message
        # Count the unreadable kinds, which the result lists.
        self.kinds.add(place, part.kind, text, is_extension=kind in _OF_EXTENSIONS)
        return OpaqueMessage(source, destination, part.kind)

    def _understood(
        self, place: Place, source: NodeId, destination: NodeId, kind: str, text: bytes
    ) -> ObservedMessage:
        if kind == "AppendEntries":
            # A line may give only the number of entries. The search for bytes avoids most decoding.
            if b"entry_count" in text and "entry_count" in decode_strictly(text, _OBJECT):
                return _elided(source, destination, decode_strictly(text, _ELIDED))
            shown = decode_strictly(text, _REQUEST)
            entries = tuple(self.entry(place, each) for each in shown.entries)
            request: AppendEntries = value_of(
                AppendEntries, shown, source=source, destination=destination, entries=entries
            )
            return request
        if kind == _SNAPSHOT_KIND:
            return self._snapshot(place, source, destination, decode_strictly(text, _SNAPSHOT))
        message = decoded_message(source, destination, kind, text)
        assert message is not None
        return message

    def _mended(
        self, place: Place, source: NodeId, destination: NodeId, kind: str, text: bytes
    ) -> ObservedMessage | None:
        """The message, decoded after the spelling of its fields is normalised; None if it is still
        invalid."""
        try:
            found = decode_strictly(text, _VALUES)
            senders = [name for name in found if plain(name) in _SENDERS]
            fields = {name: each for name, each in found.items() if name not in senders}
            is_elided = kind == "AppendEntries" and "entrycount" in map(plain, fields)
            shape = shape_of(ElidedEntriesFields if is_elided else _FIELDS[kind])
            message = self._understood(
                place, source, destination, kind, as_json(respelt(fields, shape))
            )
        except AdapterProtocolError, UnknownWord:
            return None
        self.ignored.update(dict.fromkeys(senders))
        return message

    def _snapshot(
        self, place: Place, source: NodeId, destination: NodeId, fields: NamedSnapshotFields
    ) -> InstallSnapshot:
        return InstallSnapshot(
            source=source,
            destination=destination,
            term=fields.term,
            last_included_index=fields.last_included_index,
            last_included_term=fields.last_included_term,
            members=self._members(place, fields.members) if fields.members else None,
            round=fields.round,
        )

    def _members(self, place: Place, part: NamedMembers) -> Members:
        groups = part.voters, part.outgoing, part.learners
        return Members(*(frozenset(self.address(place, name) for name in each) for each in groups))

    def _configuration(self, place: Place, part: NamedMembers) -> Members:
        if self.initial is None:
            raise TraceError(
                "a configuration, though the members cannot change; add "
                'single_server_changes or joint_consensus to "features" in the first line',
                place,
            )
        return self._members(place, part)

    def entry(self, place: Place, part: NamedEntry) -> Entry:
        """Convert a logged entry, replacing the names of its members by numbers."""
        members = self._configuration(place, part.members) if part.members else None
        return Entry(part.term, part.command, members)

    def _log_change(self, place: Place, part: LogPart) -> LogChange:
        return LogChange(part.start, tuple(self.entry(place, each) for each in part.entries))

    def _shown_base(
        self, place: Place, part: ObservedFieldsPart, *, is_start: bool
    ) -> LogBase | UnsetType:
        """The log's base as the line shows it. If the members can change, the base at a start names
        them, by default as the first line does."""
        first = self.initial if is_start else None
        if first is None and UNSET in (part.snapshot_index, part.snapshot_term):
            return UNSET
        named = self.initial and (part.snapshot_members or first)
        return replace(_base(part), members=self._members(place, named) if named else None)

    def state(self, place: Place, part: ObservedFieldsPart, *, is_start: bool) -> ObservedFields:
        """The state after a step, as far as it was logged."""
        if is_start:
            _require_complete(place, part)
        _require_base(place, part)
        vote: NodeId | UnsetType | None
        match part.voted_for:
            case int() | str() as name:
                vote = None if self.is_nobody(name) else self.address(place, name)
            case nobody_or_unset:
                vote = nobody_or_unset
        return ObservedFields(
            current_term=part.current_term,
            voted_for=vote,
            role=part.role,
            commit_index=part.commit_index,
            log=UNSET if isinstance(part.log, UnsetType) else self._log_change(place, part.log),
            last_log_index=part.last_log_index,
            last_log_term=part.last_log_term,
            base=self._shown_base(place, part, is_start=is_start),
            members=self._members(place, part.members) if part.members else None,
        )


def _kind(text: str) -> str:
    """The standard spelling of the message kind ``text``. The kind of an extension is decoded as
    one of the core's messages only if it has the prefix ``raft.``."""
    kind = kind_spelt(text) or text
    is_ours = text[:5].lower() == "raft." and f"raft.{kind}" in MESSAGE_TYPES
    return f"raft.{kind}" if is_ours else kind


def _require_complete(place: Place, part: ObservedFieldsPart) -> None:
    """Raise `TraceError` unless the state at a start is either complete or empty."""
    fields = ("current_term", "voted_for", "role", "commit_index")
    missing = [name for name in fields if isinstance(getattr(part, name), UnsetType)]
    beginning = 0 if isinstance(part.snapshot_index, UnsetType) else part.snapshot_index
    if isinstance(part.log, UnsetType) and part.last_log_index != beginning:
        missing.append("log")
    if beginning or (not isinstance(part.log, UnsetType) and part.log.start > 1):
        base = ("snapshot_index", "snapshot_term")
        missing += [name for name in base if isinstance(getattr(part, name), UnsetType)]
    if missing and part != ObservedFieldsPart():
        raise TraceError(
            f"the state at a start lacks {', '.join(missing)}; it must be complete, or "
            "empty for a server that has never run; see spec/formats/trace_format.md",
            place,
        )


def _require_base(place: Place, part: ObservedFieldsPart) -> None:
    """Raise `TraceError` if the log ends before its snapshot."""
    base = _base(part)
    end = part.last_log_index
    if not isinstance(part.log, UnsetType):
        end = part.log.start - 1 + len(part.log.entries)
    if not isinstance(end, UnsetType) and end < base.index:
        raise TraceError(
            f"the log ends at {end}, before snapshot_index {base.index}; a log without "
            "later entries ends with its snapshot",
            place,
        )


def _base(part: ObservedFieldsPart) -> LogBase:
    index, term = part.snapshot_index, part.snapshot_term
    return LogBase(
        0 if isinstance(index, UnsetType) else index, 0 if isinstance(term, UnsetType) else term
    )


def _elided(
    source: NodeId, destination: NodeId, fields: ElidedEntriesFields
) -> ElidedEntries | AppendEntries:
    request = AppendEntries(
        source=source,
        destination=destination,
        term=fields.term,
        prev_log_index=fields.prev_log_index,
        prev_log_term=fields.prev_log_term,
        entries=(),
        leader_commit=fields.leader_commit,
        round=fields.round,
    )
    return elided(request, fields.entry_count)
