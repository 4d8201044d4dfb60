"""A coverage-guided random search for violations in a Raft cluster, in the manner of a fuzzer.

Coverage is counted in *situations*: classes of steps, such as "RequestVote of a later term at a
leader". An `Environment` chooses the timeouts, faults and deliveries of a run, and prefers moves
whose situation is rare. A copy of the run is kept at each *discovery*: a step that changes a server
in a new situation, or in a new pair of consecutive situations. Most later runs extend a kept run;
the others start fresh. Every step is checked against Raft's rules and properties.

`GuidedSearch.violating_run` is the entry point. `_ordinary_runs` or `_large_runs` plans each run,
and `_go_on` takes its moves. Some runs repeat one event many times (a *burst*), and some end with a
fault-free phase that checks progress. In a longer search, the scenes of `model_check.scenes` recur
among the random runs.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from random import Random
from typing import NamedTuple, cast

from model_check.findings.promises import BrokenPromise
from model_check.findings.stall import PROGRESS
from model_check.raft.custom_events import LASTING_EVENTS, custom_event_in
from model_check.raft.situations import Detailed, Situation
from model_check.simulator.choosers.backlogs import environment_for
from model_check.simulator.choosers.bursts import burst_event, burst_moves
from model_check.simulator.choosers.custom import CustomEventMixer
from model_check.simulator.choosers.environment import Environment
from model_check.simulator.choosers.rates import draw_rates
from model_check.simulator.choosers.scenes.drawing import SceneDrawer
from model_check.simulator.choosers.scripted import ScriptedEnvironment
from model_check.simulator.choosers.sizes import draw_size
from model_check.simulator.guided.earlier_violations import EarlierViolations
from model_check.simulator.guided.extent import RunExtent, extent_of, greatest
from model_check.simulator.guided.large import LargeRuns, Stratum
from model_check.simulator.guided.variants import VariantRuns
from model_check.simulator.healing.healed import Healed, RunHealer
from model_check.simulator.healing.phase import lacking
from model_check.simulator.rarity import Rarity
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage, Servers
from model_check.simulator.situation_observer import SituationObserver
from model_check.support.garbage import without_garbage_collection
from raft_ref import (
    ChangeRefused,
    ElectionTimeout,
    NodeId,
    NotLeader,
    ReadLost,
    Receive,
    RequestVote,
)
from spec.milestones import RaftMilestone
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.disk import Released
from spec.observation.extensions.timers import TimerUnobserved
from spec.properties import RaftStep

STEPS_PER_SERVER = 50
"""The number of steps of a fresh run, for each server of the cluster."""
EXTENSION_SHARE = 0.4
"""The length of an extension, as a share of the length of a fresh run."""
FRESH_SHARE = 0.2
"""The share of the runs that are fresh."""
MAX_LENGTH_FACTOR = 4
"""A run this many times as long as a fresh run is no longer kept, since its steps become slow."""
SMALL_STEPS = 6_000
"""The number of steps of a search before its first burst. As in QuickCheck, sizes grow during a
search, since small runs are easier to explain."""
SCENE_STEPS = 400
SCENE_PERIOD = 10_000
"""Scenes take this many steps at the end of each period, and of a search beyond `SMALL_STEPS`."""
SCENE_BACKLOG = 18
"""The size of the backlog in such a scene."""
MOST_SCENE_STEPS = 800
"""The limit on the steps of a scene without a backlog."""
BURST_SHARE = 0.25
"""The share of the later runs that have a burst."""
STEPS_PER_SIZE = 64
"""The search's steps per repetition in the largest burst: after 6,400 steps, it may have 100."""
MOST_KEPT = 400
"""The maximum number of kept runs. A further run replaces a kept run at random."""
MOST_IDLE = 200
"""The number of consecutive tries without a possible move after which a run ends."""
TOURNAMENT_SIZE = 8
"""The number of kept runs that are drawn; the run whose discovery is still rarest is extended."""
TIMEOUT_PENALTY = 0.05
"""The share of an election timeout's count that is added to its frequency, so that a timeout that
is repeated without effect does not stay the rarest move."""
LARGE_RUN_SCALE = 0.2
"""The factor on the rates of custom events in a large run, so that they last to its end."""

_NO_EFFECT = ReadLost, NotLeader, ChangeRefused, Released, BrokenPromise, TimerUnobserved
"""The outputs that do not count as an effect of an event, such as refusals."""

NEW_RATES_SHARE = 0.6
"""The share of the extensions that draw new rates of faults and requests."""


@dataclass(kw_only=True)
class SearchCoverage:
    """The coverage of the runs of a search."""

    steps: int = 0
    simulated_steps: int = 0
    """The further steps that an adapter has taken by itself, which no rule has checked."""
    skipped: int = 0
    """The steps that were planned for runs in which nothing more could happen."""
    runs: int = 0
    situations: Counter[Situation] = field(default_factory=Counter)
    milestones: dict[str, int] = field(default_factory=dict)
    """The notable events reached, such as a commit, each with the length of the first run to it."""
    effective: set[type] = field(default_factory=set)
    """The classes of the events that have changed a state, or caused more than a refusal."""
    custom_events: Counter[str] = field(default_factory=Counter)
    """The number of steps for each event that an adapter declares itself."""
    undecided: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The rules that could not be checked on some step, each with what was not observed."""
    scenes: dict[str, bool] = field(default_factory=dict)
    """The scenes that were played, and whether some run has shown the goal of each."""
    shows_restored: bool | None = None
    """Whether a scene has shown what an installed snapshot contains; None if none could."""
    extent: RunExtent = field(default_factory=RunExtent)
    healed: Healed = field(default_factory=Healed)
    """The statistics of the fault-free phases."""
    earlier_violations: EarlierViolations = field(default_factory=EarlierViolations)
    """The rules that were broken before each violation. Only a search that continues after
    violations fills this field and the next two."""
    variants: VariantRuns = field(default_factory=VariantRuns)
    accepted: set[int] = field(default_factory=set)
    """The indexes of the baseline's entries that have covered a violation."""

    def add_scene(self, name: str, *, is_reached: bool) -> None:
        """Add a play of the scene ``name``."""
        self.scenes[name] = self.scenes.get(name, False) or is_reached

    def add_ended[MessageT: RoutedMessage](self, run: Run[MessageT], since: int = 0) -> None:
        """Add the undecided rules and the sizes of ``run``, whose moves are new from ``since``."""
        self.undecided |= run.checker.rules.undecided
        self.extent = greatest([self.extent, extent_of(run, since)])


class NextRun[MessageT: RoutedMessage](NamedTuple):
    """A run to take, with its limits and the size of its burst."""

    environment: Environment[MessageT]
    until: int
    """The step count of the search at which the run ends, unless it is in an *episode*: a scripted
    sequence of moves. 0 for a large run, which is a single episode and is never kept."""
    hard_limit: int
    """The step count at which even an episode is cut off."""
    burst: int = 0


class GuidedSearch[MessageT: RoutedMessage]:
    """A search on ``servers``. The same ``seed`` gives the same runs.

    ``before_each`` is called before each move, and may raise an exception. With ``heals``, some
    runs end with a fault-free phase.
    """

    custom_event_scale: float = 1
    """The factor on the rates of an adapter's own events."""

    def __init__(
        self,
        servers: Servers[MessageT],
        seed: str,
        before_each: Callable[[], None] = lambda: None,
        *,
        heals: bool = False,
    ) -> None:
        self._servers: Servers[MessageT] = servers
        self._chance = Random(seed)  # noqa: S311 - no secret
        self._before_each = before_each
        self._length = STEPS_PER_SERVER * len(servers.initial)
        self._rarity = Rarity()
        self._pairs: set[Hashable] = set()
        """The pairs of situations seen in consecutive state changes of one server."""
        self._kept: list[tuple[Detailed, Environment[MessageT]]] = []
        """The runs to extend, each with the situation that it discovered."""
        self.coverage = SearchCoverage()
        self._healer: RunHealer[MessageT] | None = None
        if heals and (missing := lacking(servers)):
            self.coverage.undecided[PROGRESS] = missing
        elif heals and PROGRESS not in self._unwanted:
            self._healer = RunHealer(seed, self.coverage.healed, before_each, self._unwanted)

    @property
    def _unwanted(self) -> frozenset[str]:
        """The names of the violations that fault-free phases need not report."""
        return self._servers.setup.ignored

    @without_garbage_collection()
    def violating_run(self, steps: int, strata: Sequence[Stratum] = ()) -> Run[MessageT] | None:
        """Return the first run with a violation, or None once the search has taken ``steps`` steps.

        A violation in a fault-free phase is returned only if there is no other, which may be its
        cause. With ``strata``, the runs are these scripted workloads, which grow a log or a queue
        to a large size.
        """
        violating = (run for run in self._runs(steps, strata) if run.violated is not None)
        return next(violating, None) or (self._healer.finding if self._healer else None)

    def _runs(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[Run[MessageT]]:
        """Take runs and yield each when it ends, after its fault-free phase if it gets one."""
        coverage = self.coverage
        for plan in self._large_runs(steps, strata) if strata else self._ordinary_runs(steps):
            run = plan.environment.run
            since = len(run.moves)
            coverage.runs += 1
            names = (name for name in run.servers.custom_events if name not in LASTING_EVENTS)
            coverage.custom_events.update(dict.fromkeys(names, 0))
            self._go_on(*plan)
            coverage.add_ended(run, since)
            if self._healer is not None and run.violated is None:
                self._offer(run, self._healer)
            yield run

    def _offer(self, run: Run[MessageT], healer: RunHealer[MessageT]) -> None:
        """Let ``run``, which has just ended, get a fault-free phase."""
        healer.offer(run, self.coverage.steps)

    def _ordinary_runs(self, steps: int) -> Iterator[NextRun[MessageT]]:
        coverage = self.coverage
        drawer = self._scene_drawer()
        scenes = drawer.scenes
        while (steps_left := steps - coverage.steps - coverage.skipped) > 0:
            taken = coverage.steps
            is_due = min(steps_left, SCENE_PERIOD - taken % SCENE_PERIOD) <= SCENE_STEPS
            if scenes and is_due and taken > SMALL_STEPS:
                (scene,) = self._chance.choices(scenes, [it.plays for it in scenes])
                number = self._chance.randrange(len(drawer.ways(scene)))
                play = drawer.drawn(scene, number, SCENE_BACKLOG, is_plain=False).play
                yield NextRun(play, 0, taken + min(steps_left, MOST_SCENE_STEPS))
                if play.is_reached:  # a single miss says nothing about the Raft
                    coverage.add_scene(scene.name, is_reached=True)
                if coverage.steps > taken:  # an adapter may lack the script's events
                    continue
            environment, length = self._next_run()
            burst = self._burst_size()
            until = coverage.steps + min(steps_left, length + burst)
            hard_limit = coverage.steps + min(steps_left, length + burst + self._length)
            yield NextRun(environment, until, hard_limit, burst)

    def _large_runs(self, steps: int, strata: Sequence[Stratum]) -> Iterator[NextRun[MessageT]]:
        """Yield the scripted runs that grow some quantity, such as the log, to a large size."""
        chance = self._chance
        coverage = self.coverage

        large = LargeRuns(self._servers, chance, self._scripted, lambda: coverage.steps)
        for environment in large.of(strata):
            yield NextRun(environment, 0, steps)
            if coverage.steps >= steps:
                return

    def _scripted(self, servers: Servers[MessageT]) -> ScriptedEnvironment[MessageT]:
        run = self._begin(servers).resume()
        return ScriptedEnvironment(run, draw_rates(self._chance), self._chance, self._frequency)

    def _scene_drawer(self) -> SceneDrawer:
        return SceneDrawer(self._servers, self._chance, self._begin, self._frequency)

    def _begin(self, servers: Servers[MessageT]) -> Run[MessageT]:
        return Run(servers)

    def _goes_on_after(self, run: Run[MessageT]) -> bool:
        """Whether ``run``, whose last step violates something, takes further steps."""
        return False

    def _next_run(self) -> tuple[Environment[MessageT], int]:
        """Return the environment of a fresh or a resumed run, and the number of steps to take."""
        chance = self._chance
        if not self._kept or chance.random() < FRESH_SHARE:
            run = self._begin(self._servers.drawn(chance)).resume()
            kind = environment_for(run.servers)
            return kind(run, draw_rates(chance), chance, self._frequency), self._length
        drawn = chance.choices(self._kept, k=TOURNAMENT_SIZE)
        key, kept = min(drawn, key=lambda entry: self._rarity.count(entry[0]))
        self._rarity.add(key)
        environment = kept.with_run(kept.run.resume())
        if chance.random() < NEW_RATES_SHARE:
            environment.set_rates(draw_rates(chance))
        return environment, int(EXTENSION_SHARE * self._length)

    def _burst_size(self) -> int:
        """Draw the size of the burst in the next ordinary run; 0 for no burst."""
        if self.coverage.steps < SMALL_STEPS or self._chance.random() >= BURST_SHARE:
            return 0
        return draw_size(self._chance, self.coverage.steps // STEPS_PER_SIZE)

    def _go_on(
        self, environment: Environment[MessageT], until: int, hard_limit: int, burst: int
    ) -> None:
        """Take the moves of one run, count their coverage, and keep a copy at each discovery. The
        arguments are the fields of `NextRun`."""
        run = environment.run
        coverage = self.coverage
        milestones = self._unreached_milestones(run)
        last: dict[NodeId, Hashable] = {}
        idle = 0
        situations = run.observer(SituationObserver)
        step: MonitoredStep | None = None
        # `until` is 0 for a large run.
        scale = self.custom_event_scale * (1 if until else LARGE_RUN_SCALE)
        mixer = CustomEventMixer(run, self._chance, partial(self._frequency, run), scale)
        while coverage.steps < (hard_limit if environment.is_in_episode else until):
            self._before_each()
            taken = len(run.moves)
            discovery = None
            # The burst, if the run is to have one, must end before the run does.
            fits = 0 < burst < until - coverage.steps
            if fits and step and (event := burst_event(step, self._chance)):
                moves = burst_moves(run, step.node, event, burst - 1)
                burst = 0
            else:
                moves = iter(mixer.mixed(environment.moves))
            for move in moves:
                situation = situations.of_move(run, move)
                step = run.take(move)
                coverage.steps += 1
                if run.violated is not None and not self._goes_on_after(run):
                    # Count the situation, or the search would keep choosing it as the rarest.
                    self._rarity.add(situation)
                    return
                if step is None:
                    continue
                count = self._rarity.count(situation)
                environment.notice(step, count)
                is_discovery = self._is_discovery(step, situation, count, last)
                if is_discovery:
                    discovery = situation
                self._note_milestones(milestones, step, len(run.moves))
            idle = idle + 1 if len(run.moves) == taken else 0
            if idle == MOST_IDLE:
                coverage.skipped += max(0, until - coverage.steps)
                return
            # Large runs (`until` is 0) and very long runs are not kept.
            if (
                discovery is not None
                and until
                and len(run.moves) < MAX_LENGTH_FACTOR * self._length
            ):
                self._keep(discovery, environment.with_run(run.copy()))

    def _unreached_milestones(self, run: Run[MessageT]) -> list[RaftMilestone]:
        reached = self.coverage.milestones
        return [each for each in run.servers.checks.milestones if each.name not in reached]

    def _note_milestones(
        self, unreached: list[RaftMilestone], taken: MonitoredStep, moves: int
    ) -> None:
        step = cast(RaftStep, taken)
        for milestone in [candidate for candidate in unreached if candidate.reached_by(step)]:
            self.coverage.milestones[milestone.name] = moves
            unreached.remove(milestone)

    def _note_step(self, step: MonitoredStep, key: Detailed) -> bool:
        """Add the situation and the event of ``step`` to the coverage, and return whether the step
        changes its server's state."""
        self.coverage.situations[key[0]] += 1
        has_changed = step.after is not step.before and step.after != step.before
        kind = type(step.event)
        effective = self.coverage.effective
        if custom := custom_event_in(step.outputs):
            self.coverage.custom_events[custom.name] += 1
        elif kind not in effective and (
            has_changed or any(not isinstance(output, _NO_EFFECT) for output in step.outputs)
        ):
            effective.add(kind)
        return has_changed

    def _is_discovery(
        self, step: MonitoredStep, key: Detailed, count: int, last: dict[NodeId, Hashable]
    ) -> bool:
        """Add ``step`` to the coverage, and return whether it makes the run worth keeping.

        It does if it changes the server's state, and its situation ``key`` is new (``count`` is 0)
        or has never followed the ``last`` situation of that server.
        """
        situation = key[0]
        has_changed = self._note_step(step, key)
        self._rarity.add(key)
        if custom_event_in(step.outputs):
            # For a library-specific event, only a new situation counts. If new details and pairs
            # counted too, dozens of such events would crowd out the other kept runs.
            return has_changed and self.coverage.situations[situation] == 1
        if not has_changed:
            return False
        # The first four fields are the situation without the server's pending work.
        pair = last.get(step.node), situation[:4]
        last[step.node] = situation[:4]
        is_new_pair = pair not in self._pairs
        self._pairs.add(pair)
        return is_new_pair or not count

    def _keep(self, discovery: Detailed, environment: Environment[MessageT]) -> None:
        if len(self._kept) < MOST_KEPT:
            self._kept.append((discovery, environment))
        else:
            self._kept[self._chance.randrange(MOST_KEPT)] = discovery, environment

    def _frequency(self, run: Run[MessageT], move: RunMove[MessageT]) -> float:
        """Return how often the situation of ``move`` has occurred; rarer moves are preferred.

        An election timeout counts as rare if one of its vote requests would. For example, timeouts
        are common, but this request may be the first to reach a leader with a longer log.
        """
        situations = run.observer(SituationObserver)
        if type(move.event) is not ElectionTimeout:
            return self._rarity.count(situations.of_move(run, move))
        state = run.states[move.node - 1]
        request = RequestVote(
            source=move.node,
            destination=move.node,
            term=state.current_term + 1,
            last_log_index=state.log.last_index,
            last_log_term=state.log.last_term,
        )
        arrival = Receive(request)
        met = [situations.of_event(run, node, arrival) for node in run.nodes if node != move.node]
        own_count = self._rarity.count(situations.of_move(run, move))
        return min([own_count, *map(self._rarity.count, met)]) + own_count * TIMEOUT_PENALTY
