"""Dead ends: states from which no run leads to another commit (the CTL formula ``AG EF commit``).

This needs no timing and no fairness, so it is asked on the networks of ``raft-ref check``. All
edges are stored, and searched backwards from those on which a leader commits.

Every run ends at the bounds. So only states *with room* are judged: every term is below
``max_term``, and every log shorter than ``max_log``. The core needs at most one more term and one
more entry to commit.

A state that needs several terms to recover can be falsely reported, so confirm a dead end with a
higher ``max_term``.
"""

import time
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from model_check.kernel.counterexample import replay
from model_check.kernel.explore import UNLIMITED, Budget, Verdict
from model_check.kernel.graphs.graph import MAX_EDGES, explore_graph
from model_check.kernel.interning import InternedSystem
from model_check.kernel.monitor import PropertyMonitor
from model_check.kernel.system import State, System
from model_check.liveness.servers import OutsideModel
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.system import RaftSystem
from raft_ref import Leader, NodeState, Output
from raft_ref.disk import ServerEvent
from spec.property_forms import Milestone, Step


@dataclass(slots=True)
class DeadEnds:
    """The result of a search for dead ends."""

    setup: Setup
    max_edges: int
    states: int = 0
    edges: int = 0
    """Transitions that change the state."""
    judged: int = 0
    """States with room."""
    dead_ends: int = 0
    run: RaftReplay | None = None
    """A shortest run to a dead end."""
    seconds: float = 0.0
    stopped_by: str | None = None

    @property
    def verdict(self) -> Verdict:
        """An incomplete graph shows nothing: the way to a commit may be in the rest of it."""
        if self.stopped_by is not None:
            return "inconclusive"
        return "violated" if self.dead_ends else "holds"


def find_dead_ends(
    setup: Setup, budget: Budget = UNLIMITED, max_edges: int = MAX_EDGES
) -> DeadEnds:
    """Search the servers and the network of ``setup``. Its properties and limits have no effect."""
    budget, deadline = budget.begun()
    started = time.monotonic()
    result = DeadEnds(setup, max_edges)
    try:
        _search(result, budget)
    except OutsideModel as error:
        result.stopped_by = str(error)
    except KeyboardInterrupt as interrupt:
        result.stopped_by = deadline.interrupted(interrupt)
    result.seconds = time.monotonic() - started
    return result


def _leader_commits(step: Step[NodeState, ServerEvent, Output]) -> bool:
    has_risen = step.after.commit_index > step.before.commit_index
    # A leader that commits its own removal steps down in the same step.
    has_led = (
        isinstance(step.before.role, Leader) and step.before.current_term == step.after.current_term
    )
    return has_risen and (has_led or isinstance(step.after.role, Leader))


def _search(result: DeadEnds, budget: Budget) -> None:
    bounds = result.setup.bounds
    parts = result.setup.system()
    goal = Milestone("commit", "a leader commits", _leader_commits)
    system: RaftSystem = System(parts.node, parts.network, PropertyMonitor((), [goal]))
    interned = InternedSystem(system)

    def successors(state: State[int, int, int]) -> Iterator[tuple[int, State[int, int, int]]]:
        for _, after, failure, reached in interned.successors(state):
            if failure is not None:
                raise OutsideModel(f"a failed step: {failure.explanation}")
            if after != state:
                # An edge is marked with 1 if a leader commits on it, and otherwise with 0.
                yield len(reached), after

    def has_room(state: NodeState) -> bool:
        return state.current_term < bounds.max_term and state.log.last_index < bounds.max_log

    explored = explore_graph(interned.initial(), successors, budget, result.max_edges)
    graph = explored.graph
    states = explored.states
    result.states = graph.size
    result.edges = len(graph)
    result.stopped_by = explored.stopped_by
    if explored.stopped_by is not None:
        return
    judged = np.array(
        [all(map(has_room, interned.original_nodes(states[each]))) for each in range(graph.size)]
    )
    # A dead end has room, but reaches no edge with a commit.
    dead = np.flatnonzero(judged & ~graph.reaching(graph.sources[graph.having(1)]))
    result.judged = int(judged.sum())
    result.dead_ends = len(dead)
    if not result.judged:
        result.stopped_by = "bounds that leave no room for a commit"
    if len(dead):
        actions = []
        for edge in explored.path_to(dead[0]):
            before, after = states[graph.sources[edge]], states[graph.targets[edge]]
            actions.append(
                next(each[0] for each in interned.successors(before) if each[1] == after)
            )
        result.run = replay(system, map(interned.original, actions))
