"""Log replication (§5.3): client requests, AppendEntries, and the replies to AppendEntries."""

from collections.abc import Sequence
from dataclasses import replace

from raft_ref import commit
from raft_ref.config import Config
from raft_ref.events import Appended, ClientRequest, NotLeader, ResetElectionTimer, Send, Transition
from raft_ref.extensions import conflict_hints, pipelining, reads, snapshots
from raft_ref.members import members
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    ConflictHint,
    InstallSnapshot,
    LeaderRequest,
    as_append_entries,
)
from raft_ref.types import Entry, Follower, Index, Leader, Log, NodeId, NodeState, Term

# --- leaders ---------------------------------------------------------------------------------


def handle_client_request(config: Config, state: NodeState, request: ClientRequest) -> Transition:
    """Figure 2, Leaders: append the command to the local log, and send it to all followers (§5.3).

    A non-leader answers `NotLeader`. In a cluster of one server, the entry is committed at once,
    since the leader alone is a majority.
    """
    leader = state.role
    if not isinstance(leader, Leader):
        return Transition(state, (NotLeader(known_leader(state)),))
    log = state.log.append(Entry(state.current_term, request.command))
    state = state.with_log(log)
    committed = commit.advance_commit(state, commit.leader_commit_index(config, state, leader))
    # With pipelining, a request to a peer whose window is full has no entries, and is not sent now.
    requests = [
        each for each in requests_to_all(config, committed.state, leader) if has_entries(each)
    ]
    sent = send(config, committed.state, leader, requests)
    appended = Appended(log.last_index, state.current_term)
    return Transition(sent.state, (appended, *committed.outputs, *sent.outputs))


def known_leader(state: NodeState) -> NodeId | None:
    """The leader that a non-leader can name to a client (§8)."""
    return state.role.leader if isinstance(state.role, Follower) else None


def handle_heartbeat_timeout(config: Config, state: NodeState) -> Transition:
    """Figure 2, Leaders: repeat AppendEntries during idle periods, to prevent elections (§5.2).

    A heartbeat carries entries from ``next_index`` on, so it is also the retry of §5.3. A
    non-leader ignores the timeout.
    """
    if not isinstance(state.role, Leader):
        return Transition(state)
    return send(config, state, state.role, requests_to_all(config, state, state.role))


def send(
    config: Config, state: NodeState, leader: Leader, requests: Sequence[LeaderRequest]
) -> Transition:
    """Send ``requests`` in this order, and record in ``leader`` that they were sent."""
    for request in requests:  # In Figure 2, only a reply changes ``nextIndex``.
        leader = pipelining.after_sending(config, leader, as_append_entries(request))
    return Transition(replace(state, role=leader), tuple(map(Send, requests)))


def requests_to_all(config: Config, state: NodeState, leader: Leader) -> tuple[LeaderRequest, ...]:
    """A request to every peer, in ascending order."""
    peers = members(config, state).peers(config.id)
    return tuple(message_for(config, state, leader, peer) for peer in peers)


def message_for(config: Config, state: NodeState, leader: Leader, peer: NodeId) -> LeaderRequest:
    """The entries from ``nextIndex`` on; the snapshot, if the first of them is discarded (§7)."""
    if snapshots.needs_snapshot(config, state.log, leader.next_index[peer]):
        return snapshots.snapshot_for(config, state, peer)
    return append_entries_for(config, state, leader, peer)


def has_entries(request: LeaderRequest) -> bool:
    """Whether a request carries entries, or a snapshot of some."""
    return isinstance(request, InstallSnapshot) or bool(request.entries)


def append_entries_for(
    config: Config, state: NodeState, leader: Leader, peer: NodeId
) -> AppendEntries:
    """Figure 2, Leaders: AppendEntries with the log entries starting at ``nextIndex`` (§5.3).

    Entries that a snapshot has replaced cannot be sent: a follower that lacks them rejects the
    request (§7).
    """
    log = state.log
    prev_log_index = max(leader.next_index[peer] - 1, log.snapshot_index)
    prev_log_term = log.term_at(prev_log_index)
    assert prev_log_term is not None, "a leader's log never shrinks, so it reaches next_index - 1"
    entries = log.between(prev_log_index, prev_log_index + config.max_entries_per_append)
    # Any prefix of the entries is a valid request, so limits on size and window only shorten them.
    if config.max_size_per_append is not None:
        entries = pipelining.of_size(entries, config.max_size_per_append)
    return AppendEntries(
        source=config.id,
        destination=peer,
        term=state.current_term,
        prev_log_index=prev_log_index,
        prev_log_term=prev_log_term,
        entries=pipelining.within_window(
            config, log, leader.match_index[peer], prev_log_index, entries
        ),
        leader_commit=state.commit_index,
    )


def handle_append_entries_reply(
    config: Config, state: NodeState, reply: AppendEntriesReply
) -> Transition:
    """Figure 2, Leaders: handle a follower's reply to AppendEntries (§5.3).

    Only replies to requests of the leader's current term count. A reply of an older term concerns
    the log as it was in that term, and a reply that acknowledges more than the leader's log holds
    answers no request of this leader.
    """
    if (
        not isinstance(state.role, Leader)
        or reply.term != state.current_term
        or reply.match_index > state.log.last_index
    ):
        return Transition(state)
    if reply.success:
        return record_match(config, state, state.role, reply.source, reply.match_index)
    return back_off(config, state, state.role, reply)


def record_match(
    config: Config, state: NodeState, leader: Leader, peer: NodeId, match_index: Index
) -> Transition:
    """If successful: update ``nextIndex`` and ``matchIndex`` for the follower, commit the entries
    that a majority now holds, and send the follower the entries it still lacks (§5.3).

    Neither index decreases here: replies may arrive late, out of order, or twice.
    """
    match_index = max(leader.match_index[peer], match_index)
    next_index = max(leader.next_index[peer], match_index + 1)
    updated = replace(
        leader,
        next_index=leader.next_index.with_index(peer, next_index),
        match_index=leader.match_index.with_index(peer, match_index),
    )
    has_progress = match_index > leader.match_index[peer]
    state = replace(state, role=updated)
    transition = commit.advance_commit(state, commit.leader_commit_index(config, state, updated))
    if not has_progress:
        return transition
    sent = send_what_it_lacks(config, transition.state, updated, peer)
    return Transition(sent.state, transition.outputs + sent.outputs)


def send_what_it_lacks(
    config: Config, state: NodeState, leader: Leader, peer: NodeId
) -> Transition:
    """Send the entries from ``nextIndex`` on in one request; with pipelining, in as many requests
    as the window has room for."""
    requests: list[LeaderRequest] = []
    sender = leader
    while has_entries(request := message_for(config, state, sender, peer)):
        requests.append(request)
        if config.pipelining is None:  # ``nextIndex`` stays, so the next request would be the same
            break
        sender = pipelining.after_sending(config, sender, as_append_entries(request))
    return send(config, state, leader, requests)


def back_off(
    config: Config, state: NodeState, leader: Leader, reply: AppendEntriesReply
) -> Transition:
    """If AppendEntries fails because of log inconsistency: decrement ``nextIndex`` and retry
    (§5.3). If the reply has a hint, lower it further (see `extensions.conflict_hints`).

    ``nextIndex`` stays above ``match_index``: up to there the logs are known to match, so a
    rejection that would require less is stale, and is ignored. If it reaches the log's base, the
    leader sends its snapshot.
    """
    peer, log = reply.source, state.log
    lowered = leader.next_index[peer] - 1
    if config.conflict_hints:
        lowered = conflict_hints.lowered(log, leader.next_index[peer], reply.hint)
    next_index = max(
        lowered, leader.match_index[peer] + 1, snapshots.lowest_next_index(config, log)
    )
    if next_index >= leader.next_index[peer]:
        return Transition(state)
    updated = replace(leader, next_index=leader.next_index.with_index(peer, next_index))
    state = replace(state, role=updated)
    return Transition(state, (Send(message_for(config, state, updated, peer)),))


# --- followers and candidates ----------------------------------------------------------------


def handle_append_entries(config: Config, state: NodeState, request: AppendEntries) -> Transition:
    """Figure 2, AppendEntries RPC, receiver implementation, rules 1 to 5 (§5.3).

    A leader ignores a request of its own term. It should never receive one, since only one leader
    is elected in a term.
    """
    if request.term < state.current_term:  # rule 1
        return Transition(state).then(reply_to(config, state, request, success=False))
    if isinstance(state.role, Leader):
        return Transition(state)
    state = follow(state, request.source)
    if not is_consistent(state.log, request.prev_log_index, request.prev_log_term):  # rule 2
        hint = conflict_hints.hint_for(config, state.log, request.prev_log_index)
        rejection = reply_to(config, state, request, success=False, hint=hint)
        return Transition(state, (ResetElectionTimer(), rejection))
    log = merge(state.log, request.prev_log_index, request.entries)  # rules 3 and 4
    state = state.with_log(log)
    confirmed = request.prev_log_index + len(request.entries)
    committed = commit.advance_commit(  # rule 5
        state, commit.follower_commit_index(state, request.leader_commit, confirmed)
    )
    acknowledgement = reply_to(config, committed.state, request, success=True, confirmed=confirmed)
    return Transition(committed.state, (ResetElectionTimer(), *committed.outputs, acknowledgement))


def handle_install_snapshot(
    config: Config, state: NodeState, request: InstallSnapshot
) -> Transition:
    """Figure 13, InstallSnapshot RPC, receiver implementation: install a snapshot of the current
    leader, then answer as if it were a heartbeat (§7)."""
    installed = Transition(state)
    is_current = request.term == state.current_term and not isinstance(state.role, Leader)
    if not config.changes_members:  # then no log names any members
        request = replace(request, members=None)
    if config.snapshots and is_current:
        installed = snapshots.install(state, request)
    answered = handle_append_entries(config, installed.state, as_append_entries(request))
    return Transition(answered.state, installed.outputs + answered.outputs)


def follow(state: NodeState, leader: NodeId) -> NodeState:
    """Recognize the leader of the current term; a candidate returns to follower state (§5.2).

    ``voted_for`` stays: a server votes once per term, even if its candidacy ends.
    """
    return replace(state, role=Follower(leader))


def is_consistent(log: Log, prev_log_index: Index, prev_log_term: Term) -> bool:
    """Receiver rule 2: the log contains an entry at ``prevLogIndex`` with ``prevLogTerm`` (§5.3).

    Entries that a snapshot covers are committed, so every later leader has the same ones (§5.4).
    """
    return prev_log_index < log.snapshot_index or log.term_at(prev_log_index) == prev_log_term


def merge(log: Log, prev_log_index: Index, entries: tuple[Entry, ...]) -> Log:
    """Receiver rules 3 and 4: delete the first conflicting entry and all that follow it, then
    append the new entries (§5.3).

    Entries conflict if they have the same index but different terms. If none conflicts, none is
    deleted: the request may be delayed, and later entries may already be acknowledged.
    """
    for index, entry in enumerate(entries, start=prev_log_index + 1):
        if index > log.snapshot_index and log.term_at(index) != entry.term:
            return log.truncate_from(index).append(*entries[index - prev_log_index - 1 :])
    return log


def reply_to(
    config: Config,
    state: NodeState,
    request: AppendEntries,
    *,
    success: bool,
    confirmed: Index = 0,
    hint: ConflictHint | None = None,
) -> Send:
    """The reply to an AppendEntries. ``confirmed`` is the last index at which the request shows the
    logs to match; the follower's log may be longer."""
    return Send(
        AppendEntriesReply(
            source=config.id,
            destination=request.source,
            term=state.current_term,
            success=success,
            match_index=confirmed,
            hint=hint,
            # A follower repeats the round even if only the leader has reads on.
            round=reads.echoed_round(state, request),
        )
    )
