"""The assumption, which some Raft libraries make, that a removed server's id is never added again.

If an adapter declares it, searches leave out the runs that break it, since a failure there would be
the operator's fault. `UniqueIds` has the form of a property on history: each step may add a *fact*
to a *memory* (`spec.property_forms`).

The rules do not need it. They only assume that a server which has lost its state gets a new id.
"""

from dataclasses import dataclass
from typing import Final

from raft_ref.events import ChangeRequest, Event, Output
from raft_ref.types import Leader, Log, Members, NodeId, NodeState
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Assumption, Renaming

UNIQUE_IDS: Final = "unique_ids"
"""Its name in ``requires`` of adapters and traces."""


@dataclass(frozen=True, slots=True)
class RemovedIds:
    """The memory of `UniqueIds`, and the fact that it finds in a step."""

    removed: frozenset[NodeId] = frozenset()
    """The servers whose removal some leader has appended, whether or not that is committed."""
    added: frozenset[NodeId] = frozenset()
    """Those of them that were to be added again. In a fact, all that are to be added."""

    def forbids(self, state: NodeState, event: object) -> bool:
        """Whether ``event`` asks a server in ``state`` to add a removed server."""
        return bool(self.removed) and not self.removed.isdisjoint(_added(state, event))


class UniqueIds(Assumption[NodeState, Event, Output, RemovedIds, RemovedIds]):
    """No change adds a server that was removed before."""

    def initial(self) -> RemovedIds:
        return RemovedIds()

    def fact(self, step: RaftStep) -> RemovedIds | None:
        before, after = step.before, step.after
        leads = isinstance(before.role, Leader) and before.current_term == after.current_term
        removed = _last(before.log) - _last(after.log) if leads else frozenset()
        added = _added(before, step.event)
        return RemovedIds(removed, added) if removed or added else None

    def remember(self, memory: RemovedIds, fact: RemovedIds) -> RemovedIds:
        again = fact.added & memory.removed
        return RemovedIds(memory.removed | fact.removed, memory.added | again)

    def violation(self, memory: RemovedIds) -> str | None:
        return f"S{min(memory.added)} was removed, and is added again" if memory.added else None

    def rename(self, memory: RemovedIds, renaming: Renaming) -> RemovedIds:
        groups = memory.removed, memory.added
        return RemovedIds(*(frozenset(map(renaming.node, each)) for each in groups))


def staying(members: Members | None) -> frozenset[NodeId]:
    """The members, without those that a joint configuration is about to remove."""
    return frozenset() if members is None else members.voters | members.learners


def _last(log: Log) -> frozenset[NodeId]:
    return staying(log.members_at(log.last_index))


def _added(state: NodeState, event: object) -> frozenset[NodeId]:
    if not isinstance(event, ChangeRequest):
        return frozenset()
    return staying(event.members) - _last(state.log)
