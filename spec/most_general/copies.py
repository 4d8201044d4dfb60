"""Fast forms of `dataclasses.replace` for the states and steps that the most general server tries.

A search tries millions. Each function returns its argument if nothing changes, so that the caller
can reuse what it has computed for that object.
"""

from raft_ref.types import Index, NodeState, PersistentState, Role
from spec.observation.evidence import Evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep


def with_persistent(state: NodeState, persistent: PersistentState) -> NodeState:
    """``state`` with this term, vote and log."""
    if persistent is state.persistent:
        return state
    return NodeState(
        persistent, state.role, state.commit_index, state.last_applied, forwarding=state.forwarding
    )


def with_role(state: NodeState, role: Role) -> NodeState:
    """``state`` with this role."""
    if role == state.role:
        return state
    return NodeState(
        state.persistent, role, state.commit_index, state.last_applied, forwarding=state.forwarding
    )


def with_indexes(state: NodeState, commit_index: Index, last_applied: Index) -> NodeState:
    """``state`` with this commit index and applied index."""
    if commit_index == state.commit_index and last_applied == state.last_applied:
        return state
    return NodeState(
        state.persistent, state.role, commit_index, last_applied, forwarding=state.forwarding
    )


def ending_in(step: ObservedStep, state: NodeState, evidence: Evidence) -> ObservedStep:
    """``step`` with this state and evidence after it."""
    old = step.after
    if state is old.state and evidence is old.evidence:
        return step
    after = MonitorState(old.id, old.default_members, state, evidence, old.disk)
    return ObservedStep(step.before, step.event, after, step.outputs, step.released)
