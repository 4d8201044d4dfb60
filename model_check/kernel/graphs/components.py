"""Strongly connected components: by networkx for small graphs, in compiled code for large ones.

Each function returns a number below ``graph.size`` for each state. Two states have the same number
exactly if each can reach the other. The libraries are imported late, since that takes longer than
most searches.
"""

import numpy as np

from model_check.kernel.graphs.graph import IntVector, MarkedGraph
from model_check.support.deadline import interrupts_deferred

SMALL = 5_000
"""The most edges of a graph for which the compiled code is not loaded."""


def components(graph: MarkedGraph) -> IntVector:
    """The component of each state."""
    return by_networkx(graph) if len(graph) <= SMALL else by_compiled_code(graph)


def by_networkx(graph: MarkedGraph) -> IntVector:
    """The component of each state. Tests compare the compiled code with this."""
    import networkx as nx

    plain: nx.DiGraph[int] = nx.DiGraph()
    plain.add_edges_from(zip(graph.sources.tolist(), graph.targets.tolist(), strict=True))
    numbers = np.arange(graph.size, dtype=np.int64)
    for members in nx.strongly_connected_components(plain):
        if len(members) > 1:
            numbers[list(members)] = min(members)
    return numbers


def by_compiled_code(graph: MarkedGraph) -> IntVector:
    """The component of each state."""
    with interrupts_deferred():  # numba cannot be imported again after an interrupted import
        from model_check.kernel.graphs.tarjan import roots

    return roots(graph.offsets(), graph.targets)
