"""Handles an operator's requests (`admin_protocol`) at a live server.

`node` answers a request for the status from here. An *order*, such as to add a member, goes on to
the Raft server, unless `refusal_of` finds that it does not fit this server's settings.
"""

from raft_ref import role_name
from raft_ref.cluster.io.acquaintances import Acquaintances
from raft_ref.cluster.io.admin_protocol import MemberStatus, ServerStatus
from raft_ref.cluster.io.settings import Settings, parse_address
from raft_ref.cluster.server.orders import AddServer, AdminAnswer, AdminOrder
from raft_ref.cluster.server.server import Server
from raft_ref.types import Leader, NodeId


def status_of(server: Server, settings: Settings, others: Acquaintances) -> ServerStatus:
    """The status of a server."""
    state = server.state
    download = server.snapshots.downloads.current
    is_receiving = download is not None and download.file.index > state.commit_index
    return ServerStatus(
        server=server.config.id,
        role=role_name(state.role),
        term=state.current_term,
        leader=server.leader,
        commit_index=state.commit_index,
        last_index=state.log.last_index,
        snapshot_index=state.log.snapshot_index,
        client=str(settings.client),
        members=tuple(
            _member(server, others, each) for each in sorted(server.replica.members.servers)
        ),
        receiving=download.stored / download.file.size if download and is_receiving else None,
    )


def _member(server: Server, others: Acquaintances, member: NodeId) -> MemberStatus:
    replica = server.replica
    leader = server.state.role
    address = others.address_of(member)
    about = member, None if address is None else str(address), replica.members.is_voter(member)
    if not isinstance(leader, Leader) or member == server.config.id:
        return MemberStatus(*about)
    heard = replica.heard.get(member)
    silent_for = None if heard is None else replica.now - heard
    return MemberStatus(*about, leader.match_index[member], silent_for)


def refusal_of(order: AdminOrder, settings: Settings) -> AdminAnswer | None:
    """The answer to an order that the server must not be given; None for any other."""
    if settings.secret is None and settings.certificates is None:
        return AdminAnswer(
            "refused",
            "administration needs the cluster's secret, and this cluster has none: add the line "
            'secret = "FILE" to the settings of all servers, and restart them',
        )
    if isinstance(order, AddServer):
        try:
            address = parse_address(order.address)
        except ValueError as error:
            return AdminAnswer("refused", str(error))
        if address.is_any:
            return AdminAnswer("refused", f"{address} is no address that others can connect to")
    return None
