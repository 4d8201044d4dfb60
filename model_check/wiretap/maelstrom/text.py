"""The verdict of ``raft-ref maelstrom`` as text."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from model_check.present.text.rows import as_line, as_rows
from model_check.wiretap.maelstrom.report import MaelstromReport
from model_check.wiretap.text import LATER_FINDINGS, REMEDY, finding_lines, reading_rows
from raft_ref.files.text import listed


def maelstrom_lines(report: MaelstromReport) -> Iterator[str]:
    """The verdict, what all runs have reached, and the findings of one."""
    wire, history = report.runs[report.shown].wire, report.runs[report.shown].history
    yield as_line(f"{report.verdict}: {report.reason}")
    yield from as_rows(run_rows(report))
    if wire is not None:
        yield from as_rows(reading_rows(wire))
        for finding in wire.findings:
            yield from finding_lines(finding, {})
        if wire.findings[1:]:
            yield from ("", LATER_FINDINGS)
    if history is not None and history.details:
        yield from ("", as_line(f"not linearizable: {history.explanation}"), *history.details)


def run_rows(report: MaelstromReport) -> Iterator[tuple[str, str]]:
    """All but the findings and the reading."""
    shown = report.runs[report.shown]
    if failure := shown.failure:
        yield "node failed", failure.reason * (report.verdict != "node-failed")
        yield "output", failure.output
        yield from (("" if n else "stderr", line) for n, line in enumerate(failure.stderr))
    if shown.wire is None:
        return
    which = f"seed {shown.seed}, {shown.nodes} nodes, {shown.seconds:g} s"
    yield "runs", f"{len(report.runs):,}; shown: {which}"
    yield from _reached_rows(report)
    yield from (("unknown", reason) for reason in shown.wire.reasons if reason not in report.reason)
    if shown.wire.unread:
        yield "remedy", REMEDY
    for hint in shown.wire.hints:
        yield "hint", f"{hint.text}. See line {listed(hint.lines)}"
    yield from (("hint", text) for text in shown.hints)
    yield from (("note", text) for text in (*shown.notes, *shown.wire.notes))
    yield "files", f"{shown.directory}: wire, history, all messages, and each node's standard error"
    if shown.wire.findings:
        fields = ["--fields", shown.fields] if shown.fields else []
        yield "explore", shlex.join(["raft-ref", "explore", "--wire", shown.wire.file, *fields])


def _reached_rows(report: MaelstromReport) -> Iterator[tuple[str, str]]:
    runs = report.runs
    reached = _total(run.wire.reached for run in runs if run.wire)
    faults, history = _total(run.faults for run in runs), runs[report.shown].history
    del reached["servers"]
    verdict = f"; {history.verdict.replace('-', ' ')}" if history else ""
    operations = _total(run.operations for run in runs)
    yield "clients", ", ".join(f"{n:,} {name}" for name, n in operations.items()) + verdict
    messages = _total(run.messages for run in runs)
    yield "messages", ", ".join(f"{n:,} {name}" for name, n in messages.items())
    for label, counts in (("reached", reached), ("faults", faults)):
        yield label, ", ".join(f"{name} {n:,}" for name, n in counts.items() if n)
    lacking = [name for name in ("leaders", "committed entries", "snapshots") if not reached[name]]
    lacking += [name for name, n in faults.items() if not n]
    yield (
        "not reached",
        f"{', '.join([*lacking, 'restarts'])}: the verdict says nothing about these",
    )


def _total(parts: Iterable[Mapping[str, int]]) -> Counter[str]:
    total: Counter[str] = Counter()
    for each in parts:
        total.update(each)
    return total
