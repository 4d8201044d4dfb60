"""Leader election (§5.2), restricted to candidates whose log is up-to-date (§5.4.1)."""

from dataclasses import replace

from raft_ref import commit, replication
from raft_ref.config import Config
from raft_ref.events import Output, ResetElectionTimer, Send, Transition
from raft_ref.extensions import noop
from raft_ref.members import members
from raft_ref.messages import RequestVote, RequestVoteReply
from raft_ref.types import (
    Candidate,
    Follower,
    Index,
    IndexMap,
    Leader,
    Log,
    NodeId,
    NodeState,
    Term,
)


def adopt_term(state: NodeState, term: Term) -> Transition:
    """Figure 2, All servers: on a term ``T > currentTerm``, set ``currentTerm = T`` and become a
    follower (§5.1). The server has not voted in the new term.

    A leader has no election timer, so a leader that steps down starts one.
    """
    if term <= state.current_term:
        return Transition(state)
    follower = replace(
        state,
        persistent=replace(state.persistent, current_term=term, voted_for=None),
        role=Follower(),
    )
    was_leader = isinstance(state.role, Leader)
    return Transition(follower, (ResetElectionTimer(),) if was_leader else ())


# --- candidates ------------------------------------------------------------------------------


def handle_election_timeout(config: Config, state: NodeState) -> Transition:
    """Figure 2, Followers and Candidates: if the election timeout elapses, start an election.

    Ignored by a leader, which has no election timer.
    """
    if isinstance(state.role, Leader):
        return Transition(state)
    return start_election(config, state)


def start_election(config: Config, state: NodeState) -> Transition:
    """Figure 2, Candidates: increment ``currentTerm``, vote for self, reset the election timer,
    send RequestVote to all other servers (§5.2)."""
    state = replace(
        state,
        persistent=replace(
            state.persistent, current_term=state.current_term + 1, voted_for=config.id
        ),
    )
    requests = tuple(
        Send(
            RequestVote(
                source=config.id,
                destination=peer,
                term=state.current_term,
                last_log_index=state.log.last_index,
                last_log_term=state.log.last_term,
            )
        )
        for peer in members(config, state).peers(config.id)
    )
    counted = count_votes(config, state, frozenset({config.id}))
    return Transition(counted.state, (ResetElectionTimer(), *requests, *counted.outputs))


def handle_request_vote_reply(
    config: Config, state: NodeState, reply: RequestVoteReply
) -> Transition:
    """Count a vote that was granted in the candidate's current term (§5.2).

    Votes of older terms are ignored: they were granted in an earlier election.
    """
    if (
        not isinstance(state.role, Candidate)
        or reply.term != state.current_term
        or not reply.vote_granted
    ):
        return Transition(state)
    return count_votes(config, state, state.role.votes_granted | {reply.source})


def count_votes(config: Config, state: NodeState, votes_granted: frozenset[NodeId]) -> Transition:
    """Figure 2, Candidates: if votes are received from a majority of servers, become leader."""
    if members(config, state).is_quorum(votes_granted):
        return become_leader(config, state)
    return Transition(replace(state, role=Candidate(votes_granted)))


def become_leader(config: Config, state: NodeState) -> Transition:
    """Figure 2, Leaders: reinitialize ``nextIndex[]`` and ``matchIndex[]``, and send heartbeats to
    all, to establish authority and prevent new elections (§5.2, §5.3)."""
    peers = config.peers  # including those that may become members later
    leader = Leader(
        next_index=IndexMap.uniform(peers, state.log.last_index + 1),
        match_index=IndexMap.uniform(peers, 0),
    )
    elected = Transition(replace(state, role=leader))
    # The no-op comes after ``nextIndex`` is set and before the heartbeats, so that they carry it.
    if config.noop:  # In a cluster of one, the no-op is committed at once.
        state = noop.append(elected.state)
        elected = commit.advance_commit(state, commit.leader_commit_index(config, state, leader))
    requests = replication.requests_to_all(config, elected.state, leader)
    sent = replication.send(config, elected.state, leader, requests)
    return Transition(sent.state, elected.outputs + sent.outputs)


# --- voters ----------------------------------------------------------------------------------


def handle_request_vote(config: Config, state: NodeState, request: RequestVote) -> Transition:
    """Figure 2, RequestVote RPC, receiver implementation, rules 1 and 2 (§5.2, §5.4)."""
    granted = may_grant_vote(state, request)
    if granted:
        state = replace(state, persistent=replace(state.persistent, voted_for=request.source))
    timer: tuple[Output, ...] = (ResetElectionTimer(),) if granted else ()
    reply = RequestVoteReply(
        source=config.id,
        destination=request.source,
        term=state.current_term,
        vote_granted=granted,
    )
    return Transition(state, (*timer, Send(reply)))


def may_grant_vote(state: NodeState, request: RequestVote) -> bool:
    """Rule 1: the request's term is current. Rule 2: ``votedFor`` is null or the candidate, and the
    candidate's log is at least as up-to-date as the receiver's."""
    return (
        request.term == state.current_term
        and state.voted_for in (None, request.source)
        and is_up_to_date(state.log, request.last_log_index, request.last_log_term)
    )


def is_up_to_date(log: Log, last_log_index: Index, last_log_term: Term) -> bool:
    """Whether a log with this last entry is at least as up-to-date as ``log`` (§5.4.1).

    The log whose last entry has the later term is more up-to-date; if the terms are equal, the
    longer log is.
    """
    return (last_log_term, last_log_index) >= (log.last_term, log.last_index)
