"""Planted bugs (mutants) in what survives a crash (Figure 2, "Persistent state on all servers").

Some replace `raft_ref.node.restart`, and forget a part of the state. The others (``@written_late``)
send a message before its write is durable: their function returns what a crash leaves of that
write.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import mutant, written_late
from raft_ref import (
    ClientRequest,
    ElectionTimeout,
    Event,
    Follower,
    Log,
    NodeState,
    PersistentState,
    Receive,
    RequestVote,
    node,
)

PERSISTENT = "Persistent state on all servers: updated on stable storage before responding to RPCs"
VOTES = Bounds(max_log=0, restarts=True, max_restarts=1)
VOTES_OF_TWO_TERMS = Bounds(max_term=2, max_log=0, restarts=True, max_restarts=1)
ENTRIES = Bounds(max_term=2, values=1, restarts=True, max_restarts=1, max_election_timeouts=2)

forgotten_term = partial(
    mutant, rule="Persistent state: currentTerm", breaks="RESTART-TERM", bounds=VOTES
)
forgotten_entry = partial(
    mutant,
    rule="Persistent state: log[]",
    breaks="RESTART-LOG",
    bounds=ENTRIES,
    expected="LeaderCompleteness",
    eager=True,
)


def _restarted(state: NodeState, term: int, vote: int | None, log: Log) -> NodeState:
    persistent = replace(state.persistent, current_term=term, voted_for=vote, log=log)
    base = log.snapshot_index
    return NodeState(persistent, Follower(), commit_index=base, last_applied=base)


# --- state that is not persisted -----------------------------------------------------------------


@mutant(
    node.restart,
    rule="Persistent state: votedFor",
    breaks="RESTART-VOTE",
    seen_in=(
        "raft-java#57",
        "tikv#8381",
        "ktoso/akka-raft#62",
        "PySyncObj 0.3.11",
        "pyraftlog 3.0.0",
        "raftos 0.2.6",
    ),
    bounds=VOTES,
    expected="ElectionSafety",
)
def vote_not_persisted(state: NodeState) -> NodeState:
    """A server forgets its vote when it restarts, and votes again in the same term.

    Its first vote may have elected a leader.
    """
    return _restarted(state, state.current_term, None, state.log)


@forgotten_term(node.restart, seen_in="raft-java#57", expected="ElectionSafety")
def term_not_persisted(state: NodeState) -> NodeState:
    """A server returns to term 0 when it restarts.

    It votes again in terms in which it has already voted.
    """
    return _restarted(state, 0, None, state.log)


@forgotten_term(node.restart, expected="ElectionSafety")
def term_restored_from_log(state: NodeState) -> NodeState:
    """A server that restarts takes the term of its last entry as its current term.

    It may have voted in later terms.
    """
    return _restarted(state, state.log.last_term, None, state.log)


@forgotten_term(node.restart, expected="MonotonicTerm")
def term_persisted_with_vote_only(state: NodeState) -> NodeState:
    """A server persists its term only when it votes, so it forgets a term in which it has not
    voted.

    Within a single term this is harmless. With several terms, the server can return to a term in
    which it has voted, without that vote.
    """
    if state.voted_for is not None:
        return _restarted(state, state.current_term, state.voted_for, state.log)
    return _restarted(state, state.log.last_term, None, state.log)


@forgotten_entry(node.restart, seen_in="dragonboat#201 (discussion)")
def log_not_persisted(state: NodeState) -> NodeState:
    """A server loses its log when it restarts, although it has acknowledged entries.

    Together with a server that never had these entries, it can elect a leader that lacks them.
    """
    return _restarted(state, state.current_term, state.voted_for, Log())


@forgotten_entry(node.restart, seen_in=("yugabyte#32875", "camunda#4160 and #6784: partial writes"))
def last_entry_lost(state: NodeState) -> NodeState:
    """A server loses the last entry of its log when it restarts, although it has acknowledged the
    entry.

    It then votes for candidates that lack the entry.
    """
    log = state.log.truncate_from(state.log.last_index)
    return _restarted(state, state.current_term, state.voted_for, log)


# --- writes that are not durable yet when a message is sent --------------------------------------


@written_late(
    rule=PERSISTENT,
    breaks="RESTART-TERM",
    seen_in="tikv#1610, etcd's MustSync",
    bounds=VOTES,
    expected="ElectionSafety",
)
def vote_reply_before_sync(
    event: Event, before: PersistentState, after: PersistentState
) -> PersistentState:
    """A voter replies before its vote and its term are durable, so a crash loses both.

    After the crash, the server votes again in the same term.
    """
    match event:
        case Receive(RequestVote()):
            return before
        case _:
            return after


@written_late(
    rule=PERSISTENT,
    breaks="RESTART-TERM",
    seen_in="etcd before e9e525d (asynchronous storage)",
    bounds=VOTES,
    expected="ElectionSafety",
)
def self_vote_before_sync(
    event: Event, before: PersistentState, after: PersistentState
) -> PersistentState:
    """A candidate counts its own vote before the vote is durable, and votes for another server
    after a crash.

    If it becomes a candidate of the same term again, the votes that were granted to it before the
    crash still arrive.
    """
    return before if isinstance(event, ElectionTimeout) else after


@written_late(
    rule="Persistent state: currentTerm and votedFor, in one write",
    breaks="RESTART-TERM",
    seen_in="willemt/raft before 854a06d (persist term and vote atomically)",
    bounds=VOTES_OF_TWO_TERMS,
    expected="ElectionSafety",
)
def vote_cleared_before_term_written(
    event: Event, before: PersistentState, after: PersistentState
) -> PersistentState:
    """A server clears its vote in one write, and stores the new term in a second one.

    A crash between the two leaves the old term without the vote that was given in it.
    """
    if after.current_term > before.current_term:
        return replace(before, voted_for=None)
    return after


@written_late(
    rule="Persistent state: currentTerm and votedFor, in one write",
    breaks="RESTART-VOTE",
    seen_in="hashicorp/raft#661 (claimed there)",
    bounds=VOTES_OF_TWO_TERMS,
    expected="ElectionSafety",
)
def term_written_before_vote(
    event: Event, before: PersistentState, after: PersistentState
) -> PersistentState:
    """A voter stores a new term in one write and its vote in a second one, and replies before the
    second.

    A crash then leaves the new term with the vote of the old term, or with none.
    """
    if after.voted_for not in (None, before.voted_for):
        vote = before.voted_for
        return replace(before, current_term=after.current_term, voted_for=vote)
    return after


@written_late(
    rule=PERSISTENT,
    breaks="RESTART-LOG",
    seen_in=("yugabyte#32875", "camunda#4160 and #6784", "d-engine#447", "RaftFsync.tla"),
    bounds=ENTRIES,
    expected="LeaderCompleteness",
)
def acknowledged_before_sync(
    event: Event, before: PersistentState, after: PersistentState
) -> PersistentState:
    """A follower acknowledges entries before they are durable.

    If it crashes, fewer servers hold the entries than the leader has counted.
    """
    return replace(after, log=before.log) if isinstance(event, Receive) else after


@written_late(
    rule="Leaders: a majority of servers, the leader included, have stored the entry (§5.3)",
    breaks="RESTART-LOG",
    seen_in=("RaftFsync.tla", "etcd#14370, before 437bcb8", "d-engine#447"),
    bounds=ENTRIES,
    expected="LeaderCompleteness",
)
def leader_counts_itself_before_sync(
    event: Event, before: PersistentState, after: PersistentState
) -> PersistentState:
    """A leader counts itself among the servers that hold an entry before the entry is durable.

    If the leader crashes, only one follower still has the entry, and the other two servers can
    elect a leader that lacks it.
    """
    return replace(after, log=before.log) if isinstance(event, ClientRequest) else after
