"""The search: fresh runs, and extensions of those that have reached something new."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Generic, NamedTuple, cast

from model_check.drive.choosers.backlogs import environment_for
from model_check.drive.choosers.bursts import burst_event, burst_moves
from model_check.drive.choosers.environment import Environment
from model_check.drive.choosers.rates import draw_rates
from model_check.drive.choosers.scripted import ScriptedEnvironment
from model_check.drive.choosers.sizes import draw_size
from model_check.drive.guided.earlier_violations import EarlierViolations
from model_check.drive.guided.extent import RunExtent, extent_of, greatest
from model_check.drive.guided.large import LargeRuns, Stratum
from model_check.drive.guided.variants import VariantRuns
from model_check.drive.healing.healed import Healed, RunHealer
from model_check.drive.healing.phase import lacking
from model_check.drive.rarity import Rarity
from model_check.drive.run import Run, RunMove
from model_check.drive.servers import M, Servers
from model_check.drive.situation_observer import SituationObserver
from model_check.findings.stall import PROGRESS
from model_check.kernel.explore import without_garbage_collection
from model_check.raft.situations import Detailed, Situation
from raft_ref import (
    ChangeRefused,
    ElectionTimeout,
    NodeId,
    NotLeader,
    ReadLost,
    Receive,
    RequestVote,
)
from spec.extensions.disk.evidence import Released
from spec.milestones import RaftMilestone
from spec.monitor.run import MonitoredStep
from spec.properties import RaftStep

STEPS_PER_SERVER = 50
"""The length of a fresh run."""
EXTENSION = 0.4
"""The length of an extension, as a share of that."""
FRESH = 0.2
"""The share of the runs that are fresh."""
LONGEST = 4
"""A run is not kept once it is so many times as long as a fresh one: its steps become slow."""
SMALL_STEPS = 6_000
"""As in QuickCheck, sizes grow during a search, since small runs are easier to explain. The runs
after this many steps draw the size of a burst."""
WITH_BURST, STEPS_PER_SIZE = 0.25, 64
"""The share of those runs that have a burst, and the steps that raise its greatest size by one."""
MOST_KEPT = 400
MOST_IDLE = 200
"""A run ends if the environment has found no possible move so many times in a row."""
TOURNAMENT = 8
"""So many kept runs are drawn, and the one whose discovery is still rarest is extended."""
IN_VAIN = 0.05
"""The weight of a timeout's own count: one that is repeated in vain must not stay the rarest."""

_NO_EFFECT = ReadLost, NotLeader, ChangeRefused, Released


@dataclass(kw_only=True)
class SearchCoverage:
    """The coverage of the runs of a search."""

    steps: int = 0
    skipped: int = 0
    """The steps that were planned for runs in which nothing more could happen."""
    runs: int = 0
    situations: Counter[Situation] = field(default_factory=Counter)
    milestones: dict[str, int] = field(default_factory=dict)
    """Each with the number of actions after which a run first reached it."""
    effective: set[type] = field(default_factory=set)
    """The classes of the events that have changed a state, or caused more than a refusal."""
    undecided: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The rules that could not be checked on some step, each with what was not observed."""
    extent: RunExtent = field(default_factory=RunExtent)
    healed: Healed = field(default_factory=Healed)
    precursors: EarlierViolations = field(default_factory=EarlierViolations)
    """Only a `model_check.drive.guided.continuing.ContinuingSearch` has these, and the
    following."""
    variants: VariantRuns = field(default_factory=VariantRuns)
    known: set[int] = field(default_factory=set)
    """The entries of the baseline that have accepted a violation."""


class _NextRun(NamedTuple, Generic[M]):
    environment: Environment[M]
    until: int
    at_most: int
    """The steps of the search at which the run ends, and at which an episode does."""
    burst: int = 0


class GuidedSearch(Generic[M]):
    """A search on ``servers``. The same ``seed`` gives the same runs.

    ``before_each`` is called before each move, and may raise an exception. If it ``heals``, some
    runs end with a healing phase.
    """

    def __init__(
        self,
        servers: Servers[M],
        seed: str,
        before_each: Callable[[], None] = lambda: None,
        *,
        heals: bool = False,
    ) -> None:
        self._servers: Servers[M] = servers
        self._chance = Random(seed)  # noqa: S311 - no secret
        self._before_each = before_each
        self._length = STEPS_PER_SERVER * len(servers.initial)
        self._rarity = Rarity()
        self._pairs: set[Hashable] = set()
        self._kept: list[tuple[Detailed, Environment[M]]] = []
        """Runs, each with what it was the first to reach."""
        self.reach = SearchCoverage()
        self._healer: RunHealer[M] | None = None
        if heals and (missing := lacking(servers)):
            self.reach.undecided[PROGRESS] = missing
        elif heals and PROGRESS not in self._unwanted:
            self._healer = RunHealer(seed, self.reach.healed, before_each, self._unwanted)

    @property
    def _unwanted(self) -> frozenset[str]:
        """The labels that healing phases need not find."""
        return self._servers.setup.ignored

    @without_garbage_collection()
    def violating_run(self, steps: int, strata: Sequence[Stratum] = ()) -> Run[M] | None:
        """The first run with a violation, until `reach` counts so many steps. The finding of a
        healing phase counts only if there is no other, which may be its cause. With ``strata``, the
        runs are large ones."""
        violating = (run for run in self._runs(steps, strata) if run.violated is not None)
        return next(violating, None) or (self._healer.finding if self._healer else None)

    def _runs(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[Run[M]]:
        """Each run as it ends; one without a violation may have been healed."""
        reach = self.reach
        for plan in self._large_runs(steps, strata) if strata else self._ordinary_runs(steps):
            run = plan.environment.run
            since = len(run.moves)
            reach.runs += 1
            self._go_on(*plan)
            reach.undecided |= run.judge.rules.undecided
            reach.extent = greatest([reach.extent, extent_of(run, since)])
            if self._healer is not None and run.violated is None:
                self._healer.offer(run, reach.steps)
            yield run

    def _ordinary_runs(self, steps: int) -> Iterator[_NextRun[M]]:
        reach = self.reach
        while (left := steps - reach.steps - reach.skipped) > 0:
            environment, length = self._next_run()
            burst = self._burst_size()
            until = reach.steps + min(left, length + burst)
            at_most = reach.steps + min(left, length + burst + self._length)
            yield _NextRun(environment, until, at_most, burst)

    def _large_runs(self, steps: int, strata: Sequence[Stratum]) -> Iterator[_NextRun[M]]:
        """Each is one episode."""
        chance, reach = self._chance, self.reach

        def begin(servers: Servers[M]) -> ScriptedEnvironment[M]:
            run = self._begin(servers).resume()
            return ScriptedEnvironment(run, draw_rates(chance), chance, self._frequency)

        for environment in LargeRuns(self._servers, chance, begin, lambda: reach.steps).of(strata):
            yield _NextRun(environment, 0, steps)
            if reach.steps >= steps:
                return

    def _begin(self, servers: Servers[M]) -> Run[M]:
        return Run(servers)

    def _goes_on_after(self, run: Run[M]) -> bool:
        """Whether ``run``, whose last step violates something, takes further steps."""
        return False

    def _next_run(self) -> tuple[Environment[M], int]:
        chance = self._chance
        if not self._kept or chance.random() < FRESH:
            run = self._begin(self._servers.drawn(chance)).resume()
            kind = environment_for(run.servers)
            return kind(run, draw_rates(chance), chance, self._frequency), self._length
        drawn = chance.choices(self._kept, k=TOURNAMENT)
        key, kept = min(drawn, key=lambda each: self._rarity.count(each[0]))
        self._rarity.add(key)
        environment = kept.with_run(kept.run.resume())
        if chance.random() < 0.6:
            environment.set_rates(draw_rates(chance))
        return environment, int(EXTENSION * self._length)

    def _burst_size(self) -> int:
        """For the next ordinary run; 0 if it has no burst."""
        if self.reach.steps < SMALL_STEPS or self._chance.random() >= WITH_BURST:
            return 0
        return draw_size(self._chance, self.reach.steps // STEPS_PER_SIZE)

    def _go_on(self, environment: Environment[M], until: int, at_most: int, burst: int) -> None:
        run, reach = environment.run, self.reach
        milestones = [
            each for each in run.servers.checks.milestones if each.name not in reach.milestones
        ]
        last: dict[NodeId, Hashable] = {}
        idle, situations = 0, run.observer(SituationObserver)
        step: MonitoredStep | None = None
        while reach.steps < (at_most if environment.is_in_episode else until):
            self._before_each()
            taken, discovery = len(run.moves), None
            fits = 0 < burst < until - reach.steps
            if fits and step and (event := burst_event(step, self._chance)):
                moves, burst = burst_moves(run, step.node, event, burst - 1), 0
            else:
                moves = environment.moves()
            for move in moves:
                situation = situations.of_move(run, move)
                step = run.take(move)
                reach.steps += 1
                if run.violated is not None and not self._goes_on_after(run):
                    self._rarity.add(situation)  # or else it would stay the rarest
                    return
                if step is None:
                    continue
                count = self._rarity.count(situation)
                environment.notice(step, count)
                if self._is_discovery(step, situation, count, last):
                    discovery = situation
                self._note_milestones(milestones, cast(RaftStep, step), len(run.moves))
            idle = idle + 1 if len(run.moves) == taken else 0
            if idle == MOST_IDLE:
                reach.skipped += max(0, until - reach.steps)
                return
            if discovery is not None and until and len(run.moves) < LONGEST * self._length:
                self._keep(discovery, environment.with_run(run.copy()))

    def _note_milestones(self, unreached: list[RaftMilestone], step: RaftStep, moves: int) -> None:
        for each in [it for it in unreached if it.reached_by(step)]:
            self.reach.milestones[each.name] = moves
            unreached.remove(each)

    def _is_discovery(
        self, step: MonitoredStep, key: Detailed, count: int, last: dict[NodeId, Hashable]
    ) -> bool:
        """Count a step; ``count`` is its rarity so far. A discovery changes a state, and
        either it is new, or its pair with the ``last`` step of its server is."""
        situation = key[0]
        self.reach.situations[situation] += 1
        self._rarity.add(key)
        has_changed = step.after is not step.before and step.after != step.before
        kind, effective = type(step.event), self.reach.effective
        if kind not in effective and (
            has_changed or any(not isinstance(each, _NO_EFFECT) for each in step.outputs)
        ):
            effective.add(kind)
        if not has_changed:
            return False
        pair = last.get(step.node), situation[:4]
        last[step.node] = situation[:4]
        is_new_pair = pair not in self._pairs
        self._pairs.add(pair)
        return is_new_pair or not count

    def _keep(self, discovery: Detailed, environment: Environment[M]) -> None:
        if len(self._kept) < MOST_KEPT:
            self._kept.append((discovery, environment))
        else:
            self._kept[self._chance.randrange(MOST_KEPT)] = discovery, environment

    def _frequency(self, run: Run[M], move: RunMove[M]) -> float:
        """How often the situation of a move has occurred; for a timeout, the rarest situation that
        the requests for votes would meet."""
        situations = run.observer(SituationObserver)
        if not isinstance(move.event, ElectionTimeout):
            return self._rarity.count(situations.of_move(run, move))
        own = run.states[move.node - 1]
        request = RequestVote(
            source=move.node,
            destination=move.node,
            term=own.current_term + 1,
            last_log_index=own.log.last_index,
            last_log_term=own.log.last_term,
        )
        arrival = Receive(request)
        met = [situations.of_event(run, node, arrival) for node in run.nodes if node != move.node]
        own_count = self._rarity.count(situations.of_move(run, move))
        return min([own_count, *map(self._rarity.count, met)]) + own_count * IN_VAIN
