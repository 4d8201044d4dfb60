"""Generates random test runs that stress membership changes.

In each phase a leader is asked for changes, including some that it must refuse. A change reaches
all servers or a random subset, which may consist of learners, removed servers, or one half of a
joint configuration. Then servers restart, compact, read and start elections, whether members or
not.
"""

from collections.abc import Generator
from dataclasses import replace

from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.phases.partitions import PartitionChooser
from model_check.simulator.choosers.requests import random_event
from model_check.simulator.configurations import change_towards, last_members, random_members
from model_check.simulator.run import RunMove
from model_check.simulator.servers import RoutedMessage
from raft_ref import (
    ChangeRequest,
    Compact,
    LeaseExpired,
    NodeId,
    QuorumCheck,
    ReadRequest,
    Restart,
    TransferRequest,
    TransferTimeout,
)

_LEADER_EVENTS = ReadRequest, LeaseExpired, QuorumCheck, TransferRequest, TransferTimeout
"""The reads, transfers and timers that a leader may get while a change is uncommitted."""


class MembershipChooser[MessageT: RoutedMessage](PartitionChooser[MessageT]):
    """Chooses runs in which each new leader is asked for membership changes."""

    phases = 4
    uses_spare_servers = True

    def _phase(self) -> ChosenMoves[MessageT]:
        """Elect a leader; replicate some changes to most servers, and later changes to few."""
        chance = self._chance
        leader = yield from self._new_leader()
        if leader is None:
            return
        if chance.random() < 0.25:  # Ask before the leader has committed an entry of its term.
            yield from self._request_change(leader)
        connected = self._random_group(leader, 0.85)
        # A leader that appends no no-op needs a command to commit an entry of its term.
        yield from self._propose(leader, 0 if self._bounds.noop else 1)
        yield from self._heartbeat_and_settle(leader, connected)
        for _ in range(chance.randint(0, 2)):
            yield from self._request_change(leader)
            yield from self._heartbeat_and_settle(leader, connected)
        if chance.random() < 0.5:  # the followers learn the commit index
            yield from self._heartbeat_and_settle(leader, connected)
        for _ in range(chance.choice((0, 1, 1, 1, 2))):
            yield from self._request_change(leader)
        yield from self._use_features()
        yield from self._propose(leader, chance.randint(0, 1))
        yield from self._deliver_with_faults(
            self._random_group(leader, 0.4), chance.randint(0, 4) * len(self._nodes)
        )
        for node in self._nodes:
            if chance.random() < 0.2:
                yield from self._trigger(node, Restart())

    def _new_leader(self) -> Generator[RunMove[MessageT], None, NodeId | None]:
        """Hold elections, and return the first winner; otherwise an old leader, or None."""
        order: list[NodeId] = self._chance.sample(self._nodes, len(self._nodes))
        for node in order * 2:
            if self._leads(node):
                continue
            yield from self._hold_back_all()
            yield from self._campaign(
                node, [other for other in self._random_group(node, 0.8) if other != node]
            )
            if self._leads(node):
                return node
        return next(filter(self._leads, order), None)

    def _random_group(self, node: NodeId, share: float) -> list[NodeId]:
        """Return ``node``, and each other server with the probability ``share``."""
        return [other for other in self._nodes if other == node or self._chance.random() < share]

    def _request_change(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """Ask for a change: mostly the valid next step towards a random configuration, and
        sometimes a jump straight to it, which the leader may have to refuse."""
        chance = self._chance
        log = self._state(leader).log
        goal = random_members(self._nodes, chance)
        if self._bounds.membership == "none":
            self.unsupported.append(ChangeRequest(goal))
        elif chance.random() < 0.15:
            is_joint = self._bounds.membership != "single" and chance.random() < 0.5
            outgoing = last_members(log).voters if is_joint else frozenset()
            yield from self._trigger(leader, ChangeRequest(replace(goal, outgoing=outgoing)))
        else:
            yield from self._trigger(leader, change_towards(goal, log, self._bounds.features))

    def _use_features(self) -> ChosenMoves[MessageT]:
        """A compaction, read, transfer or timer at some of the servers."""
        chance = self._chance
        features = self._bounds.features
        kinds = [kind for kind in _LEADER_EVENTS if kind in self.run.servers.events]
        for node in self._nodes:
            if self._bounds.snapshots and chance.random() < 0.5:
                yield from self._trigger(node, Compact(self._state(node).commit_index))
            if kinds and self._leads(node):
                state = self._state(node)
                event = random_event(chance.choice(kinds), state, self.run.nodes, features, chance)
                if event != TransferRequest(node):  # no transfer to itself
                    yield from self._trigger(node, event)
