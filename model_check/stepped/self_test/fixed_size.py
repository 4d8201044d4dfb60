"""Detects a Raft that has its list of servers built in, whatever ``init`` asks for.

In a cluster of another size, such a Raft counts wrong majorities. That is no bug of the Raft.

`undeclared_size` starts such a cluster, lets S1 time out, and looks at whom it asks for votes. For
example, if S1 asks only S2 and S3 in a cluster of seven, the Raft seems to have three built in.
"""

import re
from contextlib import closing, suppress
from dataclasses import replace

from model_check.stepped.confirming.reader import step_in
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.protocol.reuse import start_or_reuse
from model_check.stepped.protocol.step_failure import StepFailed
from raft_ref import ElectionTimeout, NodeId
from raft_ref.features import MEMBERSHIP

_MANY = 7
_FEW = 2
"""The cluster sizes to try. `_FEW` is for a Raft that cannot start servers beyond its list."""


def declared_size(failed: AdapterFailed) -> int | None:
    """Return the adapter's ``fixed_servers``, if it has refused ``init`` for another size."""
    found = re.search(r"fixed_servers is (\d+), not \d+", str(failed))
    return int(found[1]) if found else None


def undeclared_size(adapter: Adapter, init: InitOk) -> int | None:
    """Return the number of servers that is built into the Raft, if its vote requests show one."""
    if init.fixed_servers or MEMBERSHIP.intersection(init.features):
        return None
    for servers in (_MANY, _FEW) if "election_timeout" in init.provided else ():
        resized = replace(adapter, servers=servers, voters=None)
        with suppress(AdapterFailed), closing(start_or_reuse(resized)) as cluster:
            listed = {1, *_asked_by(cluster, 1)}
            size = len(listed)
            if size <= _FEW or size == servers or max(listed) != size:
                return None
            # A correct Raft may ask only a few peers at a time, so ask the last server, too.
            return (
                size if size > servers or _asked_by(cluster, servers) in (listed, set()) else None
            )
    return None


def _asked_by(cluster: Cluster, node: NodeId) -> set[NodeId]:
    """Return the servers to which ``node`` sends at its election timeout; none if it fails."""
    try:
        (reply,) = cluster.perform(node, [ElectionTimeout()], from_start=False)
    except StepFailed:
        return set()
    step = step_in(reply, node, cluster)
    return {message.destination for message in (*step.messages, *step.state.waiting)}


def describe_undeclared_size(size: int) -> str:
    """Return what `undeclared_size` has seen, and what to do."""
    return (
        f"the Raft has {size} servers built in: in a cluster of another size, a candidate still "
        f"asks S1 to S{size} for votes. Declare fixed_servers = {size} in the adapter, or pass its "
        "list of servers to the Raft"
    )
