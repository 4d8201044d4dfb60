"""``raft-ref mutants``: the bug catalogue, and whether the checker finds each bug."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path

import click
from rich.table import Table

from model_check.cli.options import (
    deadline_of,
    id_option,
    json_option,
    max_seconds_option,
    with_ids,
)
from model_check.cli.output import require_writable, usable, write_json
from model_check.cli.spreading import search_each, spreading_options
from model_check.cli.subcommands import subcommand_follows
from model_check.present.json.mutants import mutant_list_report, mutants_report
from model_check.present.text.tables import show_table
from model_check.raft.mutant_run import MutantRun, run_mutant
from model_check.raft.mutants import MUTANTS, Mutant
from spec.properties import PROPERTY_NAMES


@click.group("mutants", invoke_without_command=True, subcommand_metavar="[COMMAND]")
@id_option
@max_seconds_option
@click.option(
    "--without",
    type=click.Choice(PROPERTY_NAMES),
    help="Leave this property out of the specification: which bugs survive then?",
)
@spreading_options
@json_option
@click.option(
    "--html",
    "html_path",
    type=click.Path(file_okay=False, path_type=Path),
    help="Also write a page for each mutant, and an index, into this directory.",
)
@click.pass_context
def mutants_command(
    context: click.Context,
    *,
    ids: tuple[str, ...],
    max_seconds: float | None,
    without: str | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Explore known bugs of Raft, each a mutant of the core, and name the property violated.

    A bug is killed if it violates a property of Figure 3 within its bounds, or an auxiliary one if
    it is known to violate no other. Controls and equivalent mutants are changes that lose no
    safety, and must violate no property of Figure 3. raft-ref check --mutant ID shows a run.
    raft-ref mutants liveness checks the bugs that cost only liveness.

    Exit codes: 0 every bug is killed, and nothing else is; 1 a bug survived, or a control was
    killed; 2 usage; 4 inconclusive: a budget ran out.
    """
    if subcommand_follows(context):
        return 0
    chosen = with_ids(ids, MUTANTS, "mutant", "mutants list")
    require_writable(json_path)
    if html_path is not None:
        with usable(html_path):
            html_path.mkdir(parents=True, exist_ok=True)
    deadline = deadline_of(max_seconds)
    explore = partial(run_mutant, without=without)
    runs = list(search_each(chosen, "{.id}", explore, deadline))
    stopped_by = deadline.ended
    if write_json(mutants_report(runs, without, stopped_by), json_path):
        if runs:
            show_table(_table(runs))
            click.echo(_summary(runs))
        if stopped_by is not None:
            click.echo(f"stopped by {stopped_by}: {len(runs)} of {len(chosen)} mutants begun")
    if html_path is not None:
        # Imported here, since templates take time to import.
        from model_check.pages.pages import write_mutants

        with usable(html_path):
            write_mutants(runs, html_path)
    return _exit_code(runs, stopped_by)


@mutants_command.command("list")
@id_option
@json_option
def list_command(*, ids: tuple[str, ...], json_path: Path | None) -> int:
    """List the mutants, without exploring them."""
    chosen = with_ids(ids, MUTANTS, "mutant", "mutants list")
    require_writable(json_path)
    if write_json(mutant_list_report(chosen), json_path):
        show_table(_list(chosen))
    return 0


def _exit_code(runs: Sequence[MutantRun], stopped_by: str | None) -> int:
    verdicts = {run.verdict for run in runs if not _is_as_expected(run)}
    if not verdicts:
        return 0 if stopped_by is None else 4
    return 4 if verdicts == {"inconclusive"} else 1


def _is_as_expected(run: MutantRun) -> bool:
    return run.verdict == ("killed" if run.mutant.kind == "bug" else run.mutant.kind)


def _list(chosen: Iterable[Mutant]) -> Table:
    table = Table("id", "kind", "rule", "what it does")
    for mutant in chosen:
        table.add_row(mutant.id, mutant.kind, mutant.rule, mutant.title)
    return table


def _table(runs: Iterable[MutantRun]) -> Table:
    words = ("id", "verdict", "by", "rule broken first")
    table = Table(*words, "actions", "states", "seconds")
    for run in runs:
        found = run.result.exploration
        table.add_row(
            run.mutant.id,
            run.verdict,
            _by(run),
            "" if run.first_breach is None else run.first_breach.rule.id,
            _length(run),
            f"{found.states:,}",
            f"{run.seconds:.1f}",
        )
    return table


def _by(run: MutantRun) -> str:
    if run.tripped:
        return f"{', '.join(run.tripped)} (auxiliary alone)"
    return run.killed_by or ""


def _length(run: MutantRun) -> str:
    found = run.result.exploration
    if found.violation is None:
        return ""
    return f"{'' if found.is_shortest else '≤ '}{found.depth}"


def _summary(runs: Sequence[MutantRun]) -> str:
    counts = {
        verdict: sum(run.verdict == verdict for run in runs)
        for verdict in dict.fromkeys(run.verdict for run in runs)
    }
    total = ", ".join(f"{count} {verdict}" for verdict, count in counts.items())
    seconds = sum(run.seconds for run in runs)
    return (
        f"{len(runs)} mutants: {total}; in {seconds:.0f} s\n"
        "A length with ≤ is that of a run that needs each of its actions, but may not be the "
        "shortest."
    )
