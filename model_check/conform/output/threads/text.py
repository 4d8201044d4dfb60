"""The text on a Raft with threads, for the command line."""

from collections.abc import Iterator

from model_check.conform.output.answer import answer_of
from model_check.conform.output.details import detail_lines
from model_check.conform.output.text import text_of
from model_check.conform.threads import ThreadedOutcome
from model_check.present.text.answer import AnswerRow, ShortAnswer


def threaded_answer(outcome: ThreadedOutcome) -> ShortAnswer:
    """Return the default answer."""
    return answer_of(outcome, text_of(outcome), {})


def threaded_lines(outcome: ThreadedOutcome) -> Iterator[str]:
    """Yield the lines of the full text."""
    yield from detail_lines(outcome, text_of(outcome))


def verdict_reason(outcome: ThreadedOutcome) -> str:
    """Return the words that follow the verdict."""
    return text_of(outcome).otherwise


def verdict_rows(outcome: ThreadedOutcome) -> tuple[AnswerRow, ...]:
    """Return all that was checked, reached and left out."""
    return text_of(outcome).rows
