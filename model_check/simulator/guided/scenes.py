"""A search that plays the scenes of `model_check.scenes`, and notes which have reached their goal.

A *thorough* search first plays every way once, without further faults. If a scene has missed its
goal, it tries that again with other draws. The remaining steps go to drawn plays, as all steps of
the other searches do. `model_check.simulator.choosers.scenes` has the ways and the goals.
"""

from collections.abc import Callable, Collection, Iterator
from itertools import zip_longest
from typing import Any, NamedTuple

from model_check.scenes import Scene, plays
from model_check.simulator.choosers.scenes.drawing import DrawnPlay
from model_check.simulator.choosers.scenes.table import USUAL_BACKLOG
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.extent import RunExtent, greatest
from model_check.simulator.guided.search import MOST_SCENE_STEPS, NextRun
from model_check.simulator.healing.healed import RunHealer
from model_check.simulator.run import Run
from model_check.simulator.servers import Servers

FURTHER_ROUNDS = 3
"""How often a thorough search repeats the ways to a missed scene on which a main property rests."""
BACKLOGS = 3, 3, 3, 18, 35
"""The sizes from which a drawn play takes its backlog. Most are small, as drawn limits are."""
STEPS_PER_ENTRY = 3
"""The steps that each entry of a backlog adds to the limit of a play."""


class SceneChoice(NamedTuple):
    """Which plays a search takes."""

    is_thorough: bool = False
    only: Collection[str] = ()
    """The names of its scenes; empty for all."""
    backlog: int = 0
    """If not 0, it plays only the ways with a backlog, of this size and with default settings."""


class SceneSearch(ContinuingSearch[Any]):
    """Plays the scenes of ``choice`` for which the servers have the means."""

    _drawn: DrawnPlay

    def __init__(
        self, servers: Servers[Any], seed: str, before_each: Callable[[], None], choice: SceneChoice
    ) -> None:
        super().__init__(servers, seed, before_each)
        self._choice = choice
        self._drawer = self._scene_drawer()

    def _ordinary_runs(self, steps: int) -> Iterator[NextRun[Any]]:
        only = self._choice.only
        scenes = [scene for scene in self._drawer.scenes if not only or scene.name in only]
        if self._choice.backlog:
            self._is_large = True
            yield from self._taken(self._large_plays(scenes))
            return
        if self._choice.is_thorough:
            yield from self._taken(self._each_way(scenes))
            yield from self._taken(self._further_tries(scenes))
        yield from self._taken(self._drawn_plays(scenes, steps))

    def _taken(self, drawn: Iterator[DrawnPlay]) -> Iterator[NextRun[Any]]:
        """Yield the run of each play, and then add what it has shown to the coverage."""
        coverage = self.coverage
        limit = MOST_SCENE_STEPS + STEPS_PER_ENTRY * (self._choice.backlog or USUAL_BACKLOG)
        for each in drawn:
            self._drawn = each
            play = each.play
            self.custom_event_scale = 0 if play.is_plain else 1
            yield NextRun(play, 0, coverage.steps + limit)
            coverage.add_scene(each.scene.name, is_reached=play.is_reached)
            checks = play.run.servers.checks
            if checks.key_value and "snapshots" in checks.checker.features:
                coverage.shows_restored = coverage.shows_restored or play.has_shown_restored
            lag = RunExtent(longest_lag=play.record.longest_lag)
            coverage.extent = greatest([coverage.extent, lag])

    def _each_way(self, scenes: list[Scene]) -> Iterator[DrawnPlay]:
        """Yield a plain play of each way. A bug is explained best by the simplest run that shows
        it. So commits without a minority come first, and the ways with a backlog last."""
        drawer = self._drawer
        turns = zip_longest(*([(it, way) for way in drawer.ways(it)] for it in scenes))
        ways = [pair for turn in turns for pair in turn if pair]
        ways.sort(key=lambda pair: (pair[0].name != "minority", pair[1].is_large))
        for scene, way in ways:
            yield drawer.play(scene, way, self._servers, is_plain=True)

    def _further_tries(self, scenes: list[Scene]) -> Iterator[DrawnPlay]:
        """Yield drawn plays of the missed scenes on which a main property rests."""
        for scene in (scene for scene in scenes if scene.main_property):
            for number in range(FURTHER_ROUNDS * len(self._drawer.ways(scene))):
                if not self.coverage.scenes[scene.name]:
                    is_plain = self._chance.random() < 0.5
                    yield self._drawer.drawn(scene, number, max(BACKLOGS), is_plain=is_plain)

    def _drawn_plays(self, scenes: list[Scene], steps: int) -> Iterator[DrawnPlay]:
        """Yield the scenes in turn. Each is plain for the first time."""
        taken = -1
        for scene, number in plays(scenes):
            if not taken < self.coverage.steps < steps:  # an adapter may lack the scenes' events
                return
            taken = self.coverage.steps
            is_plain = scene.name not in self.coverage.scenes
            backlog = self._chance.choice(BACKLOGS)
            yield self._drawer.drawn(scene, number, backlog, is_plain=is_plain)

    def _large_plays(self, scenes: list[Scene]) -> Iterator[DrawnPlay]:
        for scene in scenes:
            for way in self._drawer.ways(scene, self._choice.backlog):
                if way.is_large:
                    servers = self._servers.with_settings(()) or self._servers
                    yield self._drawer.play(scene, way, servers, is_plain=True)

    def _offer(self, run: Run[Any], healer: RunHealer[Any]) -> None:
        """Heal each play whose way tests recovery, and the others as far as the budget allows."""
        _, way, play = self._drawn
        if way.heals:
            phases = self.coverage.healed.phases
            healer.heal_once(run, play.down, "all")
            play.is_reached &= self.coverage.healed.phases > phases
        elif not way.is_large:
            super()._offer(run, healer)
