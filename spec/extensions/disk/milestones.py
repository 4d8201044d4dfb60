"""The two events that a check with asynchronous disks (`raft_ref.disk`) must reach to mean
anything.

A search that finds no violation reports a `Milestone` that it has missed; see `spec.milestones`.
"""

from raft_ref.events import Event, Output, Restart
from raft_ref.types import NodeState
from spec.observation.extensions.disk import disk_of
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Milestone


def _outstanding_write(step: RaftStep) -> bool:
    disk = disk_of(step.after)
    return disk is not None and bool(disk.writes)


def _lost_write(step: RaftStep) -> bool:
    disk = disk_of(step.before)
    return isinstance(step.event, Restart) and disk is not None and bool(disk.writes)


OUTSTANDING_WRITE: Milestone[NodeState, Event, Output] = Milestone(
    "outstanding_write", "a server went on while its disk was writing", _outstanding_write
)
LOST_WRITE: Milestone[NodeState, Event, Output] = Milestone(
    "lost_write", "a crash lost a write that was not completed", _lost_write
)
