"""Rebuilds a server's Raft log from its *trace*, the lines in which it has recorded its steps.

A line need not repeat the whole log. It shows a `LogChange`, "as before up to an index, and then
these entries", and may show a new *base*, the last entry that a snapshot covers. The trace checker
applies these to the log that it had for the server.

A log is a `Chain`, which keeps the entries that its server compacts. They tell what the server's
late messages may have contained, and let all servers go on sharing their prefixes. A chain gets a
new beginning only where a snapshot covers entries that the chain did not hold.
"""

from msgspec import UnsetType

from model_check.trace.steps import LogBase, LogChange
from spec.observation.shared_log import Chain, Chains


def changed_log(log: Chain, change: LogChange | UnsetType, chains: Chains) -> Chain | None:
    """``log`` after an observed change; None if that leaves a gap, or contradicts its beginning."""
    if isinstance(change, UnsetType):
        return log
    kept = log.until(change.start - 1)
    covered = kept.last_index - (change.start - 1)  # by a snapshot; mostly 0
    if not 0 <= covered <= len(change.entries):
        return None
    if covered and change.entries[covered - 1].term != kept.last_term:
        return None
    return chains.extended(kept, *change.entries[covered:])


def rebased_log(
    log: Chain, base: LogBase, change: LogChange | UnsetType, chains: Chains
) -> Chain | None:
    """The log that begins at ``base``, with the later entries that ``change`` keeps of ``log`` or
    shows; None if that leaves a gap."""
    beginning = chains.beginning(base.index, base.term, base.members)
    if isinstance(change, UnsetType):
        return beginning
    kept = chains.extended(beginning, *log.between(base.index, change.start - 1))
    covered = kept.last_index - (change.start - 1)
    return None if covered < 0 else chains.extended(kept, *change.entries[covered:])


def holds_entry(log: Chain, base: LogBase) -> bool:
    """Whether ``log`` has the last entry of a snapshot, or begins with it."""
    return log.term_at(base.index) == base.term


def with_base_members(log: Chain, base: LogBase, chains: Chains) -> Chain:
    """Return ``log``, which holds the entry at ``base``, with the members that ``base`` names."""
    if base.members in (None, log.until(base.index).members):
        return log
    beginning = chains.beginning(base.index, base.term, base.members)
    return chains.extended(beginning, *log.between(base.index, log.last_index))
