"""The outcome of a check as annotations, which GitHub shows beside a workflow and its files."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping

from model_check.conform.check import AnyOutcome
from model_check.conform.output.text import headline
from model_check.conform.output.views import view_of
from model_check.output.rows import as_rows
from model_check.present.text.locations import location_annotations
from model_check.present.text.verdict_text import VerdictText
from raft_ref.entry.github import annotation


def annotations_of(
    outcome: AnyOutcome, text: VerdictText, saved_runs: Mapping[int, str]
) -> Iterator[str]:
    """Yield an annotation for each cause, and for a verdict that the causes do not explain, unless
    it is ``conforms``. ``saved_runs`` has the file with the run of each cause, by its number.

    The causes keep their order, since GitHub shows only the first ten errors of a step.
    """
    view = view_of(outcome)
    if text.tolerance or not (outcome.causes or outcome.verdict == "conforms"):
        word, _, why = (text.tolerance or headline(outcome, text)).partition(": ")
        rows = as_rows(text.rows if outcome.verdict == "adapter-failed" else ())
        yield annotation(word, "\n".join([why, *rows]), is_error=word != "passed")
    at_lines: list[str] = []
    for cause in outcome.causes:
        title, _, details = view.details(cause).partition(": ")
        path = saved_runs.get(cause.number)
        rows = as_rows([("replay", shlex.join(view.replay(cause, path)) if path else "")])
        lines = "\n".join([details, *rows])
        yield annotation(title if cause.fails else "tolerated", lines, is_error=cause.fails)
        # A release has no files in the user's repository that GitHub could annotate.
        if cause.location and view.target.is_editable:
            at_lines += location_annotations(cause.location, details.partition("\n")[0])
    yield from at_lines
