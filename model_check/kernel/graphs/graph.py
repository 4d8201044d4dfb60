"""A state graph in NumPy arrays, for checks of liveness, which need the edges as well as the
states.

`explore_graph` builds it breadth-first. Each edge carries *marks*: up to 63 facts about it, as
bits, such as "a message is delivered". `fair_cycles` states its conditions of fairness by these
marks.
"""

from array import array
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from model_check.kernel.explore import UNLIMITED, Budget
from model_check.kernel.interning import Numbering
from model_check.support.stop_reason import StopReason

type IntVector = NDArray[np.int64]
type BoolVector = NDArray[np.bool_]

MAX_EDGES = 10_000_000
"""The default limit. An edge takes 24 bytes, and a search makes a few copies of it."""


@dataclass(frozen=True, eq=False)
class MarkedGraph:
    """States from 0 to ``size - 1``, and edges in ascending order of their sources."""

    size: int
    sources: IntVector
    targets: IntVector
    marks: IntVector

    def __len__(self) -> int:
        return len(self.sources)

    def having(self, marks: int) -> BoolVector:
        """For each edge, whether it has one of ``marks``."""
        return (self.marks & marks).astype(np.bool_)

    def only(self, edges: BoolVector) -> MarkedGraph:
        """The same states, with these edges alone."""
        return MarkedGraph(self.size, self.sources[edges], self.targets[edges], self.marks[edges])

    def offsets(self) -> IntVector:
        """The edges of state ``s`` are those from ``offsets[s]`` to before ``offsets[s + 1]``."""
        return np.searchsorted(self.sources, np.arange(self.size + 1))

    def reaching(self, goals: IntVector) -> BoolVector:
        """For each state, whether it is one of ``goals`` or has a path to one: backward search."""
        order = np.argsort(self.targets)
        reverse = MarkedGraph(
            self.size, self.targets[order], self.sources[order], self.marks[order]
        )
        offsets = reverse.offsets()
        reached = np.zeros(self.size, np.bool_)
        frontier = np.unique(goals)
        while len(frontier):
            reached[frontier] = True
            # List the edges of all frontier states at once: each has a range of ``counts`` edges.
            counts = offsets[frontier + 1] - offsets[frontier]
            edges = np.repeat(offsets[frontier + 1] - counts.cumsum(), counts)
            found = reverse.targets[edges + np.arange(len(edges))]
            frontier = np.unique(found[~reached[found]])
        return reached


@dataclass(frozen=True, eq=False)
class ExploredGraph[V: Hashable]:
    """The reachable states, numbered breadth first from the initial one, and their edges."""

    states: Numbering[V]
    graph: MarkedGraph
    parents: array[int]
    """For each state but the initial one, the edge by which it was first reached."""
    stopped_by: str | None
    """Why some states were not expanded, as in "stopped by ..."; None if all were."""

    def path_to(self, state: int) -> list[int]:
        """The edges of a shortest path from the initial state."""
        edges = []
        while state:
            edges.append(self.parents[state])
            state = int(self.graph.sources[edges[-1]])
        return edges[::-1]


def explore_graph[V: Hashable](
    initial: V,
    successors: Callable[[V], Iterable[tuple[int, V]]],
    budget: Budget = UNLIMITED,
    max_edges: int = MAX_EDGES,
) -> ExploredGraph[V]:
    """Explore from ``initial``. ``successors`` gives the marks and the target of each edge.

    Limits are checked before each state is expanded. ``budget.max_memory`` has no effect.
    """
    budget, deadline = budget.begun()
    states: Numbering[V] = Numbering()
    source = states.number(initial)
    # Three numbers for each edge: its source, its target and its marks.
    edges = array("q")
    parents = array("q", [-1])
    stopped_by: str | None = None
    try:
        while source < len(states):
            deadline.check()
            if budget.max_states is not None and len(states) > budget.max_states:
                stopped_by = StopReason("states", f"the limit of {budget.max_states:,} states")
                break
            if len(edges) > 3 * max_edges:
                stopped_by = f"the limit of {max_edges:,} edges"
                break
            for marks, after in successors(states[source]):
                target = states.number(after)
                if target == len(parents):
                    parents.append(len(edges) // 3)
                edges.extend((source, target, marks))
            source += 1
    except KeyboardInterrupt as interrupt:
        stopped_by = deadline.interrupted(interrupt)
    columns = np.frombuffer(edges, np.int64).reshape(-1, 3).T.copy()
    return ExploredGraph(states, MarkedGraph(len(states), *columns), parents, stopped_by)
