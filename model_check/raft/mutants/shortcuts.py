"""Safe shortcuts that go beyond Figure 2, written as changes of the core (controls).

Real libraries take them, for example by committing an entry of an earlier term that all servers
hold. They test that the rules of `spec`, or one of the deviations that a check allows by default,
accept them.
"""

from dataclasses import dataclass, replace

from model_check.raft.bounds import Bounds, following
from model_check.raft.mutants.follower_reads import FOLLOWERS
from model_check.raft.mutants.mutant import control
from raft_ref import (
    Config,
    Event,
    Follower,
    Index,
    Leader,
    NodeId,
    NodeState,
    ReadIndex,
    ReadIndexReply,
    ReadRequest,
    Restart,
    Send,
    Term,
    Transition,
    commit,
    election,
    replication,
)
from raft_ref.extensions import follower_reads
from raft_ref.types import ForwardedRead, Forwarding

_FOLLOW = replication.follow
_ADOPT_TERM = election.adopt_term
_LEADER_COMMIT_INDEX = commit.leader_commit_index
_HANDLE_READ_INDEX = follower_reads.handle_read_index
_HANDLE_READ_INDEX_REPLY = follower_reads.handle_read_index_reply
_ANSWER_FORWARDED = follower_reads.answer_forwarded


@control(
    replication.follow,
    rule="RequestVote RPC, receiver implementation, rule 2 (§5.2)",
    breaks="VOTE-ONCE",
    seen_in="openraft, on purpose: a committed vote",
    bounds=Bounds(max_log=0),
    expected="VoteOncePerTerm",
)
def leader_recorded_as_vote(state: NodeState, leader: NodeId) -> NodeState:
    """A server that hears from the leader of its term records it as its vote.

    That leader is elected already, so every other candidate of the term has lost.
    """
    return _FOLLOW(replace(state, persistent=replace(state.persistent, voted_for=leader)), leader)


@control(
    commit.leader_commit_index,
    rule="Leaders: log[N].term == currentTerm (§5.3, §5.4.2)",
    seen_in="Raft paper, §5.4.2",
    bounds=following("timeout 1, request 1, timeout 2, heartbeat 2, timeout 3, request 3"),
)
def entry_on_all_servers_committed(config: Config, state: NodeState, leader: Leader) -> Index:
    """A leader commits an entry of an earlier term once every server holds it.

    Every later leader is one of these. That is not so if the members can change, so then the leader
    waits for an entry of its own.
    """
    held = (leader.match_index.get(peer, 0) for peer in config.servers - {config.id})
    on_all = 0 if config.changes_members else min(held, default=0)
    return max(on_all, _LEADER_COMMIT_INDEX(config, state, leader))


@control(
    election.adopt_term,
    rule="Client interaction: the server supplies the most recent leader it has heard from (§8)",
    breaks="REDIRECT-LEADER",
    seen_in="Raft paper, §8",
    bounds=Bounds(max_term=2, max_log=0, redirects=True, only_timeout=(1, 2)),
    expected="ClientRedirection",
)
def earlier_leader_named(state: NodeState, term: Term) -> Transition:
    """A follower that enters a new term goes on naming the last leader that it has heard from.

    The client must ask again there. No server acts on such a hint.
    """
    adopted = _ADOPT_TERM(state, term)
    if term <= state.current_term or not isinstance(state.role, Follower):
        return adopted
    return replace(adopted, state=replace(adopted.state, role=Follower(state.role.leader)))


# --- reads at followers --------------------------------------------------------------------------


@control(
    follower_reads.handle_read_index_reply,
    rule="AppendEntries RPC, receiver implementation, rule 5 (§5.3)",
    seen_in="tikv/raft-rs, on purpose: MsgReadIndexResp",
    bounds=following("timeout 1, request 1, read 2", reads="index", follower_reads=True),
)
def read_index_committed(state: NodeState, reply: ReadIndexReply) -> Transition:
    """A follower commits up to the index in the leader's reply to its read, if its entry there is
    of the current term.

    That entry is the leader's, which has committed it.
    """
    handled = _HANDLE_READ_INDEX_REPLY(state, reply)
    is_leaders = reply.term == state.current_term == state.log.term_at(reply.index)
    if not is_leaders or reply.index <= state.commit_index or isinstance(state.role, Leader):
        return handled
    return commit.advance_commit(handled.state, reply.index)


@dataclass(frozen=True, slots=True)
class RelayedRead(ForwardedRead):
    """The last request of another follower that a follower has forwarded, under its id."""

    follower: NodeId | None = None


def _with_waiting(state: NodeState, own: Forwarding, *waiting: ForwardedRead) -> NodeState:
    return replace(state, forwarding=replace(own, waiting=waiting))


def _pass_on(config: Config, before: NodeState, event: Event, transition: Transition) -> Transition:
    state = transition.state
    own = state.forwarding or before.forwarding
    if own is None or isinstance(event, Restart):
        return _ANSWER_FORWARDED(config, before, event, transition)
    relayed = [each for each in own.waiting if isinstance(each, RelayedRead)]
    earlier = before.forwarding.waiting if before.forwarding else ()
    term = state.current_term
    replies = (
        ReadIndexReply(
            source=config.id, destination=it.follower, term=term, id=it.id, index=it.index
        )
        for it in relayed
        if it.index is not None and it.follower is not None and it not in earlier
    )
    state = _with_waiting(state, own, *(each for each in own.waiting if each not in relayed))
    answered = _ANSWER_FORWARDED(config, before, event, replace(transition, state=state))
    own = answered.state.forwarding or own
    state = _with_waiting(answered.state, own, *own.waiting, *relayed)
    return Transition(state, (*answered.outputs, *map(Send, replies)))


@control(
    follower_reads.handle_read_index,
    also=((follower_reads.answer_forwarded, _pass_on),),
    rule=FOLLOWERS,
    seen_in="no report known: a deposed leader that forwards what it is asked",
    bounds=following(
        "timeout 1, timeout 2, request 2, heartbeat 2, read 3", reads="index", follower_reads=True
    ),
)
def read_index_passed_on(config: Config, state: NodeState, request: ReadIndex) -> Transition:
    """A follower that is asked for a read index asks its leader in turn, and passes the reply on.

    It asks only after the request has arrived, so the index covers all that was committed when the
    read began.
    """
    if not follower_reads.forwards(config, state):
        return _HANDLE_READ_INDEX(config, state, request)
    waiting = state.forwarding.waiting if state.forwarding else ()
    last = [it for it in waiting if isinstance(it, RelayedRead) and it.follower == request.source]
    if any(each.id >= request.id for each in last):
        return Transition(state)
    asked = follower_reads.forward_read(config, state, ReadRequest(request.id))
    own = asked.state.forwarding or Forwarding()
    relayed = RelayedRead(request.id, own.last_request, follower=request.source)
    others = (each for each in waiting if each not in last)
    return replace(asked, state=_with_waiting(state, own, *others, relayed))
