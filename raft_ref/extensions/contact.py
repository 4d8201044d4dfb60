"""Contact between a leader and its followers: leader stickiness and check-quorum.

A follower is *in contact* from the moment it hears from the leader of its term until the minimum
election timeout has passed without another message (`ContactLost`). Two things are new:

1. *Leader stickiness* (dissertation §4.2.3): a leader, and a follower in contact, ignore a
   RequestVote of a later term, unless the leader asked for that election (see `transfer`). So a
   server that cannot hear the leader does not depose it through the others.
2. *Check-quorum* (dissertation §6.2): a leader steps down if no quorum has answered it for an
   election timeout (`QuorumCheck`). Otherwise a leader that can send but not receive would prevent
   elections for ever, and commit nothing.

Both are safe whenever the timers fire: any message may be lost, and a leader may step down at any
time, as it does when it restarts.
"""

from dataclasses import replace

from raft_ref.config import Config
from raft_ref.events import ResetElectionTimer, Transition
from raft_ref.members import members
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    Message,
    RequestVote,
)
from raft_ref.types import Follower, Leader, NodeState


def record(config: Config, state: NodeState, message: Message) -> NodeState:
    """The state once the server has noted that it heard from its leader, or from a follower.

    Whether the logs match does not matter: a rejection also shows that the link works.
    """
    if message.term != state.current_term:
        return state
    match state.role, message:
        case Follower() as follower, AppendEntries() | InstallSnapshot() if (
            config.sticky or config.pre_vote or config.lease_reads
        ):
            return replace(state, role=replace(follower, in_contact=True))
        case Leader() as leader, AppendEntriesReply() if config.check_quorum:
            return replace(state, role=replace(leader, active=leader.active | {message.source}))
        case _:
            return state


def has_leader(state: NodeState) -> bool:
    """Whether the server is the leader, or in contact with it."""
    role = state.role
    return isinstance(role, Leader) or (isinstance(role, Follower) and role.in_contact)


def ignores(config: Config, state: NodeState, message: Message) -> bool:
    """Whether stickiness makes the server drop ``message``, without adopting its term."""
    return (
        config.sticky
        and isinstance(message, RequestVote)
        and message.term > state.current_term
        and not message.by_transfer
        and has_leader(state)
    )


def handle_contact_lost(state: NodeState) -> Transition:
    """End a follower's contact. It still names the same leader to clients."""
    if not isinstance(state.role, Follower):
        return Transition(state)
    return Transition(replace(state, role=replace(state.role, in_contact=False)))


def handle_quorum_check(config: Config, state: NodeState) -> Transition:
    """Step down unless a quorum has answered since the last check. The term and the vote stay."""
    leader = state.role
    if not config.check_quorum or not isinstance(leader, Leader):
        return Transition(state)
    if members(config, state).is_quorum(leader.active | {config.id}):
        return Transition(replace(state, role=replace(leader, active=frozenset())))
    return Transition(replace(state, role=Follower()), (ResetElectionTimer(),))
