"""Rules on membership changes (§6; dissertation §4).

In all other rules, a *majority* is a quorum of the members in force. The monitor reads these from
the server's log (`MonitorState.members`), so learners and removed servers never count, whatever the
server believes. The rules here make sure that any two quorums that can still decide overlap.

Each rule is a function that gets one observed step of one server, and returns how that step breaks
the rule in its docstring, or None; see `spec.rule_forms`.
"""

from raft_ref import election, members, replication, role_name
from raft_ref.events import Apply, HeartbeatTimeout, Restore
from raft_ref.extensions import membership, snapshots
from raft_ref.messages import AppendEntries, InstallSnapshot, RequestVote
from raft_ref.types import Candidate, Follower, Index, Members
from spec.describe import members_text, position_text, term_text
from spec.observation.extensions.disk import ReportedState, reported_members
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule
from spec.rule_text import current_term_text, not_a_voter, vote_text

_CHANGES = "single_server_changes|joint_consensus"

# --- appending a configuration -------------------------------------------------------------------


@rule(
    "membership",
    cites="§6; dissertation §4.1, §4.3",
    features=_CHANGES,
    observes="current_term role log",
    concerns="log",
    exercised_by="configuration_appended",
    implemented_by=membership.is_adjacent,
)
def members_adjacent(step: ObservedStep) -> Mismatch | None:
    """A new configuration adds or removes at most one voter, or goes from C_old to C_old,new, or
    from C_old,new to C_new."""
    for index in step.new_configurations:
        old, new = step.after.members_at(index - 1), step.after.members_at(index)
        if not are_adjacent(old, new):
            expected = f"one step from ({members_text(old)})"
            return Mismatch(
                f"the configuration in entry {index}",
                expected,
                members_text(new),
                key="configuration",
            )
    return None


@rule(
    "membership",
    cites="§6; dissertation §4.1",
    features=_CHANGES,
    observes="current_term role log commit_index",
    concerns="log",
    exercised_by="configuration_appended",
    implemented_by=membership.is_change_pending,
)
def members_one(step: ObservedStep) -> Mismatch | None:
    """A leader appends a change of the voters only once the one before it is committed and in
    effect."""
    for index in step.new_configurations:
        previous = _last_change(step.after, index - 1)
        if _last_change(step.after, index) == index and previous > step.before.settled_index:
            lacking = "committed" if previous > step.before.state.commit_index else "applied"
            where = f"the configuration in entry {previous}, before the new one in entry {index}"
            return Mismatch(where, lacking, f"not {lacking}", key="previous-configuration")
    return None


@rule(
    "membership",
    cites="dissertation §4.1, as corrected by Ongaro on raft-dev in July 2015",
    features=_CHANGES,
    unless="members_on_apply",
    observes="current_term role log commit_index",
    concerns="log",
    exercised_by="configuration_appended",
    implemented_by=membership.lacks_own_commit,
)
def members_own_term(step: ObservedStep) -> Mismatch | None:
    """A leader adds or removes a voter without a joint configuration only once it has committed an
    entry of its current term."""
    state = step.before.state
    for index in step.new_configurations:
        old, new = step.after.members_at(index - 1), step.after.members_at(index)
        term = state.log.term_at(step.before.settled_index)
        if is_direct_change(old, new) and term != state.current_term:
            where = f"the term of the last committed entry, before the change in entry {index}"
            return Mismatch(
                where, current_term_text(state), term_text(term or None), key="committed-term"
            )
    return None


# --- standing for election -----------------------------------------------------------------------


@rule(
    "membership",
    cites="§6; Fig. 2, Candidates: if AppendEntries RPC received from new leader, convert to "
    "follower",
    features=_CHANGES,
    observes="current_term voted_for role log",
    concerns="candidate role current_term",
    exercised_by="configuration_replicated",
    implemented_by=replication.follow,
)
def members_candidate(step: ObservedStep) -> Mismatch | None:
    """A candidacy begins in a new term, and ends when the candidate's log changes; even a sole
    voter votes for itself."""
    # With fixed members, no second server can win a term. Here, its leader may send a configuration
    # by which one can.
    before, after = step.before.state, step.after.state
    if not _is_candidate(step):
        return None
    if step.keeps_term and not isinstance(before.role, Candidate):
        where = f"the term of the new {role_name(after.role)}"
        return Mismatch(
            where,
            f"above {before.current_term}",
            str(after.current_term),
            key=f"term-of-new/{role_name(after.role)}",
        )
    if step.becomes_leader and not step.keeps_term and after.voted_for != step.after.id:
        return Mismatch(
            "the new leader's vote",
            f"for S{step.after.id}, itself",
            vote_text(after),
            key="leader-vote",
        )
    old, new = ((log.last_term, log.last_index) for log in (before.log, after.log))
    if old == new:
        return None
    return Mismatch(
        "the candidate's last entry",
        position_text(*old),
        position_text(*new),
        key="candidate-last-entry",
    )


@rule(
    "membership",
    cites="dissertation §4.1; etcd, HardState.Commit",
    features="members_on_apply",
    observes="current_term role log commit_index",
    concerns="candidate role current_term Restart",
    exercised_by="second_configuration",
    implemented_by=membership.recover_commit_index,
)
def members_known_committed(step: ObservedStep) -> Mismatch | None:
    """A server campaigns, or resumes leading after a restart, only if it knows that every change of
    voters in its log, except the last, is committed."""
    if not (_is_candidate(step) or (step.is_restart and step.leads)):
        return None
    state = step.after.state
    log = step.after.state.log
    previous = _last_change(step.after, _last_change(step.after, log.last_index) - 1)
    if previous <= max(state.commit_index, log.snapshot_index):
        return None
    role = "leader" if step.leads else "candidate"
    least = f"at least {previous}, its second to last configuration"
    return Mismatch(
        f"the {role}'s commit index",
        least,
        str(state.commit_index),
        key="leader-commit-index" if step.leads else "candidate-commit-index",
    )


@rule(
    "membership",
    cites="dissertation §4.1; etcd, hasUnappliedConfChanges",
    features="members_on_apply",
    observes="current_term role log commit_index applied",
    concerns="candidate role current_term",
    allowed_by="effective_index",
    exercised_by="configuration_committed",
    implemented_by=members.effective_index,
)
def campaign_applied(step: ObservedStep) -> Mismatch | None:
    """A candidate has applied every configuration that it knows to be committed, and its candidacy
    ends when it learns of another."""
    if not _is_candidate(step):
        return None
    state = step.after.state
    index = state.log.configuration_index(state.commit_index)
    if index > max(step.before.state.commit_index, step.before.state.log.snapshot_index):
        where = f"the role once the configuration in entry {index} is committed"
        return Mismatch(where, "follower", role_name(state.role), key="role-after-change")
    if index > step.after.settled_index:
        return Mismatch(
            f"the committed configuration in entry {index}",
            "applied",
            "not applied",
            key="committed-configuration",
        )
    return None


# --- snapshots -----------------------------------------------------------------------------------


@rule(
    "membership",
    cites="§7: the snapshot also includes the latest configuration as of last included index",
    features=f"{_CHANGES} snapshots",
    observes="current_term role log",
    concerns="log",
    allowed_by="arrival",
    exercised_by="configuration_compacted",
    implemented_by=snapshots.restore,
)
def snapshot_members(step: ObservedStep) -> Mismatch | None:
    """A server's snapshot has the members as of its last entry: those of the server's own log, or
    those of the InstallSnapshot."""
    index = step.after.state.log.snapshot_index
    request = step.received(InstallSnapshot)
    allowed = [] if step.replaces_log else [step.before.members_at(index)]
    if request is not None and request.members is not None and step.installs:
        allowed.append(request.members)
    held = step.after.members_at(index)
    is_earlier = index < step.before.state.log.snapshot_index
    if held in allowed or not allowed or is_earlier or step.is_restart:
        return None
    return Mismatch(
        "the members of the snapshot",
        members_text(allowed[-1]),
        members_text(held),
        key="snapshot-members",
    )


# --- rules that safety does not need -------------------------------------------------------------


@rule(
    "membership",
    cites="§6: a server always uses the latest configuration in its log",
    features=_CHANGES,
    unless="members_on_apply",
    serves_liveness=True,
    observes="log",
    concerns="members",
    exercised_by="configuration_appended",
    implemented_by=members.effective_index,
)
def members_latest(step: ObservedStep) -> Mismatch | None:
    """If a server reports its members, they are those of the last configuration in its log,
    committed or not."""
    # Counting by other members is unsafe, and breaks ELECT-QUORUM or COMMIT-QUORUM later.
    return _other_members(step.after)


@rule(
    "membership",
    cites="dissertation §4.1; etcd, ApplyConfChange",
    features="members_on_apply",
    serves_liveness=True,
    observes="log commit_index applied",
    concerns="members",
    allowed_by="effective_index last_applied",
    exercised_by="configuration_committed",
    implemented_by=members.effective_index,
)
def members_applied(step: ObservedStep) -> Mismatch | None:
    """If a server reports its members, they are those of the last configuration that it has
    applied."""
    after = step.after
    reported = reported_members(after.state)
    index = after.evidence.last_applied
    if reported is not None and not index:
        # After a restart, a durable state machine may be anywhere up to where it was.
        log = after.state.log
        index = after.settled_index
        while index > log.snapshot_index and after.members_at(index) != reported:
            index = log.configuration_index(index - 1)
    is_replaying = reported == after.members_at(index)
    return None if is_replaying or _has_members_before_snapshot(step) else _other_members(after)


@rule(
    "membership",
    cites="dissertation §4.2.1, §4.2.2",
    features=_CHANGES,
    serves_liveness=True,
    observes="current_term role log commit_index",
    concerns="current_term",
    exercised_by="timeout_without_vote",
    implemented_by=membership.may_lead,
)
def campaign_member(step: ObservedStep) -> Mismatch | None:
    """A server starts no election if its last configuration is committed and gives it no vote."""
    if step.starts_election and _is_without_vote(step.after):
        return not_a_voter("candidate", step.after)
    return None


@rule(
    "membership",
    cites="dissertation §4.1: servers process requests without consulting their configurations",
    features=_CHANGES,
    unless="lease_reads",
    serves_liveness=True,
    observes="current_term voted_for role log contact_lost",
    concerns="receives_RequestVote",
    allowed_by="in_contact in_possible_contact",
    exercised_by="vote_across_configurations",
    implemented_by=election.may_grant_vote,
)
def vote_stranger(step: ObservedStep) -> Mismatch | None:
    """A server without a leader votes for an up-to-date candidate of a later term, even if the
    server or the candidate is no voter in the server's configuration. Exception: a voter that
    adopts the term may refuse a log equal to its own, since it can campaign instead."""
    request = step.received(RequestVote)
    before = step.before
    after = step.after.state
    if request is None or request.term <= before.state.current_term or step.has_leader:
        return None
    if isinstance(before.state.role, Follower) and before.state.role.in_contact:
        return None  # a contact that only time ends may outlast the leader's term
    if before.evidence.in_possible_contact:
        return None
    log = before.state.log
    theirs = (request.last_log_term, request.last_log_index)
    own = (log.last_term, log.last_index)
    if theirs == own and before.members.is_voter(before.id) and after.current_term == request.term:
        return None  # it may have a higher priority, and can campaign in the candidate's place
    are_voters = before.members.is_voter(request.source) and before.members.is_voter(before.id)
    has_voted = (after.current_term, after.voted_for) == (request.term, request.source)
    if theirs < own or are_voters or has_voted:
        return None
    vote = vote_text(after) if after.current_term == request.term else "none"
    return Mismatch(f"the vote in term {request.term}", f"for S{request.source}", vote, key="vote")


@rule(
    "membership",
    cites="§6: the leader steps down once it has committed the new configuration",
    features=_CHANGES,
    serves_liveness=True,
    observes="current_term role log commit_index outputs",
    concerns="HeartbeatTimeout",
    exercised_by="leader_removed",
    implemented_by=membership.step_down_if_removed,
)
def removed_leader(step: ObservedStep) -> Mismatch | None:
    """A leader whose removal is committed steps down, at the latest with its next heartbeats."""
    goes_on = step.leads and isinstance(step.event, HeartbeatTimeout)
    if goes_on and any(step.sent(AppendEntries)) and _is_without_vote(step.before):
        return not_a_voter("leader", step.before)
    return None


def is_direct_change(old: Members, new: Members) -> bool:
    """Whether the voters change without a joint configuration."""
    return old.voters != new.voters and not (old.outgoing or new.outgoing)


def are_adjacent(old: Members, new: Members) -> bool:
    """Whether the configuration ``new`` may directly follow ``old``."""
    if old.outgoing:
        return new.voters == old.voters and new.outgoing in (old.outgoing, frozenset())
    return new.outgoing == old.voters if new.outgoing else len(old.voters ^ new.voters) <= 1


def _last_change(server: MonitorState, index: Index) -> Index:
    """The last entry up to ``index`` that changes the voters, or else the log's base. One that
    changes only learners changes no quorum, and so is like a command."""
    log = server.state.log
    while (index := log.configuration_index(index)) > log.snapshot_index:
        if server.members_at(index).halves != server.members_at(index - 1).halves:
            break
        index -= 1
    return index


def _is_candidate(step: ObservedStep) -> bool:
    """Whether the server is a candidate after the step, or is elected in it."""
    return isinstance(step.after.state.role, Candidate) or step.becomes_leader


def _is_without_vote(server: MonitorState) -> bool:
    log = server.state.log
    is_settled = log.configuration_index(log.last_index) <= server.settled_index
    return is_settled and not server.members.is_voter(server.id)


def _has_members_before_snapshot(step: ObservedStep) -> bool:
    """Whether a snapshot still waits for the disk or the apply thread, and the server reports the
    members that it has applied so far. The log no longer shows those."""
    state = step.after.state
    if not (isinstance(state, ReportedState) and state.may_await_members):
        return False
    if step.is_restart or step.after.evidence.last_applied >= state.log.snapshot_index:
        return False
    for output in reversed(step.outputs):
        if isinstance(output, Restore):
            return True  # an earlier snapshot, whose members the log no longer has
        if isinstance(output, Apply) and output.entry.members is not None:
            return state.members == output.entry.members
    return state.members == reported_members(step.before.state)


def _other_members(server: MonitorState) -> Mismatch | None:
    reported = reported_members(server.state)
    if reported is None or reported == server.members:
        return None
    return Mismatch(
        "the members in force",
        members_text(server.members),
        members_text(reported),
        key="effective-members",
    )
