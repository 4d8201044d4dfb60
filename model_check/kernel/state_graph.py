"""All reachable states of a small system, as a graph of networkx.

networkx is imported only to build one: that takes a third of the start of ``raft-ref check``.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias, cast

from model_check.kernel.actions import Action, Lose
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import without_garbage_collection
from model_check.kernel.interning import InternedNode, InternedSystem
from model_check.kernel.monitor import Violation
from model_check.kernel.network import Q
from model_check.kernel.node import M
from model_check.kernel.system import State, System
from spec.property_forms import E, H, O, S

if TYPE_CHECKING:
    import networkx as nx

GRAPH_LIMIT = 50_000
"""The most states that a graph may have by default; with more, it would be of little use."""

_State: TypeAlias = State[int, int, int]


class GraphTooLarge(ValueError):
    """The system has more states than the graph may have."""


class _Edge(NamedTuple):
    before: int
    after: int
    action: Action[int, int]
    violation: Violation | None
    reached: tuple[str, ...]


class _Space(NamedTuple):
    """The states in breadth-first order, and the transitions between their numbers."""

    states: list[_State]
    depths: list[int]
    edges: list[_Edge]
    is_complete: bool


def state_graph(
    system: System[S, E, O, M, Q, H],
    *,
    max_states: int = GRAPH_LIMIT,
    until_violation: bool = False,
    deadline: Deadline | None = None,
) -> nx.MultiDiGraph[int]:
    """The reachable states of ``system`` and all transitions between them, without reductions.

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
    import networkx as nx

    _check_arguments(system, max_states, deadline)
    deadline, interned = deadline or Deadline(), InternedSystem(system)
    node = cast("InternedNode[S, E, O, M]", interned.node)
    original = cache(interned.original)
    graph: nx.MultiDiGraph[int] = nx.MultiDiGraph()

    def step_of(state: _State, action: Action[int, int]) -> dict[str, Any]:
        step = interned.step_of(state, action)
        if step is None or isinstance(action, Lose):
            return {"node": None, "outputs": ()}
        (outcome,) = node.outcomes(*step)[action.choice].outputs
        return {"node": step[0], "outputs": node.original_outcomes[outcome].outputs}

    with without_garbage_collection():
        space = _search(interned, max_states, until_violation, deadline)
        interned.check_pure(space.states, deadline.check, are_all=space.is_complete)
        for number, state in enumerate(space.states):
            graph.add_node(
                number,
                states=interned.original_nodes(state),
                in_flight=interned.original_messages(state),
                depth=space.depths[number],
            )
        for before, after, action, violation, reached in space.edges:
            deadline.check()
            graph.add_edge(
                before,
                after,
                action=original(action),
                **step_of(space.states[before], action),
                reached=reached,
                violation=violation,
            )
    first = next((each.violation for each in space.edges if each.violation), None)
    graph.graph.update(violation=interned.initial_violation() or first, complete=space.is_complete)
    return graph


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
            f"deadline must be a model_check.kernel.deadline.Deadline(seconds), not {deadline!r}"
        )


def _search(
    system: InternedSystem[S, E, O, M], max_states: int, until_violation: bool, deadline: Deadline
) -> _Space:
    numbers = {system.initial(): 0}
    states, depths, edges = [*numbers], [0], list[_Edge]()
    violated_at = None if system.initial_violation() is None else 0
    for before, state in enumerate(states):  # which grows
        if until_violation and depths[before] == violated_at:
            return _Space(states, depths, edges, is_complete=False)
        deadline.check()
        for action, target, violation, reached in system.successors(state):
            after = numbers.setdefault(target, len(states))
            if after == max_states:
                raise GraphTooLarge(
                    f"the state graph has more than {max_states} states; choose smaller bounds"
                )
            if after == len(states):
                states.append(target)
                depths.append(depths[before] + 1)
            if violation is not None and violated_at is None:
                violated_at = depths[before] + 1
            edges.append(_Edge(before, after, action, violation, reached))
    return _Space(states, depths, edges, is_complete=True)
