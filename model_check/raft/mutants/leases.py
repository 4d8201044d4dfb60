"""Planted bugs (mutants) in reads under a leader's lease (dissertation §6.4.1).

A leader answers reads alone for an election timeout after it has sent a round of heartbeats that a
majority answers. That majority must elect no one meanwhile. Each bug breaks one side of this, and
gives a stale read even with perfect clocks.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import following
from model_check.raft.mutants.mutant import control
from model_check.raft.mutants.reads import wrong_read
from raft_ref import (
    AppendEntriesReply,
    Config,
    Leader,
    LeaseExpired,
    Message,
    NodeState,
    RequestVote,
    Transition,
    election,
    node,
)
from raft_ref.extensions import leases, reads, transfer
from raft_ref.types import Reads

GRANTING = "A lease runs from the start of a round that a majority answers (dissertation §6.4.1)"
KEEPING = "No other server becomes leader for an election timeout (dissertation §6.4.1, §4.2.3)"

_HANDLE_ELECTION_TIMEOUT = election.handle_election_timeout
_HANDLE_LEASE_EXPIRED = leases.handle_lease_expired
_HANDLE_MESSAGE = node.handle_message
_HOLDS_LEASE = leases.holds_lease
_PROTECTS_LEASE = leases.protects_lease

_script = partial(following, reads="lease", max_term=2)
DEPOSED = _script("timeout 1, request 1, heartbeat 1, timeout 2, request 2, read 1")

not_granted = partial(wrong_read, rule=GRANTING, breaks="LEASE-GRANT", bounds=DEPOSED)
not_kept = partial(wrong_read, rule=KEEPING, breaks="LEASE-KEPT", bounds=DEPOSED)

# --- the leader ------------------------------------------------------------------------------


@not_granted(leases.handle_lease_expired, seen_in="hashicorp/raft#108")
def lease_from_reply_time(config: Config, state: NodeState, event: LeaseExpired) -> Transition:
    """A leader counts its lease from the arrival of the answers, not from sending the round.

    The followers' timers began earlier, by as long as the answers were delayed.
    """
    if isinstance(state.role, Leader) and event.round > state.role.reads.confirmed:
        return Transition(state)
    return _HANDLE_LEASE_EXPIRED(config, state, event)


@not_granted(node.handle_message, seen_in="hashicorp/raft#666 (claimed there)")
def lease_extended_by_later_term(config: Config, state: NodeState, message: Message) -> Transition:
    """A leader that waits for a round counts a reply of a later term as an answer.

    The reply says the opposite: its sender no longer follows this leader.
    """
    match state.role, message:
        case Leader(reads=own), AppendEntriesReply() if (
            message.term > state.current_term and own.round > own.confirmed
        ):
            answer = replace(message, term=state.current_term, round=own.round)
            return Transition(reads.record_answer(config, state, answer))
        case _:
            return _HANDLE_MESSAGE(config, state, message)


# --- the followers ---------------------------------------------------------------------------


@not_kept(leases.protects_lease)
def lease_not_protected(config: Config, state: NodeState, message: Message) -> bool:
    """A follower votes although it has just answered its leader's round.

    A server that has missed the round may time out at any moment, and is elected within the lease.
    """
    return False


@not_kept(
    leases.protects_lease,
    bounds=_script("timeout 3, timeout 1, request 1, heartbeat 1, timeout 2, request 2, read 1"),
)
def lease_protected_by_stickiness(config: Config, state: NodeState, message: Message) -> bool:
    """A follower in contact ignores candidates, but adopts a later term from any other message.

    A late refusal of its own earlier candidacy ends the contact, and it votes within the lease.
    """
    return isinstance(message, RequestVote) and _PROTECTS_LEASE(config, state, message)


@not_kept(
    leases.wait_after_restart,
    bounds=_script("timeout 1, request 1, heartbeat 1, restart 3, timeout 2, request 2, read 1"),
)
def votes_at_once_after_restart(config: Config, state: NodeState) -> NodeState:
    """A server that restarts votes without waiting for the minimum election timeout.

    It has forgotten the round that it answered just before the crash.
    """
    return state


@not_kept(election.handle_election_timeout, breaks="LEASE-TRANSFER")
def every_election_overrides_lease(config: Config, state: NodeState) -> Transition:
    """A server that times out marks its RequestVote as that of a transfer.

    The voters conclude that the leader has given up its lease.
    """
    return transfer.marked(_HANDLE_ELECTION_TIMEOUT(config, state))


# --- controls --------------------------------------------------------------------------------


@control(
    leases.holds_lease,
    rule=GRANTING,
    bounds=_script(
        "timeout 1, request 1, heartbeat 1, heartbeat 1, timeout 2, request 2, reads",
        max_rounds=2,
        servers=2,
    ),
)
def lease_only_of_last_round(config: Config, reads: Reads) -> bool:
    """A leader uses its lease only while its last round is answered.

    Giving up a lease early costs a round trip, and nothing else.
    """
    return reads.confirmed == reads.round and _HOLDS_LEASE(config, reads)
