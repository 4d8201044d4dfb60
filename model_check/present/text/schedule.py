"""The result of ``raft-ref schedule`` as text.

A schedule is a file that scripts one run of a Raft implementation: each line is an event, a
delivery, or an expectation on the state of a server.
"""

from __future__ import annotations

from dataclasses import replace

from model_check.oracle.schedules.interpreter import PlayedSchedule
from model_check.present.text.notes import Note
from model_check.present.text.verdict_text import VerdictText, text_of_replay


def text_of_schedule(played: PlayedSchedule) -> VerdictText:
    """Return the verdict on the run, with notes on the lines that were skipped or ended it
    early."""
    text = text_of_replay(played.replay, shows_length=False)
    actions = f"{len(played.replay.run.moments)} actions"
    notes = [Note(f"the run ended at {played.reason}")] if played.reason and text.findings else []
    if played.skipped:
        notes.append(
            Note(
                f"skipped lines {', '.join(map(str, played.skipped))}: this implementation has "
                "no asynchronous disk, or has sent no message of that kind"
            )
        )
    return replace(
        text,
        verdict=played.verdict,
        otherwise=played.reason or f"{actions}; every expectation is met, and nothing is violated",
        advice_if_undecided="compare that line of the schedule with the steps in the details",
        remarks=(*text.remarks, *notes),
    )
