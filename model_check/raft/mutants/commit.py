"""Planted bugs (mutants) in how leaders and followers advance the commit index (§5.3, §5.4.2).

Each function replaces the function of `raft_ref` that its decorator names. Its ``bounds`` are the
smallest known cluster and run in which the model checker shows the bug; see `mutant.Mutant`.
"""

from dataclasses import dataclass, replace
from functools import partial

from model_check.kernel.explore import Beam
from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import loses_entry, mutant
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Config,
    Index,
    IndexMap,
    Leader,
    NodeId,
    NodeState,
    Send,
    commit,
    election,
    replication,
)
from raft_ref.events import Transition
from raft_ref.members import members

QUORUM = "Leaders: a majority of matchIndex[i] >= N (§5.3, §5.4)"
RULE_5 = "AppendEntries RPC, receiver implementation, rule 5 (§5.3)"
REINITIALIZED = "Volatile state on leaders: reinitialized after election"

TWO_TERMS = Bounds(max_term=2, values=1)
THREE_TERMS = Bounds(
    max_term=3,
    max_log=2,
    values=1,
    heartbeats=False,
    max_election_timeouts=3,
    max_client_requests=3,
)
FIGURE_8 = Bounds(
    max_term=4, values=1, only_timeout=(1, 2), heartbeats=False, max_election_timeouts=4
)
FIVE_SERVERS = Bounds(
    servers=5, max_term=2, values=1, only_timeout=(1, 2), heartbeats=False, max_election_timeouts=2
)
LEADER_AGAIN = Bounds(
    servers=5,
    max_term=4,
    max_log=2,
    values=1,
    script=(
        *("timeout 1", "request 1", "request 1"),
        *("timeout 2", "request 2"),
        *("timeout 1", "request 1"),
        "timeout 2",
    ),
)
NARROW = Beam(width=4)

too_few_servers = partial(
    mutant,
    rule=QUORUM,
    breaks="COMMIT-QUORUM",
    bounds=TWO_TERMS,
    expected="LeaderCompleteness",
)

_BECOME_LEADER = election.become_leader
_HANDLE_APPEND_ENTRIES = replication.handle_append_entries
_RECORD_MATCH = replication.record_match


# --- leaders -------------------------------------------------------------------------------------


@loses_entry(
    commit.may_commit_by_counting,
    rule="Leaders: log[N].term == currentTerm (§5.3, §5.4.2)",
    breaks="COMMIT-CURRENT-TERM",
    seen_in=(
        "Raft paper, Figure 8",
        "logcabin#44",
        "canonical/raft#220",
        "microsoft/CCF#3950, fixed in #3971",
        "PySyncObj#169 and PySyncObj 0.3.11",
        "willemt/raft before 97c9183",
    ),
    bounds=FIGURE_8,
    eager=True,
)
def commit_old_term_by_counting(
    config: Config, state: NodeState, leader: Leader, index: Index
) -> bool:
    """A leader commits an entry of an earlier term as soon as a majority holds it.

    Figure 8: a server with an entry of a later term, which that majority lacks, can still be
    elected, and overwrites the committed entry.
    """
    return commit.has_majority(config, state, leader, index)


@too_few_servers(commit.has_majority, seen_in="rafter#16")
def commit_by_half(config: Config, state: NodeState, leader: Leader, index: Index) -> bool:
    """A leader commits an entry that half of the servers hold, rounded down: of three, the leader
    alone.

    The other two servers can elect a leader that lacks the entry.
    """
    holders = sum(match_index >= index for match_index in leader.match_index.values())
    return holders + 1 >= len(config.servers) // 2


@too_few_servers(
    replication.record_match, seen_in="willemt/raft before 05608a3", bounds=FIVE_SERVERS, eager=True
)
def responder_counts_for_everyone(
    config: Config, state: NodeState, leader: Leader, peer: NodeId, match_index: Index
) -> Transition:
    """A leader counts the follower that has just replied once for every follower.

    So a single acknowledgement commits an entry. With three servers that is correct, so this needs
    five.
    """
    transition = _RECORD_MATCH(config, state, leader, peer, match_index)
    seen = max(leader.match_index[peer], match_index)
    if state.log.term_at(seen) != state.current_term or seen <= transition.state.commit_index:
        return transition
    committed = commit.advance_commit(transition.state, seen)
    return replace(transition, state=committed.state).then(*committed.outputs)


@too_few_servers(
    commit.leader_commit_index,
    seen_in="etcd#14370, before 437bcb8; there for a single server, before the write",
)
def commit_on_append(config: Config, state: NodeState, leader: Leader) -> Index:
    """A leader considers an entry committed as soon as it has appended the entry to its own log.

    No other server holds the entry yet. This is correct only in a cluster of one server.
    """
    return state.log.last_index


@too_few_servers(commit.has_majority)
def commit_by_next_index(config: Config, state: NodeState, leader: Leader, index: Index) -> bool:
    """A leader counts followers by nextIndex, the next entry to send, instead of by matchIndex.

    Right after an election, nextIndex is past the end of the leader's log for every follower.
    """
    holders = frozenset(peer for peer, next_ in leader.next_index.items() if next_ >= index)
    return members(config, state).is_quorum(holders | {config.id})


@dataclass(frozen=True, slots=True)
class _LedBefore(NodeState):
    """The state of a server that remembers its matchIndex from when it was last leader."""

    match_index: IndexMap | None = None


def _record_and_remember(
    config: Config, state: NodeState, leader: Leader, peer: NodeId, match_index: Index
) -> Transition:
    """As in the core, except that matchIndex may be past the end of the log, and is remembered."""
    match_index = max(leader.match_index[peer], match_index)
    next_index = min(max(leader.next_index[peer], match_index), state.log.last_index) + 1
    updated = replace(
        leader,
        next_index=leader.next_index.with_index(peer, next_index),
        match_index=leader.match_index.with_index(peer, match_index),
    )
    has_progress = match_index > leader.match_index[peer]
    if isinstance(state, _LedBefore):
        state = replace(state, match_index=updated.match_index)
    state = replace(state, role=updated)
    transition = commit.advance_commit(state, commit.leader_commit_index(config, state, updated))
    if has_progress and next_index <= state.log.last_index:
        message = replication.message_for(config, transition.state, updated, peer)
        return transition.then(Send(message))
    return transition


@loses_entry(
    election.become_leader,
    rule=REINITIALIZED,
    breaks="COMMIT-QUORUM",
    seen_in="copycat#29",
    bounds=LEADER_AGAIN,
    also=((replication.record_match, _record_and_remember),),
    initial=_LedBefore(),
    eager=True,
    beam=NARROW,
)
def match_index_kept_from_earlier_term(config: Config, state: NodeState) -> Transition:
    """A server that is elected again keeps the matchIndex from when it was last leader.

    Followers may have overwritten the entries that they acknowledged then. With three servers, any
    acknowledgement makes a majority, so this needs five.
    """
    elected = _BECOME_LEADER(config, state)
    after = elected.state
    if not isinstance(after, _LedBefore) or after.match_index is None:
        return elected
    assert isinstance(after.role, Leader)
    role = replace(after.role, match_index=after.match_index)
    return replace(elected, state=replace(after, role=role))


@loses_entry(
    replication.handle_append_entries_reply,
    rule="AppendEntries RPC, results: term, for the leader to update itself (§5.1)",
    breaks="COMMIT-QUORUM",
    seen_in=("willemt/raft before 285fdff and 8b444aa",),
    bounds=LEADER_AGAIN,
    eager=True,
    beam=NARROW,
)
def stale_acknowledgement_counted(
    config: Config, state: NodeState, reply: AppendEntriesReply
) -> Transition:
    """A leader counts an acknowledgement of a request that it sent in an earlier term.

    The follower may have overwritten the acknowledged entries since then. With three servers, any
    acknowledgement makes a majority, so this needs five.
    """
    if not isinstance(state.role, Leader) or reply.match_index > state.log.last_index:
        return Transition(state)
    if reply.success:
        return replication.record_match(config, state, state.role, reply.source, reply.match_index)
    return replication.back_off(config, state, state.role, reply)


@mutant(
    commit.leader_commit_index,
    rule="Volatile state: commitIndex, increases monotonically",
    breaks="COMMIT-MONOTONIC",
    seen_in="PySyncObj 0.3.11",
    bounds=TWO_TERMS,
    expected="CommitStability",
    eager=True,
)
def new_leader_commit_falls(config: Config, state: NodeState, leader: Leader) -> Index:
    """A leader recomputes its commit index from matchIndex alone, so that the commit index can
    decrease.

    Nothing is applied twice or differently, so no property of Figure 3 is violated.
    """
    may_commit = partial(commit.may_commit_by_counting, config, state, leader)
    return max(filter(may_commit, range(1, state.log.last_index + 1)), default=0)


# --- followers -----------------------------------------------------------------------------------


@mutant(
    commit.follower_commit_index,
    rule=RULE_5,
    breaks="COMMIT-CONFIRMED",
    seen_in=("copycat#265", "rabbitmq/ra#508", "scylladb#9965", "databend#3914, on openraft"),
    bounds=THREE_TERMS,
    expected="StateMachineSafety",
    eager=True,
)
def commit_to_own_last_index(state: NodeState, leader_commit: Index, confirmed: Index) -> Index:
    """A follower commits up to leaderCommit even where the request has not confirmed its log.

    Its log may be long enough only because of entries from another leader.
    """
    return max(state.commit_index, min(leader_commit, state.log.last_index))


@loses_entry(
    commit.follower_commit_index,
    rule=RULE_5,
    breaks="COMMIT-CLAIMED",
    bounds=FIVE_SERVERS,
    eager=True,
)
def commit_whatever_is_confirmed(state: NodeState, leader_commit: Index, confirmed: Index) -> Index:
    """A follower commits all entries that the leader sends, whatever leaderCommit is.

    Only the follower and the leader may hold them, which is no majority of five servers.
    """
    return max(state.commit_index, confirmed)


@mutant(
    replication.handle_append_entries,
    rule="AppendEntries RPC, receiver implementation, rules 2 and 5 (§5.3)",
    breaks="COMMIT-CONFIRMED",
    seen_in="rabbitmq/ra#508 is similar",
    bounds=THREE_TERMS,
    expected="StateMachineSafety",
    eager=True,
)
def commit_on_rejected_append(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A follower advances its commit index to leaderCommit even if it rejects the request.

    The entries of its log up to there are not known to be the leader's.
    """
    transition = _HANDLE_APPEND_ENTRIES(config, state, request)
    after = transition.state
    if request.term < state.current_term or isinstance(after.role, Leader):
        return transition
    known = min(request.leader_commit, after.log.last_index)
    committed = commit.advance_commit(after, max(after.commit_index, known))
    return replace(transition, state=committed.state).then(*committed.outputs)


@mutant(
    commit.follower_commit_index,
    rule="Volatile state: commitIndex, increases monotonically",
    breaks="COMMIT-MONOTONIC",
    seen_in=(
        "PySyncObj#166, fixed in cb31314 (SandTable's PySyncObj#2)",
        "raft-java#54",
    ),
    bounds=Bounds(servers=2, max_log=2, values=1),
    expected="CommitStability",
)
def follower_commit_falls(state: NodeState, leader_commit: Index, confirmed: Index) -> Index:
    """A follower sets its commit index from the latest request, even if a delayed request lowers
    it.

    This is receiver rule 5 read literally. Nothing is applied twice or differently, so no property
    of Figure 3 is violated.
    """
    return min(leader_commit, confirmed)
