"""The outputs of a step, completed from the log that the server is believed to have.

A trace may show only the number of the entries that a message has, or only the index of an entry
that is applied. It may also begin with a log whose entries it does not show; a snapshot stands for
these, though the server itself may still have them, send them and apply them.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import assert_never

from msgspec import UnsetType

from model_check.oracle.traces.belief import Belief
from model_check.oracle.traces.steps import ElidedEntries, OpaqueMessage, TraceStep
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Entry,
    Message,
    NotLeader,
    Output,
    PreVote,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
    Send,
    TimeoutNow,
)
from spec.observation.shared_log import Chain

COVERED_ENTRY = Entry(0, "?")
"""Stands for an applied entry that a snapshot covers; it equals no other entry."""


def outputs_of(step: TraceStep, after: Belief) -> Iterator[Output]:
    """The outputs of a step that leads to ``after``, without opaque messages."""
    log = after.log
    covered = min(log.beginning.last_index, after.commit_index)
    for sent in step.sent:
        message = sent.message
        is_own = not isinstance(message, ElidedEntries) and message.destination == step.server
        if not isinstance(message, OpaqueMessage) and not is_own:
            yield Send(_above_snapshot(message, log))
    for applied in step.applied:
        held = log.entry_at(applied.index) or Entry(log.last_term, "?")
        if applied.index <= covered:
            held = COVERED_ENTRY
        yield Apply(applied.index, held if isinstance(applied.entry, UnsetType) else applied.entry)
    yield from (NotLeader(each.leader) for each in step.redirected)


def _above_snapshot(message: Message | ElidedEntries, log: Chain) -> Message:
    """A message sent by a server with this log, without the entries that a snapshot covers."""
    beginning = log.beginning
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
    return with_entries(message, log)


def reaches_into_snapshot(message: Message | ElidedEntries, log: Chain) -> bool:
    """Whether a request names entries that a snapshot covers in this log."""
    match message:
        case AppendEntries(prev_log_index=index) | ElidedEntries(
            AppendEntries(prev_log_index=index)
        ):
            return 0 < log.beginning.last_index > index
        case RequestVote() | RequestVoteReply() | AppendEntriesReply():
            return False
        case PreVote() | PreVoteReply() | TimeoutNow():
            return False
        case _:
            assert_never(message)


def with_entries(message: Message | ElidedEntries, log: Chain) -> Message:
    """A message sent by a server with this log, with its entries."""
    if not isinstance(message, ElidedEntries):
        return message
    first = message.request.prev_log_index
    entries = log.between(first, first + message.count)
    # Where the log is too short, entries that it does not have stand for those that were sent.
    missing = (Entry(message.request.term, "?"),) * (message.count - len(entries))
    return replace(message.request, entries=(*entries, *missing))
