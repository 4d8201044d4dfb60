"""The default output of ``raft-ref conform`` and its subcommands, which fits on one screen."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from model_check.conform.check import AnyOutcome
from model_check.conform.output.views import view_of
from model_check.findings.grouping import ViolationGroup
from model_check.present.text.answer import AnswerCause, ShortAnswer, word_without_findings
from model_check.present.text.known import shown_cause
from model_check.present.text.verdict_text import VerdictText

_NOT_IN_BASELINE = (
    "the baseline lacks this; conform --against REVISION tells whether it is an old bug"
)


def answer_of(outcome: AnyOutcome, text: VerdictText, saved_runs: Mapping[int, str]) -> ShortAnswer:
    """Return the short answer: the verdict, its causes and caveats, and a run to save per cause.

    ``saved_runs`` has the files that the user has asked for, by the number of their cause.
    """
    view, causes = view_of(outcome), outcome.causes
    is_pass = not causes and outcome.status == "passed"
    limits = outcome.availability_limits
    answer = ShortAnswer(
        headline=f"{word_without_findings(outcome.verdict)}: {text.otherwise}",
        is_pass=is_pass,
        checked=text.scope,
        caveats=text.limits,
        effort=text.effort,
        advice=text.advice if is_pass else text.advice_if_undecided,
        limit_runs={limit.file_name: limit.schedule for limit in limits if limit.schedule},
    )
    if not causes:
        return answer
    first, *others = (shown_cause(view.described(cause), cause, is_brief=True) for cause in causes)
    if outcome.status == "failed" and outcome.baseline.entries and not outcome.against:
        answer = replace(answer, advice=_NOT_IN_BASELINE)
    elif outcome.status != "inconclusive":
        answer = replace(answer, advice=view.advice(first))
    return replace(
        answer,
        headline=text.tolerance or view.headline(is_brief=True),
        causes=[first, *map(_with_line, others, causes[1:])],
        replay=view.replay(causes[0], saved_runs.get(1)),
        runs=view.runs(),
    )


def _with_line(described: AnswerCause, cause: ViolationGroup[Any]) -> AnswerCause:
    """Return a further cause whose fullest summary ends with its likeliest place in the source.
    That of a crash or a known bug needs none."""
    if cause.known or not cause.location or cause.location.stack or not cause.location.functions:
        return described
    summary = described.summary or described.title
    with_line = f"{summary}; look at {cause.location.functions[0].brief}"
    return replace(described, summary=with_line, briefer=[summary, *described.briefer])
