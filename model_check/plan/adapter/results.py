"""Converts the results of `model_check.stepped` to the plan's types.

``raft-ref conform`` runs a *plan*, a fixed list of searches, and needs their results in one form.

A `Campaign` (played schedules) or a `Conformance` (an exploration) becomes a `SearchResult`, and
each `ReplayedViolation` a `SearchFinding`.
"""

from model_check.encoding.messages import AdapterMessage
from model_check.findings.promises import is_promise
from model_check.findings.stall import Stall
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import PlannedSearch, PlayedSchedules
from model_check.raft.vacuity import NO_COMMIT
from model_check.simulator.run import Run
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.coverage import Untested
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import AdapterSetup


def search_result(
    search: PlannedSearch, checked: Campaign | Conformance, stopped_by: str | None
) -> SearchResult[ReplayedViolation]:
    """Return the result of ``search``. If it ended by itself but has a *shortfall*, such as that no
    leader was ever elected, it has tested too little and counts as skipped."""
    unconfirmed = checked.unconfirmed
    # The recorded runs with more than three servers need not commit on a correct implementation.
    is_recorded = isinstance(search, PlayedSchedules) and search.kinds == ("mutants",)
    needs_commit = not is_recorded or search.bounds.servers == 3
    lacking = "; ".join(
        str(shortfall)
        for shortfall in checked.shortfalls
        # The searches of the plan must test the main properties together, not each by itself.
        if not isinstance(shortfall, Untested) and (needs_commit or shortfall.lack != NO_COMMIT)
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


def search_finding(
    finding: ReplayedViolation, *, is_shortened: bool = True
) -> SearchFinding[ReplayedViolation]:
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


def confirmed_search_finding(
    setup: AdapterSetup, run: Run[AdapterMessage]
) -> SearchFinding[ReplayedViolation]:
    """Return the finding of ``run``, after repeating it on a new process."""
    return search_finding(confirmed(setup, run))
