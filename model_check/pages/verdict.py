"""The page with the verdict on an implementation, its grounds, and every finding."""

from __future__ import annotations

import shlex
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

from model_check.oracle.adapter.process import STEP_TIMEOUT
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.schedules.writer import schedule_text
from model_check.oracle.setup import JUDGED_AS_RULES, ForeignSetup
from model_check.pages.captions import alarms_of
from model_check.pages.diagram import diagram
from model_check.pages.environment import environment
from model_check.pages.states import describe_state
from model_check.present.text.runs import RunRow, rows_of
from model_check.present.text.summary import statement_of
from model_check.present.text.verdict_text import VerdictText
from spec.describe import describe_undecidable
from spec.monitor.profiles import PAPER
from spec.properties import WITHOUT_REDIRECTS


def write_verdict(text: VerdictText, path: Path) -> None:
    """Write ``text`` to ``path`` as one self-contained page, without network or scripts.

    Raises: OSError: if it cannot be written.
    """
    template = environment().get_template("verdict.html.j2")
    page = template.render(
        text=text,
        rows=[row for row in text.rows if row[1]],
        describe_undecidable=describe_undecidable,
        statement_of=statement_of,
        alarms_of=alarms_of,
        diagram_of=lambda finding: diagram(
            finding.run, alarms_of(finding.run, finding.breach), text.hidden
        ),
        actions_of=lambda finding: _actions(finding, text.hidden),
        schedule_of=lambda finding: schedule_text(text.setup, finding.run),
        link_to=_link_to,
        command_with=lambda file: shlex.join(_again(text.setup, file)),
        explorer_with=lambda file: shlex.join(_in_explorer(text.setup, file)),
    )
    # A command line may be of any bytes, and none of them is a reason to have no page.
    path.write_text(page, "utf-8", errors="backslashreplace")


def _actions(
    finding: Finding, hidden: frozenset[str]
) -> Iterator[tuple[RunRow, str, tuple[str, ...]]]:
    """For each action: what happened, the fields that the server showed after it, and what is wrong
    with it."""
    run, alarms = finding.run, alarms_of(finding.run, finding.breach)
    for number, (moment, row) in enumerate(zip(run.moments, rows_of(run), strict=True), start=1):
        then = "" if moment.outcome is None else describe_state(moment.outcome.state, hidden)
        yield row, then, alarms.get(number, ())


def _link_to(schedule: str) -> str:
    """A schedule as a data URL."""
    return f"data:text/plain;base64,{b64encode(schedule.encode()).decode()}"


def _in_explorer(setup: ForeignSetup, file: str) -> Iterator[str]:
    """The words of the command that opens a schedule in the explorer."""
    yield from ("raft-ref", "explore", "--replay", file)
    if setup.profile.name != PAPER.name:
        yield from ("--profile", setup.profile.name)
    yield from ("--", *setup.adapter.command)


def _again(setup: ForeignSetup, file: str) -> Iterator[str]:
    """The words of the command, without what the schedule says."""
    space, adapter = setup.space, setup.adapter
    yield from ("raft-ref", "conform", "replay", file)
    if set(space.properties) != set(WITHOUT_REDIRECTS) - JUDGED_AS_RULES:
        for name in space.properties:
            yield from ("--property", name)
    if not space.rules:
        yield "--no-rules"
    if setup.profile.name != PAPER.name:
        yield from ("--profile", setup.profile.name)
    if adapter.step_timeout != STEP_TIMEOUT:
        yield from ("--step-timeout", f"{adapter.step_timeout:g}")
    yield from ("--", *adapter.command)
