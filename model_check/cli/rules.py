"""``raft-ref rules``: the rules that each step of a single server must obey.

The command lists them, and ``rules profiles`` the allowed deviations from them. Two subcommands
test the rules by exploring the *most general server*, which does anything that they allow. ``rules
sufficient`` checks that the properties hold with all rules, or with the user's deviations, and then
writes the *lock* file without which these cannot be used. ``rules necessary`` leaves out one rule
at a time, and compares what breaks with what is on record.
"""

from __future__ import annotations

from functools import partial
from pathlib import Path

import click

from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.liveness_studies import run_liveness_bugs, show_study
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import id_option, json_option, with_ids
from model_check.cli.options.groups import pass_options
from model_check.cli.output import write_json
from model_check.cli.output_files import OutputDirectory, OutputFile, save
from model_check.cli.spreading import Spreading
from model_check.cli.subcommands import subcommand_follows
from model_check.cli.table_verdict import TableVerdict
from model_check.explain.statements import without_guard
from model_check.kernel.deadline import Deadline
from model_check.liveness.mutants import NEEDED_FOR_LIVENESS
from model_check.output.files.failures import saving
from model_check.output.files.kinds import PAGE, PROFILE_LOCK
from model_check.present.text.tables import show_table
from model_check.rules.deviations import ExploredProfile, explore_deviations, lock_text, scopes_for
from model_check.rules.necessity import SUFFICIENT, find_need, find_sufficiency
from model_check.rules.report import (
    deviations_report,
    necessity_report,
    profiles_report,
    rules_report,
    sufficiency_report,
)
from model_check.rules.text import (
    necessity_table,
    needs_table,
    profiles_table,
    rules_table,
    run_lines,
    sufficiency_table,
)
from spec.monitor.profiles import PROFILES, ProfileError, lock_of, read_profile
from spec.rules import RULES_BY_ID


@click.group("rules", invoke_without_command=True, subcommand_metavar="[COMMAND]")
@id_option
@json_option
@click.option(
    "--html",
    "html_path",
    type=OutputDirectory({"rules.html": PAGE}),
    help="Also write a page of all rules, rules.html, into this directory; best into that of "
    "raft-ref mutants --html.",
)
@click.pass_context
def rules_command(
    context: click.Context,
    *,
    ids: tuple[str, ...],
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Show the rules of Raft: what one server owes in one step, whatever else it does.

    Each with its source in the paper, the function of the core that obeys it, what must have
    happened before it can be broken, the mutants that break it before any other, and what breaks
    without it. raft-ref check --rules checks every step of the core against the rules.
    """
    if subcommand_follows(context):
        return 0
    chosen = with_ids(ids, RULES_BY_ID, "rule", "rules")
    if write_json(rules_report(chosen), json_path):
        show_table(rules_table(chosen))
        for line in without_guard(rule.id for rule in chosen):
            click.echo(line)
    if html_path is not None:
        # Imported here, since templates take time to import.
        from model_check.web.pages.pages import write_rules

        with saving(html_path):
            write_rules(html_path)
    return 0


@rules_command.command("profiles")
@json_option
def profiles_command(*, json_path: Path | None) -> int:
    """Show the deliberate deviations from rules that implementations may be allowed."""
    if write_json(profiles_report(PROFILES.values()), json_path):
        show_table(profiles_table())
    return 0


# --- claims about the rules, explored ------------------------------------------------------------


@rules_command.command("sufficient")
@click.option(
    "--departure",
    "path",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Weaken the rules by the deviations in this file. If the properties still hold, write "
    "FILE.lock, without which --profile FILE is refused. Deviations that do not concern "
    "safety need neither.",
)
@max_seconds_option
@pass_options(Spreading)
@json_option
def sufficient_command(
    spreading: Spreading, /, *, path: Path | None, max_seconds: float | None, json_path: Path | None
) -> int:
    """Explore the most general server, which does anything that the rules allow: do all properties
    hold?

    Exit codes: 0 they hold; 1 one is violated; 2 usage; 4 inconclusive: a budget ran out, or no
    step has used a deviation.
    """
    deadline = deadline_of(max_seconds)
    if path is not None:
        return _judge_deviations(path, spreading, deadline, json_path)
    explored = list(spreading.search_each(SUFFICIENT, "{}", find_sufficiency, deadline))
    found = [(str(each.search), each.exploration.verdict) for each in explored]
    verdict = TableVerdict(
        claim="the rules imply the properties within these bounds",
        unexpected=[name for name, result in found if result == "violated"],
        is_unfinished=bool(deadline.ended) or any(result == "inconclusive" for _, result in found),
    )
    report = sufficiency_report(explored, deadline.ended)
    if write_json(report, json_path):
        click.echo(verdict.headline)
        show_table(sufficiency_table(explored))
        if report.stopped_by is not None:
            begun = f"{len(explored)} of {len(SUFFICIENT)} searches begun"
            click.echo(f"stopped by {report.stopped_by}: {begun}")
    return verdict.exit_code


def _judge_deviations(
    path: Path, spreading: Spreading, deadline: Deadline, json_path: Path | None
) -> int:
    try:
        profile, lock = read_profile(path), lock_of(path)
    except ProfileError as error:
        raise click.ClickException(str(error)) from None
    if not profile.safety_deviations:
        if write_json(deviations_report(ExploredProfile(profile, ()), None), json_path):
            click.echo(f"holds: no deviation concerns safety, so {path} needs no search or lock")
        return EXIT_CODES["holds"]
    OutputFile(PROFILE_LOCK).require_usable(lock)
    explored = []
    for each in spreading.search_each(
        scopes_for(profile), "{}", partial(explore_deviations, profile), deadline
    ):
        explored.append(each)
        if each.exploration.verdict != "holds":
            break
    result = ExploredProfile(profile, tuple(explored))
    stopped_by = deadline.ended or explored[-1].exploration.stopped_by
    match result.verdict:
        case "holds":
            wrote = f"; wrote {lock}" if save(lock, PROFILE_LOCK, lock_text(result)) else ""
            why = f"the deviations keep the properties within these scopes{wrote}"
        case "violated":
            lock.unlink(missing_ok=True)
            why = "the deviations allow a run that violates a property"
        case _:
            unused = f"no explored step uses {', '.join(result.unused)}"
            why = f"stopped by {stopped_by}" if stopped_by else unused
    if write_json(deviations_report(result, stopped_by), json_path):
        click.echo(f"{result.verdict}: {why}")
        show_table(sufficiency_table(explored))
        for line in (line for each in explored for line in run_lines(each, f"With {path}:")):
            click.echo(line)
    return EXIT_CODES[result.verdict]


@rules_command.command("necessary")
@id_option
@max_seconds_option
@pass_options(Spreading)
@json_option
def necessary_command(
    spreading: Spreading,
    /,
    *,
    ids: tuple[str, ...],
    max_seconds: float | None,
    json_path: Path | None,
) -> int:
    """Take away one rule at a time: what breaks? With --id, also show the run.

    Safety needs no rule of pre-vote, contact or transfer. For these, a mutant that breaks only that
    rule must have a fair cycle without a stable leader, where the core has none.

    Exit codes: 0 the same breaks as raft-ref rules says; 1 something else; 2 usage; 4 inconclusive:
    a budget ran out.
    """
    chosen, deadline = with_ids(ids, RULES_BY_ID, "rule", "rules"), deadline_of(max_seconds)
    if ids and (timed := [each.id for each in chosen if each.group == "timer"]):
        raise click.UsageError(f"no search shows the need for {timed[0]}: choose another rule")
    chosen = [each for each in chosen if each.group != "timer"]
    bugs = {each.id: NEEDED_FOR_LIVENESS[each.id] for each in chosen if each.serves_liveness}
    of_safety = [each for each in chosen if not each.serves_liveness]
    runs = list(spreading.search_each(of_safety, "without {.id}", find_need, deadline))
    found = [] if deadline.ended else run_liveness_bugs([*bugs.values()], spreading, deadline)
    cycles = dict(zip(bugs, found, strict=False))
    surprises: dict[str, str] = {run.rule.id: run.need for run in runs if not run.is_as_known}
    surprises |= {
        name: each.verdict for name, each in cycles.items() if not each.shows_need_of(name)
    }
    verdict = TableVerdict(
        claim="leaving out each rule has its expected effect",
        unexpected=[name for name, need in surprises.items() if need != "inconclusive"],
        is_unfinished=bool(surprises or deadline.ended),
    )
    if write_json(necessity_report(runs, deadline.ended, cycles), json_path):
        click.echo(verdict.headline)
        if of_safety:
            show_table(necessity_table(runs))
        for run in runs if ids else ():
            title = f"Without {run.rule.id}: {run.rule.statement}"
            for line in run_lines(run.explored[-1], title):
                click.echo(line)
        if cycles:
            show_study(needs_table(cycles.items()), [each.cell for each in found if ids], deadline)
        if deadline.ended:
            begun = len(runs) + len(cycles)
            click.echo(f"stopped by {deadline.ended}: {begun} of {len(chosen)} rules begun")
    return verdict.exit_code
