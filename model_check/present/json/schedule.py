"""The JSON report of ``raft-ref schedule``: how far the run got, and what it violated."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Literal

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.location import CauseLocation
from model_check.output.report import Count, Names, Positive, Report, part_from
from model_check.present.json.conform import (
    AcceptedPart,
    CheckedLibrary,
    FindingPart,
    conform_replay_report,
)
from model_check.stepped.schedules.interpreter import PlayedSchedule, ScheduleVerdict


class PlayedScheduleReport(Report, frozen=True, kw_only=True):
    """The result of playing a schedule in the text format."""

    command: Literal["schedule"] = "schedule"
    verdict: ScheduleVerdict
    finding: FindingPart | None
    actions_taken: Count
    line: Positive | None
    """The line at which the run ended early."""
    reason: str
    """Why that line was not met, or could not be played."""
    skipped: Sequence[Positive]
    """The lines about writes or kinds of messages that the implementation does not have."""
    unjudged: Names
    """The properties and rules that could not be checked, and what was not observable."""
    availability_limits: Sequence[AvailabilityLimit] = ()
    library: CheckedLibrary = None
    baseline: Sequence[AcceptedPart] = ()
    locations: Sequence[CauseLocation] = ()


def played_schedule_report(played: PlayedSchedule) -> PlayedScheduleReport:
    """Return the report of a played schedule, which shares some fields with that of a replay."""
    replay = conform_replay_report(played.replay)
    return part_from(
        PlayedScheduleReport,
        played,
        finding=replay.finding,
        library=replay.library,
        availability_limits=replay.availability_limits,
        actions_taken=replay.actions_taken,
        unjudged=played.replay.unjudged,
    )
