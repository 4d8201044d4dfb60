"""Fair cycles: emptiness of Streett conditions, by the algorithm of Emerson and Lei.

An infinite run of a finite graph ends in one strongly connected component, and can take every edge
of it infinitely often. If the component has a request of some condition and no response, a fair run
takes those requests only finitely often. So they are removed, the components are computed again,
and so on until nothing changes. The edges that remain are those on fair cycles.

====================================  ==========================================
something happens infinitely often    ``Streett(response=happens)``
weak fairness of an action            ``Streett(response=taken | disabled)``
strong fairness of an action          ``Streett(request=enabled, response=taken)``
a natural number cannot only fall     ``Streett(request=falls, response=rises)``
====================================  ==========================================
"""

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from model_check.kernel.graphs.components import components
from model_check.kernel.graphs.graph import MarkedGraph


@dataclass(frozen=True, slots=True, kw_only=True)
class Streett:
    """A fairness condition: a run with infinitely many requests has infinitely many responses.

    Both fields are bit masks of marks. An edge is a request or a response if it has any mark of
    that mask. If ``request`` is None, every edge is a request.
    """

    request: int | None = None
    response: int

    def is_met(self, marks: int) -> bool:
        """Whether a cycle meets the condition if its edges together have ``marks``."""
        is_requested = self.request is None or marks & self.request
        return not is_requested or bool(marks & self.response)


def fair_part(graph: MarkedGraph, conditions: Sequence[Streett]) -> MarkedGraph:
    """The edges that lie on a cycle, not necessarily a simple one, that meets all conditions."""
    while len(graph):
        component = components(graph)
        graph = graph.only(component[graph.sources] == component[graph.targets])
        of_edge = component[graph.sources]
        marks = np.zeros(graph.size, np.int64)
        np.bitwise_or.at(marks, of_edge, graph.marks)
        # By edge: all marks that occur in its component.
        available = marks[of_edge]
        unfair = np.zeros(len(graph), np.bool_)
        for each in conditions:
            unanswered = available & each.response == 0
            unfair |= unanswered & (each.request is None or graph.having(each.request))
        if not unfair.any():
            break
        graph = graph.only(~unfair)
    return graph


class CycleFinder:
    """Finds short fair cycles in the `fair_part` of a graph. (The shortest is NP-hard to find.)"""

    def __init__(self, fair: MarkedGraph, conditions: Sequence[Streett]) -> None:
        self._conditions = conditions
        self._offsets: list[int] = fair.offsets().tolist()
        self._sources: list[int] = fair.sources.tolist()
        self._targets: list[int] = fair.targets.tolist()
        self._marks: list[int] = fair.marks.tolist()

    def through(self, start: int) -> list[int]:
        """The edges of a fair cycle from ``start``, which must have an edge.

        It goes to the nearest missing response until none is missing, and then back. The way back
        may make new requests, so this is repeated.
        """
        cycle: list[int] = []
        state = start
        marks = 0
        while True:
            missing = 0
            for each in self._conditions:
                missing |= 0 if each.is_met(marks) else each.response
            if cycle and state == start and not missing:
                return cycle
            for edge in self._path(state, missing, None if missing else start):
                cycle.append(edge)
                state = self._targets[edge]
                marks = marks | self._marks[edge]

    def _path(self, start: int, marks: int, goal: int | None) -> list[int]:
        """A shortest path whose last edge has one of ``marks`` or leads to ``goal``."""
        parents = {start: -1}
        queue = deque([start])
        while True:
            state = queue.popleft()
            for edge in range(self._offsets[state], self._offsets[state + 1]):
                target = self._targets[edge]
                if self._marks[edge] & marks or target == goal:
                    path = [edge]
                    while (source := self._sources[path[-1]]) != start:
                        path.append(parents[source])
                    return path[::-1]
                if target not in parents:
                    parents[target] = edge
                    queue.append(target)
