"""The report of ``raft-ref schedule``."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Literal

from model_check.oracle.schedules.interpreter import PlayedSchedule, ScheduleVerdict
from model_check.present.json.conform import CheckedLibrary, FindingPart, conform_replay_report
from model_check.present.json.report import Count, Names, Positive, Report, part_from


class PlayedScheduleReport(Report, frozen=True, kw_only=True):
    """A schedule in the text format was played."""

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
    library: CheckedLibrary = None


def played_schedule_report(played: PlayedSchedule) -> PlayedScheduleReport:
    """The report of a schedule."""
    of_run = conform_replay_report(played.replay)
    return part_from(
        PlayedScheduleReport,
        played,
        finding=of_run.finding,
        library=of_run.library,
        actions_taken=of_run.actions_taken,
        unjudged=played.replay.unjudged,
    )
