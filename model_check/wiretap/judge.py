"""From the records of a wire to its verdict."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from typing import Any

from model_check.wiretap.calls import (
    DELIVER,
    TappedApply,
    TappedReply,
    TappedRequest,
    TappedReturn,
    TappedStart,
)
from model_check.wiretap.checks import REASONS, Citation, FirstBreaches, WireBreach
from model_check.wiretap.commits import CommitChecks
from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.elections import ElectionChecks
from model_check.wiretap.format import NumberedRecords
from model_check.wiretap.hints import StallSigns
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.names import READ_INDEX
from model_check.wiretap.origins import WireOrigins
from model_check.wiretap.promises import PromiseChecks
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.report import (
    QuotedRecord,
    ValueReading,
    WireFinding,
    WireHint,
    WireVerdict,
)
from raft_ref.files.text import listed

_OF_VOTES = frozenset({"VOTE-ONCE", "RESTART-VOTE"})
SELF_CONTAINED = _OF_VOTES | {"ElectionSafety", "StateMachineSafety"}
"""The rules whose breach no other message, and no origin of an index, could excuse."""


def judge_wire(
    records: NumberedRecords, corrections: FieldCorrections | None = None
) -> WireVerdict:
    """Judge one run.

    The records are read once. Memory grows with the number of terms, not with that of the lines.

    Raises:
        MalformedWire: if a record does not fit those before it.
    """
    return judge_recording(WireRecording(records, corrections or FieldCorrections()))


def judge_recording(wire: WireRecording) -> WireVerdict:
    """Judge a run that has been read."""
    corrections = wire.corrections
    origins = wire.survey.origins(corrections.origins)
    checks = _AllChecks(wire, origins)
    reasons = list(_reasons(wire))
    breaches = sorted(checks.breaches.values(), key=lambda each: each.line)
    proved = SELF_CONTAINED - _OF_VOTES if wire.shapes.may_have_pre_votes else SELF_CONTAINED
    findings = [_finding(wire, each) for each in breaches if not reasons or each.rule in proved]
    return WireVerdict(
        verdict="violates" if findings else "inconclusive" if reasons else "conforms",
        findings=findings,
        reasons=reasons,
        hints=() if findings or reasons else list(checks.hints()),
        notes=[*wire.notes, *_unused(wire, corrections)],
        lines=wire.lines,
        reading=[
            ValueReading(method=method, kind=kind, fields=names)
            for (method, kind), names in wire.shapes.reading.items()
        ],
        origins=origins.by_name(),
        reached={
            "servers": len(wire.servers),
            "terms": len(checks.signs.terms),
            "leaders": len(checks.tree.leaders),
            "committed entries": checks.commits.highest - origins.empty,
            "applied commands": wire.counts["applied"],
            "restarts": wire.counts["restarts"],
            "snapshots": wire.counts["snapshot"],
            "pre-votes": wire.counts["pre-vote"],
        },
    )


class _AllChecks:
    """Takes the events of a wire through all checks."""

    def __init__(self, wire: WireRecording, origins: WireOrigins) -> None:
        self.breaches = breaches = FirstBreaches()
        self.tree = tree = EntryTree(wire, origins, breaches)
        reads = any(READ_INDEX.search(method) for method, _ in wire.shapes.reading)
        commits = CommitChecks(len(wire.servers), origins, tree, breaches, has_read_indexes=reads)
        self.commits = commits
        self.signs = StallSigns(tree, commits)
        elections = ElectionChecks(len(wire.servers), breaches)
        self._promises = promises = PromiseChecks(origins, tree, commits, breaches)
        for event in wire.events:
            if type(event) is int:
                if event & 1 == DELIVER:
                    call = wire.call(event >> 1)
                    is_stale = elections.deliver(call)
                    commits.deliver(call)
                    if call.request.kind != "vote":
                        promises.deliver(call, is_stale=is_stale)
                else:
                    self._handled(wire.reply(event >> 1), elections)
            elif type(event) is TappedRequest:
                self._sent(event, elections)
            elif type(event) is TappedReturn:
                reply = wire.reply(event.call)
                commits.returned(reply, event.line)
                if reply.call.request.kind == "vote":
                    elections.returned(reply, event.line)
            elif type(event) is TappedApply:
                commits.apply(event, elections.terms[event.server])
            elif type(event) is TappedStart:
                elections.up(event)
                promises.servers[event.server].started = event.line
        commits.finish()
        promises.finish()

    def hints(self) -> Iterator[WireHint]:
        yield from self.signs.hints()
        if reply := self._promises.unchecked_heartbeat:
            request = reply.call.request
            yield WireHint(
                kind="unchecked-heartbeat",
                text=f"server {request.receiver} accepts a heartbeat after entry {request.index}, "
                "which has never reached it. That is safe only if nobody relies on it (§5.3)",
                lines=[request.line, reply.line],
            )
        if lines := self._promises.refused_again:
            yield WireHint(
                kind="refuses-acknowledged",
                text="a follower rejects a request after an entry that it has acknowledged in this "
                "term. It may have lost it, unless it rejects late requests on purpose (§5.3)",
                lines=lines,
            )

    def _sent(self, request: TappedRequest, elections: ElectionChecks) -> None:
        elections.send(request)
        if request.kind == "vote":
            self._promises.vote(request.sender, request, request.line)
            self.signs.campaign(request)
        else:
            self.commits.send(request)

    def _handled(self, reply: TappedReply, elections: ElectionChecks) -> None:
        request = reply.call.request
        if reply.is_binding:
            acknowledges = request.kind == "append" and self._promises.handled(reply)
            elections.handled(reply, acknowledges=acknowledges)
            if request.kind != "vote":
                self.signs.handled(reply)
            elif reply.success:
                self._promises.vote(request.receiver, request, reply.line)
        self.commits.handled(reply)


def _reasons(wire: WireRecording) -> Iterator[str]:
    first = wire.survey.first
    others = [method for method, kind in wire.shapes.reading if kind == "other"]
    if first is None and others:
        yield (
            f"no request is known as a RequestVote or an AppendEntries; if any of {listed(others)} "
            "is one, name its kind under [methods] in --fields"
        )
    yield from wire.doubts.values()
    if first is None:
        if not (wire.doubts or others):
            yield "it has no RequestVote and no AppendEntries"
    elif not wire.survey.is_new_cluster and not wire.doubts:
        yield (
            f"its first request, in line {first.line}, is no RequestVote of an empty log: record a "
            "new cluster from its start"
        )
    elif wire.counts["applied"] and not (wire.counts["append"] or wire.doubts):
        yield "commands are applied, but no request is known as an AppendEntries"


def _unused(wire: WireRecording, corrections: FieldCorrections) -> Iterator[str]:
    if wire.shapes.unread_lists:
        yield f"these lists in requests were not read: {listed(wire.shapes.unread_lists)}"
    reading = wire.shapes.reading
    used = {(kind, role) for (_, kind), names in reading.items() for role in names}
    for kind, roles in corrections.fields.items():
        for role, name in roles.items():
            if name and (kind, role) not in used:
                yield f"--fields names {name} for {kind}, but no such value was read"
    for method in sorted(corrections.methods.keys() - {method for method, _ in reading}):
        yield f"--fields names the method {method}, but no such request was read"


def _finding(wire: WireRecording, breach: WireBreach) -> WireFinding:
    return WireFinding(
        rule=breach.rule,
        line=breach.line,
        summary=breach.summary,
        explanation=REASONS[breach.rule],
        messages=[quoted(wire, each) for each in breach.citations],
    )


def quoted(wire: WireRecording, citation: Citation) -> QuotedRecord:
    """A line with its own field names."""
    line, remark = citation
    record = wire.record(line)
    request, fields = wire.request_of(record), dict(record.get("v") or {})
    if request is None:
        source, destination = record.get("server", wire.owners.get(record.get("life", 0))), None
    elif record["e"] in ("send", "deliver"):
        source, destination = request.sender, str(request.receiver)
        if fields and request.runs:
            name = wire.shapes.reading.get((request.method, request.kind), {}).get("entries")
            fields |= {name: _first_and_last(wire, request)} if name in fields else {}
    else:
        source, destination = request.receiver, str(request.sender)
        fields = wire.record(wire.reply(record["call"]).line).get("v") or {}
    return QuotedRecord(
        line=line,
        time=record.get("t"),
        event=record["e"],
        source=str(source),
        destination=destination,
        method=request.method if request else None,
        fields=fields,
        remark=remark,
    )


def _first_and_last(wire: WireRecording, request: TappedRequest) -> list[Any]:
    items, count = wire.items(request), request.end - request.index
    if count <= 3:
        return list(items)
    return [next(items), f"... {count - 2:,} more", *deque(items, maxlen=1)]
