"""Checks the rules on a run's steps, and caches the verdict of each step.

Played runs, shortening and searches for consequences repeat most of their steps. The cache's key
has everything that the rules read, so it does not rely on the adapter's fingerprints.
"""

from collections.abc import Hashable
from functools import lru_cache

from model_check.encoding.cache import BoundedCache
from raft_ref import NodeState
from spec.monitor.checker import RuleChecker
from spec.monitor.run import MonitoredStep, RunMonitor, StepVerdicts
from spec.observation.monitor_state import MonitorState

MOST_STEPS = 1 << 13


class MemoizedMonitor(RunMonitor):
    """A monitor that shares its verdicts with recent monitors that have an equal checker."""

    def __init__(self, initial: tuple[NodeState, ...], checker: RuleChecker) -> None:
        super().__init__(initial, checker)
        self._known = _checked_steps(checker)

    def _checked(self, server: MonitorState, step: MonitoredStep) -> StepVerdicts:
        own = server.id, len(self._servers), server.state, server.evidence
        key = own, step.event, step.after, step.outputs, self._checker.reported
        if (checked := self._known.get(key)) is None:
            checked = super()._checked(server, step)
            self._known.add(key, checked, size=1)
        return checked


@lru_cache(maxsize=2)
def _checked_steps(_checker: RuleChecker) -> BoundedCache[Hashable, StepVerdicts]:
    return BoundedCache(most=MOST_STEPS)
