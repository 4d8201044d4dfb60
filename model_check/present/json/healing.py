"""The part of a JSON report of ``check`` or ``conform`` that describes a lack of progress.

A stall in a healing phase (`model_check.runs.healing`) violates the property Progress.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import UNSET, UnsetType

from model_check.findings.lasting_fault import LastingFault
from model_check.findings.stall import HealingWorkload, Stall
from model_check.kernel.monitor import Violation
from model_check.present.json.report import Count, Positive, ReportPart, part_from


class StallPart(ReportPart, frozen=True, kw_only=True):
    """A fault-free phase in which the cluster made no progress. A replay takes the actions before
    the phase, and then runs the phase anew."""

    begins: Count
    """The number of actions before the phase."""
    down: Sequence[Positive]
    """The servers that stay cut off during the phase."""
    timeouts: Count
    """The length of the phase in election timeouts; the reported run has only its beginning."""
    cycle: Count | None
    """The number of actions before the servers begin to repeat themselves; null if they do not. The
    run ends after the first repetition."""
    is_exact: bool
    """Whether the servers return to the same states in the cycle."""
    key: str | None = None
    """The stable name of the missed goal."""
    symptom: str = ""
    """The stable name of the way in which the cluster is stuck; empty if only the goal is known."""
    obstacle: str = ""
    """The symptom in words."""
    workload: HealingWorkload = "all"
    """The requests that the cluster got during the phase."""
    fault: LastingFault | UnsetType = UNSET
    """The fault that lasts during the phase, if one does."""


def stall_part(violation: Violation) -> StallPart | None:
    """Return the description of a stall; None for any other violation."""
    if not isinstance(violation, Stall):
        return None
    return part_from(
        StallPart, violation, down=sorted(violation.down), fault=violation.fault or UNSET
    )
