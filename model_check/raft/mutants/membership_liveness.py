"""Planted bugs (mutants) in membership changes that lose no data, but can stop a cluster's
progress.

The checks of safety must pass them, so they have the kind ``control``. They are there to test the
checks of `model_check.liveness`.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import mutant
from raft_ref import (
    ClientRequest,
    Config,
    ElectionTimeout,
    Event,
    Leader,
    Members,
    Message,
    NodeState,
    NotLeader,
    RequestVote,
    Transition,
    election,
    node,
    reconfiguration,
    replication,
)
from raft_ref.extensions import contact, membership
from raft_ref.members import members, members_as_of
from spec.observation.extensions.disk import ReportedState, reported_members

_ON_APPEND = Bounds(servers=2, max_log=2, values=1, membership="single")
_ON_APPLY = replace(_ON_APPEND, max_log=1, effective="apply")
_JOINING = replace(_ON_APPEND, max_term=2, voters=1, learners=True)

_safe = partial(mutant, kind="control")

_STEP = node.step
_HANDLE_EVENT = node.handle_event
_HANDLE_REQUEST_VOTE = election.handle_request_vote
_HANDLE_CLIENT_REQUEST = replication.handle_client_request
_IGNORES = contact.ignores
_REFUSAL = membership.refusal
_NEXT_BY_AUTO_LEAVE = membership.next_by_auto_leave

# --- learners ------------------------------------------------------------------------------------


@_safe(
    election.handle_request_vote,
    rule="dissertation §4.1",
    breaks="VOTE-STRANGER",
    seen_in=("etcd before abb533c", "camunda#57386"),
    bounds=replace(_JOINING, membership="joint", restarts=True, configurations=("1+2",)),
)
def learner_refuses_vote(config: Config, state: NodeState, request: RequestVote) -> Transition:
    """A server that is a learner in its own configuration does not vote.

    If it has missed its promotion, the candidates need its vote, and only a leader could tell it.
    """
    if config.id in members(config, state).learners:
        return Transition(state)
    return _HANDLE_REQUEST_VOTE(config, state, request)


@_safe(
    node.handle_event,
    rule="dissertation §4.2.1",
    breaks="CAMPAIGN-MEMBER",
    seen_in=("etcd before db54973", "hashicorp/raft#483", "rabbitmq/ra#435"),
    bounds=replace(_JOINING, max_log=0),
)
def non_voter_campaigns(config: Config, state: NodeState, event: Event) -> Transition:
    """A server without a vote starts an election when it times out.

    A learner that does not hear the leader deposes it again and again.
    """
    if isinstance(event, ElectionTimeout) and not membership.may_lead(config, state):
        return election.handle_election_timeout(config, state)
    return _HANDLE_EVENT(config, state, event)


@_safe(
    membership.promotes_too_early,
    rule="dissertation §4.2.1",
    bounds=replace(_JOINING, max_term=1, max_log=3),
)
def learner_promoted_too_early(
    state: NodeState, leader: Leader, old: Members, new: Members
) -> bool:
    """A leader promotes a learner that has not caught up.

    The quorum grows, but the number of servers that can acknowledge an entry does not.
    """
    return False


# --- removed servers -----------------------------------------------------------------------------


@_safe(
    contact.ignores,
    rule="dissertation §4.2.3",
    breaks="CONTACT-VOTE",
    seen_in=("willemt/raft before ab96a76", "hashicorp/raft#524"),
    bounds=replace(_ON_APPLY, max_term=2, sticky=True),
)
def removed_node_disrupts(config: Config, state: NodeState, message: Message) -> bool:
    """A server that has a leader adopts the term of a candidate that is no longer a voter.

    A removed server gets no heartbeats, and may never learn why. It deposes every leader.
    """
    return _IGNORES(config, state, message) and members(config, state).is_voter(message.source)


@_safe(
    contact.ignores,
    rule="dissertation §4.2.2",
    breaks="VOTE-STRANGER",
    seen_in=("microsoft/CCF#5973", "etcd#10563"),
    bounds=replace(_ON_APPLY, max_term=2),
)
def premature_retirement(config: Config, state: NodeState, message: Message) -> bool:
    """A server answers nothing once it has committed its own removal.

    A server that has not heard of that commit still needs its vote.
    """
    first, last = (members_as_of(config, state.log, each) for each in (0, state.commit_index))
    return config.id in first.servers - last.servers or _IGNORES(config, state, message)


def _refuse_once_removed(config: Config, state: NodeState, request: ClientRequest) -> Transition:
    if not membership.may_lead(config, state):
        return Transition(state, (NotLeader(None),))
    return _HANDLE_CLIENT_REQUEST(config, state, request)


@_safe(
    membership.step_down_if_removed,
    also=((replication.handle_client_request, _refuse_once_removed),),
    rule="§6",
    breaks="REMOVED-LEADER",
    seen_in="etcd#11038",
    bounds=_ON_APPLY,
)
def removed_leader_stays(config: Config, state: NodeState) -> Transition:
    """A leader whose removal is committed refuses clients, but does not step down.

    Its heartbeats keep the members from electing another.
    """
    return Transition(state)


# --- finishing a change --------------------------------------------------------------------------


@_safe(
    reconfiguration.commit_again,
    rule="Figure 2, Leaders",
    seen_in="etcd before 2902537",
    bounds=replace(_ON_APPLY, max_log=2),
)
def commit_not_reevaluated_after_removal(config: Config, state: NodeState) -> Transition:
    """A leader does not count its acknowledgements again when the quorum shrinks.

    An entry that all remaining voters hold waits for the next request.
    """
    return Transition(state)


@_safe(
    membership.next_by_auto_leave,
    rule="§6",
    seen_in="etcd#12136",
    bounds=replace(_ON_APPEND, max_term=2, membership="joint", auto_leave=True, max_changes=1),
)
def joint_config_never_left(config: Config, state: NodeState) -> Members | None:
    """A leader leaves only a joint configuration of its own term.

    After a change of leader, the cluster needs both majorities for ever, and takes no other change.
    """
    term = state.log.term_at(state.log.configuration_index(state.log.last_index))
    return _NEXT_BY_AUTO_LEAVE(config, state) if term == state.current_term else None


@_safe(
    membership.refusal,
    rule="dissertation §4.1",
    seen_in="etcd before 141a265",
    bounds=replace(_ON_APPLY, max_log=2),
)
def duplicate_add_blocks_changes(
    config: Config, state: NodeState, leader: Leader, new: Members
) -> str | None:
    """A change that changes nothing is appended, and stays pending for the rest of the term.

    An operator that repeats a request blocks all further changes.
    """
    log = state.log
    index = state.log.configuration_index(state.log.last_index)
    is_own = log.term_at(index) == state.current_term
    if is_own and log.members_at(index) == log.members_at(index - 1):
        return "change_pending"
    reason = _REFUSAL(config, state, leader, new)
    return None if reason == "unchanged" else reason


# --- a copy of the members -----------------------------------------------------------------------


def _step_with_stale_copy(config: Config, state: NodeState, event: Event) -> Transition:
    """A step of a server that reports a copy of its members, and stands only if that gives it a
    vote. It updates the copy only as leader. Quorums are still counted by the log."""
    copy = reported_members(state) or members(config, state)
    if isinstance(event, ElectionTimeout) and not copy.is_voter(config.id):
        return contact.handle_contact_lost(state)
    taken = _STEP(config, state, event)
    after = taken.state
    if isinstance(state.role, Leader):
        copy = members(config, after)
    fields = after.persistent, after.role, after.commit_index, after.last_applied
    return replace(taken, state=ReportedState(*fields, members=copy))


@_safe(node.step, rule="§6", breaks="MEMBERS-LATEST", bounds=_ON_APPEND)
def follower_ignores_appended_members(config: Config, state: NodeState, event: Event) -> Transition:
    """A follower does not update its copy of the members when it appends a configuration.

    A server that has joined never stands, so there is no leader once the first voters have left.
    """
    return _step_with_stale_copy(config, state, event)


@_safe(node.step, rule="dissertation §4.1", breaks="MEMBERS-APPLIED", bounds=_ON_APPLY)
def follower_ignores_applied_members(config: Config, state: NodeState, event: Event) -> Transition:
    """A follower does not update its copy of the members when it applies a configuration.

    With etcd's library, this is an application that calls ApplyConfChange only on the leader.
    """
    return _step_with_stale_copy(config, state, event)
