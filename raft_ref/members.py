"""The members in force at a server: those whose votes and acknowledgements count (§5.2, §6).

They are never stored. They are read from the log whenever they are needed, so they are right after
a truncation, a restart or a snapshot. Without `extensions.membership`, they are the servers of
`Config`.
"""

from raft_ref.config import Config
from raft_ref.types import Index, Log, Members, NodeState


def members(config: Config, state: NodeState) -> Members:
    """The members of the cluster, according to a server in this state."""
    return members_as_of(config, state.log, effective_index(config, state))


def effective_index(config: Config, state: NodeState) -> Index:
    """The index up to which configuration entries are in effect. In the paper that is the whole
    log, committed or not (§6)."""
    return state.last_applied if config.members_on_apply else state.log.last_index


def members_as_of(config: Config, log: Log, index: Index) -> Members:
    """The members that the entries up to ``index`` define."""
    named = log.members_at(index) if config.changes_members else None
    return named or initial_members(config)


def initial_members(config: Config) -> Members:
    """The members while the log names none: all servers, each with a vote."""
    return Members(config.servers)
