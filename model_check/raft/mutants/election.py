"""Planted bugs (mutants) in terms and candidacies (§5.1, §5.2). `voters` has those in granting
votes.

Each function replaces the function of `raft_ref` that its decorator names. ``breaks`` is the id of
the rule of `spec` that it breaks, and ``expected`` the property that the model checker must then
find violated.
"""

from dataclasses import dataclass, replace
from functools import partial

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import loses_entry, mutant, with_messages
from raft_ref import (
    Candidate,
    Config,
    Event,
    Follower,
    NodeId,
    NodeState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Send,
    Term,
    election,
    node,
)
from raft_ref.events import Transition
from raft_ref.wellformed import check_message

CANDIDATE = "Candidates: votes received from a majority of servers (§5.2)"
ONE_TERM = Bounds(max_log=0)
TWO_TERMS = Bounds(max_term=2, max_log=0)

_STEP = node.step
_BECOME_LEADER = election.become_leader
_START_ELECTION = election.start_election

two_leaders = partial(mutant, bounds=ONE_TERM, expected="ElectionSafety")
"""Most of these bugs elect two leaders of the same term, and need no other term for it."""

too_few_votes = partial(mutant, rule=CANDIDATE, breaks="ELECT-QUORUM", expected="ElectionSafety")


# --- terms -------------------------------------------------------------------------------------


@two_leaders(
    node.step,
    rule="All servers: if a term T > currentTerm, set currentTerm = T (§5.1)",
    breaks="VOTE-ONCE",
)
def equal_term_adopted(config: Config, state: NodeState, event: Event) -> Transition:
    """A server clears its vote on a RequestVote of its current term, as if the term were higher.

    The comparison is `>=` instead of `>`. Every candidate that asks gets the vote.
    """
    match event:
        case Receive(RequestVote(term=term)) if term == state.current_term:
            persistent = replace(state.persistent, voted_for=None)
            state = replace(state, persistent=persistent, role=Follower())
    return _STEP(config, state, event)


@two_leaders(
    election.adopt_term,
    rule="All servers: if a term T > currentTerm, set currentTerm = T (§5.1)",
    breaks="TERM-MONOTONIC",
    seen_in="pyraftlog 3.0.0 adopts lower terms from messages",
    bounds=TWO_TERMS,
)
def lower_term_adopted(state: NodeState, term: Term) -> Transition:
    """A server adopts the term of every message that it receives, even if it is lower.

    It returns to an earlier term without the vote that it gave there, and votes again.
    """
    if term == state.current_term:
        return Transition(state)
    persistent = replace(state.persistent, current_term=term, voted_for=None)
    return Transition(replace(state, persistent=persistent, role=Follower()))


@two_leaders(
    election.adopt_term,
    rule="All servers: if a term T > currentTerm, convert to follower (§5.1)",
    breaks="TERM-STEP-DOWN",
    bounds=TWO_TERMS,
)
def leader_keeps_role_in_new_term(state: NodeState, term: Term) -> Transition:
    """A leader that learns of a higher term adopts the term, but stays leader.

    No server has voted for it in the new term, in which another leader may be elected.
    """
    if term <= state.current_term:
        return Transition(state)
    persistent = replace(state.persistent, current_term=term, voted_for=None)
    role = Follower() if isinstance(state.role, Candidate) else state.role
    return Transition(replace(state, persistent=persistent, role=role))


def _step_without_adopting(config: Config, state: NodeState, event: Event) -> Transition:
    """The core's step, except that a RequestVote of a higher term does not raise the current
    term."""
    match event:
        case Receive(RequestVote() as message):
            check_message(message, receiver=config.id, known=config.servers)
            return node.receive(config, state, message)
        case _:
            return _STEP(config, state, event)


@two_leaders(
    election.handle_request_vote,
    rule="All servers: if a term T > currentTerm, set currentTerm = T (§5.1)",
    breaks="VOTE-TRUTHFUL",
    bounds=TWO_TERMS,
    also=((node.step, _step_without_adopting),),
)
def vote_term_not_adopted(config: Config, state: NodeState, request: RequestVote) -> Transition:
    """A voter grants its vote in a higher term, but stays in its own term.

    It cannot record a vote of another term, so it grants the vote again. Even if it could record
    it, it would still acknowledge entries of the old leader, which the new leader lacks.
    """
    granted = (
        request.term >= state.current_term
        and (state.voted_for in (None, request.source) or request.term > state.current_term)
        and election.is_up_to_date(state.log, request.last_log_index, request.last_log_term)
    )
    if granted and request.term == state.current_term:
        state = replace(state, persistent=replace(state.persistent, voted_for=request.source))
    reply = RequestVoteReply(
        source=config.id, destination=request.source, term=request.term, vote_granted=granted
    )
    return Transition(state, (Send(reply),))


# --- candidates --------------------------------------------------------------------------------


def _start_election(config: Config, state: NodeState) -> Transition:
    """As in the core, but for the first output, which resets the timer: no rule refers to it."""
    started = _START_ELECTION(config, state)
    return replace(started, outputs=started.outputs[1:])


def _without_vote(transition: Transition) -> Transition:
    persistent = replace(transition.state.persistent, voted_for=None)
    return replace(transition, state=replace(transition.state, persistent=persistent))


@two_leaders(
    election.start_election,
    rule="Candidates: vote for self (§5.2)",
    breaks="VOTE-SELF",
    seen_in=("PySyncObj before e68bfa9", "xnnyygn/xraft#44"),
)
def self_vote_not_recorded(config: Config, state: NodeState) -> Transition:
    """A candidate counts its own vote without recording it in votedFor.

    It then also votes for another candidate of the same term.
    """
    return _without_vote(_start_election(config, state))


@two_leaders(
    election.start_election,
    rule="Candidates: increment currentTerm (§5.2)",
    breaks="VOTE-ONCE",
    bounds=TWO_TERMS,
)
def candidacy_in_the_same_term(config: Config, state: NodeState) -> Transition:
    """A server that times out starts an election in its current term, instead of incrementing the
    term.

    If it has voted in that term, it votes again, for itself.
    """
    persistent = replace(state.persistent, current_term=max(state.current_term - 1, 0))
    return _start_election(config, replace(state, persistent=persistent))


@too_few_votes(
    election.start_election,
    seen_in="etcd before 8edd37a, there for pre-votes",
    bounds=Bounds(servers=5, max_term=2, max_log=0, only_timeout=(1, 2), max_election_timeouts=3),
    eager=True,
)
def votes_kept_for_next_candidacy(config: Config, state: NodeState) -> Transition:
    """A candidate that times out keeps the votes of its last election for the next one.

    With three servers, one more vote is a majority anyway, so this needs five.
    """
    earlier = state.role.votes_granted if isinstance(state.role, Candidate) else frozenset()
    started = _start_election(config, state)
    counted = election.count_votes(config, started.state, earlier | {config.id})
    return replace(counted, outputs=started.outputs + counted.outputs)


@loses_entry(
    election.start_election,
    rule="RequestVote RPC: lastLogIndex, lastLogTerm (§5.4.1)",
    breaks="VOTE-REQUEST-TRUTHFUL",
    bounds=Bounds(max_term=2, values=1),
)
def request_overstates_log(config: Config, state: NodeState) -> Transition:
    """A candidate claims in its RequestVote that its log ends with an entry of the new term.

    Its log then seems more up-to-date than all others.
    """
    started = _start_election(config, state)
    index, term = state.log.last_index + 1, started.state.current_term
    return with_messages(
        started,
        RequestVote,
        lambda request: replace(request, last_log_index=index, last_log_term=term),
    )


@two_leaders(
    election.handle_request_vote_reply,
    rule="RequestVote RPC: term, for the candidate to update itself (§5.1)",
    breaks="ELECT-QUORUM",
    seen_in=(
        "xnnyygn/xraft#33 (SandTable's Xraft#1)",
        "willemt/raft before b754309",
        "ktoso/akka-raft#46",
        "raftos 0.2.6",
    ),
    bounds=TWO_TERMS,
)
def stale_vote_counted(config: Config, state: NodeState, reply: RequestVoteReply) -> Transition:
    """A candidate counts a vote that was granted in an earlier term.

    In the new term, the voter can vote for another candidate, and does.
    """
    if not isinstance(state.role, Candidate) or not reply.vote_granted:
        return Transition(state)
    return election.count_votes(config, state, state.role.votes_granted | {reply.source})


@two_leaders(
    election.handle_request_vote_reply,
    rule="RequestVote RPC: voteGranted, true means candidate received vote",
    breaks="ELECT-QUORUM",
)
def refusal_counted_as_vote(
    config: Config, state: NodeState, reply: RequestVoteReply
) -> Transition:
    """A candidate counts every reply to its RequestVote as a vote, even a refusal.

    A server that refuses its vote has usually voted for another candidate.
    """
    if not isinstance(state.role, Candidate) or reply.term != state.current_term:
        return Transition(state)
    return election.count_votes(config, state, state.role.votes_granted | {reply.source})


@dataclass(frozen=True, slots=True)
class _Counting(Candidate):
    """A candidate that knows how many votes it has, but not whose they are."""

    count: int = 1


@too_few_votes(
    election.count_votes,
    seen_in=("ktoso/akka-raft#45", "xnnyygn/xraft#27", "p-org/coyote-samples#8"),
    bounds=Bounds(servers=5, max_term=1, max_log=0, only_timeout=(1, 2), max_election_timeouts=2),
    eager=True,
)
def duplicate_vote_counted(
    config: Config, state: NodeState, votes_granted: frozenset[NodeId]
) -> Transition:
    """A candidate counts replies instead of voters, so a vote that arrives twice counts twice.

    With three servers, one vote besides its own is a majority, so this needs five.
    """
    count = state.role.count + 1 if isinstance(state.role, _Counting) else 1
    if 2 * count > len(config.servers):
        return election.become_leader(config, state)
    return Transition(replace(state, role=_Counting(votes_granted, count)))


@too_few_votes(
    election.count_votes,
    seen_in=("leifdb#73", "rapid-relayer#38", "pyraftlog 3.0.0"),
    bounds=Bounds(servers=4, max_log=0, only_timeout=(1, 2)),
)
def quorum_is_half(
    config: Config, state: NodeState, votes_granted: frozenset[NodeId]
) -> Transition:
    """Half of the servers count as a majority.

    Of four servers, two pairs can each elect a leader.
    """
    if 2 * len(votes_granted) >= len(config.servers):
        return election.become_leader(config, state)
    return Transition(replace(state, role=Candidate(votes_granted)))


@too_few_votes(
    election.count_votes,
    seen_in="async-raft#143 (there for reads): a majority of the connected servers",
    bounds=Bounds(servers=5, max_log=0, only_timeout=(1, 2)),
    eager=True,
)
def quorum_of_three(
    config: Config, state: NodeState, votes_granted: frozenset[NodeId]
) -> Transition:
    """Two votes elect a leader, whatever the number of servers is.

    Two is a majority of three servers. Of five, two pairs can each elect a leader.
    """
    if len(votes_granted) >= 2:
        return election.become_leader(config, state)
    return Transition(replace(state, role=Candidate(votes_granted)))


@two_leaders(
    election.become_leader,
    rule="Persistent state: votedFor",
    breaks="VOTE-ONCE",
    seen_in="willemt/raft before daa93cb",
)
def vote_cleared_on_becoming_leader(config: Config, state: NodeState) -> Transition:
    """A new leader clears its vote for itself.

    It then votes for another candidate of its term.
    """
    return _without_vote(_BECOME_LEADER(config, state))


@loses_entry(
    election.become_leader,
    rule="Leaders: append-only (Figure 3, §5.3)",
    breaks="LEADER-APPEND-ONLY",
    bounds=Bounds(max_term=2, values=1),
)
def new_leader_drops_uncommitted(config: Config, state: NodeState) -> Transition:
    """A new leader deletes the entries of its log that it does not know to be committed.

    They may be committed all the same: a server learns that only later.
    """
    log = state.log.truncate_from(state.commit_index + 1)
    state = replace(state, persistent=replace(state.persistent, log=log))
    return _BECOME_LEADER(config, state)
