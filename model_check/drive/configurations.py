"""Configurations, and the changes that lead from one to another."""

from __future__ import annotations

import random
from collections.abc import Collection, Sequence
from dataclasses import replace

from raft_ref import ChangeRequest, Log, Members, NodeId, NodeState


def last_members(log: Log) -> Members:
    """The last configuration in ``log``; one without servers if it names none."""
    return log.members_at(log.last_index) or Members(frozenset())


def is_requestable(members: Members) -> bool:
    """Whether the adapter protocol allows a request for ``members``."""
    return bool(members.voters) and members.voters.isdisjoint(members.learners)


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


def voters_at_start(initial: Sequence[NodeState]) -> int | None:
    """The number of voters in these initial states; None if all servers vote."""
    voters = len(last_members(initial[0].log).voters)
    return voters if 0 < voters < len(initial) else None


def random_members(servers: Sequence[NodeId], chance: random.Random, fewest: int = 1) -> Members:
    """Some of ``servers`` as voters, rarely one alone, and some of the others as learners."""
    least = min(fewest if chance.random() < 0.3 else 2, len(servers))
    voters = frozenset(chance.sample(servers, chance.randint(least, len(servers))))
    learners = (each for each in servers if each not in voters and chance.random() < 0.5)
    return Members(voters, learners=frozenset(learners))
