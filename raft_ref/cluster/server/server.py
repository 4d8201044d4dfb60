"""One server of the cluster: inputs go in, a `Batch` of effects comes out.

It adds to `raft_ref.step` what a pure function lacks: timeouts, clients' requests, and a state
machine. Everything about Raft itself is in `step`. The caller passes the time, and calls again when
`Server.deadline` has passed. See the package docstring for who calls whom.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from random import Random
from typing import TypeAlias, assert_never

from raft_ref import ChangeRefused, step
from raft_ref.cluster.server.coalescing import Coalescer, ServerStep
from raft_ref.cluster.server.commands import as_entry, as_text, grouped
from raft_ref.cluster.server.frames import Forward, ForwardedReply, Frame, RaftFrame
from raft_ref.cluster.server.replies import Reply
from raft_ref.cluster.server.requests import Request, RequestId, Requests, ToClient, ToServer
from raft_ref.cluster.server.state_machine import NOOP, StateMachine
from raft_ref.cluster.server.storage import Change, change_between
from raft_ref.cluster.server.timers import Seconds, Timers, Timing
from raft_ref.config import Config
from raft_ref.events import (
    Appended,
    Apply,
    ClientRequest,
    ElectionTimeout,
    Event,
    HeartbeatTimeout,
    NotLeader,
    ReadLost,
    ReadReady,
    Receive,
    ResetElectionTimer,
    Restart,
    Restore,
    Send,
)
from raft_ref.types import (
    Candidate,
    Command,
    Follower,
    Leader,
    NodeId,
    NodeState,
    PersistentState,
    PreCandidate,
    Term,
)


@dataclass(frozen=True, slots=True)
class FrameArrived:
    """A frame has arrived from another server. It was validated, and its source authenticated."""

    source: NodeId
    frame: Frame


@dataclass(frozen=True, slots=True)
class CommandRequested:
    """A client of this server has sent a command. No earlier request had this number."""

    request: RequestId
    command: Command


Input: TypeAlias = FrameArrived | CommandRequested


@dataclass(frozen=True, slots=True)
class Batch:
    """The effects of some inputs, in the order in which a `Driver` carries them out."""

    steps: tuple[ServerStep, ...] = ()
    change: Change | None = None
    """The change of the persistent state, to be saved before anything is sent."""
    sends: tuple[tuple[NodeId, Frame], ...] = ()
    replies: tuple[tuple[RequestId, Reply], ...] = ()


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
        self.config = config
        self.state = step(config, NodeState(persistent), Restart()).state
        self.state_machine = StateMachine()
        self._timing = timing
        self._timers = Timers(timing, chance)
        self._timers.restart_election(now)
        self._requests = Requests(chance.getrandbits(53), persistent.current_term)
        self._coalescer = Coalescer(config)
        self._steps: list[ServerStep] = []
        self._forwards: list[tuple[NodeId, Frame]] = []
        self._now = now

    @property
    def deadline(self) -> Seconds:
        """When `handle` must be called at the latest, even without inputs."""
        request_deadline = self._requests.deadline
        if request_deadline is None:
            return self._timers.deadline
        return min(self._timers.deadline, request_deadline)

    @property
    def is_leader(self) -> bool:
        """Whether this server is the leader, as far as it knows."""
        return isinstance(self.state.role, Leader)

    @property
    def _led_term(self) -> Term | None:
        """The term that this server leads, if any."""
        return self.state.current_term if self.is_leader else None

    @property
    def leader(self) -> NodeId | None:
        """The leader of the current term, as far as this server knows."""
        match self.state.role:
            case Leader():
                return self.config.id
            case Follower(leader):
                return leader
            case Candidate() | PreCandidate():
                return None

    @property
    def open_requests(self) -> int:
        """The number of clients' requests that this server tracks."""
        return self._requests.open_count

    def handle(self, now: Seconds, inputs: Iterable[Input]) -> Batch:
        """Handle inputs and timeouts, and return their effects.

        Inputs are handled before timeouts: if the process was suspended, a heartbeat may have
        arrived in time although the election timeout has passed since.
        """
        self._now = max(now, self._now)
        before = self.state.persistent
        for each in inputs:
            self._handle_input(each)
        if self._timers.deadline <= self._now:
            self._time_out()
        self._requests.expire(self._now)
        self._dispatch_requests()
        return self._batch(before)

    def _handle_input(self, given: Input) -> None:
        match given:
            case CommandRequested(request, command):
                self._requests.add(command, request, self._request_deadline())
            case FrameArrived(source, frame):
                self._handle_frame(source, frame)
            case _:
                assert_never(given)

    def _handle_frame(self, source: NodeId, frame: Frame) -> None:
        match frame:
            case RaftFrame(message):
                self._step(Receive(message))
            case Forward():
                deadline = self._request_deadline()
                self._requests.accept_forward(source, frame, self._led_term, deadline)
            case ForwardedReply():
                self._requests.forward_answered(frame)
            case _:
                assert_never(frame)

    def _request_deadline(self) -> Seconds:
        return self._now + self._timing.request_timeout

    def _time_out(self) -> None:
        if self.is_leader:
            self._timers.restart_heartbeat(self._now)
            self._step(HeartbeatTimeout())
        else:
            self._step(ElectionTimeout())

    def _dispatch_requests(self) -> None:
        """Append waiting requests if this server leads, or else forward them to the leader."""
        leader, term = self.leader, self.state.current_term
        waiting = self._requests.take_waiting(self._led_term)
        if leader == self.config.id:
            for group in grouped(waiting, lambda request: request.command):
                self._append(group)
            return
        for request in waiting:
            if leader is not None and self._requests.may_forward(term):
                self._forwards.append((leader, self._requests.forward(request, term)))
            else:
                self._requests.keep_waiting(request)

    def _append(self, group: Sequence[Request]) -> None:
        self._step(
            ClientRequest(as_entry(request.command for request in group)),
            on_appended=lambda at: self._requests.appended(group, at.index, at.term),
        )

    def _step(self, event: Event, on_appended: Callable[[Appended], None] | None = None) -> None:
        before = self.state
        transition = step(self.config, before, event)
        self.state = transition.state
        self._steps.append(ServerStep(event, before, transition.state, transition.outputs))
        for output in transition.outputs:
            match output:
                case Appended():
                    if on_appended is not None:
                        on_appended(output)
                case Apply(index, entry):
                    assert entry.payload is not None, "the no-op of the cluster is a command"
                    replies = self.state_machine.apply(entry.payload)
                    self._requests.applied(index, entry.term, replies)
                case ResetElectionTimer():
                    self._timers.restart_election(self._now)
                case Send():
                    pass  # sent with the batch
                case NotLeader():
                    pass  # requests are forwarded instead
                case Restore() | ReadReady() | ReadLost() | ChangeRefused():
                    raise AssertionError(f"{output} needs a feature that the cluster turns off")
                case _:
                    assert_never(output)
        if self.is_leader and not isinstance(before.role, Leader):
            self._start_leading()

    def _start_leading(self) -> None:
        """Append an entry of the new term: older entries are committed only together with one, and
        are not applied before (§5.4.2, §8)."""
        self._timers.restart_heartbeat(self._now)
        self._step(ClientRequest(as_entry((as_text(NOOP),))))

    def _batch(self, before: PersistentState) -> Batch:
        steps = self._coalescer.coalesce(self._steps)
        answers, forwards = self._requests.answers, self._forwards
        self._steps, self._forwards, self._requests.answers = [], [], []
        sends: list[tuple[NodeId, Frame]] = [
            (output.message.destination, RaftFrame(output.message))
            for each in steps
            for output in each.outputs
            if isinstance(output, Send)
        ]
        sends += forwards
        sends += [(each.server, each.reply) for each in answers if isinstance(each, ToServer)]
        return Batch(
            steps,
            change_between(before, self.state.persistent),
            tuple(sends),
            tuple((each.request, each.reply) for each in answers if isinstance(each, ToClient)),
        )
