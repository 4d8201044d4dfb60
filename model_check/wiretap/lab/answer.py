"""The default answer of ``raft-ref lab``."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from model_check.present.text.advice import next_step
from model_check.present.text.answer import (
    AnswerCause,
    KeyStep,
    Severity,
    ShortAnswer,
    rows_without,
)
from model_check.wiretap.answer import (
    CHECK_FIELDS,
    ONLY_MESSAGES,
    describe_reached,
    recording_caveats,
    wire_causes,
    wire_replay,
)
from model_check.wiretap.lab.report import LabFailure, LabReport
from model_check.wiretap.lab.text import advice_on, lab_rows

_SEVERITIES: Mapping[str, Severity] = {
    "panic": "CRASH",
    "exit": "CRASH",
    "deadlock": "PROGRESS BUG",
    "order": "SAFETY BUG",
    "snapshot": "SAFETY BUG",
    "test": "FAILED TEST",
}
_ADVICE = {
    "no server sends": "start an election timer in Make, and send RequestVote when it fires",
    "no leader is elected": "check that votes are granted and counted, and that the winner sends "
    "heartbeats; raft-ref explore --wire FILE shows the recording",
    "persists nothing": "persist the term, the vote and the log; until then, add --no-restarts",
    "no command reaches": "check that a lagging server gets entries or a snapshot, and applies "
    "them; raft-ref explore --wire FILE shows where the recording stalls",
    "cut short": "look in the run's output for a loop that never sleeps, or try --real-time",
}
"""By a part of the reason for ``inconclusive``."""


def lab_answer(report: LabReport, command: Sequence[str], fields: str | None) -> ShortAnswer:
    """The verdict. ``command`` makes the same kind of runs, and ``fields`` is ``--fields``."""
    run, is_pass = report.run, report.verdict == "conforms"
    causes = wire_causes(report.wire.findings if report.wire else (), run.places if run else {})
    details, replay = {"built", "runs", "reached", "explore"}, list[str]()
    is_repeatable = run is not None and report.time == "virtual" and run.repeats is not False
    if run and causes and not is_repeatable:
        replay += wire_replay(run.recording, fields)
    elif run and (causes or run.failure):
        replay += [*command, *(("--test", run.test) if run.test else ()), "--seed", str(run.seed)]
        replay += ["--fields", fields] if fields else []
        details |= {"again"} if is_repeatable else set()
    if run and run.failure:
        causes.insert(0 if report.verdict == "failed" else len(causes), _cause(run.failure, report))
        if run.failure.kind == "deadlock":  # it explains what the messages only hint at
            details.add("hint")
    runs = f"{report.runs:,} of {report.planned:,} runs in {report.time} time"
    # A student would take a bare line number for a line of the source.
    of_file = " of the recording" if re.search(r"at line \d+$", report.reason) else ""
    return ShortAnswer(
        headline=f"{report.verdict}: {report.reason}{of_file}",
        is_pass=is_pass,
        causes=causes,
        checked=f"{report.package}: {runs}, {describe_reached(report.reached)}" * bool(report.time),
        caveats=[
            *[ONLY_MESSAGES] * is_pass,
            *(("output", each) for each in report.details),
            *recording_caveats(rows_without(lab_rows(report), details)),
        ],
        advice=_advice(report),
        replay=replay,
    )


def _advice(report: LabReport) -> str:
    if report.verdict == "conforms":
        return "--runs N makes more runs; --test NAME checks a test of the lab"
    if report.verdict != "inconclusive":
        return ""
    return next_step(report.reason, CHECK_FIELDS, _ADVICE)


def _cause(failure: LabFailure, report: LabReport) -> AnswerCause:
    lines = [KeyStep("", each, weight=-at) for at, each in enumerate(failure.details)]
    return AnswerCause(
        severity=_SEVERITIES[failure.kind],
        title=failure.summary,
        rows=[("hint", advice_on(failure, report))],
        steps=lines,
    )
