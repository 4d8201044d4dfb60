"""The outcome of a check as JUnit XML, which CI systems display."""

from __future__ import annotations

from model_check.conform.check import AnyOutcome
from model_check.conform.output.text import compared_base, describe_finding
from model_check.conform.stepped import PlanRun, SteppedOutcome
from model_check.plan.junit import as_junit, causes_as_junit
from model_check.present.text.verdict_text import describe_failure, text_of_failure


def junit_of(outcome: AnyOutcome) -> str:
    """Return the XML, which has a test case for each search of the plan. A Raft with threads has
    no plan, and gets a test case for each cause."""
    if not isinstance(outcome, SteppedOutcome):
        from model_check.conform.output.threads.ci import threaded_junit  # slow to load

        return threaded_junit(outcome)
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
