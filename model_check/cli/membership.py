"""``raft-ref rules membership``: which variant of membership changes needs which rule."""

from pathlib import Path

import click

from model_check.cli.answers import give_answer
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import answer_html_option, id_option, json_option, with_ids
from model_check.cli.series import in_turn
from model_check.rules.answer import membership_answer
from model_check.rules.membership import CASES, MEMBERSHIP_RULES, explore_case
from model_check.rules.report import membership_report


@click.command("rules membership")
@id_option
@max_seconds_option
@json_option
@answer_html_option
def membership_command(
    *,
    ids: tuple[str, ...],
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Take each rule of membership away from each variant of the protocol: what breaks?

    Exit codes: 0 the rules that are known to be needed are needed, and no others; 1 something else;
    2 usage; 4 inconclusive: a budget ran out.
    """
    known = {rule.id: rule for rule in MEMBERSHIP_RULES}
    chosen = with_ids(ids, known, "safety rule of membership", "rules")
    cases = [each for each in CASES if each.rule in chosen]
    deadline = deadline_of(max_seconds)
    runs = dict(zip(cases, in_turn(cases, "{}", explore_case, deadline), strict=False))
    answer = membership_answer(runs, len(cases), deadline.ended)
    return give_answer(
        answer, membership_report(runs, deadline.ended), json_path=json_path, html_path=html_path
    )
