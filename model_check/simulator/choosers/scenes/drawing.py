"""Draws one play of a scene: its way, its settings, and which server takes which part."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from random import Random
from typing import Any, NamedTuple

from model_check.scenes import SCENES, Scene
from model_check.simulator.choosers.scenes.play import ScenePlay
from model_check.simulator.choosers.scenes.table import SCRIPTS, USUAL_BACKLOG, Way, ways_of
from model_check.simulator.configurations import voters_at_start
from model_check.simulator.kit_events import SNAPSHOT_THRESHOLD
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import Servers
from raft_ref import NodeId

LEAST_SERVERS = 3
"""A scene needs a server that falls behind while a majority goes on."""
OWN_THRESHOLDS_SHARE = 0.5
"""The share of the drawn plays that get the snapshot thresholds of their way, if it has any."""
RANDOM_MOVES = 12
"""The number of random choices after the script of a play that is not plain."""


class DrawnPlay(NamedTuple):
    """A play whose first move is still to be taken."""

    scene: Scene
    way: Way
    play: ScenePlay


@dataclass(frozen=True)
class SceneDrawer:
    """Draws plays on ``servers``. ``begin`` starts a run, and ``frequency`` says how often the
    search has seen the step of a move."""

    servers: Servers[Any]
    chance: Random
    begin: Callable[[Servers[Any]], Run[Any]]
    frequency: Callable[[Run[Any], RunMove[Any]], float]

    @property
    def scenes(self) -> list[Scene]:
        """The scenes for which the servers have the means. All of them must vote."""
        size = len(self.servers.initial)
        if size < LEAST_SERVERS or (voters_at_start(self.servers.initial) or size) < size:
            return []
        return [scene for scene in SCENES if self.ways(scene)]

    def ways(self, scene: Scene, backlog: int = USUAL_BACKLOG) -> list[Way]:
        """Return the ways to ``scene`` with the adapter's fixed settings."""
        return ways_of(scene.name, self.servers, backlog)

    def drawn(self, scene: Scene, number: int, backlog: int, *, is_plain: bool) -> DrawnPlay:
        """Return a play of the way with this ``number``, with drawn settings. It keeps the fixed
        settings if the drawn ones lack a feature that the scene needs."""
        servers = self.servers.drawn(self.chance)
        if not (ways := ways_of(scene.name, servers, backlog)):
            servers, ways = self.servers, self.ways(scene, backlog)
        way = ways[number % len(ways)]
        if not (is_plain or way.is_large or self.chance.random() < OWN_THRESHOLDS_SHARE):
            way = way._replace(thresholds=None)
        return self.play(scene, way, servers, is_plain=is_plain)

    def play(self, scene: Scene, way: Way, servers: Servers[Any], *, is_plain: bool) -> DrawnPlay:
        """Return a play of ``way`` on ``servers``, whose parts are drawn."""
        size = len(servers.initial)
        order = self.chance.sample(range(1, size + 1), size)
        run = self.begin(_with_settings_of(way, servers, order[0])).resume()
        goal = SCRIPTS[scene.name].goal
        play = ScenePlay(run, self.chance, self.frequency, goal, order, is_plain=is_plain)
        play.follow(way.script(play), 0 if is_plain or way.heals else RANDOM_MOVES)
        return DrawnPlay(scene, way, play)


def _with_settings_of(way: Way, servers: Servers[Any], leader: NodeId) -> Servers[Any]:
    """Return ``servers`` with the settings that ``way`` needs, as far as they have these."""
    nodes = range(1, len(servers.initial) + 1)
    chosen = []
    for setting in servers.settings:
        if setting.option == SNAPSHOT_THRESHOLD and way.thresholds:
            values = tuple(str(way.thresholds[node != leader]) for node in nodes)
            chosen.append(replace(setting, values=values))
        elif way.choice and setting.option == way.choice[0]:
            chosen.append(setting.everywhere(way.choice[1]))
        else:
            chosen.append(setting)
    return servers if chosen == [*servers.settings] else servers.with_settings(chosen) or servers
