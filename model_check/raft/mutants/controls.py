"""Controls: harmless changes of the core, for which a checker must not report a bug.

None of them violates a property of Figure 3, and each explains why. Some violate an auxiliary
property, named in ``expected``. Some cost liveness, which safety properties do not cover.

These change votes and terms. `model_check.raft.mutants.log_controls` has the others.
"""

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
    Leader,
    NodeId,
    NodeState,
    PreCandidate,
    Receive,
    RequestVote,
    RequestVoteReply,
    Term,
    election,
    node,
    replication,
)
from raft_ref.events import Transition
from raft_ref.members import members

TERMS = "All servers: if a term T > currentTerm, set currentTerm = T, convert to follower (§5.1)"
VOTES = Bounds(max_term=2, max_log=0)
ENTRIES = Bounds(max_term=2, max_log=2, values=1, max_election_timeouts=2)
TERMS_AND_ENTRIES = Bounds(max_term=3, values=1, max_election_timeouts=3)

replication_control = partial(control, bounds=ENTRIES)
"""Most of these changes only delay the replication of entries."""

_STEP = node.step
_ADOPT_TERM = election.adopt_term
_FOLLOW = replication.follow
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
    stops_progress=True,
)
def vote_kept_in_higher_term(state: NodeState, term: Term) -> Transition:
    """A server that adopts a higher term keeps its vote from the old term.

    It votes less often than it may, which is safe. Once a majority has stood for election, nobody
    is elected any more.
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
    stops_progress=True,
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
    stops_progress=True,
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
