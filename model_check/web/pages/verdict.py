"""The page with the verdict on an implementation, its grounds, and the run of every finding."""

from __future__ import annotations

import shlex
from pathlib import Path

from model_check.conform.check import AnyOutcome
from model_check.conform.output.text import headline
from model_check.conform.output.views import view_of
from model_check.conform.stepped import SteppedOutcome
from model_check.explain.commands import replay_command
from model_check.present.text.availability import limit_rows
from model_check.present.text.verdict_text import VerdictText
from model_check.web.pages.environment import write_page
from model_check.web.pages.runs import stepped_runs, threaded_runs
from spec.describe import describe_undecidable


def write_verdict(outcome: AnyOutcome, text: VerdictText, path: Path) -> None:
    """Write ``outcome`` to ``path``; see `write_page`."""
    view = view_of(outcome)
    first_line = view.headline(is_brief=True) if outcome.causes else ""
    word, _, reason = (text.tolerance or first_line or headline(outcome, text)).partition(": ")
    if isinstance(stepped := outcome, SteppedOutcome):
        runs, commands = (
            [*stepped_runs(stepped)],
            {
                limit.file_name: shlex.join(replay_command(stepped.setup, limit.file_name))
                for limit in stepped.availability_limits
            },
        )
        unjudged = {
            it: describe_undecidable(why, stepped.hidden) for it, why in stepped.unjudged.items()
        }
    else:
        runs, commands, unjudged = [*threaded_runs(stepped)], {}, {}
    write_page(
        path,
        "verdict",
        command="conform",
        is_pass=outcome.status == "passed",
        causes=len(outcome.causes),
        hidden=outcome.hidden if isinstance(outcome, SteppedOutcome) else frozenset(),
        limits=outcome.availability_limits,
        name=view.name,
        word=word,
        reason=reason,
        rows=text.rows,
        notes=text.notes,
        runs=runs,
        commands=commands,
        unjudged=unjudged,
        limit_rows=limit_rows,
    )
