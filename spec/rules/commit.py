"""Rules on the commit index (§5.3, §5.4.2): when a leader may raise it, and when a follower may.

Each function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None. `spec.rule_forms.Rule` explains the arguments of ``@rule``. Replicas are counted
by the ``evidence``, the monitor's own record of the messages that have reached the server.
"""

from raft_ref import commit, replication
from spec.describe import term_text
from spec.observation.observed_step import ObservedStep
from spec.observation.shared_log import differences
from spec.rule_forms import Mismatch, rule
from spec.rule_text import majority_text, other_entry, voters_text


@rule(
    "commit",
    cites="§5.3; Fig. 2, Volatile state: commitIndex increases monotonically",
    observes="commit_index",
    concerns="commit_index",
    implemented_by=commit.follower_commit_index,
)
def commit_monotonic(step: ObservedStep) -> Mismatch | None:
    """While it runs, a server never decreases its commit index."""
    # The rule is redundant (``prove --without`` shows that), unless membership changes take effect
    # when applied: a leader whose commit index falls would count a majority of outdated voters.
    before, after = step.before.state.commit_index, step.after.state.commit_index
    if after >= before or step.is_restart:
        return None
    return Mismatch("the commit index", f"at least {before}", str(after), key="commit-index")


@rule(
    "commit",
    cites="§5.3; Fig. 2, Leaders: a majority of matchIndex[i] >= N; dissertation §10.2.1",
    observes="current_term role log commit_index",
    concerns="commit_index",
    allowed_by="match_index",
    exercised_by="commit",
    implemented_by=commit.has_majority,
)
def commit_quorum(step: ObservedStep) -> Mismatch | None:
    """A leader commits an entry only if a majority holds it: the leader itself, once the entry is
    durable there, and servers that have acknowledged it in the current term."""
    index = step.after.state.commit_index
    last = step.after.state.log.last_index
    if not step.commits_as_leader or step.counted:
        return None
    if index > last:
        return Mismatch(
            "the leader's commit index",
            f"at most {last}, the end of its log",
            str(index),
            key="leader-commit-index",
        )
    members = step.committing_members
    holders = voters_text(members, step.holders(index))
    return Mismatch(
        f"the servers known to hold entry {index}", majority_text(members), holders, key="replicas"
    )


@rule(
    "commit",
    cites="§5.4.2 and Fig. 8; Fig. 2, Leaders: log[N].term == currentTerm",
    observes="current_term role log commit_index",
    concerns="commit_index",
    allowed_by="match_index",
    exercised_by="commit_of_older_term",
    implemented_by=commit.may_commit_by_counting,
)
def commit_current_term(step: ObservedStep) -> Mismatch | None:
    """A leader commits entries of earlier terms only together with an entry of its current term."""
    if not step.commits_as_leader or not step.counted:
        return None
    after = step.after.state
    if after.current_term in map(after.log.term_at, reversed(step.counted)):
        return None
    terms = map(after.log.term_at, step.counted)
    return Mismatch(
        "the terms of the entries that a majority holds",
        f"the current term {after.current_term} among them",
        ", ".join(dict.fromkeys(map(term_text, terms))),
        key="replicated-terms",
    )


@rule(
    "commit",
    cites="§5.3; Fig. 2, AppendEntries receiver rule 5: index of last new entry",
    observes="current_term role log commit_index",
    concerns="commit_index",
    allowed_by="confirmed_index",
    exercised_by="follower_commit",
    implemented_by=commit.follower_commit_index,
)
def commit_confirmed(step: ObservedStep) -> Mismatch | None:
    """A non-leader commits only entries that requests of the current term have confirmed."""
    confirmed = step.after.evidence.confirmed_index
    if not step.commits_as_follower or step.after.state.commit_index <= confirmed:
        return None
    seen = step.after.state.commit_index
    most = f"at most {confirmed}, the last index confirmed in this term"
    if step.is_restart and seen > (last := step.after.state.log.last_index):
        most = f"at most {last}, the end of the log that the crash has left"
    return Mismatch("the commit index", most, str(seen), key="commit-index")


@rule(
    "commit",
    cites="§5.3; Fig. 2, AppendEntries receiver rule 5: leaderCommit",
    observes="current_term role log commit_index",
    concerns="commit_index",
    allowed_by="leader_commit",
    exercised_by="follower_commit",
    implemented_by=commit.follower_commit_index,
)
def commit_claimed(step: ObservedStep) -> Mismatch | None:
    """A non-leader commits only entries that the leader of the current term says are committed."""
    claimed = step.after.evidence.leader_commit
    if not step.commits_as_follower or step.after.state.commit_index <= claimed:
        return None
    seen = step.after.state.commit_index
    most = f"at most {claimed}, the highest leaderCommit received in this term"
    return Mismatch("the commit index", most, str(seen), key="commit-index")


@rule(
    "commit",
    cites="§5.4; Fig. 3, State Machine Safety",
    observes="log commit_index",
    concerns="log",
    implemented_by=replication.merge,
)
def commit_stable(step: ObservedStep) -> Mismatch | None:
    """A server never changes or deletes a committed entry of its log."""
    # This follows from the other rules, if all servers obey them.
    before, after = step.before.state, step.after.state
    if step.is_restart:
        return None
    index = next(differences(before.log, after.log, until=before.commit_index), None)
    return None if index is None else other_entry(before.log, after.log, index)
