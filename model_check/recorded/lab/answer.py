"""Builds the short answer that ``raft-ref lab`` prints by default, from its full report.

The answer has the verdict, the causes, the limits of the check, advice, and a command that shows
the problem again. A cause is a rule that the wire breaks, or a failure such as a panic. A seed can
repeat its run only in virtual time.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from model_check.explain.advice import advice_after_stop
from model_check.findings.severity import Severity
from model_check.present.text.answer import AnswerCause, KeyStep, ShortAnswer, rows_without
from model_check.recorded.lab.reasons import ReasonKind, typed_reason
from model_check.recorded.lab.report import LabFailure, LabReport
from model_check.recorded.lab.text import advice_on, lab_rows
from model_check.recorded.wire.answer import (
    CHECK_FIELDS,
    ONLY_MESSAGES,
    describe_reached,
    recording_caveats,
    wire_causes,
    wire_replay,
)

_SEVERITIES: Mapping[str, Severity] = {
    "panic": "CRASH",
    "exit": "CRASH",
    "deadlock": "PROGRESS BUG",
    "order": "SAFETY BUG",
    "snapshot": "SAFETY BUG",
    "test": "FAILED TEST",
}
"""The label of a failure in the answer, by its kind."""
_ADVICE: Mapping[ReasonKind | None, str] = {
    "no requests": "start an election timer in Make, and send RequestVote when it fires",
    "no leader": "check that votes are granted and counted, and that the winner sends "
    "heartbeats; raft-ref explore --wire FILE shows the recording",
    "nothing persisted": "persist the term, the vote and the log; until then, add --no-restarts",
    "no agreement": "check that a lagging server gets entries or a snapshot, and applies "
    "them; raft-ref explore --wire FILE shows where the recording stalls",
    "no majority": "check that elections and commits count a majority of all servers, and that "
    "nothing waits for the reply of every server",
    "control": "elections are all that was checked; check again once entries are replicated",
    "untested": "run it again with more --runs",
    "run cut short": "look in the run's output for a loop that never sleeps, or try --real-time",
}
"""The advice after the verdict ``inconclusive``, by the kind of its reason."""


def lab_answer(report: LabReport, command: Sequence[str], fields: str | None) -> ShortAnswer:
    """Return the short answer for ``report``.

    ``command`` makes the same kind of runs, and ``fields`` is the value of ``--fields``. The replay
    is that command with the run's seed. If the seed does not repeat a broken rule, the replay
    checks the saved recording instead.
    """
    run, is_pass = report.run, report.verdict == "conforms"
    causes = wire_causes(report.wire.findings if report.wire else (), run.places if run else {})
    omitted_rows = {"built", "runs", "reached", "explore"}  # labels of the full report
    replay: list[str] = []
    is_repeatable = run is not None and report.time == "virtual" and run.repeats is not False
    if run and causes and not is_repeatable:
        replay += wire_replay(run.recording, fields)
    elif run and (causes or run.failure):
        replay += [*command, *(("--test", run.test) if run.test else ()), "--seed", str(run.seed)]
        replay += ["--fields", fields] if fields else []
        if is_repeatable:
            omitted_rows.add("again")
    if run and run.failure:
        causes.insert(
            0 if report.verdict == "failed" else len(causes), _failure_cause(run.failure, report)
        )
        # The deadlock explains the stall, so the guesses from the messages are left out.
        if run.failure.kind == "deadlock":
            omitted_rows.add("hint")
    runs = f"{report.runs:,} of {report.planned:,} runs in {report.time} time"
    # A student would take a bare line number for a line of the source.
    of_file = " of the recording" if report.verdict == "violates" else ""
    return ShortAnswer(
        headline=f"{report.verdict}: {report.reason}{of_file}",
        is_pass=is_pass,
        causes=causes,
        checked=f"{report.package}: {runs}, {describe_reached(report.reached)}"
        if report.time
        else "",
        caveats=[
            *([ONLY_MESSAGES] if is_pass else []),
            *(("output", detail) for detail in report.details),
            *recording_caveats(rows_without(lab_rows(report), omitted_rows)),
        ],
        advice=_advice(report),
        replay=replay,
    )


def _advice(report: LabReport) -> str:
    """Return the next step after a pass or an inconclusive check; a bug has its own hints."""
    if report.verdict == "conforms":
        return "--runs N makes more runs; --test NAME checks a test of the lab"
    if report.verdict != "inconclusive":
        return ""
    reason = typed_reason(report.reason)
    return _ADVICE.get(reason.kind) or advice_after_stop(reason.stopped_by, CHECK_FIELDS)


def _failure_cause(failure: LabFailure, report: LabReport) -> AnswerCause:
    """Return a failure as a cause. If space is short, its first details are kept."""
    lines = [
        KeyStep("", detail, weight=-position) for position, detail in enumerate(failure.details)
    ]
    return AnswerCause(
        severity=_SEVERITIES[failure.kind],
        title=failure.summary,
        rows=[("hint", advice_on(failure, report))],
        steps=lines,
    )
