"""Exports the graph of all reachable states of a small Raft cluster as GraphML, DOT or JSON.

networkx is imported only when a graph is written, since importing it would take a third of the
start-up time of ``raft-ref check``.
"""

import io
import json
from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING

from model_check.kernel.state_graph import GRAPH_LIMIT, state_graph
from model_check.raft.system import RaftSystem
from model_check.stepped.describe import (
    describe_action,
    describe_entries,
    describe_way,
    server_name,
)
from model_check.support.deadline import Deadline
from raft_ref import NodeState, role_name

if TYPE_CHECKING:
    import networkx as nx

    type FileGraph = nx.MultiDiGraph[int]


def graph_file(
    system: RaftSystem, suffix: str, deadline: Deadline | None = None
) -> tuple[str, bool]:
    """Return the state graph of Raft, up to the first violation, in the format of ``suffix``, and
    whether that is the whole graph.

    States are numbered in the order of discovery, with a description of each server and of the
    messages in flight. Actions are described by sentences.

    Raises:
        GraphTooLarge: if there are more than `GRAPH_LIMIT` states.
        OutOfTime: if the deadline comes before it is complete.
    """
    graph = state_graph(system, max_states=GRAPH_LIMIT, until_violation=True, deadline=deadline)
    is_complete: bool = graph.graph["complete"]
    _put_into_words(graph)
    graph.graph = {} if is_complete else {"complete": False}
    return FORMATS[suffix](graph), is_complete


def _put_into_words(graph: FileGraph) -> None:
    """Replace the data of states and transitions by text, which every format can hold."""
    action = cache(describe_action)
    way = cache(describe_way)
    server = cache(_describe_server)
    for _, data in graph.nodes(data=True):
        data["in_flight"] = ", ".join(map(way, data.pop("in_flight")))
        for node, state in enumerate(data.pop("states"), start=1):
            data[server_name(node)] = server(state)
    for *_, data in graph.edges(data=True):
        sentence = action(data["action"])
        data.clear()
        data["action"] = sentence


def _describe_server(state: NodeState) -> str:
    return (
        f"{role_name(state.role)}, term {state.current_term}, "
        f"voted for {server_name(state.voted_for)}, log {describe_entries(state.log.entries)}, "
        f"commit {state.commit_index}"
    )


def _as_json(graph: FileGraph) -> str:
    import networkx as nx

    return json.dumps(nx.node_link_data(graph, edges="edges")) + "\n"


def _as_dot(graph: FileGraph) -> str:
    import networkx as nx

    drawn: FileGraph = nx.MultiDiGraph()
    for number, data in graph.nodes(data=True):
        lines = [f"{name}: {text}" for name, text in data.items() if name != "depth"]
        drawn.add_node(number, label=json.dumps("\n".join(lines), ensure_ascii=False), shape="box")
    for before, after, data in graph.edges(data=True):
        drawn.add_edge(before, after, label=json.dumps(data["action"], ensure_ascii=False))
    text = io.StringIO()
    nx.nx_pydot.write_dot(drawn, text)
    return text.getvalue()


def _as_graphml(graph: FileGraph) -> str:
    import networkx as nx

    file = io.BytesIO()
    nx.write_graphml(graph, file)
    return file.getvalue().decode()


FORMATS: dict[str, Callable[[FileGraph], str]] = {
    ".graphml": _as_graphml,
    ".dot": _as_dot,
    ".json": _as_json,
}
"""The function that writes the graph, by the suffix of the file."""
