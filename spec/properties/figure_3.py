"""The five properties of Figure 3: what Raft guarantees at all times.

These are the definitions. For three of them, checks run the equivalent forms in `figure_3_fast`,
which `spec.properties` exports.

A check shows each property the steps of a cluster, and reports the sentence that it returns for a
violation. A property about the past takes a *fact* from each step, such as "S1 leads term 2", and
adds it to its *memory*. `spec.property_forms` defines these interfaces.
"""

from collections.abc import Iterator, Set
from dataclasses import dataclass, field

from raft_ref.events import Apply, Event, Output
from raft_ref.types import Entry, Index, Leader, Log, NodeId, NodeState, Term
from spec.describe import entry_in_log, entry_text, indexed_entry, servers_text
from spec.observation.extensions.compaction import before_compaction
from spec.observation.observed_step import leads_within, stays_leader
from spec.observation.shared_log import differences
from spec.property_forms import HistoryProperty, PairProperty, Renaming, Step, StepProperty
from spec.renaming import rename

type RaftStep = Step[NodeState, Event, Output]
"""A step of a Raft server, as a property sees it."""

type Leadership = tuple[Term, NodeId]
"""A term, and a server that has led it."""


class ElectionSafety(
    HistoryProperty[NodeState, Event, Output, Leadership, "frozenset[Leadership]"]
):
    """At most one leader can be elected in a given term (§5.2)."""

    exercised_by = (frozenset({"contested_election"}),)
    observes = frozenset({"current_term", "role"})

    def initial(self) -> frozenset[Leadership]:
        return frozenset()

    def fact(self, step: RaftStep) -> Leadership | None:
        return (step.after.current_term, step.node) if begins_leadership(step) else None

    def remember(self, memory: frozenset[Leadership], fact: Leadership) -> frozenset[Leadership]:
        return memory | {fact}

    def violation(self, memory: frozenset[Leadership]) -> str | None:
        if len(dict(memory)) == len(memory):  # no term occurs twice
            return None
        for term in sorted({term for term, _ in memory}):
            leaders = sorted(leader for led, leader in memory if led == term)
            if len(leaders) > 1:
                return f"term {term} has had more than one leader: {servers_text(leaders)}"
        return None

    def rename(self, memory: frozenset[Leadership], renaming: Renaming) -> frozenset[Leadership]:
        return frozenset((term, renaming.node(leader)) for term, leader in memory)


class LeaderAppendOnly(StepProperty[NodeState, Event, Output]):
    """A leader never overwrites or deletes entries in its log; it only appends new ones (§5.3)."""

    exercised_by = (frozenset({"append"}),)
    observes = frozenset({"current_term", "role", "log"})

    def violation(self, step: RaftStep) -> str | None:
        before, after = step.before, step.after
        if not stays_leader(before, after):
            return None
        index = next(differences(before.log, after.log, until=before.log.last_index), None)
        if index is None:
            return None
        return (
            f"S{step.node}, the leader of term {after.current_term}, had "
            f"{entry_in_log(before.log, index)} in its log, "
            f"and now has {entry_in_log(after.log, index)}"
        )


class LogMatching(PairProperty[NodeState, Log]):
    """If two logs contain an entry with the same index and term, then the logs are identical in all
    entries up through the given index (§5.3)."""

    exercised_by = (frozenset({"replication"}),)
    observes = frozenset({"log"})

    def view(self, state: NodeState) -> Log:
        return state.log

    def violation(self, node: NodeId, log: Log, other: NodeId, other_log: Log) -> str | None:
        base = max(log.snapshot_index, other_log.snapshot_index)
        for index in range(min(log.last_index, other_log.last_index), base, -1):
            if log.term_at(index) == other_log.term_at(index):
                earlier = _first_difference(log, other_log, until=index)
                if earlier is not None:
                    return (
                        f"S{node} and S{other} both have an entry of term {log.term_at(index)} "
                        f"at index {index}, but S{node} has {entry_in_log(log, earlier)} "
                        f"and S{other} has {entry_in_log(other_log, earlier)}"
                    )
        return None


@dataclass(frozen=True, slots=True, order=True)
class CommittedEntry:
    """An entry that a server considered committed, and the earliest term in which one did."""

    index: Index
    entry: Entry
    term: Term


@dataclass(frozen=True, slots=True, order=True)
class ElectedLeader:
    """A leader's log at its election. After that, only entries of the leader's own term are
    added."""

    term: Term
    log: Log


@dataclass(frozen=True, slots=True)
class CommitHistory:
    """The memory of `LeaderCompleteness`: all entries ever committed, and all leaders elected.

    The fact of a step is the part that the step adds.
    """

    committed: Set[CommittedEntry] = frozenset()
    elected: frozenset[ElectedLeader] = frozenset()
    is_checked: bool = field(default=False, compare=False, repr=False)
    """Whether the fast form has found that the property holds. The definition ignores this."""


class LeaderCompleteness(HistoryProperty[NodeState, Event, Output, CommitHistory, CommitHistory]):
    """If a log entry is committed in a given term, then that entry will be present in the logs of
    the leaders for all higher-numbered terms (§5.4).

    Checked whenever an entry is committed and whenever a leader is elected, since a leader of an
    old term may still commit an entry after a later leader is elected.
    """

    exercised_by = (frozenset({"commit"}), frozenset({"election_with_entries"}))
    observes = frozenset({"current_term", "role", "log", "commit_index"})

    def initial(self) -> CommitHistory:
        return CommitHistory()

    def fact(self, step: RaftStep) -> CommitHistory | None:
        after = step.after
        committed = frozenset(
            CommittedEntry(index, entry, after.current_term)
            for index, entry in _unchecked_commits(step)
        )
        elected = {ElectedLeader(after.current_term, after.log)} if begins_leadership(step) else ()
        return CommitHistory(committed, frozenset(elected)) if committed or elected else None

    def remember(self, memory: CommitHistory, fact: CommitHistory) -> CommitHistory:
        earliest: dict[tuple[Index, Entry], CommittedEntry] = {}
        for committed in sorted(memory.committed | fact.committed):
            earliest.setdefault((committed.index, committed.entry), committed)
        return CommitHistory(frozenset(earliest.values()), memory.elected | fact.elected)

    def violation(self, memory: CommitHistory) -> str | None:
        for committed in sorted(memory.committed):
            for elected in sorted(memory.elected):
                if elected.term > committed.term and lacks(elected.log, committed):
                    return (
                        f"{indexed_entry(committed.index, committed.entry)} was committed in term "
                        f"{committed.term}, but the leader of term {elected.term} was elected "
                        f"with {entry_in_log(elected.log, committed.index)}"
                    )
        return None

    def rename(self, memory: CommitHistory, renaming: Renaming) -> CommitHistory:
        committed = frozenset(rename(each, renaming) for each in memory.committed)
        return CommitHistory(committed, frozenset(rename(it, renaming) for it in memory.elected))


type Applied = Set[tuple[Index, Entry]]
"""The entries that any server has applied, with their indexes."""


class StateMachineSafety(HistoryProperty[NodeState, Event, Output, Applied, Applied]):
    """If a server has applied a log entry at a given index to its state machine, no other server
    will ever apply a different log entry for the same index (§5.4.3)."""

    # An entry that a server considers committed counts as applied: the server may apply it at any
    # time.
    exercised_by = (frozenset({"commit"}),)
    observes = frozenset({"log", "commit_index"})
    observes_instead = frozenset({"applied"})

    def initial(self) -> Applied:
        return frozenset()

    def fact(self, step: RaftStep) -> Applied | None:
        applied = {
            (output.index, output.entry) for output in step.outputs if isinstance(output, Apply)
        }
        applied.update(_unchecked_commits(step))
        return frozenset(applied) or None

    def remember(self, memory: Applied, fact: Applied) -> Applied:
        return memory | fact

    def violation(self, memory: Applied) -> str | None:
        applied: dict[Index, Entry] = {}
        for index, entry in sorted(memory):
            first = applied.setdefault(index, entry)
            if first != entry:
                return (
                    f"two different entries were applied at index {index}: "
                    f"{entry_text(first)} and {entry_text(entry)}"
                )
        return None

    def rename(self, memory: Applied, renaming: Renaming) -> Applied:
        return frozenset((index, rename(entry, renaming)) for index, entry in memory)


def begins_leadership(step: RaftStep) -> bool:
    """Whether a server begins to lead a term in a step, even if it steps down before the end."""
    before, after = step.before, step.after
    if isinstance(after.role, Leader):
        return not stays_leader(before, after)
    return leads_within(before, step.event, after, step.outputs)


def newly_committed(step: RaftStep) -> Iterator[tuple[Index, Entry]]:
    """The entries of its own log that a server commits in a step, with their indexes."""
    before, after = step.before, step.after
    if after.commit_index <= before.commit_index:
        return iter(())
    log = before_compaction(before.log, step.event, after.log, step.outputs) or after.log
    first = max(before.commit_index, log.snapshot_index)
    return enumerate(log.between(first, after.commit_index), start=first + 1)


def _unchecked_commits(step: RaftStep) -> Iterator[tuple[Index, Entry]]:
    """The committed entries of a server's log that earlier steps may not have shown.

    These are the `newly_committed` entries, unless the log's snapshot has become shorter, as after
    a restart. Then the entries that return may differ from those that the snapshot replaced.
    """
    after = step.after
    if (base := after.log.snapshot_index) < step.last_observed.log.snapshot_index:
        return enumerate(after.log.between(base, after.commit_index), start=base + 1)
    return newly_committed(step)


def _first_difference(log: Log, other: Log, until: Index) -> Index | None:
    """The first index at which two logs differ. A snapshot shows only its last entry's term."""
    base = max(log.snapshot_index, other.snapshot_index)
    if log.term_at(base) != other.term_at(base):
        return base
    return next(differences(log, other, until), None)


def lacks(log: Log, committed: CommittedEntry) -> bool:
    """Whether ``log`` lacks the entry. A snapshot that reaches beyond it must end with no earlier
    term; `spec.properties.snapshots` shows that it then contains the entry."""
    if committed.index == log.snapshot_index:
        return log.snapshot_term != committed.entry.term
    if committed.index < log.snapshot_index:
        return log.snapshot_term < committed.entry.term
    return log.entry_at(committed.index) != committed.entry
