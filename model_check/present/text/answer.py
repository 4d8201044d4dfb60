"""The content of a command's default output, which `layout` fits on one screen.

Many texts come with briefer wordings, from which the layout chooses. This module imports little, so
that commands which use it start fast.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeAlias

from model_check.output.answer import Finding, RunStep

if TYPE_CHECKING:
    from model_check.findings.settings import SettingValue
    from model_check.findings.severity import Severity

AnswerRow: TypeAlias = tuple[str, str]
"""A label and a text. Rows with the same label are shown as one list; empty texts are skipped."""

Caveat: TypeAlias = tuple[str, ...]
"""A label, a text, and any briefer wordings of the text, each of which still covers all of it.

For example: ``("limits", "3 kinds of step never occurred", "3 kinds not reached")``.
"""

FIRST_ONLY: AnswerRow = "limits", "this check ends at its first finding, so there may be worse ones"
"""The caveat of a check that stops as soon as it finds a violation."""


def word_without_findings(verdict: str) -> str:
    """Return the first word of an answer that has no finding to show. The verdict "violates" then
    means that each violation is accepted or older than the user's change, and its exit code is 0.
    """
    return "passed" if verdict == "violates" else verdict


KeyStep = RunStep


@dataclass(frozen=True, kw_only=True)
class AnswerCause:
    """One defect. The worst is shown in full; the others only with severity and `summary`."""

    severity: Severity
    title: str
    summary: str = ""
    """A line that replaces the title, rows and steps; if empty, the title is used."""
    briefer: Sequence[str] = ()
    """Wordings for a summary that is too long."""
    rows: Sequence[AnswerRow] = ()
    extent: str = ""
    """The size of the run, which is said right above its steps."""
    steps: Sequence[KeyStep] = ()
    run_length: int = 0
    """The actions of the run, if `steps` are numbered by them. The layout then mentions gaps."""
    settings: Sequence[SettingValue] = ()
    """All settings of the library in its run. Those that are not the default are shown."""


@dataclass(frozen=True, kw_only=True)
class ShortAnswer:
    """A verdict, its causes and limits, and what to do next."""

    headline: str
    """The first line, which begins with the verdict and a colon."""
    is_pass: bool
    explanation: Sequence[AnswerRow] = ()
    """Rows that follow the headline, each by itself, and are never shortened."""
    causes: Sequence[AnswerCause] = ()
    """The defects that were found, the worst first."""
    checked: str = ""
    """What was checked, in a few words."""
    effort: str = ""
    """More detail on the work, which is appended to `checked` if there is room."""
    caveats: Sequence[Caveat] = ()
    """The rows that weaken the verdict, such as bounds and unchecked rules."""
    is_abridged: bool = False
    """Whether the caveats omit details, so that the verbose text is saved even for a pass."""
    advice: str = ""
    replay: Sequence[str] = ()
    """The words of the command that shows the worst cause again. A word that names the first of the
    `runs` is replaced by the path of the saved file."""
    runs: Mapping[str, str] = field(default_factory=dict)
    """The files to save, by name: the run of each cause."""
    limit_runs: Mapping[str, str] = field(default_factory=dict)
    """Further files to save, by name: the run of each limit of availability."""


def short_cause(finding: Finding) -> AnswerCause:
    """Return ``finding`` for a `ShortAnswer`."""
    return AnswerCause(
        severity=finding.severity,
        title=finding.title,
        summary=finding.summary,
        rows=finding.rows,
        steps=[RunStep(*step[:4]) for step in finding.steps if step.mark or not step.is_routine],
        run_length=int(finding.steps[-1].place) if finding.steps else 0,
    )


def rows_without(rows: Iterable[AnswerRow], labels: Collection[str]) -> list[AnswerRow]:
    """Return the non-empty ``rows`` that have none of these ``labels``.

    Callers name the verbose rows to drop, not the rows to keep, so that a new row is never lost.
    """
    return [(label, text) for label, text in rows if text and label not in labels]
