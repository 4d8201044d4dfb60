"""The page with the verdict on an implementation, its grounds, and every finding."""

from __future__ import annotations

import shlex
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path
from typing import cast

from model_check.conform.output.answer import described_cause
from model_check.conform.output.text import all_rows, explained, headline
from model_check.conform.stepped import SteppedOutcome
from model_check.findings.promises import promise_of
from model_check.findings.settings import settings_phrase
from model_check.present.text.availability import limit_rows
from model_check.present.text.causes import ExplainedRun
from model_check.present.text.commands import explore_command, replay_command
from model_check.present.text.layout import MOST_STEPS, key_steps
from model_check.present.text.locations import location_rows
from model_check.present.text.runs import RunRow, rows_of
from model_check.present.text.summary import count, statement_of
from model_check.present.text.verdict_text import VerdictText
from model_check.stepped.protocol.observed import AdapterReplay, settings_of
from model_check.stepped.schedules.writer import schedule_text
from model_check.web.pages.captions import alarms_of
from model_check.web.pages.diagram import folded_diagram
from model_check.web.pages.environment import environment
from model_check.web.pages.states import describe_state
from spec.describe import describe_undecidable


def write_verdict(outcome: SteppedOutcome, text: VerdictText, path: Path) -> None:
    """Write ``outcome`` to ``path`` as one self-contained page, without network or scripts.

    Raises: OSError: if it cannot be written.
    """
    template = environment().get_template("verdict.html.j2")
    findings = outcome.findings
    runs = [explained(outcome, finding) for finding in findings]
    position = {id(finding): at for at, finding in enumerate(findings)}
    worst = {position[id(cause.worst)]: cause for cause in outcome.causes}
    page = template.render(
        outcome=outcome,
        word=headline(outcome, text).partition(":")[0],
        explained=runs,
        causes={at: described_cause(cause, runs[at]) for at, cause in worst.items()},
        order=[*worst, *(at for at in range(len(findings)) if at not in worst)],
        key_steps=lambda cause: key_steps(cause.steps, MOST_STEPS),
        text=text,
        rows=[row for row in all_rows(outcome, text) if row[1]],
        location_rows=location_rows,
        limit_rows=limit_rows,
        count=count,
        describe_undecidable=describe_undecidable,
        statement_of=statement_of,
        promise_of=promise_of,
        alarms_of=alarms_of,
        diagram_of=lambda finding: folded_diagram(
            finding.run, alarms_of(finding.run, finding.breach), outcome.hidden
        ),
        actions_of=lambda finding: _actions(finding, outcome.hidden),
        schedule_of=lambda finding: schedule_text(outcome.setup, finding.run),
        settings_in=lambda run: settings_phrase(settings_of(run.initial)),
        link_to=link_to,
        command_with=lambda file: shlex.join(replay_command(outcome.setup, file)),
        explorer_with=lambda file: shlex.join(explore_command(outcome.setup, file)),
    )
    # A command line may be of any bytes, and none of them is a reason to have no page.
    path.write_text(page, "utf-8", errors="backslashreplace")


def _actions(
    finding: ExplainedRun, hidden: frozenset[str]
) -> Iterator[tuple[RunRow, str, tuple[str, ...]]]:
    """Yield for each move its row, the server's visible state after it, and its violations."""
    run, alarms = cast(AdapterReplay, finding.run), alarms_of(finding.run, finding.breach)
    for row in rows_of(run, alarms):
        moment, number = row.move.moment, row.move.numbers[0]
        then = "" if moment.outcome is None else describe_state(moment.outcome.state, hidden)
        yield row, then, alarms.get(number, ())


def link_to(schedule: str) -> str:
    """A schedule as a data URL."""
    return f"data:text/plain;base64,{b64encode(schedule.encode()).decode()}"
