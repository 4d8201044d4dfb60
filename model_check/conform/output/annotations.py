"""The outcome of a check as annotations, which GitHub shows beside a workflow and its files."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping

from model_check.conform.output.text import details_of, reason
from model_check.conform.stepped import SteppedOutcome
from model_check.present.text.answer import word_without_findings
from model_check.present.text.commands import replay_command
from model_check.present.text.locations import location_annotations
from model_check.present.text.summary import as_rows
from model_check.present.text.verdict_text import VerdictText, verdict_on_finding
from model_check.targets.target import target_of
from raft_ref.entry.github import annotation


def annotations_of(
    outcome: SteppedOutcome, text: VerdictText, saved_runs: Mapping[int, str]
) -> Iterator[str]:
    """Yield an annotation for each cause, or else for any verdict but ``conforms``. The causes keep
    their order, since GitHub shows only the first ten errors of a step.

    ``saved_runs`` has the file with the worst run of each cause, by its number.
    """
    if text.tolerance:
        word, _, why = text.tolerance.partition(": ")
        yield annotation(word, why, is_error=word != "passed")
    described = [(cause, details_of(outcome, cause.worst)) for cause in outcome.causes]
    for cause, details in described:
        lines = [details]
        if path := saved_runs.get(cause.number):
            lines += as_rows([("replay", shlex.join(replay_command(outcome.setup, path)))])
        title = verdict_on_finding(cause.worst) if cause.fails else "tolerated"
        yield annotation(title, "\n".join(lines), is_error=cause.fails)
    # A release has no files in the user's repository that GitHub could annotate.
    if target_of(outcome.setup.adapter).is_editable:
        for cause, details in described:
            yield from location_annotations(cause.location, details) if cause.location else ()
    if not outcome.causes and outcome.verdict != "conforms":
        rows = as_rows(text.rows if outcome.verdict == "adapter-failed" else ())
        word, message = word_without_findings(outcome.verdict), [reason(outcome, text), *rows]
        yield annotation(word, "\n".join(message), is_error=word != "passed")
