"""The default answer of a command, which `model_check.present.text.layout` fits on one screen.

This module imports little, for commands that must start fast.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, TypeAlias

Severity: TypeAlias = Literal[
    "SAFETY BUG", "CRASH", "EXCEPTION", "PROGRESS BUG", "FAILED TEST", "BROKEN RULE", "minor"
]
"""`BROKEN RULE`: harm is possible, but no run shows it. `minor`: the rule serves only liveness."""

AnswerRow: TypeAlias = tuple[str, str]
"""A label and a text. Rows with one label are shown as one list; those without text are not."""

Caveat: TypeAlias = tuple[str, ...]
"""A row, and then ever briefer wordings of its text, each of which still covers all of it."""

FIRST_ONLY: AnswerRow = "limits", "this check ends at its first finding, so there may be worse ones"


class KeyStep(NamedTuple):
    """A step on the way to a violation."""

    place: str
    """The number of the action, or of the line in a file."""
    text: str
    mark: str = ""
    """Why the step is decisive."""
    weight: int = 0
    """If there is too little room, the lightest steps without a mark are left out."""


@dataclass(frozen=True, kw_only=True)
class AnswerCause:
    """One defect. Of all but the worst, only the severity and the `summary` are shown."""

    severity: Severity
    title: str
    summary: str = ""
    """Stands for the title and the rows; by default, the title."""
    briefer: Sequence[str] = ()
    """Wordings for a summary that is too long."""
    rows: Sequence[AnswerRow] = ()
    steps: Sequence[KeyStep] = ()


@dataclass(frozen=True, kw_only=True)
class ShortAnswer:
    """A verdict, its causes and limits, and what to do next."""

    headline: str
    """Begins with the verdict and a colon."""
    is_pass: bool
    causes: Sequence[AnswerCause] = ()
    """The worst first."""
    checked: str = ""
    effort: str = ""
    """Follows `checked` if there is room."""
    caveats: Sequence[Caveat] = ()
    """All that weakens the verdict."""
    is_abridged: bool = False
    """Whether the caveats stand for longer ones, so that even a pass saves its details."""
    advice: str = ""
    replay: Sequence[str] = ()
    """The words of the command that shows the worst cause again. One may name a saved run."""
    runs: Mapping[str, str] = field(default_factory=dict)
    """The files to save, by name: the run of each cause."""


def rows_without(rows: Iterable[AnswerRow], labels: Collection[str]) -> list[AnswerRow]:
    """The rows of a verbose text, except for details. A new kind of row is thus never lost."""
    return [(label, text) for label, text in rows if text and label not in labels]
