"""The events that show that a check has really used conflict hints, pipelining or no-op entries.

A search that finds no violation reports a `Milestone` that it has missed; see `spec.milestones`.
"""

from raft_ref.events import Apply, Event, Output, Receive
from raft_ref.messages import AppendEntriesReply
from raft_ref.types import NOOP, Leader, NodeState
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Milestone


def _skipped_by_hint(step: RaftStep) -> bool:
    match step.event, step.before.role, step.after.role:
        case Receive(AppendEntriesReply(source=peer)), Leader() as before, Leader() as after:
            # A user's own core need not keep this index, and no adapter reports it.
            is_known = peer in before.next_index and peer in after.next_index
            return is_known and after.next_index[peer] < before.next_index[peer] - 1
        case _:
            return False


def _pipelined(step: RaftStep) -> bool:
    before, after = step.before.role, step.after.role
    return (
        isinstance(before, Leader)
        and isinstance(after, Leader)
        and any(
            after.next_index[peer] > before.next_index[peer] > before.match_index[peer] + 1
            and after.match_index[peer] == before.match_index[peer]
            for peer in after.next_index
            if all(peer in role.next_index and peer in role.match_index for role in (before, after))
        )
    )


def _noop_committed(step: RaftStep) -> bool:
    applied = (each.entry for each in step.outputs if isinstance(each, Apply))
    return any(entry.payload is NOOP and entry.members is None for entry in applied)


BY_FEATURE: dict[str, tuple[Milestone[NodeState, Event, Output], ...]] = {
    "conflict_hints": (
        Milestone("skipped_by_hint", "a hint let a leader skip an index", _skipped_by_hint),
    ),
    "pipelining": (
        Milestone(
            "pipelined", "a leader sent entries before earlier ones were acknowledged", _pipelined
        ),
    ),
    "noop": (Milestone("noop_committed", "a leader's no-op was committed", _noop_committed),),
}
