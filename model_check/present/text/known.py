"""Adds to a cause what every kind of check knows of it: its location, and its known bugs.

A bug's name stands in parentheses before the cause's title and before each of its shorter
summaries, so that the name shows whichever of them the layout picks.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

from model_check.findings.grouping import ViolationGroup
from model_check.findings.known import KnownMatch, known_text
from model_check.present.text.answer import AnswerCause, Caveat
from model_check.present.text.locations import location_rows


def shown_cause(
    shown: AnswerCause, cause: ViolationGroup[Any], *, is_brief: bool = False
) -> AnswerCause:
    """Return ``shown`` with the places of ``cause`` in the source, and with its known bugs or else
    the candidates among which the evidence does not decide. A brief one shortens the places."""
    places = dict(location_rows(cause.location, is_brief=is_brief))
    if any(label == "blocked in" for label, _ in shown.rows):
        places["stack"] = ""
    shown = replace(shown, rows=[*shown.rows, *places.items(), ("new", cause.why_new)])
    perhaps = " or ".join(cause.candidates)
    mark = known_text(cause.known) or (perhaps and f"perhaps known bug {perhaps}")
    if not (mark := "like an old finding" if cause.resembles_old else mark):
        return shown
    return replace(
        shown,
        title=f"({mark}) {shown.title}",
        summary=f"({mark}) {shown.summary or shown.title}",
        briefer=[f"({mark}) {wording}" for wording in shown.briefer],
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
