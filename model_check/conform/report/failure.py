"""The JSON report on an adapter that has failed."""

from collections.abc import Sequence
from typing import Annotated, Literal

from msgspec import UNSET, Meta, UnsetType, structs

from model_check.output.report import Report, part_from
from model_check.stepped.confirming.determinism import NotDeterministic
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import SchedulePart, schedule_part


class FailureReport(Report, frozen=True, kw_only=True):
    """A failure of the adapter itself, which says nothing about its Raft."""

    command: Annotated[
        str, Meta(pattern="^(conform( explore| play| replay| liveness)?|schedule|prove adapter)$")
    ]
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


def failure_report(command: str, failed: AdapterFailed) -> FailureReport:
    """Return the report of ``command`` for an adapter that has failed."""
    report = part_from(FailureReport, failed, command=command)
    if isinstance(failed, NotDeterministic):
        return structs.replace(report, schedule=schedule_part(failed.saved_run))
    return report
