"""The clock of the deterministic simulation of a Raft cluster: a queue of scheduled actions.

Nothing in the simulation sleeps. The network, the disks and the clients each schedule a callback
with `EventQueue.after`, and `run_until` jumps from one to the next. Ties keep the order of
scheduling, so a seed always gives the same run.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from heapq import heappop, heappush

from raft_ref.cluster.server.timers import Seconds

Action = Callable[[], None]


@dataclass(slots=True)
class EventQueue:
    """The simulated clock, and all scheduled actions."""

    now: Seconds = 0.0
    _scheduled: list[tuple[Seconds, int, Action]] = field(default_factory=list)
    _count: int = 0

    def after(self, delay: Seconds, action: Action) -> None:
        """Schedule an action. Those for the same time are called in the order of scheduling."""
        self._count += 1
        heappush(self._scheduled, (self.now + delay, self._count, action))

    def run_until(self, end: Seconds) -> None:
        """Advance the clock, and call the actions that are due."""
        while self._scheduled and self._scheduled[0][0] <= end:
            self.now, _, action = heappop(self._scheduled)
            action()
        self.now = end
