"""Splits a Raft leader's step in two if its members or its role change in the middle of it (§6).

The rules are about single steps, but an implementation may do several things on one event. So
`checker` calls `split_at_reconfiguration` first, and checks each part.

One acknowledgement may commit a joint configuration, after which the leader appends the new one,
commits that, and steps down. Each of these is judged by the members in force at its moment. A
leader that shuts down in a step, as after a failed write, also acts as leader until then. So does
one that sends heartbeats and then fails its quorum check, and a removed server that wins an
election and steps down at once. After an error of its disk, a leader may step down without a
message, so that only its log shows what it did as leader.
"""

from dataclasses import replace

from raft_ref.disk import AsyncDisk
from raft_ref.events import (
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    Output,
    QuorumCheck,
    RequestTimeout,
    Send,
    TransferTimeout,
)
from raft_ref.messages import AppendEntries, InstallSnapshot, TimeoutNow
from raft_ref.types import Candidate, Follower, Index, Leader, Log, NodeState
from spec.observation.extensions.compaction import before_compaction
from spec.observation.extensions.disk import ReportedState, StorageReport, storage_of
from spec.observation.observed_step import BARE_ROLES, ObservedStep, ShutDown, observe

_OTHER_TIMERS = ElectionTimeout, HeartbeatTimeout, LeaseExpired, RequestTimeout, TransferTimeout
"""The timers on which a leader may also check its quorum, since one clock may drive them all."""


def split_at_reconfiguration(step: ObservedStep) -> tuple[ObservedStep, ...]:
    """The first part of a leader's step, and the rest; nothing if it is a single step."""
    before, after = step.before.state, step.after.state
    has_error = storage_of(after).has_error
    if has_error and isinstance(after.role, Follower) and not step.is_restart:
        after = after.with_log(_with_sent_entries(step))
    # It wins and steps down: the state in the middle is that of a leader.
    if (isinstance(before.role, Candidate) and step.leads_within and _leaves(step)) or (
        has_error and _wins_and_steps_down(step, after)
    ):
        return _split(step, replace(after, role=BARE_ROLES["leader"]), step.outputs)
    if not isinstance(before.role, Leader):
        return ()
    has_committed = after.commit_index > before.commit_index
    fails_check = isinstance(step.event, QuorumCheck) or (
        isinstance(step.event, _OTHER_TIMERS) and any(step.sent(AppendEntries))
    )
    # A leader steps down. If it has acted before that, the first part keeps its role.
    if step.steps_down and not step.is_restart and (fails_check or has_error or _leaves(step)):
        has_acted = has_committed or any(step.applied) or any(step.sent(AppendEntries))
        has_acted |= has_error and after.log.last_index > before.log.last_index
        if isinstance(step.event, HeartbeatTimeout | QuorumCheck):
            # Otherwise the first part breaks REMOVED-LEADER or QUORUM-CHECK.
            step = replace(step, event=ClientRequest(""))
        return _split(step, replace(after, role=before.role), step.outputs) if has_acted else ()
    new = step.new_configurations
    if not step.leads or not (new or step.before.members != step.after.members):
        return ()
    log = after.log.truncate_from(new[0]) if new else after.log
    index = _committed_first(step, log)
    applied = tuple(each for each in step.applied if each.index <= index)
    # It first commits by the old members, and then appends or commits by the new ones.
    if (index > before.commit_index or applied) and (new or index < after.commit_index):
        had_vote = step.before.members.is_voter
        handed = (Send(each) for each in step.sent(TimeoutNow) if had_vote(each.destination))
        return _split(step, replace(after.with_log(log), commit_index=index), (*applied, *handed))
    # Or it first appends a configuration, and then commits by it.
    if new and has_committed:
        appended = after.with_log(after.log.truncate_from(new[0] + 1))
        return _split(step, replace(appended, commit_index=before.commit_index), ())
    return ()


def _with_sent_entries(step: ObservedStep) -> Log:
    """The log after a step, with the further entries of its term that the server has sent. A leader
    may send entries while it writes them (dissertation §10.2.1), and drop them if that fails."""
    log = step.after.state.log
    term = step.after.state.current_term
    for request in step.sent(AppendEntries):
        if request.term == term and request.prev_log_index <= log.last_index:
            log = log.append(*request.entries[log.last_index - request.prev_log_index :])
    return log


def _wins_and_steps_down(step: ObservedStep, after: NodeState) -> bool:
    """Whether a server ends as a follower, with the votes of a quorum and with the first entries of
    its term, which no leader has sent it."""
    before = step.before.state
    if not isinstance(after.role, Follower) or after.voted_for != step.after.id:
        return False
    if step.received(AppendEntries) or step.received(InstallSnapshot):
        return False
    return (
        (isinstance(before.role, Candidate) or not step.keeps_term)
        and before.log.last_term < after.log.last_term == after.current_term
        and step.before.members.is_quorum(step.after.evidence.votes_granted | {step.after.id})
    )


def _leaves(step: ObservedStep) -> bool:
    """Whether the server has shut down, or has no vote, after the step."""
    after = step.after
    return isinstance(after.state.role, ShutDown) or not after.members.is_voter(after.id)


def _committed_first(step: ObservedStep, log: Log) -> Index:
    """How much of the step's commit the members before it justify, with only ``log``."""
    before = step.before.state
    middle = replace(step.after, state=before.with_log(log), disk=_disk_within(step))
    counted = replace(step, after=middle).counted
    if not counted or log.term_at(counted[-1]) != before.current_term:
        return before.commit_index
    return min(counted[-1], step.after.state.commit_index)


def _split(
    step: ObservedStep, middle: NodeState, outputs: tuple[Output, ...]
) -> tuple[ObservedStep, ...]:
    """The step to ``middle`` with ``outputs``, and the one from there with the other outputs."""
    early = set(outputs)
    disk = _disk_within(step)
    middle = unreported(middle, storage_of(step.after.state), disk)
    first = observe(step.before, step.event, middle, outputs, disk)
    late = tuple(each for each in step.outputs if each not in early)
    # The second part needs an event. An empty request brings no evidence.
    rest = observe(first.after, ClientRequest(""), step.after.state, late, step.after.disk)
    return tuple(replace(part, released=step.released) for part in (first, rest))


def _disk_within(step: ObservedStep) -> AsyncDisk | None:
    """The disk after a step, with the entries put back that a later compaction has discarded.

    Its snapshot may end beyond the log of a state within the step. Without these entries, none of
    that log would be known to be durable.
    """
    disk = step.after.disk
    log = step.after.state.log
    if disk is None:
        return None
    whole = before_compaction(log, ClientRequest(""), disk.durable.log, ())
    return disk if whole is None else replace(disk, durable=replace(disk.durable, log=whole))


def unreported(state: NodeState, storage: StorageReport, disk: AsyncDisk | None) -> NodeState:
    """A state within a step, without what the server reports only at its end. An error of its
    ``storage`` stays, since it may have come earlier."""
    kept = state.persistent, state.role, state.commit_index, state.last_applied
    if storage.has_error:
        return ReportedState(*kept, disk=disk, storage=storage)
    return NodeState(*kept)
