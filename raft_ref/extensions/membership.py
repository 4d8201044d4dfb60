"""Membership changes: servers join and leave while the cluster runs (§6; dissertation §4).

In Figure 2, any two majorities share a server. Majorities of different configurations need not.
Five things are new:

1. On a `ChangeRequest`, the leader appends a *configuration entry*. Each server counts votes and
   acknowledgements by the last such entry in its log (`raft_ref.members`). It still answers all
   servers, members or not.
2. A configuration is *adjacent* to the one before it: their quorums overlap. It either adds or
   removes one voter, or it enters or leaves a *joint* configuration, where a quorum is a majority
   of the old voters and a majority of the new ones.
3. A leader appends a configuration only once the one before it is committed. Before it adds or
   removes a single voter, it also commits an entry of its own term (Ongaro, raft-dev, July 2015).
4. *Learners* receive the log and have no vote. One is promoted only when it has caught up.
5. A leader may remove itself. It leads without counting itself until that is committed, and then
   steps down.

With `Config.members_on_apply`, as in etcd, a configuration takes effect only when it is applied.
That is a different protocol. The old members commit the change, so no entry of the leader's term is
needed first. But the commit index now decides who votes, so a restart must not forget all of it.
That variant can get stuck for ever: a leader that has applied its own removal no longer stands, yet
servers that have not learnt of the commit may need its vote, which its longer log denies them.

Both assume that a server which has lost its state never returns under its old name.
"""

from dataclasses import replace

from raft_ref import commit
from raft_ref.config import Config
from raft_ref.events import ResetElectionTimer, Transition
from raft_ref.members import effective_index, members, members_as_of
from raft_ref.types import Follower, Leader, Members, NodeState

# --- which changes a leader accepts ----------------------------------------------------------


def refusal(config: Config, state: NodeState, leader: Leader, new: Members) -> str | None:
    """Why the leader may not append the configuration ``new`` now; None if it may."""
    old = members_as_of(config, state.log, state.log.last_index)
    if not new.voters or new.voters & new.learners or not new.servers <= config.known:
        return "invalid"
    if is_change_pending(state):
        return "change_pending"
    if new == old:
        return "unchanged"
    if not is_adjacent(config, old, new):
        return "not_adjacent"
    if not (old.outgoing or new.outgoing) and lacks_own_commit(config, state):
        return "no_commit_in_term"
    if promotes_too_early(state, leader, old, new):
        return "learner_behind"
    return None


def is_change_pending(state: NodeState) -> bool:
    """Whether the last configuration entry, of whichever term, is not committed and applied."""
    return state.log.configuration_index(state.log.last_index) > state.last_applied


def is_adjacent(config: Config, old: Members, new: Members) -> bool:
    """Whether ``new`` may directly follow ``old`` (dissertation §4.1, §4.3)."""
    if old.outgoing:
        return new.voters == old.voters and not new.outgoing
    if new.outgoing:
        return config.joint_consensus and new.outgoing == old.voters
    return len(old.voters ^ new.voters) <= (1 if config.single_server_changes else 0)


def lacks_own_commit(config: Config, state: NodeState) -> bool:
    """Whether the leader must first commit an entry of its term.

    Until then, a server that holds an uncommitted change of an earlier leader can still be elected.
    That change and this one are both adjacent to the old configuration, but not to each other.
    """
    is_needed = config.single_server_changes and not config.members_on_apply
    return is_needed and state.log.term_at(state.commit_index) != state.current_term


def promotes_too_early(state: NodeState, leader: Leader, old: Members, new: Members) -> bool:
    """Whether a learner gets a vote before it holds all committed entries. Nothing might then be
    committed until it has caught up (dissertation §4.2.1)."""
    promoted = old.learners & new.voters
    return any(leader.match_index.get(each, 0) < state.commit_index for each in promoted)


def next_by_auto_leave(config: Config, state: NodeState) -> Members | None:
    """The new configuration alone, once the joint one is committed (§6); otherwise None."""
    joint = members(config, state)
    if not config.auto_leave or not joint.outgoing or is_change_pending(state):
        return None
    return replace(joint, outgoing=frozenset())


# --- servers without a vote ------------------------------------------------------------------


def may_lead(config: Config, state: NodeState) -> bool:
    """Whether the server has a vote, or has lost it by an entry that is not known to be committed.
    It may be the only server that holds that entry, and then no other can be elected (dissertation
    §4.2.2)."""
    if not config.changes_members or members(config, state).is_voter(config.id):
        return True
    index = state.log.configuration_index(effective_index(config, state))
    previous = members_as_of(config, state.log, index - 1)
    return index > state.commit_index and previous.is_voter(config.id)


def step_down_if_removed(config: Config, state: NodeState) -> Transition:
    """Step down as leader once the server's own removal is committed (§6)."""
    if may_lead(config, state):
        return Transition(state)
    return Transition(replace(state, role=Follower()), (ResetElectionTimer(),))


# --- on apply --------------------------------------------------------------------------------


def recover_commit_index(config: Config, state: NodeState) -> Transition:
    """After a restart, apply the log up to its second to last configuration entry.

    That entry is committed, or no leader would have appended the last one. So the members are at
    most one change behind the log. etcd gets the same by storing its commit index with the entries.
    """
    if not config.members_on_apply:
        return Transition(state)
    last = state.log.configuration_index(state.log.last_index)
    committed = state.log.configuration_index(last - 1)
    return commit.advance_commit(state, max(state.commit_index, committed))
