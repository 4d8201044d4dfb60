"""Planted bugs (mutants) in how a server grants its vote (§5.2, §5.4.1).

A server votes once in a term, and only for a candidate whose log is at least as up-to-date as its
own. Breaking the first rule elects two leaders, and breaking the second loses committed entries.
`mutant.Mutant` explains the decorator's arguments.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.election import two_leaders
from model_check.raft.mutants.mutant import mutant, with_messages
from raft_ref import (
    Config,
    Follower,
    Index,
    Log,
    NodeId,
    NodeState,
    RequestVote,
    RequestVoteReply,
    ResetElectionTimer,
    Term,
    election,
    replication,
)
from raft_ref.events import Transition

VOTER = "RequestVote RPC, receiver implementation, rule 2 (§5.2, §5.4)"
UP_TO_DATE = "RequestVote RPC, receiver implementation, rule 2: up-to-date (§5.4.1)"
LONG_TAIL = Bounds(
    max_term=3,
    max_log=2,
    values=1,
    only_timeout=(1, 2),
    heartbeats=False,
    max_election_timeouts=3,
    max_client_requests=3,
)

_HANDLE_REQUEST_VOTE = election.handle_request_vote

outdated_leader = partial(
    mutant, rule=UP_TO_DATE, breaks="VOTE-UP-TO-DATE", expected="LeaderCompleteness"
)


@two_leaders(
    election.may_grant_vote,
    rule=VOTER,
    breaks="VOTE-ONCE",
    seen_in=("PySyncObj before 73efa16", "djjonno/kerala#18"),
)
def vote_forgets_voted_for(state: NodeState, request: RequestVote) -> bool:
    """A voter ignores votedFor, and votes for more than one candidate in a term.

    Two candidates of the same term both get its vote, and with it a majority.
    """
    return request.term == state.current_term and election.is_up_to_date(
        state.log, request.last_log_index, request.last_log_term
    )


@two_leaders(
    election.may_grant_vote,
    rule=VOTER,
    breaks="VOTE-ONCE",
    seen_in="willemt/raft before fe60545 (there it was server 0: `0 < voted_for`)",
)
def vote_for_first_server_forgotten(state: NodeState, request: RequestVote) -> bool:
    """A voter treats a vote for the first server as no vote, because that server's number means
    "none".

    The voter then votes a second time in the term, for another candidate.
    """
    return (
        request.term == state.current_term
        and state.voted_for in (None, 1, request.source)
        and election.is_up_to_date(state.log, request.last_log_index, request.last_log_term)
    )


@two_leaders(
    election.handle_request_vote,
    rule="Persistent state: votedFor",
    breaks="VOTE-TRUTHFUL",
    seen_in="PySyncObj before 73efa16",
)
def vote_not_recorded(config: Config, state: NodeState, request: RequestVote) -> Transition:
    """A voter grants its vote without recording it in votedFor.

    The next candidate of the term gets the vote, too.
    """
    return Transition(state, _HANDLE_REQUEST_VOTE(config, state, request).outputs[-1:])


@outdated_leader(election.is_up_to_date, bounds=Bounds(max_term=2, values=1, max_client_requests=1))
def vote_without_log_check(log: Log, last_log_index: Index, last_log_term: Term) -> bool:
    """A voter does not compare logs, and votes for the first candidate that asks.

    A server that lacks a committed entry becomes leader, and overwrites the entry.
    """
    return True


@outdated_leader(
    election.is_up_to_date, seen_in="willemt/raft before 1ce89f2", bounds=LONG_TAIL, eager=True
)
def up_to_date_by_index_only(log: Log, last_log_index: Index, last_log_term: Term) -> bool:
    """The longer log counts as more up-to-date, whatever the terms of the last entries are.

    A deposed leader with many uncommitted entries wins against servers that hold entries committed
    since.
    """
    return last_log_index >= log.last_index


@outdated_leader(
    election.is_up_to_date,
    bounds=Bounds(max_term=2, max_log=2, values=1, max_election_timeouts=2),
    eager=True,
)
def up_to_date_by_term_only(log: Log, last_log_index: Index, last_log_term: Term) -> bool:
    """Logs whose last entries have the same term count as equally up-to-date, whatever their
    lengths are.

    A server that has the first entry of a term, but lacks the second, can win against servers that
    have both.
    """
    return last_log_term >= log.last_term


@outdated_leader(election.is_up_to_date, bounds=LONG_TAIL, eager=True)
def up_to_date_by_index_first(log: Log, last_log_index: Index, last_log_term: Term) -> bool:
    """A voter compares the lengths of the logs first, and the last terms only if the lengths are
    equal.

    As in `up-to-date-by-index-only`, a log with many uncommitted entries wins.
    """
    return (last_log_index, last_log_term) >= (log.last_index, log.last_term)


@outdated_leader(
    election.may_grant_vote,
    seen_in="microsoft/CCF#589, fixed in #1641",
    bounds=Bounds(max_term=2, values=1),
)
def up_to_date_with_committed(state: NodeState, request: RequestVote) -> bool:
    """A voter compares the candidate's log only with the entries that the voter knows to be
    committed.

    A follower learns later than the leader which entries are committed. Until then, it votes for
    candidates that lack them.
    """
    committed = state.commit_index
    return (
        request.term == state.current_term
        and state.voted_for in (None, request.source)
        and (request.last_log_term, request.last_log_index)
        >= (state.log.term_at(committed) or 0, committed)
    )


@two_leaders(
    election.may_grant_vote,
    rule=VOTER,
    breaks="VOTE-ONCE",
    bounds=Bounds(
        max_term=3, values=1, only_timeout=(1, 2), heartbeats=False, max_election_timeouts=4
    ),
    eager=True,
)
def vote_moves_to_longer_log(state: NodeState, request: RequestVote) -> bool:
    """A voter that has already voted votes again for a candidate with a more up-to-date log.

    Both candidates may count its vote.
    """
    last_log = request.last_log_term, request.last_log_index
    own = state.log.last_term, state.log.last_index
    may_vote = state.voted_for in (None, request.source) or last_log > own
    return request.term == state.current_term and may_vote and last_log >= own


@two_leaders(
    election.handle_request_vote,
    rule="RequestVote RPC, receiver implementation, rule 1 (§5.1)",
    breaks="VOTE-REQUESTED",
    seen_in="ktoso/akka-raft#55",
    bounds=Bounds(
        servers=5, max_term=2, max_log=0, only_timeout=(1, 2, 3), max_election_timeouts=3
    ),
    eager=True,
)
def vote_granted_to_older_term(
    config: Config, state: NodeState, request: RequestVote
) -> Transition:
    """A voter grants its vote to a candidate of an earlier term, in that earlier term.

    The voter no longer knows whether it has voted in that term. This needs five servers: with
    three, the only vote that could be given twice is the second candidate's own.
    """
    of_current_term = replace(request, term=state.current_term)
    transition = _HANDLE_REQUEST_VOTE(config, state, of_current_term)
    replied = with_messages(
        transition, RequestVoteReply, lambda reply: replace(reply, term=request.term)
    )
    return replace(replied, outputs=(ResetElectionTimer(), *replied.outputs[-1:]))


@two_leaders(
    replication.follow,
    rule="Persistent state: votedFor",
    breaks="VOTE-ONCE",
    seen_in=(
        "ktoso/akka-raft#56",
        "xnnyygn/xraft#29",
        "willemt/raft before bdabd1d; there only for candidates",
    ),
)
def vote_cleared_by_append(state: NodeState, leader: NodeId) -> NodeState:
    """A server clears its vote when it receives AppendEntries from the leader of its term.

    It then votes for another candidate of the same term, whose request was still in flight.
    """
    persistent = replace(state.persistent, voted_for=None)
    return replace(state, persistent=persistent, role=Follower(leader))
