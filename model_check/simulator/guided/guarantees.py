"""Plays a fixed list of scripted runs that test Raft's basic guarantees, as one search of a check.

Each *scene* (`model_check.simulator.choosers.guarantees`) brings about one situation, such as a
power loss of all servers after a commit. `GuaranteeSearch` plays those for which the implementation
has the events and features, and ends each with a fault-free phase in which the cluster must
recover. It records the situations that were really reached, so that a pass can say what was tested.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.guarantees import GuaranteeEnvironment
from model_check.simulator.choosers.rates import draw_rates
from model_check.simulator.choosers.scripted import ServerParts
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.search import NextRun
from model_check.simulator.healing.healed import RunHealer
from model_check.simulator.kit_events import (
    CLOCK_JUMP,
    COMMANDS,
    DEAD_CONNECTIONS,
    DIRECTORY_ORDER,
    LARGE_COMMAND,
    SEND_BUFFER,
    SHORT_READS,
)
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import NodeId, ReadRequest, Restart

RESTORED_SNAPSHOT = "the contents of an installed snapshot"
_THRESHOLD = "raft.snapshot_threshold"
"""The option of a setting that counts the applied entries between a server's snapshots."""
_NEVER = 99
"""A threshold that no scene reaches, so that the server takes no snapshot by itself."""


class _Scene(NamedTuple):
    situation: str
    script: Callable[[GuaranteeEnvironment[Any], Sequence[NodeId]], ChosenMoves[Any]]
    leader: NodeId = 1
    thresholds: tuple[int, int] | None = None
    """The values of `_THRESHOLD` at the leader, and at the other servers."""
    choice: tuple[str, str] | None = None
    """The option of a further setting, and its value at all servers."""


class GuaranteeSearch[MessageT: RoutedMessage](ContinuingSearch[MessageT]):
    """Notes in its coverage which situations it has brought about. All servers must vote."""

    custom_event_scale = 0
    _environment: GuaranteeEnvironment[MessageT]

    def _ordinary_runs(self, steps: int) -> Iterator[NextRun[MessageT]]:
        chance = self._chance
        reached = self.coverage.scenes
        for scene in _scenes(self._servers):
            if len(self._servers.initial) < 3:
                reached[scene.situation] = False
                continue
            run = self._begin(self._servers_for(scene)).resume()
            environment = GuaranteeEnvironment(run, draw_rates(chance), chance, self._frequency)
            environment.parts = ServerParts.in_order(run.nodes, len(run.nodes))
            environment.follow(_moves(environment, scene), random_moves=0)
            self._environment = environment
            yield NextRun(environment, 0, self.coverage.steps + steps)
            reached[scene.situation] = reached.get(scene.situation, True) and environment.is_reached
            self.coverage.shows_contents |= environment.shows_contents

    def _servers_for(self, scene: _Scene) -> Servers[MessageT]:
        servers = self._servers
        chosen = []
        for setting in servers.settings:
            if setting.option == _THRESHOLD and scene.thresholds:
                own, others = map(str, scene.thresholds)
                values = own, *[others] * (len(servers.initial) - 1)
                chosen.append(replace(setting, values=values))
            elif scene.choice and setting.option == scene.choice[0]:
                chosen.append(setting.everywhere(scene.choice[1]))
        return (chosen and servers.with_settings(chosen)) or servers

    def _offer(self, run: Run[MessageT], healer: RunHealer[MessageT]) -> None:
        """Give each run a healing phase. Unless it succeeds, the scene has shown nothing."""
        phases = self.coverage.healed.phases
        healer.heal_once(run, self._environment.down, "all")
        self._environment.is_reached &= self.coverage.healed.phases > phases


def _scenes(servers: Servers[Any]) -> Iterator[_Scene]:
    """Yield the scenes for which the servers have the events and features."""
    kind = GuaranteeEnvironment
    nodes = range(1, len(servers.initial) + 1)
    # The leaders are 1, n, n - 1, ..., 2, so that each scene has another one.
    for first, leader in zip(nodes, (1, *nodes[:0:-1]), strict=True):
        yield _Scene("commits by each majority", partial(kind.majority, first=first), leader)
    yield _Scene("a leader in a minority", kind.minority)
    yield _Scene("each server as the leader", kind.each_leads)
    if Restart in servers.events:
        yield _Scene("a blackout", kind.blackout)
    if ReadRequest in servers.events:
        yield _Scene("a read at a leader that lacks the last commit", kind.early_read)
    if "snapshots" in servers.checks.checker.features:
        yield _Scene("a snapshot of applied entries", kind.late_snapshot, thresholds=(2, _NEVER))
        newer = "a follower with a newer snapshot than its leader"
        yield _Scene(newer, kind.outdated_snapshot, thresholds=(5, 2))
        if servers.checks.key_value:
            yield _Scene(RESTORED_SNAPSHOT, kind.restored_snapshot, thresholds=(3, _NEVER))
    own = servers.custom_events
    for name in filter(own.__contains__, COMMANDS):
        script = partial(kind.own_commands, kind=own[name])
        yield _Scene(COMMANDS[name], script, thresholds=(_NEVER, _NEVER))
    if DEAD_CONNECTIONS in own:
        yield _Scene("dead connections", partial(kind.dead_connections, down=0))
        yield _Scene("a peer that never answers", partial(kind.dead_connections, down=1))
    if CLOCK_JUMP in own and ReadRequest in servers.events:
        yield _Scene("a wall clock that steps back", kind.clock_steps_back)
    yield from _scenes_of_choices(servers)


def _scenes_of_choices(servers: Servers[Any]) -> Iterator[_Scene]:
    """Yield a scene for each thing that Linux leaves open, if it can matter to the servers."""
    kind = GuaranteeEnvironment
    options = {setting.option for setting in servers.settings}
    if DIRECTORY_ORDER in options and Restart in servers.events:
        for order in "reversed", "by-name":
            choice = DIRECTORY_ORDER, order
            yield _Scene("other orders of a directory", kind.many_lives, choice=choice)
    if SHORT_READS in options:
        yield _Scene("short reads", kind.each_leads, choice=(SHORT_READS, "true"))
    if SEND_BUFFER in options and (large := servers.custom_events.get(LARGE_COMMAND)):
        script = partial(kind.own_commands, kind=large)
        yield _Scene(
            "short sends", script, thresholds=(_NEVER, _NEVER), choice=(SEND_BUFFER, "16384")
        )


def _moves(environment: GuaranteeEnvironment[Any], scene: _Scene) -> ChosenMoves[Any]:
    yield from environment.begin(scene.leader)
    yield from scene.script(environment, environment.order())
