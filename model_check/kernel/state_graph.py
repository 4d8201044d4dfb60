"""`state_graph`: the networkx graph into which the reference engine explores a system.

networkx is imported only to build one: that takes a third of the start of ``raft-ref check``.
"""

from collections.abc import Hashable
from functools import cache
from typing import TYPE_CHECKING, cast

from model_check.kernel.explore import UNLIMITED
from model_check.kernel.interning import InternedNode, InternedSystem
from model_check.kernel.means import Means, reductions_for, reference_system, with_true_claims
from model_check.kernel.system import State, System
from model_check.support.deadline import Deadline
from model_check.support.garbage import without_garbage_collection

if TYPE_CHECKING:
    import networkx as nx

GRAPH_LIMIT = 50_000
"""The most states that a graph may have by default; with more, it would be of little use."""

type _State = State[int, int, int]


class GraphTooLarge(ValueError):
    """The system has more states than the graph may have."""


def state_graph[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable](
    system: System[S, E, O, M, Q, H],
    *,
    max_states: int = GRAPH_LIMIT,
    until_violation: bool = False,
    deadline: Deadline | None = None,
    reduce: bool = False,
) -> nx.MultiDiGraph[int]:
    """The reachable states of ``system`` and all transitions between them.

    With ``reduce``, it is the smaller graph that ``raft-ref check --reduce --engine reference``
    explores. That graph has a violation if the whole one has, and each path is a run of ``system``.

    Vertices are numbers in breadth-first order; 0 is the initial state. Each enabled action is an
    edge, even if it changes nothing. Two vertices with equal data differ in the history that the
    properties remember.

    Each vertex has:

    - ``states``: the state of each node; that of node ``i`` is at ``i - 1``;
    - ``in_flight``: the messages in flight;
    - ``depth``: the number of actions in a shortest run to it.

    Each edge has:

    - ``action``: an `Occur`, `Deliver` or `Lose` of `model_check.kernel.actions`;
    - ``node`` and ``outputs``: the node that takes the step, and what it puts out. For the loss of
      a message, None and ``()``;
    - ``reached``: the names of the milestones that the step reaches;
    - ``violation``: None, or the ``property`` that is violated and an ``explanation``.

    The graph has ``violation``, which is that of the initial state or else of the first edge with
    one, and ``complete``. The search goes on beyond a violation. Only with ``until_violation`` it
    ends after that level, as `explore` does; ``complete`` is False if that leaves states without
    their edges.

    Raises:
        GraphTooLarge: if there are more than ``max_states`` states.
        ContractError: if ``system`` breaks a contract.
        OutOfTime: if ``deadline`` passes.
    """
    _check_arguments(system, max_states, deadline)

    def explored(means: Means) -> nx.MultiDiGraph[int]:
        interned = reference_system(system, means)
        with without_garbage_collection():
            return _explored(interned, max_states, until_violation, deadline or Deadline())

    means = Means(engine="reference")
    if reduce:
        means, _ = reductions_for(system, UNLIMITED, means)
    return with_true_claims(means, explored)[0]


def _explored[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    system: InternedSystem[S, E, O, M], max_states: int, until_violation: bool, deadline: Deadline
) -> nx.MultiDiGraph[int]:
    """The graph of the reference engine's search, with numbers as vertices."""
    import networkx as nx

    from model_check.kernel.graph_search import GraphSearch

    deadline.check()
    search = GraphSearch(system)
    graph = search.graph
    first = search.violation
    for *_, violation, _ in search.transitions(until_violation=until_violation):
        deadline.check()
        first = first or violation
        if len(graph) > max_states:
            raise GraphTooLarge(
                f"the state graph has more than {max_states} states; choose smaller bounds"
            )
    system.check_pure(graph, deadline.check, are_all=not search.frontier)
    graph.graph.update(violation=first, complete=not search.frontier)
    _add_original_values(system, graph, deadline)
    numbered = nx.relabel_nodes(graph, {state: number for number, state in enumerate(graph)})
    graph.clear()  # its views refer to it, so only the garbage collector would free it
    return cast("nx.MultiDiGraph[int]", numbered)


def _add_original_values[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    system: InternedSystem[S, E, O, M], graph: nx.MultiDiGraph[_State], deadline: Deadline
) -> None:
    """Describe each vertex and edge by the values that the interned numbers stand for."""
    node = cast("InternedNode[S, E, O, M]", system.node)
    original = cache(system.original)
    for state, data in graph.nodes(data=True):
        data.update(states=system.original_nodes(state), in_flight=system.original_messages(state))
    for before, _, data in graph.edges(data=True):
        deadline.check()
        action = data["action"]
        data.update(action=original(action), node=None, outputs=())
        if (step := system.step_of(before, action)) is not None:
            (outcome,) = node.outcomes(*step)[action.choice].outputs
            data.update(node=step[0], outputs=node.original_outcomes[outcome].outputs)


def _check_arguments(system: object, max_states: object, deadline: object) -> None:
    if not isinstance(system, System):
        raise TypeError(
            f"state_graph takes a System, not {type(system).__name__}: give System(node, network, "
            "monitor), or for Raft, Setup(bounds=Bounds(...)).system()"
        )
    if not isinstance(max_states, int) or max_states < 1:
        raise ValueError(f"max_states must be an integer of at least 1, not {max_states!r}")
    if not isinstance(deadline, Deadline | None):
        raise TypeError(
            f"deadline must be a model_check.support.deadline.Deadline(seconds), not {deadline!r}"
        )
