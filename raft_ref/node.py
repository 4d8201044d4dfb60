"""A Raft server as a pure function: from a state and an event to the next state and outputs.

`step` is the only way in which a server changes. It uses no clock, no randomness and no I/O: the
same arguments give the same result. The rules of Figure 2 and the functions that implement them:

==============================================  ===================================================
All servers: apply what is committed            `commit.apply_committed`
All servers: adopt a higher term                `election.adopt_term`
Followers, Candidates: election timeout         `election.handle_election_timeout`
Candidates: start an election, become leader    `election.start_election`, `election.count_votes`
Candidates: return to follower                  `replication.follow`
Leaders: reinitialized indexes                  `election.become_leader`
Leaders: heartbeats                             `replication.handle_heartbeat_timeout`
Leaders: client commands                        `replication.handle_client_request`
Leaders: nextIndex, matchIndex                  `replication.record_match`, `replication.back_off`
Leaders: commit entries of the current term     `commit.may_commit_by_counting`
RequestVote receiver, rule 1                    `election.may_grant_vote`
RequestVote receiver, rule 2                    `election.may_grant_vote`, `election.is_up_to_date`
AppendEntries receiver, rule 1                  `replication.handle_append_entries`
AppendEntries receiver, rule 2                  `replication.is_consistent`
AppendEntries receiver, rules 3 and 4           `replication.merge`
AppendEntries receiver, rule 5                  `commit.follower_commit_index`
Persistent state                                `types.PersistentState`, `restart`
==============================================  ===================================================

Differences from Figure 2, and decisions that Figure 2 leaves open:

1. RPCs are messages with a ``source`` and a ``destination``. A reply to AppendEntries carries
   ``match_index``, which the caller of an RPC would know from its request.
2. ``commit_index`` never decreases. Read literally, receiver rule 5 would let a delayed request,
   which has fewer entries than an earlier one, lower it.
3. ``next_index`` never backs off below ``match_index + 1``: a rejection that would require it is
   stale.
4. Heartbeats carry the entries that the follower has not acknowledged. Raft retries an RPC until it
   is answered (§5.3); since messages can be lost, heartbeats are that retry. RequestVote is not
   sent again in the same term: the next election timeout sends it in a new term (§5.2).
5. A client's request is answered twice: at once with `Appended`, which tells the driver which entry
   to wait for, and after `Apply`, once the entry is committed (§5.3). The driver sends the second
   answer.
6. A new leader does not append a no-op entry (§8), so entries of older terms stay uncommitted until
   the next client request, unless `extensions.noop` is on.
7. `NotLeader` names only a leader of the current term, never one of an earlier term (§8).
8. A leader ignores AppendEntries of its own term, and acknowledgements of entries that it does not
   have. Neither occurs if all servers obey Raft.

The modules of `raft_ref.extensions` each describe what they add. All are off by default.
"""

from __future__ import annotations

from typing import assert_never

from raft_ref import election, reconfiguration, replication
from raft_ref.config import Config
from raft_ref.events import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    Event,
    ExtensionEvent,
    HeartbeatTimeout,
    LeaseExpired,
    NotLeader,
    QuorumCheck,
    ReadRequest,
    Receive,
    ResetElectionTimer,
    Restart,
    TransferRequest,
    TransferTimeout,
    Transition,
)
from raft_ref.extensions import contact, leases, membership, prevote, reads, snapshots, transfer
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    proposes_term,
)
from raft_ref.types import Follower, Leader, NodeState
from raft_ref.wellformed import check_message


def step(config: Config, state: NodeState, event: Event) -> Transition:
    """The next state of a server in ``state`` after ``event``, and its outputs in order.

    Pure and deterministic, and defined for every well-formed event. An event that Raft ignores
    leaves the state unchanged, and has no outputs.

    Raises:
        MalformedEvent: if the event holds a message that contradicts itself or the configuration.
    """
    transition = handle_event(config, state, event)
    if config.changes_members and isinstance(transition.state.role, Leader):
        transition = reconfiguration.follow_up(config, state, transition)
    if (config.read_index or config.lease_reads) and not isinstance(event, Restart):
        return reads.answer_reads(state, transition)
    return transition


def handle_event(config: Config, state: NodeState, event: Event) -> Transition:
    """Handle an event, without answering the reads that have waited for it."""
    match event:
        case ElectionTimeout() if not membership.may_lead(config, state):
            return contact.handle_contact_lost(state).then(ResetElectionTimer())
        case ElectionTimeout() if config.pre_vote:
            return after_pre_votes(config, prevote.start_pre_vote(config, state))
        case ElectionTimeout():
            return election.handle_election_timeout(config, state)
        case HeartbeatTimeout():
            heartbeats = replication.handle_heartbeat_timeout(config, state)
            return reads.number_heartbeats(config, heartbeats)
        case ClientRequest() if transfer.is_in_progress(state):
            return Transition(state, (NotLeader(None),))
        case ClientRequest():
            return replication.handle_client_request(config, state, event)
        case Receive(message):
            check_message(message, receiver=config.id, known=config.known)
            return handle_message(config, state, message)
        case Restart():
            state = leases.wait_after_restart(config, restart(state))
            return membership.recover_commit_index(config, state)
        case _:
            return handle_extension_event(config, state, event)


def handle_extension_event(config: Config, state: NodeState, event: ExtensionEvent) -> Transition:
    """Handle an event that Figure 2 does not have."""
    match event:
        case ContactLost():
            return contact.handle_contact_lost(state)
        case QuorumCheck():
            return contact.handle_quorum_check(config, state)
        case TransferRequest():
            return transfer.handle_transfer_request(config, state, event)
        case TransferTimeout():
            return transfer.handle_transfer_timeout(state)
        case Compact():
            return snapshots.handle_compact(config, state, event)
        case ReadRequest():
            return reads.handle_read_request(config, state, event)
        case LeaseExpired():
            return leases.handle_lease_expired(config, state, event)
        case ChangeRequest():
            return reconfiguration.handle_change_request(config, state, event)
        case _:
            assert_never(event)


def handle_message(config: Config, state: NodeState, message: Message) -> Transition:
    """Figure 2, All servers: adopt the sender's term if it is higher, then handle the message."""
    if contact.ignores(config, state, message) or leases.protects_lease(config, state, message):
        return Transition(state)
    if proposes_term(message):
        return receive(config, state, message)
    adopted = election.adopt_term(state, message.term)
    received = receive(config, adopted.state, message)
    state = contact.record(config, received.state, message)
    return Transition(state, adopted.outputs + received.outputs)


def receive(config: Config, state: NodeState, message: Message) -> Transition:
    """Handle a message. The server has already adopted the sender's term, if it must (§5.1)."""
    match message:
        case RequestVote():
            return election.handle_request_vote(config, state, message)
        case RequestVoteReply():
            return election.handle_request_vote_reply(config, state, message)
        case AppendEntries():
            return replication.handle_append_entries(config, state, message)
        case AppendEntriesReply():
            state = reads.record_answer(config, state, message)
            answered = replication.handle_append_entries_reply(config, state, message)
            return transfer.hand_over(config, state, answered)
        case PreVote(last_log_index=index, last_log_term=term):
            is_up_to_date = election.is_up_to_date(state.log, index, term)
            return prevote.handle_pre_vote(config, state, message, is_up_to_date)
        case PreVoteReply():
            return after_pre_votes(config, prevote.handle_pre_vote_reply(state, message))
        case InstallSnapshot():
            return replication.handle_install_snapshot(config, state, message)
        case TimeoutNow():
            return handle_timeout_now(config, state, message)
        case _:
            assert_never(message)


def after_pre_votes(config: Config, counted: Transition) -> Transition:
    """Start the election if a quorum has now granted pre-votes (dissertation §9.6)."""
    if not prevote.has_quorum(config, counted.state):
        return counted
    return counted.followed_by(election.start_election(config, counted.state))


def handle_timeout_now(config: Config, state: NodeState, request: TimeoutNow) -> Transition:
    """Start the election that the leader asks for, without a pre-vote (dissertation §3.10)."""
    if not transfer.obeys(config, state, request) or not membership.may_lead(config, state):
        return Transition(state)
    return transfer.marked(election.start_election(config, state))


def restart(state: NodeState) -> NodeState:
    """A server after a crash: a follower with only its persistent state (Figure 2, §5.5).

    Its commit index is the log's snapshot index, since a snapshot covers only committed entries.
    """
    base = state.log.snapshot_index
    return NodeState(state.persistent, Follower(), commit_index=base, last_applied=base)
