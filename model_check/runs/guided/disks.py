"""A search that plays the scenes of `model_check.runs.choosers.disks`, each with many faults.

A scene takes more steps than a fault and its consequences. So it is played once, and each fault
continues a copy of the run: a crash at each torn state of the disk, errors, and damage.
"""

from __future__ import annotations

from collections.abc import Iterator

from model_check.raft.custom_events import EventDeclaration
from model_check.raft.disk_faults import DAMAGE, DISK_EVENTS, faults_caused_by
from model_check.runs.chooser import ChosenMoves
from model_check.runs.choosers.disks import DiskEnvironment, DiskScene
from model_check.runs.choosers.rates import draw_rates
from model_check.runs.choosers.scripted import ServerParts
from model_check.runs.guided.continuing import ContinuingSearch
from model_check.runs.guided.search import NextRun
from model_check.runs.servers import MessageT, Servers
from raft_ref import Restart
from raft_ref.event_kinds import EnvironmentEvent

MOST_DRAWS = 100
"""The number of draws of settings in which the search looks for split writes."""
SPLIT_SHARE = 0.5
"""The share of the scenes that get split writes, if the adapter also has other faults. The
replacement of a tail has the most writes, and always gets them."""
MOST_CRASHES = 4
"""The maximum number of moments in one operation at which the server crashes."""
PLAIN_CRASH_SHARE = 0.25
"""The share of the crashes that are followed up although they leave no torn disk."""
ERRORS_IN_A_SCENE = 4


class DiskSearch(ContinuingSearch[MessageT]):
    """Plays all scenes about equally often, in a random order. All servers must vote."""

    def _ordinary_runs(self, steps: int) -> Iterator[NextRun[MessageT]]:
        taken = -1
        for scene in self._scenes():
            if not taken < self.coverage.steps < steps:  # an adapter may lack the scenes' events
                return
            splits = scene is DiskEnvironment.conflict or self._chance.random() < SPLIT_SHARE
            if (servers := self._faulty_servers(prefers_split=splits)) is None:
                return
            taken = self.coverage.steps
            for environment, script in self._scripts(self._environment(servers), scene):
                if self.coverage.steps >= steps:
                    return
                environment.follow(script, random_moves=0)
                yield NextRun(environment, 0, steps)

    def _scenes(self) -> Iterator[DiskScene[MessageT]]:
        kind: type[DiskEnvironment[MessageT]] = DiskEnvironment
        scenes: list[DiskScene[MessageT]] = [kind.conflict, kind.catch_up] * 2
        scenes += kind.vote, kind.append
        if "snapshots" in self._servers.checks.checker.features:
            scenes.append(kind.compaction)
        if faults_caused_by(self._servers.custom_events):
            scenes += kind.vote, kind.append, kind.restart
        while True:
            yield from self._chance.sample(scenes, len(scenes))

    def _faulty_servers(self, *, prefers_split: bool) -> Servers[MessageT] | None:
        """Draw servers with split writes or other disk faults; None if no draw has any, as when the
        user's options rule them out."""
        found = None
        for _ in range(MOST_DRAWS):
            servers = self._servers.drawn(self._chance)
            if servers.splits_writes:
                return servers
            if faults_caused_by(servers.custom_events):
                found = servers
                if not prefers_split:
                    break
        return found

    def _environment(self, servers: Servers[MessageT]) -> DiskEnvironment[MessageT]:
        chance, run = self._chance, self._begin(servers).resume()
        environment = DiskEnvironment(run, draw_rates(chance), chance, self._frequency)
        environment.parts = ServerParts.in_order(run.nodes, len(run.nodes))
        # An adapter damages only the disks of the first servers, which are a minority.
        minority = run.nodes[: (len(run.nodes) - 1) // 2]
        environment.target = chance.choice(minority if _causing(servers, *DAMAGE) else run.nodes)
        return environment

    def _scripts(
        self, prepared: DiskEnvironment[MessageT], scene: DiskScene[MessageT]
    ) -> Iterator[tuple[DiskEnvironment[MessageT], ChosenMoves[MessageT]]]:
        """Yield the scene, its operation, and then each fault, with the environment that takes it.
        Take each script before asking for the next."""
        chance, servers = self._chance, prepared.run.servers
        yield prepared, scene(prepared)
        if prepared.run.violated is not None:
            return
        points: list[tuple[bool, DiskEnvironment[MessageT]]] = []
        done = _resumed(prepared)
        yield done, done.operate(points)
        chance.shuffle(points)
        for is_torn, point in sorted(points, key=lambda each: not each[0])[:MOST_CRASHES]:
            for restart in self._restarts(servers):
                is_odd = is_torn or restart != Restart()
                goes_on, copy = is_odd or chance.random() < PLAIN_CRASH_SHARE, _resumed(point)
                yield copy, copy.crash(restart, goes_on=goes_on)
        for kind in _causing(servers, *DAMAGE) if done.run.violated is None else ():
            copy = _resumed(done)
            yield copy, copy.crash(self._event(kind), goes_on=True)
        errors = _errors(servers)
        for kind in chance.sample(errors, min(ERRORS_IN_A_SCENE, len(errors))):
            copy = _resumed(prepared)
            yield copy, copy.fail(self._event(kind), chance.choice(self._restarts(servers)))

    def _restarts(self, servers: Servers[MessageT]) -> list[EnvironmentEvent]:
        """A plain restart, and those by which the adapter keeps a part of the unsynced writes."""
        kinds = _causing(servers, "reordered_writes", "torn_records")
        return [Restart(), *map(self._event, kinds)]

    def _event(self, kind: EventDeclaration) -> EnvironmentEvent:
        """Draw an event of this kind. Low numbers are likelier: they name an operation's first
        calls or the last records, which always exist."""
        draws = (self._chance.randint(0, kind.max) for _ in range(2))
        return kind.event(min(draws) if kind.argument else None)


def _resumed(environment: DiskEnvironment[MessageT]) -> DiskEnvironment[MessageT]:
    return environment.with_run(environment.run.resume())


def _errors(servers: Servers[MessageT]) -> list[EventDeclaration]:
    """The events that arm an error. Those with a number have several effects, and count twice."""
    kinds = [kind for name, kind in servers.custom_events.items() if name in DISK_EVENTS]
    return [kind for kind in kinds if kind.arms for _ in range(2 if kind.argument else 1)]


def _causing(servers: Servers[MessageT], *faults: str) -> list[EventDeclaration]:
    """The events that cause one of these ``faults``."""
    kinds = servers.custom_events.values()
    return [kind for kind in kinds if faults_caused_by([kind.name]).intersection(faults)]
