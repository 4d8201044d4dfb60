"""Planted bugs (mutants) in compacting a log, and in code that forgets that a log may be compacted
(§7).

`snapshots` has those in sending and installing a snapshot. A script such as
``"timeout 1, request 1, compact 1"`` limits the search for a bug to runs with these events, at
these servers.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import following
from model_check.raft.mutants.mutant import control, loses_entry, mutant
from raft_ref import (
    AppendEntries,
    Apply,
    Compact,
    Config,
    Entry,
    Event,
    Index,
    Leader,
    Log,
    NodeState,
    Term,
    Transition,
    commit,
    election,
    node,
    replication,
)
from raft_ref.extensions import snapshots

COMPACTING = "Each server takes snapshots, covering just the committed entries in its log (§7)"
BASE = "The last included index and term are preserved to support the consistency check (§7)"

_APPLY_COMMITTED = commit.apply_committed
_HANDLE_APPEND_ENTRIES = replication.handle_append_entries
_HANDLE_COMPACT = snapshots.handle_compact
_IS_UP_TO_DATE = election.is_up_to_date
_MERGE = replication.merge
_RESTART = node.restart
_STEP = node.step

_script = partial(following, snapshots=True)


@loses_entry(
    snapshots.may_compact,
    rule=COMPACTING,
    breaks="SNAPSHOT-COMMITTED",
    bounds=_script("timeout 1, request 1, compact 1, timeout 2, request 2, timeout 1"),
)
def uncommitted_entries_compacted(state: NodeState, index: Index) -> bool:
    """A server compacts entries that are not committed.

    A later leader cannot replace them, and the server acknowledges that leader's entries instead.
    """
    return state.log.snapshot_index < index <= state.log.last_index


@loses_entry(
    snapshots.handle_compact,
    rule=BASE,
    breaks="SNAPSHOT-SOURCE",
    bounds=_script("timeout 1, request 1, heartbeat 1, timeout 2, compact 2"),
)
def snapshot_stored_with_current_term(
    config: Config, state: NodeState, event: Compact
) -> Transition:
    """A server stores its current term with a snapshot, not the term of the last entry.

    The snapshot then ends with an entry that no leader has created.
    """
    log = _HANDLE_COMPACT(config, state, event).state.log
    if log == state.log:
        return Transition(state)
    return Transition(state.with_log(replace(log, snapshot_term=state.current_term)))


@loses_entry(
    node.restart,
    rule=BASE,
    breaks="RESTART-LOG",
    bounds=_script("timeout 1, request 1, compact 1, restart 1, timeout 2"),
)
def snapshot_not_loaded_in_restart(state: NodeState) -> NodeState:
    """A server that restarts without entries takes itself for new, and does not load its snapshot.

    It then votes for a candidate that lacks the committed entries.
    """
    return _RESTART(state if state.log.entries else state.with_log(Log()))


@loses_entry(
    election.is_up_to_date,
    rule=BASE,
    breaks="VOTE-UP-TO-DATE",
    bounds=_script("timeout 1, request 1, compact 1, timeout 2"),
)
def compacted_log_votes_as_empty(log: Log, last_log_index: Index, last_log_term: Term) -> bool:
    """A voter that has compacted all its entries compares logs as if its own were empty.

    The last entry of its snapshot is committed, and the candidate may lack it.
    """
    return not log.entries or _IS_UP_TO_DATE(log, last_log_index, last_log_term)


@mutant(
    replication.merge,
    rule=BASE,
    breaks="FOLLOWER-SPLICE-SOURCE",
    seen_in=("willemt/raft#118 (SandTable WRaft#1)", "RedisLabs/raft#148"),
    bounds=_script("timeout 1, request 1, heartbeat 1, compact 2, request 1", values=2),
    expected="LogMatching",
)
def compacted_entries_appended_again(
    log: Log, prev_log_index: Index, entries: tuple[Entry, ...]
) -> Log:
    """A follower takes prevLogIndex 0 for the beginning of its log, even after a compaction.

    A late request then puts the first entries after the snapshot, which already covers them.
    """
    return _MERGE(log, prev_log_index or log.snapshot_index, entries)


@loses_entry(
    replication.handle_append_entries,
    rule=BASE,
    breaks="FOLLOWER-SPLICE-CONFLICT",
    seen_in="openraft#511",
    bounds=_script("timeout 1, request 1, request 1, compact 2, timeout 2"),
)
def compacted_prev_taken_for_conflict(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A follower that has compacted the entry at prevLogIndex sees a conflict, and deletes its log.

    The request is only late. The deleted entries may be acknowledged and committed.
    """
    if request.term == state.current_term and request.prev_log_index < state.log.snapshot_index:
        state = state.with_log(replace(state.log, entries=()))
    return _HANDLE_APPEND_ENTRIES(config, state, request)


@mutant(
    node.step,
    rule="The last included index is the last entry that was applied (§7)",
    breaks="SNAPSHOT-APPLIED",
    seen_in="async-raft#117",
    bounds=_script("timeout 1, request 1, heartbeat 1"),
    expected="StateMachineOrder",
)
def compacted_before_applied(config: Config, state: NodeState, event: Event) -> Transition:
    """A follower advances lastApplied, and compacts up to there, before it applies the entries.

    By then they are gone, and its state machine lacks them for good.
    """
    taken = _STEP(config, state, event)
    if not config.snapshots or isinstance(taken.state.role, Leader):
        return taken
    compacted = _HANDLE_COMPACT(config, taken.state, Compact(taken.state.last_applied))
    outputs = (each for each in taken.outputs if not isinstance(each, Apply))
    return Transition(compacted.state, tuple(outputs))


@mutant(
    commit.apply_committed,
    rule="All servers: if commitIndex > lastApplied, apply log[lastApplied] (§5.3)",
    breaks="APPLY-ORDER",
    seen_in="willemt/raft 9de8af4 (there also without a snapshot)",
    bounds=_script("timeout 1, request 1, compact 1, request 1", values=2),
    expected="StateMachineSafety",
)
def apply_index_off_by_one(state: NodeState) -> Transition:
    """A server with a snapshot hands entries to its state machine with an index one too low.

    The state machine gets two different entries for the last index of the snapshot.
    """
    applied = _APPLY_COMMITTED(state)
    if not state.log.snapshot_index:
        return applied
    outputs = (
        Apply(each.index - 1, each.entry) for each in applied.outputs if isinstance(each, Apply)
    )
    return replace(applied, outputs=tuple(outputs))


# --- controls --------------------------------------------------------------------------------

LAGGING = _script("timeout 1, request 1, request 1, compact 1, heartbeat 1, timeout 2")


@control(
    snapshots.handle_compact,
    rule=COMPACTING,
    seen_in="hashicorp/raft (TrailingLogs), etcd",
    bounds=LAGGING,
)
def compaction_keeps_last_entry(config: Config, state: NodeState, event: Compact) -> Transition:
    """A server keeps the last of the entries that its snapshot covers.

    A follower that lags only a little then needs no snapshot.
    """
    if not snapshots.may_compact(state, event.index):
        return Transition(state)
    return _HANDLE_COMPACT(config, state, Compact(event.index - 1))


@control(
    node.step,
    rule=COMPACTING,
    bounds=_script("timeout 1, request 1, request 1, heartbeat 1, timeout 2"),
)
def compacts_as_it_applies(config: Config, state: NodeState, event: Event) -> Transition:
    """A server compacts each entry in the step in which it applies it.

    When to take a snapshot is a matter of cost alone.
    """
    taken = _STEP(config, state, event)
    compacted = _HANDLE_COMPACT(config, taken.state, Compact(taken.state.last_applied))
    return replace(taken, state=compacted.state)
