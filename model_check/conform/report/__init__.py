"""The JSON report on the outcome of a check. Each kind of search has a module with its schema.

`plan`, `single_search` and `replay` are about a stepped Raft, `threads` about a Raft with threads,
and `failure` about an adapter that has failed. `parts` has what several of them share.

The docstrings of the classes and their fields become the descriptions in the JSON schemas.
"""

from typing import Any

from msgspec import structs

from model_check.conform.answer.source import source_notes
from model_check.conform.answer.stepped.plan import plan_summary
from model_check.conform.outcome import CheckOutcome
from model_check.conform.report.failure import failure_report
from model_check.conform.report.parts import accepted_parts, against_part
from model_check.conform.report.plan import adapter_plan_report
from model_check.conform.report.replay import (
    ScheduleReport,
    conform_replay_report,
    played_schedule_report,
)
from model_check.conform.report.single_search import campaign_report, conform_report
from model_check.conform.stepped import PlanRun, RepeatedRun, SteppedOutcome, SteppedWork
from model_check.output.answer import Answer
from model_check.output.report import Report
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.schedules.interpreter import PlayedSchedule


def report_of(outcome: CheckOutcome[Any, Any], answer: Answer, command: str) -> Report:
    """Return the report on ``outcome``, whose type depends on the kind of search. Some reports
    repeat the headline of its ``answer``, or the name of the ``command``."""
    if outcome.verdict == "adapter-failed":
        assert outcome.failure is not None
        return failure_report(command, outcome.failure)
    if isinstance(outcome.work, SteppedWork):
        return _stepped_report(outcome)
    from model_check.conform.report.threads import threaded_report  # slow to load

    return threaded_report(outcome, answer.headline)


def _stepped_report(outcome: SteppedOutcome) -> Report:
    shared: dict[str, Any] = {
        "baseline": accepted_parts(outcome.baseline.entries, outcome.baseline.seen)
    }
    if outcome.excused_by:
        shared["verdict"] = outcome.verdict
    searched = outcome.work.searched
    match searched:
        case PlanRun(result, subject):
            notes = *source_notes(outcome), *plan_summary(result, subject).notes
            return structs.replace(
                adapter_plan_report(result, subject, outcome.verdict),
                **shared,
                notes=[*map(str, notes)],
                against=against_part(outcome.against),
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
                library=outcome.target.library_part,
                actions_taken=searched.actions,
                not_enabled=None,
            )
