"""The first pass: pairs the records of each call, and reads their values.

Everything that grows with the wire is kept in collections that spill to a file.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from itertools import chain, islice
from typing import Any, Literal, TypeAlias

import msgspec

from model_check.wiretap.calls import (
    DELIVER,
    HANDLED,
    NO_TERM,
    TappedApply,
    TappedCall,
    TappedEvent,
    TappedItem,
    TappedReply,
    TappedRequest,
    TappedReturn,
    TappedStart,
    UnansweredCall,
)
from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.format import (
    ApplyRecord,
    DeliverRecord,
    DownRecord,
    HandledRecord,
    ItemRecord,
    MalformedWire,
    NumberedRecords,
    ReturnRecord,
    SendRecord,
    ServerLabel,
    UpRecord,
    WireRecord,
)
from model_check.wiretap.origins import OriginSurvey
from model_check.wiretap.shapes import NotUnderstood, ShapeTable
from model_check.wiretap.starts import after_starts
from model_check.wiretap.storage import BLOCK_BITS, PAGE, PackedList, PackedTable
from raft_ref.files.limits import MAX_SERVERS

_INLINE = 1 << 62
"""The first number of the entries that are written out in their requests."""
_IN_ORDER = "record every moment, in the order of time"
_MOST_DOUBTS = 20
_CallState: TypeAlias = TappedCall | TappedReply | UnansweredCall | Literal[False]
_REQUESTS, _CALLS = TappedRequest | bool, TappedCall | TappedReply | UnansweredCall | bool


class WireRecording:
    """A wire that has been read. If ``again`` gives the same records once more, they are kept only
    as far as one is quoted.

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
        self._read_again, self.corrections = 0, corrections
        self.shapes, self.survey = ShapeTable(corrections), OriginSurvey()
        self.events: PackedList[TappedEvent] = PackedList(TappedEvent)
        self.of_leaders: PackedList[TappedRequest] = PackedList(TappedRequest)
        """The requests of living leaders, without those that repeat the one before."""
        self._last_shown: object = None
        self.servers: dict[ServerLabel, int | None] = {}
        """Each with its present life."""
        self.owners: dict[int, ServerLabel] = {}
        """By life."""
        self.doubts: dict[str, str] = {}
        """By kind of value, why the first was not understood."""
        self.notes: list[str] = []
        self.counts: dict[str, int] = defaultdict(int)
        self.first_crash: int | None = None
        self.lines = self.last_line = 0
        self._items: PackedTable[TappedItem] = PackedTable(TappedItem)
        self._item_count = 0
        self._records: PackedTable[WireRecord] = PackedTable(WireRecord, in_memory=2)
        # False stands for a message that is left out.
        self._requests: PackedTable[TappedRequest | Literal[False]] = PackedTable(_REQUESTS)
        self._calls: PackedTable[_CallState] = PackedTable(_CALLS)
        self._read(records)

    def call(self, number: int) -> TappedCall:
        """The call of a `DELIVER`."""
        found = self._calls[number >> BLOCK_BITS][number]
        assert found
        return found if isinstance(found, TappedCall) else found.call

    def reply(self, number: int) -> TappedReply:
        """The reply of a `HANDLED` or a `TappedReturn`."""
        found = self._calls[number >> BLOCK_BITS][number]
        assert isinstance(found, TappedReply)
        return found

    def reply_of(self, call: int) -> TappedReply | None:
        """The reply of any call; None if it has none that was read."""
        found = self._calls.at(call)
        return found if isinstance(found, TappedReply) else None

    def entry(self, number: int, line: int) -> TappedItem:
        """The item with this number, which the request in ``line`` names.

        Raises:
            NotUnderstood: if it is no entry.
        """
        item = self._items[number >> BLOCK_BITS].get(number)
        if item is None:
            raise MalformedWire(line, f"there is no item {number}", "write it before the request")
        if item.problem:
            raise NotUnderstood(f"an entry is not understood: {item.problem}")
        return item

    def items(self, request: TappedRequest) -> Iterator[Any]:
        """The entries of a request, as they were recorded."""
        return (item and item.value for item in map(self._items.at, _numbers(request)))

    def record(self, line: int) -> dict[str, Any]:
        """The record in a line."""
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

    def doubt(self, what: str, line: int, why: object) -> None:
        """Note that something was not understood."""
        if len(self.doubts) < _MOST_DOUBTS:
            self.doubts.setdefault(what, f"line {line}, {what}: {why}")

    def _read(self, records: NumberedRecords) -> None:
        readers: dict[type, Callable[[int, Any], None]] = {
            UpRecord: self._up,
            DownRecord: self._down,
            SendRecord: self._send,
            DeliverRecord: self._deliver,
            HandledRecord: self._handled,
            ReturnRecord: self._return,
            ApplyRecord: self._apply,
            ItemRecord: self._item,
        }
        kept, events = self._records if self._again is None else None, self.events.recent
        count = line = 0
        for count, (line, record) in enumerate(after_starts(records, self.notes), 1):  # noqa: B007
            if kept is not None:
                kept[line >> BLOCK_BITS][line] = record
            readers[type(record)](line, record)
            if len(events) >= PAGE:
                self.events.pack()
                self.of_leaders.pack()
        self.lines, self.last_line = count, line
        for table in (self._items, self._requests, self._calls):
            table.freeze()
        self._require_roles()

    def _require_roles(self) -> None:
        """Encoders may leave out an empty list or a false flag, but not from every message."""
        needed = {"append": "entries", "append reply": "success", "vote reply": "success"}
        reading = self.shapes.reading
        has_entries = any("entries" in reading[each] for each in reading if each[1] == "append")
        for (method, kind), names in reading.items():
            is_heartbeat = has_entries and "beat" in method.lower() and kind == "append"
            if kind in needed and needed[kind] not in names and not is_heartbeat:
                what = f"the reply to {method}" if kind.endswith("reply") else method
                self.doubts.setdefault(what, f"{what}: no field is known as {needed[kind]}")

    def _server(self, line: int, server: ServerLabel) -> None:
        self.servers.setdefault(server, None)
        if len(self.servers) > MAX_SERVERS:
            cause = f"more than {MAX_SERVERS:,} servers, which is the limit"
            raise MalformedWire(line, cause, "name each server in one way")

    def _up(self, line: int, record: UpRecord) -> None:
        if record.life in self.owners:
            raise MalformedWire(line, f"life {record.life} begins twice", "give each run a file")
        self._server(line, record.server)
        if record.server in self.owners.values():
            self.counts["restarts"] += 1
            self.first_crash = self.first_crash or line
        self.owners[record.life], self.servers[record.server] = record.server, record.life
        self.events.recent.append(TappedStart(record.server, line, record.async_disk))

    def _down(self, line: int, record: DownRecord) -> None:
        self._server(line, record.server)
        self.servers[record.server] = None

    def _item(self, line: int, record: ItemRecord) -> None:
        if self._items.at(record.n) is not None:
            raise MalformedWire(line, f"item {record.n} is written twice", "give it a new number")
        self._store(record.n, record.v)

    def _store(self, number: int, value: Any) -> None:
        self._item_count += 1
        try:
            if not isinstance(value, dict):
                raise NotUnderstood("it is no object")
            term, index, command = self.shapes.shape("", "entry", value).read(value)
        except NotUnderstood as problem:  # it matters only if it is sent as an entry
            self._items[number >> BLOCK_BITS][number] = TappedItem(value, str(problem))
        else:
            self._items[number >> BLOCK_BITS][number] = TappedItem(value, "", term, command, index)

    def _send(self, line: int, record: SendRecord) -> None:
        sender = self.owners[record.life]
        block = self._requests[record.id >> BLOCK_BITS]
        if record.id in block:
            raise MalformedWire(line, f"request {record.id} is sent twice", "give it a new id")
        if record.to not in self.servers:
            self._server(line, record.to)
        try:
            request = sender != record.to and self._request(line, record, sender)
        except NotUnderstood as problem:
            self.doubt(record.method, line, problem)
            request = False
        block[record.id] = request or False
        if request and not request.is_posthumous:
            self._note_sent(request)

    def _note_sent(self, request: TappedRequest) -> None:
        """Leaders tell all followers the same, again and again. Only the first copy can be news."""
        kind, term, index = request.kind, request.term, request.index
        self.counts[kind] += 1
        shown = request.life, kind, term, index, request.index_term, request.runs, request.commit
        if kind == "vote":
            self.events.recent.append(request)
        elif shown != self._last_shown:
            self._last_shown = shown
            self.events.recent.append(request)
            self.of_leaders.recent.append(request)

    def _request(self, line: int, record: SendRecord, sender: ServerLabel) -> TappedRequest | None:
        shape = self.shapes.shape(record.method, "", record.v)
        kind = shape.kind
        if kind == "vote" and not shape.problem:
            self.shapes.require_one_mode(record.method, shape, record.v)
        term, index, before, entries, commit, commit_term, included, is_pre = shape.read(record.v)
        if term is None or is_pre:
            self.counts["other" if kind == "other" else "pre-vote"] += 1
            return None
        if before is None:  # it names no entry
            index, before = NO_TERM if index is None else index, NO_TERM
        runs, count = self._runs(line, entries) if entries else ((), 0)
        request = TappedRequest(
            kind,
            record.method,
            line,
            record.t,
            sender,
            record.life,
            record.to,
            self.servers[sender] != record.life,
            term,
            index,
            before,
            commit,
            commit_term is not None,
            included,
            runs,
            index + count,
            self.entry(runs[-1][1], line).term if runs else before,
        )
        self.survey.request(request)
        if runs and index <= 1 and kind == "append":
            first = (self.entry(number, line) for number in islice(_numbers(request), 3))
            for placeholders, entry in enumerate(first):
                if entry.term >= self.survey.first_term:
                    self.survey.entries(request, placeholders, entry.command)
                    break
        return request

    def _runs(self, line: int, entries: list[Any]) -> tuple[tuple[tuple[int, int], ...], int]:
        """A list as runs of item numbers, and its length."""
        if isinstance(entries[0], dict):
            first = _INLINE + self._item_count
            for number, entry in enumerate(entries, first):
                self._store(number, entry)
            return ((first, first + len(entries) - 1),), len(entries)
        runs, count = [], 0
        for run in entries:
            first, last = run if type(run) is list and len(run) == 2 else (1, 0)
            if type(first) is not int or type(last) is not int or first > last:
                raise NotUnderstood("its entries are neither objects nor runs of item numbers")
            if last - first >= self._item_count:
                raise MalformedWire(line, f"there are no items {run}", "write them first")
            runs.append((first, last))
            count += last - first + 1
        return tuple(runs), count

    def _deliver(self, line: int, record: DeliverRecord) -> None:
        request, server = (
            self._requests[record.id >> BLOCK_BITS].get(record.id),
            self.owners[record.life],
        )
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
        self.events.recent.append(2 * record.call + DELIVER)

    def _handled(self, line: int, record: HandledRecord) -> None:
        block = self._calls[record.call >> BLOCK_BITS]
        call, value = block.get(record.call), record.v
        if call is not False and not isinstance(call, TappedCall):
            raise MalformedWire(line, f"call {record.call} is not being handled", _IN_ORDER)
        if not call or value is None or value.get("type") == "error":
            block[record.call] = call and UnansweredCall(call)
            return
        request = call.request
        shape = self.shapes.shape(request.method, f"{request.kind} reply", value)
        try:
            term, success, match, following, commit = shape.read(value)
        except NotUnderstood as problem:
            self.doubt(f"the reply to {request.method}", line, problem)
            block[record.call] = UnansweredCall(call)
            return
        term, stated = NO_TERM if term is None else term, NO_TERM
        if match is not None or following is not None or commit is not None:
            stated = max(each for each in (match, following, commit) if each is not None)
        if shape.numbers and success:
            stated = max(stated, *map(value.__getitem__, shape.numbers))
        is_plain = not shape.flags or all(value[name] == usual for name, usual in shape.flags)
        if shape.limits and request.runs and success and is_plain:
            is_plain = not shape.may_be_partial(value, request.index, request.end)
        block[record.call] = TappedReply(
            call,
            line,
            self.servers[request.receiver] == call.life and not record.uncertain,
            term,
            request.kind == "snapshot" and term <= request.term if success is None else success,
            is_plain,
            match,
            following,
            commit,
            stated,
        )
        self.events.recent.append(2 * record.call + HANDLED)

    def _return(self, line: int, record: ReturnRecord) -> None:
        reply = self._calls[record.call >> BLOCK_BITS].get(record.call)
        if type(reply) is TappedReply:
            self.events.recent.append(TappedReturn(record.call, line))
        elif reply is None or isinstance(reply, TappedCall):
            raise MalformedWire(line, f"call {record.call} has not been handled", _IN_ORDER)

    def _apply(self, line: int, record: ApplyRecord) -> None:
        server = self.owners[record.life]
        shape = self.shapes.shape("", "apply", record.v)
        try:
            index, command, is_command, is_snapshot = shape.read(record.v)
        except NotUnderstood as problem:
            self.doubt("an applied value", line, problem)
            return
        if is_command is not False and not is_snapshot and self.servers[server] == record.life:
            applied = TappedApply(server, line, index, command)
            self.counts["applied"] += 1
            if self.survey.first_applied is None and command is not None:
                self.survey.first_applied = applied
            self.events.recent.append(applied)


def _numbers(request: TappedRequest) -> Iterator[int]:
    return chain.from_iterable(range(first, last + 1) for first, last in request.runs)
