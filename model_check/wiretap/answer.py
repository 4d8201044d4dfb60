"""The default answer of ``raft-ref wire``, and the parts that ``lab`` and ``maelstrom`` share."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from model_check.oracle.cost import SAFETY, rank
from model_check.present.text.answer import (
    AnswerCause,
    AnswerRow,
    KeyStep,
    ShortAnswer,
    rows_without,
)
from model_check.present.text.severity import risk_of, severity_of
from model_check.present.text.summary import count
from model_check.wiretap.report import QuotedRecord, WireFinding, WireReport, WireVerdict
from model_check.wiretap.text import quoted_what, summary_rows, wire_headline, wire_tally

ONLY_MESSAGES: AnswerRow = "limits", "only these runs, and only what their messages show"


def wire_answer(report: WireReport, fields: str | None) -> ShortAnswer:
    """The verdict on all runs, with the findings of the worst. ``fields`` is ``--fields``."""
    wires = report.wires
    shown = min((it for it in wires if it.verdict == report.verdict), key=_worst_rank)
    others = [each for each in wires if each is not shown]
    causes = wire_causes(shown.findings, {})
    for wire in sorted(others, key=_worst_rank):
        own = wire_causes(wire.findings, {})[:1]
        causes += [replace(each, summary=f"{wire.file}: {each.summary}") for each in own]
    reached = sum((Counter(each.reached) for each in wires), Counter[str]())
    lines = f"{sum(each.lines for each in wires):,} lines"
    return ShortAnswer(
        headline=f"{report.verdict}: {wire_tally(report) if others else wire_headline(shown)}",
        is_pass=report.verdict == "conforms",
        causes=causes,
        checked=f"{shown.file}{f' and {len(others):,} more' * bool(others)}: {lines}, "
        + describe_reached(reached),
        caveats=[*([] if causes else [ONLY_MESSAGES]), *_caveats(wires)],
        advice=explore_advice(shown.file) if causes else "--verbose shows how the fields were read",
        replay=wire_replay(shown.file, fields) if causes else (),
    )


def _worst_rank(wire: WireVerdict) -> int:
    return min((rank(each.rule) for each in wire.findings), default=0)


def _caveats(wires: Sequence[WireVerdict]) -> Iterable[AnswerRow]:
    for wire in wires:
        if wires[1:] and wire.verdict in ("malformed", "inconclusive"):
            yield "not judged", f"{wire.file}: {wire_headline(wire)}"
        for label, text in rows_without(summary_rows(wire), ("read", "reached", "not judged")):
            is_of_one = wires[1:] and label != "remedy"
            yield label, f"{wire.file}: {text}" if is_of_one else text


def describe_reached(reached: Mapping[str, int]) -> str:
    """The two figures that show whether runs have done any work."""
    commits = count(reached.get("committed entries", 0), "committed entry", "committed entries")
    return f"{count(reached.get('leaders', 0), 'leader')}, {commits}"


def wire_replay(file: str, fields: str | None) -> tuple[str, ...]:
    """The command that checks a recording again; none if it came from a pipe."""
    words = "raft-ref", "wire", file, *(("--fields", fields) if fields else ())
    return words if os.path.isfile(file) else ()


def explore_advice(file: str) -> str:
    """How to see the recording of `wire_replay` in the browser."""
    return "raft-ref explore --wire FILE shows the recording in a browser" * os.path.isfile(file)


def wire_causes(findings: Sequence[WireFinding], places: Mapping[str, str]) -> list[AnswerCause]:
    """The findings of one run. The first stays first, since the others may follow from it; and it
    has the run's worst harm. ``places`` has the source lines of some messages."""
    if not findings:
        return []
    first, *later = findings
    cause, worst = _cause(first, places), min(findings, key=lambda each: rank(each.rule))
    harm = risk_of([first.rule])
    if worst is not first and worst.rule in SAFETY:
        harm = f"the same run then {SAFETY[worst.rule]} (line {worst.line})"
        cause = replace(cause, severity="SAFETY BUG")
    rows = (
        ("harm", harm),
        *cause.rows,
        ("note", "the other findings may follow from this one" * bool(later)),
    )
    later.sort(key=lambda each: rank(each.rule))
    return [replace(cause, rows=rows), *(_cause(each, places) for each in later)]


def _cause(finding: WireFinding, places: Mapping[str, str]) -> AnswerCause:
    lines = [each.line for each in finding.messages]
    marked = finding.line if finding.line in lines else max(lines, default=0)
    steps = [
        KeyStep(
            f"line {each.line}",
            "; ".join(filter(None, [_sentence(each), places.get(str(each.line))])),
            f"breaks {finding.rule}" * (each.line == marked),
        )
        for each in finding.messages
    ]
    return AnswerCause(
        severity=severity_of([finding.rule]),
        title=finding.summary,
        summary=f"{finding.rule} at line {finding.line}: {finding.summary}",
        rows=[("rule", f"{finding.rule}: {finding.explanation}")],
        steps=steps,
    )


def _sentence(record: QuotedRecord) -> str:
    who = quoted_what(record) if record.method else f"server {record.source}"
    return f"{who}: {record.remark}"
