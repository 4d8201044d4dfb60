"""``raft-ref explore --replay``: opens a saved run, and says so if it does not end as it did."""

from __future__ import annotations

from pathlib import Path

import click

from model_check.cli.saved_runs import ReplayedCore, read_run
from model_check.conform.replay import saved_label
from model_check.present.json.check import SavedReport
from model_check.present.text.schedule import NAME_THE_CORE, is_finding
from model_check.raft.named_core import NamedCore
from model_check.stepped.protocol.schedule import Schedule
from model_check.stepped.schedules.steps import TextSchedule
from model_check.web.explorer.address import RunAddress
from model_check.web.explorer.answers import ExplorerPages
from model_check.web.explorer.moves import AddressError
from model_check.web.explorer.schedules import address_on_core, why_not_shown
from raft_ref.files.text import printable


def open_on_core(path: Path, replayed: ReplayedCore) -> tuple[ExplorerPages, str]:
    """Return the pages for the core that a file names, and the query string of its run.

    Raises:
        AddressError: if that core does not take the run.
    """
    saved = read_run(path, replayed)
    if isinstance(saved, Schedule):
        raise click.UsageError(f"{path} has the payloads of an adapter: name it after --")
    if isinstance(saved, SavedReport):
        named, advice = saved.setup.named_core, ""
    else:
        saved = replayed.of_schedule(saved, path)
        named = NamedCore.among(saved.options)
        advice = NAME_THE_CORE if named.is_reference else ""
    pages = ExplorerPages(own=named)
    try:
        first = address_on_core(pages, saved)
    except AddressError as error:
        problem, (name, _) = f"{path} does not fit {named}: {error}", _finding_in(saved)
        if is_finding(name):
            problem += f"\nIt was saved for {name}; {advice or 'the bug may be fixed'}."
        raise AddressError(problem) from None
    remark_on_finding(pages, first, saved, advice)
    return pages, str(first)


def remark_on_finding(
    pages: ExplorerPages,
    first: RunAddress,
    saved: SavedReport | Schedule | TextSchedule,
    advice: str = "",
) -> None:
    """Say so, here and on the page, if the run does not show what it was ``saved`` for."""
    name, explanation = _finding_in(saved)
    if is_finding(name) and (remark := why_not_shown(pages.page(first), name, explanation)):
        remark += f" {advice.capitalize()}." if advice else ""
        pages.remark_on(first, remark)
        click.echo(f"note: {printable(remark)}", err=True)


def _finding_in(saved: SavedReport | Schedule | TextSchedule) -> tuple[str, str]:
    """Return the name and the explanation of the violation for which a run was saved."""
    if isinstance(saved, SavedReport):
        return saved.violation.property, saved.violation.explanation
    return saved_label(saved), saved.finding.partition(": ")[2]
