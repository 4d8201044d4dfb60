"""A search for integer overflows: it follows the mutants' runs at very high terms and indexes.

A *mutant* is the reference Raft with a planted bug, and has a recorded run that exposes the bug.

A term or index that wraps or saturates makes a comparison fail, much like the bugs of the mutants.
Random runs seldom meet a boundary and a rare order of events at once. So this search starts an
*old* cluster, for example at term and index 2**32 - 2, and follows the recorded run of each mutant
as a `Guide`: a list of steps that is adapted to the servers under test. The boundary is then
crossed in the middle of the run.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import product

from model_check.plan.features import ALL_FEATURES, features_in
from model_check.raft.age import ClusterAge
from model_check.raft.bounds import Bounds
from model_check.raft.mutants.catalogue import MUTANTS, harmful_mutants
from model_check.raft.runs.stored import recorded_runs
from model_check.simulator.ages import without_snapshot
from model_check.simulator.consequences.guides import Guide, GuideFollower, guide_for, shape_of
from model_check.simulator.goals import GoalDriver, RunEnded
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.large import Stratum
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage, Scale, Servers

GAPS = 2, 1, 3
"""How far below the boundary a cluster starts, in the order tried. With 2, the second new term or
entry of the run reaches the boundary."""
BOUNDARIES = 2**32, 2**16
"""The values at which integers may overflow. The first at which the servers can start is used."""


class OldClusterSearch[MessageT: RoutedMessage](ContinuingSearch[MessageT]):
    """Follows the recorded runs that fit the number of ``servers`` and these ``features``. The base
    class collects the violations."""

    def __init__(
        self,
        servers: Servers[MessageT],
        seed: str,
        before_each: Callable[[], None],
        features: frozenset[str],
    ) -> None:
        super().__init__(servers, seed, before_each)
        runs = recorded_runs()
        shape = shape_of(servers.initial)
        bounds = {
            runs[bug]: MUTANTS[bug].bounds for bug in harmful_mutants(features) if bug in runs
        }
        guides = ((guide_for(run), run_bounds) for run, run_bounds in bounds.items())
        self._guides = [(guide, run_bounds) for guide, run_bounds in guides if guide.shape == shape]

    def _runs(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[Run[MessageT]]:
        # This replaces the random runs of the base class, and ends once about `steps` are taken.
        # `strata`, the workloads of large random runs, do not apply here.
        for gap, (guide, bounds) in product(GAPS, self._guides):
            if self.coverage.steps >= steps:
                return
            servers = self._servers_near_boundary(bounds, gap)
            if servers is None:
                return
            yield self._follow(guide, servers)

    def _servers_near_boundary(self, bounds: Bounds, gap: int) -> Servers[MessageT] | None:
        """Return servers with the features of ``bounds`` that start ``gap`` below a boundary; None
        if they cannot. A high index needs an initial snapshot, so snapshots are turned on."""
        on = features_in(bounds) | {"snapshots"}
        # These are the limits on batches and on unacknowledged entries, and the features.
        scale = Scale(bounds.max_entries, bounds.window or 2, on, ALL_FEATURES - on)
        servers = self._servers.scaled(scale)
        for boundary in BOUNDARIES:
            age = ClusterAge(term=boundary - gap, index=boundary - gap)
            possible_age = age if servers.setup.bounds.snapshots else without_snapshot(age)
            if old := servers.aged(possible_age):
                return old
        return None

    def _follow(self, guide: Guide, servers: Servers[MessageT]) -> Run[MessageT]:
        """Return the run that follows ``guide``, and add it to the coverage."""
        run = self._begin(servers).resume()
        coverage = self.coverage
        driver = GoalDriver(run, partial(self._take, run))
        # Unless the guide `is_literal`, timeouts are added so that voters stop trusting a leader.
        guide_follower = GuideFollower(driver, driver.others, is_literal=guide.is_literal)
        with suppress(RunEnded):
            for guide_step in guide.steps:
                guide_follower.take(guide_step)
        coverage.runs += 1
        coverage.add_ended(run)
        return run

    def _take(self, run: Run[MessageT], move: RunMove[MessageT]) -> None:
        """Take a move, and record any violation. Only a crash, or a consequence from a bug that the
        user's baseline accepts, ends the run."""
        self._before_each()
        run.take(move)
        self.coverage.steps += 1
        if run.violated is not None and not self._goes_on_after(run):
            raise RunEnded
