"""``raft-ref check replay``: replay the counterexample of a JSON report.

A *core* is a Raft that is a pure Python step function. The report's actions are taken again on the
core as it is now, to see whether a fix has removed the violation. `model_check.cli.check` also
prints its counterexamples with `export_run`.
"""

from pathlib import Path

import click

from model_check.cli.answers import give_answer
from model_check.cli.options.common import (
    answer_html_option,
    refuse_to_share_stdout,
    report_option,
    show_option,
)
from model_check.cli.options.groups import pass_options
from model_check.cli.output import readable
from model_check.cli.saved_runs import ReplayedCore, replay_saved, report_in
from model_check.cli.verbose import verbose_option
from model_check.core_check.answer import replay_answer
from model_check.core_check.report import ReplayVerdict, SavedReport, replay_report
from model_check.explain.pytest_file import as_pytest
from model_check.explain.runs import Rendering, as_mermaid
from model_check.inputs.documents import read_json_or_text
from model_check.inputs.sources import InputFile
from model_check.output.files.kinds import REPLAY_REPORT
from model_check.raft.check import RaftReplay, Setup, reference_reach
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule


@click.command("check replay")
@click.argument("path", metavar="REPORT", type=click.Path(dir_okay=False, path_type=Path))
@verbose_option
@show_option
@report_option(REPLAY_REPORT)
@answer_html_option
@pass_options(ReplayedCore)
def check_replay_command(
    replayed: ReplayedCore,
    /,
    *,
    path: Path,
    show: Rendering,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Replay the counterexample of a report on the core or mutant that it names, as that is now.

    REPORT is a file that raft-ref check --json has written. If it names code of yours, that code is
    run.

    Exit codes: 0 it no longer violates a property, 1 it still does, 2 usage error, 4 inconclusive:
    the core leaves the run earlier than the reference core does.
    """
    refuse_to_share_stdout(show, json_path)
    saved = read_report(path, replayed)
    run = replay_saved(saved)
    verdict = _verdict(saved, run)
    answer = replay_answer(saved, run, verdict)
    code = give_answer(
        answer,
        replay_report(run, verdict),
        json_path=json_path,
        html_path=html_path,
        to_stderr=show != "table",
    )
    if run.violation is not None:
        export_run(saved.setup, run, show)
    return code


def _verdict(saved: SavedReport, run: RaftReplay) -> ReplayVerdict:
    if run.violation is not None:
        return "violated"
    is_cut = run.not_enabled and len(run.moments) < reference_reach(saved.setup, saved.actions)
    return "inconclusive" if is_cut else "not_reproduced"


def read_report(path: Path, replayed: ReplayedCore | None = None) -> SavedReport:
    """Return the first counterexample in a report of ``check``.

    Raises:
        click.ClickException: if ``path`` is no such report, or cannot be read.
    """
    with readable(path):
        content = read_json_or_text(path)
        if isinstance(content, str) and _is_schedule(content):
            name = InputFile(path).name
            raise click.ClickException(f"{name} is a schedule: play it with raft-ref schedule")
        data = content.encode() if isinstance(content, str) else content
        return report_in(data, path, replayed or ReplayedCore(core=None, mutant=None))


def _is_schedule(text: str) -> bool:
    try:
        parse_text_schedule(text)
    except ScheduleError:
        return False
    return True


def export_run(setup: Setup, run: RaftReplay, rendering: Rendering) -> None:
    """Print a run of a core as a diagram or a test. Its table is part of the answer."""
    if rendering == "mermaid":
        click.echo(as_mermaid(run), nl=False)
    elif rendering == "pytest":
        click.echo(as_pytest(setup, run), nl=False)
