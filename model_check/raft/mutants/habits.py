"""Harmless changes of the core that imitate real implementations, and that no check may report.

Real libraries commit and apply on separate threads, and so later than Figure 2 does, and shut a
server down once it is removed. See `mutant.Mutant` for how a change is put in force.
"""

from dataclasses import dataclass, replace

from model_check.raft.bounds import following
from model_check.raft.mutants.apply import APPLYING
from model_check.raft.mutants.mutant import control
from raft_ref import (
    AppendEntries,
    Apply,
    Config,
    Event,
    Follower,
    Index,
    Message,
    NodeState,
    ReadLost,
    ReadReady,
    ReadRequest,
    Restart,
    Transition,
    commit,
    node,
)
from raft_ref.members import members, members_as_of
from spec.extensions.membership.unique_ids import UNIQUE_IDS
from spec.observation.observed_step import ShutDown, becomes_leader

_STEP = node.step
_HANDLE_MESSAGE = node.handle_message


@control(
    node.step,
    rule=APPLYING,
    seen_in="hashicorp/raft, whose state machine has a goroutine of its own",
    bounds=following("timeout 1, request 1, request 1, heartbeat 1, timeout 2, request 2"),
    declares=("apply_turn",),
)
def applies_in_next_step(config: Config, state: NodeState, event: Event) -> Transition:
    """A server applies the entries that a step commits only in its next step.

    By then it may be in another term or role, and have truncated its log. None of that changes a
    committed entry. It does not wait where a read, a snapshot or its members depend on the entries.
    """
    owed = Transition(state) if isinstance(event, Restart) else commit.apply_committed(state)
    taken = _STEP(config, owed.state, event)
    answers = any(isinstance(each, ReadReady) for each in taken.outputs)
    is_due = answers or taken.state.log.base != state.log.base or isinstance(event, Restart)
    if is_due or config.members_on_apply:
        return owed.followed_by(taken)
    others = (each for each in taken.outputs if not isinstance(each, Apply))
    lagging = replace(taken.state, last_applied=owed.state.last_applied)
    return Transition(lagging, (*owed.outputs, *others))


@dataclass(frozen=True, slots=True)
class _Deferring(NodeState):
    """The state of a server that has yet to raise its commit index."""

    due: Index = 0


def _deferring(state: NodeState, due: Index) -> NodeState:
    fields = state.persistent, state.role, state.commit_index, state.last_applied
    if due > state.commit_index:
        return _Deferring(*fields, due, forwarding=state.forwarding)
    return NodeState(*fields, forwarding=state.forwarding)


@control(
    node.handle_message,
    rule="AppendEntries RPC, receiver implementation, rule 5 (§5.3)",
    seen_in="no report known: a commit index that a callback or another thread raises",
    bounds=following("timeout 1, request 1, heartbeat 1, timeout 2, request 2"),
)
def commits_with_next_message(config: Config, state: NodeState, message: Message) -> Transition:
    """A follower raises its commit index to ``leaderCommit`` only when the next message arrives.

    By then it may be in another term, or even be the leader. The entries are committed all the
    same, and have stayed in its log.
    """
    owed = state.due if isinstance(state, _Deferring) else 0
    handled = _HANDLE_MESSAGE(config, state, message)
    due = handled.state.commit_index
    if isinstance(message, AppendEntries):
        handled = _HANDLE_MESSAGE(config, state, replace(message, leader_commit=0))
    if becomes_leader(state, handled.state):  # or one step might both elect and depose it
        return replace(handled, state=_deferring(handled.state, owed))
    caught_up = commit.advance_commit(handled.state, max(owed, handled.state.commit_index))
    return Transition(_deferring(caught_up.state, due), (*handled.outputs, *caught_up.outputs))


def _knows_its_removal(config: Config, state: NodeState) -> bool:
    """On apply, the others may still need its vote: they need not know yet that it is removed."""
    if not config.changes_members or config.members_on_apply:
        return False
    index = state.log.configuration_index(state.log.last_index)
    was_member = config.id in members_as_of(config, state.log, index - 1).servers
    is_member = config.id in members(config, state).servers
    return was_member and not is_member and index <= state.commit_index


@control(
    node.step,
    rule="Servers that are not in the new configuration can be shut down (§6)",
    seen_in="hashicorp/raft (ShutdownOnRemove)",
    bounds=following(
        "timeout 1, request 1, change 1, timeout 2, restart 1",
        membership="single",
        configurations=("2+3",),
    ),
    declares=(UNIQUE_IDS,),
)
def removed_server_shuts_down(config: Config, state: NodeState, event: Event) -> Transition:
    """A server that knows its removal to be committed ignores all events, until it is restarted.

    That is as safe as a crash. It could never catch up, so its id must not be added again.
    """
    if isinstance(state.role, ShutDown) and not isinstance(event, Restart):
        return Transition(state, (ReadLost(event.id),) if isinstance(event, ReadRequest) else ())
    taken = _STEP(config, state, event)
    if isinstance(taken.state.role, Follower) and _knows_its_removal(config, taken.state):
        return replace(taken, state=replace(taken.state, role=ShutDown()))
    return taken
