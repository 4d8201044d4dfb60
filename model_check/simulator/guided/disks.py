"""A search that plays the scenes of `model_check.simulator.choosers.disks`, each with many faults.

A scene takes more steps than a fault and its consequences. So it is played once, and each fault
continues a copy of the run: a crash at each torn state of the disk, errors, and damage.
"""

from collections.abc import Generator, Iterator, Sequence
from typing import get_args

from model_check.raft.custom_events import EventDeclaration
from model_check.raft.disk_faults import (
    CRASH_IN_WRITE,
    DAMAGE,
    DISK_EVENTS,
    START,
    faults_caused_by,
)
from model_check.raft.situations import Detailed
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.disks import DiskEnvironment, DiskScene, Repair
from model_check.simulator.choosers.rates import draw_rates
from model_check.simulator.choosers.scenes.goals import DISK_GOALS
from model_check.simulator.choosers.scripted import ServerParts
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.search import NextRun
from model_check.simulator.healing.disks import must_recover
from model_check.simulator.healing.healed import RunHealer
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import Restart
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.disk import disk_of, storage_of

MOST_DRAWS = 100
"""The number of draws of settings in which the search looks for split writes."""
SPLIT_SHARE = 0.5
"""The share of the scenes that get split writes, if the adapter also has other faults. The
replacement of a tail has the most writes, and always gets them."""
MOST_CRASHES = 4
"""The maximum number of moments in one operation at which the server crashes."""
PLAIN_CRASH_SHARE = 0.25
"""The share of the crashes that are followed up although they leave no torn disk."""
MOST_CALLS_IN_TURN = 9
"""If an adapter can count more calls, as of files, each scene lets only some of them fail."""
NO_EFFECT_SHARE = 0.4
"""The share of the errors that get no effect before one is drawn. A lost write shows most bugs."""

type _Script[MessageT: RoutedMessage] = tuple[DiskEnvironment[MessageT], ChosenMoves[MessageT]]
type _Scripts[MessageT: RoutedMessage] = Iterator[_Script[MessageT]]


class DiskSearch[MessageT: RoutedMessage](ContinuingSearch[MessageT]):
    """Plays all scenes about equally often, in a random order. All servers must vote."""

    def _ordinary_runs(self, steps: int) -> Iterator[NextRun[MessageT]]:
        taken = -1
        for scene in self._scenes():
            if not taken < self.coverage.steps < steps:  # an adapter may lack the scenes' events
                return
            splits = scene is DiskEnvironment.conflict or self._chance.random() < SPLIT_SHARE
            if (servers := self._faulty_servers(prefers_split=splits)) is None:
                return
            if servers.splits_writes or CRASH_IN_WRITE in servers.custom_events:
                self.coverage.add_scene("crash-amid-writes", is_reached=False)
            if _causing(servers, "read_errors"):
                self.coverage.add_scene("failed-start", is_reached=False)
            taken = self.coverage.steps
            for environment, script in self._scripts(self._environment(servers), scene):
                if self.coverage.steps >= steps:
                    return
                environment.follow(script, random_moves=0)
                yield NextRun(environment, 0, steps)

    def _note_step(self, step: MonitoredStep, key: Detailed) -> bool:
        """Also note whether ``step`` shows the goal of a scene about a faulty disk."""
        for name, goal in DISK_GOALS.items():
            if goal(step):
                self.coverage.add_scene(name, is_reached=True)
        return super()._note_step(step, key)

    def _scenes(self) -> Iterator[DiskScene[MessageT]]:
        kind: type[DiskEnvironment[MessageT]] = DiskEnvironment
        scenes: list[DiskScene[MessageT]] = [kind.conflict, kind.catch_up] * 2
        scenes += kind.vote, kind.append
        if "snapshots" in self._servers.checks.checker.features:
            scenes += kind.compaction, kind.compaction
        if _has_faults(self._servers):
            scenes += kind.vote, kind.append, kind.restart
        if _causing(self._servers, "read_errors"):
            scenes.append(kind.lookup)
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
            if _has_faults(servers):
                found = servers
                if not prefers_split:
                    break
        return found

    def _environment(self, servers: Servers[MessageT]) -> DiskEnvironment[MessageT]:
        chance = self._chance
        run = self._begin(servers).resume()
        environment = DiskEnvironment(run, draw_rates(chance), chance, self._frequency)
        environment.parts = ServerParts.in_order(run.nodes, len(run.nodes))
        # An adapter damages only the disks of the first servers, which are a minority.
        minority = run.nodes[: (len(run.nodes) - 1) // 2]
        is_damaged = _causing(servers, *DAMAGE) or _written_by_hand(servers, arms=False)
        environment.target = chance.choice(minority if is_damaged else run.nodes)
        return environment

    def _scripts(
        self, prepared: DiskEnvironment[MessageT], scene: DiskScene[MessageT]
    ) -> _Scripts[MessageT]:
        """Yield the scene, its operation, and then each fault, with the environment that takes it.
        Take each script before asking for the next."""
        chance = self._chance
        servers = prepared.run.servers
        yield prepared, scene(prepared)
        if prepared.run.violated is not None:
            return
        points: list[tuple[bool, DiskEnvironment[MessageT]]] = []
        done = _resumed(prepared)
        yield done, done.operate(points)
        chance.shuffle(points)
        # Crashes that leave a torn disk come first.
        for is_torn, point in sorted(points, key=lambda each: not each[0])[:MOST_CRASHES]:
            for restart in self._restarts(servers):
                is_odd = is_torn or restart != Restart()
                goes_on = is_odd or chance.random() < PLAIN_CRASH_SHARE
                copy = _resumed(point)
                yield copy, copy.crash(restart, goes_on=goes_on)
        if done.run.violated is None:
            yield from self._damage(done)
        yield from self._errors(prepared)
        if kind := servers.custom_events.get(CRASH_IN_WRITE):
            yield from self._crashes_in_writes(prepared, kind)
        # A replaced tail has the most writes, so there each write is also lost in turn.
        if scene is DiskEnvironment.conflict and disk_of(prepared.run.states[prepared.target - 1]):
            for kind in (it for it in _causing(servers, "write_errors") if it.argument):
                yield from self._lost_writes(self._environment(servers), kind)

    def _lost_writes(
        self, prepared: DiskEnvironment[MessageT], kind: EventDeclaration
    ) -> _Scripts[MessageT]:
        """Yield the replacement of a tail with each write lost in turn. If that tears the disk, the
        server crashes before later writes can repair it."""
        yield prepared, prepared.conflict(may_grow=False)
        if prepared.run.violated is not None:
            return
        # The event's argument encodes a call and an effect: call * effects + effect. Here the
        # effect is 0: the write is lost.
        for number in range(0, kind.max + 1, DISK_EVENTS[kind.name].effects):
            failed = _resumed(prepared)
            yield failed, failed.fail(kind.event(number))
            if not _goes_on(failed):
                return
            if failed.hides_torn_disk():
                copy = _resumed(failed)
                yield copy, copy.crash(Restart(), goes_on=False)

    def _crashes_in_writes(
        self, prepared: DiskEnvironment[MessageT], kind: EventDeclaration
    ) -> _Scripts[MessageT]:
        """Yield a crash at some calls of the operation, and each kind of restart. That is for an
        adapter which shows no outstanding writes."""
        chance = self._chance
        stride = 1 if kind.max < 2 * MOST_CALLS_IN_TURN else 2
        for number in range(chance.randrange(stride), kind.max + 1, stride):
            crashed = _resumed(prepared)
            yield crashed, crashed.interrupt(kind.event(number))
            if not _goes_on(crashed):
                return
            reordering = _causing(crashed.run.servers, "reordered_writes")
            newest_only = (each.event(1) for each in reordering)
            for restart in dict.fromkeys([Restart(), *newest_only, *map(self._event, reordering)]):
                copy = _resumed(crashed)
                goes_on = restart == Restart() and chance.random() < PLAIN_CRASH_SHARE
                yield copy, copy.crash(restart, goes_on=goes_on)

    def _damage(self, done: DiskEnvironment[MessageT]) -> _Scripts[MessageT]:
        """Yield each kind of damage, and what follows it. A torn record is seldom decisive."""
        servers = done.run.servers
        for kind in (*_causing(servers, *DAMAGE), *_written_by_hand(servers, arms=False)):
            damaged = _resumed(done)
            yield damaged, damaged.damage(self._event(kind))
            repairs: Sequence[Repair] = get_args(Repair)
            if kind in _causing(servers, "torn_records"):
                repairs = "none", "whole"
            for repair in repairs if _goes_on(damaged) else ():
                copy = _resumed(damaged)
                yield copy, copy.test_abstention(repair)

    def _errors(self, prepared: DiskEnvironment[MessageT]) -> _Scripts[MessageT]:
        """Yield an error of each call of the operation in turn, a long fault, and each fault that
        was written by hand."""
        chance = self._chance
        servers = prepared.run.servers
        kinds = [it for it in servers.custom_events.values() if it.arms and it.name in DISK_EVENTS]
        long = [kind for kind in kinds if not kind.argument]
        for kind in (it for it in kinds if it.argument and it.name != CRASH_IN_WRITE):
            # The argument encodes a call and an effect, as in `_lost_writes`. If there are many
            # calls, only every `stride`-th fails.
            effects = DISK_EVENTS[kind.name].effects
            stride = 1 + kind.max // effects // MOST_CALLS_IN_TURN
            start = chance.randrange(stride) if stride > 1 else 0
            for first in range(start * effects, kind.max + 1, stride * effects):
                effect = 0 if chance.random() < NO_EFFECT_SHARE else chance.randrange(effects)
                error = kind.event(min(first + effect, kind.max))
                if not (yield from self._error(prepared, error)):
                    if not first:  # the operation has no such call
                        long = [it for it in long if not _are_alike(it, kind)]
                    break
        for kind in chance.sample(long, min(1, len(long))):
            yield from self._error(prepared, kind.event())
        for kind in _written_by_hand(servers, arms=True):
            yield from self._error(prepared, self._event(kind), is_silent=True)

    def _error(
        self,
        prepared: DiskEnvironment[MessageT],
        error: EnvironmentEvent,
        *,
        is_silent: bool = False,
    ) -> Generator[_Script[MessageT], None, bool]:
        """Yield the operation under ``error`` and its retry, and return whether the error has
        struck. A fault that ``is_silent`` may strike without a report."""
        failed = _resumed(prepared)
        yield failed, failed.fail(error)
        failed.has_struck |= is_silent
        if _goes_on(failed):
            copy = _resumed(failed)
            yield copy, copy.retry(self._chance.choice(self._restarts(copy.run.servers)))
        return failed.has_struck

    def _offer(self, run: Run[MessageT], healer: RunHealer[MessageT]) -> None:
        """Heal only runs with a fault; and always a server that must recover as it is, since the
        script's restart would cure it."""
        if any(must_recover(run, node) for node in run.nodes):
            healer.heal_once(run, frozenset(), "command")
        elif any(storage_of(state).is_faulty for state in run.states) or any(
            isinstance(move.event, Restart) for move in run.moves
        ):
            super()._offer(run, healer)

    def _restarts(self, servers: Servers[MessageT]) -> list[EnvironmentEvent]:
        """A plain restart, and those by which the adapter keeps a part of the unsynced writes."""
        kinds = _causing(servers, "reordered_writes", "torn_records")
        return [Restart(), *map(self._event, kinds)]

    def _event(self, kind: EventDeclaration) -> EnvironmentEvent:
        """Draw an event of this kind. Low numbers are likelier: they name an operation's first
        calls or the last records, which always exist."""
        draws = (self._chance.randint(0, kind.max) for _ in range(2))
        return kind.event(min(draws) if kind.argument else None)


def _resumed[MessageT: RoutedMessage](
    environment: DiskEnvironment[MessageT],
) -> DiskEnvironment[MessageT]:
    return environment.with_run(environment.run.resume())


def _has_faults[MessageT: RoutedMessage](servers: Servers[MessageT]) -> bool:
    # An adapter declares `START` if a disk error can stop its servers.
    return START in servers.custom_events or bool(faults_caused_by(servers.custom_events))


def _goes_on[MessageT: RoutedMessage](environment: DiskEnvironment[MessageT]) -> bool:
    return environment.has_struck and environment.run.violated is None


def _are_alike(one: EventDeclaration, other: EventDeclaration) -> bool:
    return DISK_EVENTS[one.name].fault == DISK_EVENTS[other.name].fault


def _written_by_hand[MessageT: RoutedMessage](
    servers: Servers[MessageT], *, arms: bool
) -> list[EventDeclaration]:
    """The adapter's own events that may be faults of the disk, if its servers can stop at one."""
    kinds = servers.custom_events.values() if START in servers.custom_events else ()
    return [
        kind
        for kind in kinds
        if kind.arms == arms
        # Names with "raft." are the standard events that raft-ref itself defines.
        and not (kind.name.startswith("raft.") or kind.listed_only or kind.roles)
        and kind.like in (None, "restart")
        and kind.argument != "server"
    ]


def _causing[MessageT: RoutedMessage](
    servers: Servers[MessageT], *faults: str
) -> list[EventDeclaration]:
    """The events that cause one of these ``faults``."""
    kinds = servers.custom_events.values()
    return [kind for kind in kinds if faults_caused_by([kind.name]).intersection(faults)]
