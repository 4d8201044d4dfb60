"""Rules on snapshots (§7, Figure 13; dissertation §5.1).

A log's *base* is the last entry that the server has discarded. It may keep entries that its
snapshot covers; its base is then before the end of that snapshot. A step in which the base moves
changes the log as these rules say, not as those on AppendEntries do. For the rules on commits and
acknowledgements, a snapshot counts as a heartbeat (`raft_ref.messages.as_append_entries`).

Each rule is a function that gets one observed step of one server, and returns how that step breaks
the rule in its docstring, or None; see `spec.rule_forms`.
"""

from dataclasses import replace

from raft_ref import role_name
from raft_ref.events import Output, Send
from raft_ref.extensions import snapshots
from raft_ref.messages import AppendEntries, InstallSnapshot
from raft_ref.types import Leader
from spec.describe import base_text, entry_at, members_text, term_text
from spec.observation.extensions.disk import last_common_index
from spec.observation.extensions.pulling import FetchDiverged
from spec.observation.observed_step import ObservedStep
from spec.observation.shared_log import differences
from spec.rule_forms import Mismatch, rule
from spec.rule_text import other_entry


@rule(
    "snapshot",
    cites="§7: snapshots cover just the committed entries",
    observes="current_term role log commit_index",
    concerns="log",
    allowed_by="arrival highest_applied applied_unseen",
    exercised_by="compaction",
    implemented_by=snapshots.may_compact,
)
def snapshot_committed(step: ObservedStep) -> Mismatch | None:
    """A server compacts only entries that it knows to be committed."""
    index = step.after.state.log.snapshot_index
    if not step.compacts or index <= step.committed_before:
        return None
    most = f"at most {step.committed_before}, the last index known to be committed"
    return Mismatch("the last index compacted", most, str(index), key="compacted-index")


@rule(
    "snapshot",
    cites="§7: the last included index is the last entry the state machine had applied",
    observes="current_term role log commit_index applied",
    concerns="log",
    allowed_by="arrival highest_applied applied_unseen",
    exercised_by="compaction",
    implemented_by=snapshots.may_compact,
)
def snapshot_applied(step: ObservedStep) -> Mismatch | None:
    """A server compacts a committed entry only once it has applied it."""
    if not step.compacts:
        return None
    index = step.after.state.log.snapshot_index
    applied = max(step.applied_before, step.after.evidence.highest_applied)
    if not applied < index <= step.committed_before:
        return None
    most = f"at most {applied}, the last index applied"
    return Mismatch("the last index compacted", most, str(index), key="compacted-index")


@rule(
    "snapshot",
    cites="§7; Fig. 13, arguments",
    observes="current_term role log commit_index outputs",
    concerns="sends_InstallSnapshot",
    allowed_by="highest_applied applied_unseen",
    exercised_by="snapshot_sent",
    implemented_by=snapshots.snapshot_for,
)
def snapshot_truthful(step: ObservedStep) -> Mismatch | None:
    """Only the leader of a term sends InstallSnapshot, which names the base or a committed entry
    of the leader's log, and the members as of that entry."""
    state = step.after.state
    for request in step.sent(InstallSnapshot):
        if not isinstance(state.role, Leader) or request.term != state.current_term:
            sender = f"{role_name(state.role)} in term {state.current_term}"
            return Mismatch(
                "the sender of the snapshot",
                f"leader in term {request.term}",
                sender,
                key="snapshot-sender",
            )
        index = request.last_included_index
        log = state.log
        committed = max(state.commit_index, step.applied_before, log.snapshot_index)
        if index > committed:
            most = f"at most {committed}, the last index known to be committed"
            return Mismatch(
                "lastIncludedIndex in the InstallSnapshot",
                most,
                str(index),
                key="last-included-index",
            )
        if log.term_at(index) != request.last_included_term:
            return Mismatch(
                f"lastIncludedTerm in the InstallSnapshot, the term of entry {index}",
                f"{term_text(log.term_at(index))}, as in the sender's log",
                str(request.last_included_term),
                key="last-included-term",
            )
        members = step.after.members_at(index)
        if request.members is not None and request.members != members:
            where = "the members in the InstallSnapshot"
            return Mismatch(
                where, members_text(members), members_text(request.members), key="sent-members"
            )
    return None


@rule(
    "snapshot",
    cites="§7; Fig. 13, receiver rules 1 and 7",
    observes="current_term role log",
    concerns="log",
    allowed_by="arrival",
    exercised_by="snapshot_installed",
    implemented_by=snapshots.restore,
)
def snapshot_source(step: ObservedStep) -> Mismatch | None:
    """A server takes a snapshot of entries that it does not hold only as a non-leader, from an
    InstallSnapshot of its current term that it has just received."""
    if not step.replaces_log or step.installs:
        return None
    expected = "one of the server's own entries, or one just received from the current leader"
    return Mismatch(
        "the new snapshot", expected, base_text(step.after.state.log), key="new-snapshot"
    )


@rule(
    "snapshot",
    cites="§7; dissertation §5.1: a snapshot may be retransmitted, or sent by mistake",
    observes="log",
    concerns="log",
    exercised_by="snapshot_outdated",
    implemented_by=snapshots.install,
)
def snapshot_ahead(step: ObservedStep) -> Mismatch | None:
    """A server replaces its snapshot only by one that covers more entries."""
    if not step.moves_base or step.advances_base:
        return None
    before, after = step.before.state.log, step.after.state.log
    return Mismatch(
        "the snapshot", f"{base_text(before)}, or a later one", base_text(after), key="snapshot"
    )


@rule(
    "snapshot",
    cites="§7; Fig. 13, receiver rules 6 and 7",
    observes="log",
    concerns="log",
    allowed_by="arrival",
    exercised_by="suffix_kept",
    implemented_by=snapshots.install,
)
def snapshot_keeps(step: ObservedStep) -> Mismatch | None:
    """If a log contains the last entry of a new snapshot, all later entries stay, and the disk
    keeps the covered entries until it has the snapshot. If the log lacks that entry, no entry
    stays."""
    before, after = step.before.state.log, step.after.state.log
    if not step.advances_base:
        return None
    if not step.replaces_log:
        index = next(differences(before, after), None)
        return _lost_on_disk(step) if index is None else other_entry(before, after, index)
    if after.last_index == after.snapshot_index:
        return None
    first = after.snapshot_index + 1
    where = f"entry {first}, after a snapshot that the log did not match"
    return Mismatch(where, "removed", entry_at(after, first), key="entry-after-snapshot")


def with_current_snapshots(step: ObservedStep) -> ObservedStep:
    """The step with the sender's base in place of any earlier snapshot that it sends.

    A leader may go on sending a snapshot after it has compacted further. The term of that snapshot
    can then be checked only by an observer that knows the discarded entries.
    """
    index, term = step.after.state.log.base

    def current(output: Output) -> Output:
        match output:
            case Send(InstallSnapshot() as sent) if (
                sent.last_included_index < index and sent.last_included_term <= term
            ):
                sent = replace(sent, members=step.after.state.log.snapshot_members or sent.members)
                return Send(replace(sent, last_included_index=index, last_included_term=term))
            case _:
                return output

    return replace(step, outputs=tuple(map(current, step.outputs)))


def without_discarded_heartbeats(step: ObservedStep) -> ObservedStep:
    """The step without heartbeats that name an acknowledged entry before the base.

    A leader may remember the term of that entry with the follower's progress, as openraft does. The
    two logs match up to there, so even a wrong term would confirm nothing false. The
    acknowledgements of an earlier term are forgotten; APPEND-LEADER reports such a heartbeat.

    A leader may also remember where its discarded terms end, and say so in a FetchDiverged.
    """
    log = step.after.state.log
    match_index = step.after.evidence.match_index

    def is_discarded(output: Output) -> bool:
        match output:
            case Send(FetchDiverged() as reply):
                is_possible = reply.prev_log_term <= log.snapshot_term > reply.last_log_term
                return is_possible and reply.end_index < log.snapshot_index
            case Send(AppendEntries(entries=()) as sent):
                last = log.snapshot_index - 1
                if sent.term >= step.after.state.current_term:
                    last = min(last, match_index.get(sent.destination, 0))
                is_possible = 0 < sent.prev_log_term <= log.snapshot_term
                return is_possible and 0 < sent.prev_log_index <= last
            case _:
                return False

    return replace(step, outputs=tuple(each for each in step.outputs if not is_discarded(each)))


def _lost_on_disk(step: ObservedStep) -> Mismatch | None:
    """A write that deletes entries of the log, and stores no snapshot that covers them."""
    for earlier, stored in step.maybe_stored:
        is_lost = stored.log.last_index < last_common_index(earlier.log, step.before.state.log)
        if is_lost and stored not in step.before.stages:
            where = f"entry {stored.log.last_index + 1} on disk"
            return Mismatch(
                where, "kept, or covered by a stored snapshot", "deleted", key="stored-entry"
            )
    return None
