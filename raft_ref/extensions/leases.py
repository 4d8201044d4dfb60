"""Leases: reads without messages, if clocks can be trusted (dissertation §6.4.1).

With `reads` alone, every read waits for a round of heartbeats. Three things are new:

1. A round that a quorum has answered is a *lease*, until the lease time has passed since it was
   *sent* (`LeaseExpired`). While the leader holds one, a read needs no round of its own.
2. A follower in contact with its leader (see `contact`) takes no part in an election. A server that
   restarts has forgotten when it last heard from a leader, so it begins in contact.
3. A transfer overrides the followers' contact, and its `TimeoutNow` may arrive at any later time.
   So a leader that begins one uses no lease for the rest of its term.

It is safe only under a *clock assumption*: the lease of a round expires at the leader before the
minimum election timeout expires at any server that has received that round. The core has no clock;
`spec.extensions.leases.clocks` states the assumption as a limit on runs.
"""

from dataclasses import replace

from raft_ref.config import Config
from raft_ref.events import LeaseExpired, Transition
from raft_ref.messages import LeaderRequest, Message, RequestVote, proposes_term
from raft_ref.types import Follower, Leader, NodeState, Reads

# --- the leader ------------------------------------------------------------------------------


def holds_lease(config: Config, reads: Reads) -> bool:
    """Whether a quorum has answered a round whose lease has not expired."""
    ended = max(reads.expired, reads.revoked)
    return config.lease_reads and not reads.has_transferred and reads.confirmed > ended


def handle_lease_expired(config: Config, state: NodeState, event: LeaseExpired) -> Transition:
    """End the leases of the rounds up to this one, even of those that are not answered yet."""
    leader = state.role
    if not config.lease_reads or not isinstance(leader, Leader):
        return Transition(state)
    expired = max(leader.reads.expired, min(event.round, leader.reads.round))
    reads = replace(leader.reads, expired=expired)
    return Transition(replace(state, role=replace(leader, reads=reads)))


def give_up_lease(config: Config, leader: Leader) -> Leader:
    """A leader that begins a transfer."""
    return replace(leader, reads=replace(leader.reads, has_transferred=config.lease_reads))


def revoke_lease(config: Config, reads: Reads) -> Reads:
    """End the lease when the voters change: its quorum need not overlap all later ones."""
    return replace(reads, revoked=reads.confirmed) if config.lease_reads else reads


# --- the followers ---------------------------------------------------------------------------


def protects_lease(config: Config, state: NodeState, message: Message) -> bool:
    """Whether a follower in contact drops ``message``, which would bring it into a later term.

    Stickiness is not enough: a late *reply* of a later term would end the contact, and the follower
    would then vote. Only a later leader or a transfer shows that the lease has ended.
    """
    if not (config.lease_reads and isinstance(state.role, Follower) and state.role.in_contact):
        return False
    is_transfer = isinstance(message, RequestVote) and message.by_transfer
    is_later = message.term > state.current_term and not proposes_term(message)
    return is_later and not (is_transfer or isinstance(message, LeaderRequest))


def wait_after_restart(config: Config, state: NodeState) -> NodeState:
    """A restarted server, in contact if it may have answered a round before the crash."""
    if not config.lease_reads or state.current_term == 0:
        return state
    return replace(state, role=Follower(in_contact=True))
