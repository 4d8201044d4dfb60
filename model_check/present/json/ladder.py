"""The report of a ladder: plain ``raft-ref check`` and ``raft-ref conform``."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Literal

import msgspec

from model_check.kernel.explore import Exploration, Verdict
from model_check.oracle.learn.finding import Finding
from model_check.oracle.play.campaign import Campaign
from model_check.oracle.play.plan import ScheduleKind
from model_check.present.json.check import CheckReport, report
from model_check.present.json.conform import (
    AdapterCommand,
    AdapterName,
    AdapterOptions,
    FindingPart,
    Judged,
    Judgement,
    ProfileName,
    Unjudged,
    finding_part,
)
from model_check.present.json.report import (
    BoundsPart,
    Count,
    Duration,
    Positive,
    Report,
    ReportPart,
    part_from,
)
from model_check.present.text.ladder import CORE_VERDICTS, notes_on_profile
from model_check.present.text.verdict_text import VerdictText
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, NetworkName, Setup
from model_check.studies.ladder.climb import Climb, F, RungResult
from model_check.studies.ladder.detection import Detection


class RungPart(ReportPart, frozen=True, kw_only=True):
    """One search of the ladder."""

    name: str
    looks_for: str
    bounds: BoundsPart | None
    """Null for runs that were played. Terms and logs count from the initial ones."""
    size: Count
    """The states explored, of a space that may be reduced; or the steps played."""
    seconds: Duration
    violated: Sequence[str]
    """The properties and rules that this rung was the first to find violated."""
    incomplete: str | None
    """Why the rung does not count as completed."""


class LadderReport(Report, frozen=True, kw_only=True):
    """The fields of every ladder."""

    detection: Detection
    profile: ProfileName
    notes: Sequence[str]
    rungs: Sequence[RungPart]
    not_begun: Sequence[str]
    stopped_by: str | None
    reason: str | None
    """Why the verdict is `inconclusive`."""


class CoreLadderReport(LadderReport, frozen=True, kw_only=True):
    """A ladder on a core. `holds` is about the completed rungs."""

    command: Literal["check ladder"] = "check ladder"
    verdict: Verdict
    findings: Sequence[CheckReport]
    """One for each violated property or rule. `raft-ref check replay` takes the first."""
    representative: CheckReport
    """One exploration in full: the first finding, or else the largest rung that was completed."""


class PlayedPart(ReportPart, frozen=True, kw_only=True):
    """The sums over the rungs that play runs as `raft-ref conform play` does."""

    servers: Positive
    """Of the first of these rungs; others may have more."""
    seed: Count
    """Likewise."""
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


class ForeignLadderReport(LadderReport, frozen=True, kw_only=True):
    """A ladder on an implementation. `conforms` is about the completed rungs."""

    command: Literal["conform ladder"] = "conform ladder"
    verdict: Judgement
    adapter: AdapterCommand
    options: AdapterOptions
    name: AdapterName
    network: NetworkName
    unjudged: Unjudged
    findings: Sequence[FindingPart]
    """One for each violated property or rule, repeated on a fresh process."""
    played: PlayedPart


def core_ladder_report(result: Climb[CheckResult]) -> CoreLadderReport:
    """The report of a ladder on a core."""
    findings = [report(each.finding) for each in result.faults]
    return part_from(
        CoreLadderReport,
        None,
        **_common(result),
        verdict=CORE_VERDICTS[result.outcome],
        notes=[*notes_on_profile(result)],
        findings=findings,
        representative=findings[0] if findings else report(_largest(result)),
    )


def _largest(result: Climb[CheckResult]) -> CheckResult:
    """The largest exploration, a complete one if there is one; an empty one if none was begun."""
    rungs = result.completed or result.results
    explored = (each.source for each in rungs if isinstance(each.source, CheckResult))
    empty = CheckResult(
        Setup(bounds=Bounds()), "reference", Exploration(stopped_by=result.stopped_by), None
    )
    return max(explored, key=lambda each: each.exploration.states, default=empty)


def foreign_ladder_report(result: Climb[Finding], text: VerdictText) -> ForeignLadderReport:
    """The report of a ladder on an implementation."""
    return part_from(
        ForeignLadderReport,
        text,
        **_common(result),
        adapter=text.setup.adapter.command,
        options=dict(text.setup.adapter.options),
        network=text.setup.space.network,
        findings=[finding_part(each) for each in text.findings],
        played=_played_part(result, text.setup.adapter.servers),
    )


def _played_part(result: Climb[Finding], servers: int) -> PlayedPart:
    played = [each.source for each in result.results if isinstance(each.source, Campaign)]
    progress = [each.progress for each in played]
    return PlayedPart(
        servers=played[0].setup.adapter.servers if played else servers,
        seed=played[0].plan.seed if played else 0,
        schedules=list(dict.fromkeys(kind for each in played for kind in each.plan.kinds)),
        walks=sum(each.plan.walks for each in played if "random" in each.plan.kinds),
        runs=dict(sum((each.runs for each in progress), Counter[ScheduleKind]())),
        actions=sum(each.actions for each in progress),
        left_out=sum(each.left_out for each in progress),
        steps_judged=sum(each.steps for each in progress),
        seconds=round(sum(each.seconds for each in progress), 3),
        properties=list(dict.fromkeys(name for each in played for name in each.judged)),
    )


def _common(result: Climb[F]) -> dict[str, object]:
    return {
        "detection": result.detection,
        "profile": result.subject.profile.name,
        "rungs": [_rung_part(each) for each in result.results],
        "not_begun": [each.name for each in result.planned[len(result.results) :]],
        "stopped_by": result.stopped_by,
        "reason": None if result.faults else result.doubt,
    }


def _rung_part(result: RungResult[F]) -> RungPart:
    rung = result.rung
    bounds = msgspec.convert(Setup(bounds=rung.bounds).described_bounds(), BoundsPart)
    return RungPart(
        name=rung.name,
        looks_for=rung.looks_for,
        bounds=bounds if rung.plan is None else None,
        size=result.size,
        seconds=round(result.seconds, 3),
        violated=[name for each in result.faults for name in each.names],
        incomplete=result.incomplete,
    )
