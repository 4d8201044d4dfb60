"""One server of the cluster: inputs go in, a `Batch` of effects comes out.

It adds to `raft_ref.step` what a pure function lacks: timeouts, clients' requests, a state machine
and its snapshots, and an operator. Everything about Raft itself is in `step`. The caller passes the
time, and calls again when `Server.deadline` has passed. See the package docstring for who calls
whom.

The *core* is that pure Raft. A *frame* is a message between servers, a *job* is slow work on
snapshot files, and an *order* is an operator's request. An *epoch* is a stored counter that rises
with each start, so that a restarted server never repeats the number of a read request.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from math import inf
from random import Random
from typing import assert_never

from raft_ref.cluster.server.administration import Administration
from raft_ref.cluster.server.batch import (
    Batch,
    CommandRequested,
    FrameArrived,
    Input,
    OrderGiven,
    PendingEffects,
    QueryRequested,
    StopRequested,
)
from raft_ref.cluster.server.coalescing import Coalescer, ServerStep
from raft_ref.cluster.server.commands import as_entry, as_text, grouped
from raft_ref.cluster.server.compaction import SnapshotPolicy
from raft_ref.cluster.server.frames import (
    Forward,
    ForwardedReply,
    Frame,
    RaftFrame,
    Reminder,
    servers_in,
)
from raft_ref.cluster.server.handover import Handover
from raft_ref.cluster.server.jobs import JobDone
from raft_ref.cluster.server.operations import NOOP
from raft_ref.cluster.server.read_batches import ReadBatches
from raft_ref.cluster.server.replica import Replica
from raft_ref.cluster.server.replies import Reply
from raft_ref.cluster.server.requests import Request, Requests, ToClient
from raft_ref.cluster.server.rounds import ThriftyRounds
from raft_ref.cluster.server.snapshots import Snapshots
from raft_ref.cluster.server.state_machine import MachineImage, StateMachine
from raft_ref.cluster.server.storage import Change, SnapshotFile, change_between
from raft_ref.cluster.server.timers import Seconds, Timing
from raft_ref.config import Config
from raft_ref.events import (
    Appended,
    Apply,
    ClientRequest,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    Send,
)
from raft_ref.extensions import transfer
from raft_ref.messages import (
    AppendEntriesReply,
    InstallSnapshot,
    Message,
    ReadIndexReply,
    TimeoutNow,
)
from raft_ref.types import Forwarding, Leader, NodeId, NodeState, PersistentState, Term

EPOCH = 2**28
"""The numbers for requests of a read index that one epoch reserves; see `storage.Change.epoch`."""


class Server:
    """One server: its Raft state, its state machine, its timers and its clients' requests."""

    def __init__(
        self,
        config: Config,
        persistent: PersistentState,
        timing: Timing,
        chance: Random,
        now: Seconds,
    ) -> None:
        self._effects = PendingEffects()
        self.replica = Replica(config, persistent, timing, chance, now, self._take_outcome)
        self.snapshots = Snapshots(self.replica, self._effects)
        self.handover = Handover(self.replica)
        self.has_lost_entries = False
        """Whether the leader has shown that this server lacks entries which it had acknowledged."""
        self._administration = Administration(self.replica, self._effects)
        self._requests = Requests(chance.getrandbits(53), persistent.current_term)
        self._reads = ReadBatches(timing, self._effects)
        self._coalescer = Coalescer(config)
        self._rounds = ThriftyRounds(self.replica)
        self._epoch = 0
        self._queries: list[QueryRequested] = []
        self._appending: Sequence[Request] = ()

    def resume(
        self,
        epoch: int,
        policy: SnapshotPolicy,
        addresses: Mapping[NodeId, str],
        snapshot: tuple[SnapshotFile, MachineImage] | None,
    ) -> None:
        """Before the first `handle`: give it its settings, and the rest of what was stored.

        ``epoch`` must be durable, and above those of all earlier starts.
        """
        self._epoch = epoch
        self.replica.state = replace(self.state, forwarding=Forwarding(epoch * EPOCH))
        self._administration.addresses = addresses
        self.snapshots.resume(policy, snapshot and snapshot[0])
        if snapshot is not None:
            self.state_machine.restore(snapshot[1])

    @property
    def config(self) -> Config:
        """The configuration of the core."""
        return self.replica.config

    @property
    def state(self) -> NodeState:
        """The state of the core."""
        return self.replica.state

    @property
    def state_machine(self) -> StateMachine:
        """The store, with all committed entries that this server knows of."""
        return self.replica.state_machine

    @state_machine.setter
    def state_machine(self, machine: StateMachine) -> None:
        self.replica.state_machine = machine

    @property
    def deadline(self) -> Seconds:
        """When `handle` must be called at the latest, even without inputs."""
        of_requests = self._requests.deadline
        others = min(self.replica.timers.earliest, self._reads.deadline, self._rounds.deadline)
        return others if of_requests is None else min(others, of_requests)

    @property
    def is_leader(self) -> bool:
        """Whether this server is the leader, as far as it knows."""
        return isinstance(self.replica.state.role, Leader)

    @property
    def leader(self) -> NodeId | None:
        """The leader of the current term, as far as this server knows."""
        return self.replica.leader

    @property
    def open_requests(self) -> int:
        """The number of clients' requests that this server tracks."""
        return self._requests.open_count + self._reads.open_count

    @property
    def may_stop(self) -> bool:
        """Whether it was asked to stop, and has done what it can to spare its clients."""
        return self.handover.is_over(has_requests=self.open_requests > 0)

    @property
    def _led_term(self) -> Term | None:
        """The term that this server leads, if any."""
        return self.state.current_term if self.is_leader else None

    def handle(self, now: Seconds, inputs: Iterable[Input]) -> Batch:
        """Handle inputs and timeouts, and return their effects.

        Inputs are handled before timeouts: if the process was suspended, a heartbeat may have
        arrived in time although the election timeout has passed since.
        """
        replica = self.replica
        before = replica.state
        now = replica.now = max(now, replica.now)
        for each in inputs:
            self._handle_input(each)
        if self._queries:
            self._reads.add(now, self._queries)
            self._queries = []
        if replica.timers.earliest <= now:
            replica.time_out()
        if self._requests.open_count:
            self._requests.expire(now)
        if self._reads.open_count:
            self._reads.expire(now)
        self._append_noop()
        self.handover.advance()
        self._administration.raise_protocol()
        self._administration.advance()
        self._dispatch_requests()
        self._dispatch_reads()
        self.snapshots.advance()
        return self._batch(before)

    # --- inputs ----------------------------------------------------------------------------------

    def _handle_input(self, given: Input) -> None:
        if isinstance(given, CommandRequested):
            self._requests.add(given.command, given.request, self._request_deadline())
        elif isinstance(given, QueryRequested):
            self._queries.append(given)
        elif isinstance(given, FrameArrived):
            self._handle_frame(given.source, given.frame)
        elif isinstance(given, JobDone):
            self.snapshots.done(given)
        elif isinstance(given, OrderGiven):
            self._administration.add(given)
        elif isinstance(given, StopRequested):
            self.handover.begin()
        else:
            assert_never(given)

    def _handle_frame(self, source: NodeId, frame: Frame) -> None:
        self.replica.know(servers_in(source, frame))
        match frame:
            case RaftFrame(message):
                self._receive(message)
            case Forward():
                deadline = self._request_deadline()
                self._requests.accept_forward(source, frame, self._led_term, deadline)
            case ForwardedReply():
                self._requests.forward_answered(frame)
            # The leader has this server's acknowledgement up to ``index``, so a shorter log lost
            # data.
            case Reminder(term, index):
                state = self.state
                self.has_lost_entries |= state.current_term <= term and state.log.last_index < index
            case _:
                self.snapshots.receive(source, frame)

    def _receive(self, message: Message) -> None:
        # A server that is about to stop must not take over.
        if isinstance(message, TimeoutNow) and self.handover.has_begun:
            return
        if isinstance(message, InstallSnapshot):  # only a `SnapshotOffer` leads to its content
            return
        if not self._rounds.is_redundant(message):
            self.replica.step(Receive(message))
        leader = self.replica.state.role
        if not isinstance(message, AppendEntriesReply) or not isinstance(leader, Leader):
            return
        if message.term == self.state.current_term:
            self.replica.heard[message.source] = self.replica.now
            hint = message.hint
            matched = leader.match_index[message.source]
            # A hint without a term says that the follower's log is too short. Here it lacks entries
            # that it has acknowledged, so tell it that it has lost data.
            if hint and hint.term is None and hint.index <= matched:
                self._effects.frames.append((message.source, Reminder(message.term, matched)))

    def _request_deadline(self) -> Seconds:
        return self.replica.now + self.replica.timing.request_timeout

    def _take_outcome(
        self, output: Appended | Apply | ReadReady | ReadLost, replies: tuple[Reply, ...]
    ) -> None:
        if isinstance(output, Apply):
            self.snapshots.compaction.entries += 1
            self.snapshots.compaction.size += output.entry.size
            self._requests.applied(output.index, output.entry.term, replies)
        elif isinstance(output, ReadReady):
            self._reads.ready(output.id, self.state_machine.store)
        elif isinstance(output, ReadLost):
            self._reads.lost(output.id)
        elif self._appending:
            self._requests.appended(self._appending, output.index, output.term)

    # --- requests --------------------------------------------------------------------------------

    def _append_noop(self) -> None:
        """Give a leader the entry that it needs to replace a damaged snapshot by a later one."""
        state = self.replica.state
        if not isinstance(state.role, Leader) or transfer.is_in_progress(state):
            return
        # A new snapshot needs an entry after the damaged one.
        if self.snapshots.compaction.is_suspect and not state.log.entries:
            self.replica.step(ClientRequest(as_entry((as_text(NOOP),))))

    def _dispatch_requests(self) -> None:
        """Append waiting requests if this server leads, or else forward them to the leader."""
        replica = self.replica
        requests = self._requests
        if requests.is_idle:
            return
        leader = replica.leader
        term = replica.state.current_term
        waiting = requests.take_waiting(self._led_term)
        # A client's commands must stay in order, so wait for those at an earlier leader.
        is_held = leader is None or requests.awaits_earlier_terms(
            term, replica.now, replica.timing.election_timeout
        )
        if not waiting:
            return
        if leader == replica.config.id:
            is_paused = replica.now < self._administration.paused_until
            if not (is_held or is_paused or transfer.is_in_progress(replica.state)):
                for group in grouped(waiting, lambda request: request.command):
                    self._append(group)
                return
        elif leader is not None and not is_held and requests.may_forward(term):
            self._effects.frames += [(leader, requests.forward(each, term)) for each in waiting]
            return
        requests.keep_waiting(waiting)

    def _append(self, group: Sequence[Request]) -> None:
        self._appending = group
        self.replica.step(ClientRequest(as_entry([request.command for request in group])))
        self._appending = ()

    def _dispatch_reads(self) -> None:
        replica = self.replica
        if replica.leader is not None and (request := self._reads.next_request(replica.now)):
            replica.step(ReadRequest(request))
        # A follower answers a read once it knows that the index is committed: it must not have to
        # wait for the next heartbeat.
        if self.is_leader and replica.announced < replica.state.commit_index:
            given = [each for each in _messages(replica.steps) if isinstance(each, ReadIndexReply)]
            if max((each.index for each in given), default=-inf) > replica.announced:
                replica.send_heartbeats()

    # --- the batch -------------------------------------------------------------------------------

    def _batch(self, before: NodeState) -> Batch:
        effects = self._effects
        state = self.replica.state
        steps = self._coalescer.coalesce(self.replica.steps)
        sends: list[tuple[NodeId, Frame]] = []
        for message in self._rounds.leaving(_messages(steps)):
            if not isinstance(message, InstallSnapshot):
                sends.append((message.destination, RaftFrame(message)))
            elif (offer := self.snapshots.offer_for(message)) is not None:
                sends.append((message.destination, offer))
        for each in self._requests.answers:
            if isinstance(each, ToClient):
                effects.replies.append(each)
            else:
                effects.frames.append(each)
        change = self._change(before.persistent)
        batch = Batch(
            steps,
            change,
            (*sends, *effects.frames),
            tuple(effects.replies),
            tuple(effects.answers),
            tuple(effects.jobs),
            # Whether the frames may leave while the change is still being written (dissertation
            # §10.2.1).
            change is not None and _only_adds_entries(before, state, change),
        )
        self.replica.steps = []
        self._requests.answers = []
        effects.clear()
        return batch

    def _change(self, before: PersistentState) -> Change | None:
        state = self.replica.state
        change = change_between(before, state.persistent, self.snapshots.compaction.base)
        # The next start begins at the next epoch, which must be above all numbers that are sent.
        epoch = max(self._epoch, state.forwarding.last_request // EPOCH if state.forwarding else 0)
        if epoch == self._epoch:
            return change
        self._epoch = epoch
        unchanged = Change(state.current_term, state.voted_for, state.log.last_index + 1)
        return replace(change or unchanged, epoch=epoch)


def _messages(steps: Sequence[ServerStep]) -> list[Message]:
    return [output.message for each in steps for output in each.outputs if isinstance(output, Send)]


def _only_adds_entries(before: NodeState, after: NodeState, change: Change) -> bool:
    """Whether a leader has only appended entries, and has not counted itself for any of them. It
    does that in a later batch, and so only when they are durable."""
    return (
        isinstance(before.role, Leader)
        and isinstance(after.role, Leader)
        and before.current_term == after.current_term
        and after.commit_index < change.start
        and change.epoch is None
    )
