"""The finding of a healing phase, as reports, schedules and pages see it."""

from __future__ import annotations

from dataclasses import dataclass

from model_check.kernel.monitor import Violation
from raft_ref import NodeId

PROGRESS = "Progress"
"""The name of the property that a `Stall` violates."""

STATEMENT = (
    "Once links work, disks finish and timers fire fairly, a leader is elected, commands are "
    "committed, all members catch up, and reads, changes and transfers end (§2, §5.6)."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Stall(Violation):
    """A healing phase has not reached its goals.

    No single action shows that. So a replay takes the actions before the phase, and then heals the
    run again.
    """

    begins: int
    """The number of actions before the healing phase."""
    down: frozenset[NodeId] = frozenset()
    """The servers that take no part in it."""
    timeouts: int
    """The number of election timeouts for which it went on."""
    cycle: int | None = None
    """The number of actions before a cycle, whose first lap ends the run; None without one."""
    is_exact: bool = False
    """Whether all servers return to the same states in the cycle, so that it never ends."""
    goal: str = ""
    """The goal that was not reached, in words."""
