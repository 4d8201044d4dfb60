"""Formats the full report of ``raft-ref lab`` as text, which ``--verbose`` prints.

A finding is a rule that the wire breaks. A *failure* is another bad end of a run, such as a panic.
The *reading* says which of the student's RPC fields were taken for which of Raft's.
"""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Mapping

from model_check.findings.controls import describe_noticed
from model_check.output.rows import as_line, as_rows
from model_check.recorded.lab.report import LabFailure, LabReport, LabRun
from model_check.recorded.wire.text import (
    EXPECTED_EVENTS,
    LATER_FINDINGS,
    REMEDY,
    finding_lines,
    hint_row,
    not_reached_row,
    reading_rows,
)
from raft_ref.files.text import abridged

_ADVICE: Mapping[str, str] = {
    "panic": "",
    "exit": "It has printed last:",
    "deadlock": "A goroutine may hold a lock while it sends on a channel, waits for a reply, or "
    "takes the same lock again; or a path may return without unlocking.",
    "order": "The service must get each index once and in order, and after a snapshot the index "
    "that follows it (APPLY-ORDER, §5.3, §7). Two goroutines may send on the channel, a send "
    "may be given up, or a snapshot may be older than what was applied.",
    "snapshot": "A snapshot must reach the service, and the persister, with the index that it was "
    "taken at (§7).",
    "test": "",
}
"""The text between a failure's summary and its details, by the kind of failure."""
_UNEXPLAINED = (
    "The messages break no rule of safety. Read the hints, if there are any; raft-ref lab without "
    "--test provokes more faults, and go test -race finds data races."
)
"""The advice for a test of the lab that fails although its messages break no rule."""


def lab_lines(report: LabReport) -> Iterator[str]:
    """Yield the lines of the report: the verdict, a summary, the reading, findings and failure."""
    yield as_line(f"{report.verdict}: {report.reason}")
    yield from (as_line(f"  {detail}") for detail in report.details)
    yield from as_rows([*lab_rows(report), *(reading_rows(report.wire) if report.wire else ())])
    findings = report.wire.findings if report.wire else ()
    for finding in findings:
        yield from finding_lines(finding, report.run.places if report.run else {})
    if report.run and (failure := report.run.failure):
        yield from ("", abridged(failure.summary))
        advice = advice_on(failure, report)
        yield from textwrap.wrap(advice, 100, initial_indent="  ", subsequent_indent="  ")
        yield from (f"  {abridged(detail)}" for detail in failure.details)
    if len(findings) > 1 or (findings and report.run and report.run.failure):
        yield from ("", LATER_FINDINGS)


def lab_rows(report: LabReport) -> Iterator[tuple[str, str]]:
    """Yield the summary as pairs of label and text: the build, the runs, notes and hints."""
    if report.time is None:
        return
    yield "built", f"{report.package} with {report.go}, in {report.time} time"
    yield "runs", f"{report.runs:,} of {report.planned:,}, from seed {report.seed}"
    yield (
        "reached",
        ", ".join(f"{name} {count:,}" for name, count in report.reached.items() if count),
    )
    lacking = [name for name in EXPECTED_EVENTS if not report.reached.get(name)]
    if report.verdict in ("conforms", "inconclusive"):
        lacking += [name for name, count in report.scenes.items() if not count]
        lacking += report.not_injected
    if lacking:
        yield not_reached_row(lacking)
    yield "controls", describe_noticed(report.controls)
    if report.run:
        yield from _run_rows(report.run, report)
    yield from (("note", note) for note in report.notes)
    if wire := report.wire:
        yield from (("note", note) for note in wire.notes)
        yield from map(hint_row, wire.hints)
        # `reading` lists the kinds of messages seen, and how their fields were interpreted.
        if wire.reasons and wire.reading:
            yield from (("unknown", reason) for reason in wire.reasons)
            yield "remedy", REMEDY


def _run_rows(run: LabRun, report: LabReport) -> Iterator[tuple[str, str]]:
    """Yield the rows that say where the reported run's files are, and how to repeat the run."""
    yield "recording", f"{run.recording}; what the run printed is in {run.output}"
    if run.repeats is None and report.verdict == "inconclusive":
        return
    if report.verdict == "violates":
        yield "explore", f"raft-ref explore --wire {run.recording}"
    options = f"--test {run.test} --seed {run.seed}" if run.test else f"--seed {run.seed}"
    if report.time == "real":
        yield "again", "no seed repeats a run in real time: keep the recording"
    elif run.repeats is False:
        yield "again", f"{options} did not repeat it: this Raft has other sources of chance"
    else:
        yield "again", f"{options} repeats this run" if run.repeats else options


def advice_on(failure: LabFailure, report: LabReport) -> str:
    """Return the usual causes of a failure; empty if the failure speaks for itself."""
    is_clean = report.wire is not None and report.wire.verdict == "conforms"
    return _UNEXPLAINED if failure.kind == "test" and is_clean else _ADVICE[failure.kind]
