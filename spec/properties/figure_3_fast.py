"""Fast forms of three properties of `figure_3`, for logs with thousands of entries.

Each class has the name and the statement of its definition, and leaves it to the definition to
report a violation. ``tests/spec/test_fast_paths.py`` compares the two.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence, Set
from itertools import compress
from operator import attrgetter, eq, itemgetter

from raft_ref.types import Entry, Index, Log, NodeId
from spec.observation.sequences import common_length, term_of
from spec.observation.shared_log import differences
from spec.properties import figure_3
from spec.properties.figure_3 import Applied, CommitHistory, CommittedEntry, ElectedLeader, lacks
from spec.properties.sorted_sets import SetKey

_COMMITTED = SetKey[CommittedEntry](attrgetter("index"))
_APPLIED = SetKey[tuple[Index, Entry]](itemgetter(0))


class LogMatching(figure_3.LogMatching):  # noqa: D101
    __doc__ = figure_3.LogMatching.__doc__

    def violation(self, node: NodeId, log: Log, other: NodeId, other_log: Log) -> str | None:
        """Skip the common prefix of the logs, and look for equal terms only after it."""
        base = max(log.snapshot_index, other_log.snapshot_index)
        last = min(log.last_index, other_log.last_index)
        if last <= base:
            return None
        is_same_base = log.term_at(base) == other_log.term_at(base)
        earlier = next(differences(log, other_log, last), None) if is_same_base else base
        if earlier is None:
            return None
        tails = (each.between(max(earlier - 1, base), last) for each in (log, other_log))
        own, others = (map(term_of, each) for each in tails)
        if not any(map(eq, own, others, strict=False)):
            return None
        return super().violation(node, log, other, other_log)


class LeaderCompleteness(figure_3.LeaderCompleteness):  # noqa: D101
    __doc__ = figure_3.LeaderCompleteness.__doc__

    def remember(self, memory: CommitHistory, fact: CommitHistory) -> CommitHistory:
        """Add the fact, and check only the pairs of an entry and a leader that are new."""
        added, removed = _news(memory.committed, fact.committed)
        if not (added or fact.elected):
            return memory
        committed = _COMMITTED.updated(memory.committed, added, removed)
        ordered = _COMMITTED.in_order(committed)
        earliest = min(map(term_of, added), default=None)
        later = [it for it in memory.elected if it.term > earliest] if earliest is not None else ()
        unchecked = fact.elected if memory.is_checked else memory.elected | fact.elected
        holds = all(_has_all(each, added) for each in later) and all(
            _has_all(each, ordered) for each in unchecked
        )
        return CommitHistory(committed, memory.elected | fact.elected, holds)

    def violation(self, memory: CommitHistory) -> str | None:
        return None if memory.is_checked else super().violation(memory)


class StateMachineSafety(figure_3.StateMachineSafety):  # noqa: D101
    __doc__ = figure_3.StateMachineSafety.__doc__

    def remember(self, memory: Applied, fact: Applied) -> Applied:
        """Add the fact to a set that counts its distinct indexes."""
        new = [each for each in fact if each not in _APPLIED.at(memory, each[0])]
        return _APPLIED.updated(memory, new)

    def violation(self, memory: Applied) -> str | None:
        return None if _APPLIED.is_unique(memory) else super().violation(memory)


def _news(
    known: Set[CommittedEntry], committed: Set[CommittedEntry]
) -> tuple[list[CommittedEntry], list[CommittedEntry]]:
    """The items to add to ``known``, by index, and those to remove: only the earliest term of an
    entry is kept."""
    added = []
    removed = []
    for new in _COMMITTED.in_order(committed):
        same = [each for each in _COMMITTED.at(known, new.index) if each.entry == new.entry]
        if not same or new.term < same[0].term:
            added.append(new)
            removed += same
    return added, removed


def _has_all(leader: ElectedLeader, committed: Sequence[CommittedEntry]) -> bool:
    """Whether a leader has the entries of earlier terms among these, which ascend by index."""
    log = leader.log
    index_of = _COMMITTED.key
    due = tuple(compress(committed, map(leader.term.__gt__, map(term_of, committed))))
    entries = tuple(map(attrgetter("entry"), due))
    base = bisect_left(due, log.snapshot_index, key=index_of)
    if base and max(map(term_of, entries[:base])) > log.snapshot_term:
        return False
    first = bisect_right(due, log.snapshot_index, key=index_of)
    indexes = tuple(range(log.snapshot_index + 1, log.last_index + 1))
    held = min(
        common_length(tuple(map(index_of, due[first:])), indexes),
        common_length(entries[first:], log.entries),
    )
    return not any(lacks(log, each) for each in due[base:first] + due[first + held :])
