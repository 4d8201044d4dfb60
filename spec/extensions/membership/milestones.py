"""The events that a check of membership changes (§6) must reach to mean anything, such as the
removal of a leader.

Each `Milestone` has a predicate on a step. A search that finds no violation reports those that it
has missed; see `spec.milestones`.
"""

from collections.abc import Iterator

from raft_ref.events import ElectionTimeout, Event, Output, ReadReady, Receive
from raft_ref.messages import AppendEntries, RequestVote
from raft_ref.types import Index, Leader, Log, Members, NodeId, NodeState
from spec.observation.observed_step import becomes_leader
from spec.properties.figure_3 import RaftStep, newly_committed
from spec.property_forms import Milestone


def _last_change(log: Log) -> Index:
    """The index of the last configuration entry; 0 if the log holds none."""
    index = log.configuration_index(log.last_index)
    return index if index > log.snapshot_index else 0


def _has_no_vote(server: NodeId, log: Log, index: Index) -> bool:
    members = log.members_at(index)
    return members is not None and not members.is_voter(server)


def _committed_changes(step: RaftStep) -> Iterator[tuple[Members, Members]]:
    """The configurations that a step commits, each after the one before it."""
    for index, entry in newly_committed(step):
        if entry.members is not None:
            yield step.after.log.members_at(index - 1) or Members(frozenset()), entry.members


def _stores(step: RaftStep) -> bool:
    index = _last_change(step.after.log)
    return step.after.log.entry_at(index) != step.before.log.entry_at(index)


def _appended(step: RaftStep) -> bool:
    return isinstance(step.after.role, Leader) and _stores(step)


def _replicated(step: RaftStep) -> bool:
    return not isinstance(step.after.role, Leader) and _stores(step)


def _committed(step: RaftStep) -> bool:
    return any(_committed_changes(step))


def _second(step: RaftStep) -> bool:
    log = step.after.log
    return _replicated(step) and log.configuration_index(_last_change(log) - 1) > log.snapshot_index


def _truncated(step: RaftStep) -> bool:
    index = _last_change(step.before.log)
    log = step.after.log
    return index > log.snapshot_index and log.entry_at(index) != step.before.log.entry_at(index)


def _two_at_once(step: RaftStep) -> bool:
    """Whether a configuration arrives that is on another branch of the log than the server's."""
    log = step.before.log
    match step.event:
        case Receive(AppendEntries(prev_log_index=previous, entries=entries)):
            return any(
                entry.members not in (None, log.members_at(log.last_index))
                and log.snapshot_index < index <= _last_change(log)
                and log.term_at(index) != entry.term
                for index, entry in enumerate(entries, start=previous + 1)
            )
        case _:
            return False


def _election_during_change(step: RaftStep) -> bool:
    is_elected = becomes_leader(step.before, step.after)
    return is_elected and _last_change(step.before.log) > step.before.commit_index


def _leader_removed(step: RaftStep) -> bool:
    removals = (not new.is_voter(step.node) for _, new in _committed_changes(step))
    return isinstance(step.before.role, Leader) and any(removals)


def _timeout_without_vote(step: RaftStep) -> bool:
    log = step.before.log
    index = step.before.commit_index
    is_settled = isinstance(step.event, ElectionTimeout) and _last_change(log) <= index
    return is_settled and _has_no_vote(step.node, log, index)


def _vote_across(step: RaftStep) -> bool:
    log = step.before.log
    match step.event:
        case Receive(RequestVote(source=source, term=term)) if term > step.before.current_term:
            return any(_has_no_vote(each, log, log.last_index) for each in (source, step.node))
        case _:
            return False


def _joint_entered(step: RaftStep) -> bool:
    return any(new.outgoing for _, new in _committed_changes(step))


def _joint_left(step: RaftStep) -> bool:
    return any(old.outgoing and not new.outgoing for old, new in _committed_changes(step))


def _promoted(step: RaftStep) -> bool:
    return any(old.learners & new.voters for old, new in _committed_changes(step))


def _compacted(step: RaftStep) -> bool:
    return step.before.log.snapshot_members != step.after.log.snapshot_members


def _read_after_change(step: RaftStep) -> bool:
    is_answered = any(isinstance(each, ReadReady) for each in step.outputs)
    return is_answered and _last_change(step.after.log) > 0


OF_CHANGES: tuple[Milestone[NodeState, Event, Output], ...] = (
    Milestone("configuration_appended", "a leader appended a configuration", _appended),
    Milestone("configuration_replicated", "a follower stored a configuration", _replicated),
    Milestone("configuration_committed", "a configuration was committed", _committed),
    Milestone("second_configuration", "a follower stored a second configuration", _second),
    Milestone("configuration_truncated", "a server deleted a configuration entry", _truncated),
    Milestone(
        "two_configurations_at_once",
        "the competing changes of two leaders met at one server",
        _two_at_once,
    ),
    Milestone(
        "election_during_change",
        "a server with an uncommitted configuration became leader",
        _election_during_change,
    ),
    Milestone("leader_removed", "a leader committed its own removal", _leader_removed),
    Milestone("timeout_without_vote", "a server without a vote timed out", _timeout_without_vote),
    Milestone(
        "vote_across_configurations",
        "a server was asked to vote although it or the candidate had no vote in its configuration",
        _vote_across,
    ),
)
OF_JOINT_CONSENSUS = (
    Milestone("joint_entered", "a joint configuration was committed", _joint_entered),
    Milestone("joint_left", "the configuration after a joint one was committed", _joint_left),
)
BY_FEATURE = {
    "single_server_changes": OF_CHANGES,
    "joint_consensus": (*OF_CHANGES, *OF_JOINT_CONSENSUS),
}
LEARNER_PROMOTED = Milestone("learner_promoted", "a learner became a voter", _promoted)

_READ = Milestone("read_after_change", "a read was answered after a change", _read_after_change)
WITH_CHANGES = {
    "snapshots": Milestone("configuration_compacted", "a snapshot covered a change", _compacted),
    "read_index": _READ,
    "lease_reads": _READ,
}
"""By feature: the milestone of runs that have it together with changes."""
