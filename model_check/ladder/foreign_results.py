"""The results and findings of an implementation, as those of a rung."""

from __future__ import annotations

from dataclasses import replace

from model_check.ladder.rungs import Rung
from model_check.ladder.subject import RungFault, RungResult
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.learn.exploration import Conformance
from model_check.oracle.play.campaign import Campaign
from model_check.raft.vacuity import NO_COMMIT


def played_result(rung: Rung, played: Campaign) -> RungResult[Finding]:
    """`rung_result`, with the coverage of the runs."""
    result, progress = rung_result(rung, played, played.stopped_by), played.progress
    result = replace(result, size=progress.steps, reached=progress.reached, source=played)
    return replace(result, known=frozenset(progress.known))


def rung_result(
    rung: Rung, judged: Campaign | Conformance, stopped_by: str | None
) -> RungResult[Finding]:
    """A rung with a shortfall counts as skipped."""
    seen = judged.unconfirmed
    # In the known runs of five servers, only a server with the bug commits anything.
    needs_commit = rung.plan is None or rung.plan.kinds != ("mutants",) or rung.bounds.servers == 3
    lacking = "; ".join(
        str(each) for each in judged.shortfalls if needs_commit or each.lack != NO_COMMIT
    )
    skipped = f"skipped: {lacking}" if lacking else None
    return RungResult(
        rung=rung,
        faults=tuple(rung_fault(each, is_shortened=not stopped_by) for each in judged.findings),
        incomplete=f"stopped by {stopped_by}" if stopped_by else skipped,
        is_skipped=bool(lacking) and not stopped_by,
        doubt=None
        if seen is None
        else f"no time to confirm a violation of {seen.violation.property}",
        unjudged=judged.unjudged,
    )


def rung_fault(finding: Finding, *, is_shortened: bool = True) -> RungFault[Finding]:
    """The fault, under the names of its violation and of its first broken rule."""
    label, *rules = finding.labels
    names, failure = (finding.violation.property, *rules), label if finding.is_failure else None
    return RungFault(names, len(finding.run.moments), finding, is_shortened, failure=failure)
