"""The JSON reports of ``raft-ref conform explore``, ``play`` and ``replay``, and that on a failed
adapter. `model_check.conform.output.report` adds the baseline and the locations."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Annotated, Literal

import msgspec
from msgspec import UNSET, Meta, UnsetType, structs

from model_check.explain.report import (
    AdapterBoundsPart,
    BreachPart,
    ExplorationReport,
    StallPart,
    breach_part,
    exploration_report,
    reached_report,
    stall_part,
)
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.location import CauseLocation
from model_check.findings.promises import LibraryPromise, promise_of
from model_check.findings.settings import SettingValue, changed_settings
from model_check.findings.signature import Baseline
from model_check.output.report import (
    Count,
    Duration,
    Names,
    Positive,
    Report,
    ReportPart,
    part_from,
)
from model_check.raft.bounds import OF_THE_CORE
from model_check.raft.setup import NetworkName
from model_check.stepped.confirming.determinism import NotDeterministic
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.coverage import Shortfall
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.play.selection import ScheduleKind
from model_check.stepped.protocol.observed import settings_of
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import (
    ScheduledAction,
    SchedulePart,
    encode_action,
    schedule_part,
)
from model_check.stepped.setup import AdapterSetup, ConformanceVerdict, schedule_of
from model_check.targets.library_part import LibraryPart
from model_check.targets.target import target_of

# --- fields of both an exploration and a campaign ------------------------------------------------

AdapterCommand = Annotated[Sequence[str], Meta(description="The command that starts the adapter.")]
AdapterOptions = Annotated[
    Mapping[str, str], Meta(description="The options passed to the adapter.")
]
AdapterName = Annotated[str, Meta(description="The adapter's name for its implementation.")]
CheckedLibrary = Annotated[
    LibraryPart | None, Meta(description="The library of `--library`; otherwise null.")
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
        description="The profile whose deviations from the rules were tolerated; null if rules "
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
    """The first step of the run that breaks a rule; null if there is none."""
    actions: Sequence[ScheduledAction]
    """The actions of the run, encoded as in a schedule."""
    cause: Positive | UnsetType = UNSET
    """The position of this finding's cause in `causes`, from 1. Only in the default plan's
    report."""
    consequence: str | UnsetType = UNSET
    """What this finding's cause leads to, in words. Only in the default plan's report."""
    promise: LibraryPromise | UnsetType = UNSET
    """The promise of the library's documentation that the run breaks, if it is about one."""
    healing: StallPart | None = None
    """The fault-free phase in which the cluster stalled; null unless the property is Progress."""
    schedule: SchedulePart | UnsetType = UNSET
    """The whole run with its setup: as a file, `raft-ref conform replay` takes it."""
    settings: Sequence[SettingValue] | UnsetType = UNSET
    """The settings of the run that are not the library's defaults. Only if the adapter declares
    settings."""


class AcceptedPart(ReportPart, frozen=True, kw_only=True):
    """An entry of the baseline, with the fields of its file."""

    violates: str
    key: str = ""
    """The stable name of the kind of violation; empty if any kind fits."""
    detail: str
    step: Mapping[str, Sequence[str]]
    needs: Sequence[str]
    seen: bool
    """Whether a violation has matched this entry. Such a violation is not among the findings."""


def accepted_parts(baseline: Baseline, seen: Collection[int]) -> list[AcceptedPart]:
    """Return the entries of a baseline; ``seen`` has the indexes of the entries that matched."""
    return [
        part_from(
            AcceptedPart,
            entry,
            step=entry.step_table,
            needs=sorted(entry.needs),
            seen=index in seen,
        )
        for index, entry in enumerate(baseline)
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
    undecided_healing: str = ""
    """Why the fault-free phase cannot be judged. That makes the verdict inconclusive, too."""
    availability_limits: Sequence[AvailabilityLimit] = ()
    library: CheckedLibrary = None
    baseline: Sequence[AcceptedPart] = ()
    locations: Sequence[CauseLocation] = ()


class FailureReport(Report, frozen=True, kw_only=True):
    """A failure of the adapter itself, which says nothing about its Raft."""

    command: Annotated[str, Meta(pattern="^(conform( explore| play| replay| liveness)?|schedule)$")]
    verdict: Literal["adapter-failed"] = "adapter-failed"
    reason: str
    request: str
    """The request on which the adapter failed; may be empty."""
    reply: str
    """The line that answered that request; may be empty."""
    stderr: Sequence[str]
    """The last lines of the adapter's standard error."""
    schedule: SchedulePart | UnsetType = UNSET
    """If the servers are not deterministic, the run that shows it, for `conform replay`."""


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
    selection, progress = campaign.selection, campaign.progress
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
        "unconfirmed": _finding_or_none(setup, result.unconfirmed),
        "shortfalls": result.shortfalls,
    }


def conform_replay_report(replay: ReplayResult) -> ScheduleReport:
    """Return the report of ``conform replay``."""
    run = replay.run
    otherwise: Literal["not_reproduced", "inconclusive"]
    otherwise = "not_reproduced" if replay.verdict is None else "inconclusive"
    return ScheduleReport(
        verdict="violates" if replay.findings else otherwise,
        failed_step=replay.verdict == "failed-step",
        finding=_finding_or_none(replay.setup, next(iter(replay.findings), None)),
        library=target_of(replay.setup.adapter).library_part,
        actions_taken=len(run.moments),
        not_enabled=None if run.not_enabled is None else encode_action(run.not_enabled),
        undecided_healing=replay.undecided_healing,
        availability_limits=replay.availability_limits,
    )


def failure_report(command: str, failed: AdapterFailed) -> FailureReport:
    """Return the report of ``command`` for an adapter that has failed."""
    report = part_from(FailureReport, failed, command=command)
    if isinstance(failed, NotDeterministic):
        return structs.replace(report, schedule=schedule_part(failed.saved_run))
    return report


def finding_part(setup: AdapterSetup, finding: ReplayedViolation) -> FindingPart:
    """Return a finding as a part of a report, with a schedule that replays it."""
    moments, settings = finding.run.moments, settings_of(finding.run.initial)
    return FindingPart(
        property=finding.violation.property,
        explanation=finding.violation.explanation,
        depth=len(moments),
        first_breach=breach_part(finding.breach),
        actions=[encode_action(moment.action) for moment in moments],
        promise=promise_of(finding.violation) or UNSET,
        healing=stall_part(finding.violation),
        schedule=schedule_part(schedule_of(setup, finding.run)),
        settings=changed_settings(settings) if settings else UNSET,
    )


def _finding_or_none(setup: AdapterSetup, finding: ReplayedViolation | None) -> FindingPart | None:
    return None if finding is None else finding_part(setup, finding)
