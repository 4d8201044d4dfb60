"""Planted bugs (mutants) in conflict hints and pipelining, and harmless changes of both.

Both extensions only speed up replication. They are safe as long as neither a hint nor the sending
of an entry counts as its acknowledgement. The checks must report the changes that do so, and pass
the others (``@control``), which only cost time.
"""

from dataclasses import replace

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import control, loses_entry
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Config,
    ConflictHint,
    Entry,
    Index,
    Leader,
    Log,
    NodeState,
    Transition,
    replication,
)
from raft_ref.extensions import conflict_hints, pipelining

MATCH_INDEX = "Volatile state on leaders: matchIndex, highest entry known to be replicated"
ENTRIES = Bounds(servers=2, max_term=2, max_log=2, values=1, conflict_hints=True, window=2)

_AFTER_SENDING = pipelining.after_sending
_BACK_OFF = replication.back_off


@loses_entry(
    replication.back_off,
    rule=MATCH_INDEX,
    breaks="COMMIT-QUORUM",
    bounds=Bounds(
        max_term=3,
        max_log=2,
        values=1,
        conflict_hints=True,
        window=2,
        script=(
            "timeout 1",
            "request 1",
            "timeout 2",
            "request 2",
            "request 2",
            "heartbeat 2",
            "timeout 1",
        ),
    ),
)
def hint_counts_as_match(
    config: Config, state: NodeState, leader: Leader, reply: AppendEntriesReply
) -> Transition:
    """A leader treats a follower's conflict hint as an acknowledgement.

    The hint says where the follower's log ends, not that its entries match the leader's.
    """
    if reply.hint is None or reply.hint.term is not None:
        return _BACK_OFF(config, state, leader, reply)
    match_index = min(reply.hint.index - 1, state.log.last_index)
    return replication.record_match(config, state, leader, reply.source, match_index)


@loses_entry(
    pipelining.after_sending,
    rule=MATCH_INDEX,
    breaks="COMMIT-QUORUM",
    bounds=Bounds(
        max_term=2,
        max_log=2,
        values=1,
        window=2,
        script=("timeout 1", "request 1", "request 1", "timeout 2"),
    ),
)
def sent_counts_as_match(config: Config, leader: Leader, request: AppendEntries) -> Leader:
    """A leader that pipelines considers entries replicated as soon as it has sent them.

    They may never arrive.
    """
    sent = _AFTER_SENDING(config, leader, request)
    last = request.prev_log_index + len(request.entries)
    return replace(sent, match_index=sent.match_index.with_index(request.destination, last))


@control(
    conflict_hints.hint_for,
    rule="AppendEntries RPC: the first index of the conflicting term (end of §5.3)",
    bounds=ENTRIES,
    eager=False,
)
def hint_names_first_index(config: Config, log: Log, prev_log_index: Index) -> ConflictHint | None:
    """A follower's hint always says that its log is empty.

    The leader sends all entries again. A hint only determines what is sent next, so this costs
    time, not safety.
    """
    return ConflictHint(1, None) if config.conflict_hints else None


@control(
    pipelining.within_window,
    rule="Leaders: if last log index >= nextIndex, send AppendEntries (§5.3)",
    bounds=replace(ENTRIES, window=1),
    eager=False,
)
def window_is_never_full(
    config: Config, log: Log, match_index: Index, prev_log_index: Index, entries: tuple[Entry, ...]
) -> tuple[Entry, ...]:
    """A leader ignores the window, and sends any number of entries without an acknowledgement.

    The window only limits how much is in flight. Safety does not depend on it.
    """
    return entries
