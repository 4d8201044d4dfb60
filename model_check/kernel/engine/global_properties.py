"""Checks the properties of the compiled search that need a whole global state.

Most properties concern one step, one or two nodes, or a recorded history, so their results are
cached in tables that compiled code reads. A *global* property reads all nodes at once, and no table
could hold its results. So `search` has each newly stored state decoded and checked here, in Python.
Of several violations, that with the lowest *rank* is reported.
"""

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass

import numpy as np

from model_check.kernel.engine.position import SearchPosition
from model_check.kernel.engine.storage import StoredStates
from model_check.kernel.engine.tables import Tables
from model_check.kernel.system import System


@dataclass(frozen=True)
class GlobalChecks[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """Checks the global properties of ``system`` on stored states."""

    system: System[S, E, O, M, Q, H]
    tables: Tables[S, E, O, M, Q, H]
    partitions: Sequence[StoredStates]
    check_deadline: Callable[[], None]

    def check_new_states(self, at: SearchPosition) -> None:
        """Check all states that were stored since the last call."""
        monitor = self.system.monitor
        for owner, partition in enumerate(self.partitions):
            first = at.checked[owner]
            end = partition.stored
            rows = partition.rows(np.arange(first, end))
            parents = partition.parents_of(first, end)
            for row, parent in zip(rows, parents, strict=True):
                self.check_deadline()
                violation = monitor.check_global(self.tables.states_of(row))
                if violation is not None:
                    at.record_violation(monitor.rank(violation), int(parent))
                    at.global_violations += 1
            at.checked[owner] = partition.stored

    def check_level_again(self, at: SearchPosition, level: Sequence[Iterable[int]]) -> None:
        """Find the violation of the lowest rank among all steps from a level.

        If a step violates a property of another form, its target is not stored, so
        `check_new_states` never sees it. But it may also violate a global property of a lower rank.
        """
        for owner, places in enumerate(level):
            for place in map(int, places):
                self.check_deadline()
                state = self.tables.state_of(self.partitions[owner].row(place))
                for _, _, violation, _ in self.system.successors(state):
                    if violation is not None:
                        number = place * len(self.partitions) + owner
                        at.record_violation(self.system.monitor.rank(violation), number)
