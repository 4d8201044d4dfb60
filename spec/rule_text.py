"""Phrases for the messages of broken rules, such as "expected X, observed Y" about a vote or a log.

The predicates in `spec.rules` build their `Mismatch` from these, so that users read the same words
for the same thing.
"""

from raft_ref.types import Index, Leader, Log, Members, NodeId, NodeState
from spec.describe import base_text, entry_at, servers_text
from spec.observation.monitor_state import MonitorState
from spec.observation.shared_log import differences
from spec.rule_forms import Mismatch


def other_entry(before: Log, after: Log, index: Index) -> Mismatch:
    """The mismatch for an entry of a log that has changed."""
    return Mismatch(f"entry {index}", entry_at(before, index), entry_at(after, index), key="entry")


def other_log(before: Log, after: Log) -> Mismatch:
    """The mismatch for a log that has changed: the first entry that differs, or, if all entries are
    the same, the snapshot before them."""
    index = next(differences(before, after), None)
    if index is not None:
        return other_entry(before, after, index)
    return Mismatch(
        "the snapshot that begins the log", base_text(before), base_text(after), key="log-snapshot"
    )


def vote_text(state: NodeState) -> str:
    """The vote of a server in its current term."""
    return candidate_text(state.voted_for)


def candidate_text(voted_for: NodeId | None) -> str:
    """A vote."""
    return "none" if voted_for is None else f"for S{voted_for}"


def current_term_text(state: NodeState) -> str:
    """The current term of a server."""
    return f"{state.current_term}, the server's current term"


def majority_text(members: Members) -> str:
    """The servers of which a majority is needed."""
    halves = filter(None, members.halves)
    return " and ".join(f"a majority of {servers_text(half)}" for half in halves)


def voters_text(members: Members, servers: frozenset[NodeId]) -> str:
    """Those of ``servers`` that have a vote, then those that have none and are not counted."""
    counted = frozenset(filter(members.is_voter, servers))
    others = servers - counted
    aside = f" ({servers_text(others)} must not count: not among the voters)" if others else ""
    return servers_text(counted) + aside


def not_a_voter(role: str, server: MonitorState) -> Mismatch:
    """A server without a vote has taken a role for which it needs one."""
    voters = f"one of the voters {servers_text(server.members.voters)}"
    return Mismatch(f"the {role}", voters, f"S{server.id}, which has no vote", key="non-voter")


def contact_role(server: MonitorState) -> str:
    """The role of a server that has a leader, as a part of `Mismatch.key`."""
    return "leader" if isinstance(server.state.role, Leader) else "follower"


def contact_text(server: MonitorState) -> str:
    """A server that has a leader."""
    is_leader = isinstance(server.state.role, Leader)
    return "the leader" if is_leader else "a follower in contact with its leader"
