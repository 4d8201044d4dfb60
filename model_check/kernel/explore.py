"""The reference engine: plain breadth-first search. It defines what the figures mean.

- ``states``: the reachable states. The monitor's memory is part of a state.
- ``transitions``: the actions enabled in these states, including those that lead back to the same
  state.
- ``depth``: the largest distance of a state from the initial state, in actions.

Breadth-first search reaches every state on a shortest path, so a counterexample is shortest. After
a violation, the search completes the current level, so that the figures do not depend on the order
of expansion. Of all violations found on that level, the one of the lowest rank is reported. A state
that is only reached by steps that violate a property is not counted.
"""

from __future__ import annotations

import gc
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Generic, Literal, TypeAlias, TypeVar

from model_check.kernel.actions import Action
from model_check.kernel.contracts import impure_system
from model_check.kernel.deadline import COMPILING as COMPILING
from model_check.kernel.deadline import RESUMING as RESUMING
from model_check.kernel.deadline import Deadline
from model_check.kernel.monitor import Violation
from model_check.kernel.network import Q
from model_check.kernel.node import M
from model_check.kernel.stop_reason import out_of_states
from model_check.kernel.system import State, Successor, System
from spec.property_forms import E, H, O, S

T = TypeVar("T")

Verdict: TypeAlias = Literal["holds", "violated", "inconclusive"]


class AsymmetryError(ValueError):
    """Symmetry reduction is impossible. The message says why, such as what a renaming changes."""


class UnsoundReductionError(ValueError):
    """A reduction relied on a claim of the node that is wrong.

    Either a message declared dead still has an effect, or `Node.simulates` is not transitive.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class Budget:
    """The limits of an exploration; None for no limit."""

    max_states: int | None = None
    """The number of states that may be stored."""
    max_memory: int | None = None
    """Bytes of memory that the process may use; if None, three quarters of what the machine has
    free. The reference engine ignores this limit."""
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
class Exploration(Figures, Generic[E, M]):
    """The result of an exploration."""

    verdict: Verdict = "inconclusive"
    stopped_by: str | None = None
    """Why the exploration ended early, if it did, as in "stopped by ..."."""
    violation: Violation | None = None
    actions: list[Action[E, M]] = field(default_factory=list)
    """The run to the violation."""


Parents: TypeAlias = dict[State[S, Q, H], State[S, Q, H] | None]
"""Every state found, with the state that it was first reached from."""

Recorder: TypeAlias = Callable[["State[S, Q, H]", "Action[E, M]", "State[S, Q, H]"], None]
"""Called for every transition: state, action, next state."""


PROGRESS_INTERVAL = 4096
"""Transitions between two reports of progress."""
DEADLINE_INTERVAL = 64
"""Transitions between two checks of the deadline: few, since the step function may be slow."""


def ignore(_: object) -> None:
    """The progress callback that does nothing."""


def explore(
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
    found: Exploration[E, M] = Exploration(violation=system.initial_violation())
    parents: Parents[S, Q, H] = {system.initial(): None}
    last: tuple[State[S, Q, H], Action[E, M]] | None = None

    def update_figures() -> None:
        found.states = found.orbits = len(parents)
        found.seconds = time.monotonic() - started

    with without_garbage_collection():
        try:
            for before, action, after, violation, reached in _breadth_first(
                system, parents, found, budget
            ):
                found.transitions += 1
                for milestone in reached:
                    found.reached.setdefault(milestone, found.depth + 1)
                if record is not None:
                    record(before, action, after)
                if violation is not None and _precedes(system, violation, found.violation):
                    found.violation, last = violation, (before, action)
                if found.transitions % DEADLINE_INTERVAL == 0:
                    deadline.check()
                if found.transitions % PROGRESS_INTERVAL == 0:
                    update_figures()
                    on_progress(found)
            _check_pure(system, parents, found, deadline)
        except KeyboardInterrupt as interrupt:
            found.stopped_by = deadline.interrupted(interrupt)
        update_figures()
        if last is not None:
            before, action = last
            with deadline.finishing():
                found.actions = [*_path(system, parents, before), action]
            found.depth = len(found.actions)
        parents.clear()  # before the garbage collector is enabled, and traverses it
    found.verdict = verdict(found)
    return found


def _check_pure(
    system: System[S, E, O, M, Q, H],
    parents: Parents[S, Q, H],
    found: Exploration[E, M],
    deadline: Deadline,
) -> None:
    """Check that the system consists of pure functions, unless the search was stopped early."""
    if found.stopped_by is None:
        with deadline.phase("repeating some steps"):
            system.check_pure(parents, deadline.check, are_all=found.violation is None)


def verdict(found: Exploration[E, M]) -> Verdict:
    """The verdict of an exploration that has ended."""
    if found.violation is not None:
        return "violated"
    return "holds" if found.stopped_by is None else "inconclusive"


def _precedes(
    system: System[S, E, O, M, Q, H], violation: Violation, known: Violation | None
) -> bool:
    return known is None or system.monitor.rank(violation) < system.monitor.rank(known)


@contextmanager
def without_garbage_collection() -> Iterator[None]:
    """Disable the garbage collector, which would traverse all states again and again.

    The search creates no cyclic garbage.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


def _breadth_first(
    system: System[S, E, O, M, Q, H],
    parents: Parents[S, Q, H],
    found: Exploration[E, M],
    budget: Budget,
) -> Iterator[tuple[State[S, Q, H], *Successor[E, M, S, Q, H]]]:
    """Yield every transition in breadth-first order, and add the states found to ``parents``.

    Ends after the level on which the caller records a violation in ``found``, or as soon as
    ``found.stopped_by`` is set.
    """
    frontier = list(parents)
    while frontier and found.violation is None:
        discovered: list[State[S, Q, H]] = []
        for expanded, state in enumerate(frontier):
            found.frontier = len(frontier) - expanded + len(discovered)
            for action, after, violation, reached in system.successors(state):
                yield state, action, after, violation, reached
                if found.stopped_by is not None:
                    return
                if violation is None and after is not state and after not in parents:
                    if len(parents) == budget.max_states:
                        found.stopped_by = out_of_states(budget.max_states)
                        return
                    parents[after] = state
                    discovered.append(after)
        frontier = discovered
        found.frontier = len(frontier)
        found.depth += bool(frontier)


def require_first(candidates: Iterator[T], state: object) -> T:
    """The first of ``candidates``: the transitions from ``state`` that lead where one led before.

    Raises:
        ContractError: if there is none: ``state`` no longer has the successors that it had.
    """
    first = next(candidates, None)
    if first is None:
        raise impure_system(state)
    return first


def _path(
    system: System[S, E, O, M, Q, H], parents: Parents[S, Q, H], state: State[S, Q, H]
) -> list[Action[E, M]]:
    """The actions of a shortest run to ``state``, found by expanding each parent again."""
    actions: list[Action[E, M]] = []
    while (parent := parents[state]) is not None:
        candidates = (action for action, after, *_ in system.successors(parent) if after == state)
        actions.append(require_first(candidates, parent))
        state = parent
    return actions[::-1]
