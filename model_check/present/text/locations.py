"""The location of a cause, as rows of text and as GitHub annotations.

Its *suspects* are the functions that the failing run executes, and passing runs seldom do.
"""

from __future__ import annotations

from collections.abc import Iterator

from model_check.findings.location import CauseLocation
from model_check.present.text.answer import AnswerRow
from raft_ref.entry.github import annotation

BRIEF_FRAMES = 4
"""The maximum number of stack frames in the default output."""


def location_rows(location: CauseLocation | None, *, is_brief: bool = False) -> list[AnswerRow]:
    """Return a label and a text for the stack, the functions and the base. Texts may be empty."""
    if location is None:
        return []
    frames = [place.brief if is_brief else str(place) for place in location.stack]
    if is_brief and len(frames) > BRIEF_FRAMES:
        frames[BRIEF_FRAMES:] = [f"{len(frames) - BRIEF_FRAMES} more"]
    functions = (place.brief if is_brief else str(place) for place in location.functions)
    action = location.diverges_at
    return [
        ("stack", " < ".join(frames)),
        (
            "look at",
            ("; " if any(it.reason for it in location.functions) else ", ").join(functions),
        ),
        ("base", f"first acts differently at action {action}" if action else ""),
    ]


def location_annotations(location: CauseLocation, summary: str) -> Iterator[str]:
    """Yield a warning at the line of a crash, and at each suspicious line.

    GitHub shows only ten warnings of a workflow step. So if some of the functions were changed, the
    others are left out. Each cause but the worst gets only its first function.
    """
    suspects = [place for place in location.functions if place.changed] or location.functions
    remarks = [(place, "fails here") for place in location.stack[:1]]
    for rank, place in enumerate(suspects if location.cause == 1 else suspects[:1], start=1):
        remarks.append((place, place.reason or f"is suspect {rank} of {len(suspects)}"))
    for place, remark in remarks:
        title, text = f"cause {location.cause}", f"{place.name} {remark}: {summary}"
        yield annotation(title, text, is_error=False, place=(place.file, place.line))
