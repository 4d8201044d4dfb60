"""The outcome of a check as JUnit XML, which CI systems display."""

from __future__ import annotations

from model_check.conform.output.text import compared_base, describe_finding
from model_check.conform.stepped import PlanRun, SteppedOutcome
from model_check.plan.junit import as_junit, causes_as_junit
from model_check.present.text.verdict_text import describe_failure, text_of_failure


def junit_of(outcome: SteppedOutcome) -> str:
    """Return the XML for the outcome of the plan: a test case for each search that it has."""
    failure, searched = outcome.failure, outcome.searched
    error = None if failure is None else describe_failure(text_of_failure(outcome.setup, failure))
    if not isinstance(searched, PlanRun):
        return causes_as_junit((), error)
    return as_junit(
        searched.result,
        lambda finding, _: describe_finding(outcome, finding),
        error,
        compared_base(outcome),
    )
