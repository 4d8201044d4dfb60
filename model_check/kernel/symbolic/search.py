"""The main loop of ``--engine symbolic``, for systems whose states differ mostly in their messages.

A *control state* is a global state without its messages in flight. Each is stored once, with the
set of all *vectors* of link contents that are reachable with it, as a decision diagram. A step maps
a whole set to the next control state. If that one's set grows, it is expanded again, until a fixed
point is reached or a property is violated. The package's docstring says why this is exact.
"""

import gc
import time
from collections import deque
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, field
from typing import cast

from model_check.kernel.actions import Deliver
from model_check.kernel.contracts import ContractError
from model_check.kernel.explore import UNLIMITED, Budget, Exploration, Figures, ignore, verdict
from model_check.kernel.interning import InternedSystem
from model_check.kernel.monitor import Violation
from model_check.kernel.network import Network
from model_check.kernel.symbolic.control import (
    MOST_SYMBOLIC_NODES,
    ControlGraph,
    ControlState,
    ControlStep,
)
from model_check.kernel.symbolic.diagrams import ALL_IDLE, NO_VECTORS, Vectors
from model_check.kernel.symbolic.links import LOSS
from model_check.kernel.symbolic.runs import run_within
from model_check.kernel.system import System
from model_check.support.deadline import REPLAY_GRACE
from model_check.support.garbage import without_garbage_collection
from model_check.support.machine import describe_memory_limit, memory_limit, memory_used
from model_check.support.stop_reason import out_of_states

SPARE_VERTICES = 1 << 19
"""Unused vertices are freed when there are this many more than twice those last in use."""
PROGRESS_INTERVAL = 64
"""Checks of the deadline between two checks of the memory, and reports of progress."""


class _BudgetExhausted(Exception):
    """The message is the reason, as in "stopped by ..."."""


@dataclass(slots=True)
class _StoredControl:
    """A control state, and all that is known of it."""

    depth: int
    vectors: Vectors = NO_VECTORS
    sources: list[ControlState] = field(default_factory=list)
    """The control states whose steps have added vectors; first the one where it was found."""
    is_pending: bool = False
    states: int = 0
    """The states that it contributed to the totals at its last expansion; `transitions` is
    analogous."""
    transitions: int = 0


def explore[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
    budget: Budget = UNLIMITED,
    *,
    on_progress: Callable[[Figures], None] = ignore,
) -> Exploration[E, M]:
    """Explore the state space of ``system`` until a violation is found or ``budget`` is exhausted.

    `Budget.max_states` limits the control states.

    Raises:
        ContractError: if ``system`` breaks a contract, or exceeds `MOST_SYMBOLIC_NODES`.
        ValueError: if the links of its network are not independent.
    """
    if not system.network.has_independent_links:
        raise ValueError("the symbolic engine needs a network whose links are independent")
    if system.node.count > MOST_SYMBOLIC_NODES:
        raise ContractError(f"at most {MOST_SYMBOLIC_NODES} nodes, not {system.node.count}")
    budget, deadline = budget.begun()
    with without_garbage_collection():
        search = _SymbolicSearch(system, budget, on_progress)
        found = search.run()
        # Freeing it takes long enough for the deadline's signal to come, and discard the result.
        with deadline.finishing():
            del search
            gc.collect(0)
    return found


class _SymbolicSearch[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """One exploration."""

    def __init__(
        self,
        system: System[S, E, O, M, Q, H],
        budget: Budget,
        on_progress: Callable[[Figures], None],
    ) -> None:
        self._started = time.monotonic()
        self._system = InternedSystem(system)
        self._found: Exploration[E, M] = Exploration(violation=system.initial_violation())
        self._budget, self._deadline = budget.begun()
        self._memory = memory_limit(budget.max_memory)
        self._on_progress = on_progress
        self._checks = 0
        # A network never inspects a message, so it can carry numbers instead.
        network = cast("Network[int, Hashable]", system.network)
        self._graph = ControlGraph(self._system, network, self._check_budget)
        self._diagrams = self._graph.diagrams
        self._vertices = 0
        """The number of vertices in use when they were last counted."""
        self._stored: dict[ControlState, _StoredControl] = {}
        self._pending: deque[ControlState] = deque()
        """First in, first out. Taking the oldest control state first saves some expansions, but
        lets a cycle among early ones delay a violation that is only a few steps away."""

    def run(self) -> Exploration[E, M]:
        """Search until the end, and return the result."""
        found = self._found
        found.is_shortest = False
        try:
            self._search()
        except KeyboardInterrupt as interrupt:
            found.stopped_by = self._deadline.interrupted(interrupt)
        except _BudgetExhausted as exhausted:
            (found.stopped_by,) = exhausted.args
        with self._deadline.finishing():
            self._update_figures()
            found.verdict = verdict(found)
            self._diagrams.collect([])  # faster than the garbage collector
        return found

    def _search(self) -> None:
        graph = self._graph
        diagrams = self._diagrams
        self._add(graph.initial, diagrams.image(graph.initial_relation, ALL_IDLE), None)
        while self._pending and self._found.violation is None:
            self._expand(self._pending.popleft())
            self._check_budget()
            if len(diagrams) > 2 * self._vertices + SPARE_VERTICES:
                self._collect()
        self._collect()
        with self._deadline.phase("repeating some steps"):
            self._system.check_pure((), self._deadline.check, are_all=False)

    def _add(self, control: ControlState, vectors: Vectors, source: ControlState | None) -> None:
        """Add ``vectors`` to the set of ``control``, which is expanded again if it grows."""
        stored = self._stored.get(control)
        if stored is None:
            if len(self._stored) == self._budget.max_states:
                raise _BudgetExhausted(out_of_states(len(self._stored)))
            depth = 0 if source is None else self._stored[source].depth + 1
            stored = self._stored[control] = _StoredControl(depth)
            self._found.depth = max(self._found.depth, depth)
        more = self._diagrams.union(stored.vectors, vectors)
        if more == stored.vectors:
            return
        stored.vectors = more
        if source is not None and source not in stored.sources:
            stored.sources.append(source)
        if not stored.is_pending:
            stored.is_pending = True
            self._pending.append(control)

    def _expand(self, control: ControlState) -> None:
        stored = self._stored[control]
        stored.is_pending = False
        steps = self._saturate(control, stored)
        self._count(stored, steps)
        violating = [(step.violation, step) for step in steps if step.violation is not None]
        if violating:
            rank = self._system.monitor.rank
            self._report(control, *min(violating, key=lambda each: rank(each[0])))
            return
        for step in steps:
            if step.target != control:
                self._add(step.target, self._diagrams.image(step.relation, stored.vectors), control)

    def _saturate(self, control: ControlState, stored: _StoredControl) -> list[ControlStep]:
        """Close a set under the steps that stay in its control state, or until one violates a
        property. Returns all steps that are enabled then."""
        diagrams = self._diagrams
        while True:
            steps = list(self._graph.steps(control, stored.vectors))
            if any(step.violation is not None for step in steps):
                return steps
            enabled = diagrams.actions[stored.vectors].keys()
            loops = frozenset(step.relation for step in steps if step.target == control)
            stored.vectors = diagrams.closure(loops, stored.vectors)
            if diagrams.actions[stored.vectors].keys() == enabled:
                return steps

    def _count(self, stored: _StoredControl, steps: list[ControlStep]) -> None:
        """Bring the totals up to date with the states and transitions of one control state."""
        found = self._found
        diagrams = self._diagrams
        states = diagrams.sizes[stored.vectors]
        enabled = diagrams.actions[stored.vectors]
        transitions = enabled.get(LOSS, 0)
        for step in steps:
            action = step.action
            transitions += enabled[action.message] if isinstance(action, Deliver) else states
            for milestone in step.reached:
                found.reached.setdefault(milestone, stored.depth + 1)
        found.states += states - stored.states
        found.transitions += transitions - stored.transitions
        stored.states = states
        stored.transitions = transitions

    def _collect(self) -> None:
        kept = self._diagrams.collect([each.vectors for each in self._stored.values()])
        for stored, vectors in zip(self._stored.values(), kept, strict=True):
            stored.vectors = vectors
        self._vertices = len(self._diagrams)

    # --- results -----------------------------------------------------------------------------

    def _report(self, control: ControlState, violation: Violation, last: ControlStep) -> None:
        """Record a violation with a run to it. Without a run, it does not count."""
        found = self._found
        deadline = self._deadline
        # This note stays only if the reconstruction is interrupted.
        found.notes.append(f"{violation.property} is violated, but no run to that was built")
        with deadline.finishing(REPLAY_GRACE), deadline.phase("reconstructing the run"):
            runs = (run_within(self._graph, each, control, last) for each in self._regions(control))
            found.actions = [self._system.original(each) for each in next(filter(None, runs))]
        found.violation = violation
        found.depth = len(found.actions)
        found.notes.pop()

    def _regions(self, end: ControlState) -> Iterator[dict[ControlState, Vectors]]:
        """The sets of control states in which to search for a run to ``end``.

        The first is the path by which ``end`` was discovered, which is small and often suffices.
        The second has all control states that contributed to its vectors, and always suffices.
        """
        for most_sources in (1, None):
            region = {}
            queue = [end]
            for control in queue:
                if control not in region:
                    region[control] = self._stored[control].vectors
                    queue += self._stored[control].sources[:most_sources]
            yield region

    def _check_budget(self) -> None:
        self._deadline.check()
        self._checks += 1
        if self._checks % PROGRESS_INTERVAL == 0:
            self._update_figures()
            self._on_progress(self._found)
            if memory_used() > self._memory:
                raise _BudgetExhausted(describe_memory_limit(self._memory))

    def _update_figures(self) -> None:
        found = self._found
        found.seconds = time.monotonic() - self._started
        found.control_states = len(self._stored)
        found.orbits = len(self._stored) + len(self._diagrams)
        found.frontier = len(self._pending)
        found.core_calls = self._system.core_calls
        found.memory_bytes = memory_used()
