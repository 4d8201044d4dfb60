"""Follower reads: a follower answers a read, with an index from the leader (dissertation §6.4).

With `reads` alone, the leader answers all reads. Four things are new:

1. On a `ReadRequest`, a follower that knows its leader sends it a `ReadIndex` with a new number. It
   repeats its last one on a heartbeat, as long as a read has no index.
2. The leader treats that like a read of its own. In place of the answer, it sends a
   `ReadIndexReply` with the index at which it would have answered.
3. The follower answers the read once it has applied the entries up to that index. It may be in a
   later term by then.
4. A follower that times out or stands for election drops its reads (`ReadLost`).

It is safe because the request was sent after the read had begun, so the index covers all that was
committed by then. That stays true whatever happens to the leader. But a late reply must never pass
for the reply to a new request. So the numbers of a server's requests rise, even across restarts:
see `Forwarding.last_request`.
"""

from dataclasses import replace

from raft_ref.config import Config
from raft_ref.events import (
    ElectionTimeout,
    Event,
    Output,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Send,
    Transition,
)
from raft_ref.extensions import reads
from raft_ref.messages import AppendEntries, ReadIndex, ReadIndexReply
from raft_ref.types import (
    AskedRead,
    Follower,
    ForwardedRead,
    Forwarding,
    Leader,
    NodeId,
    NodeState,
    ReadRequestId,
    WaitingRead,
)

# --- the follower ----------------------------------------------------------------------------


def forwards(config: Config, state: NodeState) -> bool:
    """Whether the server asks a leader for the index of a read."""
    role = state.role
    return config.follower_reads and isinstance(role, Follower) and role.leader is not None


def forward_read(config: Config, state: NodeState, request: ReadRequest) -> Transition:
    """Queue a read, and send the leader a new request for it."""
    own = state.forwarding or Forwarding()
    number = own.last_request + 1
    own = Forwarding(number, (*own.waiting, ForwardedRead(request.id, number)))
    return Transition(replace(state, forwarding=own), _last_request(config, state, own))


def handle_read_index_reply(state: NodeState, reply: ReadIndexReply) -> Transition:
    """Give the index to the reads that have waited for this reply."""
    own = state.forwarding
    if own is None:
        return Transition(state)
    waiting = (
        replace(each, index=reply.index) if is_reply_for(state, each, reply) else each
        for each in own.waiting
    )
    return Transition(replace(state, forwarding=replace(own, waiting=tuple(waiting))))


def is_reply_for(state: NodeState, read: ForwardedRead, reply: ReadIndexReply) -> bool:
    """Whether ``read`` takes the index of ``reply``. Its own request and all later ones were sent
    after it had begun."""
    return read.index is None and reply.term == state.current_term and reply.id >= read.request


def may_answer(state: NodeState, read: ForwardedRead) -> bool:
    """Whether the read has its index, and the entries up to it are applied."""
    return read.index is not None and read.index <= state.last_applied


def gives_up(state: NodeState, event: Event, read: ForwardedRead) -> bool:
    """Whether a read is dropped in the step to ``state``: the server has lost its leader."""
    return isinstance(event, ElectionTimeout) or not isinstance(state.role, Follower)


def forwarding_after_restart(own: Forwarding) -> Forwarding:
    """A crash drops the reads without an answer. The numbers of requests go on rising."""
    return Forwarding(own.last_request)


def answer_forwarded(
    config: Config, before: NodeState, event: Event, transition: Transition
) -> Transition:
    """A step from ``before``, followed by the answers to the forwarded reads that wait no longer,
    and by a retry for the others."""
    state = transition.state
    own = state.forwarding or before.forwarding  # Figure 2 may have made a new state
    if own is None:
        return transition
    if isinstance(event, Restart):
        own = forwarding_after_restart(own)
    answers: list[Output] = []
    waiting = []
    for read in own.waiting:
        if may_answer(state, read):
            answers.append(ReadReady(read.id, state.last_applied))
        elif gives_up(state, event, read):
            answers.append(ReadLost(read.id))
        else:
            waiting.append(read)
    if _is_heartbeat(config, state, event) and any(each.index is None for each in waiting):
        answers += _last_request(config, state, own)
    state = replace(state, forwarding=replace(own, waiting=tuple(waiting)))
    return Transition(state, (*transition.outputs, *answers))


def _is_heartbeat(config: Config, state: NodeState, event: Event) -> bool:
    """Whether a periodic heartbeat arrives. Without leases, one with a round is due to a read."""
    match event:
        case Receive(AppendEntries(term=state.current_term, entries=(), round=number)):
            return config.lease_reads or not number
        case _:
            return False


def _last_request(config: Config, state: NodeState, own: Forwarding) -> tuple[Send, ...]:
    if not isinstance(state.role, Follower) or state.role.leader is None:
        return ()
    leader, term = state.role.leader, state.current_term
    return (Send(ReadIndex(source=config.id, destination=leader, term=term, id=own.last_request)),)


# --- the leader ------------------------------------------------------------------------------


def handle_read_index(config: Config, state: NodeState, request: ReadIndex) -> Transition:
    """Queue a follower's request like a read. A copy of an earlier one needs no new round."""
    leader, follower = state.role, request.source
    is_current = config.follower_reads and request.term == state.current_term
    if not is_current or not isinstance(leader, Leader):
        return Transition(state)
    if is_served(leader, request):
        return Transition(state, (_reply(config, state, follower, request.id),))
    if any(each.follower == follower and each.request >= request.id for each in leader.reads.asked):
        return Transition(state)
    own, number, heartbeats = reads.round_for_read(config, state, leader.reads)
    own = replace(own, asked=(*own.asked, AskedRead(follower, request.id, number)))
    return Transition(reads.with_reads(state, leader, own), heartbeats)


def is_served(leader: Leader, request: ReadIndex) -> bool:
    """Whether the leader has replied to this request of the follower, or to a later one."""
    return request.id <= leader.reads.served.get(request.source, 0)


def answer_followers(config: Config, transition: Transition) -> Transition:
    """A step, followed by the replies to the requests that wait no longer."""
    state, leader = transition.state, transition.state.role
    if not isinstance(leader, Leader) or not leader.reads.asked:
        return transition
    served, asked, replies = leader.reads.served, [], []
    for each in leader.reads.asked:
        if may_reply(state, leader, each):
            served = served.raised(each.follower, each.request)
            replies.append(_reply(config, state, each.follower, each.request))
        else:
            asked.append(each)
    state = reads.with_reads(
        state, leader, replace(leader.reads, asked=tuple(asked), served=served)
    )
    return Transition(state, (*transition.outputs, *replies))


def may_reply(state: NodeState, leader: Leader, asked: AskedRead) -> bool:
    """Whether the leader could answer a read of its own that began when the request arrived."""
    return reads.is_ready(state, leader.reads, WaitingRead(asked.request, asked.round))


def _reply(config: Config, state: NodeState, follower: NodeId, number: ReadRequestId) -> Send:
    term, index = state.current_term, reads.read_index(state)
    return Send(
        ReadIndexReply(source=config.id, destination=follower, term=term, id=number, index=index)
    )
