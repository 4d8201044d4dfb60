"""The result of playing a schedule as text."""

from __future__ import annotations

from dataclasses import replace

from model_check.oracle.schedules.interpreter import PlayedSchedule
from model_check.present.text.verdict_text import VerdictText, text_of_replay


def text_of_schedule(played: PlayedSchedule) -> VerdictText:
    """The verdict on one run, and the lines that were not played."""
    text = text_of_replay(played.replay)
    actions = f"{len(played.replay.run.moments)} actions"
    notes = [f"note: the run ended at {played.reason}"] if played.reason and text.findings else []
    if played.skipped:
        notes.append(
            f"note: skipped lines {', '.join(map(str, played.skipped))}: this implementation has "
            "no asynchronous disk, or has sent no message of that kind"
        )
    return replace(
        text,
        verdict=played.verdict,
        otherwise=played.reason or f"{actions}; every expectation is met, and nothing is violated",
        rows=tuple(row for row in text.rows if row[0] != "done again"),
        notes=(*text.notes, *notes),
    )
