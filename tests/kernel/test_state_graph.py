"""`state_graph` has the states and transitions of the system, all of them or an error."""

import networkx as nx
import pytest

from model_check import (
    Bounds,
    Fifo,
    GraphTooLarge,
    Means,
    Once,
    Replayable,
    Setup,
    check,
    explore,
    state_graph,
)
from model_check.kernel.actions import Lose, Occur
from model_check.kernel.contracts import ContractError
from model_check.kernel.counterexample import replay
from model_check.support.deadline import Deadline, OutOfTime
from tests.support.sizes import sized
from tests.support.toys import (
    Counters,
    FewTicks,
    NeverAllAtTwo,
    NeverCountsDown,
    Nondeterministic,
    Ping,
    counters,
)

SYSTEMS = {
    "replayable": counters(Counters(resets=True), network=Replayable()),
    "once": counters(Counters(), network=Once()),
    "fifo": counters(Counters(), network=Fifo(capacity=2, loss=True)),
    "nondeterministic": counters(Nondeterministic()),
    "raft": Setup(bounds=Bounds(servers=2, values=1)).system(),
}


@pytest.mark.parametrize("system", SYSTEMS.values(), ids=SYSTEMS)
def test_the_figures_are_those_of_the_reference_engine(system) -> None:
    graph, found = state_graph(system), explore(system)
    assert (len(graph), graph.number_of_edges()) == (found.states, found.transitions)
    assert dict(graph.nodes(data="depth")) == nx.shortest_path_length(graph, 0)
    assert {name for *_, names in graph.edges(data="reached") for name in names} == {*found.reached}
    assert graph.graph == {"violation": None, "complete": True}


@pytest.mark.parametrize("system", SYSTEMS.values(), ids=SYSTEMS)
def test_every_edge_is_a_step_of_the_system(system) -> None:
    graph = state_graph(system)
    paths = nx.shortest_path(graph, 0)
    for before, after, data in [*graph.edges(data=True)][:: sized(7, full=3)]:
        actions = [graph.edges[*pair, 0]["action"] for pair in nx.utils.pairwise(paths[before])]
        run = replay(system, [*actions, data["action"]])
        last = run.moments[-1]
        assert (run.not_enabled, run.last) == (None, graph.nodes[after]["states"])
        outputs = () if isinstance(data["action"], Lose) else last.outcome.outputs
        assert (data["node"], data["outputs"]) == (last.node, outputs)


@pytest.mark.parametrize("mutant", [None, "vote-forgets-voted-for"])
def test_the_reduced_graph_is_that_of_the_reference_engine(mutant) -> None:
    setup = Setup(bounds=Bounds(max_log=0), mutant=mutant)
    graph = state_graph(setup.system(), reduce=True, until_violation=True)
    found = check(setup, means=Means(engine="reference", reduce=True)).exploration
    assert graph.number_of_edges() == found.transitions
    assert graph.graph["violation"] == found.violation
    assert mutant or len(graph) < len(state_graph(setup.system()))
    path = nx.shortest_path(graph, 0, len(graph) - 1)
    actions = [graph.edges[*pair, 0]["action"] for pair in nx.utils.pairwise(path)]
    assert replay(setup.system(), actions).last == graph.nodes[path[-1]]["states"]


def test_the_data_are_the_values_of_the_system() -> None:
    graph = state_graph(counters(Counters()))
    assert graph.nodes[0] == {"states": (0, 0), "in_flight": (), "depth": 0}
    assert graph.nodes[1] == {
        "states": (1, 0),
        "in_flight": (Ping(source=1, destination=2, number=1),),
        "depth": 1,
    }
    assert graph.edges[0, 1, 0] == {
        "action": Occur(1, "tick"),
        "node": 1,
        "outputs": ("sends 1",),
        "reached": ("counted",),
        "violation": None,
    }


def test_a_violation_is_marked_and_does_not_end_the_graph() -> None:
    graph = state_graph(counters(Counters(resets=True), NeverCountsDown()))
    assert nx.utils.edges_equal(graph.edges, state_graph(SYSTEMS["replayable"]).edges)
    assert (graph.graph["violation"].property, graph.graph["complete"]) == ("NeverCountsDown", True)
    for before, after, violation in graph.edges(data="violation"):
        has_fallen = sum(graph.nodes[after]["states"]) < sum(graph.nodes[before]["states"])
        assert (violation is not None) == has_fallen


def test_a_graph_that_ends_at_a_violation_says_so() -> None:
    system = counters(Counters(resets=True), FewTicks())  # it counts the ticks without end
    graph, found = state_graph(system, until_violation=True), explore(system)
    assert graph.graph == {"violation": found.violation, "complete": False}
    assert graph.number_of_edges() == found.transitions
    with pytest.raises(GraphTooLarge):
        state_graph(system, max_states=500)


def test_a_violation_by_the_initial_state_is_told() -> None:
    class AtTwo(Counters):
        def initial(self, node: int) -> int:
            return 2

    graph = state_graph(counters(AtTwo(resets=True), NeverAllAtTwo()), until_violation=True)
    assert (len(graph), graph.graph["violation"].property) == (1, "NeverAllAtTwo")
    assert not graph.graph["complete"]


def test_one_state_too_many_is_an_error() -> None:
    system = SYSTEMS["once"]
    states = explore(system).states
    assert len(state_graph(system, max_states=states)) == states
    with pytest.raises(GraphTooLarge, match=f"more than {states - 1} states"):
        state_graph(system, max_states=states - 1)


def test_a_deadline_is_an_error() -> None:
    with pytest.raises(OutOfTime):
        state_graph(SYSTEMS["once"], deadline=Deadline(0))


def test_a_node_with_hidden_state_is_refused() -> None:
    class Fickle(Counters):
        calls = 0

        def step(self, node, state, event):
            self.calls += 1
            return super().step(node, state, "reset" if self.calls > 1 else event)

    with pytest.raises(ContractError, match="hidden state"):
        state_graph(counters(Fickle()))


def test_wrong_arguments_are_told() -> None:
    with pytest.raises(TypeError, match=r"not Setup: .*\.system\(\)"):
        state_graph(Setup(bounds=Bounds()))
    with pytest.raises(ValueError, match="at least 1, not 0"):
        state_graph(SYSTEMS["once"], max_states=0)
    with pytest.raises(TypeError, match=r"Deadline\(seconds\), not 5"):
        state_graph(SYSTEMS["once"], deadline=5)
