"""Reported bugs of liveness in extensions of Figure 2, as mutants.

They are not among the `MUTANTS` by which safety checks are measured.
`model_check.liveness` says how each is killed.

Three kinds of stall with snapshots have no mutant: a follower rejects entries below its snapshot
for ever, a leader never stops waiting for a snapshot's acknowledgement, or a failed transfer of
chunks is never repeated.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import Bounds
from model_check.raft.mutants.mutant import mutant, with_messages
from raft_ref import (
    AppendEntries,
    Candidate,
    Config,
    Follower,
    Leader,
    Log,
    Message,
    NodeId,
    NodeState,
    PersistentState,
    PreCandidate,
    PreVote,
    PreVoteReply,
    ResetElectionTimer,
    TimeoutNow,
    Transition,
    election,
    node,
    replication,
)
from raft_ref.extensions import contact, prevote, transfer
from raft_ref.members import members
from raft_ref.types import Members

_SMALL = Bounds(servers=2, max_term=2, values=1)
_PRE_VOTE = replace(_SMALL, pre_vote=True)
_CONTACT = replace(_SMALL, sticky=True, check_quorum=True)
_ALL = replace(_CONTACT, pre_vote=True)

_safe = partial(mutant, kind="control")
_of_pre_vote = partial(_safe, rule="dissertation §9.6", bounds=_ALL)
_of_stickiness = partial(_safe, rule="dissertation §4.2.3", bounds=_CONTACT)
_of_check_quorum = partial(_safe, rule="dissertation §6.2", bounds=_ALL)
_of_transfer = partial(_safe, rule="dissertation §3.10", bounds=replace(_ALL, transfer=True))

_START_PRE_VOTE = prevote.start_pre_vote
_HANDLE_PRE_VOTE = prevote.handle_pre_vote
_HANDLE_QUORUM_CHECK = contact.handle_quorum_check
_RESTART = node.restart
_MAY_GRANT = prevote.may_grant
_HANDLE_APPEND_ENTRIES = replication.handle_append_entries

# --- pre-vote ------------------------------------------------------------------------------------


@_of_pre_vote(
    prevote.handle_pre_vote, breaks="PREVOTE-TRUTHFUL", seen_in=("etcd#8243", "canonical/raft#279")
)
def prevote_reply_carries_local_term(
    config: Config, state: NodeState, request: PreVote, is_up_to_date: bool
) -> Transition:
    """A server grants a pre-vote with its own term, instead of the proposed one.

    The pre-candidate drops the grant as stale, and never starts its election.
    """
    answered = _HANDLE_PRE_VOTE(config, state, request, is_up_to_date)
    term = max(state.current_term, 1)
    return with_messages(answered, PreVoteReply, lambda reply: replace(reply, term=term))


@_of_pre_vote(prevote.handle_pre_vote, breaks="REJOIN", seen_in="etcd#8501")
def lower_term_prevote_dropped_silently(
    config: Config, state: NodeState, request: PreVote, is_up_to_date: bool
) -> Transition:
    """A server does not answer a PreVote for a term that it has already reached.

    If one server has the higher term and the other the longer log, neither gets a pre-vote, and the
    second never learns the term.
    """
    if request.term <= state.current_term:
        return Transition(state)
    return _HANDLE_PRE_VOTE(config, state, request, is_up_to_date)


@_of_pre_vote(
    prevote.start_pre_vote,
    breaks="PREVOTE-QUORUM",
    seen_in="etcd before 8edd37a",
    bounds=Bounds(servers=4, max_log=0, pre_vote=True, only_timeout=(1,)),
)
def prevote_keeps_old_vote_set(config: Config, state: NodeState) -> Transition:
    """A server that asks for pre-votes again still counts those of its last attempt.

    It can start an election that no quorum wanted at any one time. That takes four servers.
    """
    asking = _START_PRE_VOTE(config, state)
    if isinstance(state.role, PreCandidate | Candidate):
        return replace(asking, state=replace(state, role=PreCandidate(state.role.votes_granted)))
    return asking


@_of_pre_vote(prevote.handle_pre_vote, breaks="PREVOTE-NO-EFFECT", seen_in="rabbitmq/ra#608")
def prevote_writes_voted_for(
    config: Config, state: NodeState, request: PreVote, is_up_to_date: bool
) -> Transition:
    """A server that grants a pre-vote enters the proposed term, and records a vote in it.

    So a pre-vote spreads a term like the election that it should prevent.
    """
    answered = _HANDLE_PRE_VOTE(config, state, request, is_up_to_date)
    if not prevote.may_grant(state, request, is_up_to_date):
        return answered
    voted = replace(state.persistent, current_term=request.term, voted_for=request.source)
    return replace(answered, state=replace(state, persistent=voted, role=Follower()))


@_of_pre_vote(prevote.handle_pre_vote, breaks="PREVOTE-NO-EFFECT")
def prevote_enters_term(
    config: Config, state: NodeState, request: PreVote, is_up_to_date: bool
) -> Transition:
    """A server adopts the term of a PreVote, as it does that of any other message.

    So the question alone deposes the leader.
    """
    answered = _HANDLE_PRE_VOTE(config, state, request, is_up_to_date)
    adopted = election.adopt_term(state, request.term).then(*answered.outputs)
    term = adopted.state.current_term
    return with_messages(adopted, PreVoteReply, lambda reply: replace(reply, term=term))


@_of_pre_vote(prevote.may_grant, breaks="PREVOTE-CONTACT", seen_in="daos-stack/raft#70")
def leader_grants_prevote(state: NodeState, request: PreVote, is_up_to_date: bool) -> bool:
    """A leader grants pre-votes, as if it had lost contact with itself.

    A server that has missed one heartbeat can depose it.
    """
    if isinstance(state.role, Leader):
        state = replace(state, role=Follower())
    return _MAY_GRANT(state, request, is_up_to_date)


@_of_pre_vote(prevote.may_grant, breaks="PREVOTE-CONTACT")
def prevote_by_logs_alone(state: NodeState, request: PreVote, is_up_to_date: bool) -> bool:
    """A server grants a pre-vote to every up-to-date log, even while it has a leader.

    In an idle cluster all logs are up-to-date, so the pre-vote prevents nothing.
    """
    return request.term > state.current_term and is_up_to_date


@_of_pre_vote(prevote.may_grant, breaks="PREVOTE-UP-TO-DATE", seen_in="rabbitmq/ra#442")
def candidate_prevote_deadlock(state: NodeState, request: PreVote, is_up_to_date: bool) -> bool:
    """A server that campaigns refuses pre-votes, even to a longer log.

    It cannot win with its shorter log, and does not let the other server win.
    """
    campaigns = isinstance(state.role, PreCandidate | Candidate)
    is_longer = request.last_log_index > state.log.last_index
    return _MAY_GRANT(state, request, is_up_to_date) and not (campaigns and is_longer)


@_of_pre_vote(
    prevote.start_pre_vote,
    breaks="PREVOTE-QUORUM",
    seen_in="Cloudflare's outage of 2020, as analysed by Howard and Abraham",
    bounds=_PRE_VOTE,
)
def partial_connectivity_term_race(config: Config, state: NodeState) -> Transition:
    """A server starts elections without a pre-vote, as in Figure 2.

    Servers with a single neighbour keep raising the term, and depose every leader through it.
    """
    return election.handle_election_timeout(config, state)


@_of_pre_vote(replication.handle_append_entries, breaks="REJOIN", bounds=_PRE_VOTE)
def stale_leader_not_answered(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A server does not answer a leader of an earlier term.

    Its pre-votes do not spread its term either, so the leader never learns that it is deposed.
    """
    if request.term < state.current_term:
        return Transition(state)
    return _HANDLE_APPEND_ENTRIES(config, state, request)


@_of_pre_vote(replication.handle_append_entries, seen_in="redpanda#30815")
def recovery_append_does_not_reset_timer(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A follower does not reset its election timer when it rejects the entries of its leader.

    It asks for pre-votes for as long as the repair of its log takes.
    """
    handled = _HANDLE_APPEND_ENTRIES(config, state, request)
    if replication.is_consistent(state.log, request.prev_log_index, request.prev_log_term):
        return handled
    outputs = (each for each in handled.outputs if each != ResetElectionTimer())
    return replace(handled, outputs=tuple(outputs))


# --- stickiness and check-quorum -----------------------------------------------------------------


@_of_stickiness(contact.has_leader, seen_in="etcd before 7b8cdf3")
def lease_check_without_known_leader(state: NodeState) -> bool:
    """A follower that knows no leader counts as in contact with one.

    It ignores candidates until it has timed out itself.
    """
    role = state.role
    if isinstance(role, Follower):
        return role.in_contact or role.leader is None
    return isinstance(role, Leader)


@_of_stickiness(contact.ignores, breaks="CONTACT-VOTE")
def votes_while_in_contact(config: Config, state: NodeState, message: Message) -> bool:
    """A server answers candidates although it has a leader.

    A server that cannot hear the leader deposes it through the others.
    """
    return False


@_of_check_quorum(contact.handle_quorum_check, breaks="QUORUM-CHECK", seen_in="openraft#2083")
def quorumless_leader_keeps_lease(config: Config, state: NodeState) -> Transition:
    """A leader that no quorum answers goes on sending heartbeats.

    The followers that hear it stay in contact, and so block every election.
    """
    return Transition(state)


@_of_check_quorum(contact.handle_quorum_check, seen_in="microsoft/CCF#7375")
def checkquorum_any_config(config: Config, state: NodeState) -> Transition:
    """In a joint configuration, a leader stays if a majority of either half has answered.

    It needs both halves to commit.
    """
    leader = state.role
    joint = members(config, state)
    if isinstance(leader, Leader):
        heard = leader.active | {config.id}
        if any(Members(half).is_quorum(heard) for half in (joint.voters, joint.outgoing)):
            return Transition(replace(state, role=replace(leader, active=frozenset())))
    return _HANDLE_QUORUM_CHECK(config, state)


# --- transfer ------------------------------------------------------------------------------------


@_of_transfer(node.handle_timeout_now, breaks="TRANSFER-STANDS", seen_in="RedisLabs/raft#88")
def transfer_uses_prevote(config: Config, state: NodeState, request: TimeoutNow) -> Transition:
    """The target of a transfer asks for pre-votes first.

    All other servers still have a leader, and refuse.
    """
    if not transfer.obeys(config, state, request):
        return Transition(state)
    return prevote.start_pre_vote(config, state)


@_of_transfer(transfer.handle_transfer_timeout, breaks="TRANSFER-TARGET", seen_in="openraft#2088")
def transfer_blocks_forever(state: NodeState) -> Transition:
    """A leader never abandons a transfer.

    If the target cannot be reached, the leader stays, and refuses all requests.
    """
    return Transition(state)


@_of_transfer(transfer.is_eligible, seen_in=("etcd before 8b0d0e9", "hashicorp/raft#398"))
def transfer_to_non_voter(config: Config, state: NodeState, target: NodeId) -> bool:
    """A leader hands over to a server without a vote.

    That server cannot be elected, and the leader refuses clients until the transfer times out.
    """
    return target in members(config, state).peers(config.id)


# --- snapshots -----------------------------------------------------------------------------------

_AFTER_SNAPSHOT = NodeState(PersistentState(1, log=Log((), 1, 1)), commit_index=1, last_applied=1)


@mutant(
    node.restart,
    rule="§7",
    bounds=replace(_SMALL, restarts=True),
    seen_in="camunda#4900",
    initial=_AFTER_SNAPSHOT,
)
def snapshot_written_log_not_truncated(state: NodeState) -> NodeState:
    """A server that crashes just after installing a snapshot restarts with its old log.

    The log then ends before the commit index. Here, all servers begin with such a snapshot.
    """
    restarted = _RESTART(state)
    if state.log.entries:
        return restarted
    return replace(restarted, persistent=replace(state.persistent, log=Log()))
