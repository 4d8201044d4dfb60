"""The default answer of ``raft-ref wire``, and the parts that ``lab`` and ``maelstrom`` share."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from msgspec import structs

from model_check.findings.cost import SAFETY, rank
from model_check.present.text.advice import next_step
from model_check.present.text.answer import (
    AnswerCause,
    AnswerRow,
    Caveat,
    KeyStep,
    ShortAnswer,
    rows_without,
)
from model_check.present.text.severity import risk_of, severity_of
from model_check.wiretap.report import QuotedRecord, WireFinding, WireReport, WireVerdict
from model_check.wiretap.text import quoted_what, summary_rows, wire_headline, wire_tally

ONLY_MESSAGES: AnswerRow = "limits", "only these runs, and only what their messages show"
CHECK_FIELDS = "see in the details how the fields were read, and correct that with --fields FILE"
_RECORD_AGAIN = "record another run, from the start of its cluster and with all messages"
_DETAILS = "read", "reached", "not judged"


def wire_answer(report: WireReport, fields: str | None) -> ShortAnswer:
    """The verdict on all runs, with the findings of the worst. ``fields`` is ``--fields``."""
    wires = report.wires
    shown = min((it for it in wires if it.verdict == report.verdict), key=_worst_rank)
    others = [each for each in wires if each is not shown]
    causes, names = wire_causes(shown.findings, {}), _short_names(wires)
    for wire in sorted(others, key=_worst_rank):
        own = wire_causes(wire.findings, {})[:1]
        causes += [replace(each, summary=f"{names[wire.file]}: {each.summary}") for each in own]
    reached = sum((Counter(each.reached) for each in wires), Counter[str]())
    lines = f"{sum(each.lines for each in wires):,} lines"
    headline = wire_tally(report) if others else wire_headline(shown)
    if others and report.verdict == "inconclusive":
        headline += f"; {names[shown.file]}: {wire_headline(shown)}"
    return ShortAnswer(
        headline=f"{report.verdict}: {headline}",
        is_pass=report.verdict == "conforms",
        causes=causes,
        checked=f"{shown.file}{f' and {len(others):,} more' * bool(others)}: {lines}, "
        + describe_reached(reached),
        caveats=[*([] if causes else [ONLY_MESSAGES]), *_caveats(wires, names)],
        advice=explore_advice(shown.file) if causes else _advice(shown),
        replay=wire_replay(shown.file, fields) if causes else (),
    )


def _worst_rank(wire: WireVerdict) -> int:
    return min((rank(each.rule) for each in wire.findings), default=0)


def _advice(wire: WireVerdict) -> str:
    if wire.verdict == "conforms":
        return "--verbose shows how the fields were read"
    is_read = wire.withheld and len(wire.withheld) == len(wire.reasons)
    return next_step(wire_headline(wire), _RECORD_AGAIN if is_read else CHECK_FIELDS)


def _short_names(wires: Sequence[WireVerdict]) -> dict[str, str]:
    """By file: its path without the directories that all have in common."""
    common = os.path.commonpath([Path(each.file).absolute().parent for each in wires])
    return {each.file: str(Path(each.file).absolute().relative_to(common)) for each in wires}


def _caveats(wires: Sequence[WireVerdict], names: Mapping[str, str]) -> Iterable[Caveat]:
    if not wires[1:]:
        yield from recording_caveats(rows_without(summary_rows(wires[0]), _DETAILS))
        return
    judged = [each for each in wires if each.reached]
    for wire in judged[:1]:
        total = {name: sum(it.reached.get(name, 0) for it in judged) for name in wire.reached}
        rows = summary_rows(structs.replace(wire, reached=total))
        yield from recording_caveats(each for each in rows if each[0] == "not reached")
    for wire in wires:
        name = names[wire.file]
        if wire.verdict in ("malformed", "inconclusive"):
            reason = wire_headline(wire).removeprefix(wire.file).lstrip(":, ")
            briefer = f"{name} ({wire.verdict})", f"a file is {wire.verdict}"
            yield "not judged", f"{name}: {reason}", *briefer
        own = rows_without(summary_rows(wire), (*_DETAILS, "not reached"))
        for label, text, *brief in recording_caveats(own):
            yield (label, text) if label == "remedy" else (label, f"{name}: {text}", text, *brief)


def recording_caveats(rows: Iterable[AnswerRow]) -> Iterable[Caveat]:
    """``rows`` of a verbose text, with wordings in which those of one kind coincide."""
    for label, text in rows:
        if label == "not reached":
            yield label, text, text.partition(":")[0]
        elif label == "unknown":
            yield label, text, re.sub(r"^line \d+, ", "", text), "a record is not understood"
        elif label in ("hint", "note"):
            yield label, text, re.sub(r"(?<![\w§.])\d+\b", "N", text.partition(". See line")[0])
        else:
            yield label, text


def describe_reached(reached: Mapping[str, int]) -> str:
    """The two figures that show whether runs have done any work."""
    leaders, commits = (reached.get(each, 0) for each in ("leaders", "committed entries"))
    entries = "entry" if commits == 1 else "entries"
    return f"{leaders:,} leader{'s' * (leaders != 1)}, {commits:,} committed {entries}"


def wire_replay(file: str, fields: str | None) -> tuple[str, ...]:
    """The command that checks a recording again; none if it came from a pipe."""
    words = "raft-ref", "wire", file, *(("--fields", fields) if fields else ())
    return words if os.path.isfile(file) else ()


def explore_advice(file: str) -> str:
    """How to see the recording of `wire_replay` in the browser."""
    return (
        "to step through it in a browser, replay with explore --wire in place of wire"
        * os.path.isfile(file)
    )


def wire_causes(findings: Sequence[WireFinding], places: Mapping[str, str]) -> list[AnswerCause]:
    """The findings of one run. The one that is proved earliest comes first, since the others may
    follow from it; it has the run's worst harm. ``places`` has source lines of some messages."""
    if not findings:
        return []
    first, *later = sorted(findings, key=_proved_at)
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


def _proved_at(finding: WireFinding) -> int:
    """Its last line of evidence: a later fault can make an earlier message look wrong."""
    return max([finding.line, *(each.line for each in finding.messages)])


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
        rows=[("rule", f"{finding.rule}: {finding.explanation}"), ("or", finding.alternative)],
        steps=steps,
    )


def _sentence(record: QuotedRecord) -> str:
    who = quoted_what(record) if record.method else f"server {record.source}"
    return f"{who}: {record.remark.replace('stands for election', 'starts an election')}"
