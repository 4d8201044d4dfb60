"""Takes random runs at the sizes of some aims, until one violates a rule or a property.

A *strategy* makes one kind of *trial*, or run: on one cluster, and at one size or none. Each has a
share of the work. `AimedSearch.violating_run` always takes a trial of the strategy that is furthest
behind its share (stride scheduling). Work is estimated from the moves, not timed, so the same seed
gives the same runs.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import chain
from math import inf
from random import Random
from typing import NamedTuple

from model_check.simulator.aimed.aim import Aim, AimedSize, AimedStep
from model_check.simulator.aimed.disturbances import Disturbances
from model_check.simulator.aimed.growth import ClusterGrowth
from model_check.simulator.aimed.leaderships import RandomLeaderships
from model_check.simulator.aimed.leaps import events_of
from model_check.simulator.aimed.scenarios import LEAST_SERVERS, Scenarios
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import Restart

ENTRIES_PER_STEP = 150
"""The length of a log at which a step costs twice the usual work: each reply has the whole log."""
CHARACTERS_PER_STEP = 10_000
"""The same for the length of a fingerprint, which may grow while the log does not."""
REPEATED_SHARE = 0.3
"""The work of a move that is only repeated to resume a run, and so is not checked."""
LEAP_SHARE = 0.1
"""The work of an event in a leap, relative to a checked step."""
RESUMED_LEAP_SHARE = 0.01
"""The same when a run is resumed, which skips the event but must still name it."""
MOST_TRIAL_WORK = 5_000
"""The work after which a trial ends. A leader may walk back a long log entry by entry."""
MOST_CHECKED_WORK = 120_000
"""The limit on `checked_work` of a prefix. Confirming a longer run would take minutes."""
LONG_RUN_PARTS = 20
"""The number of scenarios and series of leaderships in a very long run."""
SCENARIO_SHARE = 0.65
"""The share of the trials that follow a scenario, and not random leaderships."""
SCENARIO_SCALES = 0, 0, 0.3, 1
"""The factors on the rates of disturbances in a scenario, which they may spoil."""
ABOVE_SHARE = 0.5
"""The share of the trials that begin above the size, for a bug that shows from there on."""
ORDERED_TRIALS = 5
"""The number of the first trials at a size that take the scenarios in order, above the size. With
many sizes, each gets only a few trials, which should not be left to chance."""
GROWTH_SHARE = 0.4
"""The share of the work for a prefix that counts, so that trials soon follow a costly one."""
WORK_PER_PART = 30
MOST_PARTS = 5
"""Such a trial gets a further scenario or series of leaderships, a *part*, for so much work of
resuming its prefix, up to this number. That makes resuming worth its cost."""
GUIDED_SHARE = 0.3
"""The share of the coverage-guided search among the small runs. It knows every feature and event,
also those that no other trial has."""
GUIDED_STEPS = 1_000
"""The number of its steps in one trial."""


class AimedCluster[MessageT: RoutedMessage](NamedTuple):
    """Servers, and what to try on them."""

    servers: Servers[MessageT]
    aim: Aim


class _Strategy[MessageT: RoutedMessage](ABC):
    """A source of trials."""

    def __init__(self, share: float, first_work: float = 0) -> None:
        self.share = share
        self.work = first_work
        """The work so far, in steps on a short log; infinite if no further trial is possible. It
        begins at an estimate of the first trial, so that an unlikely large size waits."""
        self.spent = 0.0
        """The work that was really done."""

    def _spend(self, work: float) -> None:
        self.work += work
        self.spent += work

    @abstractmethod
    def trial(self) -> Run[MessageT] | None:
        """Take a trial, and return its run if that has a violation."""


class _GuidedTrials[MessageT: RoutedMessage](_Strategy[MessageT], GuidedSearch[MessageT]):
    """The runs of the coverage-guided search."""

    def __init__(
        self, servers: Servers[MessageT], share: float, seed: str, before_each: Callable[[], None]
    ) -> None:
        _Strategy.__init__(self, share, GUIDED_STEPS)
        GuidedSearch.__init__(self, servers, seed, before_each)

    def trial(self) -> Run[MessageT] | None:
        """Go on with the search for `GUIDED_STEPS`."""
        self._spend(GUIDED_STEPS * (1 + 2 * REPEATED_SHARE))
        return self.violating_run(self.coverage.steps + self.coverage.skipped + GUIDED_STEPS)


class _AimedTrials[MessageT: RoutedMessage](_Strategy[MessageT]):
    """Scenarios and random leaderships, in a cluster that is new or has about this ``size``.
    Each trial has at least this many ``parts``."""

    def __init__(
        self,
        cluster: AimedCluster[MessageT],
        size: AimedSize | None,
        share: float,
        seed: str,
        before_each: Callable[[], None],
        parts: int = 1,
    ) -> None:
        has_entries = size is not None and size.quantity in ("index", "batch", "backlog")
        value = size.value if size else 0
        growing = LEAP_SHARE * value * (1 + has_entries * value / ENTRIES_PER_STEP)
        super().__init__(share, GROWTH_SHARE * growing + WORK_PER_PART * (parts - 1))
        self._parts = parts
        self._turns = iter(range(ORDERED_TRIALS if size else 0))
        self._servers: Servers[MessageT] = cluster.servers
        self._aim = cluster.aim
        self._chance = Random(f"{seed} {size}")  # noqa: S311 - no secret
        self._before_each = before_each
        self._batch = value if size and size.quantity == "batch" else 0
        self._growing_to = None if self._batch else size
        """The size for which prefixes are still to be built."""
        self._above: Run[MessageT] = Run(self._servers)
        self._below: Sequence[Run[MessageT]] = ()

    def trial(self) -> Run[MessageT] | None:
        """Build the prefixes if there are none yet, and otherwise continue one of them."""
        if size := self._growing_to:
            self._growing_to = None
            return self._grown(size)
        turn = next(self._turns, None)
        is_above = not self._below or turn is not None or self._chance.random() < ABOVE_SHARE
        run = (self._above if is_above else self._chance.choice(self._below)).resume()
        resuming = REPEATED_SHARE * len(run.moves) + RESUMED_LEAP_SHARE * _events_in(run.moves)
        parts = min(1 + int(resuming / WORK_PER_PART), MOST_PARTS) if is_above else 1
        self._spend(resuming + len(run.nodes) * _step_work(run))
        moves = chain.from_iterable(
            trial_moves(run, self._aim, self._chance, self._batch, None if part else turn)
            for part in range(max(parts, self._parts))
        )
        end = self.work + MOST_TRIAL_WORK
        return self._taken(run, moves, lambda: self.work > end)

    def _grown(self, size: AimedSize) -> Run[MessageT] | None:
        run = Run(self._servers).resume()
        step = next(iter(self._aim.steps), AimedStep(server=1))
        growth = ClusterGrowth(run, step, self._chance)
        self.work = 0
        violating = self._taken(run, growth.moves_to(size), lambda: _is_too_long(run))
        self.work *= GROWTH_SHARE
        if growth.above is None:
            self.work = inf
        else:
            self._above, self._below = growth.above, growth.below
        return violating

    def _taken(
        self, run: Run[MessageT], moves: ChosenMoves[MessageT], is_spent: Callable[[], bool]
    ) -> Run[MessageT] | None:
        self._before_each()
        for move in moves:
            self._before_each()
            run.take(move)
            self._spend(_step_work(run) * (1 + LEAP_SHARE * (_events_in([move]) - 1)))
            if run.violated is not None or is_spent():
                break
        return None if run.violated is None else run


def trial_moves[MessageT: RoutedMessage](
    run: Run[MessageT], aim: Aim, chance: Random, batch: int = 0, turn: int | None = None
) -> ChosenMoves[MessageT]:
    """Yield the moves of one scenario or series of leaderships, with batches of this size. With a
    ``turn``, it is that scenario, without disturbances."""
    has_turn = turn is not None
    is_scenario = len(run.nodes) >= LEAST_SERVERS and (has_turn or chance.random() < SCENARIO_SHARE)
    scale = 0 if has_turn else chance.choice(SCENARIO_SCALES) if is_scenario else 1
    disturbances = Disturbances(run, aim, chance, batch=batch, scale=scale)
    if is_scenario:
        yield from Scenarios(run, disturbances, chance).moves(aim.rules, turn)
    else:
        yield from RandomLeaderships(run, disturbances, chance).moves()
    # Only a restart shows what a server has failed to store.
    for node in run.nodes:
        yield from run.moves_for(node, Restart())


def _minor_strategies[MessageT: RoutedMessage](
    cluster: AimedCluster[MessageT], seed: str, before_each: Callable[[], None]
) -> Iterator[_Strategy[MessageT]]:
    """Yield the strategies of very long runs, and of unusual commands."""
    aim = cluster.aim
    if share := aim.long_share:
        yield _AimedTrials(cluster, None, share, f"{seed} long", before_each, LONG_RUN_PARTS)
    if (share := aim.unusual_share) and aim.unusual_commands:
        unusual = AimedCluster(cluster.servers, replace(aim, commands=aim.unusual_commands))
        yield _AimedTrials(unusual, None, share, f"{seed} unusual", before_each)


def _events_in[MessageT: RoutedMessage](moves: Sequence[RunMove[MessageT]]) -> int:
    return sum(len(events_of(move.event)) for move in moves)


def _step_work[MessageT: RoutedMessage](run: Run[MessageT]) -> float:
    """Return the work of a further step of ``run``."""
    return 1 + max(
        len(state.log.entries) / ENTRIES_PER_STEP
        + len(getattr(state, "fingerprint", "")) / CHARACTERS_PER_STEP
        for state in run.states
    )


def checked_work[MessageT: RoutedMessage](run: Run[MessageT]) -> float:
    """Return about the work of taking ``run`` again, with each event of its leaps checked."""
    return _events_in(run.moves) * (1 + _step_work(run)) / 2


def _is_too_long[MessageT: RoutedMessage](run: Run[MessageT]) -> bool:
    # Counting takes long, and only a leap changes much at once.
    is_due = _events_in(run.moves[-1:]) > 1 or len(run.moves) % 1_000 == 0
    return is_due and checked_work(run) > MOST_CHECKED_WORK


class AimedSearch[MessageT: RoutedMessage]:
    """A search on ``clusters``. ``before_each`` is called before each move, and may raise. Its
    coverage-guided part resumes earlier runs, so it needs servers that are deterministic."""

    def __init__(
        self,
        clusters: Sequence[AimedCluster[MessageT]],
        seed: str,
        before_each: Callable[[], None],
        *,
        is_guided: bool = True,
    ) -> None:
        self._strategies: list[_Strategy[MessageT]] = []
        for cluster in clusters:
            small = cluster.aim.small_share
            shares = (None, small * (1 - GUIDED_SHARE)), *cluster.aim.sizes.items()
            self._strategies += (
                _AimedTrials(cluster, size, share, seed, before_each) for size, share in shares
            )
            self._strategies += _minor_strategies(cluster, seed, before_each)
            if is_guided:
                guided = _GuidedTrials(cluster.servers, small * GUIDED_SHARE, seed, before_each)
                self._strategies.append(guided)

    @property
    def spent(self) -> float:
        """The work so far, in steps on a short log."""
        return sum(strategy.spent for strategy in self._strategies)

    def violating_run(self, most_work: float) -> Run[MessageT] | None:
        """Return the first run with a violation; None if no trial that begins before ``most_work``
        is spent has one."""
        while self.spent < most_work:
            strategy = min(self._strategies, key=lambda it: it.work / it.share)
            if run := strategy.trial():
                return run
        return None
