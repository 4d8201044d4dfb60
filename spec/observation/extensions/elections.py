"""Tracks from outside a Raft server's pre-votes, its contact with a leader, and transfers.

The rules on these extensions (`spec.extensions.elections`) depend on the past: a follower must
refuse a pre-vote if it has heard from its leader since its last timeout. The monitor of the rules
keeps such facts in its own record, the *evidence*. Unlike votes and acknowledgements, they expire:
a timer ends them.

Each function takes the value of one field of `spec.observation.evidence.Evidence`, and returns its
value after a step. Its docstring says when the value changes.
"""

from collections.abc import Sequence
from dataclasses import replace

from raft_ref.events import (
    ContactLost,
    ElectionTimeout,
    QuorumCheck,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.messages import AppendEntries, Message, PreVoteReply, TimeoutNow
from raft_ref.types import Candidate, Follower, Leader, NodeId, NodeState, PreCandidate, Term
from spec.observation.events import ObservedEvent, UnknownMessage
from spec.observation.records import monitor_record


@monitor_record
class ElectionStep:
    """The part of a step on which this evidence depends."""

    event: ObservedEvent
    received: Message | None
    after: NodeState
    sent: Sequence[Message]
    checked: Sequence[NodeId]
    """The peers, if the event is a quorum check."""
    removes_target: bool
    """Whether a leader commits, and puts into effect, a change that may take its target's vote."""
    is_snapshot: bool = False
    """Whether ``received`` stands for an InstallSnapshot."""
    may_be_dropped: bool = False
    """Whether ``received`` is a response to a fetch that has no visible effect. The server may no
    longer have waited for it."""


def pre_votes(value: frozenset[NodeId], step: ElectionStep) -> frozenset[NodeId]:
    """A grant counts if it is for a later term."""
    return _granted_since(value, step, step.after.current_term + 1)


def late_pre_votes(value: frozenset[NodeId], step: ElectionStep) -> frozenset[NodeId]:
    """A grant also counts if it is for the term that the server has entered since it asked."""
    return _granted_since(value, step, step.after.current_term)


def _granted_since(value: frozenset[NodeId], step: ElectionStep, term: Term) -> frozenset[NodeId]:
    """A timeout begins a new attempt. So does a restart, unless the server keeps its role."""
    reply = step.received
    if isinstance(reply, PreVoteReply) and reply.vote_granted:
        return value | {reply.source} if reply.term >= term else value
    is_over = isinstance(step.event, Restart) and not isinstance(step.after.role, PreCandidate)
    return frozenset() if is_over or isinstance(step.event, ElectionTimeout) else value


def in_contact(value: bool, step: ElectionStep) -> bool:
    """A request of the current leader begins the contact; a timeout or a restart ends it."""
    if not isinstance(step.after.role, Follower):
        return False
    if step.may_be_dropped:
        return value or step.after.role.in_contact
    if isinstance(step.received, AppendEntries):
        return value or step.received.term == step.after.current_term
    return value and not isinstance(step.event, (ContactLost, ElectionTimeout, Restart))


def in_possible_contact(value: bool, step: ElectionStep) -> bool:
    """As `in_contact`, but only a response that `may_be_dropped` begins it."""
    if step.may_be_dropped:
        return in_contact(value, replace(step, may_be_dropped=False))
    return value and in_contact(value, step)


def in_log_contact(value: bool, step: ElectionStep) -> bool:
    """As `in_contact`, but a snapshot begins none."""
    return in_contact(value, step) and (value or not step.is_snapshot)


def contact_expired(value: bool, step: ElectionStep) -> bool:
    """From a timeout until anything that may begin a contact, whatever the role and the term."""
    if step.is_snapshot or isinstance(step.event, (Restart, UnknownMessage)):
        return False
    if isinstance(step.received, AppendEntries):
        return value and step.received.term != step.after.current_term
    return value or isinstance(step.event, (ContactLost, ElectionTimeout))


NO_CANDIDACY: tuple[int, ...] = ()
LOST_CANDIDACY: tuple[int, ...] = (0,)


@monitor_record
class EarlierCandidacy:
    """The value of `candidacy` when the server left a term."""

    term: Term
    last_entry: tuple[int, ...]


def candidacy(value: tuple[int, ...], step: ElectionStep) -> tuple[int, ...]:
    """The term and index of the last entry with which the server has stood, until it leads, or
    another leader changes its log."""
    role = step.after.role
    last = (step.after.log.last_term, step.after.log.last_index)
    if isinstance(role, Leader):
        return NO_CANDIDACY
    if value == NO_CANDIDACY:
        return last if isinstance(role, Candidate) else value
    request = step.received
    has_leader = isinstance(request, AppendEntries) and request.term == step.after.current_term
    return LOST_CANDIDACY if has_leader and last != value else value


def silent_peers(value: frozenset[NodeId], step: ElectionStep) -> frozenset[NodeId]:
    """After a check, all peers are silent until any message of theirs arrives. Before the first
    check none is: the votes of the election may count as answers."""
    if not isinstance(step.after.role, Leader):
        return frozenset()
    if step.received is not None:
        is_current = step.received.term == step.after.current_term
        return value - {step.received.source} if is_current else value
    if isinstance(step.event, UnknownMessage):
        return frozenset() if step.event.source is None else value - {step.event.source}
    return frozenset(step.checked) if isinstance(step.event, QuorumCheck) else value


def transfer_abandoned(value: bool, step: ElectionStep) -> bool:
    """From a leader's transfer timeout to the next request, which another server may forward."""
    if not isinstance(step.after.role, Leader):
        return False
    is_request = isinstance(step.event, (TransferRequest, UnknownMessage))
    return not is_request and (value or isinstance(step.event, TransferTimeout))


def sent_timeout_now(value: bool, step: ElectionStep) -> bool:
    """From a leader's TimeoutNow until any timer that may end the transfer, another request, or a
    change that may have taken the target's vote: etcd then abandons the transfer."""
    if not isinstance(step.after.role, Leader) or step.removes_target:
        return False
    if TimeoutNow in map(type, step.sent):
        return True
    if isinstance(step.event, UnknownMessage) and step.after.role.transferee is None:
        return False  # it may be a request that another server has forwarded
    ends = TransferTimeout, QuorumCheck, ElectionTimeout, TransferRequest
    return value and not isinstance(step.event, ends)
