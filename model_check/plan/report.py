"""The JSON report on the plan of ``raft-ref check``, and the parts that the report of ``raft-ref
conform`` has too.

The docstrings of the classes and their fields become the descriptions in the JSON schemas.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Literal

import msgspec
from msgspec import UNSET, UnsetType

from model_check.core_check.report import CheckReport, report
from model_check.explain.report import BoundsPart, ProfileName
from model_check.findings.consequence import ConsequenceKind
from model_check.findings.grouping import ViolationGroup
from model_check.kernel.explore import Exploration, Verdict
from model_check.output.report import Count, Duration, Report, ReportPart, part_from
from model_check.plan.answer.core import CORE_VERDICTS
from model_check.plan.answer.figures import milestone_names
from model_check.plan.answer.notes import plan_notes
from model_check.plan.detection import Detection
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import Depth, ExhaustiveSearch
from model_check.plan.verdict import PlanResult
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, Setup
from model_check.simulator.guided.extent import RunExtent


class SearchPart(ReportPart, frozen=True, kw_only=True):
    """The result of one search of the plan."""

    name: str
    looks_for: str
    bounds: BoundsPart | None
    """The bounds of an exhaustive search; null for guided or played runs. Terms and logs count from
    their initial values."""
    size: Count
    """The states explored, of a space that may be reduced; or the steps taken and checked."""
    simulated_steps: Count | UnsetType = UNSET
    """The steps that the adapter has taken by itself, without the rules; missing for none."""
    seconds: Duration
    violated: Sequence[str]
    """The properties and rules that this search was the first to find violated."""
    incomplete: str | None
    """Why the search does not count as completed."""
    remark: str | None = None
    """How a completed search falls short of its bounds."""


class PlanPart(ReportPart, frozen=True, kw_only=True):
    """The planned work, and how much of it is left."""

    depth: Depth
    seed: Count
    features: Sequence[str]
    left: Sequence[str]
    """The searches that were cut short or not begun. There are none in a positive verdict."""
    seconds_left: Duration
    """An estimate of the time that the searches in `left` would take."""
    fitting_depth: Depth | None
    """If searches are left, a lesser depth that is estimated to fit into the budget."""


class CoveragePart(ReportPart, frozen=True, kw_only=True):
    """The coverage of the system under test, including that by searches that were cut short."""

    steps: Count
    """The fully checked steps: those of guided runs, and of the replays of simulated runs."""
    simulated_steps: Count | UnsetType = UNSET
    """The steps that the adapter has taken by itself, without the rules; missing for none."""
    reached: Sequence[str]
    not_reached: Sequence[str]
    """The milestones (notable events, such as a commit) that are not among those `reached`."""
    situations: Count
    """The number of different situations (classes of steps) in guided runs."""
    missed_situations: Sequence[str]
    """The situations that the reference often reaches with the same features, and the system under
    test did not. Empty unless the plan was completed without a finding."""
    custom_events: Mapping[str, Count] | UnsetType = UNSET
    """How often guided runs have caused each event that the adapter declares itself."""
    scenes: Mapping[str, bool] | UnsetType = UNSET
    """The scenes that were played, and whether some run has shown the goal of each."""
    healed: Count = 0
    """The number of fault-free phases, at the end of runs, in which the cluster fully recovered."""
    undecided_healing: Mapping[str, Count] = {}
    """By reason, the number of fault-free phases in which even a correct Raft need not recover."""
    sizes: RunExtent = msgspec.field(default_factory=RunExtent)


class CausePart(ReportPart, frozen=True, kw_only=True):
    """The findings of one presumed bug, and its consequences."""

    kind: ConsequenceKind
    """The worst consequence. `safety`: a property is violated. `failure`: a server fails on a
    step. `progress`: the cluster does not recover. `unknown`: the search was not completed.
    `none`: it found nothing."""
    consequence: str
    """The worst consequence, in words."""
    violated: Sequence[str]
    """The names of all consequences that have a run, the worst first."""
    rules: Sequence[str]
    """The rules that are to blame."""
    findings: Sequence[Count]
    """The positions of its findings in the `findings` of the report, from 0."""
    steps: Count
    """The steps of the search for consequences."""
    stopped_by: str | None
    """Why that search was not completed."""
    fails: bool
    """Whether it is bad enough for `--fail-on`."""
    needs: Sequence[str] = ()
    """Behind an adapter, the conditions that all its runs have, as a baseline names them."""


class CoreCausePart(CausePart, frozen=True, kw_only=True):
    """A cause of findings in a core."""

    runs: Sequence[CheckReport]
    """The runs that the search for consequences has found, the worst first."""


class PlanReport(Report, frozen=True, kw_only=True):
    """The fields that the reports of both commands have."""

    plan: PlanPart
    coverage: CoveragePart
    detection: Detection
    profile: ProfileName
    notes: Sequence[str]
    rungs: Sequence[SearchPart]
    not_begun: Sequence[str]
    stopped_by: str | None
    reason: str | None
    """Why the verdict is `inconclusive`."""


class CorePlanReport(PlanReport, frozen=True, kw_only=True):
    """The result of the plan on a core. `holds`: all of it was done, and all features had an
    effect."""

    command: Literal["check ladder"] = "check ladder"
    verdict: Verdict
    findings: Sequence[CheckReport]
    """A finding for each property or rule that a search has found violated, the worst first.
    `raft-ref check replay` takes the first."""
    causes: Sequence[CoreCausePart] = ()
    """The presumed bugs, the worst first. Each finding belongs to exactly one cause."""
    representative: CheckReport
    """One exploration in full: the first finding, or else the largest search that was completed."""


def core_plan_report(result: PlanResult[CheckResult]) -> CorePlanReport:
    """The report of a plan on a core."""
    findings = finding_parts(result, result.causes, report, of_searches=True)
    return part_from(
        CorePlanReport,
        None,
        **common_fields(result),
        verdict=CORE_VERDICTS[result.outcome],
        notes=[*map(str, plan_notes(result))],
        findings=findings,
        causes=[cause_part(CoreCausePart, result, cause, report) for cause in result.causes],
        representative=findings[0] if findings else report(_largest_exploration(result)),
    )


def _largest_exploration(result: PlanResult[CheckResult]) -> CheckResult:
    """Return the largest exploration, preferably complete; an empty result if none was begun."""
    searches = result.completed or result.results
    explored = (
        search_result.source
        for search_result in searches
        if isinstance(search_result.source, CheckResult)
    )
    empty = CheckResult(
        Setup(bounds=Bounds()), "reference", Exploration(stopped_by=result.stopped_by), None
    )
    return max(explored, key=lambda checked: checked.exploration.states, default=empty)


def common_fields[CounterexampleT](result: PlanResult[CounterexampleT]) -> dict[str, object]:
    """Return the fields of `PlanReport`, except for its notes."""
    return {
        "plan": PlanPart(
            depth=result.depth,
            seed=result.subject.seed,
            features=sorted(result.subject.features),
            left=[search.name for search in result.unfinished_searches],
            seconds_left=round(max(result.seconds_left, 0), 1),
            fitting_depth=result.fitting_depth if result.unfinished_searches else None,
        ),
        "coverage": CoveragePart(
            steps=result.steps,
            simulated_steps=result.simulated_steps or UNSET,
            reached=milestone_names(result, reached=True),
            not_reached=milestone_names(result, reached=False),
            situations=len(result.situations),
            missed_situations=[*map(str, result.missed_situations)],
            custom_events=result.custom_events or UNSET,
            scenes=result.scenes or UNSET,
            healed=result.healed.phases,
            undecided_healing=dict(result.healed.undecided),
            sizes=result.extent,
        ),
        "detection": result.detection,
        "profile": result.subject.profile.name,
        "rungs": [_search_part(search_result) for search_result in result.results],
        "not_begun": [search.name for search in result.planned[len(result.results) :]],
        "stopped_by": result.stopped_by,
        "reason": None if result.search_findings else result.inconclusive_reason,
    }


def finding_parts[FindingPartT: ReportPart, CounterexampleT](
    result: PlanResult[CounterexampleT],
    causes: Sequence[ViolationGroup[SearchFinding[CounterexampleT]]],
    part_of: Callable[[CounterexampleT], FindingPartT],
    *,
    of_searches: bool,
) -> list[FindingPartT]:
    """Return the findings of ``causes`` that the searches of the plan have made; without
    ``of_searches``, those that the searches for consequences have made."""
    return [
        msgspec.structs.replace(
            part_of(finding.counterexample), cause=cause.number, consequence=str(cause.consequence)
        )
        for cause in causes
        for finding in cause.findings
        if result.is_found_by_search(finding) == of_searches
    ]


def cause_part[CausePartT: "CausePart", FindingPartT: ReportPart, CounterexampleT](
    kind: type[CausePartT],
    result: PlanResult[CounterexampleT],
    cause: ViolationGroup[SearchFinding[CounterexampleT]],
    part_of: Callable[[CounterexampleT], FindingPartT],
    **others: object,
) -> CausePartT:
    """Return the part on ``cause``, with the ``others`` fields that ``kind`` adds."""
    assert cause.consequence is not None  # the plan has searched for consequences
    of_searches = enumerate(filter(result.is_found_by_search, result.findings))
    return part_from(
        kind,
        cause.consequence,
        consequence=cause.consequence.worst_text,
        findings=[
            position
            for position, finding in of_searches
            if any(finding is own for own in cause.findings)
        ],
        runs=finding_parts(result, [cause], part_of, of_searches=False),
        **others,
    )


def _search_part[CounterexampleT](result: SearchResult[CounterexampleT]) -> SearchPart:
    search = result.search
    bounds = msgspec.convert(Setup(bounds=search.bounds).described_bounds(), BoundsPart)
    return SearchPart(
        name=search.name,
        looks_for=search.looks_for,
        bounds=bounds if isinstance(search, ExhaustiveSearch) else None,
        size=result.size,
        simulated_steps=(result.coverage.simulated_steps if result.coverage else 0) or UNSET,
        seconds=round(result.seconds, 3),
        violated=result.violated,
        incomplete=result.incomplete,
        remark=result.remark,
    )
