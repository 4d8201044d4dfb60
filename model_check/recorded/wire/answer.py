"""Builds the short answer that ``raft-ref wire`` prints by default.

`wire_answer` returns a headline, the violated rules with their evidence, the caveats, advice, and a
command that repeats the check. ``lab`` and ``maelstrom`` share some of this code.

A *caveat* is a row of the full report that qualifies the verdict. It is a tuple of a label, the
text, and briefer wordings for when space is short, as in ``("not judged", "a.jsonl: REASON",
"a.jsonl (malformed)", "a file is malformed")``.
"""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from msgspec import structs

from model_check.explain.advice import advice_after_stop
from model_check.explain.severity import risk_of
from model_check.findings.consequence import SAFETY_VIOLATIONS, rank
from model_check.findings.severity import severity_of
from model_check.present.text.answer import (
    AnswerCause,
    AnswerRow,
    Caveat,
    KeyStep,
    ShortAnswer,
    rows_without,
)
from model_check.recorded.wire.report import QuotedRecord, WireFinding, WireReport, WireVerdict
from model_check.recorded.wire.text import (
    HINT_LINES_PREFIX,
    NOT_REACHED_SUFFIX,
    quoted_what,
    summary_rows,
    wire_headline,
    wire_tally,
)

ONLY_MESSAGES: AnswerRow = "limits", "only these runs, and only what their messages show"
CHECK_FIELDS = "see in the details how the fields were read, and correct that with --fields FILE"
_RECORD_AGAIN = "record another run, from the start of its cluster and with all messages"
_FIGURE = re.compile(r"(?<![\w§.])\d+\b")
"""A number that is no part of a name or of a section number."""
_DETAILS = "read", "reached", "not judged"
"""The labels of the rows of the full report that are not copied as caveats."""


def wire_answer(
    report: WireReport, fields: str | None, stopped_by: str | None = None
) -> ShortAnswer:
    """Return the answer for all runs: every finding of the worst run, and the first of each other
    run.

    ``fields`` is the path given to ``--fields``, and ``stopped_by`` the reason for an early stop.
    """
    wires = report.wires
    shown = min((wire for wire in wires if wire.verdict == report.verdict), key=_worst_rank)
    others = [wire for wire in wires if wire is not shown]
    causes, names = wire_causes(shown.findings, {}), _short_names(wires)
    for wire in sorted(others, key=_worst_rank):
        first_cause = wire_causes(wire.findings, {})[:1]
        causes += [
            replace(cause, summary=f"{names[wire.file]}: {cause.summary}") for cause in first_cause
        ]
    reached = sum((Counter(wire.reached) for wire in wires), Counter[str]())
    lines = f"{sum(wire.lines for wire in wires):,} lines"
    headline = wire_tally(report) if others else wire_headline(shown)
    if others and report.verdict == "inconclusive":
        headline += f"; {names[shown.file]}: {wire_headline(shown)}"
    return ShortAnswer(
        headline=f"{report.verdict}: {headline}",
        is_pass=report.verdict == "conforms",
        causes=causes,
        checked=f"{shown.file}{f' and {len(others):,} more' if others else ''}: {lines}, "
        + describe_reached(reached),
        caveats=[
            *([] if causes else [ONLY_MESSAGES]),
            ("not tested", report.untested),
            *([] if report.remedy and others else _caveats(wires, names)),
        ],
        advice=explore_advice(shown.file)
        if causes
        else report.remedy or _advice(shown, stopped_by),
        replay=wire_replay(shown.file, fields) if causes else (),
    )


def _worst_rank(wire: WireVerdict) -> int:
    """Return the rank of a run's most severe finding. Lower is worse."""
    return min((rank(finding.rule) for finding in wire.findings), default=0)


def _advice(wire: WireVerdict, stopped_by: str | None) -> str:
    """Return what to do next about a run without findings."""
    if wire.verdict == "conforms":
        return "--verbose shows how the fields were read"
    if wire.verdict == "inconclusive" and not wire.lines:  # the command stopped before this run
        return advice_after_stop(stopped_by, CHECK_FIELDS)
    # The `withheld` reasons name missing evidence, which correcting the fields cannot supply.
    only_lacks_evidence = wire.withheld and len(wire.withheld) == len(wire.reasons)
    return _RECORD_AGAIN if only_lacks_evidence else CHECK_FIELDS


def _short_names(wires: Sequence[WireVerdict]) -> dict[str, str]:
    """Return each file's path without the directories that all files have in common."""
    common = os.path.commonpath([Path(wire.file).absolute().parent for wire in wires])
    return {wire.file: str(Path(wire.file).absolute().relative_to(common)) for wire in wires}


def _caveats(wires: Sequence[WireVerdict], names: Mapping[str, str]) -> Iterable[Caveat]:
    """Yield the caveats of all runs. An event counts as not reached only if no run has reached
    it."""
    if len(wires) == 1:
        yield from recording_caveats(rows_without(summary_rows(wires[0]), _DETAILS))
        return
    checked = [wire for wire in wires if wire.reached]
    for wire in checked[:1]:
        total = {name: sum(run.reached.get(name, 0) for run in checked) for name in wire.reached}
        rows = summary_rows(structs.replace(wire, reached=total))
        yield from recording_caveats(row for row in rows if row[0] == "not reached")
    for wire in wires:
        name = names[wire.file]
        if wire.verdict in ("malformed", "inconclusive"):
            reason = wire_headline(wire).removeprefix(wire.file).lstrip(":, ")
            briefer = f"{name} ({wire.verdict})", f"a file is {wire.verdict}"
            yield "not judged", f"{name}: {reason}", *briefer
        own_rows = rows_without(summary_rows(wire), (*_DETAILS, "not reached"))
        for label, text, *brief in recording_caveats(own_rows):
            yield (label, text) if label == "remedy" else (label, f"{name}: {text}", text, *brief)


def recording_caveats(rows: Iterable[AnswerRow]) -> Iterable[Caveat]:
    """Yield rows of the full report as caveats. The brief wordings leave out line numbers and other
    figures, so that similar caveats of several runs merge."""
    for label, text in rows:
        if label == "not reached":
            yield label, text, text.removesuffix(NOT_REACHED_SUFFIX)
        elif label == "unknown":
            yield label, text, re.sub(r"^line \d+, ", "", text), "a record is not understood"
        elif label in ("hint", "note"):
            yield label, text, _FIGURE.sub("N", text.partition(HINT_LINES_PREFIX)[0])
        else:
            yield label, text


def describe_reached(reached: Mapping[str, int]) -> str:
    """Return a phrase such as "2 leaders, 40 committed entries", to show that the runs did some
    work."""
    leaders, commits = (reached.get(name, 0) for name in ("leaders", "committed entries"))
    entries = "entry" if commits == 1 else "entries"
    return f"{leaders:,} leader{'' if leaders == 1 else 's'}, {commits:,} committed {entries}"


def wire_replay(file: str, fields: str | None) -> tuple[str, ...]:
    """Return the command that checks a recording again; empty if the recording came from a pipe."""
    words = "raft-ref", "wire", file, *(("--fields", fields) if fields else ())
    return words if os.path.isfile(file) else ()


def explore_advice(file: str) -> str:
    """Return advice on opening a recording in the browser; empty if it came from a pipe."""
    advice = "to step through it in a browser, replay with explore --wire in place of wire"
    return advice if os.path.isfile(file) else ""


def wire_causes(
    findings: Sequence[WireFinding], source_locations: Mapping[str, str]
) -> list[AnswerCause]:
    """Return the findings of one run as causes. ``source_locations`` has source locations, by
    recorded line.

    The finding that is proved earliest comes first, since the others may follow from it. It also
    names the run's worst consequence: for example, a double vote, and then two leaders.
    """
    if not findings:
        return []
    first, *later = sorted(findings, key=_proved_at)
    cause = _finding_as_cause(first, source_locations)
    worst = min(findings, key=lambda finding: rank(finding.rule))
    consequence = risk_of([first.rule])
    if worst is not first and worst.rule in SAFETY_VIOLATIONS:
        consequence = f"the same run then {SAFETY_VIOLATIONS[worst.rule]} (line {worst.line})"
        cause = replace(cause, severity="SAFETY BUG")
    rows = (
        ("consequence", consequence),
        *cause.rows,
        ("note", "the other findings may follow from this one" if later else ""),
    )
    later.sort(key=lambda finding: rank(finding.rule))
    return [
        replace(cause, rows=rows),
        *(_finding_as_cause(finding, source_locations) for finding in later),
    ]


def _proved_at(finding: WireFinding) -> int:
    """Return a finding's last line of evidence. A later fault can make an earlier message look
    wrong."""
    return max([finding.line, *(record.line for record in finding.messages)])


def _finding_as_cause(finding: WireFinding, source_locations: Mapping[str, str]) -> AnswerCause:
    """Return a finding as a cause, with a step for each quoted record and the violating step
    marked."""
    lines = [record.line for record in finding.messages]
    marked = finding.line if finding.line in lines else max(lines, default=0)
    steps = [
        KeyStep(
            f"line {record.line}",
            "; ".join(
                filter(None, [_describe_step(record), source_locations.get(str(record.line))])
            ),
            f"breaks {finding.rule}" if record.line == marked else "",
        )
        for record in finding.messages
    ]
    return AnswerCause(
        severity=severity_of([finding.rule]),
        title=finding.summary,
        summary=f"{finding.rule} at line {finding.line}: {finding.summary}",
        rows=[("rule", f"{finding.rule}: {finding.explanation}"), ("or", finding.alternative)],
        steps=steps,
    )


def _describe_step(record: QuotedRecord) -> str:
    who = quoted_what(record) if record.method else f"server {record.source}"
    return f"{who}: {record.remark}"
