"""The page with the verdict on a Raft with threads."""

from pathlib import Path

from model_check.conform.output.text import text_of
from model_check.conform.threads import ThreadedOutcome
from model_check.web.pages.verdict import write_verdict


def write_threaded_verdict(outcome: ThreadedOutcome, path: Path) -> None:
    """Write ``outcome`` to ``path``."""
    write_verdict(outcome, text_of(outcome), path)
