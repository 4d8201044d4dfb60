"""Searches for wrong answers to clients of a key-value store on Raft, such as stale reads.

Random runs seldom provoke one. So `ClientSearch` replaces the random runs of `ContinuingSearch` by
the scripted *scenes* of `model_check.simulator.choosers.clients`, and keeps its checks and its
record of violations. It is one of the searches of a check's plan (`model_check.plan`).
"""

from collections.abc import Iterator
from itertools import islice

from model_check.raft.disk_faults import DISK_EVENTS
from model_check.simulator.choosers.clients import SCENES_IN_A_RUN, ClientEnvironment, Scene
from model_check.simulator.choosers.rates import draw_rates
from model_check.simulator.choosers.scripted import ServerParts
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.search import NextRun
from model_check.simulator.servers import RoutedMessage


class ClientSearch[MessageT: RoutedMessage](ContinuingSearch[MessageT]):
    """Plays all scenes about equally often, in a random order. All servers must vote."""

    def _ordinary_runs(self, steps: int) -> Iterator[NextRun[MessageT]]:
        chance = self._chance
        scenes = self._scenes()
        taken = -1
        while taken < self.coverage.steps < steps:  # an adapter may lack the scenes' events
            taken = self.coverage.steps
            run = self._begin(self._servers.drawn(chance)).resume()
            environment = ClientEnvironment(run, draw_rates(chance), chance, self._frequency)
            order = chance.sample(run.nodes, len(run.nodes))
            environment.parts = ServerParts.in_order(order, len(order))
            environment.follow(environment.play([*islice(scenes, SCENES_IN_A_RUN)]), random_moves=1)
            # The limit 0 lets the run last exactly as long as its script.
            yield NextRun(environment, 0, steps)

    def _scenes(self) -> Iterator[Scene[MessageT]]:
        kind: type[ClientEnvironment[MessageT]] = ClientEnvironment
        # A scene that is listed twice is played twice as often.
        scenes: list[Scene[MessageT]] = [kind.deposed_leader, kind.new_leader] * 2
        scenes += kind.forwarded_write, kind.retried_write, kind.restarts, kind.lagging_follower
        scenes += [kind.slow_state_machine] * 2
        kinds = self._servers.custom_events.values()
        # The servers can be paused amid a request: an event arms a pause, not a disk fault.
        if any(each.arms and each.name not in DISK_EVENTS for each in kinds):
            scenes += [kind.overtaken_request] * 2
        if "snapshots" in self._servers.checks.checker.features:
            scenes += kind.lagging_follower, kind.late_snapshot
        while True:
            yield from self._chance.sample(scenes, len(scenes))
