"""The state of running servers as a table."""

from collections.abc import Iterator, Mapping, Sequence

import rich.table
from rich.box import SIMPLE

from model_check.output.answer import Table
from raft_ref.cluster.io.admin import leader_in, leader_status
from raft_ref.cluster.io.admin_protocol import ServerStatus
from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.types import NodeId

Infos = Mapping[NodeId, Mapping[str, str] | None]


SILENT = 2.0
"""The seconds without an answer to the leader after which that is remarked on."""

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


def table_of(cluster: LocalCluster, infos: Infos) -> rich.table.Table:
    """The state of the servers, one per row, in colours for a live display."""
    # Without edges, to fit into 80 columns.
    columns = (rich.table.Column(it, overflow="fold") for it in ("server", "pid", "port", *COLUMNS))
    table = rich.table.Table(*columns, box=SIMPLE, show_edge=False, pad_edge=False)
    for number, info in infos.items():
        member = cluster.members[number]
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


def members_table(found: dict[NodeId, ServerStatus | str]) -> Table:
    """The members that the leader knows, each with the state that it reports itself."""
    columns = (
        "server",
        "address",
        "clients",
        "member",
        "role",
        "term",
        "log",
        "commit",
        "snapshot",
    )
    rows: list[Sequence[str]] = []
    for member in leader_status(found).members:
        own = found.get(member.server)
        kind = "voter" if member.is_voter else "learner"
        about = ["-", kind, "no answer", *"----"]
        if isinstance(own, ServerStatus):
            numbers = (own.term, own.last_index, own.commit_index, own.snapshot_index)
            about = [own.client, kind, own.role, *map(str, numbers)]
        rows.append([f"S{member.server}", member.address or "-", *about])
    return Table(columns, rows, has_borders=False)


def remarks_on(found: dict[NodeId, ServerStatus | str]) -> Iterator[str]:
    """The problems of a cluster, and the work in progress."""
    leader = leader_status(found)
    for member in leader.members:
        own = found.get(member.server, "its address is not known")
        is_silent = member.match_index is not None and (member.silent_for or 0) > SILENT
        if isinstance(own, str):
            yield f"S{member.server}: {own}"
        elif own.receiving is not None:
            yield f"S{member.server} is receiving a snapshot: {own.receiving:.0%}"
        elif is_silent or member.match_index == 0:
            yield f"S{member.server} runs, but does not answer the leader: see its log"
    if leader_in(found) is None:
        yield "there is no leader: a majority of the voters must run, and reach each other"
