"""``--save-schedule`` of ``raft-ref conform``: the first finding, or a file for each."""

from __future__ import annotations

import os
import shlex
from collections.abc import Sequence
from pathlib import Path

import click

from model_check.cli.adjustments import adjustments
from model_check.cli.output import require_writable, usable
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.cost import Cost
from model_check.present.text.commands import replay_command
from model_check.present.text.conform_answer import findings_by_cause
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.protocol.schedule import write_schedule
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.setup import ForeignSetup, schedule_of


def prepare_saving(target: str | None) -> None:
    """Check before the work that ``target`` can be written, and create it if it is a directory."""
    if target is not None:
        path = Path(target)
        if target.endswith(("/", os.sep)):
            with usable(path):
                path.mkdir(parents=True, exist_ok=True)
        require_writable(path / "01.txt" if path.is_dir() else path)


def save_findings(
    setup: ForeignSetup,
    findings: Sequence[Finding],
    target: str | None,
    costs: Sequence[Cost | None] = (),
) -> None:
    """Write all runs into a directory, with their commands on stderr; or the first to a file."""
    if target is None or not findings:
        return
    if not Path(target).is_dir():
        _write(setup, findings[0], Path(target))
        return
    for index, path in run_files(findings, target, costs).items():
        _write(setup, findings[index], Path(path))
        click.echo(f"saved: {shlex.join(replay_command(setup, path))}", err=True)


def run_files(
    findings: Sequence[Finding], target: str | None, costs: Sequence[Cost | None] = ()
) -> dict[int, str]:
    """Return the file for each finding, by its index, if ``target`` is a directory.

    A name begins with the number of its cause in the answer: ``02``, then ``02.2`` and so on.
    """
    if target is None or not Path(target).is_dir():
        return {}
    files = {}
    for cause, indexes in enumerate(findings_by_cause(findings, costs), start=1):
        for place, index in enumerate(indexes, start=1):
            number = f"{cause:02}" if place == 1 else f"{cause:02}.{place}"
            files[index] = str(Path(target, f"{number}-{findings[index].violation.property}.txt"))
    return files


def save_limits(
    setup: ForeignSetup, limits: Sequence[AvailabilityLimit], target: str | None
) -> None:
    """Write the runs of ``limits``, with their commands on stderr, if ``target`` is a directory."""
    if target is None or not Path(target).is_dir():
        return
    for limit in limits:
        # Scripts take each file of the directory itself for a finding.
        with usable(path := Path(target, "limits", limit.file_name)):
            path.parent.mkdir(exist_ok=True)
            path.write_text(limit.schedule, "utf-8")
        click.echo(f"limit: {shlex.join(replay_command(setup, str(path)))}", err=True)


def _write(setup: ForeignSetup, finding: Finding, path: Path) -> None:
    run, is_json = finding.run, path.suffix == ".json" or adjustments().has_exact_schedules
    text = write_schedule(schedule_of(setup, run)) if is_json else schedule_text(setup, run)
    with usable(path):
        path.write_text(text, "utf-8")
