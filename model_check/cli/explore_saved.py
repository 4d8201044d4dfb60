"""``raft-ref explore --replay``: opens a saved run, and says so if it does not end as it did.

The explorer shows a run step by step in a browser. Each page has an *address*, a query string with
the whole run. A saved run is a report of ``check``, or a *schedule*, which lists its steps. It is
played on the code as it is now, so its violation may be gone.
"""

from collections.abc import Sequence
from pathlib import Path

import click

from model_check.cli.saved_runs import ReplayedCore, read_run
from model_check.conform.answer.stepped.replay import NAME_THE_CORE, is_finding
from model_check.conform.replay import saved_label
from model_check.core_check.report import SavedReport
from model_check.explorer.address import ClusterAddress, RunAddress
from model_check.explorer.answers import ExplorerPages
from model_check.explorer.moves import AddressError
from model_check.explorer.run import SubjectAction
from model_check.explorer.schedules import on_core, why_not_shown
from model_check.raft.identity import core_files
from model_check.raft.named_core import NamedCore
from model_check.raft.variants import files_of
from model_check.stepped.protocol.schedule import Schedule
from model_check.stepped.schedules.steps import TextSchedule
from raft_ref.support.text import printable
from spec.monitor.profiles import Profile, profile_named


def pages_of_core(
    named: NamedCore, profile: Profile | None, arguments: Sequence[str]
) -> ExplorerPages:
    """Return the pages for a core, which watch the files of its code."""
    pages = ExplorerPages(own=named, profile=profile, arguments=arguments)
    pages.inputs.add([*core_files(), *files_of(named)])
    return pages


def open_on_core(
    path: Path,
    replayed: ReplayedCore,
    profile: Profile | None = None,
    arguments: Sequence[str] = (),
) -> tuple[ExplorerPages, str]:
    """Return the pages for the core that a file names, and the query string of its run. Without a
    ``profile``, the run of a report is judged by that of its check.

    Raises:
        AddressError: if that core does not take the run.
    """
    saved = read_run(path, replayed)
    if isinstance(saved, Schedule):
        raise click.UsageError(f"{path} has the payloads of an adapter: name it after --")
    if isinstance(saved, SavedReport):
        named = saved.setup.named_core
        advice = ""
        if profile is None and saved.setup.rules:
            profile = profile_named(saved.setup.profile)
            arguments = [*arguments, f"--profile={profile.name}"]
    else:
        saved = replayed.of_schedule(saved, path)
        named = NamedCore.among(saved.options)
        advice = NAME_THE_CORE if named.is_reference else ""
    pages = pages_of_core(named, profile, arguments)
    try:
        cluster, played = on_core(saved)
        first = _address_of(pages, cluster, played.actions)
    except AddressError as error:
        problem = f"{path} does not fit {named}: {error}"
        name, _ = _finding_in(saved)
        if is_finding(name):
            problem += f"\nIt was saved for {name}; {advice or 'the bug may be fixed'}."
        raise AddressError(problem) from None
    remark_on_ending(pages, first, saved, played.unmet, advice)
    return pages, str(first)


def _address_of(
    pages: ExplorerPages, cluster: ClusterAddress, actions: Sequence[SubjectAction]
) -> RunAddress:
    """Return the address of a run, which allows any events only if the run needs that."""
    try:
        return pages.address_of(cluster, actions)
    except AddressError:
        return pages.address_of(cluster.with_any_events(), actions)


def remark_on_ending(
    pages: ExplorerPages,
    first: RunAddress,
    saved: SavedReport | Schedule | TextSchedule,
    unmet: str,
    advice: str = "",
) -> None:
    """Say so, here and on the page, if the run ends at an ``unmet`` expectation, or does not show
    what it was ``saved`` for."""
    remarks = [f"The run ends at an expectation that is not met: {unmet}."] if unmet else []
    name, explanation = _finding_in(saved)
    if is_finding(name) and (missing := why_not_shown(pages.page(first), name, explanation)):
        remarks += [missing, f"{advice.capitalize()}."] if advice else [missing]
    if remark := printable(" ".join(remarks)):
        pages.remark_on(first, remark)
        click.echo(f"note: {remark}", err=True)


def _finding_in(saved: SavedReport | Schedule | TextSchedule) -> tuple[str, str]:
    """Return the name and the explanation of the violation for which a run was saved."""
    if isinstance(saved, SavedReport):
        return saved.violation.property, saved.violation.explanation
    return saved_label(saved), saved.finding.partition(": ")[2]
