"""Rules on applying entries to the state machine (§5.3): only committed ones, and in their order.

Each function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None. `spec.rule_forms.Rule` explains the arguments of ``@rule``. The step's
``evidence`` is the monitor's record of what the server has applied before.
"""

from raft_ref import commit
from raft_ref.events import Apply, Restore
from raft_ref.types import Index
from spec.describe import base_text, entry_at, entry_text
from spec.observation.extensions.disk import storage_of
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule


@rule(
    "apply",
    cites="§5.3; Fig. 2, All servers: if commitIndex > lastApplied",
    observes="log commit_index applied",
    concerns="Apply Restore",
    allowed_by="highest_applied applied_unseen",
    exercised_by="apply",
    implemented_by=commit.apply_committed,
)
def apply_committed(step: ObservedStep) -> Mismatch | None:
    """A server applies only committed entries, each as it is in its log at that index."""
    # The commit index is volatile: after a restart, a server may apply again what it applied
    # before, even if it does not know yet that this is committed.
    before, after = step.before.state.log, step.after.state
    committed = max(after.commit_index, step.applied_before)
    # The entries of a restored snapshot count as applied, and so as committed, from then on.
    restorable = max(committed, after.log.snapshot_index)
    for restored in step.outputs:
        if isinstance(restored, Restore) and restored.index > restorable:
            most = f"at most {restorable}, the last index known to be committed"
            return Mismatch(
                "the last index of the snapshot restored",
                most,
                str(restored.index),
                key="restored-index",
            )
    for applied in step.applied:
        index = applied.index
        if index > committed:
            why = "the commit index" if committed == after.commit_index else "applied before"
            most = f"at most {committed}, {why}"
            return Mismatch("the index applied", most, str(index), key="applied-index")
        if step.replaces_log and index > step.committed_before:
            most = f"at most {step.committed_before}, since a snapshot replaces the log"
            return Mismatch("the index applied", most, str(index), key="applied-index")
        # An entry that a snapshot replaced in this step was in the log before it. Entries that a
        # snapshot replaced earlier are unknown.
        log = after.log if index > after.log.snapshot_index else before
        is_hidden = 0 < index <= log.snapshot_index
        if not is_hidden and log.entry_at(index) != applied.entry:
            own = f"{entry_at(log, index)}, as in the log"
            return Mismatch(
                f"the entry applied at {index}", own, entry_text(applied.entry), key="applied-entry"
            )
    return None


@rule(
    "apply",
    cites="§5.3; Fig. 2, All servers: increment lastApplied, apply log[lastApplied]",
    observes="log applied",
    concerns="Apply Restore",
    allowed_by="last_applied highest_applied applied_unseen snapshot_at_start",
    exercised_by="apply",
    implemented_by=commit.apply_committed,
)
def apply_order(step: ObservedStep) -> Mismatch | None:
    """Between two restarts, a server applies entries in index order, each once and without gaps."""
    # After a restart, a server may begin with its first entry, with the entry after its snapshot,
    # or, if its state machine is durable, at most one after the last entry it applied before.
    # If it reports the index that its state machine holds, it must continue exactly there.
    last = 0 if step.is_restart else step.before.evidence.last_applied
    evidence = step.after.evidence
    snapshot = step.after.state.log.snapshot_index
    storage = storage_of(step.after.state)
    resumed = storage.resumed_at
    if storage.reports_restores:  # a later snapshot replaces entries only once it is restored
        snapshot = min(snapshot, evidence.snapshot_at_start)
    for applied in step.outputs:
        if isinstance(applied, Restore):
            if mismatch := _wrong_snapshot(step, applied, last):
                return mismatch
            last = applied.index
        if not isinstance(applied, Apply):
            continue
        if last == 0 and resumed is not None:
            loaded = snapshot if snapshot > evidence.snapshot_at_start else 0
            if applied.index not in (resumed + 1, max(resumed, loaded) + 1):
                return _wrong_resumption(resumed, applied.index)
            last = applied.index
            continue
        least = last + 1
        # A snapshot is loaded in place of the entries that it covers: at the start, or later one
        # that has come since.
        loaded = snapshot if last == 0 or snapshot > evidence.snapshot_at_start else 0
        durable = step.applied_before if last == 0 else 0
        most = max(least, loaded + 1, durable + 1)
        if not least <= applied.index <= most:
            expected = str(least) if least == most else f"{least} to {most}"
            return Mismatch("the index applied", expected, str(applied.index), key="applied-index")
        last = applied.index
    return None


def _wrong_resumption(resumed: Index, index: Index) -> Mismatch:
    """The mismatch of a first entry that does not follow those of a durable state machine."""
    harm = "is applied twice" if index <= resumed else f"skips entry {resumed + 1}"
    return Mismatch(
        "the first index applied after a restart",
        f"{resumed + 1}, since the state machine holds the entries up to {resumed}",
        f"{index}, which {harm}",
        key="resumed-index",
    )


def _wrong_snapshot(step: ObservedStep, restored: Restore, last: Index) -> Mismatch | None:
    """Why a state machine that has applied the entries up to ``last`` must not load a snapshot.

    It may be another one than the log's: a thread may load it when a later one had arrived before,
    and a log may keep entries that it covers.
    """
    index = restored.index
    term = restored.term
    log = step.after.state.log
    found = f"up to index {index} of term {term}"
    if index < last:
        return Mismatch(
            "the snapshot restored",
            f"up to index {last} or later, as applied",
            found,
            key="restored-snapshot",
        )
    is_earlier = 0 < index < log.snapshot_index and term <= log.snapshot_term
    if (is_earlier and not step.moves_base) or log.term_at(index) == term:
        return None
    own = f"the log's, {base_text(log)}, or one of its entries"
    return Mismatch("the snapshot restored", own, found, key="restored-snapshot")
