"""The state of running servers as a table."""

from __future__ import annotations

from collections.abc import Mapping

from rich.box import SIMPLE
from rich.table import Table

from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.types import NodeId

Infos = Mapping[NodeId, Mapping[str, str] | None]


COLUMNS = {
    "role": "role",
    "term": "term",
    "leader": "leader",
    "log": "last_index",
    "commit": "commit_index",
    "keys": "keys",
    "asked": "open_requests",
}
"""By column heading: the name of the fact in the server's answer to INFO."""


def table_of(cluster: LocalCluster, infos: Infos) -> Table:
    """The state of the servers, one per row."""
    # Without edges, to fit into 80 columns.
    table = Table("server", "pid", "port", *COLUMNS, box=SIMPLE, show_edge=False, pad_edge=False)
    for member in cluster.members.values():
        info = infos[member.number]
        about = (
            ("-",) * len(COLUMNS)
            if info is None
            else tuple(map(info.__getitem__, COLUMNS.values()))
        )
        pid = "ended" if member.pid is None else str(member.pid)
        is_leader = info is not None and info["role"] == "leader"
        style = "bold green" if is_leader else "red" if info is None else ""
        table.add_row(str(member), pid, str(member.settings.client.port), *about, style=style)
    return table
