"""Reads the parts of a line in the format of raft-ref: causes, messages and states."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import msgspec
from msgspec import UNSET, UnsetType

from model_check.oracle.traces.native.lines import (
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
    StartLine,
    UnmodelledLine,
)
from model_check.oracle.traces.steps import (
    Cause,
    ElidedEntries,
    LogBase,
    LogChange,
    MessageArrival,
    ObservedFields,
    ObservedMessage,
    OpaqueMessage,
    Place,
    Start,
    TraceError,
    UnmodelledEvent,
    elided,
)
from model_check.oracle.wire.decoding import AdapterProtocolError, decode_strictly
from model_check.oracle.wire.messages import decoded_message
from model_check.oracle.wire.parts import value_of
from raft_ref import (
    AppendEntries,
    Compact,
    Entry,
    InstallSnapshot,
    NodeId,
)
from raft_ref.schema import Kind
from raft_ref.tracing import kind_name
from raft_ref.types import Members

_ELIDED = msgspec.json.Decoder(ElidedEntriesFields)
_REQUEST: msgspec.json.Decoder[Any] = msgspec.json.Decoder(NAMED_REQUEST_FIELDS)
_SNAPSHOT = msgspec.json.Decoder(NamedSnapshotFields)
_OBJECT = msgspec.json.Decoder(dict[str, msgspec.Raw])

UNMODELLED_KINDS = {
    "InstallSnapshot": "snapshot of another kind than raft.InstallSnapshot",
    "InstallSnapshotReply": "reply to a snapshot of another kind than AppendEntriesReply",
    "PreVote": "pre-vote of another kind than raft.PreVote",
    "PreVoteReply": "pre-vote of another kind than raft.PreVoteReply",
}
"""By kind of message: the feature that it belongs to, which the rules do not cover."""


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
    numbers: dict[Name, NodeId] = field(init=False)
    """By name: first those of the first line, then other addresses in the order of their lines."""

    def __post_init__(self) -> None:
        numbers = {name: number for number, name in enumerate(self.names, start=1)}
        object.__setattr__(self, "numbers", numbers)

    def number(self, place: Place, name: Name) -> NodeId:
        """The number of a server, which the first line must name."""
        number = self.numbers.get(name, 0)
        if not 1 <= number <= len(self.names):
            among = ", ".join(map(repr, self.names))
            raise TraceError(
                f"{place}: the first line does not name server {name!r}, only {among}; add a "
                'server without a vote to "learners", or to "joining"'
            )
        return number

    def address(self, place: Place, name: Name) -> NodeId:
        """The number of a source, destination or candidate, whether the first line names it or
        not."""
        number = self.numbers.get(name)
        if number is None:
            alike = next((known for known in self.numbers if str(known) == str(name)), None)
            if alike is not None:
                raise TraceError(f"{place}: {name!r} was written {alike!r} before; use one of them")
            number = self.numbers[name] = len(self.numbers) + 1
        return number

    def cause(self, place: Place, server: NodeId, line: AnyStepLine) -> Cause:
        """The cause of the step that a line begins."""
        match line:
            case StartLine():
                return Start()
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
                f"{place}: a message to server {part.destination!r} arrives at another server"
            )
        if part.kind in UNMODELLED_KINDS:
            return UnmodelledEvent(UNMODELLED_KINDS[part.kind])
        return MessageArrival(message)

    def message(self, place: Place, part: ObservedMessagePart) -> ObservedMessage:
        """A message, as far as it was logged."""
        source = self.address(place, part.source)
        destination = self.address(place, part.destination)
        text = bytes(part.fields)
        if part.kind == "AppendEntries" and "entry_count" in decode_strictly(text, _OBJECT):
            return _elided(source, destination, decode_strictly(text, _ELIDED))
        if part.kind == "AppendEntries":
            shown = decode_strictly(text, _REQUEST)
            entries = tuple(self.entry(place, each) for each in shown.entries)
            request: AppendEntries = value_of(
                AppendEntries, shown, source=source, destination=destination, entries=entries
            )
            return request
        if part.kind == kind_name(InstallSnapshot):
            return self._snapshot(place, source, destination, decode_strictly(text, _SNAPSHOT))
        try:
            text.decode()
        except UnicodeDecodeError as error:
            raise AdapterProtocolError(str(error)) from None
        known = decoded_message(source, destination, part.kind, text)
        return OpaqueMessage(source, destination, part.kind) if known is None else known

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
        )

    def _members(self, place: Place, part: NamedMembers) -> Members:
        groups = part.voters, part.outgoing, part.learners
        return Members(*(frozenset(self.address(place, name) for name in each) for each in groups))

    def _configuration(self, place: Place, part: NamedMembers) -> Members:
        if self.initial is None:
            raise TraceError(
                f"{place}: a configuration, though the members cannot change; add "
                'single_server_changes or joint_consensus to "features" in the first line'
            )
        return self._members(place, part)

    def entry(self, place: Place, part: NamedEntry) -> Entry:
        """An entry."""
        members = self._configuration(place, part.members) if part.members else None
        return Entry(part.term, part.command, members)

    def _log_change(self, place: Place, part: LogPart) -> LogChange:
        return LogChange(part.start, tuple(self.entry(place, each) for each in part.entries))

    def _shown_base(
        self, place: Place, part: ObservedFieldsPart, *, is_start: bool
    ) -> LogBase | UnsetType:
        """If the members can change, every log starts with a base that names them."""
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
                vote = self.address(place, name)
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


def _require_complete(place: Place, part: ObservedFieldsPart) -> None:
    """The state at a start is complete, or empty."""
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
            f"{place}: the state at a start lacks {', '.join(missing)}; it must be complete, or "
            "empty for a server that has never run; see spec/formats/trace_format.md"
        )


def _require_base(place: Place, part: ObservedFieldsPart) -> None:
    """A log does not end before its snapshot."""
    base = _base(part)
    end = part.last_log_index
    if not isinstance(part.log, UnsetType):
        end = part.log.start - 1 + len(part.log.entries)
    if not isinstance(end, UnsetType) and end < base.index:
        raise TraceError(
            f"{place}: the log ends at {end}, before snapshot_index {base.index}; a log without "
            "later entries ends with its snapshot"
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
