"""Checks that the servers of a Raft under test start with the voters that raft-ref has asked for.

If its adapter set them up with other members, two quorums might be disjoint from the start, and a
correct Raft would be reported.
"""

from collections.abc import Sequence

from model_check.encoding.decoding import AdapterProtocolError
from model_check.simulator.configurations import last_members
from raft_ref import Log, Members, NodeId
from spec.describe import members_text, servers_text


def require_initial_voters(logs: Sequence[Log], voters: frozenset[NodeId]) -> None:
    """Check that the initial ``logs`` name these ``voters``. Any other server may know of none.

    Raises:
        AdapterProtocolError: if they do not. Two quorums might then be disjoint from the start.
    """
    for node, named in enumerate(map(last_members, logs), start=1):
        if named != Members(voters) and (node in voters or named.servers):
            raise AdapterProtocolError(
                f"the voters must be {servers_text(voters)}, but snapshot_members and log of "
                f"server {node} name {members_text(named)}"
            )
