"""Tells a learner why a Raft server refuses or ignores a message, or does less than expected.

The explorer, in which a reader steps through a run, shows these sentences beside its buttons. A
*mutant* is a Raft with a planted bug.

Each reason names the rule of Raft behind it. It is read off the server's state, so it is true of a
mutant, too; if a mutant refuses for a reason of its own, there is none here.
"""

from collections.abc import Collection
from dataclasses import dataclass

from model_check.stepped.describe import server_name
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Candidate,
    ChangeRequest,
    ClientRequest,
    Compact,
    Config,
    ElectionTimeout,
    Follower,
    HeartbeatTimeout,
    InstallSnapshot,
    Leader,
    Members,
    Message,
    NodeId,
    NodeState,
    Output,
    PreCandidate,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    ReadLost,
    ReadRequest,
    Receive,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    TransferRequest,
    role_name,
)
from raft_ref.disk import ServerEvent, WriteCompleted
from raft_ref.election import is_up_to_date
from raft_ref.extensions.contact import has_leader
from raft_ref.extensions.leases import protects_lease
from raft_ref.extensions.reads import has_committed_in_term
from raft_ref.replication import is_consistent
from raft_ref.types import Reads
from spec.rule_forms import Rule
from spec.rules import RULES_BY_ID


@dataclass(frozen=True, slots=True)
class RefusalReason:
    """A sentence, and the rule behind it, if there is one."""

    text: str
    rule: Rule | None = None


@dataclass(frozen=True, slots=True)
class Tally:
    """Counts votes or acknowledgements against the configuration in force at a server."""

    server: NodeId
    members: Members

    def of(self, others: Collection[NodeId]) -> str:
        """Count the server and ``others`` against a quorum, as in "1 of the 2"."""
        new, old = (
            f"{len(half & {self.server, *others})} of the {len(half) // 2 + 1}"
            for half in self.members.halves
        )
        return f"{old} old and {new} new" if self.members.outgoing else new


def _reason(text: str, rule: str | None = None) -> RefusalReason:
    return RefusalReason(text, None if rule is None else RULES_BY_ID[rule])


def reason_for(
    before: NodeState,
    event: ServerEvent,
    after: NodeState,
    sent: tuple[Message, ...],
    tally: Tally,
) -> RefusalReason | None:
    """The reason why a server in state ``before`` does no more on ``event`` than it does.

    ``after`` and ``sent`` are the results of the step.
    """
    match event:
        case Receive(RequestVote()) if not sent and has_leader(before):
            return _reason(f"{_leader_contact(before)}, so it ignores candidates.", "CONTACT-VOTE")
        case Receive(RequestVote() as request):
            is_refused = any(isinstance(m, RequestVoteReply) and not m.vote_granted for m in sent)
            return _why_no_vote(before, request) if is_refused else None
        case Receive(AppendEntries() as request):
            is_rejected = any(isinstance(m, AppendEntriesReply) and not m.success for m in sent)
            return _why_rejected(before, request) if is_rejected else None
        case Receive(RequestVoteReply() as reply):
            return _why_not_elected(before, reply, after, tally)
        case Receive(AppendEntriesReply() as reply):
            return _why_not_committed(before, reply, after, tally)
        case ClientRequest() if not isinstance(before.role, Leader) and after == before:
            return _reason("Only a leader appends commands.", "LOG-SOURCE")
        case _:
            return _reason_of_feature(before, event, after, sent, tally)


def _reason_of_feature(
    before: NodeState,
    event: ServerEvent,
    after: NodeState,
    sent: tuple[Message, ...],
    tally: Tally,
) -> RefusalReason | None:
    match event, before.role, after.role:
        case Receive(PreVote() as request), _, _:
            is_refused = any(isinstance(m, PreVoteReply) and not m.vote_granted for m in sent)
            return _why_no_pre_vote(before, request) if is_refused else None
        case Receive(PreVoteReply()), _, PreCandidate(votes):
            counted = f"It has {tally.of(votes)} pre-votes that it needs."
            return _reason(counted, "PREVOTE-QUORUM")
        case Receive(TimeoutNow(term=term)), _, _ if term < before.current_term and not sent:
            return _reason(_older(term, before), "TRANSFER-STANDS")
        case QuorumCheck(), Leader(active=active), Follower():
            heard = f"Counting itself, it has heard from {tally.of(active)} that it needs."
            return _reason(heard, "QUORUM-CHECK")
        case TransferRequest(), _, Leader(transferee=int(target)) if not sent:
            return _reason(f"S{target} has not acknowledged the whole log yet.", "TRANSFER-TARGET")
        case ClientRequest() | ChangeRequest(), Leader(transferee=int(target)), _ if (
            after == before
        ):
            return _reason(f"It is handing over to S{target}.", "TRANSFER-TARGET")
        case _:
            return None


def reason_of_snapshot_or_read(
    config: Config,
    before: NodeState,
    event: ServerEvent,
    after: NodeState,
    outputs: tuple[Output, ...],
) -> RefusalReason | None:
    """As `reason_for`, where the reason lies in snapshots, reads or leases."""
    keeps_log = before.log == after.log
    match event, after.role:
        case Compact(index), _ if keeps_log and index > before.commit_index:
            return _reason(f"It does not know entry {index} to be committed.", "SNAPSHOT-COMMITTED")
        case Receive(InstallSnapshot(term=term)), _ if keeps_log and term < before.current_term:
            return _reason(_older(term, before), "SNAPSHOT-SOURCE")
        case Receive(InstallSnapshot(last_included_index=index)), _ if (
            keeps_log and index <= before.commit_index
        ):
            return _reason(f"It has already committed entry {index}.", "SNAPSHOT-AHEAD")
        case Receive(message), _ if after == before and protects_lease(config, before, message):
            return _reason(
                "A leader's lease may depend on it, so it stays in its term.", "LEASE-KEPT"
            )
        case ReadRequest(read), _ if ReadLost(read) in outputs:
            return _reason("Only a leader answers reads.", "READ-LEADER")
        case ReadRequest(), Leader(reads=reads):
            return _why_read_waits(config, after, reads)
        case Receive(AppendEntriesReply(round=number)), Leader(reads=reads) if number:
            return _why_read_waits(config, after, reads)
        case _:
            return None


def _why_read_waits(config: Config, state: NodeState, reads: Reads) -> RefusalReason | None:
    if not reads.waiting:
        return None
    read = reads.waiting[-1]
    if not has_committed_in_term(state):
        return _reason(f"Read {read.id} waits for a commit in this term.", "READ-OWN-TERM")
    waits = f"Read {read.id} waits until a majority has answered round {read.round}."
    if reads.has_transferred:
        return _reason(f"It has given up leases for a transfer. {waits}", "LEASE-TRANSFER")
    if config.lease_reads:
        return _reason(f"It has no lease. {waits}", "LEASE-GRANT")
    return _reason(waits, "READ-CONFIRMED")


def _leader_contact(state: NodeState) -> str:
    return "It leads" if isinstance(state.role, Leader) else "It is in contact with its leader"


def _why_no_pre_vote(state: NodeState, request: PreVote) -> RefusalReason | None:
    if request.term <= state.current_term:
        return _reason(f"The server is already in term {state.current_term}.", "REJOIN")
    if has_leader(state):
        return _reason(f"{_leader_contact(state)}.", "PREVOTE-CONTACT")
    return _why_behind(state, request, "PREVOTE-UP-TO-DATE")


def reason_against(state: NodeState, event: ServerEvent) -> RefusalReason:
    """The reason why ``event`` cannot happen to a server in this state."""
    is_leader = isinstance(state.role, Leader)
    match event:
        case ElectionTimeout() if is_leader:
            return _reason("A leader has no election timer.")
        case HeartbeatTimeout() if not is_leader:
            return _reason(f"A {role_name(state.role)} sends no AppendEntries.", "APPEND-LEADER")
        case WriteCompleted():
            return _reason("No write is outstanding.")
        case _:
            return _reason("It is beyond the bounds, or not supported.")


def _older(term: int, state: NodeState) -> str:
    return f"The message is of term {term}, and the server is in term {state.current_term}."


def _why_no_vote(state: NodeState, request: RequestVote) -> RefusalReason | None:
    if request.term < state.current_term:
        return _reason(_older(request.term, state), "VOTE-REQUESTED")
    if request.term == state.current_term and state.voted_for not in (None, request.source):
        given = f"It has voted for {server_name(state.voted_for)} in term {request.term}."
        return _reason(given, "VOTE-ONCE")
    return _why_behind(state, request, "VOTE-UP-TO-DATE")


def _why_behind(
    state: NodeState, request: RequestVote | PreVote, rule: str
) -> RefusalReason | None:
    if not is_up_to_date(state.log, request.last_log_index, request.last_log_term):
        candidates = _entry(request.last_log_index, request.last_log_term)
        voters = _entry(state.log.last_index, state.log.last_term)
        behind = f"The candidate's log ends with {candidates}, the voter's with {voters}."
        return _reason(behind, rule)
    return None


def _why_rejected(state: NodeState, request: AppendEntries) -> RefusalReason | None:
    if request.term < state.current_term:
        return _reason(_older(request.term, state), "FOLLOWER-CURRENT-TERM")
    if not is_consistent(state.log, request.prev_log_index, request.prev_log_term):
        before = _entry(request.prev_log_index, request.prev_log_term)
        return _reason(f"The log does not contain {before}.", "FOLLOWER-PREV-MATCH")
    return None


def _why_not_elected(
    before: NodeState, reply: RequestVoteReply, after: NodeState, tally: Tally
) -> RefusalReason | None:
    # Nothing needs explaining if the reply has changed the server's term, or has elected it.
    if reply.term != before.current_term and after != before:
        return None
    if isinstance(after.role, Leader) and not isinstance(before.role, Leader):
        return None
    if reply.term < before.current_term:
        return _reason(_older(reply.term, before), "ELECT-QUORUM")
    if not isinstance(before.role, Candidate):
        return _reason("The server is not a candidate any more.", "ELECT-CANDIDATE")
    if reply.vote_granted and isinstance(after.role, Candidate):
        votes = tally.of(after.role.votes_granted)
        return _reason(f"It has {votes} votes that it needs.", "ELECT-QUORUM")
    return None


def _why_not_committed(
    before: NodeState, reply: AppendEntriesReply, after: NodeState, tally: Tally
) -> RefusalReason | None:
    if reply.term < before.current_term:
        return _reason(_older(reply.term, before), "COMMIT-QUORUM") if after == before else None
    if not isinstance(after.role, Leader) or not reply.success:
        return None
    index = reply.match_index
    if index <= after.commit_index:
        return None
    holders = frozenset(peer for peer, match in after.role.match_index.items() if match >= index)
    if not tally.members.is_quorum(holders | {tally.server}):
        held = f"{tally.of(holders)} servers that it needs are known to hold entry {index}"
        return _reason(f"Not committed: {held}.", "COMMIT-QUORUM")
    if after.log.term_at(index) != after.current_term:
        held = f"a majority holds {_entry(index, after.log.term_at(index))}"
        return _reason(
            f"Not committed: {held}, but the leader may count only entries of its own term.",
            "COMMIT-CURRENT-TERM",
        )
    return None


def _entry(index: int, term: int | None) -> str:
    return f"entry {index} of term {term}" if index else "no entry"
