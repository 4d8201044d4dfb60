"""The little that the outputs must ask of each kind of check. They make all else in one way.

`stepped` and `threads` each have a `CheckView`. For a Raft with threads, `story` tells a finding,
`printed` chooses lines of the servers' output for it, and `scope` says what was left out.
"""

from __future__ import annotations

from typing import Any, Protocol

from model_check.conform.check import AnyOutcome
from model_check.conform.output.views.stepped import SteppedView
from model_check.conform.stepped import SteppedOutcome
from model_check.findings.grouping import ViolationGroup
from model_check.present.text.answer import AnswerCause
from model_check.present.text.verdict_text import VerdictText
from model_check.targets.target import Target


class CheckView(Protocol):
    """The words of one outcome for its searches and runs."""

    name: str
    target: Target

    def grounds(self) -> VerdictText:
        """Return what the searches have done and left out, without base, baseline and coverage."""

    def headline(self, *, is_brief: bool) -> str:
        """Return the verdict with the harm of the worst cause, which must exist."""

    def described(self, cause: ViolationGroup[Any]) -> AnswerCause:
        """Return ``cause`` with its story, but without its location and its known bugs."""

    def details(self, cause: ViolationGroup[Any]) -> str:
        """Return the full text of ``cause``, which begins with a title and a colon."""

    def advice(self, worst: AnswerCause) -> str:
        """Return the next step after a check with causes."""

    def replay(self, cause: ViolationGroup[Any], file: str | None = None) -> list[str]:
        """Return the command that shows ``cause`` again, by default from the file of `runs`."""

    def runs(self) -> dict[str, str]:
        """Return the runs that the check has not saved itself, by the name of their file."""


def view_of(outcome: AnyOutcome) -> CheckView:
    """Return the view for the kind of ``outcome``."""
    if isinstance(outcome, SteppedOutcome):
        return SteppedView(outcome)
    from model_check.conform.output.views.threads import ThreadedView  # slow to load

    return ThreadedView(outcome)
