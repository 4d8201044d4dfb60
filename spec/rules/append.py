"""Rules on sending AppendEntries and acknowledging it (§5.3): neither side may misstate its log.

Each function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None. `spec.rule_forms.Rule` explains the arguments of ``@rule``.
"""

from raft_ref import replication, role_name
from raft_ref.messages import AppendEntries, AppendEntriesReply
from raft_ref.types import Leader
from spec.describe import entry_at, entry_text, term_text
from spec.extensions.pulling.conditions import untrue_divergence, untrue_fetch
from spec.observation.extensions.pulling import FetchDiverged, LastEntryReply
from spec.observation.observed_step import ObservedStep
from spec.observation.shared_log import unshared_entries
from spec.rule_forms import Mismatch, rule
from spec.rule_text import current_term_text


@rule(
    "append",
    cites="§5.2, §5.3; Fig. 2, AppendEntries: invoked by leader",
    observes="current_term role outputs",
    concerns="sends_AppendEntries",
    implemented_by=replication.append_entries_for,
)
def append_leader(step: ObservedStep) -> Mismatch | None:
    """Only the leader of a term sends AppendEntries of that term."""
    after = step.after.state
    for request in step.sent(AppendEntries):
        if not isinstance(after.role, Leader):
            role = role_name(after.role)
            return Mismatch(
                f"the role of the server that sends {type(request).__name__}",
                "leader",
                role,
                key="append-sender-role",
            )
        if request.term != after.current_term:
            return Mismatch(
                f"the term of the {type(request).__name__}",
                current_term_text(after),
                str(request.term),
                key="append-term",
            )
    return None


@rule(
    "append",
    cites="§5.3; Fig. 2, AppendEntries arguments: prevLogIndex, prevLogTerm, entries[]",
    observes="log outputs",
    concerns="sends_AppendEntries",
    implemented_by=replication.append_entries_for,
)
def append_truthful(step: ObservedStep) -> Mismatch | None:
    """The entries in an AppendEntries, and the entry at its prevLogIndex, are those of the sender's
    log. A FetchDiverged never says that the sender lacks an entry that it holds."""
    log = step.after.state.log
    for request in step.sent(AppendEntries):
        if isinstance(request, FetchDiverged) and (untrue := untrue_divergence(request, log)):
            return untrue
        first = request.prev_log_index
        term = log.term_at(first) if first else 0  # every log begins there, even a compacted one
        if term != request.prev_log_term:
            name = "end_term" if isinstance(request, FetchDiverged) else "prevLogTerm"
            return Mismatch(
                f"{name} in the {type(request).__name__}, the term of entry {first}",
                f"{term_text(term)}, as in the sender's log",
                str(request.prev_log_term),
                key="prev-log-term",
            )
        is_discarded = first < log.snapshot_index
        sent = enumerate(request.entries, first + 1)
        for index, entry in sent if is_discarded else unshared_entries(log, request):
            if log.entry_at(index) != entry:
                return Mismatch(
                    f"entry {index} in the {type(request).__name__}",
                    f"{entry_at(log, index)}, as in the sender's log",
                    entry_text(entry),
                    key="sent-entry",
                )
    return None


@rule(
    "append",
    cites="§5.3; Fig. 2, AppendEntries arguments: leaderCommit",
    observes="commit_index outputs",
    concerns="sends_AppendEntries",
    implemented_by=replication.append_entries_for,
)
def append_commit(step: ObservedStep) -> Mismatch | None:
    """The leaderCommit in an AppendEntries is at most the sender's commit index."""
    own = step.after.state.commit_index
    for request in step.sent(AppendEntries):
        if request.leader_commit > own:
            most = f"at most {own}, the sender's commit index"
            return Mismatch(
                f"leaderCommit in the {type(request).__name__}",
                most,
                str(request.leader_commit),
                key="leader-commit",
            )
    return None


@rule(
    "acknowledgement",
    cites="§5.1; Fig. 2, AppendEntries results: term",
    observes="current_term outputs",
    concerns="sends_AppendEntriesReply",
    implemented_by=replication.reply_to,
)
def ack_term(step: ObservedStep) -> Mismatch | None:
    """An acknowledgement carries the current term of its sender."""
    after = step.after.state
    for reply in step.sent(AppendEntriesReply):
        if reply.success and reply.term != after.current_term:
            return Mismatch(
                "the term of the acknowledgement",
                current_term_text(after),
                str(reply.term),
                key="ack-term",
            )
    return None


@rule(
    "acknowledgement",
    cites="§5.3; Fig. 2, AppendEntries results: success, and Leaders: matchIndex",
    observes="current_term log outputs",
    concerns="sends_AppendEntriesReply",
    allowed_by="confirmed_index",
    exercised_by="replication",
    implemented_by=replication.reply_to,
)
def ack_confirmed(step: ObservedStep) -> Mismatch | None:
    """A server acknowledges entries only up to the last index at which a request of the current
    term has shown its log to match the leader's, even if its log is longer. A Fetch need only name
    an entry of the sender's log."""
    confirmed = step.after.evidence.confirmed_index
    for reply in step.sent(AppendEntriesReply):
        if isinstance(reply, LastEntryReply):
            # It may have been due before the step changed the log.
            untrue = untrue_fetch(reply, step.after.state.log)
            if untrue and untrue_fetch(reply, step.before.state.log):
                return untrue
            continue
        if reply.success and reply.match_index > confirmed:
            most = f"at most {confirmed}, the last index confirmed in this term"
            return Mismatch("the index acknowledged", most, str(reply.match_index), key="ack-index")
    return None
