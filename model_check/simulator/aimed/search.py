"""Takes random runs at the sizes of some aims, until one violates a rule or a property.

A *strategy* makes one kind of *trial*, or run: on one cluster, and at one size or none. Each has a
share of the work. `AimedSearch.violating_run` always takes a trial of the strategy that is furthest
behind its share (stride scheduling). Work is estimated from the moves, not timed, so the same seed
gives the same runs.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from math import inf
from random import Random
from typing import Generic, NamedTuple

from model_check.simulator.aimed.aim import Aim, AimedSize, AimedStep
from model_check.simulator.aimed.disturbances import Disturbances
from model_check.simulator.aimed.growth import ClusterGrowth
from model_check.simulator.aimed.leaderships import RandomLeaderships
from model_check.simulator.aimed.scenarios import LEAST_SERVERS, Scenarios
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.run import Run
from model_check.simulator.servers import MessageT, Servers
from raft_ref import Restart

ENTRIES_PER_STEP = 150
"""The length of a log at which a step costs twice the usual work: each reply has the whole log."""
REPEATED_SHARE = 0.3
"""The work of a step that is only repeated to resume a run, and so is not checked."""
SCENARIO_SHARE = 0.65
"""The share of the trials that follow a scenario, and not random leaderships."""
SCENARIO_SCALES = 0, 0, 0.3, 1
"""The factors on the rates of disturbances in a scenario, which they may spoil."""
ABOVE_SHARE = 0.25
"""The share of the trials that begin above the size, for a bug that shows from there on."""
MOVES_PER_PART = 100
MOST_PARTS = 5
"""Such a trial gets a further scenario or series of leaderships for every so many moves of its
prefix, up to this number. That makes resuming the prefix worth its cost."""
GUIDED_SHARE = 0.3
"""The share of the coverage-guided search among the small runs. It knows every feature and event,
also those that no other trial has."""
GUIDED_STEPS = 1_000
"""The number of its steps in one trial."""


class AimedCluster(NamedTuple, Generic[MessageT]):
    """Servers, and what to try on them."""

    servers: Servers[MessageT]
    aim: Aim


class _Strategy(ABC, Generic[MessageT]):
    """A source of trials."""

    def __init__(self, share: float, first_work: float = 0) -> None:
        self.share = share
        self.work = first_work
        """The work so far, in steps on a short log; infinite if no further trial is possible. It
        begins at an estimate of the first trial, so that an unlikely large size waits."""

    @abstractmethod
    def trial(self) -> Run[MessageT] | None:
        """Take a trial, and return its run if that has a violation."""


class _GuidedTrials(_Strategy[MessageT], GuidedSearch[MessageT]):
    """The runs of the coverage-guided search."""

    def __init__(
        self, servers: Servers[MessageT], share: float, seed: str, before_each: Callable[[], None]
    ) -> None:
        _Strategy.__init__(self, share, GUIDED_STEPS)
        GuidedSearch.__init__(self, servers, seed, before_each)

    def trial(self) -> Run[MessageT] | None:
        """Go on with the search for `GUIDED_STEPS`."""
        self.work += GUIDED_STEPS * (1 + 2 * REPEATED_SHARE)
        return self.violating_run(self.coverage.steps + self.coverage.skipped + GUIDED_STEPS)


class _AimedTrials(_Strategy[MessageT]):
    """Scenarios and random leaderships, in a cluster that is new or has about this ``size``."""

    def __init__(
        self,
        cluster: AimedCluster[MessageT],
        size: AimedSize | None,
        share: float,
        seed: str,
        before_each: Callable[[], None],
    ) -> None:
        has_entries = size is not None and size.quantity in ("index", "batch")
        value = size.value if size else 0
        super().__init__(share, _work_of(value, value if has_entries else 0) / 3)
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
        is_above = not self._below or self._chance.random() < ABOVE_SHARE
        run = (self._above if is_above else self._chance.choice(self._below)).resume()
        parts = min(1 + len(run.moves) // MOVES_PER_PART, MOST_PARTS) if is_above else 1
        self.work += REPEATED_SHARE * _work_of(len(run.moves), _longest_log(run))
        return self._taken(run, self._continuation(run, parts))

    def _continuation(self, run: Run[MessageT], parts: int) -> ChosenMoves[MessageT]:
        chance = self._chance
        for _ in range(parts):
            is_scenario = len(run.nodes) >= LEAST_SERVERS and chance.random() < SCENARIO_SHARE
            scale = chance.choice(SCENARIO_SCALES) if is_scenario else 1
            disturbances = Disturbances(run, self._aim, chance, batch=self._batch, scale=scale)
            if is_scenario:
                yield from Scenarios(run, disturbances, chance).moves(self._aim.rules)
            else:
                yield from RandomLeaderships(run, disturbances, chance).moves()
            # Only a restart shows what a server has failed to store.
            for node in run.nodes:
                yield from run.moves_for(node, Restart())

    def _grown(self, size: AimedSize) -> Run[MessageT] | None:
        run = Run(self._servers).resume()
        step = next(iter(self._aim.steps), AimedStep(server=1))
        growth = ClusterGrowth(run, step, self._chance)
        self.work = 0
        violating = self._taken(run, growth.moves_to(size))
        if growth.above is None:
            self.work = inf
        else:
            self._above, self._below = growth.above, growth.below
        return violating

    def _taken(self, run: Run[MessageT], moves: ChosenMoves[MessageT]) -> Run[MessageT] | None:
        before = len(run.moves)
        self._before_each()
        for move in moves:
            self._before_each()
            run.take(move)
            if run.violated is not None:
                break
        self.work += _work_of(1 + len(run.moves) - before, _longest_log(run))
        return None if run.violated is None else run


def _longest_log(run: Run[MessageT]) -> int:
    return max(len(state.log.entries) for state in run.states)


def _work_of(moves: int, entries: int) -> float:
    """Return the work of this many moves on a log with this many entries."""
    return moves * (1 + entries / ENTRIES_PER_STEP)


class AimedSearch(Generic[MessageT]):
    """A search on ``clusters``. ``before_each`` is called before each move, and may raise."""

    def __init__(
        self, clusters: Sequence[AimedCluster[MessageT]], seed: str, before_each: Callable[[], None]
    ) -> None:
        self._strategies: list[_Strategy[MessageT]] = []
        for cluster in clusters:
            small = cluster.aim.small_share
            shares = (None, small * (1 - GUIDED_SHARE)), *cluster.aim.sizes.items()
            self._strategies += (
                _AimedTrials(cluster, size, share, seed, before_each) for size, share in shares
            )
            guided = _GuidedTrials(cluster.servers, small * GUIDED_SHARE, seed, before_each)
            self._strategies.append(guided)

    def violating_run(self) -> Run[MessageT]:
        """Return the first run with a violation. Without one, only ``before_each`` ends this."""
        while True:
            strategy = min(self._strategies, key=lambda it: it.work / it.share)
            if run := strategy.trial():
                return run
