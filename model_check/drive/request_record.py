"""The requests of a run so far. Its healing phase demands the answers that are still due."""

from __future__ import annotations

from typing import Generic

from model_check.drive.links import SentMessage
from model_check.drive.servers import M, Servers
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    InstallSnapshot,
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


class RequestRecord(Generic[M]):
    """The commands, reads and requests of an operator, and the snapshots that leaders sent."""

    def __init__(self) -> None:
        self.snapshots: dict[tuple[NodeId, NodeId], SentMessage[M]] = {}
        """By link, the last snapshot that was sent; without any, the last unknown message."""
        self.rounds_begun: dict[tuple[NodeId, ReadId], Term | None] = {}
        """For each read, the term in which its leader sent a new round for it, if it did."""
        self.unanswered: set[tuple[NodeId, ReadId]] = set()
        """The reads that have been neither answered nor refused, nor ended by a crash."""
        self.last_command = 0
        """The highest number among its commands v1, v2, ..."""
        self.accepted: frozenset[type] = frozenset()
        """The classes of an operator's requests that have had an effect."""

    def copy(self) -> RequestRecord[M]:
        """The same record, for another continuation of the run."""
        other = shallow_copy(self)
        other.unanswered = {*self.unanswered}
        other.snapshots, other.rounds_begun = {**self.snapshots}, {**self.rounds_begun}
        return other

    def note_step(self, step: MonitoredStep, servers: Servers[M]) -> None:
        """Record the request and the answers of a step."""
        if isinstance(step.event, ReadRequest):
            self.rounds_begun[step.node, step.event.id] = self._term_of_round(step, servers)
            self.unanswered |= {(step.node, step.event.id)}
        elif isinstance(step.event, ClientRequest):
            if (number := step.event.command[1:20]).isdecimal():
                self.last_command = max(self.last_command, int(number))
        elif isinstance(step.event, (ChangeRequest, TransferRequest)) and step.after != step.before:
            self.accepted |= {type(step.event)}
        if not self.unanswered:
            return
        if isinstance(step.event, Restart):
            self.unanswered = {each for each in self.unanswered if each[0] != step.node}
        for each in step.outputs:
            if isinstance(each, (ReadReady, ReadLost)):
                self.unanswered -= {(step.node, each.id)}

    def _term_of_round(self, step: MonitoredStep, servers: Servers[M]) -> Term | None:
        earlier = servers.reads(step.before).round
        sent = (each.message for each in step.outputs if isinstance(each, Send))
        return next(
            (it.term for it in sent if isinstance(it, LeaderRequest) and it.round > earlier), None
        )

    def note_sending(self, sending: SentMessage[M]) -> None:
        """Record a message if it may be a snapshot, even if its link loses it."""
        link, arrival = sending.link, sending.arrival
        if isinstance(arrival, Receive):
            if isinstance(arrival.message, InstallSnapshot):
                self.snapshots[link] = sending
        elif not isinstance(self.snapshots.get(link, sending).arrival, Receive):
            self.snapshots[link] = sending
