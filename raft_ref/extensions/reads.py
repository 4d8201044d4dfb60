"""ReadIndex: linearizable reads without an entry in the log (§8; dissertation §6.4).

A leader's state machine may be stale for two reasons: the leader may not know yet what its
predecessors have committed, and it may have been deposed without knowing it. Four things are new:

1. On a `ReadRequest`, the leader begins a *round*: it sends heartbeats with a new number.
2. A follower repeats that number in its reply, if the heartbeat is of its current term.
3. The leader answers the read (`ReadReady`) once a quorum has answered that round or a later one,
   and an entry of its own term is committed. Without `noop`, that needs a client's command.
4. A non-leader refuses a read, and a leader that steps down drops its reads (`ReadLost`).

It is safe because a quorum was still in the leader's term after the read had begun, so no later
leader had committed anything by then. It assumes nothing about clocks; `leases` does.
"""

from dataclasses import replace

from raft_ref.config import Config
from raft_ref.events import ReadLost, ReadReady, ReadRequest, Send, Transition
from raft_ref.extensions import leases
from raft_ref.members import members
from raft_ref.messages import AppendEntries, AppendEntriesReply
from raft_ref.types import Index, IndexMap, Leader, NodeId, NodeState, Reads, Round, WaitingRead


def handle_read_request(config: Config, state: NodeState, request: ReadRequest) -> Transition:
    """Queue a read, and begin a round for it unless the leader holds a lease."""
    leader = state.role
    if not (config.read_index or config.lease_reads) or not isinstance(leader, Leader):
        return Transition(state, (ReadLost(request.id),))
    reads, number, heartbeats = round_for_read(config, state, leader.reads)
    reads = queued(reads, WaitingRead(request.id, number))
    return Transition(with_reads(state, leader, reads), heartbeats)


def round_for_read(
    config: Config, state: NodeState, reads: Reads
) -> tuple[Reads, Round, tuple[Send, ...]]:
    """``reads`` once a read has begun, the round that it waits for, and the heartbeats to send."""
    if leases.holds_lease(config, reads):
        return reads, reads.confirmed, ()
    reads = begin_round(config, state, reads)
    peers = members(config, state).peers(config.id)
    heartbeats = (empty_heartbeat(config, state, peer, reads.round) for peer in peers)
    return reads, reads.round, tuple(map(Send, heartbeats))


def begin_round(config: Config, state: NodeState, reads: Reads) -> Reads:
    """Begin the next round. In a cluster of one, it is confirmed at once."""
    return count_answers(config, state, replace(reads, round=reads.round + 1))


def empty_heartbeat(config: Config, state: NodeState, peer: NodeId, number: Round) -> AppendEntries:
    """A heartbeat of a round. Every log matches it, so it does not disturb replication."""
    return AppendEntries(
        source=config.id,
        destination=peer,
        term=state.current_term,
        prev_log_index=0,
        prev_log_term=0,
        entries=(),
        leader_commit=0,
        round=number,
    )


def number_heartbeats(config: Config, heartbeats: Transition) -> Transition:
    """A leader's periodic ``heartbeats``, as a retry of the last round if that is unconfirmed.
    With leases they always begin a round, which extends the lease."""
    state, leader = heartbeats.state, heartbeats.state.role
    if not isinstance(leader, Leader):
        return heartbeats
    reads = begin_round(config, state, leader.reads) if config.lease_reads else leader.reads
    if reads.confirmed == reads.round:
        return heartbeats
    outputs = (
        Send(replace(each.message, round=reads.round))
        if isinstance(each, Send) and isinstance(each.message, AppendEntries)
        else each
        for each in heartbeats.outputs
    )
    return Transition(with_reads(state, leader, reads), tuple(outputs))


def echoed_round(state: NodeState, request: AppendEntries) -> Round:
    """The round in the reply to ``request``. Rounds are numbered anew in each term, and a reply
    carries the current term; so the round of a stale request must not be repeated."""
    return request.round if request.term == state.current_term else 0


def record_answer(config: Config, state: NodeState, reply: AppendEntriesReply) -> NodeState:
    """Note the round that a follower has answered. Whether the logs match does not matter."""
    leader = state.role
    if (
        not isinstance(leader, Leader)
        or reply.term != state.current_term
        or not leader.reads.confirmed < reply.round <= leader.reads.round
    ):
        return state
    reads = replace(leader.reads, answered=leader.reads.answered.raised(reply.source, reply.round))
    return with_reads(state, leader, count_answers(config, state, reads))


def count_answers(config: Config, state: NodeState, reads: Reads) -> Reads:
    """Confirm the last round that a quorum has answered (dissertation §6.4, step 3)."""
    answered = {**reads.answered, config.id: reads.round}
    confirmed = max(reads.confirmed, members(config, state).reached_by_quorum(answered))
    later = tuple((peer, number) for peer, number in reads.answered.pairs if number > confirmed)
    return replace(reads, confirmed=confirmed, answered=IndexMap(later))


def answer_reads(before: NodeState, transition: Transition) -> Transition:
    """A step from ``before``, followed by the answers to the reads that wait no longer."""
    state, leader = transition.state, transition.state.role
    if not isinstance(leader, Leader):
        lost = before.role.reads.waiting if isinstance(before.role, Leader) else ()
        return transition.then(*(ReadLost(each.id) for each in lost))
    if not leader.reads.waiting:
        return transition
    ready = [each for each in leader.reads.waiting if is_ready(state, leader.reads, each)]
    waiting = leader.reads.waiting
    if ready:
        waiting = tuple(each for each in waiting if not is_ready(state, leader.reads, each))
    state = with_reads(state, leader, replace(leader.reads, waiting=waiting))
    answers = (ReadReady(each.id, read_index(state)) for each in ready)
    return Transition(state, (*transition.outputs, *answers))


def is_ready(state: NodeState, reads: Reads, read: WaitingRead) -> bool:
    """Whether a leader may answer ``read``."""
    return read.round <= reads.confirmed and has_committed_in_term(state)


def has_committed_in_term(state: NodeState) -> bool:
    """Step 1: only then does a leader's commit index cover all that earlier leaders committed."""
    return state.log.term_at(state.commit_index) == state.current_term


def read_index(state: NodeState) -> Index:
    """Steps 2 and 4: the core applies entries as soon as they are committed, so this is at least
    the commit index at the time of the request."""
    return state.last_applied


def queued(reads: Reads, read: WaitingRead) -> Reads:
    """``reads`` with one more that waits."""
    return replace(reads, waiting=(*reads.waiting, read))


def with_reads(state: NodeState, leader: Leader, reads: Reads) -> NodeState:
    """The state of ``leader`` with other ``reads``."""
    return replace(state, role=replace(leader, reads=reads))
