"""``raft-ref mutants``: the bug catalogue, and whether the checker finds each bug."""

from functools import partial
from pathlib import Path

import click

from model_check.cli.answers import give_answer
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import id_option, json_option, with_ids
from model_check.cli.options.groups import pass_options
from model_check.cli.output import show_table, write_json
from model_check.cli.output_files import OutputDirectory
from model_check.cli.spreading import Spreading
from model_check.cli.subcommands import subcommand_follows
from model_check.mutants.answer import catalogue_table, mutants_answer
from model_check.mutants.report import mutant_list_report, mutants_report
from model_check.output.files.failures import saving
from model_check.output.files.kinds import PAGE
from model_check.raft.mutant_run import run_mutant
from model_check.raft.mutants import MUTANTS
from spec.properties import PROPERTY_NAMES


@click.group("mutants", invoke_without_command=True, subcommand_metavar="[COMMAND]")
@id_option
@max_seconds_option
@click.option(
    "--without",
    type=click.Choice(PROPERTY_NAMES),
    help="Leave this property out of the specification: which bugs survive then?",
)
@pass_options(Spreading)
@json_option
@click.option(
    "--html",
    "html_path",
    type=OutputDirectory({rf"({'|'.join(('index', *MUTANTS))})\.html": PAGE}),
    help="Also write a page for each mutant, and an index, into this directory.",
)
@click.pass_context
def mutants_command(
    context: click.Context,
    spreading: Spreading,
    /,
    *,
    ids: tuple[str, ...],
    max_seconds: float | None,
    without: str | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Explore typical bugs of Raft, each a mutant of the core, and name the property violated.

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
    deadline = deadline_of(max_seconds)
    explore = partial(run_mutant, without=without)
    runs = list(spreading.search_each(chosen, "{.id}", explore, deadline))
    answer = mutants_answer(runs, len(chosen), deadline.ended)
    report = mutants_report(runs, without, deadline.ended)
    exit_code = give_answer(answer, report, json_path=json_path)
    if html_path is not None:
        # Imported here, since templates take time to import.
        from model_check.pages.pages import write_mutants

        with saving(html_path):
            write_mutants(runs, answer, html_path)
    return exit_code


@mutants_command.command("list")
@id_option
@json_option
def list_command(*, ids: tuple[str, ...], json_path: Path | None) -> int:
    """List the mutants, without exploring them."""
    chosen = with_ids(ids, MUTANTS, "mutant", "mutants list")
    is_stdout_free = write_json(mutant_list_report(chosen), json_path)
    if is_stdout_free:
        show_table(catalogue_table(chosen))
    return 0
