"""The result of ``raft-ref schedule`` as text."""

from __future__ import annotations

from dataclasses import replace

from model_check.findings.promises import is_promise
from model_check.present.text.notes import Note
from model_check.present.text.summary import STATEMENTS, count
from model_check.present.text.verdict_text import MAY_BE_FIXED, VerdictText, text_of_replay
from model_check.stepped.schedules.interpreter import PlayedSchedule
from spec.rules import RULES_BY_ID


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
    if played.has_diverged and (saved in RULES_BY_ID or saved in STATEMENTS or is_promise(saved)):
        advice = MAY_BE_FIXED
    return replace(
        text,
        otherwise=played.reason or f"{actions}; every expectation is met, and nothing is violated",
        advice_if_undecided=advice,
        remarks=(*text.remarks, *notes),
    )
