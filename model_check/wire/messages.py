"""Translates an implementation's recorded messages into the requests and replies of Figure 2.

For example, ``Raft.AppendEntries`` with ``{"Term": 2, "PrevIdx": 4, ...}`` becomes a
`TappedRequest` of the kind `append`. A message's *shape* says which of its fields has which role.
The one-way messages of etcd raft and raft-rs have fixed fields, and their responses are read like
requests.

A *life* is one run of a server, from a start to a crash. `NO_TERM` stands for an absent term or
index.
"""

from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from typing import Any

from model_check.encoding.parts import MOST
from model_check.inputs.loggers import plain
from model_check.wire.calls import (
    LEADER_REQUESTS,
    NO_TERM,
    EntryIndexTerm,
    MemberChange,
    TappedCall,
    TappedReply,
    TappedRequest,
)
from model_check.wire.configurations import configuration_in
from model_check.wire.corrections import FieldCorrections
from model_check.wire.entries import EntryTable
from model_check.wire.format import SendRecord, ServerLabel, out_of_range
from model_check.wire.one_way import OneWayShape, one_way_kind, one_way_shape
from model_check.wire.origins import OriginEvidence
from model_check.wire.roster import WireRoster
from model_check.wire.shapes import ShapeTable, ValueShape, leaf_fields
from raft_ref.support.field_names import (
    CHUNK_FIELD,
    LAST_CHUNK_FLAG,
    REFUSING_FLAG,
    TRANSFER,
    TRANSFER_FLAG,
)

_MOST_NOTES = 20


class MessageReader:
    """Parses messages, and collects the elections, leadership transfers and snapshot configurations
    that the checks look up later."""

    def __init__(self, corrections: FieldCorrections, roster: WireRoster, notes: list[str]) -> None:
        self._roster = roster
        self._notes = notes
        self.shapes = ShapeTable(corrections)
        self.origin_evidence = OriginEvidence()
        self.entries = EntryTable(self.shapes)
        self.counts: dict[str, int] = defaultdict(int)
        self.is_one_way = False
        """Whether some message is a one-way message of etcd raft or raft-rs."""
        self.campaigns: dict[tuple[ServerLabel, int], TappedRequest] = {}
        """By server and term, the first RequestVote of the life that leads, or else the last."""
        self._led: set[tuple[ServerLabel, int]] = set()
        self.transfers: set[tuple[ServerLabel, int]] = set()
        """The candidate and term of each election that is marked as a leadership transfer."""
        self.snapshots: dict[EntryIndexTerm, tuple[MemberChange, int]] = {}
        """The configuration and the line of snapshots, by their last entry. A snapshot with the
        same term and configuration as the one before is left out."""
        self._last_snapshot: tuple[int, MemberChange] | None = None
        self.may_have_chunks = False
        """Whether some InstallSnapshot has a field by which it may be only part of a snapshot."""
        self.marks_last_chunk = False
        """Whether some InstallSnapshot has a flag such as ``done``."""

    def request(self, line: int, record: SendRecord, sender: ServerLabel) -> TappedRequest | None:
        """Parse the message of a ``send`` record. Return None if no check needs it.

        Raises:
            NotUnderstood: if it cannot be read without a guess.
        """
        method = record.method
        value = record.v
        if (named := one_way_kind(method)) and (form := one_way_shape(named, tuple(value))):
            return self._parse_one_way(line, record, sender, form)
        shape = self.shapes.shape(method, "", value)
        # Numbers may be quoted, as in protobuf's JSON.
        if shape.problem or self.shapes.is_quoted:
            shape, value = self.shapes.unquoted(method, "", value)
        if (kind := shape.kind) != "append":
            if kind == "other" and not shape.problem:
                is_transfer = TRANSFER.search(plain(method)) is not None
                return (
                    self._build_request(line, record, sender, "transfer") if is_transfer else None
                )
            if kind == "pre-vote":
                return self._parse_pre_vote(line, record, sender)
            if kind == "vote" and not shape.problem:
                self.shapes.require_one_mode(method, shape, value)
        term, index, index_term, entries, commit, commit_term, included, is_pre = shape.read(value)
        # A request without the term of an entry, such as a bare heartbeat, names no entry.
        if index_term is None:
            index = NO_TERM if index is None else index
            index_term = NO_TERM
        kind = "pre-vote" if is_pre else kind
        request = self._build_request(
            line, record, sender, kind, term, (index, index_term), commit, entries
        )
        request.has_commit_term = commit_term is not None
        request.snapshot_index = included
        if kind in ("vote", "snapshot"):
            self._note_extra_fields(request, shape, value)
        return request

    def reply(
        self, line: int, call: TappedCall, value: dict[str, Any], *, is_binding: bool
    ) -> TappedReply | None:
        """Parse the reply of a ``handled`` record. Return None if no check needs it.

        A reply ``is_binding`` if it may serve as evidence against its server.

        Raises:
            NotUnderstood: if it cannot be read without a guess.
        """
        request = call.request
        if (kind := request.kind) not in LEADER_REQUESTS and kind != "vote":
            # Of the remaining replies, only those to pre-votes are kept, and they are never
            # binding.
            may_grant = _may_grant(value)
            reply = TappedReply(
                call,
                line,
                is_binding=False,
                term=NO_TERM,
                success=may_grant,
                is_plain=True,
                match_index=None,
                next_index=None,
                commit=None,
                stated=0,
            )
            return reply if kind == "pre-vote" else None
        shape = self.shapes.shape(request.method, f"{kind} reply", value)
        if self.shapes.is_quoted:
            shape, value = self.shapes.unquoted(request.method, f"{kind} reply", value)
        term, success, match, next_index, commit = shape.read(value)
        term = NO_TERM if term is None else term
        stated = NO_TERM
        if term > MOST:
            raise out_of_range(line)
        # `stated` becomes the highest number in the reply that may be an index of its server's log.
        if match is not None or next_index is not None or commit is not None:
            stated = max(number for number in (match, next_index, commit) if number is not None)
        if shape.numbers and success:
            stated = max(stated, *map(value.__getitem__, shape.numbers))
        # A success is plain if no further flag or number may restrict it to some of the request's
        # entries (`runs`).
        is_plain = not shape.flags or all(value[name] == usual for name, usual in shape.flags)
        if shape.limits and request.runs and success and is_plain:
            is_plain = not shape.may_be_partial(value, request.index, request.end)
        has_flag = success is not None
        if not has_flag:
            # The reply of Figure 13 has only a term. In other replies, an omitted flag is false.
            success = kind == "snapshot" and term <= request.term
        return TappedReply(
            call,
            line,
            is_binding,
            term,
            success,
            is_plain,
            match,
            next_index,
            commit,
            stated,
            has_flag,
        )

    def missing_roles(self) -> Iterator[tuple[str, str]]:
        """Yield each kind of message in which entries or a success flag were never found, with a
        reason.

        Encoders may leave out an empty list or a false flag, but not from every message. So the
        field probably has a name that was not recognised.
        """
        needed = {"append": "entries", "append reply": "success", "vote reply": "success"}
        reading = self.shapes.reading
        has_entries = any(
            "entries" in names for (_, kind), names in reading.items() if kind == "append"
        )
        for (method, kind), names in reading.items():
            # Entries may be absent from a separate heartbeat method, if another method has them,
            # and from one-way messages, whose field names are fixed.
            is_heartbeat = has_entries and "beat" in method.lower() and kind == "append"
            is_known = kind == "append" and self.is_one_way and one_way_kind(method)
            if kind in needed and needed[kind] not in names and not (is_heartbeat or is_known):
                what = f"the reply to {method}" if kind.endswith("reply") else method
                yield what, f"no field is known as {needed[kind]}"

    def _build_request(
        self,
        line: int,
        record: SendRecord,
        sender: ServerLabel,
        kind: str,
        term: int = NO_TERM,
        named: EntryIndexTerm = (NO_TERM, NO_TERM),
        commit: int | None = None,
        entries: list[Any] | None = None,
    ) -> TappedRequest:
        """Build a request from parsed fields, and record what it shows of where indexes begin."""
        index, index_term = named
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
            self._roster.lives[sender] != record.life,  # is_after_crash
            term,
            index,
            index_term,
            commit,
            False,  # has_commit_term; the callers set this and the next field
            None,  # snapshot_index
            runs,
            index + count,  # end
            self.entries.entry(runs[-1][1], line).term if runs else index_term,  # end_term
        )
        signs = self.origin_evidence
        if kind in LEADER_REQUESTS:
            self._led.add((sender, term))
            signs.request(request)
            # The first few entries show whether the log begins with a dummy entry.
            if runs and (index <= 1 or not signs.has_plain_entries) and kind == "append":
                signs.entries(request, islice(self.entries.of(request), 3))
            if runs and index_term == 0:
                signs.entries_after_term_0(request, self.entries.of(request))
        elif kind == "vote":
            signs.request(request)
            first = self.campaigns.setdefault((sender, term), request)
            # A crash may end an election before its term is stored.
            if first.life != request.life and (sender, term) not in self._led:
                self.campaigns[sender, term] = request
        return request

    def _parse_one_way(
        self, line: int, record: SendRecord, sender: ServerLabel, shape: OneWayShape
    ) -> TappedRequest | None:
        """Parse a message of etcd raft or raft-rs, and record the ids of its sender and
        receiver."""
        self.shapes.note(record.method, shape.kind, shape.roles)
        kind, term, index, index_term, commit, entries, members, is_transfer, hint = shape.read(
            record.v
        )
        if kind == "other":  # a forwarded request may be from another server than its sender
            return None
        self.is_one_way = self.entries.has_etcd_types = True
        if (name := shape.id_of("from", record.v)) is not None:
            self._roster.sends_as(record.life, name)
        if (name := shape.id_of("to", record.v)) is not None:
            self._roster.ids[name] = record.to
        request = self._build_request(
            line, record, sender, kind, term, (index, index_term), commit, entries
        )
        request.hint = hint
        if kind == "snapshot":
            request.snapshot_index = index
            self._note_snapshot(request, members)
        if is_transfer:
            self.transfers.add((sender, term))
        return request

    def _parse_pre_vote(
        self, line: int, record: SendRecord, sender: ServerLabel
    ) -> TappedRequest | None:
        """Parse a pre-vote request. If it is not understood, only tell the user so."""
        shape, value = self.shapes.unquoted(record.method, "pre-vote", record.v)
        if shape.problem:  # Raft is safe whatever its pre-votes say
            self.counts["pre-vote"] += 1
            note = f"{record.method} is not checked, since its fields are not understood"
            if note not in self._notes and len(self._notes) < _MOST_NOTES:
                self._notes.append(note)
            return None
        term, index, index_term, *_ = shape.read(value)
        named = index, NO_TERM if index_term is None else index_term
        return self._build_request(line, record, sender, "pre-vote", term, named)

    def _note_extra_fields(
        self, request: TappedRequest, shape: ValueShape, value: dict[str, Any]
    ) -> None:
        """Record the configuration and the chunking of a snapshot, or the flag of a leadership
        transfer in a RequestVote."""
        if request.kind == "snapshot":
            for name in shape.membership_fields:
                self._note_snapshot(request, configuration_in(value[name]))
            self._note_chunk(request, value)
        elif any(
            flag is True and TRANSFER_FLAG.fullmatch(plain(name)) for name, flag in value.items()
        ):
            self.transfers.add((request.sender, request.term))

    def _note_chunk(self, request: TappedRequest, value: dict[str, Any]) -> None:
        for path, content in leaf_fields(value):
            if self.shapes.ignored.isdisjoint(path):
                name = plain(path[-1])
                is_flag = type(content) is bool
                self.may_have_chunks |= is_flag or CHUNK_FIELD.search(name) is not None
                # A nested flag may belong to the state machine.
                if is_flag and len(path) == 1 and LAST_CHUNK_FLAG.fullmatch(name):
                    self.marks_last_chunk = True
                    request.is_last_chunk = content

    def _note_snapshot(self, request: TappedRequest, members: MemberChange | None) -> None:
        if members and members.voters and (request.index_term, members) != self._last_snapshot:
            self._last_snapshot = request.index_term, members
            self.snapshots[request.index, request.index_term] = members, request.line


def _may_grant(reply: dict[str, Any]) -> bool:
    """Return whether the reply to a pre-vote may be a grant. It often has the flags of a vote too,
    so it is a refusal only if all flags are false, and none is named like ``Reject``."""
    flags = {name: value for name, value in reply.items() if type(value) is bool}
    return not flags or any(
        value or REFUSING_FLAG.search(plain(name)) for name, value in flags.items()
    )
