"""``raft-ref check replay``: replay the counterexample of a JSON report."""

from __future__ import annotations

from pathlib import Path

import click

from model_check.cli.answers import show_answer
from model_check.cli.exit_codes import exit_code
from model_check.cli.options.common import json_option, refuse_to_share_stdout, show_option
from model_check.cli.output import readable, write_json
from model_check.cli.verbose import verbose_option
from model_check.kernel.counterexample import replay
from model_check.present.json.check import parse_report, replay_report
from model_check.present.json.healing import StallPart
from model_check.present.pytest_file import as_pytest
from model_check.present.text.check_answer import check_replay_answer
from model_check.present.text.runs import Rendering, as_mermaid, as_table
from model_check.present.text.summary import describe_unreproduced, describe_violation
from model_check.present.text.tables import show_table
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.json_actions import ReportError
from model_check.raft.system import AnyDiskAction
from model_check.runs.healing.replay import replay_healed
from raft_ref.files.documents import read_json, require_json
from raft_ref.files.sources import InputFile


@click.command("check replay")
@click.argument("path", metavar="REPORT", type=click.Path(dir_okay=False, path_type=Path))
@verbose_option
@show_option
@json_option
def check_replay_command(*, path: Path, show: Rendering, json_path: Path | None) -> int:
    """Replay the counterexample of a report on the core as it is now.

    REPORT is a file that raft-ref check --json has written.

    Exit codes: 0 it no longer violates a property, 1 it still does, 2 usage error.
    """
    refuse_to_share_stdout(show, json_path)
    setup, actions, healing = read_report(path)
    if healing is None:
        run = replay(setup.system(), actions)
    else:
        run = replay_healed(setup, actions[: healing.begins], healing.down, healing.workload)
    if write_json(replay_report(run), json_path):
        if run.violation is None:
            click.echo(describe_unreproduced(run), err=show != "table")
        else:
            show_answer(
                lambda: check_replay_answer(setup, run), lambda: _show_violation(setup, run, show)
            )
    return exit_code(is_wrong=run.violation is not None)


def read_report(path: Path) -> tuple[Setup, list[AnyDiskAction], StallPart | None]:
    """Return the setup, the counterexample and the healing phase in a report of ``check``.

    Raises:
        click.ClickException: if ``path`` is no such report, or cannot be read.
    """
    with readable(path):
        return report_in(read_json(path), path)


def report_in(data: bytes, path: Path) -> tuple[Setup, list[AnyDiskAction], StallPart | None]:
    """Like `read_report`, for a file whose content ``data`` has been read already."""
    try:
        return parse_report(data.decode())
    except ReportError as error:
        require_json(data, path)
        raise click.ClickException(
            f"{InputFile(path).name} is not a report of a check to replay: {error}"
        ) from None


def _show_violation(setup: Setup, run: RaftReplay, rendering: Rendering) -> None:
    assert run.violation is not None
    words = f"violated: {describe_violation(run.violation, len(run.moments))}"
    click.echo(words, err=rendering != "table")
    show_run(setup, run, rendering)


def show_run(setup: Setup, run: RaftReplay, rendering: Rendering) -> None:
    """Print a run of a core."""
    match rendering:
        case "table":
            click.echo()
            show_table(as_table(run))
        case "mermaid":
            click.echo(as_mermaid(run), nl=False)
        case "pytest":
            click.echo(as_pytest(setup, run), nl=False)
