"""The runs of the catalogue's bugs, in old clusters.

A number that wraps or saturates makes a comparison fail, much as the catalogue's bugs do. Random
runs seldom meet a boundary and a rare order of events at once.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import product

from model_check.drive.ages import without_snapshot
from model_check.drive.consequences.guides import Following, Guide, guide_for, shape_of
from model_check.drive.goals import GoalDriver, RunEnded
from model_check.drive.guided.continuing import ContinuingSearch
from model_check.drive.guided.extent import extent_of, greatest
from model_check.drive.guided.large import Stratum
from model_check.drive.run import Run, RunMove
from model_check.drive.servers import M, Scale, Servers
from model_check.ladder.features import ALL_FEATURES, features_in
from model_check.raft.age import ClusterAge
from model_check.raft.bounds import Bounds
from model_check.raft.mutants.catalogue import MUTANTS, known_bugs
from model_check.raft.runs.stored import recorded_runs

GAPS = 2, 1, 3
"""The distances to the boundary: the second term or entry of a run crosses it, then the first."""
BOUNDARIES = 2**32, 2**16
"""The first that the servers accept is used."""


class OldClusterSearch(ContinuingSearch[M]):
    """Follows the known runs that fit the shape of ``servers`` and these ``features``."""

    def __init__(
        self,
        servers: Servers[M],
        seed: str,
        before_each: Callable[[], None],
        features: frozenset[str],
    ) -> None:
        super().__init__(servers, seed, before_each)
        runs, shape = recorded_runs(), shape_of(servers.initial)
        bounds = {runs[it]: MUTANTS[it].bounds for it in known_bugs(features) if it in runs}
        guides = ((guide_for(run), each) for run, each in bounds.items())
        self._guides = [(guide, each) for guide, each in guides if guide.shape == shape]

    def _runs(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[Run[M]]:
        for gap, (guide, bounds) in product(GAPS, self._guides):
            if self.reach.steps >= steps or (servers := self._old(bounds, gap)) is None:
                return
            yield self._followed(guide, servers)

    def _old(self, bounds: Bounds, gap: int) -> Servers[M] | None:
        on = features_in(bounds) | {"snapshots"}
        scale = Scale(bounds.max_entries, bounds.window or 2, on, ALL_FEATURES - on)
        servers = self._servers.scaled(scale)
        for boundary in BOUNDARIES:
            age = ClusterAge(term=boundary - gap, index=boundary - gap)
            if old := servers.aged(
                age if servers.setup.bounds.snapshots else without_snapshot(age)
            ):
                return old
        return None

    def _followed(self, guide: Guide, servers: Servers[M]) -> Run[M]:
        run, reach = self._begin(servers).resume(), self.reach
        driver = GoalDriver(run, partial(self._take, run))
        following = Following(driver, driver.others, is_literal=guide.is_literal)
        with suppress(RunEnded):
            for cue in guide.cues:
                following.take(cue)
        reach.runs += 1
        reach.undecided |= run.judge.rules.undecided
        reach.extent = greatest([reach.extent, extent_of(run, 0)])
        return run

    def _take(self, run: Run[M], move: RunMove[M]) -> None:
        self._before_each()
        run.take(move)
        self.reach.steps += 1
        if run.violated is not None and not self._goes_on_after(run):
            raise RunEnded
