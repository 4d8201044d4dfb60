"""``raft-ref rules membership``: which variant of membership changes needs which rule."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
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
from model_check.cli.output import in_turn, require_writable, write_json
from model_check.present.text.tables import show_table
from model_check.rules.membership import (
    CASES,
    MEMBERSHIP_RULES,
    VARIANTS,
    VariantCase,
    explore_case,
)
from model_check.rules.necessity import RuleRun
from model_check.rules.report import membership_report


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
    require_writable(json_path)
    known = {rule.id: rule for rule in MEMBERSHIP_RULES}
    chosen = with_ids(ids, known, "safety rule of membership", "rules")
    cases, deadline = [each for each in CASES if each.rule in chosen], deadline_of(max_seconds)
    runs = dict(zip(cases, in_turn(cases, "{}", explore_case, deadline), strict=False))
    if write_json(membership_report(runs, deadline.ended), json_path):
        table = Table("rule", *map(str, VARIANTS), show_lines=True)
        for row in variant_rows(runs):
            table.add_row(*row)
        show_table(table)
        for case, run in runs.items():
            if run.need == "redundant":
                click.echo(f"{case}: nothing breaks within {run.explored[-1].search}")
        if deadline.ended:
            click.echo(f"stopped by {deadline.ended}: {len(runs)} of {len(cases)} searches begun")
    decided = {case: run.need for case, run in runs.items() if run.need != "inconclusive"}
    if any((need == "needed") != case.is_needed for case, need in decided.items()):
        return 1
    return 0 if len(decided) == len(cases) else 4


def variant_rows(runs: Mapping[VariantCase, RuleRun]) -> Iterator[list[str]]:
    """The rows of the table: the implementations of each variant, then one for each rule."""
    yield ["used by", *(variant.used_by for variant in VARIANTS)]
    for rule in dict.fromkeys(case.rule for case in runs):
        yield [rule.id, *(_cell(VariantCase(variant, rule), runs) for variant in VARIANTS)]


def _cell(case: VariantCase, runs: Mapping[VariantCase, RuleRun]) -> str:
    if case not in runs:
        return "not searched" if case in CASES else "does not apply"
    run = runs[case]
    if run.need == "needed":
        return f"needed: {run.breaks} breaks in ≤ {run.explored[-1].exploration.depth} steps"
    return "redundant within bounds" if run.need == "redundant" else run.need
