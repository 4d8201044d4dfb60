"""The events that a check of reads must reach to mean anything, such as a read at a new leader.

A search that finds no violation reports a `Milestone` that it has missed; see `spec.milestones`.
"""

from raft_ref.events import Event, Output, ReadReady, ReadRequest
from raft_ref.types import Leader, NodeState
from spec.observation.key_value import ReadValue
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Milestone


def answers_read(step: RaftStep) -> bool:
    """Whether the step answers a read."""
    return any(isinstance(each, ReadReady | ReadValue) for each in step.outputs)


def _read_at_new_leader(step: RaftStep) -> bool:
    state = step.before
    if not (isinstance(step.event, ReadRequest) and isinstance(state.role, Leader)):
        return False
    return (state.log.term_at(state.commit_index + 1) or state.current_term) < state.current_term


OF_READS: tuple[Milestone[NodeState, Event, Output], ...] = (
    Milestone("read", "a read was answered", answers_read),
    Milestone(
        "read_at_new_leader",
        "a read began at a leader with uncommitted entries of an earlier term",
        _read_at_new_leader,
    ),
)


def _follower_read(step: RaftStep) -> bool:
    roles = step.before.role, step.after.role
    return answers_read(step) and not any(isinstance(each, Leader) for each in roles)


BY_FEATURE = {
    "read_index": OF_READS,
    "follower_reads": (Milestone("follower_read", "a follower answered a read", _follower_read),),
}
