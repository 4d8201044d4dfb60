"""The summary of ``raft-ref conform replay`` and ``raft-ref schedule``, which play a single run.

The run is either an exact schedule in JSON (`replay_summary`), or a text whose lines may also state
expectations (`schedule_summary`).
"""

from collections.abc import Iterator
from dataclasses import replace

from model_check.conform.answer.stepped.summary import SearchSummary, notes_on_setup, rules_row
from model_check.explain.bounds import describe_servers
from model_check.explain.notes import Note
from model_check.explain.runs import run_steps
from model_check.explain.statements import STATEMENTS, why_unreproduced
from model_check.findings.promises import is_promise
from model_check.output.answer import Section
from model_check.output.rows import count
from model_check.raft.named_core import NamedCore
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.schedules.interpreter import PlayedSchedule
from spec.rules import RULES_BY_ID

MAY_BE_FIXED = "the saved run no longer fits, so the bug may be fixed; raft-ref conform checks that"
NAME_THE_CORE = (
    "the schedule names no mutant or core; if it was found with one, add --mutant or --core"
)


def replay_summary(replay: ReplayResult) -> SearchSummary:
    """Return the summary of a replayed schedule."""
    setup = replay.setup
    run = replay.run
    undecided = replay.undeclared or replay.undecided_healing or replay.open_question
    reason = undecided or why_unreproduced(run)
    has_diverged = run.not_enabled is not None and not replay.undeclared
    if has_diverged:
        reason += "; run raft-ref conform again, which adapts its runs to what your servers send"
    actions = count(len(run.moments), "step")
    return SearchSummary(
        reason=reason,
        checked=f"one run of {actions} on {count(len(run.initial), 'server')}",
        rows=[
            ("servers", describe_servers(setup.space)),
            ("properties", ", ".join(replay.judged)),
            rules_row(setup, replay.unjudged, sent=replay.sent, provided=replay.provided),
        ],
        notes=[*notes_on_setup(setup)],
        advice="raft-ref conform searches other runs",
        advice_if_undecided=MAY_BE_FIXED if has_diverged else "search again with raft-ref conform",
    )


def schedule_summary(played: PlayedSchedule, saved: str) -> SearchSummary:
    """Return the summary of a schedule in text, with its run unless a finding shows that.
    ``saved`` is the label in the schedule's heading, which may name a finding."""
    summary = replay_summary(played.replay)
    run = played.replay.run
    advice = "compare that line of the schedule with the steps in the details"
    ending = "every expectation is met, and nothing is violated"
    if is_finding(saved):
        ending = f"it was saved for {saved}, which does not occur in this replay"
        advice = MAY_BE_FIXED if played.has_diverged else advice
    if played.reason and played.reason == played.replay.open_question:  # it says what to do
        advice = ""
    has_run = run.moments and not played.replay.findings
    return replace(
        summary,
        reason=played.reason or f"{count(len(run.moments), 'step')}; {ending}",
        notes=[*summary.notes, *_notes(played, saved)],
        advice_if_undecided=advice,
        sections=[Section(title="The run", steps=run_steps(run))] if has_run else [],
    )


def is_finding(label: str) -> bool:
    """Whether the ``label`` in a schedule's heading names a violation, and is no mere comment."""
    return label in RULES_BY_ID or label in STATEMENTS or is_promise(label)


def _notes(played: PlayedSchedule, saved: str) -> Iterator[Note]:
    """Yield the notes on lines that were skipped or ended the run, and on the saved violation."""
    findings = played.replay.findings
    if played.reason and findings:
        yield Note(f"the run ended at {played.reason}")
    if played.skipped:
        yield Note(
            f"skipped lines {', '.join(map(str, played.skipped))}: this implementation has "
            "no asynchronous disk, or has sent no message of that kind"
        )
    if not is_finding(saved):
        return
    adapter = played.replay.setup.adapter
    is_unnamed = NamedCore.among(dict(adapter.options)).is_reference
    if adapter.command == COMMAND and is_unnamed and not findings:
        yield Note(NAME_THE_CORE)
    if findings and not is_promise(saved) and findings[0].violation.property != saved:
        yield Note(f"the run was saved for another violation, {saved}")
