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
from model_check.simulator.aimed.growth import ClusterGrowth
from model_check.simulator.aimed.leaderships import RandomLeaderships
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.run import Run
from model_check.simulator.servers import MessageT, Servers

ENTRIES_PER_STEP = 60
"""The length of a log at which a step costs twice the usual work: each reply has the whole log."""
REPEATED_SHARE = 0.3
"""The work of a step that is only repeated to resume a run, and so is not checked."""
LEADERSHIPS = 2, 3, 3, 4, 5
"""The numbers of leaderships in a trial."""
MOVES_PER_LEADERSHIP = 100
MOST_EXTRA_LEADERSHIPS = 5
"""A trial gets a further leadership for every so many moves of its prefix, up to this number. That
makes resuming the prefix worth its cost."""
GUIDED_SHARE = 0.3
"""The share of the coverage-guided search among the small runs. It knows every feature and event,
also those that no leadership has."""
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


class _LeadershipTrials(_Strategy[MessageT]):
    """Random leaderships, in a cluster that is new or has grown to about a ``size``."""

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
        super().__init__(share, _work_of(value, value if has_entries else 0) / 2)
        self._servers: Servers[MessageT] = cluster.servers
        self._aim = cluster.aim
        self._chance = Random(f"{seed} {size}")  # noqa: S311 - no secret
        self._before_each = before_each
        self._batch = value if size and size.quantity == "batch" else 0
        self._growing_to = None if self._batch else size
        """The size for which prefixes are still to be built."""
        self._prefixes: Sequence[Run[MessageT]] = [Run(self._servers)]

    def trial(self) -> Run[MessageT] | None:
        """Build the prefixes if there are none yet, and otherwise continue one of them."""
        if size := self._growing_to:
            self._growing_to = None
            return self._grown(size)
        run = self._chance.choice(self._prefixes).resume()
        self.work += REPEATED_SHARE * _work_of(len(run.moves), _longest_log(run))
        extra = min(len(run.moves) // MOVES_PER_LEADERSHIP, MOST_EXTRA_LEADERSHIPS)
        number = self._chance.choice(LEADERSHIPS) + self._chance.randint(0, extra)
        chooser = RandomLeaderships(run, self._aim, self._chance, self._batch)
        return self._taken(run, chooser.moves(number))

    def _grown(self, size: AimedSize) -> Run[MessageT] | None:
        run = Run(self._servers).resume()
        step = next(iter(self._aim.steps), AimedStep(server=1))
        growth = ClusterGrowth(run, step, self._chance)
        self.work = 0
        violating = self._taken(run, growth.moves_to(size))
        self._prefixes = growth.prefixes
        if not self._prefixes:
            self.work = inf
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
                _LeadershipTrials(cluster, size, share, seed, before_each) for size, share in shares
            )
            guided = _GuidedTrials(cluster.servers, small * GUIDED_SHARE, seed, before_each)
            self._strategies.append(guided)

    def violating_run(self) -> Run[MessageT]:
        """Return the first run with a violation. Without one, only ``before_each`` ends this."""
        while True:
            strategy = min(self._strategies, key=lambda it: it.work / it.share)
            if run := strategy.trial():
                return run
