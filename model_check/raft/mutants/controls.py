"""Controls: harmless changes of the core, for which a checker must not report a bug.

None of them violates a property of Figure 3, and each explains why. Some violate an auxiliary
property, named in ``expected``. Some cost liveness, which safety properties do not cover.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import control, with_messages
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Candidate,
    Config,
    Event,
    Follower,
    Index,
    IndexMap,
    Leader,
    NodeId,
    NodeState,
    PreCandidate,
    Receive,
    RequestVote,
    RequestVoteReply,
    Send,
    Term,
    commit,
    election,
    node,
    replication,
)
from raft_ref.events import (
    Transition,
)
from raft_ref.members import members
from raft_ref.messages import LeaderRequest

TERMS = "All servers: if a term T > currentTerm, set currentTerm = T, convert to follower (§5.1)"
VOTES = Bounds(max_term=2, max_log=0)
ENTRIES = Bounds(max_term=2, max_log=2, values=1, max_election_timeouts=2)
TERMS_AND_ENTRIES = Bounds(max_term=3, values=1, max_election_timeouts=3)
RESTARTS = Bounds(max_term=2, values=1, restarts=True, max_restarts=1, max_election_timeouts=2)

replication_control = partial(control, bounds=ENTRIES)
"""Most of these changes only delay the replication of entries."""

_STEP = node.step
_ADOPT_TERM = election.adopt_term
_FOLLOW = replication.follow
_BECOME_LEADER = election.become_leader
_MAY_GRANT_VOTE = election.may_grant_vote
_HANDLE_APPEND_ENTRIES = replication.handle_append_entries
_HANDLE_REQUEST_VOTE_REPLY = election.handle_request_vote_reply


# --- votes ---------------------------------------------------------------------------------------


@control(
    replication.follow,
    rule="Persistent state: votedFor",
    breaks="VOTE-ONCE",
    seen_in=(
        "ktoso/akka-raft#56",
        "xnnyygn/xraft#29",
        "willemt/raft before bdabd1d",
        "etcd before 9d2a465",
    ),
    bounds=Bounds(max_term=2, values=1, max_election_timeouts=3),
    expected="VoteOncePerTerm",
)
def candidate_clears_its_vote(state: NodeState, leader: NodeId) -> NodeState:
    """A candidate clears its vote for itself when it receives AppendEntries from the leader of its
    term.

    The leader was elected by a majority that does not include this candidate, so the free vote
    cannot make a second majority. It could if a follower that voted for the leader forgot its vote,
    too.
    """
    if isinstance(state.role, Candidate):
        state = replace(state, persistent=replace(state.persistent, voted_for=None))
    return _FOLLOW(state, leader)


@control(
    election.adopt_term,
    rule="Persistent state: votedFor, candidate that received vote in current term",
    seen_in="willemt/raft before 75b0104",
    bounds=TERMS_AND_ENTRIES,
)
def vote_kept_in_higher_term(state: NodeState, term: Term) -> Transition:
    """A server that adopts a higher term keeps its vote from the old term.

    It votes less often than it may. Elections take longer, but stay safe.
    """
    if term <= state.current_term:
        return Transition(state)
    persistent = replace(state.persistent, current_term=term)
    return Transition(replace(state, persistent=persistent, role=Follower()))


@control(
    election.may_grant_vote,
    rule="RequestVote RPC, receiver implementation, rule 2: votedFor is null or candidateId",
    seen_in=("ktoso/akka-raft#29", "nebula#2419", "willemt/raft, mentioned in 1ce89f2"),
    bounds=VOTES,
)
def repeated_request_refused(state: NodeState, request: RequestVote) -> bool:
    """A voter refuses a candidate that it has already voted for if the candidate asks again.

    If the first reply was lost, so is the vote. This costs an election, not safety.
    """
    return state.voted_for is None and _MAY_GRANT_VOTE(state, request)


@dataclass(frozen=True, slots=True)
class _WithVotes(Follower):
    """A follower that still counts the votes of its last election."""

    votes_granted: frozenset[NodeId] = frozenset()


def _follow_with_votes(state: NodeState, leader: NodeId) -> NodeState:
    match state.role:
        case Candidate(votes_granted) | _WithVotes(votes_granted=votes_granted):
            return replace(state, role=_WithVotes(leader, votes_granted=votes_granted))
        case Follower() | Leader() | PreCandidate():
            return _FOLLOW(state, leader)


@control(
    election.handle_request_vote_reply,
    rule="Candidates: if AppendEntries received from new leader, convert to follower (§5.2)",
    seen_in="willemt/raft before 72e8f24",
    bounds=Bounds(max_log=0),
    also=((replication.follow, _follow_with_votes),),
)
def votes_counted_as_follower(
    config: Config, state: NodeState, reply: RequestVoteReply
) -> Transition:
    """A candidate that has become a follower of the leader of its term still counts votes.

    It cannot get a majority, because the leader has one in the same term.
    """
    role = state.role
    if isinstance(role, _WithVotes) and reply.term == state.current_term and reply.vote_granted:
        votes_granted = role.votes_granted | {reply.source}
        if members(config, state).is_quorum(votes_granted):
            return election.become_leader(config, state)
        return Transition(replace(state, role=replace(role, votes_granted=votes_granted)))
    return _HANDLE_REQUEST_VOTE_REPLY(config, state, reply)


# --- terms ---------------------------------------------------------------------------------------


@control(
    election.adopt_term,
    rule=TERMS,
    seen_in="hashicorp/raft#666, where it matters for reads",
    bounds=TERMS_AND_ENTRIES,
)
def leader_ignores_higher_terms(state: NodeState, term: Term) -> Transition:
    """A leader does not step down when it learns of a higher term.

    Servers in the higher term reject its entries. Once a new leader is elected, they are a
    majority, so the old leader commits nothing more. This is unsafe only if a leader answers reads
    on its own.
    """
    if isinstance(state.role, Leader):
        return Transition(state)
    return _ADOPT_TERM(state, term)


@control(election.adopt_term, rule=TERMS, bounds=TERMS_AND_ENTRIES)
def candidate_keeps_votes_in_new_term(state: NodeState, term: Term) -> Transition:
    """A candidate that learns of a higher term adopts it, but stays a candidate and keeps its
    votes.

    It has requested no votes in the new term, so it receives none, and the votes that it has are
    not a majority.
    """
    if term <= state.current_term or not isinstance(state.role, Candidate):
        return _ADOPT_TERM(state, term)
    persistent = replace(state.persistent, current_term=term, voted_for=None)
    return Transition(replace(state, persistent=persistent))


@control(node.step, rule=TERMS, seen_in="willemt/raft before 0baa4b0", bounds=TERMS_AND_ENTRIES)
def vote_reply_of_higher_term_ignored(config: Config, state: NodeState, event: Event) -> Transition:
    """A candidate ignores a reply of a higher term, instead of adopting the term.

    It learns of the term later, from another message. Until then, its requests are refused.
    """
    match event:
        case Receive(RequestVoteReply(term=term)) if term > state.current_term:
            return Transition(state)
    return _STEP(config, state, event)


@replication_control(
    node.step, rule="AppendEntries RPC, results: term (§5.1)", seen_in="willemt/raft before 795c5e9"
)
def acknowledges_in_old_term(config: Config, state: NodeState, event: Event) -> Transition:
    """A follower replies to an AppendEntries with the term that it had before the request raised
    it.

    The leader ignores the reply as stale, and sends the entries again.
    """
    term = max(state.current_term, 1)
    transition = _STEP(config, state, event)
    return with_messages(transition, AppendEntriesReply, lambda reply: replace(reply, term=term))


@replication_control(
    replication.handle_append_entries,
    rule="Candidates: if AppendEntries received from new leader, convert to follower (§5.2)",
    seen_in="willemt/raft before 271f080",
)
def candidate_does_not_step_down(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A candidate ignores AppendEntries from the leader of its own term, and stays a candidate.

    It gets no majority, and waits for its next timeout. Until then, the leader has one follower
    less.
    """
    if isinstance(state.role, Candidate) and request.term == state.current_term:
        return Transition(state)
    return _HANDLE_APPEND_ENTRIES(config, state, request)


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
