"""The JSON report on the outcome of a check."""

from __future__ import annotations

from typing import Any

from msgspec import structs

from model_check.conform.check import AnyOutcome
from model_check.conform.output.text import compared_base, text_of
from model_check.conform.stepped import PlanRun, RepeatedRun, SteppedOutcome
from model_check.output.report import Report
from model_check.plan.report import adapter_plan_report
from model_check.present.json.conform import (
    ScheduleReport,
    accepted_parts,
    campaign_report,
    conform_replay_report,
    conform_report,
    failure_report,
)
from model_check.present.json.schedule import played_schedule_report
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.schedules.interpreter import PlayedSchedule
from model_check.targets.target import target_of


def report_of(outcome: AnyOutcome, command: str) -> Report:
    """Return the report, whose type depends on the kind of search. Only the report on a failed
    adapter needs the name of the ``command``."""
    if not isinstance(outcome, SteppedOutcome):
        from model_check.conform.output.threaded_report import threaded_report  # slow to load

        return threaded_report(outcome)
    if outcome.verdict == "adapter-failed":
        assert outcome.failure is not None
        return failure_report(command, outcome.failure)
    shared: dict[str, Any] = {
        "baseline": accepted_parts(outcome.baseline.entries, outcome.baseline.seen)
    }
    if outcome.excused_by:
        shared["verdict"] = outcome.verdict
    match searched := outcome.searched:
        case PlanRun(result, subject):
            return structs.replace(
                adapter_plan_report(result, subject, outcome.verdict),
                **shared,
                notes=text_of(outcome).notes,
                against=compared_base(outcome),
                locations=outcome.locations,
                code_coverage=outcome.reached_code.coverage,
            )
        case Campaign():
            return structs.replace(campaign_report(searched), **shared)
        case Conformance():
            return conform_report(searched)
        case ReplayResult():
            report = conform_replay_report(searched)
            return structs.replace(report, **shared, locations=outcome.locations)
        case PlayedSchedule():
            played = played_schedule_report(searched)
            return structs.replace(played, **shared, locations=outcome.locations)
        case _:
            assert isinstance(searched, RepeatedRun)
            return ScheduleReport(
                verdict="not_reproduced",
                finding=None,
                library=target_of(outcome.setup.adapter).library_part,
                actions_taken=searched.actions,
                not_enabled=None,
            )
