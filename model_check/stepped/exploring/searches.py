"""Runs the searches of one exploration of an adapter, all on the same table of steps.

`exploration` searches several times: for violated properties, and then for a run to each suspicious
step. `TableSearches.explore` gives each search the reductions that the user has asked for. It
starts over if the learnt steps show that the search is too coarse, or cannot end.
"""

from collections.abc import Callable
from dataclasses import replace

from model_check.kernel.explore import Budget, Figures, verdict
from model_check.kernel.means import Means, explore_system
from model_check.raft.check import Setup
from model_check.stepped.confirming.servers import AdapterSystem
from model_check.stepped.exploring.growth import Growth, GrowthWatch
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.exploring.reductions.search import AdapterExploration, ReducedSearch
from model_check.support.stop_reason import StopReason, limit_of

STEPS_AFTER_GROWTH = 200_000
STATES_AFTER_GROWTH = 2_000_000
"""A search that cannot end may still find a bug. It gets this many more steps of the adapter, as
`Learner` counts them, and this many states."""


class _Grown(Exception):
    """Ends a search in which a server's state has turned out to grow without bound."""


class TableSearches:
    """The searches of the servers of ``node`` within the bounds of ``space``."""

    def __init__(
        self,
        node: LearntNode,
        learner: Learner,
        space: Setup,
        budget: Budget,
        means: Means,
        on_progress: Callable[[Figures], None],
    ) -> None:
        self._node = node
        self._learner = learner
        self._bounds = space.bounds
        self._budget = budget
        self._means = means
        self._on_progress = on_progress
        self._watch = GrowthWatch(node, learner.table, space)
        self.growth: Growth | None = None
        """The reason why no search can end, once one is known."""

    def explore(self, system: AdapterSystem, *, merges_states: bool = True) -> AdapterExploration:
        """Explore ``system``. For ``merges_states``, see `ReducedSearch`."""
        self._node.has_omitted_steps = False
        self._node.begins_to_track_losses()  # the table may come from a file
        try:
            found = self._search(system, merges_states)
        except _Grown:
            return self.explore(system)
        # If a learnt restart loses state, states must also record what a crash may undo.
        if self._node.begins_to_track_losses():
            return self.explore(system, merges_states=merges_states)
        # Steps that the learner had no budget for make even a finished search incomplete.
        is_planned_end = found.stopped_by is None or limit_of(found.stopped_by) == "states"
        if self._node.has_omitted_steps and is_planned_end and found.violation is None:
            budget = f"the budget of {self._learner.max_steps} steps of the adapter"
            found.stopped_by = StopReason("steps", budget)
            found.verdict = verdict(found)
        return found

    def _search(self, system: AdapterSystem, merges_states: bool) -> AdapterExploration:
        budget, means = self._budget, self._means
        # A guess cannot be verified on a table that lacks some steps.
        if not means.reduce or self._learner.max_steps is not None:
            return explore_system(system, budget, means, self._progress)
        return ReducedSearch(
            system, self._bounds, budget, means, self._progress, merges_states=merges_states
        ).run()

    def _progress(self, figures: Figures) -> None:
        """Pass on ``figures``, and look for growth.

        Raises:
            _Grown: if there is some, and nothing else would end the search.
        """
        self._on_progress(figures)
        if self.growth is not None or self._learner.max_steps is not None:
            return
        self.growth = self._watch.check()
        if self.growth and self._budget.max_states is None and self._means.beam is None:
            self._learner.limit_to(STEPS_AFTER_GROWTH)
            self._budget = replace(self._budget, max_states=STATES_AFTER_GROWTH)
            raise _Grown
