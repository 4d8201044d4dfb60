"""Planted bugs (mutants) in ReadIndex reads (§8; dissertation §6.4), and legal variants.

Such a read bypasses the log. The leader waits for a commit in its term, notes its commit index,
confirms its leadership by a round of heartbeats, and answers once it has applied that index. The
bugs skip or weaken one of these steps.
"""

from dataclasses import replace
from functools import partial

from model_check.raft.bounds import following
from model_check.raft.mutants.mutant import control, mutant, with_messages
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Config,
    Index,
    InstallSnapshot,
    Leader,
    NodeState,
    ReadReady,
    ReadRequest,
    Transition,
    replication,
)
from raft_ref.extensions import reads
from raft_ref.types import Reads, Round, WaitingRead

OWN_TERM = "Reads, step 1: wait until an entry of the current term is committed (dissertation §6.4)"
INDEX = "Reads, steps 2 and 4: answer at the commit index, once it is applied (dissertation §6.4)"
ROUND = "Reads, step 3: a majority answers a new round of heartbeats (dissertation §6.4)"

_COUNT_ANSWERS = reads.count_answers
_HANDLE_READ_REQUEST = reads.handle_read_request
_HAS_COMMITTED_IN_TERM = reads.has_committed_in_term
_IS_READY = reads.is_ready
_NUMBER_HEARTBEATS = reads.number_heartbeats
_RECORD_ANSWER = reads.record_answer

_script = partial(following, reads="index")
NEW_LEADER = _script("timeout 1, request 1, timeout 2, read 2")
DEPOSED = _script("timeout 1, request 1, timeout 2, request 2, read 1")
TWO_ENTRIES = _script("timeout 1, request 1, request 1, read 1")
ELECTED_AGAIN = _script(
    "timeout 1, read 1, restart 1, timeout 1, request 1, timeout 2, request 2, read 1"
)

wrong_read = partial(mutant, expected="LinearizableReads")
unconfirmed = partial(wrong_read, rule=ROUND, breaks="READ-CONFIRMED", bounds=DEPOSED)

# --- the index of a read ---------------------------------------------------------------------


@wrong_read(
    reads.handle_read_request,
    rule="Clients send all of their requests to the leader (§8)",
    breaks="READ-LEADER",
    bounds=_script("timeout 1, request 1, read 2", redirects=True),
)
def follower_answers_read(config: Config, state: NodeState, request: ReadRequest) -> Transition:
    """A follower that knows a leader answers a read from its own state machine.

    It learns of a commit later than the leader's client does.
    """
    if replication.known_leader(state) is not None:
        return Transition(state, (ReadReady(request.id, state.last_applied),))
    return _HANDLE_READ_REQUEST(config, state, request)


@wrong_read(
    reads.has_committed_in_term,
    rule=OWN_TERM,
    breaks="READ-OWN-TERM",
    seen_in=("etcd#7331", "tikv#6340", "redisraft#22", "nebula#1756"),
    bounds=NEW_LEADER,
)
def read_before_own_term_commit(state: NodeState) -> bool:
    """A new leader answers reads before it has committed an entry of its term.

    It holds all committed entries, but does not know yet which they are.
    """
    return True


def _at_once(state: NodeState) -> bool:
    return True


@wrong_read(
    reads.read_index,
    also=((reads.has_committed_in_term, _at_once),),
    rule=OWN_TERM,
    breaks="READ-APPLIED",
    seen_in="redpanda#5025",
    bounds=NEW_LEADER,
)
def new_leader_reads_inherited_entries(state: NodeState) -> Index:
    """A new leader takes its entries of earlier terms for final, and shows them to reads.

    Until it commits an entry of its term, another leader may replace them.
    """
    return max(state.last_applied, state.log.last_index_of(state.current_term - 1))


@wrong_read(
    reads.read_index, rule=INDEX, breaks="READ-INDEX", seen_in="tikv#9239", bounds=TWO_ENTRIES
)
def read_at_older_commit_index(state: NodeState) -> Index:
    """A leader checks the term at its commit index, but answers at an older one: its term's first.

    The read misses writes that the same leader has already acknowledged.
    """
    return min(state.last_applied, state.log.first_index_of(state.current_term))


@wrong_read(
    reads.read_index,
    rule=INDEX,
    breaks="READ-APPLIED",
    seen_in="redpanda#14794",
    bounds=TWO_ENTRIES,
)
def read_sees_uncommitted_entries(state: NodeState) -> Index:
    """A leader shows its whole log to a read, beyond the entries that a majority holds.

    The client sees a write that may still be lost.
    """
    return state.log.last_index


# --- confirming leadership -------------------------------------------------------------------


@unconfirmed(
    reads.is_ready, seen_in=("xraft#40 (SandTable Xraft-KV#1)", "etcd 0.4 and Consul (Jepsen)")
)
def read_without_round(state: NodeState, reads: Reads, read: WaitingRead) -> bool:
    """A leader answers a read without waiting for a round of heartbeats.

    It may have been deposed, and its successor may have committed more.
    """
    return _HAS_COMMITTED_IN_TERM(state)


@unconfirmed(reads.count_answers, seen_in="async-raft#143")
def read_quorum_off_by_one(config: Config, state: NodeState, reads: Reads) -> Reads:
    """Half of the servers, rounded down, confirm a round.

    In a cluster of three, the leader confirms itself.
    """
    rounds = sorted([reads.round, *reads.answered.values()], reverse=True)
    needed = max(len(config.servers) // 2, 1)
    return replace(reads, confirmed=max([reads.confirmed, *rounds[needed - 1 :]]))


@unconfirmed(
    reads.begin_round,
    seen_in=("etcd#20418", "etcd-io/raft#397"),
    bounds=_script("timeout 1, request 1, read 1, timeout 2, request 2, read 1", max_rounds=2),
)
def round_number_reused(config: Config, state: NodeState, reads: Reads) -> Reads:
    """All rounds of a leader have the same number, as a retried read has the same context.

    A late answer to an earlier round confirms the new one.
    """
    return _COUNT_ANSWERS(config, state, Reads(reads.waiting, round=1))


@unconfirmed(reads.record_answer)
def any_reply_confirms_read(
    config: Config, state: NodeState, reply: AppendEntriesReply
) -> NodeState:
    """A leader counts every reply that arrives after a read, whichever request it answers.

    The follower may have sent it before the read began, and voted for another server since.
    """
    if isinstance(state.role, Leader):
        reply = replace(reply, round=state.role.reads.round)
    return _RECORD_ANSWER(config, state, reply)


@unconfirmed(reads.echoed_round, breaks="READ-ROUND", bounds=ELECTED_AGAIN, eager=True)
def stale_round_echoed(state: NodeState, request: AppendEntries) -> Round:
    """A follower repeats the round of a request of an earlier term in its rejection.

    The rejection carries the current term. If the sender leads that term, too, it takes it for an
    answer to its new round of the same number.
    """
    return request.round


# --- controls --------------------------------------------------------------------------------


@control(
    reads.has_committed_in_term,
    rule=OWN_TERM,
    bounds=_script("timeout 1, request 1, heartbeat 1, timeout 2, reads"),
)
def read_once_inherited_is_committed(state: NodeState) -> bool:
    """A new leader answers reads as soon as all entries of earlier terms in its log are committed.

    It holds all committed entries, so it then needs no entry of its own term to know them.
    """
    return state.commit_index >= state.log.last_index_of(state.current_term - 1)


@control(
    reads.is_ready,
    rule=ROUND,
    bounds=_script("timeout 1, request 1, read 1, timeout 2, request 2, read 1", max_rounds=2),
)
def reads_wait_for_last_round(state: NodeState, reads: Reads, read: WaitingRead) -> bool:
    """A leader answers its waiting reads together, once its last round is confirmed.

    A later round confirms a read as well as its own does.
    """
    return _IS_READY(state, reads, replace(read, round=reads.round))


@control(
    reads.number_heartbeats,
    rule=ROUND,
    seen_in=("RedisLabs/raft, on purpose: msg_id", "MicroRaft, on purpose: querySequenceNumber"),
    bounds=_script("timeout 1, request 1, compact 1, read 1, heartbeat 1", snapshots=True),
)
def snapshot_has_a_round(config: Config, heartbeats: Transition) -> Transition:
    """A snapshot that is sent in place of a heartbeat has a round, and its answer confirms reads.

    That answer shows just as well that the follower is still in the leader's term.
    """
    numbered = _NUMBER_HEARTBEATS(config, heartbeats)
    leader = numbered.state.role
    if not isinstance(leader, Leader) or leader.reads.confirmed == leader.reads.round:
        return numbered
    return with_messages(numbered, InstallSnapshot, partial(replace, round=leader.reads.round))
