"""The parts of ``raft-ref cluster add`` beyond its request to the leader.

With ``--dir``, the cluster is that of ``raft-ref cluster run`` on this machine. `add_locally` then
picks a number and an address, and writes the settings from which that command starts the server.
With ``--wait``, `await_vote` waits until the new learner has caught up and is a voter.
"""

import time

from raft_ref.cluster.io.admin import Admin, AdminError, leader_status
from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.cluster.io.loopback import free_address
from raft_ref.cluster.io.settings import SettingsError, parse_address
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import NodeId


def add_locally(
    cluster: LocalCluster,
    admin: Admin,
    number: NodeId | None,
    address: str | None,
    *,
    promote: bool,
) -> tuple[NodeId, str]:
    """Add a server, and write its settings if it has none. Return its number and a message."""
    number = max(cluster.members) + 1 if number is None else number
    present = cluster.members.get(number)
    try:
        if address:
            listens = parse_address(address)
        else:
            listens = present.address if present else free_address()
    except ValueError as error:
        raise SettingsError(str(error)) from None
    try:
        text = admin.add(number, listens, promote=promote)
    except AdminError as error:
        if error.outcome == "unknown" and present is None:  # so that the user can retry
            cluster.new_member(number, listens)
        raise
    path = (present or cluster.new_member(number, listens)).path
    return number, f"{text}; its settings are {path}"


def await_vote(admin: Admin, server: NodeId, seconds: Seconds) -> str:
    """Wait until a server knows that it is a voter. Raises `AdminError` after some seconds."""
    end = time.monotonic() + seconds
    while True:
        found = admin.status()
        own = found.get(server, "it is no member")  # its status, or why there is none
        views = [] if isinstance(own, str) else [own, leader_status(found)]
        if views and all(any(m.server == server and m.is_voter for m in v.members) for v in views):
            return f"S{server} has caught up, and is a voter"
        if time.monotonic() > end:
            why = own if isinstance(own, str) else "it is catching up"
            raise AdminError(f"S{server} is still a learner after {seconds:g} s: {why}", "unknown")
        time.sleep(0.2)
