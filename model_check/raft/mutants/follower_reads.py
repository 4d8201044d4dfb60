"""Planted bugs (mutants) in linearizable reads at followers (dissertation §6.4), and legal
variants.

A follower asks the leader for a read index, and answers once it has applied that far. The bugs
answer too early, or use an index from before the read began.
"""

from functools import partial

from model_check.raft.bounds import following
from model_check.raft.mutants.mutant import control, mutant
from raft_ref import Event, Leader, NodeState, ReadIndexReply
from raft_ref.extensions import follower_reads
from raft_ref.types import AskedRead, ForwardedRead, Forwarding

FOLLOWERS = (
    "A follower asks the leader for a current readIndex, and waits until it has applied that far "
    "(dissertation §6.4)"
)

_GIVES_UP = follower_reads.gives_up

_script = partial(following, reads="index", follower_reads=True)
TWO_READS = _script("timeout 1, request 1, read 2, request 1, read 2", max_rounds=2)

stale_read = partial(mutant, rule=FOLLOWERS, expected="LinearizableReads")


@stale_read(
    follower_reads.may_answer, breaks="READ-INDEX", bounds=_script("timeout 1, request 1, read 2")
)
def follower_read_before_index_applied(state: NodeState, read: ForwardedRead) -> bool:
    """A follower answers a read as soon as the leader's reply arrives.

    Its state machine may not have reached the index in that reply.
    """
    return read.index is not None


@stale_read(follower_reads.is_reply_for, breaks="READ-LEADER", bounds=TWO_READS)
def any_read_index_reply_accepted(
    state: NodeState, read: ForwardedRead, reply: ReadIndexReply
) -> bool:
    """A follower gives the index of any reply to all its waiting reads.

    The leader may have taken that index before the read began.
    """
    return read.index is None and reply.term == state.current_term


@stale_read(
    follower_reads.forwarding_after_restart,
    breaks="READ-LEADER",
    bounds=_script("timeout 1, request 1, read 2, request 1, restart 2, read 2", max_rounds=2),
)
def read_requests_renumbered_after_restart(own: Forwarding) -> Forwarding:
    """A follower that restarts numbers its requests for a read index from 1 again.

    A late reply to a request from before the crash passes for the reply to a new one.
    """
    return Forwarding()


@stale_read(
    follower_reads.may_reply,
    breaks="READ-REPLY",
    bounds=_script("timeout 1, request 1, timeout 2, heartbeat 2, read 3"),
)
def read_index_given_before_own_term_commit(
    state: NodeState, leader: Leader, asked: AskedRead
) -> bool:
    """A new leader replies to a follower's request before it has committed an entry of its term.

    Its commit index may be below that of its predecessor.
    """
    return asked.round <= leader.reads.confirmed


def _keeps_indexes(state: NodeState, event: Event, read: ForwardedRead) -> bool:
    return read.index is None and _GIVES_UP(state, event, read)


@control(
    follower_reads.is_reply_for,
    also=((follower_reads.gives_up, _keeps_indexes),),
    rule=FOLLOWERS,
    seen_in="etcd-io/raft, which leaves the waiting to its application",
    bounds=_script("timeout 1, request 1, read 2, timeout 2, request 2"),
)
def follower_read_outlasts_terms(
    state: NodeState, read: ForwardedRead, reply: ReadIndexReply
) -> bool:
    """A follower takes a read index from a leader of an earlier term, and keeps it even while it
    stands for election and leads.

    The index covers all that was committed when the read began. No later event changes that.
    """
    return read.index is None and reply.id >= read.request
