"""Marks the causes that are known bugs of the library under check, and counts them.

`marked` puts the bug's name in parentheses before a cause's title and before each of its shorter
summaries, so that the name shows whichever of them the layout picks.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from model_check.findings.known import KnownMatch, known_text
from model_check.present.text.answer import AnswerCause, Caveat


def marked(
    cause: AnswerCause, matches: Sequence[KnownMatch], candidates: Sequence[str] = ()
) -> AnswerCause:
    """Return ``cause`` with the names of its known bugs at the start of each wording, or else with
    the ``candidates``: the known bugs among which the evidence does not decide."""
    if matches:
        mark = f"({known_text(matches)})"
    elif candidates:
        mark = f"(perhaps known bug {' or '.join(candidates)})"
    else:
        return cause
    return with_mark(cause, mark)


def with_mark(cause: AnswerCause, mark: str) -> AnswerCause:
    """Return ``cause`` with ``mark`` at the start of each wording."""
    return replace(
        cause,
        mark=mark,
        title=f"{mark} {cause.title}",
        summary=f"{mark} {cause.summary or cause.title}",
        briefer=[f"{mark} {wording}" for wording in cause.briefer],
    )


def known_caveat(causes: Iterable[Sequence[KnownMatch]]) -> Caveat:
    """Return the row that says how many causes are known bugs, since the output may not show all.

    ``causes`` has the matching bugs of each cause; one counts only if all its matches are
    confirmed. The row is a label, a text and a shorter wording. It is empty for a single cause, or
    if none counts.
    """
    are_known = [bool(cause) and all(match.is_confirmed for match in cause) for cause in causes]
    if len(are_known) < 2 or not any(are_known):
        return "known", ""
    share = f"{sum(are_known)} of {len(are_known)} causes"
    return "known", f"{share}; --against REVISION fails only for what a change adds", share
