"""The verdict on a Raft with threads as GitHub's annotations."""

from collections.abc import Iterator

from model_check.conform.output.annotations import annotations_of
from model_check.conform.output.text import text_of
from model_check.conform.threads import ThreadedOutcome


def threaded_annotations(outcome: ThreadedOutcome) -> Iterator[str]:
    """Yield the annotations."""
    yield from annotations_of(outcome, text_of(outcome), {})
