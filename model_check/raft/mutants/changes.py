"""Planted bugs (mutants) in which membership changes a leader accepts, and when (§6; dissertation
§4.1).

These bugs need too many steps for a full search, so their bounds have a script of the events that
are not message deliveries. In ``"timeout 1, change 1, timeout 2"``, S1 times out and proposes a
change, and then S2 times out. A configuration such as ``"1+2"`` has the voters S1 and S2.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import following
from model_check.raft.mutants.mutant import loses_entry
from raft_ref import Config, Leader, Members, NodeState, commit
from raft_ref.extensions import membership
from raft_ref.members import members

ONE_AT_A_TIME = "A change begins only once the previous one is committed (dissertation §4.1)"

_IS_CHANGE_PENDING = membership.is_change_pending
_REFUSAL = membership.refusal

single = partial(following, membership="single", configurations=("1+2", "1"))
"""Scripted bounds in which S3 is removed, and then S2. S1 then commits alone, while the other two
are a majority of the first configuration."""
joint = partial(following, membership="joint", configurations=("1",))
"""Likewise, with both removed at once."""
on_apply = partial(single, effective="apply")

TWO_REMOVALS = single("timeout 1, request 1, change 1, change 1, timeout 2")
TWO_LEADERS = on_apply(
    "timeout 1, change 1, timeout 2, change 2, request 2, timeout 1", configurations=("1+2", "2")
)

overlapping = partial(loses_entry, rule=ONE_AT_A_TIME, breaks="MEMBERS-ONE")


@loses_entry(
    membership.lacks_own_commit,
    rule="A leader commits an entry of its term before it changes the members (dissertation §4.1, "
    "as corrected in 2015)",
    breaks="MEMBERS-OWN-TERM",
    seen_in=("the dissertation (Ongaro, raft-dev, July 2015)", "copycat#23", "braft#182"),
    bounds=single(
        "timeout 1, change 1, timeout 2, change 2, timeout 1",
        servers=4,
        max_log=1,
        configurations=("1+2+3", "1+2+4"),
    ),
)
def change_before_own_term_commit(config: Config, state: NodeState) -> bool:
    """A new leader adds or removes a server before it has committed an entry of its term.

    An earlier leader may hold another change that the new one has never seen. Each differs from the
    old configuration by one server, but they differ from each other by two, so their majorities
    need not overlap. The earlier leader is elected again, without what the other has committed.

    With the fix, a majority of the old configuration first stores an entry of the new term. None of
    these servers votes for the earlier leader, and it needs one of them.
    """
    return False


@loses_entry(
    membership.is_adjacent,
    rule="Only one server is added or removed at a time (dissertation §4.1)",
    breaks="MEMBERS-ADJACENT",
    bounds=single("timeout 1, request 1, change 1, timeout 2"),
)
def any_change_accepted(config: Config, old: Members, new: Members) -> bool:
    """A leader switches directly to any configuration.

    Servers switch at different times, so the old and the new members can have disjoint majorities
    (Figure 10).
    """
    return True


@overlapping(membership.is_change_pending, bounds=TWO_REMOVALS)
def two_changes_at_once(state: NodeState) -> bool:
    """A leader begins a change while the previous one is not committed.

    A majority may have seen neither, and is then two servers away from the leader's configuration.
    """
    return False


@overlapping(membership.is_change_pending, seen_in="etcd e51bb3c", bounds=TWO_LEADERS)
def new_leader_forgets_pending_change(state: NodeState) -> bool:
    """A leader waits only for the changes that it has begun itself.

    It may have inherited an uncommitted one. On apply, nothing else makes it wait, since it need
    not commit an entry of its term first.
    """
    index = state.log.configuration_index(state.log.last_index)
    return _IS_CHANGE_PENDING(state) and state.log.term_at(index) == state.current_term


def _refusal_if_none_pends(
    config: Config, state: NodeState, leader: Leader, new: Members
) -> str | None:
    return _REFUSAL(config, replace(state, last_applied=state.log.last_index), leader, new)


@overlapping(
    membership.refusal,
    seen_in="no report known: modelled on MongoDB's reconfiguration without its check of terms",
    bounds=TWO_LEADERS,
)
def replicated_change_taken_for_committed(
    config: Config, state: NodeState, leader: Leader, new: Members
) -> str | None:
    """A leader begins a change once a majority holds the previous one, of whichever term.

    An entry of an earlier term is not committed by that (§5.4.2). No server has applied it, so the
    members from before both changes can still elect a leader.
    """
    index = state.log.configuration_index(state.log.last_index)
    if commit.has_majority(config, state, leader, index):
        return _refusal_if_none_pends(config, state, leader, new)
    return _REFUSAL(config, state, leader, new)


@overlapping(
    membership.refusal,
    seen_in="redpanda#17675",
    bounds=replace(
        TWO_REMOVALS, servers=4, voters=3, learners=True, configurations=("1+2", "1+2+4")
    ),
)
def promotion_during_change(
    config: Config, state: NodeState, leader: Leader, new: Members
) -> str | None:
    """A leader promotes a learner that has caught up, even while another change is not committed.

    A promotion adds a voter like any other change.
    """
    if members(config, state).learners & new.voters:
        return _refusal_if_none_pends(config, state, leader, new)
    return _REFUSAL(config, state, leader, new)


@overlapping(
    membership.next_by_auto_leave,
    rule="The leader creates the new configuration once the joint one is committed (§6)",
    bounds=joint("timeout 1, change 1, timeout 2", auto_leave=True),
)
def joint_left_before_committed(config: Config, state: NodeState) -> Members | None:
    """A leader appends the new configuration right after the joint one.

    The new members then decide alone, while the old ones still can.
    """
    joint = members(config, state)
    if not config.auto_leave or not joint.outgoing:
        return None
    return replace(joint, outgoing=frozenset())
