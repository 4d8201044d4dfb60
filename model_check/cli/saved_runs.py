"""Reads a saved run, a schedule or a report of ``check``, together with the core that it names.

``schedule``, ``check replay`` and ``explore`` all take the core from the file, unless ``--core`` or
``--mutant`` names another (`ReplayedCore`).
"""

from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import click

from model_check.cli.options.groups import option_field
from model_check.cli.options.usage import as_usage_error
from model_check.cli.output import readable
from model_check.core_check.report import SavedReport, is_report, parse_report
from model_check.encoding.decoding import AdapterProtocolError
from model_check.inputs.documents import read_json_or_text, require_json
from model_check.inputs.sources import InputFile
from model_check.kernel.counterexample import replay
from model_check.raft.bounds import Bounds
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.json_actions import ReportError
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.named_core import NamedCore
from model_check.simulator.healing.replay import replay_healed
from model_check.stepped.protocol.schedule import Schedule, parse_schedule
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.schedules.steps import TextSchedule


@dataclass(frozen=True, kw_only=True)
class ReplayedCore:
    """The options that name the code of the servers, in place of the code that a file names."""

    core: str | None = option_field(
        "--core",
        metavar="MODULE:FUNCTION",
        help="The servers run this core, as for raft-ref check; raft_ref:step is the reference "
        "core. By default, they run the core or mutant that the file names.",
    )
    mutant: str | None = option_field(
        "--mutant",
        metavar="ID|FILE.py:FUNCTION",
        help="The servers run the core with this bug, as for raft-ref check.",
    )

    def given(self) -> NamedCore:
        """Return the core that the options name, and load it.

        Raises:
            click.UsageError: if it cannot be loaded.
        """
        with as_usage_error():
            return _loaded(NamedCore(self.core, self.mutant))

    def instead_of(self, saved: NamedCore, path: Path) -> NamedCore:
        """Return the core for a run that ``path`` has ``saved`` with that name, and load it.

        Raises:
            click.ClickException: if it cannot be loaded.
        """
        if not (given := self.given()).is_reference:
            return given
        # The name is as the check was given it. A run that was sent on has the code beside it.
        if saved.file and not saved.file.exists() and (path.parent / saved.file).exists():
            saved = saved.below(path.parent)
        try:
            return _loaded(saved)
        except ValueError as error:
            is_missing = saved.file and not saved.file.exists()
            why = f"there is no file {saved.file} here or beside it" if is_missing else error
            where = "run this command where the check ran, or " if saved.is_own else ""
            raise click.ClickException(
                f"{InputFile(path).name} is a run of {saved}, but {why}; {where}name the code "
                f"with --{'core' if saved.core else 'mutant'}"
            ) from None

    def of_schedule(self, schedule: TextSchedule, path: Path) -> TextSchedule:
        """Return ``schedule`` with the options of the core's adapter, on which it is played."""
        settings = schedule.core
        # A run that was played on the core's adapter is saved like that of any other adapter.
        played_on = NamedCore.among(schedule.options)
        if played_on.mutant in ALL_MUTANTS or ":" in (played_on.core or played_on.mutant or ""):
            settings = schedule.options | settings
        named = self.instead_of(NamedCore.among(settings), path)
        others = {key: value for key, value in settings.items() if key not in NamedCore._fields}
        return replace(schedule, options=others | named.settings)


def _loaded(named: NamedCore) -> NamedCore:
    Setup(bounds=Bounds(), core=named.core, mutant=named.mutant)
    return named


def read_run(path: Path, replayed: ReplayedCore) -> SavedReport | Schedule | TextSchedule:
    """Return the report or the schedule in a file.

    Raises:
        click.ClickException: if it is neither, or cannot be read.
    """
    with readable(path):
        content = read_json_or_text(path)
        if isinstance(content, bytes) and is_report(content):
            return report_in(content, path, replayed)
        return _schedule_in(content, path)


def read_schedule(path: Path) -> Schedule | TextSchedule:
    """Return the schedule in a file, as JSON or as text."""
    with readable(path):
        return _schedule_in(read_json_or_text(path), path)


def report_in(data: bytes, path: Path, replayed: ReplayedCore) -> SavedReport:
    """Return the first counterexample in ``data``, the content of a report of ``check``."""
    try:
        return parse_report(data.decode(), partial(replayed.instead_of, path=path))
    except ReportError as error:
        require_json(data, path)
        raise click.ClickException(
            f"{InputFile(path).name} is not a report of a check to replay: {error}"
        ) from None


def replay_saved(saved: SavedReport) -> RaftReplay:
    """Take the run of a report again. The fault-free phase of a stall is generated anew."""
    setup = saved.setup
    actions = saved.actions
    healing = saved.violation.healing
    if healing is None:
        return replay(setup.system(), actions)
    return replay_healed(setup, actions[: healing.begins], healing.down, healing.workload)


def _schedule_in(content: bytes | str, path: Path) -> Schedule | TextSchedule:
    try:
        return parse_text_schedule(content) if isinstance(content, str) else parse_schedule(content)
    except (AdapterProtocolError, ScheduleError) as error:
        if isinstance(content, bytes):
            require_json(content, path)
        raise click.ClickException(f"{InputFile(path).name} is not a schedule: {error}") from None
