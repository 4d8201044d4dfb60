"""The properties of a cluster as the paper states them: over all states of a run so far.

Nothing here is incremental, and no code is shared with `spec`.
"""

from dataclasses import dataclass
from itertools import combinations, pairwise

from raft_ref import Apply, Restart
from spec.properties import FIGURE_3
from tests.support.step_facts import StateFacts

DEFINED = {*FIGURE_3, "LogTermOrder", "SnapshotsAreCommitted"} - {"LeaderAppendOnly"}
"""The properties of several servers or steps. ``spec.test_property_definitions`` has the others."""


@dataclass(frozen=True)
class History:
    """All that the servers have shown."""

    now: tuple
    """The state of each server."""
    leaders: frozenset = frozenset()
    """Each server that has led, with its term, and each log that it has had then."""
    committed: frozenset = frozenset()
    """Each entry that a server has considered committed, with its index, and the server's term."""
    applied: frozenset = frozenset()

    def after(self, step, states):
        old, new = StateFacts(step.before), StateFacts(step.after)
        led = {(step.node, new.term, step.after.log)} if new.leads else set()
        entries = _compacted(step, old, new) | new.entries
        known = _known_commits(step, old)
        committed = {
            (index, entry, new.term)
            for index, entry in entries.items()
            if index <= new.commit and known.get(index) != entry
        }
        applied = {(it.index, it.entry) for it in step.outputs if isinstance(it, Apply)}
        return History(
            tuple(states), self.leaders | led, self.committed | committed, self.applied | applied
        )

    @property
    def violated(self):
        """The names of the violated properties."""
        now = [StateFacts(each) for each in self.now]
        terms = {(term, node) for node, term, _ in self.leaders}
        applied = self.applied | {(index, entry) for index, entry, _ in self.committed}
        positions = {(0, 0)} | {(index, entry.term) for index, entry, _ in self.committed}
        found = {
            "ElectionSafety": len(dict(terms)) < len(terms),
            "LogMatching": any(_mismatch(*pair) for pair in combinations(now, 2)),
            "LeaderCompleteness": any(
                led > term and _lacks(log, index, entry)
                for _, led, log in self.leaders
                for index, entry, term in self.committed
            ),
            "StateMachineSafety": len(dict(applied)) < len(applied),
            "LogTermOrder": any(a > b for each in now for a, b in pairwise(each.terms.values())),
            "SnapshotsAreCommitted": any(each.log.base not in positions for each in self.now),
        }
        return {name for name, is_violated in found.items() if is_violated}


def _known_commits(step, old):
    """The entries that a server already considers committed. A crash keeps only those on its disk,
    so a restart that shows another entry as committed makes a new claim, in its new term."""
    known = {index: entry for index, entry in old.entries.items() if index <= old.commit}
    if isinstance(step.event, Restart) and step.before.disk:
        stored = step.before.disk.durable.log
        return {index: entry for index, entry in known.items() if not _lacks(stored, index, entry)}
    return known


def _compacted(step, old, new):
    """The entries of its own log that a server replaces by a snapshot. It may commit them in the
    same step."""
    is_from_disk = isinstance(step.event, Restart) and step.before.disk
    if is_from_disk or old.terms.get(new.base) != new.terms[new.base]:
        return {}
    return {i: entry for i, entry in old.entries.items() if old.commit < i <= new.base}


def _mismatch(one, other):
    held = one.entries.keys() & other.entries.keys()
    last = max((i for i in held if one.terms[i] == other.terms[i]), default=None)
    if last is None:
        return False
    base = min(held) - 1
    below = (i for i in held if i <= last)
    return one.terms[base] != other.terms[base] or any(
        one.entries[i] != other.entries[i] for i in below
    )


def _lacks(log, index, entry):
    if index > log.snapshot_index:
        return log.entry_at(index) != entry
    if index == log.snapshot_index:
        return log.snapshot_term != entry.term
    return log.snapshot_term < entry.term
