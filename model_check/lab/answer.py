"""The `Answer` of ``raft-ref lab``, which `lab_answer` builds from the JSON report.

A cause is a rule that the messages of a run break, or a *failure*: another bad end of the run, such
as a panic. A seed can repeat its run only in virtual time.
"""

from collections.abc import Iterator, Mapping, Sequence

from model_check.explain.advice import advice_after_stop
from model_check.findings.controls import describe_noticed
from model_check.lab.reasons import ReasonKind, typed_reason
from model_check.lab.report import LabFailure, LabReport, LabRun
from model_check.output.answer import (
    Answer,
    Cause,
    Finding,
    Replay,
    Row,
    RunStep,
    Section,
    Severity,
)
from model_check.wire.answer import (
    CHECK_FIELDS,
    EXPECTED_EVENTS,
    ONLY_MESSAGES,
    REMEDY,
    describe_counts,
    describe_reached,
    hints_and_notes,
    not_reached_row,
    reading_sections,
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
_HINTS: Mapping[str, str] = {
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
"""The usual causes of a failure, by its kind; empty if it speaks for itself."""
_UNEXPLAINED = (
    "The messages break no rule of safety. Read the hints, if there are any; raft-ref lab without "
    "--test provokes more faults, and go test -race finds data races."
)
"""The hint for a test of the lab that fails although its messages break no rule."""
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


def lab_answer(report: LabReport, command: Sequence[str], fields: str | None) -> Answer:
    """Return the answer for ``report``. ``command`` makes the same kind of runs, and ``fields`` is
    the value of ``--fields``."""
    # A student would take a bare line number for a line of the source.
    of_file = " of the recording" if report.verdict == "violates" else ""
    checked = ""
    caveats: list[Row] = []
    sections = [Section(lines=[f"  {line}" for line in report.details], is_shown=True)]
    if report.time is not None:  # the solution was built
        runs = f"{report.runs:,} of {report.planned:,} runs in {report.time} time"
        checked = f"{report.package}: {runs}, {describe_reached(report.reached)}"
        caveats += _caveats(report)
        sections += [Section(rows=[*_figures(report)]), *reading_sections(report.wire)]
    return Answer(
        verdict=report.verdict,
        headline=report.reason + of_file,
        causes=_causes(report, report.run, command, fields) if report.run else (),
        checked=checked,
        caveats=caveats,
        advice=_advice(report),
        sections=sections,
    )


def _causes(
    report: LabReport, run: LabRun, command: Sequence[str], fields: str | None
) -> list[Cause]:
    """Return the broken rules and the failure of ``run``. The first cause has the replay: the
    ``command`` with the run's seed, or a check of the recording if no seed repeats the findings."""
    findings = report.wire.findings if report.wire else ()
    if findings and not _is_repeatable(report, run):
        replay = wire_replay(run.recording, fields)
    else:
        replay = Replay([*command, *_options_of(run), *(["--fields", fields] if fields else [])])
    if run.failure is None:
        return wire_causes(findings, run.places, replay)
    if report.verdict == "failed" or not findings:
        failed = _failure_as_cause(run.failure, report, replay)
        return [failed, *wire_causes(findings, run.places, None)]
    failed = _failure_as_cause(run.failure, report, None)
    return [*wire_causes(findings, run.places, replay), failed]


def _is_repeatable(report: LabReport, run: LabRun) -> bool:
    return report.time == "virtual" and run.repeats is not False


def _options_of(run: LabRun) -> list[str]:
    """Return the options that choose ``run``."""
    test = ["--test", run.test] if run.test else []
    return [*test, "--seed", str(run.seed)]


def _failure_as_cause(failure: LabFailure, report: LabReport, replay: Replay | None) -> Cause:
    """Return a failure as a cause. Its first details are the most important."""
    breaks_no_rule = report.wire is not None and report.wire.verdict == "conforms"
    hint = _UNEXPLAINED if failure.kind == "test" and breaks_no_rule else _HINTS[failure.kind]
    finding = Finding(
        violates="",
        severity=_SEVERITIES[failure.kind],
        title=failure.summary,
        rows=[("hint", hint)],
        steps=[RunStep("", text, weight=-index) for index, text in enumerate(failure.details)],
        replay=replay,
    )
    return Cause(findings=[finding])


def _caveats(report: LabReport) -> Iterator[Row]:
    """Yield what the runs did not test, the files of the reported run, and hints and notes."""
    run = report.run
    wire = report.wire
    if report.verdict == "conforms":
        yield ONLY_MESSAGES
    lacking = [name for name in EXPECTED_EVENTS if not report.reached.get(name)]
    if report.verdict in ("conforms", "inconclusive"):
        lacking += [name for name, times in report.scenes.items() if not times]
        lacking += report.not_injected
    yield not_reached_row(lacking)
    yield "controls", describe_noticed(report.controls)
    if run is not None:
        yield "recording", f"{run.recording}; what the run printed is in {run.output}"
        yield "again", _why_not_repeatable(report, run)
    yield from (("note", note) for note in report.notes)
    if wire is None:
        return
    # A deadlock explains a stall, so the guesses from the messages would only mislead.
    has_deadlock = run is not None and run.failure is not None and run.failure.kind == "deadlock"
    yield from (("note", note) for note in wire.notes) if has_deadlock else hints_and_notes(wire)
    if wire.reasons and wire.reading:
        yield from (("unknown", reason) for reason in wire.reasons)
        yield REMEDY


def _why_not_repeatable(report: LabReport, run: LabRun) -> str:
    """Return why the seed of ``run`` does not repeat it; empty if it does, or nothing was found."""
    has_nothing_to_repeat = run.repeats is None and report.verdict == "inconclusive"
    if has_nothing_to_repeat or _is_repeatable(report, run):
        return ""
    if report.time == "real":
        return "no seed repeats a run in real time: keep the recording"
    return f"{' '.join(_options_of(run))} did not repeat it: this Raft has other sources of chance"


def _figures(report: LabReport) -> Iterator[Row]:
    """Yield the rows on the build and the runs."""
    yield "built", f"with {report.go}"
    yield "seeds", f"from {report.seed}"
    yield "reached", describe_counts(report.reached)
    if report.run and report.run.repeats:
        yield "again", f"{' '.join(_options_of(report.run))} repeats this run"
    if report.run and report.verdict == "violates":
        yield "explore", f"raft-ref explore --wire {report.run.recording}"


def _advice(report: LabReport) -> str:
    """Return the next step after a pass or an inconclusive check; a bug has its own hints."""
    if report.verdict == "conforms":
        return "--runs N makes more runs; --test NAME checks a test of the lab"
    if report.verdict != "inconclusive":
        return ""
    reason = typed_reason(report.reason)
    return _ADVICE.get(reason.kind) or advice_after_stop(reason.stopped_by, CHECK_FIELDS)
