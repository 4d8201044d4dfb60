"""The verdict on a library with threads as text: the default answer, and all of it."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import replace

from model_check.findings.cost import CONSEQUENCES
from model_check.findings.stall import PROGRESS
from model_check.present.text.answer import FIRST_ONLY, AnswerCause, AnswerRow, Caveat, ShortAnswer
from model_check.present.text.baseline import baseline_rows
from model_check.present.text.layout import MOST_FURTHER
from model_check.present.text.rows import as_line, as_rows
from model_check.present.text.severity import risk_of, severity_of
from model_check.wiretap.answer import describe_reached
from model_check.wiretap.threaded.causes import FoundCause
from model_check.wiretap.threaded.plan import ThreadedOutcome
from model_check.wiretap.threaded.report import ThreadedCause, ThreadedReport


def threaded_answer(report: ThreadedReport, outcome: ThreadedOutcome) -> ShortAnswer:
    """The verdict, with the run of the worst cause."""
    causes = [_shown(*each, report) for each in zip(outcome.causes, report.causes, strict=True)]
    unnamed = [("more", each.name) for each in report.causes[1 + MOST_FURTHER :]]
    advice = "--depth deep makes more runs, and --seed N other ones"
    if causes and outcome.plan.baseline:
        advice = "this finding is new: fix it, or accept it with --update-baseline"
    elif causes:
        advice = "to fail only on new findings, add --baseline FILE --update-baseline once"
    elif report.runs < report.planned:
        advice = "raise --budget, or use --depth quick"
    return ShortAnswer(
        headline=f"{report.verdict}: {report.reason}",
        is_pass=not (causes or report.doubts),
        causes=causes,
        checked=_checked(report),
        caveats=[*unnamed, *_caveats(report, outcome)],
        advice=advice,
        replay=report.causes[0].replay if causes else (),
    )


def threaded_lines(report: ThreadedReport, outcome: ThreadedOutcome) -> Iterator[str]:
    """The verdict, with the run of each cause."""
    yield as_line(f"{report.verdict}: {report.reason}")
    reached = ", ".join(f"{name} {n:,}" for name, n in report.reached.items() if n)
    caveats = ((label, text) for label, text, *_ in _caveats(report, outcome))
    yield from as_rows([("checked", _checked(report)), ("reached", reached), *caveats])
    for number, text in enumerate(cause_texts(report, outcome), start=1):
        yield from ("", *f"[{number}] {text}".splitlines())


def cause_texts(report: ThreadedReport, outcome: ThreadedOutcome) -> Iterator[str]:
    """Each cause in full. Its first line is a title."""
    for found, part in zip(outcome.causes, report.causes, strict=True):
        cause = _shown(found, part, report)
        files = ("history", part.history or ""), ("output", part.output or "")
        rows = as_rows([*cause.rows, *files, ("replay", shlex.join(part.replay))])
        steps = (as_line(f"    {each}") for each in part.steps)
        yield "\n".join([as_line(f"{cause.severity}: {cause.summary}"), *rows, *steps])


def _checked(report: ThreadedReport) -> str:
    runs = f"{report.runs:,} of {report.planned:,} runs in virtual time"
    return f"{report.library}: {runs}, {describe_reached(report.reached)}"


def _caveats(report: ThreadedReport, outcome: ThreadedOutcome) -> Iterator[Caveat]:
    is_complete = report.runs == report.planned
    for label, text in baseline_rows(outcome.plan.baseline, outcome.seen, is_complete=is_complete):
        yield (label, text) if label == "baseline" else (label, text, text.partition(" (")[0])
    yield from (("limits", each) for each in report.doubts if each != report.reason)
    if outcome.plan.stop_at_first and report.causes:
        yield FIRST_ONLY
    if not report.causes:
        yield "limits", ", ".join(filter(None, ["random runs", report.library.library.limits]))


def _shown(found: FoundCause, part: ThreadedCause, report: ThreadedReport) -> AnswerCause:
    cause, harm = found.finding.cause, found.finding.harm
    needs = " and ".join(part.needs)
    effect = CONSEQUENCES.get(part.violates) or risk_of([part.violates])
    if harm:
        words = "does not recover" if harm[0] == PROGRESS else CONSEQUENCES[harm[0]]
        effect = f"the same run then {words} (line {harm[1]})"
        cause = replace(cause, severity=severity_of([part.violates, harm[0]]))
    is_repeated = part.judge != "harness" or part.replay[1] == "conform"
    known = part.max_rate and (
        f"in at most {100 * part.max_rate:g}% of the runs, by the baseline. So there is probably "
        "a second cause; this run may show either"
    )
    rows: list[AnswerRow] = [
        ("harm", effect),
        *cause.rows,
        (
            "seen",
            f"in {part.runs:,} of {report.runs:,} runs" + f", all with: {needs}" * bool(needs),
        ),
        ("known", known or ""),
        ("also as", ", ".join(part.also)),
        ("recording", part.recording),
        ("note", "its seed did not repeat the run" * (not is_repeated)),
    ]
    return replace(cause, rows=rows, summary=f"{part.name}: {cause.title}", briefer=[part.name])
