"""Checks that a Raft cluster eventually gets a leader that stays and commits, in one given network.

A counterexample is an infinite run, shown as a *lasso*: a path into a cycle that can repeat for
ever. Terms grow without end, so `check_liveness` explores a finite *quotient* of the states
(`quotient`). Each edge carries *marks*, the facts by which fairness and failure are defined
(`marks`). The graph is searched for a cycle that is fair and still fails, and that is replayed on
the real servers (`lasso`).
"""

import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Literal

import numpy as np

from model_check.kernel.explore import UNLIMITED, Budget
from model_check.kernel.graphs.fair_cycles import CycleFinder, Streett, fair_part
from model_check.kernel.graphs.graph import BoolVector, MarkedGraph, explore_graph
from model_check.liveness.assumptions import Assumptions, Fairness
from model_check.liveness.lasso import Lasso, PathEdge, replayed_lasso
from model_check.liveness.marks import (
    FAILURES,
    UNCHANGED,
    UNSTABLE,
    FailureKind,
    fairness_conditions,
    state_marks,
    step_marks,
)
from model_check.liveness.quotient import Quotient, TermQuotient, ViewQuotient
from model_check.liveness.servers import OutsideModel, TimedServers
from model_check.liveness.timing import QuietState, TimingNetwork
from model_check.support.deadline import REPLAY_GRACE, Deadline

type LivenessVerdict = Literal["live", "violated", "inconclusive"]

STARTS = 192
BATCH = 12
"""Cycles are tried from this many states, the nearest first; within a batch, the shortest first."""


@dataclass(frozen=True, slots=True)
class LivenessFailure:
    """A fair run in which the cluster never gets a leader that stays and commits."""

    kind: FailureKind
    fairness: Fairness
    """A strongly fair run is also weakly fair."""
    is_permanent: bool
    """Whether it is known that no order of timeouts leads from its cycle to a stable leader."""
    lasso: Lasso


@dataclass(slots=True)
class LivenessResult:
    """The result of a check."""

    assumptions: Assumptions
    has_term_quotient: bool
    failures: list[LivenessFailure] = field(default_factory=list)
    """One of each kind that was found."""
    states: int = 0
    transitions: int = 0
    changes: int = 0
    """The most changes of the members that a run has committed."""
    seconds: float = 0.0
    stopped_by: str | None = None
    """Why there may be failures of other kinds, as in "stopped by ..."."""

    @property
    def verdict(self) -> LivenessVerdict:
        """``live`` only if every fair run under the assumptions was considered."""
        if self.failures:
            return "violated"
        return "live" if self.stopped_by is None else "inconclusive"


def check_liveness(
    servers: TimedServers, assumptions: Assumptions, budget: Budget = UNLIMITED
) -> LivenessResult:
    """Search for a failure of each kind."""
    budget, deadline = budget.begun()
    started = time.monotonic()
    result = LivenessResult(assumptions, servers.has_term_quotient)
    try:
        servers.require(assumptions)
        network = TimingNetwork(servers, assumptions)
        # If terms cannot be renumbered, they are bounded. If that search is cut off, a second one
        # looks for lassos among similar states.
        for kind in (TermQuotient,) if servers.has_term_quotient else (Quotient, ViewQuotient):
            deadline.check()
            search = _CycleSearch(kind(network), budget, deadline, result)
            with deadline.finishing(REPLAY_GRACE):
                search.add_failures()
            if result.stopped_by is None:
                break
        if network.operator.count and not result.changes and result.verdict == "live":
            result.stopped_by = "bounds or links with which the members never change"
    except OutsideModel as error:
        result.stopped_by = str(error)
    except KeyboardInterrupt as interrupt:
        result.stopped_by = deadline.interrupted(interrupt)
    result.seconds = time.monotonic() - started
    return result


def edges_from(quotient: Quotient, state: QuietState) -> Iterator[tuple[int, QuietState]]:
    """The marks and the target of each edge from a representative."""
    network = quotient.network
    common = state_marks(network, state)
    for stimulus in network.stimuli(state):
        for after in network.take(state, stimulus):
            marks = common | step_marks(network, state, stimulus, after)
            for target in quotient.targets(state, after):
                yield marks, target


class _CycleSearch:
    """The graph of one quotient. Its figures and failures are added to ``result``."""

    def __init__(
        self, quotient: Quotient, budget: Budget, deadline: Deadline, result: LivenessResult
    ) -> None:
        self._quotient = quotient
        self._deadline = deadline
        self._result = result
        initial = quotient.representative(quotient.network.initial())
        self._explored = explore_graph(initial, lambda state: edges_from(quotient, state), budget)
        graph = self._explored.graph
        result.states += graph.size
        result.transitions += len(graph)
        result.stopped_by = result.stopped_by or self._explored.stopped_by or quotient.cut_by
        if (operator := quotient.network.operator).count:
            numbers = {each for at in range(graph.size) for each in self._explored.states[at].nodes}
            states = quotient.network.states(tuple(numbers))
            done = (operator.done(each.log, each.commit_index) for each in states)
            result.changes = max(result.changes, *done)

    def add_failures(self) -> None:
        result = self._result
        graph = self._explored.graph
        self._deadline.check()
        assumed = fairness_conditions(result.assumptions, result.assumptions.fairness)
        # Only the cycles after the change of the links count.
        fair = fair_part(graph.only(~graph.having(UNCHANGED)), assumed)
        # A state is trapped if no run from it reaches a stable leader. Only a whole graph shows
        # that.
        trapped = np.zeros(graph.size, np.bool_)
        if result.stopped_by is None:
            assert len(fair), "every run can be continued fairly, or 'live' would be vacuous"
            stable = fair_part(fair.only(~fair.having(UNSTABLE)), assumed)
            trapped = ~graph.reaching(stable.sources)
        for kind, pattern in FAILURES.items():
            if any(each.kind == kind for each in result.failures):
                continue
            recurring = [Streett(response=marks) for marks in pattern.recurring]
            failing = fair_part(fair.only(~fair.having(pattern.never)), assumed + recurring)
            if not len(failing):
                continue
            failure = self._worst(kind, failing, recurring, trapped)
            if failure is not None:
                result.failures.append(failure)
            elif result.stopped_by is None:
                result.stopped_by = f"a possible {kind} that could not be replayed with true terms"

    def _worst(
        self, kind: FailureKind, failing: MarkedGraph, recurring: list[Streett], trapped: BoolVector
    ) -> LivenessFailure | None:
        """A permanent failure if there is one, or else a strongly fair one, or else any."""
        assumptions = self._result.assumptions
        is_trapped = trapped[failing.sources]
        levels: tuple[Fairness, ...] = "strong", assumptions.fairness
        for fairness in dict.fromkeys(levels):
            conditions = fairness_conditions(assumptions, fairness) + recurring
            for is_permanent in (True, False):
                fair = fair_part(failing.only(is_trapped == is_permanent), conditions)
                lasso = self._lasso(fair, conditions)
                if lasso is not None:
                    return LivenessFailure(kind, fairness, is_permanent, lasso)
        return None

    def _lasso(self, fair: MarkedGraph, conditions: Sequence[Streett]) -> Lasso | None:
        finder = CycleFinder(fair, conditions)
        starts: list[int] = np.unique(fair.sources)[:STARTS].tolist()
        for first in range(0, len(starts), BATCH):
            cycles = {start: finder.through(start) for start in starts[first : first + BATCH]}
            for start, cycle in sorted(cycles.items(), key=lambda item: len(item[1])):
                self._deadline.check()
                stem = self._path(self._explored.graph, self._explored.path_to(start))
                lasso = replayed_lasso(self._quotient, stem, self._path(fair, cycle))
                if lasso is not None:
                    return lasso
        return None

    def _path(self, graph: MarkedGraph, edges: Iterable[int]) -> list[PathEdge]:
        states = self._explored.states
        return [PathEdge(int(graph.marks[each]), states[graph.targets[each]]) for each in edges]
