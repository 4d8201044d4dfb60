"""The outcome of a check as annotations, which GitHub shows beside a workflow and its files."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from model_check.conform.outcome import CheckOutcome
from model_check.conform.output.text import details_of, reason
from model_check.conform.stepped import SteppedOutcome
from model_check.present.text.answer import word_without_findings
from model_check.present.text.commands import replay_command
from model_check.present.text.locations import location_annotations
from model_check.present.text.summary import as_rows
from model_check.present.text.verdict_text import VerdictText, verdict_on_finding
from model_check.targets.target import Target, target_of
from raft_ref.entry.github import annotation


class CauseNotice(NamedTuple):
    """The words for one cause."""

    title: str
    text: str
    summary: str
    """The text beside its lines in the source."""


def annotations_of(
    outcome: CheckOutcome[Any], target: Target, notices: Sequence[CauseNotice], why: str
) -> Iterator[str]:
    """Yield an annotation for each cause, with its words from ``notices``. Without a cause, any
    verdict but ``conforms`` gets an annotation that says ``why``.

    The causes keep their order, since GitHub shows only the first ten errors of a step.
    """
    described = [*zip(outcome.causes, notices, strict=True)]
    for cause, notice in described:
        title = notice.title if cause.fails else "tolerated"
        yield annotation(title, notice.text, is_error=cause.fails)
    # A release has no files in the user's repository that GitHub could annotate.
    for cause, notice in described if target.is_editable else ():
        yield from location_annotations(cause.location, notice.summary) if cause.location else ()
    if not outcome.causes and outcome.verdict != "conforms":
        word = word_without_findings(outcome.verdict)
        yield annotation(word, why, is_error=word != "passed")


def stepped_annotations(
    outcome: SteppedOutcome, text: VerdictText, saved_runs: Mapping[int, str]
) -> Iterator[str]:
    """Yield the annotations for a stepped Raft. ``saved_runs`` has the file with the worst run of
    each cause, by its number."""
    if text.tolerance:
        word, _, why = text.tolerance.partition(": ")
        yield annotation(word, why, is_error=word != "passed")
    notices = []
    for cause in outcome.causes:
        lines = [details := details_of(outcome, cause.worst)]
        if path := saved_runs.get(cause.number):
            lines += as_rows([("replay", shlex.join(replay_command(outcome.setup, path)))])
        notices.append(CauseNotice(verdict_on_finding(cause.worst), "\n".join(lines), details))
    rows = as_rows(text.rows if outcome.verdict == "adapter-failed" else ())
    why = "\n".join([reason(outcome, text), *rows])
    yield from annotations_of(outcome, target_of(outcome.setup.adapter), notices, why)
