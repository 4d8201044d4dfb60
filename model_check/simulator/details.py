"""Coverage features that tell a random search whether a step is of a new kind.

The *details* of a step make finer distinctions than its situation. The search counts them and
prefers steps with rare details; they are never checked or reported. Each public ``of_`` function
gives the details of one aspect: the server, its outstanding writes, the event, or a leader's
followers.

A detail is a small tuple that begins with its name, and holds no term or index. Only its equality
with other details matters, so nothing reads its fields. For example, ``("tail", 2, False, True)``
says that a server has two or more uncommitted entries, has committed nothing of its term, and has
an entry of its term.

Details use only what every implementation shows, and `Evidence`: what the checker has inferred from
a server's earlier messages. Its ``reads`` count *rounds*, the numbered heartbeats that confirm
reads: the last round ``sent``, and the last that a quorum has ``confirmed``. `unmatched` returns
why a log lacks an entry, or an empty string.
"""

from collections.abc import Hashable, Iterator, Sequence

from model_check.raft.situations import end_of, unmatched
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ChangeRequest,
    Compact,
    Follower,
    InstallSnapshot,
    Leader,
    Log,
    Members,
    Message,
    NodeId,
    NodeState,
    Receive,
    RequestVote,
    TransferRequest,
)
from spec.observation.events import ObservedEvent
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import disk_of


def of_server(
    node: NodeId, state: NodeState, evidence: Evidence, led_with: Log | None
) -> Iterator[Hashable]:
    """The details of a server's log, contact with a leader, reads, lease and membership.

    ``led_with`` is the log with which the server last stepped down as leader.
    """
    role = state.role
    log = state.log
    term = state.current_term
    committed = state.commit_index
    uncommitted = min(log.last_index - committed, 2)
    yield "tail", uncommitted, log.term_at(committed) == term, log.last_term == term
    yield "log", not log.entries, committed > log.snapshot_index
    if led_with is not None:  # A former leader may wrongly keep state from its time in office.
        yield "has led", unmatched(led_with.last_index, led_with.last_term, log)
    lease = evidence.lease
    reads = evidence.reads
    if isinstance(role, Follower):
        # A follower is bound while it has promised a leader not to vote, which gives the lease.
        is_bound = lease is not None and lease.promised_term is not None
        yield "contact", role.in_contact, role.leader is None, state.voted_for is None, is_bound
    elif isinstance(role, Leader) and reads is not None:
        yield (
            "reads",
            len({read.round for read in reads.pending[-2:]}),
            reads.sent > reads.confirmed,
        )
        if lease is not None and reads.confirmed > lease.expired:
            # Count the changes of the voters, up to two, since a quorum last renewed the lease.
            changes = (
                reads.confirmed <= round_number
                for round_number in (reads.confirmed_at_change, reads.revoked)
            )
            yield "lease", lease.has_transferred, sum(changes), log.term_at(committed) == term
    if members := members_in(log):
        last = log.configuration_index(log.last_index)
        # Whether the last configuration, and the one before it, are entries after the snapshot.
        held = last > log.snapshot_index, log.configuration_index(last - 1) > log.snapshot_index
        yield (
            "members",
            _membership_of(node, members),
            bool(members.outgoing),
            len(members.voters) == 1,
        )
        yield "configurations", held, last > committed
        if isinstance(role, Leader) and role.transferee is not None:
            yield "transferee", _membership_of(role.transferee, members)


def of_backlogs(state: NodeState, unapplied: int) -> Iterator[Hashable]:
    """A detail if an outstanding disk write was overtaken: by other entries, a snapshot or a later
    term. ``unapplied`` is the number of items that wait for the apply thread."""
    log = state.log
    disk = disk_of(state)
    if disk is not None and disk.writes:
        durable = disk.durable
        written = disk.writes[0].persistent.log
        is_replaced = unmatched(written.last_index, written.last_term, log)
        has_snapshot = log.snapshot_index > durable.log.snapshot_index
        has_entries = written.last_index > durable.log.last_index
        is_outdated = has_entries and durable.current_term < state.current_term
        if is_replaced or has_snapshot or is_outdated:
            yield (
                "unwritten",
                is_replaced,
                has_snapshot,
                is_outdated,
                has_snapshot and unapplied > 0,
            )


def members_in(log: Log) -> Members | None:
    """The last configuration in ``log``; None if the cluster has fixed members."""
    return log.members_at(log.last_index) if log.snapshot_members else None


def _membership_of(node: NodeId, members: Members) -> tuple[bool, bool, bool]:
    """Whether ``node`` is a voter, an outgoing voter of a joint configuration, and a learner."""
    return node in members.voters, node in members.outgoing, node in members.learners


def of_event(
    state: NodeState, evidence: Evidence, members: Members | None, event: ObservedEvent
) -> tuple[Hashable, ...]:
    """The details of ``event`` at a server whose log names ``members``."""
    if isinstance(event, Receive):
        sender = "sender", members and _membership_of(event.message.source, members)
        return sender, _message_detail(event.message, state, evidence)
    if not isinstance(state.role, Leader) or members is None:
        return ()
    match event:
        case ChangeRequest(new):
            outgoing = bool(members.outgoing), bool(new.outgoing), new.outgoing == members.voters
            is_idle = state.log.configuration_index(state.log.last_index) <= state.commit_index
            is_settled = state.log.term_at(state.commit_index) == state.current_term
            changed = min(len(new.voters ^ members.voters), 2)
            return (("change", is_idle and (outgoing, changed, is_settled)),)
        case TransferRequest(target):
            return (("target", _membership_of(target, members)),)
        case Compact(index):
            return (("members of the snapshot", state.log.members_at(index) == members),)
        case _:
            return ()


def _message_detail(message: Message, state: NodeState, evidence: Evidence) -> Hashable:
    """The detail of a message, relative to its receiver: for example, whether an AppendEntries has
    a higher commit index. None for a kind of message without details."""
    log = state.persistent.log
    committed = state.commit_index
    if isinstance(message, AppendEntries):
        first = message.prev_log_index
        claimed = message.leader_commit
        end = first + len(message.entries)
        is_tail_older = (log.term_at(end + 1) or message.term) < message.term
        commits = claimed > committed, claimed > end
        return "entries", commits, is_tail_older, first == 0, end > first + 1
    if isinstance(message, AppendEntriesReply):
        reads = evidence.reads
        number = message.round
        hint = message.hint
        # A reply with round 0 answers no numbered heartbeat. An open round can still confirm reads.
        is_open = reads and (reads.confirmed < number <= reads.sent, bool(reads.pending))
        hints = hint and (hint.term is None, hint.index > committed + 1)
        return "reply", number and is_open, hints
    if isinstance(message, RequestVote):
        return "transfer", message.by_transfer
    if isinstance(message, InstallSnapshot):
        index = message.last_included_index
        return "snapshot", end_of(index, log), message.members == log.members_at(index)
    return None


def of_followers(node: NodeId, states: Sequence[NodeState], evidence: Evidence) -> list[Hashable]:
    """The distinct details of how the other servers' logs relate to the log of the leader ``node``.

    The leader may not know these facts, but they decide how its next messages are handled.
    """
    leader = states[node - 1]
    acknowledged = dict(evidence.match_index.pairs)
    log = leader.log
    committed = leader.commit_index
    term = log.term_at(committed) or 0
    found: dict[Hashable, None] = {}
    for other, follower in enumerate(states, start=1):
        if other != node:
            stored = follower.persistent
            detail = (
                "follower",
                unmatched(committed, term, stored.log),
                stored.log.last_index > committed,
                (follower.commit_index < committed) + (follower.commit_index < log.snapshot_index),
                acknowledged.get(other, 0) < committed,
                stored.current_term > leader.persistent.current_term,
            )
            found[detail] = None
    return [*found]
