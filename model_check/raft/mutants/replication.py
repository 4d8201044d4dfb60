"""Bugs in log replication (§5.3), as mutants."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import mutant, with_messages
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    Config,
    ConflictHint,
    Entry,
    Event,
    Index,
    IndexMap,
    Leader,
    Log,
    NodeId,
    NodeState,
    Receive,
    ResetElectionTimer,
    Send,
    Term,
    commit,
    node,
    replication,
)
from raft_ref.events import Transition
from raft_ref.wellformed import check_message

RULE_1 = "AppendEntries RPC, receiver implementation, rule 1 (§5.1)"
RULE_2 = "AppendEntries RPC, receiver implementation, rule 2 (§5.3)"
RULE_3 = "AppendEntries RPC, receiver implementation, rule 3 (§5.3)"
RULE_4 = "AppendEntries RPC, receiver implementation, rule 4 (§5.3)"
APPEND_ONLY = "Leaders never overwrite or delete entries in their own logs (Figure 3, §5.3)"

TWO_TERMS = Bounds(max_term=2, values=1)
TWO_ENTRIES = Bounds(max_term=2, max_log=2, values=1, max_election_timeouts=2)
THREE_TERMS = Bounds(max_term=3, max_log=2, values=1, heartbeats=False, max_election_timeouts=3)
DIRECTED = replace(THREE_TERMS, only_timeout=(1, 2), max_client_requests=3)
OVERWRITTEN = replace(DIRECTED, max_log=1)
FIVE_SERVERS = Bounds(
    servers=5,
    max_term=2,
    max_log=2,
    values=1,
    only_timeout=(1, 2),
    heartbeats=False,
    max_election_timeouts=2,
    max_client_requests=3,
)
FIVE_SERVERS_ONE_ENTRY = replace(FIVE_SERVERS, max_log=1)

_STEP = node.step
_MERGE = replication.merge
_APPEND_ENTRIES_FOR = replication.append_entries_for
_HANDLE_APPEND_ENTRIES = replication.handle_append_entries
_HANDLE_CLIENT_REQUEST = replication.handle_client_request

deep_mutant = partial(mutant, eager=True)
"""Most of these bugs need many steps to show, and so eager sends to be found in time."""

lost_entry = partial(deep_mutant, bounds=TWO_TERMS, expected="LeaderCompleteness")
"""The leader commits an entry that too few servers hold, so a later leader may lack it."""

bad_merge = partial(deep_mutant, rule=RULE_3, bounds=TWO_ENTRIES)


# --- followers: accepting requests ---------------------------------------------------------------


def _accept(config: Config, state: NodeState, request: AppendEntries, term: Term) -> Transition:
    """Store the entries of ``request`` if the logs match, without checking its term, and
    acknowledge them in ``term``."""
    state = replication.follow(state, request.source)
    if not replication.is_consistent(state.log, request.prev_log_index, request.prev_log_term):
        return Transition(state).then(replication.reply_to(config, state, request, success=False))
    log = replication.merge(state.log, request.prev_log_index, request.entries)
    state = replace(state, persistent=replace(state.persistent, log=log))
    confirmed = request.prev_log_index + len(request.entries)
    committed = commit.advance_commit(
        state, commit.follower_commit_index(state, request.leader_commit, confirmed)
    )
    reply = replication.reply_to(config, state, request, success=True, confirmed=confirmed)
    in_term = Send(replace(reply.message, term=term))
    return Transition(committed.state, (ResetElectionTimer(), *committed.outputs, in_term))


@lost_entry(
    replication.handle_append_entries,
    rule=RULE_1,
    breaks="FOLLOWER-CURRENT-TERM",
    seen_in="ktoso/akka-raft#55",
)
def stale_append_accepted(config: Config, state: NodeState, request: AppendEntries) -> Transition:
    """A server accepts entries from the leader of an earlier term, and acknowledges them in that
    term.

    The old leader commits entries that the new leader, already elected, lacks.
    """
    if isinstance(state.role, Leader):
        return Transition(state)
    return _accept(config, state, request, request.term)


@lost_entry(
    replication.handle_append_entries,
    rule=RULE_1,
    breaks="FOLLOWER-CURRENT-TERM",
    seen_in="ktoso/akka-raft#55, except for the reply",
    bounds=OVERWRITTEN,
)
def stale_append_stored(config: Config, state: NodeState, request: AppendEntries) -> Transition:
    """A server stores entries from the leader of an earlier term, but does not acknowledge them in
    that term.

    They may replace newer entries that the server has acknowledged.
    """
    if isinstance(state.role, Leader):
        return Transition(state)
    return _accept(config, state, request, state.current_term)


def _step_without_adopting(config: Config, state: NodeState, event: Event) -> Transition:
    """The core's step, except that an AppendEntries of a higher term does not raise the current
    term."""
    match event:
        case Receive(AppendEntries() as message):
            check_message(message, receiver=config.id, known=config.servers)
            return node.receive(config, state, message)
        case _:
            return _STEP(config, state, event)


@lost_entry(
    replication.handle_append_entries,
    rule="All servers: if a term T > currentTerm, set currentTerm = T (§5.1)",
    breaks="FOLLOWER-CURRENT-TERM",
    also=((node.step, _step_without_adopting),),
)
def append_term_not_adopted(config: Config, state: NodeState, request: AppendEntries) -> Transition:
    """A server accepts entries from the leader of a higher term, but stays in its own term.

    It can still vote or be elected in the term in which it has just helped the leader to commit an
    entry.
    """
    if request.term < state.current_term:
        return Transition(state).then(replication.reply_to(config, state, request, success=False))
    return _accept(config, state, request, request.term)


@deep_mutant(
    replication.is_consistent,
    rule=RULE_2,
    breaks="FOLLOWER-PREV-MATCH",
    bounds=THREE_TERMS,
    expected="LogMatching",
)
def prev_log_term_not_checked(log: Log, prev_log_index: Index, prev_log_term: Term) -> bool:
    """A follower does not check prevLogTerm, and accepts entries whenever its log reaches
    prevLogIndex.

    Earlier entries of its log may then differ from the leader's, and the follower commits them.
    """
    return prev_log_index <= log.last_index


@deep_mutant(
    replication.is_consistent,
    rule=RULE_2,
    breaks="FOLLOWER-PREV-MATCH",
    bounds=TWO_ENTRIES,
    expected="StateMachineSafety",
)
def prev_log_not_checked(log: Log, prev_log_index: Index, prev_log_term: Term) -> bool:
    """A follower accepts entries even if its log ends before prevLogIndex.

    It appends them at other indexes than they have in the leader's log.
    """
    return True


@deep_mutant(
    replication.handle_append_entries,
    rule=RULE_2,
    breaks="ACK-CONFIRMED",
    seen_in="async-raft#122 (by way of databend#622)",
    bounds=THREE_TERMS,
    expected="StateMachineSafety",
)
def empty_append_not_checked(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A follower answers an AppendEntries without entries with success, without checking its log.

    The leader concludes that the follower's log matches its own up to prevLogIndex.
    """
    if request.entries or request.term < state.current_term or isinstance(state.role, Leader):
        return _HANDLE_APPEND_ENTRIES(config, state, request)
    state = replication.follow(state, request.source)
    confirmed = min(request.prev_log_index, state.log.last_index)
    committed = commit.advance_commit(
        state, commit.follower_commit_index(state, request.leader_commit, confirmed)
    )
    reply = replication.reply_to(
        config, committed.state, request, success=True, confirmed=request.prev_log_index
    )
    return Transition(committed.state, (ResetElectionTimer(), *committed.outputs, reply))


# --- followers: storing entries ------------------------------------------------------------------


@lost_entry(
    replication.merge,
    rule=RULE_3,
    breaks="FOLLOWER-SPLICE-CONFLICT",
    seen_in=(
        "willemt/raft before 3fc7f32 and 77fb611",
        "ktoso/akka-raft#66",
        "databend#3914, on openraft",
        "PySyncObj 0.3.17, where a resend takes two messages",
        "raftos 0.2.6",
    ),
    bounds=TWO_ENTRIES,
)
def truncate_without_conflict(log: Log, prev_log_index: Index, entries: tuple[Entry, ...]) -> Log:
    """A follower deletes all entries after prevLogIndex before it appends the new ones, even if
    none conflicts.

    A delayed request with fewer entries deletes entries that the follower has acknowledged since.
    """
    if not entries:
        return log
    return log.truncate_from(prev_log_index + 1).append(*entries)


@lost_entry(
    replication.merge,
    rule=RULE_3,
    breaks="FOLLOWER-SPLICE-CONFLICT",
    seen_in=("willemt/raft#37, before 3e011ae", "microsoft/CCF#5991, fixed in #6016"),
)
def heartbeat_truncates(log: Log, prev_log_index: Index, entries: tuple[Entry, ...]) -> Log:
    """A follower deletes all entries after prevLogIndex when it receives an AppendEntries without
    entries.

    A heartbeat that was sent before an entry, but arrives after it, deletes the entry after the
    follower has acknowledged it.
    """
    if not entries:
        return log.truncate_from(prev_log_index + 1)
    return _MERGE(log, prev_log_index, entries)


@lost_entry(
    replication.merge,
    rule=RULE_3,
    breaks="FOLLOWER-SPLICE-CONFLICT",
    seen_in="raftos#26 (SandTable's RaftOS#2)",
    bounds=TWO_ENTRIES,
)
def truncate_if_lengths_differ(log: Log, prev_log_index: Index, entries: tuple[Entry, ...]) -> Log:
    """A follower treats any entries after prevLogIndex as a conflict, and deletes them.

    A delayed request finds such entries although they do not conflict.
    """
    if log.last_index != prev_log_index:
        return log.truncate_from(prev_log_index + 1).append(*entries)
    return _MERGE(log, prev_log_index, entries)


@bad_merge(
    replication.merge, breaks="FOLLOWER-SPLICE-SOURCE", seen_in="rafter#34", expected="LogMatching"
)
def conflict_appended_not_replaced(
    log: Log, prev_log_index: Index, entries: tuple[Entry, ...]
) -> Log:
    """A follower appends a conflicting entry to the end of its log, instead of replacing the old
    entry.

    The old entry stays at an index at which the leader has another one.
    """
    known = {log.term_at(index) for index in range(prev_log_index + 1, log.last_index + 1)}
    return log.append(*(entry for entry in entries if entry.term not in known))


@bad_merge(
    replication.merge,
    breaks="ACK-CONFIRMED",
    seen_in="pyraftlog 3.0.0",
    expected="StateMachineSafety",
)
def conflict_keeps_old_entry(log: Log, prev_log_index: Index, entries: tuple[Entry, ...]) -> Log:
    """A follower keeps its own entry if the leader's entry at that index has another term.

    It acknowledges the leader's entry, but applies its own.
    """
    return log.append(*entries[max(0, log.last_index - prev_log_index) :])


@bad_merge(replication.merge, breaks="ACK-CONFIRMED", expected="StateMachineSafety")
def conflict_by_command(log: Log, prev_log_index: Index, entries: tuple[Entry, ...]) -> Log:
    """A follower compares entries by command instead of by term, and keeps an old entry with the
    same command.

    The entry keeps its old term, so the log may seem older or newer in elections than it should.
    """
    for index, entry in enumerate(entries, start=prev_log_index + 1):
        own = log.entry_at(index)
        if own is None or own.payload != entry.payload:
            return log.truncate_from(index).append(*entries[index - prev_log_index - 1 :])
    return log


@deep_mutant(
    replication.merge,
    rule="AppendEntries RPC, receiver implementation, rule 3: and all that follow it (§5.3)",
    breaks="FOLLOWER-SPLICE-CONFLICT",
    bounds=FIVE_SERVERS,
    expected="LogMatching",
)
def conflict_leaves_tail(log: Log, prev_log_index: Index, entries: tuple[Entry, ...]) -> Log:
    """A follower replaces a conflicting entry, but keeps the entries that follow it.

    These are from another leader, so the follower's log matches no other log any more.
    """
    kept = log.entries[:prev_log_index]
    return replace(log, entries=kept + entries + log.entries[prev_log_index + len(entries) :])


@lost_entry(replication.merge, rule=RULE_4, breaks="ACK-CONFIRMED")
def entries_not_stored(log: Log, prev_log_index: Index, entries: tuple[Entry, ...]) -> Log:
    """A follower acknowledges entries without storing them.

    The leader considers the entries committed, but is the only server that has them.
    """
    return log


@deep_mutant(
    replication.handle_append_entries,
    rule="AppendEntries RPC: entries[], with the term in which the leader received each (§5.3)",
    breaks="FOLLOWER-SPLICE-SOURCE",
    bounds=TWO_TERMS,
    expected="StateMachineSafety",
)
def entries_stored_with_own_term(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A follower stores entries with its current term, instead of the terms that they have.

    It applies other entries than the leader, and its log wins elections that it should lose.
    """
    entries = tuple(replace(entry, term=request.term) for entry in request.entries)
    return _HANDLE_APPEND_ENTRIES(config, state, replace(request, entries=entries))


# --- followers: replying -------------------------------------------------------------------------


@lost_entry(
    replication.reply_to,
    rule="AppendEntries RPC, results: success (§5.3)",
    breaks="ACK-CONFIRMED",
    seen_in="canonical/raft 0.15, cowsql/raft#148: it acknowledges entries that it never compared",
    bounds=OVERWRITTEN,
)
def acknowledges_own_last_index(
    config: Config,
    state: NodeState,
    request: AppendEntries,
    *,
    success: bool,
    confirmed: Index = 0,
    hint: ConflictHint | None = None,
) -> Send:
    """A follower acknowledges its whole log, including entries that the request has not confirmed.

    The last entries of its log may be from another leader.
    """
    return Send(
        AppendEntriesReply(
            source=config.id,
            destination=request.source,
            term=state.current_term,
            success=success,
            match_index=state.log.last_index if success else 0,
            hint=hint,
        )
    )


@lost_entry(
    replication.reply_to,
    rule="AppendEntries RPC, results: success (§5.3)",
    breaks="ACK-CONFIRMED",
    seen_in="PySyncObj#167 (SandTable's PySyncObj#4), there the other way round",
)
def acknowledges_one_more(
    config: Config,
    state: NodeState,
    request: AppendEntries,
    *,
    success: bool,
    confirmed: Index = 0,
    hint: ConflictHint | None = None,
) -> Send:
    """A follower acknowledges the index that it expects next, instead of the last one confirmed.

    The leader commits its next entry as soon as it has appended it.
    """
    return Send(
        AppendEntriesReply(
            source=config.id,
            destination=request.source,
            term=state.current_term,
            success=success,
            match_index=confirmed + 1 if success else 0,
            hint=hint,
        )
    )


@lost_entry(replication.handle_append_entries, rule=RULE_2, breaks="ACK-CONFIRMED", bounds=DIRECTED)
def mismatch_acknowledged(config: Config, state: NodeState, request: AppendEntries) -> Transition:
    """A follower whose log does not match the request stores nothing, but replies with success.

    The leader counts it among the servers that hold the entries.
    """
    confirmed = request.prev_log_index + len(request.entries)
    return with_messages(
        _HANDLE_APPEND_ENTRIES(config, state, request),
        AppendEntriesReply,
        lambda reply: (
            replace(reply, success=True, match_index=confirmed)
            if reply.term == request.term
            else reply
        ),
    )


# --- leaders -------------------------------------------------------------------------------------


@mutant(
    replication.append_entries_for,
    rule="AppendEntries RPC: prevLogIndex, index of the entry immediately preceding new ones",
    breaks="APPEND-TRUTHFUL",
    bounds=Bounds(servers=2, max_log=2, values=2),
    expected="LogMatching",
)
def entry_left_out(config: Config, state: NodeState, leader: Leader, peer: NodeId) -> AppendEntries:
    """A leader skips the entry at nextIndex, and sends the entries after it in its place.

    The follower stores each entry at the index of the one before it.
    """
    message = _APPEND_ENTRIES_FOR(config, state, leader, peer)
    first = message.prev_log_index + 1
    entries = state.log.between(first, first + config.max_entries_per_append)
    return replace(message, entries=entries)


@lost_entry(
    replication.append_entries_for,
    rule="AppendEntries RPC: leaderCommit, leader's commitIndex",
    breaks="APPEND-COMMIT",
    bounds=FIVE_SERVERS_ONE_ENTRY,
)
def leader_announces_uncommitted(
    config: Config, state: NodeState, leader: Leader, peer: NodeId
) -> AppendEntries:
    """A leader sends the last index of its log as leaderCommit.

    The follower commits entries that only it and the leader hold, which is no majority of five
    servers.
    """
    message = _APPEND_ENTRIES_FOR(config, state, leader, peer)
    return replace(message, leader_commit=state.log.last_index)


@lost_entry(
    replication.handle_append_entries_reply,
    rule="AppendEntries RPC, results: success (§5.3)",
    breaks="COMMIT-QUORUM",
    bounds=DIRECTED,
)
def rejection_counts_as_match(
    config: Config, state: NodeState, reply: AppendEntriesReply
) -> Transition:
    """A leader treats a rejection as an acknowledgement of its whole log.

    It commits entries that the follower has just rejected.
    """
    if not isinstance(state.role, Leader) or reply.term != state.current_term:
        return Transition(state)
    match_index = reply.match_index if reply.success else state.log.last_index
    return replication.record_match(config, state, state.role, reply.source, match_index)


@deep_mutant(
    replication.back_off,
    rule=APPEND_ONLY,
    breaks="LEADER-APPEND-ONLY",
    bounds=Bounds(
        max_term=2, values=1, heartbeats=False, max_election_timeouts=2, max_client_requests=1
    ),
    expected="LeaderAppendOnly",
)
def leader_truncates_on_rejection(
    config: Config, state: NodeState, leader: Leader, reply: AppendEntriesReply
) -> Transition:
    """A leader deletes its own entries from nextIndex - 1 on when a follower rejects them.

    It makes its log match the follower's, instead of the other way round.
    """
    log = state.log.truncate_from(leader.next_index[reply.source] - 1)
    state = replace(state, persistent=replace(state.persistent, log=log))
    next_index = IndexMap(
        tuple((other, min(index, log.last_index + 1)) for other, index in leader.next_index.items())
    )
    return Transition(replace(state, role=replace(leader, next_index=next_index)))


@deep_mutant(
    replication.handle_client_request,
    rule=APPEND_ONLY,
    breaks="LEADER-APPEND-ONLY",
    bounds=Bounds(max_log=2),
    expected="LeaderAppendOnly",
)
def request_overwrites_uncommitted(
    config: Config, state: NodeState, request: ClientRequest
) -> Transition:
    """A leader appends a new command directly after the committed entries, and overwrites the
    uncommitted ones.

    Followers may already have acknowledged the entries that it deletes.
    """
    if isinstance(state.role, Leader):
        log = state.log.truncate_from(state.commit_index + 1)
        state = replace(state, persistent=replace(state.persistent, log=log))
    return _HANDLE_CLIENT_REQUEST(config, state, request)


@deep_mutant(
    replication.handle_client_request,
    rule="Leaders: append entry to local log, with the current term (§5.3)",
    breaks="LEADER-ENTRY-TERM",
    bounds=Bounds(max_term=2, max_log=2, max_election_timeouts=2, heartbeats=False),
    expected="LogMatching",
)
def entry_with_term_of_last(config: Config, state: NodeState, request: ClientRequest) -> Transition:
    """A leader gives a new entry the term of the last entry in its log, instead of its current
    term.

    Entries of two leaders can then have the same index and term, but different commands.
    """
    leader = state.role
    if not isinstance(leader, Leader):
        return _HANDLE_CLIENT_REQUEST(config, state, request)
    term = state.log.last_term or state.current_term
    log = state.log.append(Entry(term, request.command))
    state = replace(state, persistent=replace(state.persistent, log=log))
    return replication.send(
        config, state, leader, replication.requests_to_all(config, state, leader)
    )


@lost_entry(
    node.step,
    rule="All servers: if a term T > currentTerm, convert to follower (§5.1)",
    breaks="APPEND-LEADER",
    seen_in="eliben/raft#13",
    bounds=OVERWRITTEN,
)
def deposed_leader_sends_in_new_term(config: Config, state: NodeState, event: Event) -> Transition:
    """A leader that learns of a higher term still sends its pending AppendEntries, with the new
    term.

    It checks whether it is leader before it reads its current term. Followers take it for the
    leader of the new term.
    """
    transition = _STEP(config, state, event)
    after = transition.state
    if not isinstance(state.role, Leader) or after.current_term <= state.current_term:
        return transition
    late = replace(state, persistent=replace(state.persistent, current_term=after.current_term))
    requests = replication.requests_to_all(config, late, state.role)
    return transition.then(*map(Send, requests))
