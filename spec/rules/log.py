"""Rules on how a log may change (§5.3): a leader only appends, and a follower only follows a
leader.

Each function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None. `spec.rule_forms.Rule` explains the arguments of ``@rule``.
"""

from raft_ref import node, replication
from raft_ref.messages import AppendEntries
from spec.describe import entry_at, entry_text, term_text
from spec.extensions.pulling.conditions import unfounded_truncation
from spec.observation.extensions.pulling import FetchDiverged
from spec.observation.observed_step import ObservedStep, additions, first_conflict
from spec.observation.shared_log import differences
from spec.rule_forms import Mismatch, rule
from spec.rule_text import current_term_text, other_entry, other_log


@rule(
    "log",
    cites="§5.3; Fig. 3, Leader Append-Only",
    observes="current_term role log",
    concerns="log",
    exercised_by="append",
    implemented_by=replication.handle_client_request,
)
def leader_append_only(step: ObservedStep) -> Mismatch | None:
    """A leader never overwrites or deletes an entry of its log."""
    before, after = step.before.state.log, step.after.state.log
    if not step.leads:
        return None
    index = next(differences(before, after, until=before.last_index), None)
    return None if index is None else other_entry(before, after, index)


@rule(
    "log",
    cites="§5.3; Fig. 2, log[]: term when entry was received by leader",
    observes="current_term role log",
    concerns="log",
    exercised_by="append",
    implemented_by=replication.handle_client_request,
)
def leader_entry_term(step: ObservedStep) -> Mismatch | None:
    """A leader appends only entries of its current term."""
    before, after = step.before.state.log, step.after.state
    if not step.leads:
        return None
    for index in range(before.last_index + 1, after.log.last_index + 1):
        term = after.log.term_at(index)
        if term != after.current_term:
            return Mismatch(
                f"the term of new entry {index}",
                current_term_text(after),
                term_text(term),
                key="new-entry-term",
            )
    return None


@rule(
    "log",
    cites="§5.3; Fig. 2, Leaders: append entry to local log, and AppendEntries receiver",
    observes="current_term role log",
    concerns="log",
    allowed_by="arrival",
    implemented_by=node.receive,
)
def log_source(step: ObservedStep) -> Mismatch | None:
    """Apart from snapshots, a non-leader changes its log only on an AppendEntries that it has just
    received."""
    before, after = step.before.state.log, step.after.state.log
    if not step.changes_log or step.received(AppendEntries) is not None:
        return None
    return other_log(before, after)


@rule(
    "log",
    cites="§5.1; Fig. 2, AppendEntries receiver rule 1",
    observes="current_term role log",
    concerns="log",
    exercised_by="stale_message",
    implemented_by=replication.handle_append_entries,
)
def follower_current_term(step: ObservedStep) -> Mismatch | None:
    """A non-leader changes its log only on an AppendEntries of its current term."""
    request = step.appended_by
    after = step.after.state
    if request is None or request.term == after.current_term:
        return None
    return Mismatch(
        f"the term of the {type(request).__name__}",
        current_term_text(after),
        str(request.term),
        key="append-term",
    )


@rule(
    "log",
    cites="§5.3; Fig. 2, AppendEntries receiver rule 2",
    observes="current_term role log",
    concerns="log",
    exercised_by="rejection",
    implemented_by=replication.is_consistent,
)
def follower_prev_match(step: ObservedStep) -> Mismatch | None:
    """A non-leader adds entries to its log only if the log contains an entry at prevLogIndex whose
    term is prevLogTerm."""
    request = step.appended_by
    before = step.before.state.log
    after = step.after.state.log
    if request is None or not any(additions(before, after)):
        return None
    index = request.prev_log_index
    own = before.term_at(index)
    if index < before.snapshot_index or own == request.prev_log_term:
        return None
    return Mismatch(
        f"the term of entry {index}, which precedes the new ones",
        f"{request.prev_log_term}, the request's prevLogTerm",
        term_text(own),
        key="previous-entry-term",
    )


@rule(
    "log",
    cites="§5.3; Fig. 2, AppendEntries receiver rule 4",
    observes="current_term role log",
    concerns="log",
    exercised_by="replication",
    implemented_by=replication.merge,
)
def follower_splice_source(step: ObservedStep) -> Mismatch | None:
    """A non-leader adds an entry to its log only if the AppendEntries has the same entry at the
    same index."""
    request = step.appended_by
    before = step.before.state.log
    after = step.after.state.log
    if request is None:
        return None
    for index in additions(before, after):
        place = index - request.prev_log_index - 1
        sent = request.entries[place] if 0 <= place < len(request.entries) else None
        if after.entry_at(index) != sent:
            return Mismatch(
                f"new entry {index}",
                f"{entry_text(sent)}, as in the request",
                entry_at(after, index),
                key="new-entry",
            )
    return None


@rule(
    "log",
    cites="§5.3; Fig. 2, AppendEntries receiver rule 3",
    observes="current_term role log",
    concerns="log",
    exercised_by="truncation",
    implemented_by=replication.merge,
)
def follower_splice_conflict(step: ObservedStep) -> Mismatch | None:
    """A non-leader that changes its log deletes the first entry that conflicts with the
    AppendEntries and all that follow it, and no others. After a FetchDiverged or a mismatch of
    prevLogTerm, it may delete only entries that the message proves the leader lacks."""
    request = step.appended_by
    before = step.before.state.log
    after = step.after.state.log
    if request is None:
        return None
    if isinstance(request, FetchDiverged):
        return unfounded_truncation(request, before, after)
    # `observe` has made a deleted mismatch at prevLogIndex the first entry of the request.
    removed = next(differences(before, after, until=before.last_index), None)
    conflict = first_conflict(before, request)
    if removed is not None and removed != conflict:
        where = "none, since none conflicts"
        if conflict is not None:
            where = f"those from index {conflict} on, the first conflict"
        return Mismatch(
            "the entries removed", where, f"those from index {removed} on", key="removed-entries"
        )
    end = request.prev_log_index + len(request.entries)
    if removed is not None and after.last_index > end:
        return Mismatch(
            f"entry {end + 1}, after a conflict",
            "removed",
            entry_at(after, end + 1),
            key="entry-after-conflict",
        )
    kept = first_conflict(after, request)
    if kept is not None:
        return Mismatch(
            f"entry {kept}, which conflicts with the request",
            "removed",
            entry_at(after, kept),
            key="conflicting-entry",
        )
    return None
