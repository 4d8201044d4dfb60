"""The JSON reports of ``raft-ref conform explore`` and ``raft-ref conform play``."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from model_check.building.library_part import CheckedLibrary
from model_check.building.target import target_of
from model_check.conform.report.parts import (
    AcceptedPart,
    AdapterCommand,
    AdapterName,
    AdapterOptions,
    DeclaredFeatures,
    FindingPart,
    Judged,
    Unjudged,
    Vacuous,
    finding_or_none,
    finding_part,
)
from model_check.explain.report import (
    AdapterBoundsPart,
    ExplorationReport,
    ProfileName,
    exploration_report,
    reached_report,
)
from model_check.output.report import Count, Duration, Positive, Report, part_from
from model_check.raft.bounds import OF_THE_CORE
from model_check.raft.setup import NetworkName
from model_check.stepped.coverage import Shortfall
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.play.selection import ScheduleKind
from model_check.stepped.setup import ConformanceVerdict

Shortfalls = Annotated[
    Sequence[Shortfall], Meta(description="If there are any, the verdict is `inconclusive`.")
]
Unconfirmed = Annotated[
    FindingPart | None,
    Meta(description="A finding that there was no time to repeat, so that it does not count."),
]


class ExploredReport(ExplorationReport, frozen=True, kw_only=True):
    """The exploration of an implementation."""

    command: Literal["conform explore"] = "conform explore"
    verdict: ConformanceVerdict
    adapter: AdapterCommand
    options: AdapterOptions
    name: AdapterName
    library: CheckedLibrary = None
    features: DeclaredFeatures
    local_states: Count
    """Distinct states of single servers that the adapter has shown, now or in a cached table."""
    adapter_calls: Count
    """Steps requested from the adapter."""
    network: NetworkName
    bounds: AdapterBoundsPart
    properties: Judged
    unjudged: Unjudged
    vacuous: Vacuous
    without_messages: Sequence[str] = ()
    """The rules that saw no message of their kind, and so were not checked."""
    profile: ProfileName
    departures: Mapping[str, str]
    """The tolerated deviations, each with its rule."""
    steps_judged: Count
    """Steps checked against the rules. A step counts once for each set of received votes and
    acknowledgements with which it may occur."""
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
    verdict: ConformanceVerdict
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
    without_messages: Sequence[str] = ()
    """The rules that saw no message of their kind, and so were not checked."""
    properties: Judged
    unjudged: Unjudged
    profile: ProfileName
    departures: Mapping[str, str]
    """The tolerated deviations, each with its rule."""
    findings: Sequence[FindingPart]
    """The first finding, shortened by leaving out actions and repeated on a fresh process. If it is
    a broken rule that leads to a violated property, a run to that violation comes before it."""
    unconfirmed: Unconfirmed
    baseline: Sequence[AcceptedPart] = ()


def conform_report(result: Conformance) -> ExploredReport:
    """Return the report of ``conform explore``."""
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
        **msgspec.structs.asdict(common) | _shared_fields(result),
        bounds=msgspec.convert(bounds, AdapterBoundsPart),
        unresolved={
            search.potential_violation.rule.id: search.stopped_by or ""
            for search in result.unresolved
        },
    )


def campaign_report(campaign: Campaign) -> CampaignReport:
    """Return the report of ``conform play``."""
    selection = campaign.selection
    progress = campaign.progress
    return part_from(
        CampaignReport,
        progress,
        **_shared_fields(campaign),
        servers=campaign.setup.adapter.servers,
        voters=len(campaign.setup.adapter.initial_voters),
        schedules=selection.kinds,
        walks=selection.walks,
        seed=selection.seed,
        unknown_kinds={kind: progress.sent[kind] for kind in progress.unknown},
        undelivered={str(to): count for to, count in sorted(progress.undelivered.items())},
        steps_judged=progress.steps,
        stopped_by=campaign.stopped_by,
        reached=reached_report(progress.reached, campaign.milestones),
    )


def _shared_fields(result: Conformance | Campaign) -> dict[str, object]:
    """Return the fields that the reports of ``explore`` and ``play`` both have."""
    setup = result.setup
    return {
        "verdict": result.verdict,
        "adapter": setup.adapter.command,
        "options": dict(setup.adapter.options),
        "name": result.name,
        "library": target_of(setup.adapter).library_part,
        "features": sorted(setup.features),
        "network": setup.space.network,
        "departures": {deviation.id: deviation.rule.id for deviation in setup.profile.deviations},
        "profile": setup.profile.name if setup.space.rules else None,
        "properties": result.judged,
        "vacuous": result.vacuous,
        "without_messages": result.without_messages,
        "unjudged": result.unjudged,
        "findings": [finding_part(setup, finding) for finding in result.findings],
        "unconfirmed": finding_or_none(setup, result.unconfirmed),
        "shortfalls": result.shortfalls,
    }
