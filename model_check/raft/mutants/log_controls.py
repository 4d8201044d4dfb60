"""Harmless changes (controls) in how the core treats logs, leads and restarts.

Each looks like a bug, and its docstring argues why it is safe. They test that the checks raise no
false alarm. `controls` has those in votes and terms.
"""

from dataclasses import replace

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.controls import replication_control
from model_check.raft.mutants.mutant import control
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Config,
    Follower,
    Index,
    IndexMap,
    Leader,
    NodeId,
    NodeState,
    Send,
    commit,
    election,
    node,
    replication,
)
from raft_ref.events import Transition
from raft_ref.messages import LeaderRequest

RESTARTS = Bounds(max_term=2, values=1, restarts=True, max_restarts=1, max_election_timeouts=2)

_BECOME_LEADER = election.become_leader
_HANDLE_APPEND_ENTRIES = replication.handle_append_entries


# --- logs ----------------------------------------------------------------------------------------


@control(
    replication.handle_append_entries,
    rule="AppendEntries RPC, receiver implementation, rules 2 and 3 (§5.3)",
    seen_in="PySyncObj before c80901d",
    bounds=Bounds(max_term=3, max_log=2, values=1, max_election_timeouts=3, heartbeats=False),
)
def mismatch_deleted_at_once(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A follower whose entry at prevLogIndex conflicts with prevLogTerm deletes it and all that
    follow it.

    The leader of the current term has another entry there, so the follower's entry is not
    committed.
    """
    transition = _HANDLE_APPEND_ENTRIES(config, state, request)
    after = transition.state
    own = after.log.term_at(request.prev_log_index)
    if request.term < state.current_term or own in (None, request.prev_log_term):
        return transition
    log = after.log.truncate_from(request.prev_log_index)
    after = replace(after, persistent=replace(after.persistent, log=log))
    return replace(transition, state=after)


# --- leaders -------------------------------------------------------------------------------------


@control(
    commit.has_majority,
    kind="equivalent",
    rule="Leaders: a majority of matchIndex[i] >= N (§5.3, §5.4)",
    seen_in=("rafter#16", "Vanlightly's FlexibleRaft.tla"),
    bounds=Bounds(servers=4, max_term=2, values=1, max_election_timeouts=2, max_client_requests=1),
)
def commit_by_half_of_four(config: Config, state: NodeState, leader: Leader, index: Index) -> bool:
    """With an even number of servers, a leader commits an entry that half of them hold.

    A majority that elects a leader and a half that commits an entry still have a server in common,
    so a new leader has all committed entries (H. Howard et al., "Flexible Paxos", 2016). With an
    odd number of servers, half of them rounded down is too few: see `commit-by-half`.
    """
    holders = sum(match_index >= index for match_index in leader.match_index.values())
    return 2 * (holders + 1) >= len(config.servers)


@replication_control(
    election.become_leader,
    rule="Volatile state on leaders: matchIndex, initialized to 0",
    seen_in="Truxify#10682",
    stops_progress=True,
)
def match_index_starts_at_last(config: Config, state: NodeState) -> Transition:
    """A new leader initializes matchIndex to its last log index, instead of 0.

    A leader commits only entries of its own term by counting, and these come after that index. But
    a follower that lacks older entries receives only requests that it must reject.
    """
    transition = _BECOME_LEADER(config, state)
    after = transition.state
    assert isinstance(after.role, Leader)
    match_index = IndexMap.uniform(config.peers, after.log.last_index)
    return replace(
        transition, state=replace(after, role=replace(after.role, match_index=match_index))
    )


@replication_control(
    replication.record_match,
    rule="Volatile state on leaders: matchIndex, increases monotonically",
    seen_in=(
        "raftos#25 (SandTable's RaftOS#1)",
        "willemt/raft before a2c2934 and f8236e0",
        "microsoft/CCF#5324",
    ),
)
def match_index_falls(
    config: Config, state: NodeState, leader: Leader, peer: NodeId, match_index: Index
) -> Transition:
    """A delayed acknowledgement lowers matchIndex.

    The follower holds more than the leader then knows, but committed entries stay committed.
    """
    next_index = match_index + 1
    updated = replace(
        leader,
        next_index=leader.next_index.with_index(peer, next_index),
        match_index=leader.match_index.with_index(peer, match_index),
    )
    state = replace(state, role=updated)
    transition = commit.advance_commit(state, commit.leader_commit_index(config, state, updated))
    if match_index > leader.match_index[peer] and next_index <= state.log.last_index:
        message = replication.message_for(config, transition.state, updated, peer)
        return transition.then(Send(message))
    return transition


@replication_control(
    replication.record_match,
    rule="Leaders: if successful, update nextIndex and matchIndex (§5.3)",
    seen_in=(
        "PySyncObj#167 (SandTable's PySyncObj#3)",
        "SandTable's WRaft#7",
        "RATIS-1883",
    ),
    stops_progress=True,
)
def next_index_not_advanced(
    config: Config, state: NodeState, leader: Leader, peer: NodeId, match_index: Index
) -> Transition:
    """An acknowledgement raises matchIndex, but not nextIndex, so the leader sends the same entries
    again.

    The leader commits entries by matchIndex, so only progress suffers.
    """
    match_index = max(leader.match_index[peer], match_index)
    updated = replace(leader, match_index=leader.match_index.with_index(peer, match_index))
    state = replace(state, role=updated)
    return commit.advance_commit(state, commit.leader_commit_index(config, state, updated))


@replication_control(
    replication.back_off,
    rule="Leaders: if AppendEntries fails because of log inconsistency, decrement nextIndex (§5.3)",
    seen_in=("etcd before 91ff7cd", "microsoft/CCF#3723 and #5341"),
)
def stale_rejection_rewinds(
    config: Config, state: NodeState, leader: Leader, reply: AppendEntriesReply
) -> Transition:
    """A delayed rejection lowers nextIndex to an index that is known to match, or below.

    The leader sends entries again that the follower has, and the follower acknowledges them again.
    """
    peer = reply.source
    next_index = leader.next_index[peer] - 1
    if next_index < 1:
        return Transition(state)
    updated = replace(leader, next_index=leader.next_index.with_index(peer, next_index))
    state = replace(state, role=updated)
    message = replication.message_for(config, state, updated, peer)
    return Transition(state, (Send(message),))


@replication_control(
    commit.leader_commit_index,
    rule="Leaders: if there exists an N > commitIndex (§5.3, §5.4)",
    seen_in="raftos#30 (SandTable's RaftOS#4)",
    stops_progress=True,
)
def commit_scan_stops_at_old_term(config: Config, state: NodeState, leader: Leader) -> Index:
    """A leader that looks for entries to commit stops at the first entry of an earlier term.

    It never reaches the entries of its own term that follow, and commits nothing.
    """
    index = state.commit_index
    while commit.may_commit_by_counting(config, state, leader, index + 1):
        index += 1
    return index


@replication_control(
    replication.requests_to_all,
    rule="Leaders: send AppendEntries to all servers (§5.2, §5.3)",
    seen_in=("SandTable's WRaft#8", "willemt/raft before 883d0d2", "RedisLabs/raft#49"),
    stops_progress=True,
)
def sends_to_first_peer_only(
    config: Config, state: NodeState, leader: Leader
) -> tuple[LeaderRequest, ...]:
    """A leader sends AppendEntries only to its first follower.

    For the other followers, this is the same as if the messages were lost, which Raft tolerates.
    """
    return tuple(replication.message_for(config, state, leader, peer) for peer in config.peers[:1])


# --- restarts ------------------------------------------------------------------------------------


@control(
    node.restart,
    rule="Volatile state on all servers: commitIndex, initialized to 0",
    seen_in="etcd persists it, in HardState",
    bounds=RESTARTS,
)
def commit_index_persisted(state: NodeState) -> NodeState:
    """A server keeps its commit index when it restarts.

    Committed entries stay committed, so the server only learns of them earlier than it would.
    """
    return NodeState(
        state.persistent,
        Follower(),
        commit_index=state.commit_index,
        last_applied=state.last_applied,
    )


@control(node.restart, rule="Volatile state on candidates and leaders", bounds=RESTARTS)
def role_survives_restart(state: NodeState) -> NodeState:
    """A server that restarts keeps its role and all of its volatile state.

    To the other servers, it looks like a server that was slow for a while.
    """
    return state
