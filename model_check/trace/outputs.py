"""Rebuilds what a Raft server has sent and applied in a step that it has logged only in part.

The checker of such logs, called *traces*, can apply Raft's rules only to complete outputs. It
completes them from the server's states before and after the step, as it has estimated them. A log's
*base* is the last entry that its snapshot covers.

`outputs_of` returns the outputs that the rules will see. It fills in what the trace omits, such as
the entries of a message of which only the number was logged.

The rules cannot look into a snapshot, but a server may still send and apply entries that one
covers. So requests are trimmed: with a snapshot up to index 5, entries 4 to 7 become entries 6 and
7 after prevLogIndex=5. `_above_snapshot` does this for entries that the trace never showed.
`_above_base` does it for entries that the server has compacted, which are known, and so are
compared first.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import assert_never

from msgspec import UnsetType

from model_check.trace.belief import Belief
from model_check.trace.steps import (
    ElidedEntries,
    OpaqueMessage,
    SnapshotLoaded,
    TraceStep,
    is_elided,
    is_to_itself,
)
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Entry,
    InstallSnapshot,
    Message,
    NotLeader,
    Output,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    RequestVote,
    RequestVoteReply,
    Restore,
    Send,
    TimeoutNow,
)
from raft_ref.messages import as_append_entries
from spec.observation.shared_log import Chain, SharedLog
from spec.observation.variables import log_contains

COVERED_ENTRY = Entry(0, "?")
"""Stands for an applied entry that a snapshot covers; it equals no other entry."""


def outputs_of(step: TraceStep, before: Belief, after: Belief) -> Iterator[Output]:
    """The outputs of a step from ``before`` to ``after``, without opaque messages."""
    log = after.log
    covered = min(log.beginning.last_index, max(after.commit_index, after.base))
    for sent in step.sent:
        message = sent.message
        if not isinstance(message, OpaqueMessage) and not is_to_itself(message):
            yield Send(_above_base(_above_snapshot(message, after), after))
    for applied in step.to_state_machine:
        if isinstance(applied, SnapshotLoaded):
            yield from _restored(applied, after)
            continue
        # If the line omits the entry, take the log's. "?" stands for one that the log lacks.
        held = log.entry_at(applied.index) or Entry(log.last_term, "?")
        if applied.index <= covered:
            held = before.state.log.entry_at(applied.index) or COVERED_ENTRY
        yield Apply(applied.index, held if isinstance(applied.entry, UnsetType) else applied.entry)
    yield from (NotLeader(each.leader) for each in step.redirected)
    yield from (each.answer for each in step.answered)


def _restored(loaded: SnapshotLoaded, server: Belief) -> Iterator[Restore]:
    """Yield a `Restore` if the snapshot ends between the log's base and the commit index.
    `state_machines` checks the other snapshots, which are older or newer than the step's state."""
    log = server.state.log
    if log.snapshot_index <= loaded.index <= max(log.snapshot_index, server.commit_index):
        held = log.term_at(loaded.index) or 0
        yield Restore(loaded.index, held if isinstance(loaded.term, UnsetType) else loaded.term)


def _above_base(message: Message, sender: Belief) -> Message:
    """``message`` without the entries that its sender has compacted. A request that contradicts the
    sender's log is returned unchanged, so that the rules report it."""
    if not isinstance(message, AppendEntries | InstallSnapshot):
        return message
    request = as_append_entries(message)
    covered = sender.base - request.prev_log_index
    if covered <= 0 or not log_contains(SharedLog(sender.log), request):
        return message
    index, term = sender.state.log.base
    if isinstance(message, InstallSnapshot):
        if message.members and (held := sender.log.until(request.prev_log_index).members):
            if message.members != held:
                return message
            message = replace(message, members=None)
        return replace(message, last_included_index=index, last_included_term=term)
    entries = message.entries[covered:]
    return replace(message, prev_log_index=index, prev_log_term=term, entries=entries)


def _above_snapshot(message: Message | ElidedEntries, sender: Belief) -> Message:
    """``message`` without the entries that precede the known part of its sender's log."""
    log = sender.log
    beginning = sender.log.beginning
    if isinstance(message, InstallSnapshot) and message.last_included_index <= sender.unshown:
        message = replace(message, members=None)  # they may have changed before the trace
    if isinstance(message, InstallSnapshot) and message.members and not log.members:
        # Learners are not compared: the first line need not name them all.
        message = replace(message, members=replace(message.members, learners=frozenset()))
    match message:
        case ElidedEntries(request, count) if reaches_into_snapshot(message, log):
            left = max(0, request.prev_log_index + count - beginning.last_index)
            request = replace(
                request, prev_log_index=beginning.last_index, prev_log_term=beginning.last_term
            )
            return with_entries(ElidedEntries(request, left), log)
        case AppendEntries(entries=entries) if reaches_into_snapshot(message, log):
            number = beginning.last_index - message.prev_log_index
            term = entries[number - 1].term if number <= len(entries) else beginning.last_term
            return replace(
                message,
                prev_log_index=beginning.last_index,
                prev_log_term=term,
                entries=entries[number:],
            )
        case InstallSnapshot() if reaches_into_snapshot(message, log):
            index, term = beginning.last_index, beginning.last_term
            message = replace(message, members=None) if log.members else message
            return replace(message, last_included_index=index, last_included_term=term)
    return with_entries(message, log)


def reaches_into_snapshot(message: Message | ElidedEntries, log: Chain) -> bool:
    """Whether a request names entries that a snapshot covers in this log."""
    match message:
        case AppendEntries(prev_log_index=index) | ElidedEntries(
            AppendEntries(prev_log_index=index)
        ):
            return log.beginning.last_index > max(index, 0)
        case InstallSnapshot(last_included_index=index):
            return log.beginning.last_index > index
        case RequestVote() | RequestVoteReply() | AppendEntriesReply():
            return False
        case PreVote() | PreVoteReply() | TimeoutNow() | ReadIndex() | ReadIndexReply():
            return False
        case _:
            assert_never(message)


def with_entries(message: Message | ElidedEntries, log: Chain) -> Message:
    """``message``, with unlogged entries or snapshot metadata filled in from the sender's
    ``log``."""
    if isinstance(message, InstallSnapshot) and is_elided(message):
        covered = log.until(message.last_included_index)
        return replace(message, last_included_term=covered.last_term, members=covered.members)
    if not isinstance(message, ElidedEntries):
        return message
    first = message.request.prev_log_index
    entries = log.between(first, first + message.count)
    # Where the log is too short, entries that it does not have stand for those that were sent.
    missing = (Entry(message.request.term, "?"),) * (message.count - len(entries))
    return replace(message.request, entries=(*entries, *missing))
