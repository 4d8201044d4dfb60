"""Random runs of the core in which the members change.

In each phase a leader is asked for changes, also for some that it must refuse. A change reaches all
servers, or only some, whatever their votes: learners, removed servers, or one half of a joint
configuration. Then servers restart, compact, read and stand for election, members or not.
"""

from __future__ import annotations

import random
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from model_check.oracle.adapter.configurations import change_towards, last_members
from model_check.oracle.play.generators.partitions import PartitionedRun
from model_check.oracle.setup import with_features
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction, extension_events
from raft_ref import ChangeRequest, Compact, Members, NodeId, Restart
from raft_ref.features import MEMBERSHIP


def membership_runs(
    servers: int, voters: int, features: Collection[str], chance: random.Random
) -> Iterator[list[RaftAction]]:
    """Runs without end; with both kinds of changes, if ``features`` has neither."""
    used = MEMBERSHIP.union(features) if MEMBERSHIP.isdisjoint(features) else features
    bounds = with_features(Bounds(servers=servers, voters=voters, max_term=99, max_rounds=99), used)
    while True:
        yield _MembershipRun(bounds, chance).generate()


def random_members(servers: Sequence[NodeId], chance: random.Random, fewest: int = 1) -> Members:
    """Some of ``servers`` as voters, rarely one alone, and some of the others as learners."""
    least = min(fewest if chance.random() < 0.3 else 2, len(servers))
    voters = frozenset(chance.sample(servers, chance.randint(least, len(servers))))
    learners = (each for each in servers if each not in voters and chance.random() < 0.5)
    return Members(voters, learners=frozenset(learners))


class _MembershipRun(PartitionedRun):
    phases = 4

    def _phase(self) -> None:
        chance, leader = self._chance, self._new_leader()
        if leader is None:
            return
        if chance.random() < 0.25:  # before it has committed an entry of its term
            self._change(leader)
        connected = self._around(leader, 0.85)
        self._propose(leader, 0 if self._core.bounds.noop else 1)
        self._settle(leader, connected)
        for _ in range(chance.randint(0, 2)):
            self._change(leader)
            self._settle(leader, connected)
        if chance.random() < 0.5:  # the followers learn the commit index
            self._settle(leader, connected)
        for _ in range(chance.choice((0, 1, 1, 1, 2))):
            self._change(leader)
        self._use_features()
        self._propose(leader, chance.randint(0, 1))
        self._deliver(self._around(leader, 0.4), chance.randint(0, 4) * len(self._states))
        for node in self._states:
            if chance.random() < 0.2:
                self._cause(node, Restart())

    def _new_leader(self) -> NodeId | None:
        """Elections until one is won; otherwise an earlier leader, if there is one."""
        order = self._chance.sample([*self._states], len(self._states))
        for node in order * 2:
            if self._leads(node):
                continue
            self._in_flight.clear()
            self._campaign(node, [each for each in self._around(node, 0.8) if each != node])
            if self._leads(node):
                return node
        return next(filter(self._leads, order), None)

    def _around(self, node: NodeId, share: float) -> list[NodeId]:
        """A server, and about this share of the others."""
        return [each for each in self._states if each == node or self._chance.random() < share]

    def _change(self, leader: NodeId) -> None:
        """Mostly a change that is adjacent to the last one; sometimes any."""
        chance, log = self._chance, self._states[leader].log
        goal = random_members([*self._states], chance)
        if chance.random() < 0.15:
            is_joint = self._core.bounds.membership != "single" and chance.random() < 0.5
            outgoing = last_members(log).voters if is_joint else frozenset()
            self._cause(leader, ChangeRequest(replace(goal, outgoing=outgoing)))
        else:
            self._cause(leader, change_towards(goal, log, self._core.bounds.features))

    def _use_features(self) -> None:
        """A compaction, read, transfer or timer at some of the servers."""
        for node, state in self._states.items():
            if self._core.bounds.snapshots and self._chance.random() < 0.5:
                self._cause(node, Compact(state.last_applied))
            events = extension_events(self._core.bounds, node, state)
            others = [each for each in events if not isinstance(each, Compact)]
            if others and self._leads(node):
                self._cause(node, self._chance.choice(others))
