"""Helpers for generating membership changes: the current members, a random goal, the next change.

A configuration (`Members`) has voters and learners. During joint consensus it also has ``outgoing``
voters, those of the old configuration.
"""

import random
from collections.abc import Collection, Sequence
from dataclasses import replace

from raft_ref import ChangeRequest, Log, Members, NodeId, NodeState


def last_members(log: Log) -> Members:
    """The last configuration in ``log``; an empty configuration if the log has none."""
    return log.members_at(log.last_index) or Members(frozenset())


def is_requestable(members: Members) -> bool:
    """Whether an adapter may be asked for ``members``: there is a voter, and no voter is a
    learner."""
    return bool(members.voters) and members.voters.isdisjoint(members.learners)


def change_towards(goal: Members, log: Log, features: Collection[str]) -> ChangeRequest:
    """The next change on the way from the last configuration in ``log`` to ``goal``.

    Unless the change enters or leaves a joint configuration, it concerns one server: many libraries
    accept no more. From the voters {1, 2} to {2, 3}, server 3 is added, and the next call removes
    server 1. With joint consensus, one call enters the joint configuration, and the next leaves it.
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
    moved = frozenset(changed[:1])
    learners = (old.learners - moved) | (goal.learners & moved)
    return ChangeRequest(Members((old.voters - moved) | (goal.voters & moved), learners=learners))


def voters_at_start(initial: Sequence[NodeState]) -> int | None:
    """The number of voters in these initial states; None if all servers vote."""
    voters = len(last_members(initial[0].log).voters)
    return voters if 0 < voters < len(initial) else None


def random_members(servers: Sequence[NodeId], chance: random.Random) -> Members:
    """A random configuration of ``servers``. It mostly has two or more voters, but may have only
    one. Each other server is a learner with probability 1/2."""
    least = min(1 if chance.random() < 0.3 else 2, len(servers))
    voters = frozenset(chance.sample(servers, chance.randint(least, len(servers))))
    learners = (server for server in servers if server not in voters and chance.random() < 0.5)
    return Members(voters, learners=frozenset(learners))
