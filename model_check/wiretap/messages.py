"""Reads requests, replies and one-way messages in the terms of Figure 2."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from typing import Any

from model_check.oracle.wire.parts import MOST
from model_check.wiretap.calls import (
    NO_TERM,
    OF_LEADERS,
    EntryPlace,
    MemberChange,
    TappedCall,
    TappedReply,
    TappedRequest,
)
from model_check.wiretap.configurations import configuration_in
from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.entries import EntryTable
from model_check.wiretap.format import SendRecord, ServerLabel, out_of_range
from model_check.wiretap.names import HARMLESS_FLAG, REFUSING_FLAG, TRANSFER
from model_check.wiretap.one_way import OneWayShape, one_way_kind, one_way_shape
from model_check.wiretap.origins import OriginSurvey
from model_check.wiretap.roster import WireRoster
from model_check.wiretap.shapes import ShapeTable, ValueShape
from raft_ref.files.loggers import plain

_MOST_NOTES = 20


class MessageReader:
    """Reads the values of messages. It keeps only what grows with terms and configurations."""

    def __init__(self, corrections: FieldCorrections, roster: WireRoster, notes: list[str]) -> None:
        self._roster, self._notes = roster, notes
        self.shapes, self.survey = ShapeTable(corrections), OriginSurvey()
        self.entries = EntryTable(self.shapes)
        self.counts: dict[str, int] = defaultdict(int)
        self.is_one_way = False
        """Whether some message is a one-way message of etcd raft or raft-rs."""
        self.campaigns: dict[tuple[ServerLabel, int], TappedRequest] = {}
        """By server and term, the first RequestVote."""
        self.transfers: set[tuple[ServerLabel, int]] = set()
        """The campaigns whose requests say that a leader has asked for them."""
        self.snapshots: dict[EntryPlace, tuple[MemberChange, int]] = {}
        """By its last entry, the configuration and the line of each snapshot that brings news."""
        self._last_snapshot: tuple[int, MemberChange] | None = None

    def request(self, line: int, record: SendRecord, sender: ServerLabel) -> TappedRequest | None:
        """The message of a line ``send``; None if no check looks at it.

        Raises:
            NotUnderstood: if it cannot be read without a guess.
        """
        method, value = record.method, record.v
        if (named := one_way_kind(method)) and (form := one_way_shape(named, tuple(value))):
            return self._one_way(line, record, sender, form)
        shape = self.shapes.shape(method, "", value)
        if shape.problem or self.shapes.is_quoted:
            shape, value = self.shapes.unquoted(method, "", value)
        if (kind := shape.kind) != "append":
            if kind == "other" and not shape.problem:
                is_transfer = TRANSFER.search(plain(method)) is not None
                return self._tapped(line, record, sender, "transfer") if is_transfer else None
            if kind == "pre-vote":
                return self._pre_vote(line, record, sender)
            if kind == "vote" and not shape.problem:
                self.shapes.require_one_mode(method, shape, value)
        term, index, before, entries, commit, commit_term, included, is_pre = shape.read(value)
        if before is None:  # it names no entry
            index, before = NO_TERM if index is None else index, NO_TERM
        kind = "pre-vote" if is_pre else kind
        request = self._tapped(line, record, sender, kind, term, (index, before), commit, entries)
        request.has_commit_term, request.snapshot_index = commit_term is not None, included
        if kind in ("vote", "snapshot"):
            self._note_marks(request, shape, value)
        return request

    def reply(
        self, line: int, call: TappedCall, value: dict[str, Any], *, is_binding: bool
    ) -> TappedReply | None:
        """The reply of a line ``handled``; None if no check looks at it.

        Raises:
            NotUnderstood: if it cannot be read without a guess.
        """
        request = call.request
        if (kind := request.kind) not in OF_LEADERS and kind != "vote":
            may_grant = _may_grant(value)
            reply = TappedReply(call, line, False, NO_TERM, may_grant, True, None, None, None, 0)
            return reply if kind == "pre-vote" else None
        shape = self.shapes.shape(request.method, f"{kind} reply", value)
        if self.shapes.is_quoted:
            shape, value = self.shapes.unquoted(request.method, f"{kind} reply", value)
        term, success, match, following, commit = shape.read(value)
        term, stated = NO_TERM if term is None else term, NO_TERM
        if term > MOST:
            raise out_of_range(line)
        if match is not None or following is not None or commit is not None:
            stated = max(each for each in (match, following, commit) if each is not None)
        if shape.numbers and success:
            stated = max(stated, *map(value.__getitem__, shape.numbers))
        is_plain = not shape.flags or all(value[name] == usual for name, usual in shape.flags)
        if shape.limits and request.runs and success and is_plain:
            is_plain = not shape.may_be_partial(value, request.index, request.end)
        if success is None:
            success = kind == "snapshot" and term <= request.term
        return TappedReply(
            call, line, is_binding, term, success, is_plain, match, following, commit, stated
        )

    def missing_roles(self) -> Iterator[tuple[str, str]]:
        """Encoders may leave out an empty list or a false flag, but not from every message. Gives
        each kind of value that always lacks one, and the reason."""
        needed = {"append": "entries", "append reply": "success", "vote reply": "success"}
        reading = self.shapes.reading
        has_entries = any("entries" in reading[each] for each in reading if each[1] == "append")
        for (method, kind), names in reading.items():
            is_heartbeat = has_entries and "beat" in method.lower() and kind == "append"
            is_known = kind == "append" and self.is_one_way and one_way_kind(method)
            if kind in needed and needed[kind] not in names and not (is_heartbeat or is_known):
                what = f"the reply to {method}" if kind.endswith("reply") else method
                yield what, f"no field is known as {needed[kind]}"

    def _tapped(
        self,
        line: int,
        record: SendRecord,
        sender: ServerLabel,
        kind: str,
        term: int = NO_TERM,
        named: EntryPlace = (NO_TERM, NO_TERM),
        commit: int | None = None,
        entries: list[Any] | None = None,
    ) -> TappedRequest:
        index, before = named
        runs, count = self.entries.runs(line, entries) if entries else ((), 0)
        if term > MOST or index > MOST:
            raise out_of_range(line)
        request = TappedRequest(
            kind,
            record.method,
            line,
            record.t,
            sender,
            record.life,
            record.to,
            self._roster.lives[sender] != record.life,
            term,
            index,
            before,
            commit,
            False,
            None,
            runs,
            index + count,
            self.entries.entry(runs[-1][1], line).term if runs else before,
        )
        survey = self.survey
        if kind in OF_LEADERS:
            survey.request(request)
            if runs and (index <= 1 or not survey.has_plain_entries) and kind == "append":
                survey.entries(request, islice(self.entries.of(request), 3))
        elif kind == "vote":
            survey.request(request)
            self.campaigns.setdefault((sender, term), request)
        return request

    def _one_way(
        self, line: int, record: SendRecord, sender: ServerLabel, shape: OneWayShape
    ) -> TappedRequest | None:
        self.shapes.note(record.method, shape.kind, shape.roles)
        kind, term, index, before, commit, entries, members, is_transfer, hint = shape.read(
            record.v
        )
        if kind == "other":  # a forwarded request may be from another server than its sender
            return None
        self.is_one_way = self.entries.has_etcd_types = True
        if (name := shape.id_of("from", record.v)) is not None:
            self._roster.sends_as(record.life, name)
        if (name := shape.id_of("to", record.v)) is not None:
            self._roster.ids[name] = record.to
        request = self._tapped(line, record, sender, kind, term, (index, before), commit, entries)
        request.hint = hint
        if kind == "snapshot":
            request.snapshot_index = index
            self._note_snapshot(request, members)
        if is_transfer:
            self.transfers.add((sender, term))
        return request

    def _pre_vote(self, line: int, record: SendRecord, sender: ServerLabel) -> TappedRequest | None:
        shape, value = self.shapes.unquoted(record.method, "pre-vote", record.v)
        if shape.problem:  # Raft is safe whatever its pre-votes say
            self.counts["pre-vote"] += 1
            note = f"{record.method} is not checked, since its fields are not understood"
            if note not in self._notes and len(self._notes) < _MOST_NOTES:
                self._notes.append(note)
            return None
        term, index, before, *_ = shape.read(value)
        named = index, NO_TERM if before is None else before
        return self._tapped(line, record, sender, "pre-vote", term, named)

    def _note_marks(self, request: TappedRequest, shape: ValueShape, value: dict[str, Any]) -> None:
        if request.kind == "snapshot":
            for name in shape.of_members:
                self._note_snapshot(request, configuration_in(value[name]))
        elif any(each is True and HARMLESS_FLAG.fullmatch(plain(it)) for it, each in value.items()):
            self.transfers.add((request.sender, request.term))

    def _note_snapshot(self, request: TappedRequest, members: MemberChange | None) -> None:
        if members and members.voters and (request.index_term, members) != self._last_snapshot:
            self._last_snapshot = request.index_term, members
            self.snapshots[request.index, request.index_term] = members, request.line


def _may_grant(reply: dict[str, Any]) -> bool:
    """Whether the reply to a pre-vote may be a grant. It often has the fields of a vote, too."""
    flags = {name: value for name, value in reply.items() if type(value) is bool}
    return not flags or any(value or REFUSING_FLAG.search(plain(it)) for it, value in flags.items())
