"""The safety property that a Raft snapshot covers only committed entries (§7).

It depends on the whole run. So a check takes a *fact* from each step, here the new commits and
snapshots, and adds it to the property's *memory* (`spec.property_forms.HistoryProperty`). A log's
*base* is the last entry that its snapshot covers.

The properties of Figure 3 see of a snapshot only the index and term of its last entry. This
property and `spec.properties.term_order` justify that: the entry is committed, so by Log Matching
it stands for the committed log up to it.
"""

from dataclasses import dataclass

from raft_ref.events import Event, Output
from raft_ref.types import Index, NodeState, Term
from spec.describe import position_text
from spec.observation.sequences import term_of
from spec.properties.figure_3 import RaftStep, newly_committed
from spec.property_forms import HistoryProperty

type _Positions = frozenset[tuple[Index, Term]]


@dataclass(frozen=True, slots=True)
class SnapshotHistory:
    """The memory of `SnapshotsAreCommitted`, and the fact that it finds in a step."""

    committed: _Positions = frozenset()
    """The entries that a server has committed while it held them."""
    bases: _Positions = frozenset()
    """The last entries of snapshots that are not among those. In a fact, that of a new snapshot."""


class SnapshotsAreCommitted(
    HistoryProperty[NodeState, Event, Output, SnapshotHistory, SnapshotHistory]
):
    """Every snapshot ends with an entry that is committed, so it stands for a prefix of the
    committed log (§7)."""

    exercised_by = (frozenset({"compaction"}),)
    observes = frozenset({"log", "commit_index"})

    def initial(self) -> SnapshotHistory:
        return SnapshotHistory()

    def fact(self, step: RaftStep) -> SnapshotHistory | None:
        checked = step.last_observed
        before, after = checked.log, step.after.log
        committed = {(index, entry.term) for index, entry in newly_committed(step)}
        is_new = after.base != before.base
        if is_new:  # these may have been committed from the start, and a restart may return to any
            last = min(checked.commit_index, before.last_index)
            terms = map(term_of, before.between(0, last))
            committed.update(enumerate(terms, start=before.snapshot_index + 1))
            if before.snapshot_index:
                committed.add(before.base)
        bases = frozenset({after.base} if is_new and after.snapshot_index else ())
        return SnapshotHistory(frozenset(committed), bases) if committed or bases else None

    def remember(self, memory: SnapshotHistory, fact: SnapshotHistory) -> SnapshotHistory:
        if fact.committed <= memory.committed and fact.bases <= memory.committed:
            return memory
        committed = memory.committed | fact.committed
        return SnapshotHistory(committed, memory.bases | (fact.bases - committed))

    def violation(self, memory: SnapshotHistory) -> str | None:
        for index, term in sorted(memory.bases):
            return f"a snapshot ends at {position_text(term, index)}, which no server had committed"
        return None
