"""The reference engine: `model_check.kernel.graph_search` within a budget, and its figures.

It defines what the figures of all engines mean:

- ``states``: the reachable states. The monitor's memory is part of a state.
- ``transitions``: the actions enabled in these states, including those that lead back to the same
  state.
- ``depth``: the largest distance of a state from the initial state, in actions.

Breadth-first search reaches every state on a shortest path, so a counterexample is shortest. After
a violation, the search completes the current level, so that the figures do not depend on the order
of expansion. Of all violations found on that level, the one of the lowest rank is reported. A state
that is only reached by steps that violate a property is not counted.
"""

import sys
import time
from collections.abc import Callable, Collection, Hashable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Literal

from model_check.kernel.actions import Action
from model_check.kernel.contracts import impure_system
from model_check.kernel.monitor import Violation
from model_check.kernel.system import State, System
from model_check.support.deadline import COMPILING as COMPILING
from model_check.support.deadline import RESUMING as RESUMING
from model_check.support.deadline import Deadline, interrupts_deferred
from model_check.support.garbage import without_garbage_collection
from model_check.support.stop_reason import out_of_states

if TYPE_CHECKING:
    from model_check.kernel.graph_search import GraphSearch


type Verdict = Literal["holds", "violated", "inconclusive"]


class AsymmetryError(ValueError):
    """Symmetry reduction is impossible. The message says why, such as what a renaming changes."""


class UnsoundReductionError(ValueError):
    """A reduction relied on a claim of the node that is wrong.

    Either a message that was dropped still has an effect, or `Node.simulates` is not transitive.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class Budget:
    """The limits of an exploration; None for no limit."""

    max_states: int | None = None
    """The number of states that may be stored."""
    max_memory: int | None = None
    """Bytes of memory that the process may use; if None, three quarters of what the machine has
    free."""
    spill: Path | None = None
    """A directory in which the compiled engine keeps its states, so that they may exceed the
    memory: see `model_check.kernel.engine.storage`."""
    deadline: Deadline | None = None
    """Shared by everything that is done with this budget, such as several explorations."""

    def begun(self) -> tuple[Budget, Deadline]:
        """This budget with a deadline, which never expires if none was set; and that deadline."""
        deadline = self.deadline or Deadline()
        return replace(self, deadline=deadline), deadline


UNLIMITED = Budget()


@dataclass(frozen=True, slots=True, kw_only=True)
class Beam:
    """A beam search, which skips most states to get deeper: see `model_check.kernel.engine.beam`.

    The result is determined by the seed and the number of workers.

    Raises:
        ValueError: if the width is below 1, or the seed negative.
    """

    width: int = 100
    """The number of states that are expanded at each depth, of those with equal views."""
    seed: int = 0

    def __post_init__(self) -> None:
        if self.width < 1:
            raise ValueError(f"the width of a beam must be at least 1, not {self.width}")
        if self.seed < 0:
            raise ValueError(f"the seed must not be negative: {self.seed}")


@dataclass(slots=True, kw_only=True)
class KernelCounters:
    """The work of the compiled engine's kernels since the search was started or resumed."""

    probes: int = 0
    """The successors that were looked up among the stored states."""
    expanding: float = 0.0
    storing: float = 0.0
    """Both in processor seconds."""
    supersteps: int = 0
    row_bytes: int = 0
    table_bytes: int = 0
    """On Ray only: the supersteps, the bytes between all actors, and those of tables to each."""


@dataclass(slots=True, kw_only=True)
class Figures:
    """The figures of an exploration, so far or in the end."""

    states: int = 0
    transitions: int = 0
    depth: int = 0
    frontier: int = 0
    """States that are stored but not yet expanded; 0 after a complete exploration."""
    seconds: float = 0.0
    orbits: int = 0
    """States stored: with symmetry reduction, one for each orbit. The symbolic engine stores
    control states and vertices of decision diagrams."""
    control_states: int | None = None
    """The number of control states, if the engine was the symbolic one."""
    renamings: int = 1
    """The size of the symmetry group that was used; 1 without symmetry reduction."""
    workers: int = 1
    core_calls: int = 0
    """The number of calls of the node's step function."""
    state_bytes: int | None = None
    """Bytes of memory for the stored states, including parents and hash index."""
    memory_bytes: int | None = None
    """Bytes of memory of the whole process."""
    kernels: KernelCounters = field(default_factory=KernelCounters, compare=False)
    reached: dict[str, int] = field(default_factory=dict)
    """The milestones reached, each with the smallest number of actions that it takes."""
    is_reduced: bool = False
    """Whether the figures are those of a space that was reduced other than by symmetry."""
    beam: Beam | None = None
    """The beam search that skipped states, if one did."""
    is_shortest: bool = True
    """Whether a run to a violation is a shortest one."""
    notes: list[str] = field(default_factory=list)
    """Remarks on how the system was explored."""


@dataclass(slots=True, kw_only=True)
class Exploration[E: Hashable, M: Hashable](Figures):
    """The result of an exploration."""

    verdict: Verdict = "inconclusive"
    stopped_by: str | None = None
    """Why the exploration ended early, if it did, as in "stopped by ..."."""
    violation: Violation | None = None
    actions: list[Action[E, M]] = field(default_factory=list)
    """The run to the violation."""


type Recorder[S: Hashable, Q: Hashable, H: Hashable, E: Hashable, M: Hashable] = Callable[
    [State[S, Q, H], Action[E, M], State[S, Q, H]], None
]
"""Called for every transition: state, action, next state."""


PROGRESS_INTERVAL = 4096
"""Transitions between two reports of progress."""
DEADLINE_INTERVAL = 64
"""Transitions between two checks of the deadline: few, since the step function may be slow."""


def ignore(_: object) -> None:
    """The progress callback that does nothing."""


def explore[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
    budget: Budget = UNLIMITED,
    *,
    on_progress: Callable[[Figures], None] = ignore,
    record: Recorder[S, Q, H, E, M] | None = None,
) -> Exploration[E, M]:
    """Explore the state space of ``system`` until a violation is found or ``budget`` is exhausted.

    ``on_progress`` is called regularly with the figures so far. An interrupt (Ctrl-C) ends the
    exploration like an exhausted budget, with a report of what was found.

    Raises:
        ContractError: if ``system`` breaks a contract.
    """
    started = time.monotonic()
    budget, deadline = budget.begun()
    with interrupts_deferred():  # importing networkx would slow the start of every command
        from model_check.kernel.graph_search import GraphSearch

    search = GraphSearch(system)
    tally = _Tally(search, budget, started)
    found = tally.found
    with without_garbage_collection():
        try:
            for before, action, after, violation, reached in search.transitions():
                tally.count(after, violation, reached)
                if record is not None:
                    record(before, action, after)
                if found.transitions % DEADLINE_INTERVAL == 0:
                    deadline.check()
                if found.transitions % PROGRESS_INTERVAL == 0:
                    tally.check_memory()
                    on_progress(tally.updated())
                if found.stopped_by is not None:
                    break
            else:
                with deadline.phase("repeating some steps"):
                    are_all = search.violation is None
                    system.check_pure(tally.states(), deadline.check, are_all=are_all)
        except KeyboardInterrupt as interrupt:
            found.stopped_by = deadline.interrupted(interrupt)
        with deadline.finishing():
            tally.updated()
            found.actions = search.counterexample()
            found.depth = len(found.actions) or found.depth
            search.graph.clear()  # before the garbage collector is enabled, and traverses it
    found.verdict = verdict(found)
    return found


class _Tally[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """Keeps the figures of ``search`` in `found`, and sets ``stopped_by`` at a limit of size."""

    def __init__(self, search: GraphSearch[S, E, O, M, Q, H], budget: Budget, started: float):
        self.found: Exploration[E, M] = Exploration()
        self._search = search
        self._budget = budget
        self._started = started
        self._most_states = budget.max_states or sys.maxsize
        self._most_memory: int | None = None
        self._uncounted: set[State[S, Q, H]] = set()
        """The vertices to which only steps with a violation lead."""

    def count(
        self, after: State[S, Q, H], violation: Violation | None, reached: tuple[str, ...]
    ) -> None:
        """Count the transition that the search has just added."""
        found = self.found
        graph = self._search.graph
        found.transitions += 1
        for milestone in reached:
            found.reached.setdefault(milestone, self._search.depth + 1)
        if violation is None:
            self._uncounted.discard(after)
        # A new state, to which only this violating step leads so far.
        elif graph.nodes[after]["depth"] > self._search.depth and graph.in_degree(after) == 1:
            self._uncounted.add(after)
        if len(graph) - len(self._uncounted) > self._most_states:
            found.stopped_by = out_of_states(self._most_states)

    def check_memory(self) -> None:
        """Stop if the process has used up its memory."""
        if sys.platform != "emscripten":  # a browser has no psutil
            from model_check.support.machine import describe_memory_limit, memory_limit, memory_used

            self._most_memory = self._most_memory or memory_limit(self._budget.max_memory)
            if memory_used() > self._most_memory:
                self.found.stopped_by = describe_memory_limit(self._most_memory)

    def states(self) -> Collection[State[S, Q, H]]:
        """The states that count."""
        graph = self._search.graph
        return [it for it in graph if it not in self._uncounted] if self._uncounted else graph

    def updated(self) -> Exploration[E, M]:
        """`found`, with the figures so far."""
        found = self.found
        search = self._search
        uncounted = len(self._uncounted)
        found.states = found.orbits = min(len(search.graph) - uncounted, self._most_states)
        found.frontier = len(search.frontier) - uncounted
        found.depth = search.depth
        found.violation = search.violation
        found.seconds = time.monotonic() - self._started
        return found


def verdict[E: Hashable, M: Hashable](found: Exploration[E, M]) -> Verdict:
    """The verdict of an exploration that has ended."""
    if found.violation is not None:
        return "violated"
    return "holds" if found.stopped_by is None else "inconclusive"


def require_first[T](candidates: Iterator[T], state: object) -> T:
    """The first of ``candidates``: the transitions from ``state`` that lead where one led before.

    Raises:
        ContractError: if there is none: ``state`` no longer has the successors that it had.
    """
    first = next(candidates, None)
    if first is None:
        raise impure_system(state)
    return first
