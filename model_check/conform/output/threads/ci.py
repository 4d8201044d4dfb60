"""The verdict on a Raft with threads for CI systems: as JUnit XML, and as GitHub's annotations."""

from __future__ import annotations

from collections.abc import Iterator

from model_check.conform.output.annotations import CauseNotice, annotations_of
from model_check.conform.output.text import compared_base
from model_check.conform.output.threads.text import cause_text, threaded_headline, verdict_reason
from model_check.conform.threads import ThreadedOutcome
from model_check.plan.junit import causes_as_junit


def threaded_junit(outcome: ThreadedOutcome) -> str:
    """Return the XML, which has a test case for each cause."""
    texts = [cause_text(cause, outcome) for cause in outcome.causes if cause.fails]
    error = threaded_headline(outcome) if outcome.status == "inconclusive" else None
    return causes_as_junit(texts, error, compared_base(outcome))


def threaded_annotations(outcome: ThreadedOutcome) -> Iterator[str]:
    """Yield the annotations. The title of a cause is its severity."""
    notices = []
    for cause in outcome.causes:
        severity, _, text = cause_text(cause, outcome).partition(": ")
        notices.append(CauseNotice(severity, text, cause.worst.finding.summary))
    yield from annotations_of(outcome, outcome.target, notices, verdict_reason(outcome))
