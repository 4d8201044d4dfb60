"""The JSON reports of ``conform replay`` and ``schedule``, which play one saved run.

They say how far the run got, and what it violated. `ScheduleReport` is for a run that was saved as
JSON, and `PlayedScheduleReport` for one in the text format, whose lines may state expectations.
"""

from collections.abc import Sequence
from typing import Literal

from model_check.building.library_part import CheckedLibrary
from model_check.building.target import target_of
from model_check.conform.report.parts import AcceptedPart, FindingPart, finding_or_none
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.location import CauseLocation
from model_check.output.report import Count, Names, Positive, Report, part_from
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.protocol.schedule import ScheduledAction, encode_action
from model_check.stepped.schedules.interpreter import PlayedSchedule, ScheduleVerdict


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


def conform_replay_report(replay: ReplayResult) -> ScheduleReport:
    """Return the report of ``conform replay``."""
    run = replay.run
    otherwise: Literal["not_reproduced", "inconclusive"]
    otherwise = "not_reproduced" if replay.verdict is None else "inconclusive"
    return ScheduleReport(
        verdict="violates" if replay.findings else otherwise,
        failed_step=replay.verdict == "failed-step",
        finding=finding_or_none(replay.setup, next(iter(replay.findings), None)),
        library=target_of(replay.setup.adapter).library_part,
        actions_taken=len(run.moments),
        not_enabled=None if run.not_enabled is None else encode_action(run.not_enabled),
        undecided_healing=replay.undecided_healing,
        availability_limits=replay.availability_limits,
    )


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
