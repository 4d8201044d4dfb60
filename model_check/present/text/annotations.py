"""The GitHub annotations for a verdict of ``raft-ref conform``."""

from __future__ import annotations

import shlex

import click

from model_check.present.text.commands import replay_command
from model_check.present.text.conform_answer import worst_findings
from model_check.present.text.locations import location_annotations
from model_check.present.text.summary import as_rows
from model_check.present.text.verdict_text import VerdictText, finding_details, verdict_on_finding
from model_check.targets.catalogue import choice_of
from raft_ref.entry.github import annotation


def annotate(text: VerdictText, *, err: bool) -> None:
    """Print an annotation for each cause, or else for any verdict but ``conforms``. The causes keep
    the order of the answer, since GitHub shows only the first ten errors of a step."""
    if text.tolerance:
        word, _, reason = text.tolerance.partition(": ")
        click.echo(annotation(word, reason, is_error=word != "passed"), err=err)
    for index in worst_findings(text):
        finding, cost = text.costed[index]
        lines = [finding_details(finding, cost, text.blamed(finding, cost))]
        if path := text.saved_runs.get(index):
            lines += as_rows([("replay", shlex.join(replay_command(text.setup, path)))])
        fails = cost is None or cost.fails
        title = verdict_on_finding(finding) if fails else "tolerated"
        click.echo(annotation(title, "\n".join(lines), is_error=fails), err=err)
    # A release has no files in the user's repository that GitHub could annotate.
    if (choice := choice_of(text.setup.adapter)) is None or choice.source:
        for index, location in text.located.items():
            details = finding_details(*text.costed[index], text.blamed(*text.costed[index]))
            for line in location_annotations(location, details):
                click.echo(line, err=err)
    if text.findings or text.verdict == "conforms":
        return
    rows = as_rows(text.rows if text.verdict == "adapter-failed" else ())
    word, message = text.first_word, "\n".join([text.reason, *rows])
    click.echo(annotation(word, message, is_error=word != "passed"), err=err)
