"""Works out what a crash may undo at a Raft server that does not report what it has stored.

A check must not report a restart that loses only such changes, and must report any further loss.

Figure 2 asks for a write before a response, not after every change. So a crash may lose a term, a
vote or an entry on which no message and no commit has depended. The conditions are those of an
asynchronous disk (`spec.extensions.disk.rules`), except that every message other than a refusal
depends on its term.

`losable_after` follows the steps of one server. At a restart, `acknowledged_at` gives the state
from which the properties and rules check that step.
"""

from collections.abc import Hashable, Iterable, Iterator
from typing import NamedTuple

from raft_ref.events import Apply, Receive, Restart
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    LeaderRequest,
    Message,
    PreVoteReply,
    RequestVote,
    RequestVoteReply,
    as_append_entries,
    proposes_term,
)
from raft_ref.types import (
    Candidate,
    Index,
    IndexMap,
    Leader,
    Log,
    Members,
    NodeId,
    NodeState,
    PersistentState,
    Role,
    Term,
)
from spec.extensions.disk.faults import left_by_damage
from spec.observation.events import (
    HarmlessMessage,
    ObservedEvent,
    TermlessHeartbeat,
    may_bring_evidence,
)
from spec.observation.extensions.disk import (
    Acknowledged,
    ReportedState,
    last_common_index,
    storage_of,
)
from spec.observation.extensions.pulling import LastEntryReply
from spec.observation.observed_step import ShutDown
from spec.property_forms import Step

type _Vote = tuple[Term, NodeId | None]


class HeldLog(NamedTuple):
    """A log that was in memory. A crash may leave any prefix that reaches the index ``least``."""

    log: Log
    least: Index

    def may_leave(self, recovered: Log) -> bool:
        """Return whether ``recovered`` is such a prefix, with any base."""
        return self.least <= recovered.last_index <= last_common_index(self.log, recovered)


class Losable(NamedTuple):
    """The states that a crash may leave. None stands for the current state alone."""

    votes: tuple[_Vote, ...]
    """The terms, each with a vote, from the oldest to the current."""
    logs: tuple[HeldLog, ...]
    """The logs, from the oldest to the current."""
    match_index: IndexMap = IndexMap()
    """The highest index that each peer has acknowledged in the current term."""
    committed_by_others: Index = 0
    """The highest index that is known to be committed without this server's copy."""


def has_unreported_disk(state: NodeState) -> bool:
    """Return whether ``state`` is that of another implementation, which does not say what it has
    stored. The core stores every change at once, or shows its disk."""
    return isinstance(state, ReportedState) and state.disk is None


def losable_after[O: Hashable](
    known: Losable | None,
    step: Step[NodeState, ObservedEvent, O],
    sent: Iterable[ObservedEvent],
    servers: int,
) -> Losable | None:
    """Return what a crash may undo after ``step``, if ``known`` says that of the state before it.

    ``sent`` has the arrival of each message that leaves in the step. All ``servers`` vote as long
    as the log names no members.
    """
    before, after = step.before.persistent, step.after.persistent
    if isinstance(step.event, Restart):  # a start that fails shows the memory before the crash
        return known if storage_of(step.after).has_stopped and before == after else None
    if known is None and (before is after or before == after):
        return None
    losable = _with_arrival(_with_changes(known or _nothing_losable(before), after), step.event)
    is_raised = step.after.commit_index > step.before.commit_index
    committed = [step.after.commit_index if is_raised else 0]
    committed += (output.index for output in step.outputs if isinstance(output, Apply))
    for arrival in sent:
        if may_bring_evidence(arrival):
            return None  # a message of an unknown kind may depend on anything
        losable = _with_sent(losable, step.node, arrival)
        committed.append(_announced_commit(arrival))
    losable = _with_commit(losable, max(committed), step.before.commit_index, servers)
    is_single = len(losable.votes) == len(losable.logs) == 1
    return None if is_single and losable.logs[0].least >= after.log.last_index else losable


def acknowledged_at[O: Hashable](
    known: Losable | None, step: Step[NodeState, ObservedEvent, O]
) -> Acknowledged | None:
    """Return the state that the crash may leave and that is most like the recovered state. Return
    None if that is the state before the crash, or if ``step`` is no restart."""
    if not isinstance(step.event, Restart):
        return None
    recovered = step.after.persistent
    nearest = step.before.persistent if known is None else _nearest_state(known, recovered)
    if storage_of(step.before).has_error and has_unreported_disk(step.before):
        losable = known or _nothing_losable(step.before.persistent)
        read = _before_election(step.after, step.before)
        nearest = _after_failed_write(losable, step.before, nearest, read)
    if storage_of(step.after).damaged_from:
        nearest = left_by_damage(nearest, recovered, may_uncover=has_unreported_disk(step.after))
    return None if nearest == step.before.persistent else Acknowledged(nearest)


def _before_election(started: NodeState, crashed: NodeState) -> PersistentState:
    """Return the state that a server has read, without the election that it began or won as it
    started."""
    role = _last_role(started)
    term = started.current_term
    log = started.log
    if not isinstance(role, Candidate | Leader):
        return started.persistent
    inherited = log.truncate_from(log.last_index_of(term - 1) + 1)
    if term > crashed.current_term:
        return PersistentState(term - 1, None, inherited)
    wins = isinstance(role, Leader) and not isinstance(_last_role(crashed), Leader)
    if wins and crashed.log.last_term < term:
        return PersistentState(term, started.voted_for, inherited)
    return started.persistent


def _last_role(state: NodeState) -> Role | None:
    """Return the role of a running server, or the role in which a disk fault has stopped it."""
    return state.role.stopped_as if isinstance(state.role, ShutDown) else state.role


def _after_failed_write(
    known: Losable, crashed: NodeState, nearest: PersistentState, recovered: PersistentState
) -> PersistentState:
    """Return ``nearest`` with the parts of ``recovered`` that keep all acknowledged state. A write
    that has failed may have taken effect, although the memory never showed it."""
    term, vote = known.votes[0]
    is_later = recovered.current_term > term or (recovered.current_term == term and vote is None)
    stored = recovered if is_later else nearest
    newest = max(crashed.current_term, recovered.current_term)

    def is_kept(held: HeldLog) -> bool:
        kept = max(last_common_index(held.log, recovered.log), recovered.log.snapshot_index)
        # A later leader may have had the entries replaced, unless they are committed.
        may_be_replaced = (held.log.term_at(held.least) or 0) < newest
        return kept >= (min(held.least, crashed.commit_index) if may_be_replaced else held.least)

    log = recovered.log if any(map(is_kept, known.logs)) else nearest.log
    if stored.current_term < log.last_term and log.entries:  # they must include their term
        return PersistentState(log.last_term, None, log)
    return PersistentState(stored.current_term, stored.voted_for, log)


def _nearest_state(known: Losable, recovered: PersistentState) -> PersistentState:
    log = _nearest_log(known.logs, recovered.log)
    # A write of entries must include their term.
    votes = [vote for vote in known.votes if vote[0] >= max(recovered.current_term, log.last_term)]
    vote = recovered.current_term, recovered.voted_for
    return PersistentState(*(vote if vote in votes else [*votes, known.votes[-1]][0]), log)


def _nearest_log(logs: tuple[HeldLog, ...], recovered: Log) -> Log:
    """Return a log that the crash may leave with the entries of ``recovered``, if possible with its
    base too; otherwise the current log."""
    fitting = [held.log for held in reversed(logs) if held.may_leave(recovered)]
    nearest = min(fitting, key=lambda log: log.base != recovered.base, default=None)
    return logs[-1].log if nearest is None else nearest.truncate_from(recovered.last_index + 1)


def _nothing_losable(state: PersistentState) -> Losable:
    log = HeldLog(state.log, state.log.last_index)
    return Losable(((state.current_term, state.voted_for),), (log,))


def _with_changes(losable: Losable, state: PersistentState) -> Losable:
    """Return ``losable`` with ``state`` as the current state. No state is listed twice, so that a
    server with finitely many states has finitely many values."""
    votes, logs, match_index, committed = losable
    if (vote := (state.current_term, state.voted_for)) != votes[-1]:
        if state.current_term != votes[-1][0]:  # a term may be stored before its vote
            votes = (*votes, (state.current_term, None))
            match_index = IndexMap()
        votes = (*(old for old in dict.fromkeys(votes) if old != vote), vote)
    (last, least) = logs[-1]
    log = state.log
    if log is not last:
        common = last_common_index(last, log)
        held = HeldLog(log, max(min(least, common), log.snapshot_index))
        is_extended = common == last.last_index and log.base == last.base
        logs = (*(old for old in (logs[:-1] if is_extended else logs) if old != held), held)
    return Losable(votes, logs, match_index, committed)


def _with_arrival(losable: Losable, event: ObservedEvent) -> Losable:
    """Return ``losable`` with what ``event`` says about the copies of other servers."""
    reply = event.message if isinstance(event, Receive) else None
    if isinstance(reply, AppendEntriesReply):
        if not reply.success or reply.term != losable.votes[-1][0]:
            return losable
        match_index = losable.match_index.raised(reply.source, reply.match_index)
        return losable._replace(match_index=match_index)
    if (committed := _announced_commit(event)) > losable.committed_by_others:
        return losable._replace(committed_by_others=committed)
    return losable


def _announced_commit(arrival: ObservedEvent) -> Index:
    """Return the commit index in a leader's request; 0 for any other event."""
    if isinstance(arrival, Receive) and isinstance(arrival.message, LeaderRequest):
        return as_append_entries(arrival.message).leader_commit
    return 0


def _with_sent(losable: Losable, sender: NodeId, arrival: ObservedEvent) -> Losable:
    """Return ``losable`` without the states that a message of ``sender`` rules out."""
    if isinstance(arrival, TermlessHeartbeat):
        return _keeping_vote(losable, losable.votes[-1][0], sender)
    if isinstance(arrival, HarmlessMessage):
        return _keeping_vote(losable, arrival.carried_term or 0, None)
    assert isinstance(arrival, Receive)
    if proposes_term(message := arrival.message) or _is_refusal(message):
        return losable
    losable = _keeping_vote(losable, message.term, shown_vote(message))
    if not isinstance(message, AppendEntriesReply):
        return losable
    index = message.match_index
    if isinstance(message, LastEntryReply) and not message.by_observer:
        index = message.last_log_index
    # If the reply is late, a later leader may have replaced some of its entries.
    return _keeping_entries(losable, min(index, losable.logs[-1].log.last_index_of(message.term)))


def _is_refusal(message: Message) -> bool:
    """Return whether ``message`` refuses a vote, a pre-vote or entries. It promises nothing, so a
    crash that takes its term is as if the request had been lost."""
    if isinstance(message, RequestVoteReply | PreVoteReply):
        return not message.vote_granted
    return isinstance(message, AppendEntriesReply) and not message.success


def shown_vote(message: Message) -> NodeId | None:
    """Return the server for which the sender of ``message`` has voted, if the message shows it."""
    if isinstance(message, RequestVoteReply):
        return message.destination if message.vote_granted else None
    return message.source if isinstance(message, RequestVote | AppendEntries) else None


def _keeping_vote(losable: Losable, term: Term, candidate: NodeId | None) -> Losable:
    """Return ``losable`` without the states before ``term``, and before the vote for ``candidate``
    in that term. The rules on votes judge any later change."""
    *earlier, current = losable.votes
    votes = (*(vote for vote in earlier if vote[0] >= term), current)
    if candidate is not None and (term, candidate) in votes:
        votes = votes[votes.index((term, candidate)) :]
    return losable._replace(votes=votes)


def _keeping_entries(losable: Losable, index: Index) -> Losable:
    """Return ``losable`` without the logs that lack one of the current entries up to ``index``."""
    current = losable.logs[-1].log
    index = min(index, current.last_index)
    logs = (
        HeldLog(log, max(least, index))
        for log, least in losable.logs
        if last_common_index(log, current) >= index
    )
    return losable._replace(logs=tuple(logs))


def _with_commit(losable: Losable, index: Index, earlier: Index, servers: int) -> Losable:
    """Return ``losable`` after the server has treated ``index`` as committed, in a step that began
    with the commit index ``earlier``. That needs its own copy, unless a leader has announced the
    commit, or the other holders are a quorum (dissertation §10.2.1)."""
    if index <= losable.committed_by_others:
        return losable
    holders = frozenset(peer for peer, match in losable.match_index.pairs if match >= index)
    log = losable.logs[-1].log
    if all(members.is_quorum(holders) for members in _members_since(log, earlier, servers)):
        return losable._replace(committed_by_others=index)
    return _keeping_entries(losable, index)


def _members_since(log: Log, index: Index, servers: int) -> Iterator[Members]:
    """Yield the members as of ``index``, and those at the end of ``log``. The first are in force if
    a configuration takes effect when it is applied, and the second otherwise."""
    for place in (index, log.last_index):
        yield log.members_at(place) or Members.all_voting(range(1, servers + 1))
