"""Records what clients and operators have asked of the cluster during a simulated run.

A run may end with a fault-free phase, in which the cluster must make progress. That phase uses this
record to know which answers are still due, and which snapshots may have been lost. The run itself
uses it to number fresh commands.
"""

from model_check.simulator.configurations import last_members
from model_check.simulator.direction import ReplicationDirection
from model_check.simulator.links import SentMessage
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Index,
    InstallSnapshot,
    Leader,
    Members,
    NodeId,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Send,
    Term,
    TransferRequest,
)
from raft_ref.messages import LeaderRequest
from raft_ref.types import ReadId
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy


class RequestRecord[MessageT: RoutedMessage]:
    """The commands, reads and requests of an operator, and the snapshots that leaders sent."""

    def __init__(self) -> None:
        self.snapshots: dict[tuple[NodeId, NodeId], SentMessage[MessageT]] = {}
        """The last snapshot sent on each link (sender, receiver). Until there is one, the last
        message of an unknown kind, which may be a library's own form of snapshot."""
        self.read_terms: dict[tuple[NodeId, ReadId], Term | None] = {}
        """For each read, the term of the leader that is known to have accepted it, or None."""
        self.unanswered: set[tuple[NodeId, ReadId]] = set()
        """The reads that have been neither answered nor refused, nor ended by a crash."""
        self.last_command = 0
        """The highest number among the commands v1, v2, ... that clients have sent."""
        self.asked: frozenset[type] = frozenset()
        """Which of `ChangeRequest` and `TransferRequest` have occurred."""
        self.accepted: frozenset[type] = frozenset()
        """Which of these two requests have ever changed a server's state."""
        self.configurations: frozenset[Members] = frozenset()
        """The configurations that leaders have appended on request."""
        self.transferring: frozenset[tuple[Term, Index]] = frozenset()
        """The terms and commit indexes that leaders have had during transfers."""
        self.direction = ReplicationDirection()
        """Whether servers ask for their entries."""

    def copy(self) -> RequestRecord[MessageT]:
        """The same record, for another continuation of the run."""
        other = shallow_copy(self)
        other.unanswered = {*self.unanswered}
        other.snapshots = {**self.snapshots}
        other.read_terms = {**self.read_terms}
        return other

    def note_step(self, step: MonitoredStep, servers: Servers[MessageT]) -> None:
        """Record the request and the answers of a step."""
        if isinstance(step.event, ReadRequest):
            self.read_terms[step.node, step.event.id] = self._accepting_term(step, servers)
            self.unanswered |= {(step.node, step.event.id)}
        elif isinstance(step.event, ClientRequest):
            # Commands that are not of the form v1, v2, ... do not affect the numbering.
            if (number := step.event.command[1:20]).isdecimal():
                self.last_command = max(self.last_command, int(number))
        elif isinstance(step.event, (ChangeRequest, TransferRequest)):
            self.asked |= {type(step.event)}
            if step.after != step.before:
                self.accepted |= {type(step.event)}
            if step.after.log.last_index > step.before.log.last_index:
                self.configurations |= {last_members(step.after.log)}
        if isinstance(role := step.before.role, Leader) and role.transferee is not None:
            self.transferring |= {(step.before.current_term, step.after.commit_index)}
        if not self.direction.pushes:
            # A pure step function (`is_white_box`) always pushes its entries.
            is_core = servers.is_white_box
            self.direction = (
                ReplicationDirection(pushes=True) if is_core else self.direction.after_step(step)
            )
        if self.unanswered:
            self._note_answers(step)

    def _note_answers(self, step: MonitoredStep) -> None:
        if isinstance(step.event, Restart):
            self.unanswered = {(node, read) for node, read in self.unanswered if node != step.node}
        for output in step.outputs:
            if isinstance(output, (ReadReady, ReadLost)):
                self.unanswered -= {(step.node, output.id)}

    def _accepting_term(self, step: MonitoredStep, servers: Servers[MessageT]) -> Term | None:
        """The term of a leader that has accepted the read of ``step``. None if that is not known.

        With an adapter that declares ``answers_every_read``, it is enough that the leader has
        committed an entry of its term. Otherwise the step must send a new round of heartbeats.
        """
        state = step.before
        is_ready = state.log.term_at(state.commit_index) == state.current_term
        if servers.answers_every_read and isinstance(state.role, Leader) and is_ready:
            return state.current_term
        earlier = servers.reads(step.before).round
        sent = (output.message for output in step.outputs if isinstance(output, Send))
        return next(
            (
                message.term
                for message in sent
                if isinstance(message, LeaderRequest) and message.round > earlier
            ),
            None,
        )

    def note_sent(self, sent: SentMessage[MessageT]) -> None:
        """Record a message's `direction`, and a possible snapshot, even if its link is full."""
        link = sent.link
        arrival = sent.arrival
        if not self.direction.pushes:
            self.direction = self.direction.after_message(link, arrival)
        if isinstance(arrival, Receive):
            if isinstance(arrival.message, InstallSnapshot):
                self.snapshots[link] = sent
        # A message of an unknown kind never displaces a real InstallSnapshot.
        elif not isinstance(self.snapshots.get(link, sent).arrival, Receive):
            self.snapshots[link] = sent
