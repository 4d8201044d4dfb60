"""Rules on what a server keeps when it restarts (Figure 2, persistent state): term, vote and log.

Each function gets a restart as one observed step, and returns how it breaks the rule in the
function's docstring, or None; see `spec.rule_forms`. With an asynchronous disk, the step begins
with the state that was durable.
"""

from raft_ref import node
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import other_log, vote_text


@rule(
    "restart",
    cites="§5.1; Fig. 2, Persistent state: currentTerm",
    observes="current_term",
    concerns="Restart",
    allowed_by="snapshot_at_start",
    exercised_by="restart_in_a_term",
    implemented_by=node.restart,
)
def restart_term(step: ObservedStep) -> Mismatch | None:
    """A server keeps its current term across a restart."""
    before, after = step.before.state.current_term, step.after.state.current_term
    if not step.is_restart:
        return None
    if before != after:
        return Mismatch("the term after a restart", str(before), str(after), key="restart-term")
    # A crash may lose a term that was not written yet, but not that of a commit which it keeps.
    # The snapshot with which a cluster begins is no commit: in etcd, it is of term 1 in term 0.
    log = step.after.state.log
    if step.after.disk is None or after >= log.snapshot_term:
        return None
    if log.snapshot_index <= step.before.evidence.snapshot_at_start:
        return None
    least = f"at least {log.snapshot_term}, that of its snapshot"
    return Mismatch("the term after a restart", least, str(after), key="restart-term")


@rule(
    "restart",
    cites="§5.2; Fig. 2, Persistent state: votedFor",
    observes="voted_for",
    concerns="Restart",
    exercised_by="restart_with_vote",
    implemented_by=node.restart,
)
def restart_vote(step: ObservedStep) -> Mismatch | None:
    """A server keeps its vote of the current term across a restart."""
    before, after = step.before.state, step.after.state
    if not step.is_restart or before.voted_for == after.voted_for:
        return None
    return Mismatch(
        "the vote after a restart", vote_text(before), vote_text(after), key="restart-vote"
    )


@rule(
    "restart",
    cites="§5.3; Fig. 2, Persistent state: log[]",
    observes="log",
    concerns="Restart",
    exercised_by="restart_with_entries",
    implemented_by=node.restart,
)
def restart_log(step: ObservedStep) -> Mismatch | None:
    """A server keeps its log across a restart."""
    before, after = step.before.state.log, step.after.state.log
    if not step.is_restart or before == after:
        return None
    return other_log(before, after)
