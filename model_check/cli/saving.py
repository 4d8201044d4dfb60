"""``--save-schedule`` of ``raft-ref conform``: the first finding, or a file for each.

A *schedule* is a file with the steps of a run, which ``raft-ref conform replay`` plays again. A
*cause* is one presumed bug with its findings. A *limit of availability* is a stall under a lasting
fault that fails no check; its run goes into the subdirectory ``limits``.
"""

import os
import shlex
from collections.abc import Iterator
from pathlib import Path

import click

from model_check.cli.output_files import Output, OutputDirectory, OutputFile, save, usable
from model_check.conform.answer.stepped import run_name
from model_check.conform.stepped import SteppedOutcome
from model_check.explain.commands import replay_command
from model_check.findings.grouping import ViolationGroup
from model_check.output.files.failures import saving
from model_check.output.files.kinds import SAVED_RUN
from model_check.output.files.writer import is_stream, write
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.schedule import write_schedule
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.setup import AdapterSetup, schedule_of

_FILE = OutputFile(SAVED_RUN)
_DIRECTORY = OutputDirectory(
    {r"\d{2,}(\.\d+)?-[A-Z][\w-]*\.txt": SAVED_RUN, r"limits/limit-.*\.txt": SAVED_RUN}
)


class SavedRuns(Output):
    """A file, or a directory. The value stays text, since a path drops the last slash."""

    def __init__(self) -> None:
        super().__init__(readable=False)

    def require_usable(self, value: str | Path) -> list[Path]:
        """See `Output.require_usable`. A new name is checked again by `prepare_saving`, once the
        kind of Raft says whether it is a file."""
        is_file = os.path.lexists(value) and not os.path.isdir(value)
        return (_FILE if is_file or is_stream(Path(value)) else _DIRECTORY).require_usable(value)


def prepare_saving(target: str | None) -> None:
    """Check before the work that ``target`` can be written, and create it if it is a directory."""
    if target is not None:
        path = Path(target)
        if target.endswith(("/", os.sep)):
            with usable(path):
                path.mkdir(parents=True, exist_ok=True)
        if not path.is_dir():
            _FILE.require_usable(path)


def save_runs(outcome: SteppedOutcome, target: str | None) -> None:
    """Write the first finding to the file ``target``. If that is a directory, write the runs of all
    findings and limits of availability, and print their commands on standard error."""
    if target is None:
        return
    work = outcome.work
    setup = work.setup
    findings = work.findings or [*filter(None, [work.unconfirmed])]
    if not Path(target).is_dir():
        if findings:
            _write(setup, findings[0], Path(target))
        return
    for cause in outcome.causes or [ViolationGroup(findings=tuple(findings))]:
        for finding, file in _files_of(cause, target):
            is_saved = _write(setup, finding, Path(file))
            if is_saved:
                click.echo(f"saved: {shlex.join(replay_command(setup, file))}", err=True)
    for limit in outcome.availability_limits:
        # Scripts take each file of the directory itself for a finding.
        path = Path(target, "limits", limit.file_name)
        with saving(path):
            path.parent.mkdir(exist_ok=True)
            write(path, SAVED_RUN, limit.schedule)
            click.echo(f"limit: {shlex.join(replay_command(setup, str(path)))}", err=True)


def run_paths(outcome: SteppedOutcome, target: str | None) -> dict[str, str]:
    """Return the file of each finding's run by its `run_name`, if ``target`` is a directory."""
    if target is None or not Path(target).is_dir():
        return {}
    return {
        run_name(cause.number, place): file
        for cause in outcome.causes
        for place, (_, file) in enumerate(_files_of(cause, target), start=1)
    }


def _files_of(
    cause: ViolationGroup[ReplayedViolation], directory: str
) -> Iterator[tuple[ReplayedViolation, str]]:
    """Yield each finding with its file. The names begin with the number of the cause: ``02``, then
    ``02.2`` and so on."""
    for place, finding in enumerate(cause.findings, start=1):
        number = f"{cause.number:02}" if place == 1 else f"{cause.number:02}.{place}"
        yield finding, str(Path(directory, f"{number}-{finding.violation.property}.txt"))


def _write(setup: AdapterSetup, finding: ReplayedViolation, path: Path) -> bool:
    run = finding.run
    is_json = path.suffix == ".json"
    text = write_schedule(schedule_of(setup, run)) if is_json else schedule_text(setup, run)
    return save(path, SAVED_RUN, text)
