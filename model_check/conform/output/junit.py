"""The outcome of a check as JUnit XML, which CI systems display."""

from __future__ import annotations

from model_check.conform.check import AnyOutcome
from model_check.conform.output.text import compared_base, headline, text_of
from model_check.conform.output.views import view_of
from model_check.conform.output.views.stepped import details_of
from model_check.conform.stepped import PlanRun, SteppedOutcome
from model_check.plan.junit import as_junit, causes_as_junit
from model_check.present.text.verdict_text import describe_failure, text_of_failure


def junit_of(outcome: AnyOutcome) -> str:
    """Return the XML, which has a test case for each search of the plan, or without a plan for
    each cause."""
    error, base = None, compared_base(outcome)
    if isinstance(outcome, SteppedOutcome):
        if outcome.failure:
            error = describe_failure(text_of_failure(outcome.setup, outcome.failure))
        if isinstance(searched := outcome.searched, PlanRun):
            return as_junit(searched.result, lambda it, _: details_of(outcome, it), error, base)
    if outcome.status == "inconclusive":
        error = headline(outcome, text_of(outcome))
    view = view_of(outcome)
    return causes_as_junit([view.details(it) for it in outcome.causes if it.fails], error, base)
