"""The healing phase of a finding, in the reports of ``check`` and ``conform``."""

from __future__ import annotations

from collections.abc import Sequence

from model_check.findings.stall import Stall
from model_check.kernel.monitor import Violation
from model_check.present.json.report import Count, Positive, ReportPart, part_from


class StallPart(ReportPart, frozen=True, kw_only=True):
    """A healing phase in which progress has stopped. A replay heals the run before it anew."""

    begins: Count
    """The number of actions before it."""
    down: Sequence[Positive]
    """The servers that take no part in it."""
    timeouts: Count
    """The number of election timeouts for which it went on; the run has only the first."""
    cycle: Count | None
    """The number of actions before a cycle, whose first lap ends the run; null without one."""
    is_exact: bool
    """Whether the servers return to the same states in the cycle."""
    key: str | None = None
    """The stable name of the missed goal."""


def stall_part(violation: Violation) -> StallPart | None:
    """None unless `Progress` is violated."""
    if not isinstance(violation, Stall):
        return None
    return part_from(StallPart, violation, down=sorted(violation.down))
