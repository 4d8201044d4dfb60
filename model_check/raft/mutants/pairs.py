"""Planted bugs (mutants) in the interplay of two extensions, such as snapshots and asynchronous
writes.

With either extension off, each is safe. So they test that a check tries features together.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import following
from model_check.raft.mutants.compaction import BASE
from model_check.raft.mutants.disk import ENTRIES, STORED
from model_check.raft.mutants.mutant import control, loses_entry
from model_check.raft.mutants.reads import OWN_TERM, wrong_read
from raft_ref import (
    AppendEntriesReply,
    Config,
    Leader,
    Log,
    Message,
    NodeState,
    PersistentState,
    RequestVote,
    Transition,
    disk,
    election,
)
from raft_ref.disk import AsyncDisk, submit
from raft_ref.extensions import leases, reads, transfer

_HANDLE_TRANSFER_TIMEOUT = transfer.handle_transfer_timeout
_MAY_GRANT_VOTE = election.may_grant_vote

# --- snapshots and asynchronous disks --------------------------------------------------------


@loses_entry(
    disk.submit,
    rule=STORED,
    breaks="ACK-DURABLE",
    bounds=following(
        "timeout 1, write 1, write 3, request 1, write 1, write 3, compact 1, write 1, "
        "request 1, write 1, restart 2, timeout 3, write 3, write 2",
        snapshots=True,
        disk="async",
        max_writes=2,
    ),
)
def replies_bypass_snapshot_write(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """While a snapshot is being written, acknowledgements do not wait for the disk.

    The snapshot's entries are committed anyway, but those that are written after it are not.
    """
    is_writing = persistent.log.base != disk.durable.log.base
    early = tuple(each for each in messages if is_writing and isinstance(each, AppendEntriesReply))
    disk, leaving = submit(disk, persistent, tuple(each for each in messages if each not in early))
    return disk, leaving + early


@control(
    disk.submit,
    rule=STORED,
    seen_in="canonical raft, if its log has the snapshot's last entry",
    bounds=replace(ENTRIES, servers=2, max_term=1, snapshots=True, max_writes=2),
    stops_progress=True,
)
def snapshot_acknowledged_before_write(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """An acknowledgement of entries that a snapshot covers waits only for its term.

    These entries are committed, so the leader counts nothing because of it. But if a crash loses
    the snapshot, that leader never sends it again.
    """
    early = tuple(
        each
        for each in messages
        if isinstance(each, AppendEntriesReply)
        and each.match_index <= persistent.log.snapshot_index
        and each.term <= disk.durable.current_term
    )
    disk, leaving = submit(disk, persistent, tuple(each for each in messages if each not in early))
    return disk, leaving + early


@loses_entry(
    disk.submit,
    rule="A server discards entries once it has completed writing a snapshot (§7)",
    breaks="SNAPSHOT-KEEPS",
    bounds=following(
        "timeout 1, write 1, write 3, request 1, write 1, write 3, compact 1, write 1, "
        "restart 1, timeout 2, timeout 2, write 2, write 2, write 1",
        snapshots=True,
        disk="async",
        max_writes=2,
    ),
)
def log_deleted_before_snapshot_stored(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """A server deletes the entries on its disk in one write, and stores their snapshot in the next.

    A crash between the two leaves neither.
    """
    latest = disk.writes[-1].persistent if disk.writes else disk.durable
    if persistent.log.base != latest.log.base:
        disk, _ = submit(disk, replace(latest, log=replace(latest.log, entries=())), ())
    return submit(disk, persistent, messages)


# --- snapshots and reads ---------------------------------------------------------------------


@wrong_read(
    reads.has_committed_in_term,
    rule=OWN_TERM,
    breaks="READ-OWN-TERM",
    bounds=following(
        "timeout 1, request 1, request 1, compact 2, timeout 2, read 2",
        snapshots=True,
        reads="index",
    ),
)
def compacted_commit_taken_for_own(state: NodeState) -> bool:
    """A leader that has compacted the entry at its commit index assumes that it was of its term.

    It may have taken that snapshot as a follower, and hold later entries that are committed.
    """
    entry = state.log.entry_at(state.commit_index)
    return state.commit_index > 0 and (entry is None or entry.term == state.current_term)


# --- snapshots and transfers -----------------------------------------------------------------


@loses_entry(
    election.may_grant_vote,
    rule=BASE,
    breaks="VOTE-UP-TO-DATE",
    bounds=following(
        "timeout 1, request 1, compactions", max_term=2, snapshots=True, transfer=True
    ),
)
def transfer_vote_ignores_snapshot(state: NodeState, request: RequestVote) -> bool:
    """A voter compares the target of a transfer only with its entries, not with its snapshot.

    The target had all committed entries when TimeoutNow was sent. That message may arrive after the
    leader has abandoned the transfer, and has committed and compacted more.
    """
    if request.by_transfer and not state.log.entries:
        state = state.with_log(Log())
    return _MAY_GRANT_VOTE(state, request)


# --- leases and transfers --------------------------------------------------------------------

transferred = partial(
    wrong_read,
    rule="A leader expires its lease before it transfers leadership (dissertation §6.4.1)",
    breaks="LEASE-TRANSFER",
    bounds=following(
        "timeout 1, request 1, heartbeat 1, request 2, read 1",
        max_term=2,
        reads="lease",
        transfer=True,
    ),
)


@transferred(
    leases.give_up_lease, seen_in=("raft-rs#234", "tikv#1593", "etcd#12704", "openraft#1748")
)
def lease_survives_transfer(config: Config, leader: Leader) -> Leader:
    """A leader keeps its lease when it begins a transfer.

    The target is elected at once, within the lease.
    """
    return leader


@transferred(transfer.handle_transfer_timeout)
def lease_resumed_after_transfer(state: NodeState) -> Transition:
    """A leader uses leases again once it has abandoned a transfer.

    Its TimeoutNow may still arrive, or may have arrived without its knowledge.
    """
    if isinstance(leader := state.role, Leader):
        state = reads.with_reads(state, leader, replace(leader.reads, has_transferred=False))
    return _HANDLE_TRANSFER_TIMEOUT(state)
