"""Joins raft-ref's pure Raft, the *core*, with the timers and the key-value store of one server.

The core only maps a state and an event to a new state and outputs. A `Replica` keeps that state,
turns elapsed timers into events, and applies committed entries. A *batch* is the effects that the
server has collected to be saved and sent.

`Replica.step` is the only caller of `raft_ref.step`. It carries out the outputs that stay inside
the server, and records the step for the batch.
"""

from collections.abc import Callable
from dataclasses import replace
from random import Random
from typing import assert_never

from raft_ref import step
from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.indexed_log import IndexedLog
from raft_ref.cluster.server.replies import Reply
from raft_ref.cluster.server.settled import SettledMembers
from raft_ref.cluster.server.state_machine import MachineImage, StateMachine
from raft_ref.cluster.server.timers import Seconds, Timers, Timing
from raft_ref.config import Config
from raft_ref.events import (
    Appended,
    Apply,
    ChangeRefused,
    ContactLost,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    NotLeader,
    QuorumCheck,
    ReadLost,
    ReadReady,
    ResetElectionTimer,
    Restart,
    Restore,
    Send,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.extensions import transfer
from raft_ref.members import initial_members, members
from raft_ref.types import Follower, Index, Leader, Members, NodeId, NodeState, PersistentState


class Replica:
    """The state of Raft at one server.

    ``on_outcome`` gets each output that concerns clients, and the replies of an applied entry.
    """

    def __init__(
        self,
        config: Config,
        persistent: PersistentState,
        timing: Timing,
        chance: Random,
        now: Seconds,
        on_outcome: Callable[[Appended | Apply | ReadReady | ReadLost, tuple[Reply, ...]], None],
    ) -> None:
        log = persistent.log
        # Without this, the first members would be all servers that the `Config` comes to know.
        self._applied_members = log.snapshot_members or initial_members(config)
        indexed = IndexedLog.of(replace(log, snapshot_members=self._applied_members))
        self.config = config
        self.state = step(config, NodeState(replace(persistent, log=indexed)), Restart()).state
        self.state_machine = StateMachine()
        self.timing = timing
        self.timers = Timers(timing, chance)
        self.timers.restart_election(now)
        self.now = now
        self._set_timers(self.state)
        self.steps: list[ServerStep] = []
        """Those since the last batch."""
        self.heard: dict[NodeId, Seconds] = {}
        """By follower: when it has last answered this leader."""
        self.elected = now
        """When this server was last elected."""
        self.announced: Index = 0
        """The commit index in its last heartbeats."""
        self._on_outcome = on_outcome
        self._settled = SettledMembers()
        for index in (log.snapshot_index, *indexed.configurations):
            self.know((indexed.members_at(index) or self._applied_members).servers)

    @property
    def log(self) -> IndexedLog:
        """The log."""
        return IndexedLog.of(self.state.log)

    @property
    def members(self) -> Members:
        """The members in force."""
        return members(self.config, self.state)

    @property
    def leader(self) -> NodeId | None:
        """The leader of the current term, as far as this server knows."""
        role = self.state.role
        if isinstance(role, Follower):
            return role.leader
        return self.config.id if isinstance(role, Leader) else None

    def know(self, servers: frozenset[NodeId]) -> None:
        """Add servers to those that may ever be members.

        The core takes that set as given, but nobody can list it in advance. A leader never uses its
        indexes for a server that is no member. So it gets those that it would have had since its
        election, and the state is the same as if the set had always been this large.
        """
        new = servers - self.config.servers
        if not new:
            return
        self.config = replace(self.config, servers=self.config.servers | new)
        leader = self.state.role
        if isinstance(leader, Leader):
            first = self.state.log.first_index_of(self.state.current_term)
            next_index = leader.next_index
            match_index = leader.match_index
            for each in new:
                next_index = next_index.raised(each, first)
                match_index = match_index.raised(each, 0)
            leader = replace(leader, next_index=next_index, match_index=match_index)
            self.state = replace(self.state, role=leader)

    def time_out(self) -> None:
        """Give the core the events of all timers that have elapsed."""
        timers = self.timers
        now = self.now
        if timers.transfer <= now:
            self.step(TransferTimeout())
        if timers.contact <= now:
            self.step(ContactLost())
        if timers.quorum <= now:
            timers.restart_quorum(now)
            self.step(QuorumCheck())
        # This one timer is a leader's for heartbeats, and any other server's for elections.
        if timers.deadline <= now:
            if isinstance(self.state.role, Leader):
                self.send_heartbeats()
            else:
                self.step(ElectionTimeout())

    def send_heartbeats(self) -> None:
        """Send a leader's heartbeats now."""
        self.timers.restart_heartbeat(self.now)
        self.announced = self.state.commit_index
        self.step(HeartbeatTimeout())

    def hand_over(self, target: NodeId) -> None:
        """Begin a transfer of leadership."""
        self.step(TransferRequest(target))
        self.send_heartbeats()  # they carry the entries that wait; see `coalescing`

    def answering(self, since: Seconds) -> frozenset[NodeId]:
        """This leader, and the followers that have answered it since some time."""
        followers = (server for server, at in self.heard.items() if at >= since)
        return frozenset((self.config.id, *followers))

    def successor(self, since: Seconds) -> NodeId | None:
        """The voter with the longest log, among the others that have answered since a time."""
        leader = self.state.role
        assert isinstance(leader, Leader)
        able = sorted((self.answering(since) & self.members.voters) - {self.config.id})
        return max(
            able, key=lambda each: (leader.match_index[each], self.heard[each]), default=None
        )

    def step(self, event: Event, snapshot: MachineImage | None = None) -> None:
        """Take a step. ``snapshot`` is the content of an InstallSnapshot that arrives in it."""
        before = self.state
        transition = step(self._settled.config_for(self.config, before, event), before, event)
        self.state = transition.state
        self.steps.append(ServerStep(event, before, transition.state, transition.outputs))
        for output in transition.outputs:
            match output:
                case Send():
                    pass  # sent with the batch
                case Apply():
                    self._apply(output)
                case ResetElectionTimer():
                    self.timers.restart_election(self.now)
                case Appended() | ReadReady() | ReadLost():
                    self._on_outcome(output, ())
                case Restore():
                    assert snapshot is not None, "only a snapshot that is ahead is restored"
                    self._restore(snapshot)
                case NotLeader() | ChangeRefused():
                    raise AssertionError(f"{event} was given to a server that cannot take it")
                case _:
                    assert_never(output)
        self._set_timers(before)

    def _apply(self, output: Apply) -> None:
        entry = output.entry
        machine = self.state_machine
        if entry.members is not None:
            machine.roster = machine.roster.with_members(self._applied_members, entry.members)
            self._applied_members = entry.members
        self._on_outcome(output, () if entry.payload is None else machine.apply(entry.payload))

    def _restore(self, snapshot: MachineImage) -> None:
        self.state_machine.restore(snapshot)
        self.state = self.state.with_log(self.log)
        self._applied_members = self.members

    def _set_timers(self, before: NodeState) -> None:
        role = self.state.role
        timers = self.timers
        now = self.now
        leads = isinstance(role, Leader)
        if leads and not isinstance(before.role, Leader):
            self.heard = {}
            self.elected = now
            timers.restart_heartbeat(now)
        timers.keep(
            now,
            is_in_contact=isinstance(role, Follower) and role.in_contact,
            checks_quorum=leads and self.config.check_quorum,
            is_transferring=transfer.is_in_progress(self.state),
        )
