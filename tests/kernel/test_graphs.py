"""Components, fair cycles and backward search, compared with their definitions on random graphs."""

from collections.abc import Iterable
from functools import reduce
from itertools import combinations
from operator import or_
from random import Random

import networkx as nx
import numpy as np

from model_check.kernel.explore import Budget
from model_check.kernel.graphs.components import by_compiled_code, by_networkx, components
from model_check.kernel.graphs.fair_cycles import CycleFinder, Streett, fair_part
from model_check.kernel.graphs.graph import MarkedGraph, explore_graph

Edge = tuple[int, int, int]
CONDITIONS = Streett(response=1), Streett(request=2, response=4), Streett(request=4, response=8)


def random_graph(seed: int, size: int, count: int) -> MarkedGraph:
    draw = Random(seed).randrange  # noqa: S311
    edges = sorted({(draw(size), draw(size), draw(16) & draw(16)) for _ in range(count)})
    return MarkedGraph(size, *np.array(edges).T.copy())


def edges_of(graph: MarkedGraph) -> list[Edge]:
    columns = graph.sources.tolist(), graph.targets.tolist(), graph.marks.tolist()
    return list(zip(*columns, strict=True))


def plain(edges: Iterable[Edge]) -> nx.DiGraph[int]:
    return nx.DiGraph(each[:2] for each in edges)


def is_fair(edges: Iterable[Edge]) -> bool:
    marks = reduce(or_, (each[2] for each in edges))
    return bool(marks & 1) and marks & 6 != 2 and marks & 12 != 4


def test_the_compiled_components_are_those_of_networkx() -> None:
    for seed in range(100):
        graph = random_graph(seed, 40, 30 + seed)
        one, other = by_compiled_code(graph), by_networkx(graph)
        assert (np.equal.outer(one, one) == np.equal.outer(other, other)).all()


def test_a_long_cycle_needs_no_recursion() -> None:
    states = np.arange(200_000)
    assert not components(MarkedGraph(len(states), states, np.roll(states, -1), states)).any()


def test_the_fair_part_is_the_union_of_all_fair_strongly_connected_sets_of_edges(
    monkeypatch,
) -> None:
    sizes = set()
    for seed in range(80):
        graph = random_graph(seed, 4, 7)
        subsets = (each for count in range(1, 8) for each in combinations(edges_of(graph), count))
        fair = (each for each in subsets if is_fair(each) and nx.is_strongly_connected(plain(each)))
        expected = {edge for each in fair for edge in each}
        for method in (by_networkx, by_compiled_code):
            monkeypatch.setattr("model_check.kernel.graphs.fair_cycles.components", method)
            assert set(edges_of(fair_part(graph, CONDITIONS))) == expected
        sizes.add(len(expected))
    assert sizes >= {0, 1, 2, 3}


def test_a_cycle_is_closed_and_fair() -> None:
    for seed in range(50):
        fair = fair_part(random_graph(seed, 12, 24), CONDITIONS)
        for start in set(fair.sources.tolist()):
            cycle = [edges_of(fair)[each] for each in CycleFinder(fair, CONDITIONS).through(start)]
            assert [start, *(each[1] for each in cycle)] == [*(each[0] for each in cycle), start]
            assert is_fair(cycle)


def test_backward_search_finds_the_ancestors() -> None:
    for seed in range(50):
        graph = random_graph(seed, 30, 45)
        goal = int(graph.targets[0])
        found = np.flatnonzero(graph.reaching(graph.targets[:1]))
        assert set(found.tolist()) == nx.ancestors(plain(edges_of(graph)), goal) | {goal}


def test_an_exploration_says_which_limit_stopped_it() -> None:
    def successors(state: int) -> list[tuple[int, int]]:
        return [(0, (state + 1) % 10)]

    assert explore_graph(0, successors).path_to(3) == [0, 1, 2]
    assert explore_graph(0, successors, Budget(max_states=10), 10).stopped_by is None
    assert explore_graph(0, successors, Budget(max_states=5)).stopped_by == "the limit of 5 states"
    assert explore_graph(0, successors, max_edges=5).stopped_by == "the limit of 5 edges"
