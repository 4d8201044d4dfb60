"""The events that a check of snapshots (§7) must reach to mean anything, such as an installation.

A search that finds no violation reports the `Milestone` values that it has missed; see
`spec.milestones`.
"""

from functools import partial

from raft_ref.events import Event, Output, Receive, Send
from raft_ref.messages import InstallSnapshot
from raft_ref.types import NodeState
from spec.observation.extensions.disk import holds_base
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Milestone


def _snapshot_in(step: RaftStep) -> InstallSnapshot | None:
    """The snapshot of the current term that arrives in a step."""
    match step.event:
        case Receive(InstallSnapshot() as request) if request.term == step.after.current_term:
            return request
        case _:
            return None


def _compaction(step: RaftStep) -> bool:
    before, after = step.before.log, step.after.log
    has_advanced = after.snapshot_index > before.snapshot_index
    return has_advanced and holds_base(before, after) and _snapshot_in(step) is None


def _sends(kind: type, step: RaftStep) -> bool:
    return any(isinstance(each, Send) and isinstance(each.message, kind) for each in step.outputs)


def _snapshot_installed(step: RaftStep) -> bool:
    return not holds_base(step.before.log, step.after.log)


def _snapshot_outdated(step: RaftStep) -> bool:
    request = _snapshot_in(step)
    return request is not None and request.last_included_index < step.before.commit_index


def _suffix_kept(step: RaftStep) -> bool:
    request = _snapshot_in(step)
    log = step.after.log
    return request is not None and (
        step.before.commit_index < request.last_included_index < log.last_index
    )


BY_FEATURE: dict[str, tuple[Milestone[NodeState, Event, Output], ...]] = {
    "snapshots": (
        Milestone("compaction", "a server compacted its log", _compaction),
        Milestone("snapshot_sent", "a leader sent a snapshot", partial(_sends, InstallSnapshot)),
        Milestone("snapshot_installed", "a snapshot replaced a log", _snapshot_installed),
        Milestone("suffix_kept", "a follower kept entries after a leader's snapshot", _suffix_kept),
        Milestone(
            "snapshot_outdated",
            "a snapshot arrived at a server that had committed more",
            _snapshot_outdated,
        ),
    ),
}
