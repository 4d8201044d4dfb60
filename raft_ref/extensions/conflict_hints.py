"""Conflict hints: a rejection tells the leader where to retry (end of §5.3).

In Figure 2, a leader whose AppendEntries is rejected decrements ``nextIndex`` and retries: one
round trip for each conflicting entry. §5.3 sketches an optimization that needs one for each
conflicting *term*. Two things are new:

1. A follower that rejects an AppendEntries because of its log includes the term of its entry at
   ``prevLogIndex``, and the index of its first entry of that term. If its log is shorter, it
   includes the index after its last entry.
2. The leader lowers ``nextIndex`` not by one, but to just after the last index at which the logs
   can match according to the hint.

A hint only determines which request the leader sends next, and the follower checks that request
like any other. So a wrong hint can cost time, but not safety. Nothing is acknowledged, counted or
committed because of a hint, and no rule of the specification mentions hints.
"""

from raft_ref.config import Config
from raft_ref.messages import ConflictHint
from raft_ref.types import Index, Log


def hint_for(config: Config, log: Log, prev_log_index: Index) -> ConflictHint | None:
    """Where ``log`` conflicts with a request that does not match it at ``prev_log_index``."""
    if not config.conflict_hints:
        return None
    term = log.term_at(prev_log_index)
    if term is None:
        return ConflictHint(log.last_index + 1, None)
    # The conflicting entry can be the log's base, whose first index is unknown, only if a server
    # does not obey Raft: what a snapshot covers is committed.
    return ConflictHint(min(log.first_index_of(term), prev_log_index), term)


def lowered(log: Log, next_index: Index, hint: ConflictHint | None) -> Index:
    """The ``nextIndex`` of a leader with ``log`` after a rejection.

    If it is not lower than ``next_index``, the rejection is stale: it answers an earlier request.

    Terms never decrease along a log, and the follower's conflicting entry is of ``hint.term``. So
    the logs cannot match after the leader's last entry of that term or an earlier one. If the
    leader has no entry of that term, they cannot match at the follower's entries of that term
    either.
    """
    if hint is None:
        return next_index - 1
    if hint.term is None:
        return hint.index
    last = log.last_index_of(hint.term)
    if log.term_at(last) == hint.term:
        return last + 1
    return min(last + 1, hint.index)
