"""Functions that the core no longer has. `raft_ref.compat.modules` leads their old paths here."""

from __future__ import annotations

from raft_ref import replication
from raft_ref.compat.deprecation import deprecated
from raft_ref.config import Config
from raft_ref.events import Send
from raft_ref.types import Leader, NodeState


@deprecated("sends_to_all", "Send(request) for each of raft_ref.replication.requests_to_all")
def sends_to_all(config: Config, state: NodeState, leader: Leader) -> tuple[Send, ...]:
    """A request to every peer, in ascending order."""
    return tuple(map(Send, replication.requests_to_all(config, state, leader)))
