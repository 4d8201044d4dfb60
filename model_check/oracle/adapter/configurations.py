"""Configurations in the adapter protocol, and the changes that lead from one to another."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from model_check.oracle.wire.decoding import AdapterProtocolError
from raft_ref import ChangeRequest, Log, Members, NodeId
from spec.describe import members_text, servers_text


def last_members(log: Log) -> Members:
    """The last configuration in ``log``; one without servers if it names none."""
    return log.members_at(log.last_index) or Members(frozenset())


def is_requestable(members: Members) -> bool:
    """Whether the protocol allows a request for ``members``."""
    return bool(members.voters) and members.voters.isdisjoint(members.learners)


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


def change_towards(goal: Members, log: Log, features: Collection[str]) -> ChangeRequest:
    """The next change on the way from the last configuration in ``log`` to ``goal``.

    Unless it enters or leaves a joint configuration, it concerns one server: many libraries take
    no more.
    """
    old = last_members(log)
    if old.outgoing:
        return ChangeRequest(replace(old, outgoing=frozenset()))
    # Voters are added first, so that there always is one.
    groups = (goal.voters - old.voters, old.voters - goal.voters, old.learners ^ goal.learners)
    changed = [*dict.fromkeys(server for group in groups for server in sorted(group))]
    is_single = len(changed) == 1 and "single_server_changes" in features
    if "joint_consensus" in features and old.voters != goal.voters and not is_single:
        return ChangeRequest(replace(goal, outgoing=old.voters))
    one = frozenset(changed[:1])
    learners = (old.learners - one) | (goal.learners & one)
    return ChangeRequest(Members((old.voters - one) | (goal.voters & one), learners=learners))
