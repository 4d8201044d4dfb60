"""Formats the verdict on a library with threads as text: briefly by default, or in full.

A Raft library that owns its threads cannot be fed single events. So its *harness*, a Go program,
runs a whole cluster under random faults, once for each seed. Similar violations of many runs form a
*cause*, which is shown by one example run. A *baseline* is the user's file of known findings, which
do not fail the check. Nor do the findings that ``--against`` also sees in an earlier build. With
only such findings, the verdict is ``violates``, but there is no cause, and the check passes.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace

from model_check.findings.cost import CONSEQUENCES
from model_check.findings.promises import is_promise
from model_check.findings.settings import settings_phrase
from model_check.findings.severity import severity_of
from model_check.findings.stall import PROGRESS
from model_check.findings.visibility import UNSEEN_REASONS
from model_check.kernel.monitor import TOTALITY
from model_check.present.text.against import against_caveats, against_rows
from model_check.present.text.answer import (
    FIRST_ONLY,
    AnswerCause,
    AnswerRow,
    Caveat,
    ShortAnswer,
    word_without_findings,
)
from model_check.present.text.availability import availability_caveat, availability_lines
from model_check.present.text.baseline import baseline_rows
from model_check.present.text.known import known_caveat, marked
from model_check.present.text.layout import MOST_FURTHER
from model_check.present.text.notes import Note, note_rows
from model_check.present.text.rows import as_line, as_rows
from model_check.present.text.severity import risk_of
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.finding_text import described
from model_check.recorded.threaded.report import ThreadedCause, ThreadedReport
from model_check.recorded.threaded.search import ThreadedResult
from model_check.recorded.wire.answer import describe_reached


def threaded_answer(
    report: ThreadedReport, outcome: ThreadedResult, notes: Sequence[Note] = ()
) -> ShortAnswer:
    """Return the default answer: the verdict, the run of the worst cause, and what to do next."""
    causes = [
        _answer_cause(found, part, report)
        for found, part in zip(outcome.causes, report.causes, strict=True)
    ]
    unnamed = [("more", _brief_name(part)) for part in report.causes[1 + MOST_FURTHER :]]
    advice = "--depth deep makes more runs, and --seed N other ones"
    # With `wanted`, the user has asked for certain findings only.
    if causes and (report.against or outcome.search.wanted):
        advice = ""
    elif causes and outcome.search.baseline:
        advice = "this finding is new: fix it, or accept it with --update-baseline"
    elif causes:
        advice = "to fail only on new findings, add --against REVISION, or --baseline FILE"
    elif report.runs < report.planned:
        advice = "raise --budget, or use --depth quick"
    return ShortAnswer(
        headline=threaded_headline(report),
        is_pass=not (causes or report.doubts),
        causes=causes,
        checked=_describe_scope(report),
        caveats=[
            *unnamed,
            known_caveat(part.known for part in report.causes),
            *against_caveats(report.against),
            *note_rows(notes),
            availability_caveat(report.availability_limits),
            *_caveats(report, outcome),
        ],
        advice=advice,
        replay=report.causes[0].replay if causes else (),
    )


def threaded_headline(report: ThreadedReport) -> str:
    """Return the first line of the output, whose verdict agrees with the exit code."""
    if not report.causes:
        return f"{word_without_findings(report.verdict)}: {report.reason}"
    name = report.causes[0].violates
    if name == TOTALITY:
        return f"failed: {report.reason.replace(name, 'a server fails', 1)}"
    words = "a documented promise" if is_promise(name) else name
    return f"{report.verdict}: {report.reason.replace(name, words, 1)}"


def threaded_lines(report: ThreadedReport, outcome: ThreadedResult) -> Iterator[str]:
    """Yield the lines of the full report, with the run of each cause."""
    yield as_line(threaded_headline(report))
    reached = ", ".join(f"{name} {count:,}" for name, count in report.reached.items() if count)
    caveats = ((label, text) for label, text, *_ in _caveats(report, outcome))
    yield from as_rows([("checked", _describe_scope(report)), ("reached", reached), *caveats])
    yield from as_rows(against_rows(report.against))
    yield from report.notes
    yield from availability_lines(report.availability_limits)
    for number, text in enumerate(cause_texts(report, outcome), start=1):
        yield from ("", *f"[{number}] {text}".splitlines())


def cause_texts(report: ThreadedReport, outcome: ThreadedResult) -> Iterator[str]:
    """Yield the full text of each cause. Its first line is a title."""
    for found, part in zip(outcome.causes, report.causes, strict=True):
        cause = _answer_cause(found, part, report)
        files = ("history", part.history or ""), ("output", part.output or "")
        rows = as_rows(
            [
                *cause.rows,
                ("run", settings_phrase(cause.settings)),
                *files,
                ("replay", shlex.join(part.replay)),
            ]
        )
        steps = (as_line(f"    {step}") for step in part.steps)
        yield "\n".join([as_line(f"{cause.severity}: {cause.summary}"), *rows, *steps])


def _brief_name(part: ThreadedCause) -> str:
    return next((match.name for match in part.known if match.is_confirmed), part.name)


def _describe_scope(report: ThreadedReport) -> str:
    """Return what was checked: the library, the number of runs, and the events in them."""
    runs = f"{report.runs:,} of {report.planned:,} runs in virtual time"
    return f"{report.library}: {runs}, {describe_reached(report.reached)}"


def _caveats(report: ThreadedReport, outcome: ThreadedResult) -> Iterator[Caveat]:
    """Yield the rows that qualify the verdict: what the baseline accepts, and what was left out.

    A row has a label, a text, and perhaps a shorter text for when space is tight.
    """
    if report.code_coverage:
        yield "coverage", str(report.code_coverage)
    is_complete = report.runs == report.planned
    rule_of_entry = {str(entry): entry.violates for entry in outcome.search.baseline}
    for label, text in baseline_rows(
        outcome.search.baseline, outcome.seen, is_complete=is_complete
    ):
        yield (label, text, rule_of_entry[text]) if text in rule_of_entry else (label, text)
    yield from (("limits", reason) for reason in report.doubts if reason != report.reason)
    if outcome.search.stop_at_first and report.causes:
        yield FIRST_ONLY
    if not report.causes:
        yield "limits", ", ".join(filter(None, ["random runs", outcome.search.limits]))


def _answer_cause(found: FindingGroup, part: ThreadedCause, report: ThreadedReport) -> AnswerCause:
    """Return a cause for display, with rows on its harm, its frequency and its recording. ``part``
    is the report's form of ``found``. The harm is the run's worst consequence, with its line."""
    cause, harm = described(found.finding), found.finding.harm
    needs = " and ".join(part.needs)
    effect = CONSEQUENCES.get(part.violates) or risk_of([part.violates])
    if harm:
        words = "does not recover" if harm[0] == PROGRESS else CONSEQUENCES[harm[0]]
        effect = f"the same run then {words} (line {harm[1]})"
        names = [part.violates, harm[0]]
        cause = replace(cause, severity=severity_of(names, unseen=UNSEEN_REASONS))
    # Only the harness's own findings need the run again. Their replay command is `conform` if the
    # seed has repeated the run.
    is_repeated = part.judge != "harness" or part.replay[1] == "conform"
    known = ""
    if part.max_rate:
        known = (
            f"in at most {100 * part.max_rate:g}% of the runs, by the baseline. So there is "
            "probably a second cause; this run may show either"
        )
    seen = f"in {part.runs:,} of {report.runs:,} runs"
    rows: list[AnswerRow] = [
        ("harm", effect),
        *cause.rows,
        ("seen", f"{seen}, all with: {needs}" if needs else seen),
        ("known", known),
        ("new", found.why_new),
        ("also as", ", ".join(part.also)),
        ("recording", part.recording if part.line else ""),
        ("note", "" if is_repeated else "its seed did not repeat the run"),
    ]
    cause = replace(cause, rows=rows, summary=f"{part.name}: {cause.title}", briefer=[part.name])
    return marked(replace(cause, settings=found.run.settings), part.known, part.candidates)
