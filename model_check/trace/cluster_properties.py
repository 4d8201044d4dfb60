"""Checks the safety properties of Figure 3 over a *trace*, a real Raft cluster's log of its steps.

These properties, such as Election Safety, relate several servers. The rules for one server's step
are checked elsewhere. A line may omit fields, so each server has several possible states, called
*beliefs*.

`ClusterProperties` remembers the first leader of each term, each server's votes, the first entry
with each index and term, and the first entry committed at each index. A later fact that differs is
a violation. For Leader Completeness, it also keeps the log with which each leader was elected.
Facts come from three sources:

- `update`: the state on which all beliefs about a server agree.
- `show`: the fields that a line states directly, if the server's state is uncertain or a step may
  span several lines.
- `tell`: a message. A server that sends AppendEntries leads the term, and one that grants a vote
  has voted. So two leaders of a term are found even if neither has a line.

A trace is long, so unlike in `spec.properties`, a step looks only at the entries that it changes or
commits, from the last backwards. A snapshot says that its last entry, the *base*, is committed. By
Log Matching, that entry stands for all before it.

A log is a `Chain`, a list linked from its last entry backwards; logs share equal prefixes. A
*deviation* is an allowed difference from the paper, and some let a server change its vote.
"""

from bisect import insort
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from msgspec import UnsetType

from model_check.trace.belief import Belief
from model_check.trace.refusals import changing_a_vote
from model_check.trace.spilling import NumberedDict, SpillingDict
from model_check.trace.steps import (
    ElidedEntries,
    LogBase,
    ObservedFields,
    ObservedMessage,
    TraceStep,
    is_elided,
    is_to_itself,
)
from raft_ref import (
    AppendEntries,
    Entry,
    Index,
    InstallSnapshot,
    NodeId,
    RequestVote,
    RequestVoteReply,
    Term,
)
from spec.describe import entry_text, position_text, servers_text
from spec.monitor.deviations import Deviation
from spec.observation.shared_log import Chain
from spec.properties import (
    ElectionSafety,
    LeaderCompleteness,
    LogMatching,
    SnapshotsAreCommitted,
    StateMachineSafety,
    VoteOncePerTerm,
)


class ChangedVote(NamedTuple):
    """Two votes of a server in one term, in the order in which they were found."""

    term: Term
    voter: NodeId
    first: NodeId
    second: NodeId | None

    def in_any_order(self) -> Iterator[ChangedVote]:
        """This change and its reverse, since messages may overtake each other."""
        yield self
        if self.second is not None:
            yield self._replace(first=self.second, second=self.first)


class PropertyViolation(NamedTuple):
    """A property that is violated, and how."""

    property: str
    explanation: str
    suspected: frozenset[Deviation] | None = None
    """All built-in deviations that may explain it, if these are known."""
    change: ChangedVote | None = None


class LogPosition(NamedTuple):
    """An entry, and the term of the entry before it, which are the same in all logs (§5.3)."""

    entry: Entry
    previous: Term | None
    """None where the entry before it is from before the trace."""


class FirstCommit(NamedTuple):
    """An entry that some server considers committed, and the earliest term in which one did."""

    entry: Entry | LogBase
    term: Term
    since: Index
    """The entries before it are recorded, too, back to this index."""


class LeaderOfTerm(NamedTuple):
    """The log with which a leader was elected."""

    term: Term
    log: Chain


@dataclass(slots=True)
class LastCertain:
    """The last facts about a server that were certain."""

    log: Chain | None = None
    commit_index: Index = 0
    led: Term | None = None
    """The term that it leads; None if it is no leader."""


@dataclass(slots=True)
class ClusterProperties:
    """Checks the cluster-wide properties incrementally, from a record of leaders, votes, entries
    and commits."""

    changes_members: bool = False
    """Whether the members can change. Then a candidate may have no vote to give itself."""
    allowed_changes: set[ChangedVote] = field(default_factory=set)
    """The changes of a vote that a deviation explains, which are not reported again."""
    _leaders: SpillingDict[Term, NodeId] = field(default_factory=SpillingDict)
    _votes: SpillingDict[tuple[Term, NodeId], tuple[NodeId, ...]] = field(
        default_factory=SpillingDict
    )
    _positions: NumberedDict[tuple[Index, Term], LogPosition] = field(default_factory=NumberedDict)
    """For Log Matching: the first entry seen with each index and term."""
    _committed: NumberedDict[Index, FirstCommit] = field(default_factory=NumberedDict)
    """For Leader Completeness: each committed entry, with the earliest term of its commit."""
    _last_committed: Index = 0
    _bases: NumberedDict[Index, Term] = field(default_factory=NumberedDict)
    """The term of each snapshot's last entry."""
    _applied: NumberedDict[Index, Entry] = field(default_factory=NumberedDict)
    """For State Machine Safety: the first entry applied or called committed at each index."""
    _elected: list[LeaderOfTerm] = field(default_factory=list)
    """The leaders, in ascending order of their terms."""
    _last: dict[NodeId, LastCertain] = field(default_factory=dict)

    def update(
        self,
        server: NodeId,
        beliefs: Sequence[Belief],
        *,
        is_durable: bool = True,
        has_led: bool = False,
    ) -> Iterator[PropertyViolation]:
        """Record a step after which ``server`` is in one of ``beliefs``, and yield the violations.

        Only the facts on which all beliefs agree are used. The vote is ignored unless it
        ``is_durable``, since a crash may lose it. ``has_led`` says that the server was leader
        within the step, whatever its role is now.
        """
        last = self._last.setdefault(server, LastCertain())
        logs = {belief.log for belief in beliefs}
        log = logs.pop() if len(logs) == 1 else None
        # The first base of a log may stand for uncommitted entries from before the trace. Only one
        # that an installed snapshot has set is known to be committed.
        is_installed = all(belief.is_installed for belief in beliefs)
        term = max(belief.current_term for belief in beliefs)
        commit_index = min(max(belief.commit_index, belief.base) for belief in beliefs)
        committed_logs = {belief.log.until(commit_index) for belief in beliefs}
        if len(committed_logs) == 1:
            committed = committed_logs.pop()
            known = _shared_length(last.log, log or committed)
            yield from self._log_matching(server, known, log or committed, is_installed)
            last.log = log or committed
            if is_installed and committed.beginning.last_index > last.commit_index:
                yield from self._commit_base(server, committed.beginning, term)
            yield from self._commit(server, min(last.commit_index, known), committed, term)
            last.commit_index = commit_index
        votes = {(belief.current_term, belief.voted_for) for belief in beliefs}
        if is_durable and len(votes) == 1:
            yield from self._vote(term, server, beliefs[0].voted_for)
        # Leadership is recorded only if it is certain: all beliefs agree on the term and role.
        if has_led or len({(belief.current_term, belief.role) for belief in beliefs}) == 1:
            if beliefs[0].role != "leader" and not has_led:
                last.led = None
            else:
                yield from self._lead(term, server)
                if log is not None and last.led != term:
                    yield from self._elect(LeaderOfTerm(term, log))
                    last.led = term

    def show(self, step: TraceStep) -> Iterator[PropertyViolation]:
        """Record the facts that a step's lines state directly, and yield the violations."""
        seen = step.observed
        if seen.role == "leader" and not isinstance(seen.current_term, UnsetType):
            # The server leads the term only if it has voted for itself in it. Otherwise it may be
            # an earlier term's leader that has not stepped down yet.
            vote, *_ = self._votes.get((seen.current_term, step.server)) or (None,)
            if step.server == (vote if isinstance(seen.voted_for, UnsetType) else seen.voted_for):
                yield from self._lead(seen.current_term, step.server)
        applied = [(each.index, each.entry) for each in step.applied]
        applied.extend(_committed_in(seen))
        for index, entry in applied:
            conflict = (
                None if isinstance(entry, UnsetType) else self.apply(step.server, index, entry)
            )
            if conflict is not None:
                yield conflict
        for sent in step.sent:
            yield from self.tell(sent.message)

    def tell(self, message: ObservedMessage) -> Iterator[PropertyViolation]:
        """Record what a message reveals about its sender, and yield the violations. For example, an
        AppendEntries reveals the leader of its term."""
        match message:
            case _ if is_to_itself(message):
                pass  # a crash may still undo what it says
            case AppendEntries():
                yield from self._lead(message.term, message.source)
                count = max(message.leader_commit - message.prev_log_index, 0)
                committed = message.entries[:count]
                for index, entry in enumerate(committed, start=message.prev_log_index + 1):
                    conflict = self.apply(message.source, index, entry)
                    if conflict is not None:
                        yield conflict
            case ElidedEntries(request):
                yield from self._lead(request.term, request.source)
            case InstallSnapshot(last_included_index=index, last_included_term=term):
                yield from self._lead(message.term, message.source)
                if not is_elided(message):
                    yield from self.snapshot(message.source, LogBase(index, term))
            case RequestVote() if not self.changes_members:
                yield from self._vote(message.term, message.source, message.source)
            case RequestVoteReply(vote_granted=True):
                yield from self._vote(message.term, message.source, message.destination)
            case _:
                pass  # an acknowledgement says nothing about a single entry

    def snapshot(self, server: NodeId, base: LogBase) -> Iterator[PropertyViolation]:
        """Record that a server has a snapshot which ends at ``base``, and yield the violations."""
        entry = self._applied.get(base.index)
        first = self._bases.setdefault(base.index, base.term)
        term = first if entry is None else entry.term
        if term != base.term:
            yield PropertyViolation(
                SnapshotsAreCommitted().name,
                f"a snapshot of S{server} ends at {position_text(base.term, base.index)}, where an "
                f"entry of term {term} was considered committed before",
            )

    def apply(self, server: NodeId, index: Index, entry: Entry) -> PropertyViolation | None:
        """Record an entry that a server applies or considers committed; return any violation."""
        first = self._applied.setdefault(index, entry)
        if first == entry:
            term = self._bases.get(index)
            if term is None or term == entry.term:
                return None
            return PropertyViolation(
                SnapshotsAreCommitted().name,
                f"a snapshot ends at {position_text(term, index)}, where S{server} considers "
                f"{entry_text(entry)} committed",
            )
        return PropertyViolation(
            StateMachineSafety().name,
            f"S{server} considers {entry_text(entry)} committed at index {index}, where "
            f"{entry_text(first)} was considered committed before",
        )

    # --- for the fast path (`routine`); after a False, `update` finds the violation again ---

    def matches(self, log: Chain) -> bool:
        """Record the last entry of ``log``. Return False if it may violate Log Matching."""
        assert log.entry is not None
        assert log.parent is not None
        if log.follows_snapshot:
            return False
        position = LogPosition(log.entry, log.parent.last_term)
        return self._positions.setdefault((log.last_index, log.last_term), position) == position

    def commits(self, server: NodeId, before: Index, log: Chain, term: Term) -> bool:
        """Record that ``server`` commits the entries of ``log`` after index ``before``. Return
        False if that may violate a property."""
        # A later leader may lack these entries, which is left to the full check.
        if self._elected and self._elected[-1].term > term:
            return False
        entries = [(each.last_index, entry) for each, entry in log.back_to(before)]
        if any(self.apply(server, index, entry) for index, entry in reversed(entries)):
            return False
        return next(self._commit(server, before, log, term), None) is None

    def has_reached(self, server: NodeId, log: Chain, commit_index: Index) -> None:
        """Set a server's log and commit index after fast-path steps, whose entries and commits
        `matches` and `commits` have already recorded."""
        last = self._last[server]
        last.log = log
        last.commit_index = commit_index

    # --- Log Matching ---

    def _log_matching(
        self, server: NodeId, known: Index, after: Chain, is_installed: bool
    ) -> Iterator[PropertyViolation]:
        for log, entry in after.back_to(known):
            assert log.parent is not None
            is_first = log.follows_snapshot and not is_installed
            position = LogPosition(entry, None if is_first else log.parent.last_term)
            first = self._positions.setdefault((log.last_index, entry.term), position)
            if first.previous is None:  # a snapshot covered it in the log seen first
                self._positions[log.last_index, entry.term] = position
            if problem := _difference(first, position):
                yield PropertyViolation(
                    LogMatching().name,
                    f"S{server} and another server both have an entry of term {entry.term} at "
                    f"index {log.last_index}, but {problem}",
                )
                return

    # --- commits ---

    def _commit(
        self, server: NodeId, before: Index, committed_log: Chain, term: Term
    ) -> Iterator[PropertyViolation]:
        since = committed_log.beginning.last_index
        for log, entry in committed_log.back_to(before):
            conflict = self.apply(server, log.last_index, entry)
            if conflict is not None:
                yield conflict
                return
            first = self._committed.get(log.last_index)
            if first is not None and first.term <= term and first.since <= since:
                return  # nothing is new from here on, such as after a restart
            earliest = term if first is None else min(first.term, term)
            yield from self._record(log.last_index, FirstCommit(entry, earliest, since))

    def _commit_base(self, server: NodeId, log: Chain, term: Term) -> Iterator[PropertyViolation]:
        base = LogBase(log.last_index, log.last_term)
        yield from self.snapshot(server, base)
        if self._committed.get(base.index) is None:
            yield from self._record(base.index, FirstCommit(base, term, base.index))

    def _record(self, index: Index, new: FirstCommit) -> Iterator[PropertyViolation]:
        self._committed[index] = new
        self._last_committed = max(self._last_committed, index)
        yield from self._leaders_without(index, new)

    # --- leaders ---

    def _leaders_without(self, index: Index, committed: FirstCommit) -> Iterator[PropertyViolation]:
        """Leaders of later terms that were elected without an entry that now proves committed."""
        for leader in reversed(self._elected):
            if leader.term <= committed.term:
                return
            if _lacks(leader.log, index, committed.entry):
                yield _incomplete(index, committed, leader)

    def _lead(self, term: Term, server: NodeId) -> Iterator[PropertyViolation]:
        first = self._leaders.setdefault(term, server)
        if first != server:
            yield PropertyViolation(
                ElectionSafety().name,
                f"term {term} has had more than one leader: {servers_text({first, server})}",
            )

    def _elect(self, elected: LeaderOfTerm) -> Iterator[PropertyViolation]:
        insort(self._elected, elected, key=lambda each: each.term)
        yield from self._leader_completeness(elected)

    def leader_of(self, term: Term) -> NodeId | None:
        """The leader of a term, if a line has shown it so far."""
        return self._leaders.get(term)

    def _vote(
        self, term: Term, server: NodeId, candidate: NodeId | None
    ) -> Iterator[PropertyViolation]:
        if candidate is None:
            return
        votes = self._votes.setdefault((term, server), (candidate,))
        if candidate not in votes:
            votes = self._votes[term, server] = (*votes, candidate)
        for first in votes[: votes.index(candidate)]:
            change = ChangedVote(term, server, first, candidate)
            if change in self.allowed_changes:
                continue
            yield PropertyViolation(
                VoteOncePerTerm().name,
                f"S{server} voted for S{first} and for S{candidate} in term {term}",
                changing_a_vote(term, server, self.leader_of(term), first, candidate),
                change,
            )

    def _leader_completeness(self, elected: LeaderOfTerm) -> Iterator[PropertyViolation]:
        """Yield a violation if a new leader lacks an entry committed in an earlier term."""
        index = self._last_committed
        first = None
        # Walk back over the committed entries that the leader lacks, to report the lowest.
        while (each := self._committed.get(index)) and _lacks(elected.log, index, each.entry):
            first = _incomplete(index, each, elected) if each.term < elected.term else first
            index -= 1
        if first is not None:
            yield first


def _shared_length(before: Chain | None, after: Chain) -> Index:
    """The length of the prefix that a server's logs before and after a step share. It is 0 if a
    restart has brought back entries that a snapshot had covered."""
    if before is None or after.beginning.last_index < before.beginning.last_index:
        return 0
    return before.meeting(after)


def _committed_in(seen: ObservedFields) -> Iterator[tuple[Index, Entry]]:
    """The entries in a line that are certainly committed, with their indexes.

    A line may show a new commit index beside an old log. But from its first entry of the current
    term on, a log equals the leader's (Log Matching, §5.3).
    """
    if isinstance(seen.log, UnsetType) or isinstance(seen.commit_index, UnsetType):
        return
    entries = seen.log.entries
    if entries and entries[-1].term == seen.current_term:
        number = max(seen.commit_index + 1 - seen.log.start, 0)
        yield from enumerate(entries[:number], start=seen.log.start)


def _difference(one: LogPosition, other: LogPosition) -> str | None:
    """Describe how two logs differ, although they have entries with the same index and term."""
    if one.entry.members != other.entry.members:
        return f"it is {entry_text(one.entry)} in one and {entry_text(other.entry)} in the other"
    if one.entry != other.entry:
        return f"it is {one.entry.payload!r} in one and {other.entry.payload!r} in the other"
    if one.previous != other.previous and None not in (one.previous, other.previous):
        return f"the entry before it is of term {one.previous}, and of term {other.previous}"
    return None


def _lacks(log: Chain, index: Index, entry: Entry | LogBase) -> bool:
    """Whether ``log`` neither has ``entry`` at ``index``, nor covers the index by a snapshot."""
    chain = log.until(index)
    in_snapshot = chain.last_index >= index and chain.entry is None
    held = chain.entry if isinstance(entry, Entry) else LogBase(index, chain.last_term)
    return not in_snapshot and (chain.last_index != index or held != entry)


def _incomplete(index: Index, committed: FirstCommit, elected: LeaderOfTerm) -> PropertyViolation:
    held = elected.log.entry_at(index)
    entry = committed.entry
    lacking = entry_text(entry) if isinstance(entry, Entry) else f"an entry of term {entry.term}"
    return PropertyViolation(
        LeaderCompleteness().name,
        f"{lacking} at index {index} was committed in term {committed.term}, "
        f"but the leader of term {elected.term} was elected with {entry_text(held)} there",
    )
