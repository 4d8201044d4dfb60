"""Formats the verdict on a Raft with threads as text: briefly by default, or in full.

`threaded_answer` builds the one-screen answer, and `threaded_lines` the full text. Both show a
cause by one example: a cause is a `FindingGroup`, similar findings from many random runs.
`answer_cause` takes the example's steps from `findings`, and adds how often the group was seen
and under which conditions.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import replace

from model_check.conform.output.text import compared_base, notes_on_locating, notes_on_reached_code
from model_check.conform.output.threads.findings import described
from model_check.conform.output.threads.scope import replay_caveats, scope_caveats
from model_check.conform.output.threads.story import harm_words, told_cause
from model_check.conform.threads import ThreadedOutcome
from model_check.findings.cause import Cause
from model_check.findings.consequence import CONSEQUENCES
from model_check.findings.promises import is_promise
from model_check.findings.settings import settings_phrase
from model_check.findings.severity import severity_of
from model_check.findings.stall import PROGRESS
from model_check.findings.visibility import UNSEEN_REASONS
from model_check.kernel.monitor import TOTALITY
from model_check.present.text.against import against_caveats, against_rows, nothing_new
from model_check.present.text.answer import (
    FIRST_ONLY,
    AnswerCause,
    AnswerRow,
    Caveat,
    ShortAnswer,
    word_without_findings,
)
from model_check.present.text.availability import availability_caveat, availability_lines
from model_check.present.text.baseline import baseline_rows, nothing_unaccepted
from model_check.present.text.known import known_caveat, marked
from model_check.present.text.layout import MOST_FURTHER
from model_check.present.text.left_out import FAULTS, notes_on_left_out
from model_check.present.text.notes import Note, note_rows
from model_check.present.text.rows import as_line, as_rows
from model_check.present.text.severity import risk_of
from model_check.present.text.summary import count
from model_check.recorded.runner.process import printed_text
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.search import RUNS
from model_check.recorded.wire.answer import describe_reached
from raft_ref.files.text import printable


def threaded_answer(outcome: ThreadedOutcome) -> ShortAnswer:
    """Return the default answer: the verdict, the run of the worst cause, and what to do next."""
    causes = outcome.causes
    return ShortAnswer(
        headline=threaded_headline(outcome),
        is_pass=outcome.status == "passed",
        causes=[answer_cause(cause, outcome, is_brief=True) for cause in causes],
        checked=_describe_scope(outcome),
        caveats=[
            *(("more", _brief_name(cause)) for cause in causes[1 + MOST_FURTHER :]),
            known_caveat(cause.known for cause in causes),
            *against_caveats(compared_base(outcome)),
            *note_rows(threaded_notes(outcome)),
            availability_caveat(outcome.availability_limits),
            *_caveats(outcome),
        ],
        advice=_advice(outcome),
        replay=outcome.replay_command(causes[0].worst) if causes else (),
    )


def verdict_reason(outcome: ThreadedOutcome) -> str:
    """Return the words that follow the verdict."""
    if outcome.is_tolerated:
        words = f"no finding is bad enough for --fail-on {outcome.result.search.fail_on}"
        missed = (
            f", but a worse one may have been missed: {why}"
            for why in outcome.result.inconclusive_reasons
        )
        return words + next(missed, "")
    if outcome.causes:
        first, *others = (cause.worst.finding for cause in outcome.causes)
        place = f" at line {first.line} of a recording" if first.line else ""
        more = f", and {count(len(others), 'more cause')}" if others else ""
        return (f"a run {harm_words(first)}" if first.moments else first.rule + place) + more
    if reasons := outcome.result.inconclusive_reasons:
        return reasons[0]
    if (against := compared_base(outcome)) and against.old:
        return nothing_new(against)
    if outcome.baseline.seen:
        return nothing_unaccepted(outcome.baseline.seen)
    if outcome.replay:
        return "the run is the same up to the saved violation, which no longer occurs"
    if outcome.result.scope:
        all_recover = outcome.result.reached.get("recoveries") == outcome.result.runs
        return (
            "no judge finds a violation" + ", and each run recovers from its faults" * all_recover
        )
    return "no run breaks a rule, and each recovers from its faults"


def threaded_headline(outcome: ThreadedOutcome) -> str:
    """Return the first line of the output, whose verdict agrees with the exit code."""
    reason = verdict_reason(outcome)
    if not outcome.causes:
        return f"{word_without_findings(outcome.verdict)}: {reason}"
    if outcome.is_tolerated:
        return f"{outcome.status}: {reason}"
    first = outcome.causes[0].worst.finding
    rule = first.rule
    if first.moments:
        return f"{'failed' if rule == TOTALITY else outcome.verdict}: {reason}"
    if rule == TOTALITY:
        return f"failed: {reason.replace(rule, 'a server fails', 1)}"
    words = "a documented promise" if is_promise(rule) else rule
    return f"{outcome.verdict}: {reason.replace(rule, words, 1)}"


def threaded_lines(outcome: ThreadedOutcome) -> Iterator[str]:
    """Yield the lines of the full text, with the run of each cause."""
    yield as_line(threaded_headline(outcome))
    yield from as_rows(verdict_rows(outcome))
    yield from map(str, threaded_notes(outcome))
    yield from availability_lines(outcome.availability_limits)
    for cause in outcome.causes:
        yield from ("", *f"[{cause.number}] {cause_text(cause, outcome)}".splitlines())
    if outcome.replay and (output := printed_text(outcome.replay.output)):
        yield from ("", "The servers have printed:", *map(printable, output.splitlines()))


def verdict_rows(outcome: ThreadedOutcome) -> list[AnswerRow]:
    """Return all that was checked, reached and left out."""
    counts = outcome.result.reached.items()
    reached = ", ".join(f"{name} {number:,}" for name, number in counts if number)
    caveats = ((label, text) for label, text, *_ in _caveats(outcome))
    against = against_rows(compared_base(outcome))
    return [("checked", _describe_scope(outcome)), ("reached", reached), *caveats, *against]


def cause_text(cause: Cause[FindingGroup], outcome: ThreadedOutcome) -> str:
    """Return the full text of a cause. Its first line is a title."""
    shown, files = answer_cause(cause, outcome, is_brief=False), cause.worst.run.files
    rows = as_rows(
        [
            # Here the title is the earlier violation.
            *(
                ("later", shown.title) if row[0] == "earlier" and row[1] else row
                for row in shown.rows
            ),
            ("run", settings_phrase(shown.settings)),
            ("recording", str(files["wire"]) if cause.worst.saved else ""),
            *(("also", _other_example(group, outcome)) for group in cause.findings[1:]),
            ("history", str(files.get("history", ""))),
            ("output", str(files.get("harness", ""))),
            ("replay", shlex.join(outcome.replay_command(cause.worst))),
        ]
    )
    steps = (as_line(f"    {step.place}: {step.text}") for step in shown.steps)
    return "\n".join([as_line(f"{shown.severity}: {shown.summary}"), *rows, *steps])


def _other_example(group: FindingGroup, outcome: ThreadedOutcome) -> str:
    command = shlex.join(outcome.replay_command(group))
    return f"{group.name}, in {count(group.runs, 'run')}: {group.finding.summary}; {command}"


def threaded_notes(outcome: ThreadedOutcome) -> list[Note]:
    """Return the warnings on the code that the runs have reached, and on locating."""
    return [*notes_on_reached_code(outcome), *notes_on_locating(outcome)]


def _advice(outcome: ThreadedOutcome) -> str:
    if outcome.replay:
        return "" if outcome.causes else "raft-ref conform searches for the violation in other runs"
    is_stopped = any(it.startswith("stopped by") for it in outcome.result.inconclusive_reasons)
    if outcome.status == "inconclusive" and outcome.result.scope and not is_stopped:
        return "raft-ref conform replay 0 shows a run"
    if not outcome.causes and outcome.baseline.is_complete:
        return "--depth deep makes more runs, and --seed N other ones"
    if not outcome.causes:
        is_quick = outcome.result.search.runs <= min(RUNS.values())
        return "raise --budget" + ", or use --depth quick" * (not is_quick)
    if outcome.against or outcome.result.search.wanted:  # the user has asked for these findings
        return ""
    if outcome.baseline.entries:
        return "this finding is new: fix it, or accept it with --update-baseline"
    return "to fail only on new findings, add --against REVISION, or --baseline FILE"


def _brief_name(cause: Cause[FindingGroup]) -> str:
    return next((match.name for match in cause.known if match.is_confirmed), cause.worst.name)


def _describe_scope(outcome: ThreadedOutcome) -> str:
    """Return what was checked: the target, the number of runs, and the events in them."""
    result, target = outcome.result, outcome.target
    runs = f"{result.runs:,} of {result.search.runs:,} runs in virtual time"
    reached = describe_reached(result.reached)
    if result.scope and not {"ElectionSafety", "messages"} & result.scope.checks.keys():
        reached = reached.removeprefix("0 leaders, ")  # nothing shows them
    if result.scope and (faults := result.reached.get("faults")):
        restarts = count(result.reached.get("restarts", 0), "restart")
        reached += f", {count(faults, 'fault')} with {restarts}"
    return f"{target.title or target.description}: {runs}, {reached}"


def _caveats(outcome: ThreadedOutcome) -> Iterator[Caveat]:
    """Yield the rows that qualify the verdict: what the baseline accepts, and what was left out."""
    if coverage := outcome.reached_code.coverage:
        yield "coverage", str(coverage)
    yield from replay_caveats(outcome)
    yield from scope_caveats(outcome)
    use = outcome.baseline
    rule_of_entry = {str(entry): entry.violates for entry in use.entries}
    for label, text in baseline_rows(use.entries, use.seen, is_complete=use.is_complete):
        yield (label, text, rule_of_entry[text]) if text in rule_of_entry else (label, text)
    told = verdict_reason(outcome)
    yield from (("limits", why) for why in outcome.result.inconclusive_reasons if why != told)
    if not (outcome.causes or outcome.replay):
        yield "limits", ", ".join(filter(None, ["random runs", outcome.target.limits]))
        if not outcome.result.scope:
            notes = notes_on_left_out({*FAULTS, *outcome.target.disk_faults}, ())
            yield from (note.caveat for note in notes if note.caveat)
    elif outcome.causes and outcome.result.search.stop_at_first:
        yield FIRST_ONLY
    elif (
        outcome.result.runs < outcome.result.search.runs and not outcome.result.inconclusive_reasons
    ):
        yield (
            "limits",
            "the runs were slow, so the check has ended early; there may be worse findings",
        )


def answer_cause(
    cause: Cause[FindingGroup], outcome: ThreadedOutcome, *, is_brief: bool
) -> AnswerCause:
    """Return a cause for display. A brief one shortens the places in the source."""
    if not cause.worst.run.world:
        return marked(_library_cause(cause, outcome), cause.known, cause.candidates)
    told = told_cause(cause, outcome.result.runs if not outcome.replay else 1, is_brief=is_brief)
    *rows, extent = told.rows
    rows += ("known", _excess(cause.worst)), ("new", cause.why_new)
    if not outcome.result.repeats(cause.worst):
        rows.append(("note", "a replay of this run has not shown the finding again"))
    return marked(replace(told, rows=[*rows, extent]), cause.known, cause.candidates)


def _excess(group: FindingGroup) -> str:
    """Return the words for a finding that is more frequent than the baseline allows."""
    if not (group.exceeded and group.exceeded.max_rate):
        return ""
    return (
        f"in at most {100 * group.exceeded.max_rate:g}% of the runs, by the baseline. So there "
        "is probably a second cause; this run may show either"
    )


def _library_cause(cause: Cause[FindingGroup], outcome: ThreadedOutcome) -> AnswerCause:
    """Return a cause in a library, with rows on its consequence, its frequency and its recording.
    The consequence is the run's worst, with its line."""
    group, finding = cause.worst, cause.worst.finding
    shown = described(finding)
    effect = CONSEQUENCES.get(finding.rule) or risk_of([finding.rule])
    if finding.consequence:
        consequence, line = finding.consequence
        words = "does not recover" if consequence == PROGRESS else CONSEQUENCES[consequence]
        effect = f"the same run then {words} (line {line})"
        shown = replace(
            shown, severity=severity_of([finding.rule, consequence], unseen=UNSEEN_REASONS)
        )
    seen = f"in {group.runs:,} of {outcome.result.runs:,} runs"
    needs = " and ".join(sorted(group.signature.needs))
    rows: list[AnswerRow] = [
        ("consequence", effect),
        *shown.rows,
        ("seen", f"{seen}, all with: {needs}" if needs else seen),
        ("known", _excess(group)),
        ("new", cause.why_new),
        ("also as", ", ".join(sorted(group.also - {finding.rule}))),
        ("recording", str(group.run.files["wire"]) if finding.line else ""),
        ("note", "" if outcome.result.repeats(group) else "its seed did not repeat the run"),
    ]
    return replace(
        shown,
        rows=rows,
        summary=f"{group.name}: {shown.title}",
        briefer=[group.name],
        settings=group.run.settings,
    )
