"""The result of ``raft-ref schedule`` as text."""

from __future__ import annotations

from dataclasses import replace

from model_check.explain.notes import Note
from model_check.explain.statements import STATEMENTS
from model_check.findings.promises import is_promise
from model_check.output.rows import count
from model_check.present.text.verdict_text import MAY_BE_FIXED, VerdictText, text_of_replay
from model_check.raft.named_core import NamedCore
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.schedules.interpreter import PlayedSchedule
from spec.rules import RULES_BY_ID

NAME_THE_CORE = (
    "the schedule names no mutant or core; if it was found with one, add --mutant or --core"
)


def is_finding(label: str) -> bool:
    """Whether the ``label`` in a schedule's heading names a violation, and is no mere comment."""
    return label in RULES_BY_ID or label in STATEMENTS or is_promise(label)


def text_of_schedule(played: PlayedSchedule, saved: str = "") -> VerdictText:
    """Describe a played schedule, with notes on the lines that were skipped or ended it early.
    ``saved`` is the label in the schedule's heading, which may name a finding."""
    text = text_of_replay(played.replay, shows_length=False)
    actions = count(len(played.replay.run.moments), "action")
    is_cut = played.reason and played.replay.findings
    notes = [Note(f"the run ended at {played.reason}")] if is_cut else []
    if played.skipped:
        notes.append(
            Note(
                f"skipped lines {', '.join(map(str, played.skipped))}: this implementation has "
                "no asynchronous disk, or has sent no message of that kind"
            )
        )
    advice = "compare that line of the schedule with the steps in the details"
    ending = "every expectation is met, and nothing is violated"
    if is_finding(saved):
        ending = f"it was saved for {saved}, which does not occur in this replay"
        advice = MAY_BE_FIXED if played.has_diverged else advice
        adapter, findings = played.replay.setup.adapter, played.replay.findings
        is_unnamed = NamedCore.among(dict(adapter.options)).is_reference
        if adapter.command == COMMAND and is_unnamed and not findings:
            notes.append(Note(NAME_THE_CORE))
        if findings and not is_promise(saved) and findings[0].violation.property != saved:
            notes.append(Note(f"the run was saved for another violation, {saved}"))
    return replace(
        text,
        otherwise=played.reason or f"{actions}; {ending}",
        advice_if_undecided=advice,
        remarks=(*text.remarks, *notes),
    )
