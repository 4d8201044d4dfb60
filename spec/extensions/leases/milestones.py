"""The events that a check of leases must reach to mean anything, such as a read that uses one.

A search that finds no violation reports a `Milestone` that it has missed; see `spec.milestones`.
"""

from raft_ref.events import Event, Output, ReadRequest
from raft_ref.types import NodeState
from spec.extensions.elections.milestones import ignores_candidate
from spec.extensions.reads.milestones import OF_READS, answers_read
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Milestone


def _lease_read(step: RaftStep) -> bool:
    return isinstance(step.event, ReadRequest) and answers_read(step)


BY_FEATURE: dict[str, tuple[Milestone[NodeState, Event, Output], ...]] = {
    "lease_reads": (
        *OF_READS,
        Milestone("lease_read", "a read was answered without a round", _lease_read),
        Milestone("lease_protected", "a server in contact ignored a candidate", ignores_candidate),
    ),
}
