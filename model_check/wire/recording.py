"""Parses a *wire*, a recording of a Raft cluster's messages, into events for the checks to replay.

`WireRecording` makes this first pass on construction, with one method for each type of record. It
validates the records, links the ``send``, ``deliver``, ``handled`` and ``return`` of each call by
their numbers, and has `MessageReader` translate the implementation's fields into those of Figure 2.
It checks no rule of Raft. The checks then read `events` and `leader_requests`.

Some requests begin with a *placeholder*, the dummy entry at the start of a log. It can be
recognised only once the whole wire is read, so the accessors drop it as they return a request.

Everything that grows with the recording is kept in collections that spill to a file; ``table[number
>> BLOCK_BITS]`` is the block of such a table that has ``number``.

A *life* is one run of a server, from a start to a crash; `servers` has each server's present life,
and `owners` each life's server. A *gap* says that messages may be missing from its line on.
"""

from collections.abc import Callable, Iterator
from typing import Any, Literal, NamedTuple

import msgspec

from model_check.encoding.parts import MOST
from model_check.wire.calls import (
    DELIVER,
    HANDLED,
    LEADER_REQUESTS,
    TappedApply,
    TappedCall,
    TappedEvent,
    TappedReply,
    TappedRequest,
    TappedReturn,
    TappedStart,
    UnansweredCall,
)
from model_check.wire.corrections import FieldCorrections
from model_check.wire.entries import drop_first_entry
from model_check.wire.format import (
    ApplyRecord,
    ClusterRecord,
    DeliverRecord,
    DiskErrorRecord,
    DownRecord,
    GapRecord,
    HandledRecord,
    ItemRecord,
    MalformedWire,
    NumberedRecords,
    ReturnRecord,
    SendRecord,
    UpRecord,
    WireRecord,
    out_of_range,
)
from model_check.wire.messages import MessageReader
from model_check.wire.roster import WireRoster
from model_check.wire.shapes import NotUnderstood
from model_check.wire.starts import after_starts
from model_check.wire.storage import BLOCK_BITS, PAGE, PackedList, PackedTable

_IN_ORDER = 'write the lines "send", "deliver", "handled" and "return" of a call in this order'
_MAX_UNREAD = 20
type _CallState = TappedCall | TappedReply | UnansweredCall | Literal[False]
_REQUESTS = TappedRequest | bool
_CALLS = TappedCall | TappedReply | UnansweredCall | bool


class Misreading(NamedTuple):
    """A part of a recording that was not understood."""

    cause: str
    line: int | None = None
    remedy: str = ""

    def __str__(self) -> str:
        place = "" if self.line is None else f"line {self.line}, "
        return place + "; ".join(filter(None, (self.cause, self.remedy)))


class WireRecording:
    """A parsed recording. The constructor reads all ``records``.

    Findings quote raw records. If ``again`` yields the same records a second time, they are read
    from there on demand. Otherwise all of them are stored.

    Raises:
        MalformedWire: if a record refers to something that is not there.
    """

    def __init__(
        self,
        records: NumberedRecords,
        corrections: FieldCorrections,
        again: NumberedRecords | None = None,
    ) -> None:
        self._again = None if again is None else iter(again)
        self._read_again = 0
        self.corrections = corrections
        self.notes: list[str] = []
        self.roster = roster = WireRoster()
        self.servers = roster.lives
        self.owners = roster.owners
        self.messages = messages = MessageReader(corrections, roster, self.notes)
        self.shapes = messages.shapes
        self.origin_evidence = messages.origin_evidence
        self.entries = messages.entries
        self.counts = messages.counts
        self._events: PackedList[TappedEvent] = PackedList(TappedEvent)
        self._leader_requests: PackedList[TappedRequest] = PackedList(TappedRequest)
        self._requests_after_crash: PackedList[TappedRequest] = PackedList(TappedRequest)
        self._last_shown: object = None
        """The contents of the last request of a leader, by which a repeat is recognised."""
        self.unread: dict[str, Misreading] = {}
        """By kind of value, the reason why the first unreadable value was not understood."""
        self.gap: tuple[int, str] | None = None
        """The line and the reason of the first gap."""
        self.first_restart: int | None = None
        """The line of the first restart."""
        self.disk_errors: dict[int, int] = {}
        """By life, the line of the first error of its storage."""
        self.damaged_lives: set[int] = set()
        self.lines = self.last_line = 0
        self._records: PackedTable[WireRecord] = PackedTable(WireRecord, in_memory=2)
        # False stands for a message that is left out.
        self._requests: PackedTable[TappedRequest | Literal[False]] = PackedTable(_REQUESTS)
        self._calls: PackedTable[_CallState] = PackedTable(_CALLS)
        """By number, each call: a `TappedCall` until it is handled, and then its outcome."""
        self._read(records)
        self.origins = self.origin_evidence.origins(corrections.origins)
        self.has_dropped_placeholder = False
        """Whether `_without_placeholder` has dropped a placeholder."""

    @property
    def start_index(self) -> int:
        """The last entry that is known to have been committed before the wire."""
        cluster = self.roster.cluster
        empty = self.origins.empty
        first = self.origin_evidence.first_append
        # Bootstrap entries, with which all servers of a new cluster start, count as committed.
        if cluster and cluster.bootstrap is not None:
            return max(cluster.bootstrap, empty)
        if self.origin_evidence.is_new_cluster or not first:
            return max(empty, self.origins.bootstrap)
        return max(first.commit or 0, empty, self.origins.bootstrap)

    @property
    def begins_late(self) -> bool:
        """Whether messages may have been sent before the wire."""
        cluster = self.roster.cluster
        return not (
            self.origin_evidence.is_new_cluster or (cluster and cluster.bootstrap is not None)
        )

    def events(self) -> Iterator[TappedEvent]:
        """Return the events that the checks replay, in the order of time."""
        if not self.origin_evidence.has_placeholders:
            return iter(self._events)
        return (
            self._without_placeholder(event) if type(event) is TappedRequest else event
            for event in self._events
        )

    def leader_requests(self, *, after_crash: bool = False) -> Iterator[TappedRequest]:
        """Return the requests of running leaders, without immediate repeats. With ``after_crash``,
        return instead the delivered requests that were sent after their leader's recorded crash."""
        requests = self._requests_after_crash if after_crash else self._leader_requests
        if self.origin_evidence.has_placeholders:
            return map(self._without_placeholder, requests)
        return iter(requests)

    def call(self, number: int) -> TappedCall:
        """Return the call with this number, which a `DELIVER` event names."""
        found = self._calls[number >> BLOCK_BITS][number]
        assert found
        call = found if isinstance(found, TappedCall) else found.call
        if self.origin_evidence.has_placeholders:
            self._without_placeholder(call.request)
        return call

    def reply(self, number: int) -> TappedReply:
        """Return the reply to the call that a `HANDLED` event or a `TappedReturn` names."""
        found = self._calls[number >> BLOCK_BITS][number]
        assert isinstance(found, TappedReply)
        if self.origin_evidence.has_placeholders:
            self._without_placeholder(found.call.request)
        return found

    def reply_of(self, call: int) -> TappedReply | None:
        """The reply of any call; None if it has none that was read."""
        found = self._calls.at(call)
        return found if isinstance(found, TappedReply) else None

    def record(self, line: int) -> dict[str, Any]:
        """Return the raw record in a line; empty if the line has none."""
        while self._read_again < line and (found := next(self._again or iter(()), None)):
            self._read_again, record = found
            self._records[found[0] >> BLOCK_BITS][found[0]] = record
        return dict(msgspec.to_builtins(self._records.at(line) or {}))

    def request_of(self, record: dict[str, Any]) -> TappedRequest | None:
        """The request that a record is about, if any."""
        if "id" in record:
            return self._requests.at(record["id"]) or None
        found = self._calls.at(record["call"]) if "call" in record else None
        call = found.call if isinstance(found, TappedReply | UnansweredCall) else found
        return call.request if call else None

    def note_unread(self, what: str, line: int, why: object) -> None:
        """Record that a value was not understood, which rules out the verdict ``conforms``."""
        if len(self.unread) < _MAX_UNREAD:
            self.unread.setdefault(what, Misreading(f"{what}: {why}", line))

    def _without_placeholder(self, request: TappedRequest) -> TappedRequest:
        """Drop a placeholder that a request has in the position of a real entry, and return the
        request.

        An example is an entry of term 0 after prevLogIndex=0. Later in the log, such an entry may
        be a corrupted real one, so it is dropped only if all requests begin with a placeholder.
        """
        origins = self.origins
        is_possible = request.index == origins.empty or (
            request.index > origins.empty and not self.origin_evidence.has_plain_entries
        )
        if request.runs and is_possible and origins.bootstrap <= origins.empty:
            try:
                if next(self.entries.of(request)).term < origins.first_term:
                    drop_first_entry(request)
                    self.has_dropped_placeholder = True
            except NotUnderstood as problem:
                self.note_unread(request.method, request.line, problem)
        return request

    def _read(self, records: NumberedRecords) -> None:
        """Pass each record to the method for its type. `after_starts` holds back a server's records
        until its ``up``, which may have been written late."""
        readers: dict[type, Callable[[int, Any], None]] = {
            UpRecord: self._up,
            DownRecord: self._down,
            DiskErrorRecord: self._disk_error,
            ClusterRecord: self._cluster,
            GapRecord: self._gap,
            SendRecord: self._send,
            DeliverRecord: self._deliver,
            HandledRecord: self._handled,
            ReturnRecord: self._return,
            ApplyRecord: self._apply,
            ItemRecord: self._item,
        }
        kept = self._records if self._again is None else None
        events = self._events.recent
        count = line = 0
        for count, (line, record) in enumerate(after_starts(records, self.notes), 1):  # noqa: B007
            if kept is not None:
                kept[line >> BLOCK_BITS][line] = record
            readers[type(record)](line, record)
            if len(events) >= PAGE:
                for packed_list in (self._events, self._leader_requests):
                    packed_list.pack()
        self.lines = count
        self.last_line = line
        for table in (self.entries, self._requests, self._calls):
            table.freeze()
        for what, why in self.messages.missing_roles():
            self.unread.setdefault(what, Misreading(f"{what}: {why}"))

    def _up(self, line: int, record: UpRecord) -> None:
        if self.roster.start(line, record):
            self.counts["restarts"] += 1
            self.first_restart = self.first_restart or line
        self.origin_evidence.predates_recording |= record.running
        declared = record.async_disk, record.async_snapshots, record.keeps_role
        start = TappedStart(record.server, record.life, line, *declared, record.stored_until)
        self._events.recent.append(start)

    def _down(self, line: int, record: DownRecord) -> None:
        self.roster.name(line, record.server)
        self.servers[record.server] = None

    def _disk_error(self, line: int, record: DiskErrorRecord) -> None:
        self.disk_errors.setdefault(record.life, line)
        if record.damaged:
            self.damaged_lives.add(record.life)

    def _cluster(self, line: int, record: ClusterRecord) -> None:
        self.roster.declare(line, record, is_late=self.origin_evidence.first is not None)
        self.origin_evidence.bootstrap = record.bootstrap or 0

    def _gap(self, line: int, record: GapRecord) -> None:
        self.gap = self.gap or (line, record.reason)

    def _item(self, line: int, record: ItemRecord) -> None:
        self.entries.add(line, record.n, record.v)

    def _send(self, line: int, record: SendRecord) -> None:
        sender = self.owners[record.life]
        block = self._requests[record.id >> BLOCK_BITS]
        if record.id in block:
            raise MalformedWire(line, f"request {record.id} is sent twice", "give it a new id")
        if record.to not in self.servers:
            self.roster.name(line, record.to)
        try:
            # A message of a server to itself is left out.
            request = sender != record.to and self.messages.request(line, record, sender)
        except NotUnderstood as problem:
            self.note_unread(record.method, line, problem)
            request = False
        block[record.id] = request or False
        if request and not request.is_after_crash:
            self._note_sent(request)

    def _note_sent(self, request: TappedRequest) -> None:
        """Add a sent message to the events, unless it repeats the last request of a leader. Leaders
        send the same to all followers, again and again, and only the first copy shows anything
        new."""
        kind = request.kind
        term = request.term
        index = request.index
        self.counts[kind] += 1
        shown = request.life, kind, term, index, request.index_term, request.runs, request.commit
        if kind not in LEADER_REQUESTS:
            self._events.recent.append(request)
        elif shown != self._last_shown:
            self._last_shown = shown
            self._events.recent.append(request)
            self._leader_requests.recent.append(request)

    def _deliver(self, line: int, record: DeliverRecord) -> None:
        request = self._requests[record.id >> BLOCK_BITS].get(record.id)
        server = self.owners[record.life]
        if request is None:
            raise MalformedWire(line, f"request {record.id} has not been sent", _IN_ORDER)
        block = self._calls[record.call >> BLOCK_BITS]
        if record.call in block:
            raise MalformedWire(line, f"call {record.call} begins twice", "give it a new number")
        if not request:
            block[record.call] = False
            return
        if request.receiver != server:
            cause = f"a request to {request.receiver!r} is delivered to {server!r}"
            raise MalformedWire(line, cause, 'name a server in "to" as in its line "up"')
        block[record.call] = TappedCall(request, record.life, line, record.t)
        # One integer encodes the call and its moment, since it packs faster than a pair.
        self._events.recent.append(2 * record.call + DELIVER)
        if request.is_after_crash and request.kind in LEADER_REQUESTS:
            self._requests_after_crash.recent.append(request)
            if len(self._requests_after_crash.recent) >= PAGE:
                self._requests_after_crash.pack()

    def _handled(self, line: int, record: HandledRecord) -> None:
        block = self._calls[record.call >> BLOCK_BITS]
        call = block.get(record.call)
        value = record.v
        if call is not False and not isinstance(call, TappedCall):
            raise MalformedWire(line, f"call {record.call} is not being handled", _IN_ORDER)
        # The call was left out (False), or has no reply, or its reply only reports an error.
        if not call or value is None or value.get("type") == "error":
            block[record.call] = call and UnansweredCall(call)
            return
        # A reply is evidence against its server only before a crash, and if its call is certain.
        is_binding = self.servers[call.request.receiver] == call.life and not record.uncertain
        try:
            reply = self.messages.reply(line, call, value, is_binding=is_binding)
        except NotUnderstood as problem:
            self.note_unread(f"the reply to {call.request.method}", line, problem)
            reply = None
        block[record.call] = reply or UnansweredCall(call)
        if reply:
            self._events.recent.append(2 * record.call + HANDLED)

    def _return(self, line: int, record: ReturnRecord) -> None:
        reply = self._calls[record.call >> BLOCK_BITS].get(record.call)
        if type(reply) is TappedReply:
            self._events.recent.append(TappedReturn(record.call, line))
        elif reply is None or isinstance(reply, TappedCall):
            raise MalformedWire(line, f"call {record.call} has not been handled", _IN_ORDER)

    def _apply(self, line: int, record: ApplyRecord) -> None:
        server = self.owners[record.life]
        value = record.v
        shape = self.shapes.shape("", "apply", value)
        # A shape says which field has which meaning. Numbers may be quoted, as in protobuf's JSON.
        if shape.problem or self.shapes.is_quoted:
            shape, value = self.shapes.unquoted("", "apply", value)
        try:
            index, command, is_command, is_snapshot = shape.read(value)
        except NotUnderstood as problem:
            self.note_unread("an applied value", line, problem)
            return
        # Keep only commands that are applied before the server's crash. `is_command` is None if the
        # value has no such flag.
        if is_command is not False and not is_snapshot and self.servers[server] == record.life:
            if index > MOST:
                raise out_of_range(line)
            applied = TappedApply(server, line, index, command)
            self.counts["applied"] += 1
            if self.origin_evidence.first_applied is None and command is not None:
                self.origin_evidence.first_applied = applied
            self._events.recent.append(applied)
