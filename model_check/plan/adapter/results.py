"""Converts the results of checking an external Raft implementation to the plan's common types.

A check is a fixed plan of searches. On an external implementation, a search gives a
`Campaign` (a batch of replayed schedules) or a `Conformance` (an exhaustive exploration). Both
become a `SearchResult`, and each of their findings a `SearchFinding`.
"""

from __future__ import annotations

from dataclasses import replace

from model_check.findings.promises import is_promise
from model_check.findings.stall import Stall
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import PlannedSearch, PlayedSchedules
from model_check.raft.vacuity import NO_COMMIT
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.coverage import UNCONTESTED
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign


def played_result(search: PlannedSearch, played: Campaign) -> SearchResult[Finding]:
    """Return the `search_result` of a batch of runs, with its steps, coverage and known bugs
    met."""
    result, progress = search_result(search, played, played.stopped_by), played.progress
    result = replace(result, size=progress.steps, reached=progress.reached, source=played)
    return replace(result, known=frozenset(progress.known))


def search_result(
    search: PlannedSearch, checked: Campaign | Conformance, stopped_by: str | None
) -> SearchResult[Finding]:
    """Return the result of ``search``. If it ended by itself but has a *shortfall*, such as that no
    leader was ever elected, it has tested too little and counts as skipped."""
    unconfirmed = checked.unconfirmed
    # The recorded runs of bugs ("mutants") with more than three servers need not commit anything on
    # a correct implementation.
    is_recorded = isinstance(search, PlayedSchedules) and search.kinds == ("mutants",)
    needs_commit = not is_recorded or search.bounds.servers == 3
    lacking = "; ".join(
        str(shortfall)
        for shortfall in checked.shortfalls
        # A lack of contested elections is tolerated, since the plan's random searches have them.
        if shortfall != UNCONTESTED and (needs_commit or shortfall.lack != NO_COMMIT)
    )
    skipped = f"skipped: {lacking}" if lacking else None
    return SearchResult(
        search=search,
        findings=tuple(
            search_finding(finding, is_shortened=not stopped_by) for finding in checked.findings
        ),
        incomplete=f"stopped by {stopped_by}" if stopped_by else skipped,
        is_skipped=bool(lacking) and not stopped_by,
        inconclusive_reason=None
        if unconfirmed is None
        else f"no time to confirm a violation of {unconfirmed.violation.property}",
        unjudged=checked.unjudged,
        sent=checked.sent,
    )


def search_finding(finding: Finding, *, is_shortened: bool = True) -> SearchFinding[Finding]:
    """Return ``finding`` as a `SearchFinding`, named after its final violation and its first broken
    rule."""
    label, *rules = finding.labels
    names = finding.violation.property, *rules
    # A crash, a broken promise of the library's documentation, or a stall (no progress) also gets a
    # label that tells it from others of its kind.
    failure = label if finding.is_failure or is_promise(label) else None
    if isinstance(finding.violation, Stall):
        failure = finding.violation.label
    return SearchFinding(names, len(finding.run.moments), finding, is_shortened, failure=failure)
