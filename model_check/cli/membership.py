"""``raft-ref rules membership``: which variant of membership changes needs which rule."""

from __future__ import annotations

from pathlib import Path

import click

from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import id_option, json_option, with_ids
from model_check.cli.output import in_turn, write_json
from model_check.cli.table_verdict import TableVerdict
from model_check.present.text.tables import show_table
from model_check.rules.membership import CASES, MEMBERSHIP_RULES, explore_case
from model_check.rules.report import membership_report
from model_check.rules.text import variants_table


@click.command("rules membership")
@id_option
@max_seconds_option
@json_option
def membership_command(
    *, ids: tuple[str, ...], max_seconds: float | None, json_path: Path | None
) -> int:
    """Take each rule of membership away from each variant of the protocol: what breaks?

    Exit codes: 0 the rules that are known to be needed are needed, and no others; 1 something else;
    2 usage; 4 inconclusive: a budget ran out.
    """
    known = {rule.id: rule for rule in MEMBERSHIP_RULES}
    chosen = with_ids(ids, known, "safety rule of membership", "rules")
    cases, deadline = [each for each in CASES if each.rule in chosen], deadline_of(max_seconds)
    runs = dict(zip(cases, in_turn(cases, "{}", explore_case, deadline), strict=False))
    decided = {case: run.need for case, run in runs.items() if run.need != "inconclusive"}
    verdict = TableVerdict(
        claim="leaving out each rule has its expected effect in each variant",
        unexpected=[
            str(case) for case, need in decided.items() if (need == "needed") != case.is_needed
        ],
        is_unfinished=len(decided) != len(cases),
    )
    if write_json(membership_report(runs, deadline.ended), json_path):
        click.echo(verdict.headline)
        show_table(variants_table(runs))
        for case, run in runs.items():
            if run.need == "redundant":
                click.echo(f"{case}: nothing breaks within {run.explored[-1].search}")
        if deadline.ended:
            click.echo(f"stopped by {deadline.ended}: {len(runs)} of {len(cases)} searches begun")
    return verdict.exit_code
