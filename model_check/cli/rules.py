"""``raft-ref rules``: the rules that each step of a single server must obey.

The command lists them, and ``rules profiles`` the allowed deviations from them. Two subcommands
test the rules by exploring the *most general server*, which does anything that they allow. ``rules
sufficient`` checks that the properties hold with all rules, or with the user's deviations, and then
writes the *lock* file without which these cannot be used. ``rules necessary`` leaves out one rule
at a time, and compares what breaks with what is on record.
"""

from functools import partial
from pathlib import Path

import click

from model_check.cli.answers import give_answer
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import answer_html_option, id_option, json_option, with_ids
from model_check.cli.options.groups import pass_options
from model_check.cli.output import show_table, write_json
from model_check.cli.output_files import OutputDirectory, OutputFile, save
from model_check.cli.spreading import Spreading
from model_check.cli.subcommands import subcommand_follows
from model_check.explain.statements import without_guard
from model_check.liveness.mutants import NEEDED_FOR_LIVENESS
from model_check.output.files.failures import saving
from model_check.output.files.kinds import PAGE, PROFILE_LOCK
from model_check.rules.answer import deviations_answer, necessity_answer, sufficiency_answer
from model_check.rules.deviations import ExploredProfile, explore_deviations, lock_text, scopes_for
from model_check.rules.necessity import SUFFICIENT, find_need, find_sufficiency
from model_check.rules.report import (
    deviations_report,
    necessity_report,
    profiles_report,
    rules_report,
    sufficiency_report,
)
from model_check.rules.tables import profiles_table, rules_table
from model_check.support.deadline import Deadline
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
    is_stdout_free = write_json(rules_report(chosen), json_path)
    if is_stdout_free:
        show_table(rules_table(chosen))
        for line in without_guard(rule.id for rule in chosen):
            click.echo(line)
    if html_path is not None:
        # Imported here, since templates take time to import.
        from model_check.pages.pages import write_rules

        with saving(html_path):
            write_rules(html_path)
    return 0


@rules_command.command("profiles")
@json_option
def profiles_command(*, json_path: Path | None) -> int:
    """Show the deliberate deviations from rules that implementations may be allowed."""
    is_stdout_free = write_json(profiles_report(PROFILES.values()), json_path)
    if is_stdout_free:
        show_table(profiles_table())
    return 0


# --- claims about the rules, explored ------------------------------------------------------------


@rules_command.command("sufficient")
@click.option(
    "--deviation",
    "path",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Weaken the rules by the deviations in this file. If the properties still hold, write "
    "FILE.lock, without which --profile FILE is refused. Deviations that do not concern "
    "safety need neither.",
)
@max_seconds_option
@pass_options(Spreading)
@json_option
@answer_html_option
def sufficient_command(
    spreading: Spreading,
    /,
    *,
    path: Path | None,
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Explore the most general server, which does anything that the rules allow: do all properties
    hold?

    Exit codes: 0 they hold; 1 one is violated; 2 usage; 4 inconclusive: a budget ran out, or no
    step has used a deviation.
    """
    deadline = deadline_of(max_seconds)
    if path is not None:
        return _judge_deviations(path, spreading, deadline, json_path, html_path)
    explored = list(spreading.search_each(SUFFICIENT, "{}", find_sufficiency, deadline))
    answer = sufficiency_answer(explored, deadline.ended)
    return give_answer(
        answer,
        sufficiency_report(explored, deadline.ended),
        json_path=json_path,
        html_path=html_path,
    )


def _judge_deviations(
    path: Path,
    spreading: Spreading,
    deadline: Deadline,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    try:
        profile = read_profile(path)
        lock = lock_of(path)
    except ProfileError as error:
        raise click.ClickException(str(error)) from None
    if not profile.safety_deviations:
        result = ExploredProfile(profile, ())
        answer = deviations_answer(result, path, None, None)
        return give_answer(
            answer, deviations_report(result, None), json_path=json_path, html_path=html_path
        )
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
    is_saved = False
    if result.verdict == "holds":
        is_saved = save(lock, PROFILE_LOCK, lock_text(result))
    elif result.verdict == "violated":
        lock.unlink(missing_ok=True)
    answer = deviations_answer(result, path, stopped_by, lock if is_saved else None)
    return give_answer(
        answer, deviations_report(result, stopped_by), json_path=json_path, html_path=html_path
    )


@rules_command.command("necessary")
@id_option
@max_seconds_option
@pass_options(Spreading)
@json_option
@answer_html_option
def necessary_command(
    spreading: Spreading,
    /,
    *,
    ids: tuple[str, ...],
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Take away one rule at a time: what breaks? With --id, also show the run.

    Safety needs no rule of pre-vote, contact or transfer. For these, a mutant that breaks only that
    rule must have a fair cycle without a stable leader, where the core has none.

    Exit codes: 0 the same breaks as raft-ref rules says; 1 something else; 2 usage; 4 inconclusive:
    a budget ran out.
    """
    chosen = with_ids(ids, RULES_BY_ID, "rule", "rules")
    deadline = deadline_of(max_seconds)
    if ids and (timed := [each.id for each in chosen if each.group == "timer"]):
        raise click.UsageError(f"no search shows the need for {timed[0]}: choose another rule")
    chosen = [each for each in chosen if each.group != "timer"]
    bugs = {each.id: NEEDED_FOR_LIVENESS[each.id] for each in chosen if each.serves_liveness}
    of_safety = [each for each in chosen if not each.serves_liveness]
    runs = list(spreading.search_each(of_safety, "without {.id}", find_need, deadline))
    # Imported here, since that takes longer than listing the rules.
    from model_check.cli.liveness_studies import run_liveness_bugs

    found = [] if deadline.ended else run_liveness_bugs([*bugs.values()], spreading, deadline)
    cycles = dict(zip(bugs, found, strict=False))
    answer = necessity_answer(runs, cycles, len(chosen), deadline.ended, shows_runs=bool(ids))
    return give_answer(
        answer,
        necessity_report(runs, deadline.ended, cycles),
        json_path=json_path,
        html_path=html_path,
    )
