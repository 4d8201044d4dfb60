"""Undoes a log compaction that an implementation has done in the same step as something else (§7).

A server may append entries, commit them and replace them by a snapshot, all on one event. The rules
would then never see those entries. So `spec.monitor.checker` splits such a step in two, with the
log from here in between. The *base* of a log is the last entry that its snapshot covers.
"""

from collections.abc import Iterable

from raft_ref.events import Apply, Receive
from raft_ref.messages import AppendEntries
from raft_ref.types import Log
from spec.observation.events import ObservedEvent, may_bring_evidence
from spec.observation.long_log import indexed
from spec.observation.shared_log import SharedLog


def before_compaction(
    before: Log, event: ObservedEvent, after: Log, outputs: Iterable[object]
) -> Log | None:
    """The log ``after`` a step, with the entries that the step has compacted put back.

    These were in the log ``before``, came with the event, or were appended and applied at once.
    None if they do not lead to the new base.
    """
    first, last = before.snapshot_index + 1, after.snapshot_index
    if last < first or may_bring_evidence(event):
        return None
    if isinstance(after, SharedLog) and after.chain.term_at(first - 1) == before.snapshot_term:
        return SharedLog(after.chain, first - 1)  # it has only hidden them
    if before.term_at(last) == after.snapshot_term:
        entries = before.between(0, last) + after.entries
        return indexed(Log(entries, *before.base, before.snapshot_members))
    known = {each.index: each.entry for each in outputs if isinstance(each, Apply)}
    known |= enumerate(before.between(0, last), start=first)
    if isinstance(event, Receive) and isinstance(request := event.message, AppendEntries):
        known |= enumerate(request.entries, start=request.prev_log_index + 1)
    indexes = range(first, last + 1)
    if not all(map(known.__contains__, indexes)) or known[last].term != after.snapshot_term:
        return None
    entries = (*map(known.__getitem__, indexes), *after.entries)
    return indexed(Log(entries, *before.base, before.snapshot_members))
