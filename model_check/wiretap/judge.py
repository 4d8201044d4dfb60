"""From the records of a wire to its verdict."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from typing import Any

from model_check.wiretap.all_checks import AllChecks
from model_check.wiretap.calls import TappedRequest
from model_check.wiretap.checks import REASONS, Citation, WireBreach
from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.format import NumberedRecords
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.report import QuotedRecord, ValueReading, WireFinding, WireVerdict
from raft_ref.files.text import listed, shortened

_OF_VOTES = frozenset({"VOTE-ONCE", "RESTART-VOTE"})
SELF_CONTAINED = _OF_VOTES | {"ElectionSafety", "StateMachineSafety"}
"""The rules whose breach no other message, and no origin of an index, could excuse."""
_DESPITE_GAPS = SELF_CONTAINED | {
    "LogMatching",
    "LeaderCompleteness",
    "LEADER-APPEND-ONLY",
    "APPEND-TRUTHFUL",
    "RESTART-TERM",
}
"""The rules whose breaches are proved even if messages are missing."""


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
    checks = AllChecks(wire)
    doubts, withheld = list(_reasons(wire)), list(checks.findings.withheld.values())
    breaches = sorted(checks.findings.breaches.values(), key=lambda each: each.line)
    if doubts:
        proved = SELF_CONTAINED - _OF_VOTES if wire.shapes.may_have_pre_votes else SELF_CONTAINED
        breaches, withheld = [each for each in breaches if each.rule in proved], []
    if wire.gap:
        line, why = wire.gap
        gap = f"from line {line} on, messages may be missing"
        withheld.insert(0, f"{gap}: {shortened(why, 200)}" if why else gap)
        breaches = [it for it in breaches if it.rule in _DESPITE_GAPS or it.citations[-1][0] < line]
    notes = [*wire.notes, *checks.findings.notes, *_unused(wire, wire.corrections)]
    if checks.past and not doubts:
        notes.insert(0, checks.past.note(has_origins=_has_origins(wire)))
    hidden_change = checks.findings.withheld.get("hidden-change")
    return WireVerdict(
        verdict="violates" if breaches else "inconclusive" if doubts or withheld else "conforms",
        findings=[_finding(wire, each) for each in breaches],
        reasons=[*doubts, *withheld],
        withheld=withheld,
        unread=list(wire.doubts.values()),
        hidden_changes=[hidden_change] if hidden_change and not doubts else [],
        hints=() if breaches or doubts else list(checks.hints()),
        notes=notes,
        lines=wire.lines,
        reading=[
            ValueReading(method=method, kind=kind, fields=names)
            for (method, kind), names in wire.shapes.reading.items()
        ],
        origins=wire.origins.by_name(),
        reached={
            "servers": len(wire.servers),
            "terms": len(checks.signs.terms),
            "leaders": len(checks.tree.leaders),
            "committed entries": checks.knowledge.highest - wire.start_index,
            "applied commands": wire.counts["applied"],
            "restarts": wire.counts["restarts"],
            "snapshots": wire.counts["snapshot"],
            "pre-votes": wire.counts["pre-vote"],
            "membership changes": checks.members.changes,
        },
    )


def _has_origins(wire: WireRecording) -> bool:
    return wire.messages.is_one_way or wire.survey.begins_empty or bool(wire.corrections.origins)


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
    elif wire.survey.has_unusual_start and not (_has_origins(wire) or wire.doubts):
        yield (
            f"its first request, in line {first.line}, is no RequestVote of an empty log, and it "
            "does not count as the paper does: give [origins] in --fields"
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
        key=breach.key,
        line=breach.line,
        summary=breach.summary,
        explanation=REASONS[breach.rule],
        alternative=breach.alternative,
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
    items, count = wire.entries.recorded(request), request.end - request.index
    if count <= 3:
        return list(items)
    return [next(items), f"... {count - 2:,} more", *deque(items, maxlen=1)]
