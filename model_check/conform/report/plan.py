"""The JSON report on the plan of ``raft-ref conform``, for a stepped Raft.

The *plan* is the fixed list of searches of the default check, and a *stepped* Raft is one whose
every step the checker chooses. The report extends what `model_check.plan.report` has for ``check``
and ``conform`` alike. The docstrings of its classes and fields go into the JSON schema.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Literal

from model_check.building.coverage.meter import CodeCoverage
from model_check.building.library_part import CheckedLibrary
from model_check.building.target import target_of
from model_check.conform.report.parts import (
    AcceptedPart,
    AdapterCommand,
    AdapterName,
    AdapterOptions,
    AgainstPart,
    FindingPart,
    Judged,
    Unjudged,
    finding_part,
)
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.controls import ControlResult
from model_check.findings.known import KnownMatch
from model_check.findings.location import CauseLocation
from model_check.output.report import Count, Duration, Positive, ReportPart, part_from
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.report import CausePart, PlanReport, cause_part, common_fields, finding_parts
from model_check.plan.verdict import PlanResult
from model_check.raft.setup import NetworkName
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.play.selection import ScheduleKind
from model_check.stepped.setup import ConformanceVerdict


class AdapterCausePart(CausePart, frozen=True, kw_only=True):
    """A cause of findings in an implementation."""

    runs: Sequence[FindingPart]
    """The runs that the search for consequences has found, the worst first. Each was repeated on a
    fresh process."""
    known: Sequence[KnownMatch] = ()
    """Its names among the library's known bugs. Such causes come after the others."""
    recorded_harm: Sequence[str] = ()
    """The consequence that is on record for those bugs, if it was not searched for again."""


class PlayedPart(ReportPart, frozen=True, kw_only=True):
    """The sums over the searches that play runs as `raft-ref conform play` does."""

    servers: Positive
    """The servers in the first of these searches; others may have more."""
    seed: Count
    """The seed of the first of these searches."""
    schedules: Sequence[ScheduleKind]
    """The kinds of runs."""
    walks: Count
    """The number of random runs requested."""
    runs: Mapping[ScheduleKind, Count]
    """The number of runs played, by kind."""
    actions: Count
    """Actions of the reference core in these runs."""
    left_out: Count
    """Actions skipped because no message in flight matched."""
    steps_judged: Count
    seconds: Duration
    properties: Judged


class AdapterPlanReport(PlanReport, frozen=True, kw_only=True):
    """The result of the plan on an implementation. `conforms` means what `holds` does for a
    core."""

    command: Literal["conform ladder"] = "conform ladder"
    verdict: ConformanceVerdict
    adapter: AdapterCommand
    options: AdapterOptions
    name: AdapterName
    library: CheckedLibrary = None
    project_file: str | None = None
    """The project file from which the check had its adapter or some settings."""
    network: NetworkName
    unjudged: Unjudged
    findings: Sequence[FindingPart]
    """A finding for each property or rule that a search has found violated, the worst first. Each
    was repeated on a fresh process."""
    causes: Sequence[AdapterCausePart] = ()
    """The presumed bugs, the worst first. Each finding belongs to exactly one cause."""
    availability_limits: Sequence[AvailabilityLimit] = ()
    controls: Sequence[ControlResult] = ()
    """The control runs that apply. A pass needs the damage of each to be noticed."""
    played: PlayedPart
    baseline: Sequence[AcceptedPart] = ()
    against: AgainstPart | None = None
    locations: Sequence[CauseLocation] = ()
    code_coverage: CodeCoverage | None = None


def adapter_plan_report(
    result: PlanResult[ReplayedViolation], subject: AdapterSubject, verdict: str
) -> AdapterPlanReport:
    """Return the report of a plan on an implementation, without what is added after the searches:
    the notes, the baseline, the base, the locations and the code coverage."""
    setup = subject.setup
    part_of = partial(finding_part, setup)
    return part_from(
        AdapterPlanReport,
        None,
        **common_fields(result),
        verdict=verdict,
        notes=(),
        adapter=setup.adapter.command,
        name=subject.init.name,
        library=target_of(setup.adapter).library_part,
        project_file=setup.adapter.project_file or None,
        options=dict(setup.adapter.options),
        network=setup.space.network,
        unjudged=result.unjudged,
        findings=finding_parts(result, result.causes, part_of, of_searches=True),
        causes=[
            cause_part(AdapterCausePart, result, cause, part_of, known=cause.known)
            for cause in result.causes
        ],
        availability_limits=result.availability_limits,
        controls=result.controls,
        played=_played_part(result, setup.adapter.servers),
    )


def _played_part(result: PlanResult[ReplayedViolation], servers: int) -> PlayedPart:
    played = [
        search_result.source
        for search_result in result.results
        if isinstance(search_result.source, Campaign)
    ]
    progress = [batch.progress for batch in played]
    return PlayedPart(
        servers=played[0].setup.adapter.servers if played else servers,
        seed=played[0].selection.seed if played else 0,
        schedules=list(dict.fromkeys(kind for batch in played for kind in batch.selection.kinds)),
        walks=sum(batch.selection.walks for batch in played if "random" in batch.selection.kinds),
        runs=dict(sum((counts.runs for counts in progress), Counter[ScheduleKind]())),
        actions=sum(counts.actions for counts in progress),
        left_out=sum(counts.left_out for counts in progress),
        steps_judged=sum(counts.steps for counts in progress),
        seconds=round(sum(counts.seconds for counts in progress), 3),
        properties=list(dict.fromkeys(name for batch in played for name in batch.judged)),
    )
