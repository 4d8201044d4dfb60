"""How the evidence about pre-votes, contact and transfers changes in a step.

Unlike votes and acknowledgements, this evidence expires: a timer ends it. Each function takes the
value of one field of `spec.observation.evidence.Evidence`, and returns its value after the step.
"""

from __future__ import annotations

from dataclasses import dataclass

from raft_ref.events import (
    ContactLost,
    ElectionTimeout,
    Output,
    QuorumCheck,
    Receive,
    Restart,
    Send,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.messages import AppendEntries, PreVoteReply, TimeoutNow
from raft_ref.types import Follower, Leader, NodeId, NodeState
from spec.observation.events import ObservedEvent, UnknownMessage


@dataclass(frozen=True, slots=True)
class ElectionStep:
    """The part of a step on which this evidence depends."""

    peers: frozenset[NodeId]
    event: ObservedEvent
    after: NodeState
    outputs: tuple[Output, ...]


def pre_votes(value: frozenset[NodeId], step: ElectionStep) -> frozenset[NodeId]:
    """A timeout begins a new attempt. A grant counts unless it is stale: etcd and canonical raft
    also count a late one for the term that the server has entered since."""
    match step.event:
        case ElectionTimeout() | Restart():
            return frozenset()
        case Receive(PreVoteReply(vote_granted=True, term=term, source=source)):
            return value | {source} if term >= step.after.current_term else value
        case _:
            return value


def in_contact(value: bool, step: ElectionStep) -> bool:
    """A request of the current leader begins the contact; a timeout or a restart ends it."""
    if not isinstance(step.after.role, Follower):
        return False
    match step.event:
        case ContactLost() | ElectionTimeout() | Restart():
            return False
        case Receive(AppendEntries(term=term)):
            return value or term == step.after.current_term
        case _:
            return value


def silent_peers(value: frozenset[NodeId], step: ElectionStep) -> frozenset[NodeId]:
    """After a check, all peers are silent until any message of theirs arrives. Before the first
    check none is: the votes of the election may count as answers."""
    if not isinstance(step.after.role, Leader):
        return frozenset()
    match step.event:
        case QuorumCheck():
            return step.peers
        case Receive(message) if message.term == step.after.current_term:
            return value - {message.source}
        case UnknownMessage(source):
            return frozenset() if source is None else value - {source}
        case _:
            return value


def transfer_abandoned(value: bool, step: ElectionStep) -> bool:
    """From a leader's transfer timeout to the next request, which another server may forward."""
    is_request = isinstance(step.event, TransferRequest | UnknownMessage)
    if is_request or not isinstance(step.after.role, Leader):
        return False
    return value or isinstance(step.event, TransferTimeout)


def sent_timeout_now(value: bool, step: ElectionStep) -> bool:
    """From a leader's TimeoutNow until any timer that may end the transfer, or another request."""
    if not isinstance(step.after.role, Leader):
        return False
    sent = (each.message for each in step.outputs if isinstance(each, Send))
    if any(isinstance(message, TimeoutNow) for message in sent):
        return True
    ends = TransferTimeout | QuorumCheck | ElectionTimeout | TransferRequest
    return value and not isinstance(step.event, ends)
