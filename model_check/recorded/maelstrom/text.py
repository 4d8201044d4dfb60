"""Formats the full report of ``raft-ref maelstrom`` as text, which ``--verbose`` prints.

Totals cover all runs. Details are those of the *shown* run, which decides the verdict. The
*reading* says which of the nodes' fields were taken for which of Raft's.
"""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from model_check.findings.controls import describe_noticed
from model_check.output.rows import as_line, as_rows
from model_check.recorded.maelstrom.report import MaelstromReport
from model_check.recorded.wire.text import (
    LATER_FINDINGS,
    REMEDY,
    finding_lines,
    hint_row,
    not_reached_row,
    reading_rows,
)


def maelstrom_lines(report: MaelstromReport) -> Iterator[str]:
    """Yield the verdict, the summary, the reading, and the violations of the shown run."""
    wire, history = report.runs[report.shown].wire, report.runs[report.shown].history
    yield as_line(f"{report.verdict}: {report.reason}")
    yield from as_rows(run_rows(report))
    if wire is not None:
        yield from as_rows(reading_rows(wire))
        for finding in wire.findings:
            yield from finding_lines(finding, {})
        if len(wire.findings) > 1:
            yield from ("", LATER_FINDINGS)
    if history is not None and history.details:
        yield from ("", as_line(f"not linearizable: {history.explanation}"), *history.details)


def run_rows(report: MaelstromReport) -> Iterator[tuple[str, str]]:
    """Yield the summary as pairs of label and text: a node's failure, totals, hints, notes and
    files."""
    shown = report.runs[report.shown]
    if failure := shown.failure:
        yield "node failed", "" if report.verdict == "node-failed" else failure.reason
        yield "output", failure.output
        yield from (
            ("" if position else "stderr", line) for position, line in enumerate(failure.stderr)
        )
    if shown.wire is None:
        return
    which = f"seed {shown.seed}, {shown.nodes} nodes, {shown.seconds:g} s"
    yield "runs", f"{len(report.runs):,}; shown: {which}"
    yield from _reached_rows(report)
    yield from (("unknown", reason) for reason in shown.wire.reasons if reason not in report.reason)
    if shown.wire.unread:
        yield "remedy", REMEDY
    yield from map(hint_row, shown.wire.hints)
    yield from (("hint", text) for text in shown.hints)
    yield from (("note", text) for text in (*shown.notes, *shown.wire.notes))
    yield "files", f"{shown.directory}: wire, history, all messages, and each node's standard error"
    if shown.wire.findings:
        fields = ["--fields", shown.fields] if shown.fields else []
        yield "explore", shlex.join(["raft-ref", "explore", "--wire", shown.wire.file, *fields])


def _reached_rows(report: MaelstromReport) -> Iterator[tuple[str, str]]:
    """Yield the totals of all runs, and the events and faults that no run has had."""
    runs = report.runs
    reached = _total(run.wire.reached for run in runs if run.wire)
    faults, history = _total(run.faults for run in runs), runs[report.shown].history
    del reached["servers"]
    verdict = f"; {history.verdict.replace('-', ' ')}" if history else ""
    operations = _total(run.operations for run in runs)
    yield "clients", ", ".join(f"{count:,} {name}" for name, count in operations.items()) + verdict
    messages = _total(run.messages for run in runs)
    yield "messages", ", ".join(f"{count:,} {name}" for name, count in messages.items())
    for label, counts in (("reached", reached), ("faults", faults)):
        yield label, ", ".join(f"{name} {count:,}" for name, count in counts.items() if count)
    lacking = [name for name in ("leaders", "committed entries", "snapshots") if not reached[name]]
    lacking += [name for name, count in faults.items() if not count]
    lacking += [name for name, count in _total(run.scenes for run in runs).items() if not count]
    served = {kind for run in runs for kind in run.served}
    lacking += [
        f"a {kind} with a result" for kind in ("read", "write", "cas") if kind not in served
    ]
    yield not_reached_row([*lacking, "restarts", "duplicated messages"])  # never injected
    yield "controls", describe_noticed(report.controls)


def _total(parts: Iterable[Mapping[str, int]]) -> Counter[str]:
    """Return the sum of the counts by name, keeping zeros."""
    total: Counter[str] = Counter()
    for counts in parts:
        total.update(counts)
    return total
