"""Tells which changed lines a check with ``--against`` has not reached, or why that is unknown."""

from __future__ import annotations

from model_check.present.text.against import unmeasured_note, unreached_note
from model_check.present.text.notes import Note
from model_check.targets.measuring import ChangeRecorder


def change_notes(changes: ChangeRecorder | None, *, fails: bool) -> list[Note]:
    """Return a warning on the lines that no run has reached, or on why they are unknown."""
    lines, obstacle = changes.unreached(fails=fails) if changes else ([], "")
    return [unreached_note(lines)] if lines else [unmeasured_note(obstacle)] if obstacle else []
