"""Checks a *wire*, a recording of a Raft cluster's messages, and builds the verdict on it.

`WireRecording` parses the records, and `AllChecks` finds violations. This module keeps the
violations that are proved, and quotes their evidence. If messages were not understood or are
missing, most rules prove nothing: a leader that seems to lack a vote may have received it in such a
message. Two leaders of one term remain a violation. Without such a violation, the verdict is then
``inconclusive``.
"""

from collections import deque
from collections.abc import Iterator
from typing import Any

from model_check.wire.all_checks import AllChecks
from model_check.wire.calls import TappedRequest
from model_check.wire.checks import REASONS, Allowance, Citation, WireViolation
from model_check.wire.corrections import FieldCorrections
from model_check.wire.format import NumberedRecords
from model_check.wire.milestones import wire_milestones
from model_check.wire.recording import Misreading, WireRecording
from model_check.wire.report import (
    QuotedRecord,
    ValueReading,
    WireFinding,
    WireVerdict,
    WireVerdictName,
)
from raft_ref.support.text import listed, shortened

_DOUBLE_VOTE_RULES = frozenset({"VOTE-ONCE", "RESTART-VOTE"})
"""The rules that would give false positives if pre-votes were mistaken for votes."""
SELF_CONTAINED = _DOUBLE_VOTE_RULES | {"ElectionSafety", "StateMachineSafety"}
"""The rules whose violations hold whatever other messages say, and wherever indexes begin."""
_DESPITE_GAPS = SELF_CONTAINED | {
    "LogMatching",
    "LeaderCompleteness",
    "LEADER-APPEND-ONLY",
    "APPEND-TRUTHFUL",
    "RESTART-TERM",
}
"""The rules whose violations are proved even if messages are missing."""


def check_wire(
    records: NumberedRecords, corrections: FieldCorrections | None = None
) -> WireVerdict:
    """Parse and check the records of one run, and return the verdict.

    The records are read once. Memory grows with the number of terms, not with the number of lines.

    Raises:
        MalformedWire: if a record does not fit those before it.
    """
    return check_recording(WireRecording(records, corrections or FieldCorrections()))


def check_recording(wire: WireRecording, allowance: Allowance | None = None) -> WireVerdict:
    """Check a parsed recording, and return the verdict."""
    checks = AllChecks(wire, allowance)
    problems = list(_parsing_problems(wire))
    # The possible violations that the checks could not prove, each as a reason in words.
    withheld = list(checks.findings.withheld.values())
    violations = sorted(checks.findings.violations.values(), key=lambda violation: violation.line)
    if problems:
        proved = SELF_CONTAINED
        if wire.shapes.may_have_pre_votes:
            proved = SELF_CONTAINED - _DOUBLE_VOTE_RULES
        violations = [violation for violation in violations if violation.rule in proved]
        withheld = []
    if wire.gap:
        line, why = wire.gap
        gap = f"from line {line} on, messages may be missing"
        withheld.insert(0, f"{gap}: {shortened(why, 200)}" if why else gap)
        # A violation also stands if its last line of evidence precedes the gap.
        violations = [
            violation
            for violation in violations
            if violation.rule in _DESPITE_GAPS or violation.citations[-1][0] < line
        ]
    notes = [
        *wire.notes,
        *checks.findings.notes.values(),
        *_notes_on_unused_input(wire, wire.corrections),
    ]
    if checks.late_start and not problems:
        notes.insert(0, checks.late_start.note(has_origins=_has_origins(wire)))
    hidden_change = checks.findings.withheld.get("hidden-change")
    otherwise: WireVerdictName = "inconclusive" if problems or withheld else "conforms"
    return WireVerdict(
        verdict="violates" if violations else otherwise,
        findings=[_finding(wire, violation) for violation in violations],
        reasons=[*map(str, problems), *withheld],
        withheld=withheld,
        unread=[*map(str, wire.unread.values())],
        misread=problems[0].cause if problems else "",
        hidden_changes=[hidden_change] if hidden_change and not problems else [],
        hints=() if violations or problems else list(checks.hints()),
        notes=notes,
        lines=wire.lines,
        reading=[
            ValueReading(method=method, kind=kind, fields=names)
            for (method, kind), names in wire.shapes.reading.items()
        ],
        origins=wire.origins.by_name(),
        milestones=wire_milestones(wire, checks),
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
    """Return whether the origins are known: from etcd's protocol, an empty log, or the user."""
    return (
        wire.messages.is_one_way
        or wire.origin_evidence.begins_empty
        or bool(wire.corrections.origins)
    )


def _parsing_problems(wire: WireRecording) -> Iterator[Misreading]:
    """Yield the reasons why the recording may have been misread."""
    first = wire.origin_evidence.first
    others = [method for method, kind in wire.shapes.reading if kind == "other"]
    if first is None and others:
        yield Misreading(
            "no request is known as a RequestVote or an AppendEntries",
            remedy=f"if any of {listed(others)} is one, name its kind under [methods] in --fields",
        )
    yield from wire.unread.values()
    if first is None:
        if not (wire.unread or others):
            yield Misreading("it has no RequestVote and no AppendEntries")
    # The start is unusual if numbering differs from the paper's, as with leaderCommit=-1.
    elif wire.origin_evidence.has_unusual_start and not (_has_origins(wire) or wire.unread):
        yield Misreading(
            "its terms or indexes begin lower than in the paper, and its first request, in line "
            f"{first.line}, is not a RequestVote that shows an empty log",
            remedy="give each index's value for an empty log under [origins] in --fields",
        )
    elif wire.counts["applied"] and not (wire.counts["append"] or wire.unread):
        yield Misreading("commands are applied, but no request is known as an AppendEntries")


def _notes_on_unused_input(wire: WireRecording, corrections: FieldCorrections) -> Iterator[str]:
    """Yield notes on lists in requests that were not read, and on corrections that matched
    nothing."""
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


def _finding(wire: WireRecording, violation: WireViolation) -> WireFinding:
    """Return a violation as the report has it: with the rule's explanation and the quoted
    evidence."""
    return WireFinding(
        rule=violation.rule,
        key=violation.key,
        line=violation.line,
        summary=violation.summary,
        explanation=REASONS[violation.rule],
        alternative=violation.alternative,
        messages=[quoted(wire, citation) for citation in violation.citations],
    )


def quoted(wire: WireRecording, citation: Citation) -> QuotedRecord:
    """Return a cited record with its sender, its receiver, and the implementation's own fields."""
    line, remark = citation
    record = wire.record(line)
    request = wire.request_of(record)
    fields = dict(record.get("v") or {})
    if request is None:  # a record about one server, such as a start or an apply
        source, destination = record.get("server", wire.owners.get(record.get("life", 0))), None
    elif record["e"] in ("send", "deliver"):
        source, destination = request.sender, str(request.receiver)
        if fields and request.runs:
            name = wire.shapes.reading.get((request.method, request.kind), {}).get("entries")
            fields |= {name: _abridged_entries(wire, request)} if name in fields else {}
    else:  # a reply, which travels back; only its ``handled`` record has the fields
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


def _abridged_entries(wire: WireRecording, request: TappedRequest) -> list[Any]:
    """Return a request's entries as recorded; of more than three, only the first and the last."""
    items = wire.entries.recorded(request)
    count = request.end - request.index
    if count <= 3:
        return list(items)
    return [next(items), f"... {count - 2:,} more", *deque(items, maxlen=1)]
