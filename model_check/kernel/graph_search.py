"""The reference engine's algorithm: breadth-first search into a networkx graph.

A vertex is a state of the whole system: each node's state, the messages in flight, and the history
that the properties remember. An edge is an action: an event at a node, or the delivery or loss of a
message. `System.successors` takes each action by calling the node's step function, and checks the
properties on the result. With reductions, the system is a `ReducedSystem`, which has fewer actions.

The graph is the only store of the search: a state is new if the graph lacks it. If the frontier
runs empty without a violation, the graph has every reachable state, and the properties hold.

`model_check.kernel.explore` adds budgets and figures. `model_check.state_graph` returns the graph.
"""

from collections import deque
from collections.abc import Hashable, Iterator

import networkx as nx

from model_check.kernel.actions import Action
from model_check.kernel.monitor import Violation
from model_check.kernel.system import State, Successor, System


class GraphSearch[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """A search of ``system``, which advances as the caller iterates over `transitions`."""

    def __init__(self, system: System[S, E, O, M, Q, H]) -> None:
        self.system = system
        self.violation = system.initial_violation()
        """The violation to report: of those at the least depth, the first of the lowest rank."""
        self.graph: nx.MultiDiGraph[State[S, Q, H]] = nx.MultiDiGraph()
        initial = system.initial()
        self.graph.add_node(initial, depth=0)
        self.frontier = deque([initial])
        """The states whose actions are not all in the graph yet, nearest first."""
        self.depth = 0
        """The depth of the state that is being expanded."""
        self._violating_step: tuple[State[S, Q, H], Action[E, M]] | None = None
        self._violation_depth = None if self.violation is None else 0

    def transitions(
        self, *, until_violation: bool = True
    ) -> Iterator[tuple[State[S, Q, H], *Successor[E, M, S, Q, H]]]:
        """Add every transition to the graph, and yield it.

        With ``until_violation``, the search ends at the depth of the first violation. It completes
        that depth, so that its result does not depend on the order of the actions.
        """
        graph = self.graph
        frontier = self.frontier
        while frontier:
            before = frontier[0]
            self.depth = graph.nodes[before]["depth"]
            if until_violation and self.depth == self._violation_depth:
                return
            for action, after, violation, reached in self.system.successors(before):
                if after not in graph:
                    graph.add_node(after, depth=self.depth + 1)
                    frontier.append(after)
                graph.add_edge(before, after, action=action, violation=violation, reached=reached)
                if violation is not None and self._precedes(violation):
                    self.violation = violation
                    self._violating_step = (before, action)
                    self._violation_depth = self.depth + 1
                yield before, action, after, violation, reached
            frontier.popleft()

    def counterexample(self) -> list[Action[E, M]]:
        """The actions of a shortest path from the initial state to `violation`."""
        if self._violating_step is None:
            return []
        before, last = self._violating_step
        # Without a target, networkx takes the path found first, as the compiled engine does.
        path = nx.shortest_path(self.graph, source=self.system.initial())[before]
        return [*(self.graph.edges[u, v, 0]["action"] for u, v in nx.utils.pairwise(path)), last]

    def _precedes(self, violation: Violation) -> bool:
        """Whether to report ``violation``, just found, in place of the known violation."""
        if self.violation is None:
            return True
        rank = self.system.monitor.rank
        return self.depth + 1 == self._violation_depth and rank(violation) < rank(self.violation)
