"""`state_graph`, which `model_check.graph` had in d06e224."""

from __future__ import annotations

from typing import Any

import networkx as nx

from model_check.kernel.actions import Action
from model_check.kernel.explore import Budget, explore
from model_check.kernel.network import Q
from model_check.kernel.node import M
from model_check.kernel.state_graph import GRAPH_LIMIT, GraphTooLarge
from model_check.kernel.system import State, System
from spec.property_forms import E, H, O, S


def state_graph(system: System[S, E, O, M, Q, H], limit: int = GRAPH_LIMIT) -> nx.MultiDiGraph[Any]:
    """The states up to the first violation, with their ``depth``; edges have their ``action``.

    Raises:
        GraphTooLarge: if there are more than ``limit`` states.
    """
    graph: nx.MultiDiGraph[Any] = nx.MultiDiGraph()
    graph.add_node(system.initial(), depth=0)

    def record(before: State[S, Q, H], action: Action[E, M], after: State[S, Q, H]) -> None:
        if after not in graph:
            graph.add_node(after, depth=graph.nodes[before]["depth"] + 1)
        graph.add_edge(before, after, action=action)

    if explore(system, Budget(max_states=limit), record=record).verdict == "inconclusive":
        raise GraphTooLarge(f"the state graph has more than {limit} states; choose smaller bounds")
    return graph
