"""The reports of ``raft-ref conform``: an exploration, a campaign, a replay, a failed adapter."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Annotated, Literal, TypeAlias

import msgspec
from msgspec import UNSET, Meta, UnsetType

from model_check.findings.signature import Baseline
from model_check.libraries.catalogue import LibraryChoice, choice_of
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.schedule import (
    ScheduledAction,
    SchedulePart,
    encode_action,
    schedule_part,
)
from model_check.oracle.coverage import Shortfall
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.foreign.result import ReplayResult
from model_check.oracle.learn.exploration import Conformance
from model_check.oracle.play.campaign import Campaign
from model_check.oracle.play.plan import ScheduleKind
from model_check.oracle.setup import ForeignSetup, schedule_of
from model_check.present.json.healing import StallPart, stall_part
from model_check.present.json.report import (
    BreachPart,
    Count,
    Duration,
    ExplorationReport,
    ForeignBoundsPart,
    Names,
    Positive,
    Report,
    ReportPart,
    breach_part,
    exploration_report,
    part_from,
    reached_report,
)
from model_check.raft.bounds import OF_THE_CORE
from model_check.raft.setup import NetworkName

Judgement: TypeAlias = Literal["conforms", "violates", "failed-step", "inconclusive"]

# --- fields of both an exploration and a campaign ------------------------------------------------

AdapterCommand = Annotated[Sequence[str], Meta(description="The command that starts the adapter.")]
AdapterOptions = Annotated[
    Mapping[str, str], Meta(description="The options passed to the adapter.")
]
AdapterName = Annotated[str, Meta(description="The adapter's name for its implementation.")]
CheckedLibrary = Annotated[
    LibraryChoice | None, Meta(description="The library of `--library`; otherwise null.")
]
DeclaredFeatures = Annotated[
    Sequence[str], Meta(description="The features that it declares, whose rules bind it, too.")
]
Judged = Annotated[Sequence[str], Meta(description="The properties that were judged.")]
Unjudged = Annotated[
    Names,
    Meta(
        description="Properties and rules that could not be judged, each with the fields that "
        "cannot be observed and the kinds of unknown messages that may have allowed the step."
    ),
]
Vacuous = Annotated[
    Names,
    Meta(
        description="Properties and rules that nothing that happened could have broken, each with "
        "the milestones that were not reached."
    ),
]
ProfileName = Annotated[
    str | None,
    Meta(
        description="The profile whose departures from the rules were tolerated; null if rules "
        "were not checked."
    ),
]

# --- parts ---------------------------------------------------------------------------------------


class FindingPart(ReportPart, frozen=True, kw_only=True):
    """A run to something that Raft forbids."""

    property: str
    """The property violated, or the rule broken; Totality for a failed step."""
    explanation: str
    depth: Count
    first_breach: BreachPart | None
    """Null if the run breaks no rule."""
    actions: Sequence[ScheduledAction]
    """As in a schedule."""
    cause: Positive | UnsetType = UNSET
    """In the report of a ladder: the place of its cause among the `causes`, from 1."""
    consequence: str | UnsetType = UNSET
    """In the report of a ladder: what its cause leads to, in words."""
    healing: StallPart | None = None
    """Null unless the property is Progress."""
    schedule: SchedulePart | UnsetType = UNSET
    """The whole run with its setup: as a file, `raft-ref conform replay` takes it."""


class KnownPart(ReportPart, frozen=True, kw_only=True):
    """An entry of the baseline, with the fields of its file."""

    violates: str
    key: str = ""
    """The stable name of the kind of violation; empty if any kind fits."""
    detail: str
    step: Mapping[str, Sequence[str]]
    needs: Sequence[str]
    seen: bool
    """Whether it has accepted a violation. Such a violation is not among the findings."""


def known_parts(baseline: Baseline, seen: Collection[int]) -> list[KnownPart]:
    """The entries of a baseline, of which those at these places were ``seen``."""
    return [
        part_from(KnownPart, it, step=it.step_table, needs=sorted(it.needs), seen=at in seen)
        for at, it in enumerate(baseline)
    ]


Shortfalls = Annotated[
    Sequence[Shortfall], Meta(description="If there are any, the verdict is `inconclusive`.")
]
Unconfirmed = Annotated[
    FindingPart | None,
    Meta(description="A finding that there was no time to repeat, so that it does not count."),
]

# --- reports -------------------------------------------------------------------------------------


class ExploredReport(ExplorationReport, frozen=True, kw_only=True):
    """The exploration of an implementation."""

    command: Literal["conform explore"] = "conform explore"
    verdict: Judgement
    adapter: AdapterCommand
    options: AdapterOptions
    name: AdapterName
    library: CheckedLibrary = None
    features: DeclaredFeatures
    local_states: Count
    """Distinct states of single servers that were learnt, including those of a table."""
    adapter_calls: Count
    """Steps requested from the adapter."""
    network: NetworkName
    bounds: ForeignBoundsPart
    properties: Judged
    unjudged: Unjudged
    vacuous: Vacuous
    profile: ProfileName
    departures: Mapping[str, str]
    """The tolerated departures, each with its rule."""
    steps_judged: Count
    """Steps checked against the rules, each with every evidence under which it may occur."""
    findings: Sequence[FindingPart]
    """The shortest run to each finding, repeated on a fresh process."""
    unconfirmed: Unconfirmed
    unresolved: Mapping[str, str]
    """Rules that are broken if a run of the cluster reaches the step, each with what stopped the
    search for such a run."""
    suspected: Sequence[str]
    """Further rules that may be broken; no run was searched for."""
    shortfalls: Shortfalls
    other_failures: Count
    """Kinds of failed steps that are not among the findings."""


class CampaignReport(Report, frozen=True, kw_only=True):
    """Runs played on an implementation."""

    command: Literal["conform play"] = "conform play"
    verdict: Judgement
    adapter: AdapterCommand
    options: AdapterOptions
    name: AdapterName
    library: CheckedLibrary = None
    features: DeclaredFeatures
    servers: Positive
    voters: Positive
    """How many of the servers are members at the start."""
    network: NetworkName
    schedules: Sequence[ScheduleKind]
    """The kinds of runs requested."""
    walks: Positive
    """The number of random runs requested."""
    seed: Count
    runs: Mapping[ScheduleKind, Count]
    """The number of runs played, by kind."""
    actions: Count
    """Actions of the reference core in these runs, up to the first finding."""
    left_out: Count
    """Actions skipped because no message in flight matched."""
    deliveries: Count
    """Actions that deliver a message."""
    deliveries_left_out: Count
    """Deliveries skipped because no message in flight matched."""
    deliveries_gone: Count
    """Skipped deliveries whose matching message the network has lost or already delivered."""
    unsupported: Mapping[str, Positive]
    """Events that were not played because the adapter cannot cause them: how many of each."""
    unknown_kinds: Mapping[str, Positive]
    """Kinds of messages that the rules cannot read: how many the servers sent of each."""
    undelivered: Mapping[str, Positive]
    """Messages sent to addresses that are not nodes, which nobody received: how many, by address.
    """
    steps_judged: Count
    """Steps of the implementation's servers, all of them judged."""
    seconds: Duration
    stopped_by: str | None
    """The reason why not everything was played."""
    shortfalls: Shortfalls
    reached: Mapping[str, Positive | None]
    """Milestones, each with the fewest actions of a run to it, or null if none reached it."""
    vacuous: Vacuous
    properties: Judged
    unjudged: Unjudged
    profile: ProfileName
    departures: Mapping[str, str]
    """The tolerated departures, each with its rule."""
    findings: Sequence[FindingPart]
    """The first finding, shortened by leaving out actions and repeated on a fresh process. If it is
    a broken rule that leads to a violated property, a run to that violation comes before it."""
    unconfirmed: Unconfirmed
    baseline: Sequence[KnownPart] = ()


class ScheduleReport(Report, frozen=True, kw_only=True):
    """Whether a schedule still leads to a finding."""

    command: Literal["conform replay"] = "conform replay"
    verdict: Literal["violates", "not_reproduced", "inconclusive"]
    failed_step: bool = False
    """Whether the finding is a server that fails on a step. The verdict is then `violates`, where
    the text and other reports say `failed-step`."""
    finding: FindingPart | None
    actions_taken: Count
    not_enabled: ScheduledAction | None
    """The action that could not happen. The verdict is then inconclusive."""
    library: CheckedLibrary = None


class FailureReport(Report, frozen=True, kw_only=True):
    """The adapter is at fault."""

    command: Annotated[str, Meta(pattern="^(conform( explore| play| replay| liveness)?|schedule)$")]
    verdict: Literal["adapter-failed"] = "adapter-failed"
    reason: str
    request: str
    """The request that shows it, or nothing."""
    reply: str
    """The line that answered it, or nothing."""
    stderr: Sequence[str]
    """The last lines of the adapter's standard error."""


def conform_report(result: Conformance) -> ExploredReport:
    """The report of an exploration."""
    space = result.setup.space
    common = exploration_report(
        "conform explore", result.engine, result.exploration, result.milestones
    )
    bounds = {
        name: value for name, value in space.described_bounds().items() if name not in OF_THE_CORE
    }
    return part_from(
        ExploredReport,
        result,
        **msgspec.structs.asdict(common) | _judged(result),
        bounds=msgspec.convert(bounds, ForeignBoundsPart),
        unresolved={
            each.potential_violation.rule.id: each.stopped_by or "" for each in result.unresolved
        },
    )


def campaign_report(campaign: Campaign) -> CampaignReport:
    """The report of the runs that were played."""
    plan, progress = campaign.plan, campaign.progress
    return part_from(
        CampaignReport,
        progress,
        **_judged(campaign),
        servers=campaign.setup.adapter.servers,
        voters=len(campaign.setup.adapter.initial_voters),
        schedules=plan.kinds,
        walks=plan.walks,
        seed=plan.seed,
        unknown_kinds={kind: progress.sent[kind] for kind in progress.unknown},
        undelivered={str(to): count for to, count in sorted(progress.undelivered.items())},
        steps_judged=progress.steps,
        stopped_by=campaign.stopped_by,
        reached=reached_report(progress.reached, campaign.milestones),
    )


def _judged(result: Conformance | Campaign) -> dict[str, object]:
    """The fields that both reports have."""
    setup = result.setup
    return {
        "verdict": result.verdict,
        "adapter": setup.adapter.command,
        "options": dict(setup.adapter.options),
        "name": result.name,
        "library": choice_of(setup.adapter),
        "features": sorted(setup.features),
        "network": setup.space.network,
        "departures": {each.id: each.rule.id for each in setup.profile.departures},
        "profile": setup.profile.name if setup.space.rules else None,
        "properties": result.judged,
        "vacuous": result.vacuous,
        "unjudged": result.unjudged,
        "findings": [finding_part(setup, finding) for finding in result.findings],
        "unconfirmed": _finding_or_none(setup, result.unconfirmed),
        "shortfalls": result.shortfalls,
    }


def conform_replay_report(redone: ReplayResult) -> ScheduleReport:
    """The report of a schedule that was done again."""
    run = redone.run
    otherwise: Literal["not_reproduced", "inconclusive"]
    otherwise = "not_reproduced" if run.not_enabled is None else "inconclusive"
    return ScheduleReport(
        verdict="violates" if redone.findings else otherwise,
        failed_step=redone.verdict == "failed-step",
        finding=_finding_or_none(redone.setup, next(iter(redone.findings), None)),
        library=choice_of(redone.setup.adapter),
        actions_taken=len(run.moments),
        not_enabled=None if run.not_enabled is None else encode_action(run.not_enabled),
    )


def failure_report(command: str, failed: AdapterFailed) -> FailureReport:
    """The report of a failed adapter."""
    return part_from(FailureReport, failed, command=command)


def finding_part(setup: ForeignSetup, finding: Finding) -> FindingPart:
    """A finding as a part of a report."""
    moments = finding.run.moments
    return FindingPart(
        property=finding.violation.property,
        explanation=finding.violation.explanation,
        depth=len(moments),
        first_breach=breach_part(finding.breach),
        actions=[encode_action(moment.action) for moment in moments],
        healing=stall_part(finding.violation),
        schedule=schedule_part(schedule_of(setup, finding.run)),
    )


def _finding_or_none(setup: ForeignSetup, finding: Finding | None) -> FindingPart | None:
    return None if finding is None else finding_part(setup, finding)
