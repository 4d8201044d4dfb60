"""Computes the stored state from which a Raft server may rightly restart after a fault of its disk.

A check that injects such a fault must not report the data that the fault itself has destroyed. So
it checks the restart against the legal leftover that is most like the state that the server has
recovered.

A plain crash leaves exactly the durable state. Reordered writes leave a mix of that state and the
outstanding writes, and damage takes entries that were durable. The rules on restarts judge the
step from the state that is left. The properties judge what the server then does without the rest.
"""

from dataclasses import replace

from raft_ref.disk import AsyncDisk
from raft_ref.types import Index, Log, PersistentState
from spec.observation.extensions.disk import StorageReport, holds_base, last_common_index


def left_by_reordering(
    disk: AsyncDisk, recovered: PersistentState, committed: Index = 0
) -> PersistentState:
    """Return the mix of the states on ``disk`` that is most like ``recovered``.

    A state machine or snapshot may have become durable ahead of its entries, which are at most
    those up to ``committed``. It then replaces the log.
    """
    durable = disk.durable
    states = [durable, *(write.persistent for write in disk.writes)]
    votes = {(state.current_term, state.voted_for) for state in states}
    # A term may be stored before its vote, or be taken from the last entry at the start.
    votes |= {(term, None) for term, _ in votes if term > durable.current_term}
    vote = (recovered.current_term, recovered.voted_for)
    log = recovered.log
    is_mix = any(state.log.base == log.base for state in states) and any(
        _is_left_of(state.log, durable.log, log) for state in states
    )
    if not log.entries and durable.log.last_index < log.snapshot_index <= committed:
        is_mix |= any(
            state.log.term_at(log.snapshot_index) == log.snapshot_term for state in states
        )
    return PersistentState(
        *(vote if vote in votes else (durable.current_term, durable.voted_for)),
        log if is_mix else durable.log,
    )


def _is_left_of(written: Log, durable: Log, recovered: Log) -> bool:
    """Return whether ``recovered`` has the entries of ``written``, at least as far as these were
    durable, or is a snapshot that replaces them."""
    if not holds_base(written, recovered):
        return not recovered.entries
    least = last_common_index(durable, written)
    return least <= recovered.last_index <= last_common_index(written, recovered)


def with_term_of_log(stored: PersistentState, recovered: PersistentState) -> PersistentState:
    """Return ``stored`` with the term of its last entry, if that entry has become durable before
    its term, and the start has taken the term from there."""
    term = stored.log.last_term
    is_taken = stored.current_term < term == recovered.current_term and recovered.voted_for is None
    return PersistentState(term, None, stored.log) if is_taken else stored


def left_by_resuming(
    stored: PersistentState, recovered: PersistentState, storage: StorageReport
) -> PersistentState:
    """Return ``stored`` without the entries that a server's start has replaced by a snapshot.

    A crash may come between storing a snapshot and cutting the log. The start may finish that work,
    if its state machine holds the snapshot. Only damage may take the entries after it.
    """
    old, new = stored.log, recovered.log
    if not old.snapshot_index < new.snapshot_index <= (storage.resumed_at or 0):
        return stored
    if storage.damaged_from:
        old = old.truncate_from(new.last_index + 1)
    is_cut = new == old.compacted(new.snapshot_index) if holds_base(old, new) else not new.entries
    return replace(stored, log=new) if is_cut else stored


def left_by_damage(
    stored: PersistentState, recovered: PersistentState, *, may_uncover: bool = False
) -> PersistentState:
    """Return the part of ``stored`` that a server with a damaged disk has kept.

    It may cut its log anywhere, or discard everything. Whether that is safe depends on its later
    votes. It may not invent an entry, or keep its log and forget its term or vote. If it shows no
    disk, the cut of a file that only grows ``may_uncover`` replaced entries, of another term.

    The cut may lie before the last snapshot, if the server had not yet deleted the entries that
    the snapshot covers. Only their terms can then be compared.
    """
    if recovered == PersistentState():
        return recovered
    old, new = stored.log, recovered.log
    after = last_common_index(old, new) + 1
    is_cut = new.last_index < after or (
        new.last_index < old.snapshot_index and new.last_term <= old.snapshot_term
    )
    terms = {old.term_at(after), new.term_at(after)}
    is_uncovered = len(terms - {None}) == 2 or not holds_base(new, old)
    is_left = is_cut or (may_uncover and is_uncovered)
    is_left &= new.snapshot_index <= old.snapshot_index
    return replace(stored, log=new) if is_left else stored
