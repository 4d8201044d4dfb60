"""Looks ahead in a *trace*, a real Raft's log of its steps, for values that a step's lines omit.

The checker must try every possible value of an omitted field. Later lines, and those of other
servers, often leave only a few.

A trace is read to its end before it is checked, so many omitted values need not be guessed.
`Lookahead.upcoming` summarises the rest of a server's steps as an `Upcoming`, which is computed
backwards from the last step. For example, if a leader's next line sends entries up to 9, its log
must reach 9 by then, and `candidates` tries that length. `Lookahead.entry` finds an entry that any
line of any server shows.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import assert_never

from msgspec import UNSET, UnsetType

from model_check.trace.promises import last_index
from model_check.trace.spilling import SpillingDict, SpillingList
from model_check.trace.steps import (
    ElidedEntries,
    LogBase,
    MessageArrival,
    ObservedMessage,
    OpaqueMessage,
    Place,
    Shutdown,
    Start,
    TraceStep,
    UnmodelledEvent,
    term_of,
)
from model_check.trace.whole import PackedSteps, Trace, unpacked
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ApplyTurn,
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    Index,
    InstallSnapshot,
    LeaseExpired,
    NodeId,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    ReadIndex,
    ReadIndexReply,
    ReadRequest,
    RequestTimeout,
    RequestVote,
    RequestVoteReply,
    Restart,
    Term,
    TimeoutNow,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.disk import WriteCompleted

MAX_ENDS = 8
"""The number of future ends of a server's log that are remembered: the nearest, and the highest."""


@dataclass(frozen=True, slots=True)
class Upcoming:
    """The observations of a server from some step on."""

    commit_index: Index | None = None
    """The commit index that is observed next, in this step or later but before a crash."""
    base: Index | None = None
    """The snapshot index that is observed next, in this step or later but before a crash."""
    committed: Index = 0
    """The next commit index that the server's state or outputs imply, in this step or later. If a
    crash comes first: the highest index applied after the crash, which the server may have known to
    be committed before it."""
    applied: Index = 0
    """The highest index that the server applies in this step or later."""
    log_ends: tuple[Index, ...] = ()
    """After this step: the indexes that its log must have reached, until its end is observed."""
    log_hints: tuple[Index, ...] = ()
    """Indexes that the log must have reached after this step if the server accepted the requests
    that arrive, until the log's end is observed."""
    current_term: Term | None = None
    """The next term that the server shows, in this step or later."""
    next: TraceStep | None = None
    """The step after this one."""

    def may_end_leadership(self, term: Term) -> bool:
        """Whether a leader of ``term`` may cease to lead in the next step."""
        if self.next is None:
            return False
        next_term = self.next.observed.current_term
        role = self.next.observed.role
        match self.next.cause:
            case Restart() | ElectionTimeout() | QuorumCheck() | Shutdown():
                return True
            case MessageArrival(message) if term_of(message) > term:
                return True
            case (
                Start()
                | HeartbeatTimeout()
                | ClientRequest()
                | MessageArrival()
                | WriteCompleted()
                | ContactLost()
                | TransferRequest()
                | TransferTimeout()
                | Compact()
                | ReadRequest()
                | LeaseExpired()
                | ChangeRequest()
                | ApplyTurn()
                | RequestTimeout()
                | UnmodelledEvent()
            ):
                pass
        is_later = not isinstance(next_term, UnsetType) and next_term > term
        return is_later or role not in (UNSET, "leader")

    @property
    def next_log_start(self) -> Index:
        """The last index that the next step keeps, which the log must therefore have reached."""
        log = UNSET if self.next is None else self.next.observed.log
        return 0 if isinstance(log, UnsetType) else log.start - 1


class Lookahead:
    """For each step of a trace, the observations in the rest of it."""

    def __init__(self, trace: Trace) -> None:
        self._steps = trace.steps
        self._latest: dict[NodeId, tuple[Place, Upcoming]] = {}
        self._upcoming = {
            server: _forwards(steps) for server, steps in trace.steps.by_server.items()
        }

    def upcoming(self, step: TraceStep) -> Upcoming:
        """The observations of the server from ``step`` on. Its steps must come in their order."""
        latest = self._latest.get(step.server)
        if latest is None or latest[0] != step.place:
            latest = next(each for each in self._upcoming[step.server] if each[0] == step.place)
            self._latest[step.server] = latest
        return latest[1]

    def entry(self, index: Index, term: Term) -> Entry | None:
        """The entry with this index and term, if it was observed anywhere.

        Logs that agree on both hold the same entry (Log Matching, §5.3). If a trace shows two, this
        is the first.
        """
        return self._entries.get((index, term))

    @cached_property
    def _entries(self) -> SpillingDict[tuple[Index, Term], Entry]:
        found: SpillingDict[tuple[Index, Term], Entry] = SpillingDict()
        for step in self._steps:
            for index, entry in _observed_entries(step):
                found.setdefault((index, entry.term), entry)
        return found


def _forwards(steps: SpillingList[TraceStep | PackedSteps]) -> Iterator[tuple[Place, Upcoming]]:
    """Yield the place and the `Upcoming` of each step of one server, in order.

    An `Upcoming` can only be computed backwards. To save memory, a first pass keeps one for the end
    of each page, and the others are computed again when their page is reached.
    """
    after: SpillingDict[int, Upcoming] = SpillingDict(in_memory=2)
    after[steps.pages - 1] = Upcoming()
    for page in range(steps.pages - 1, 0, -1):
        after[page - 1], _ = _backwards([*unpacked(steps.page(page))], after[page])
    for page in range(steps.pages):
        _, found = _backwards([*unpacked(steps.page(page))], after[page])
        yield from reversed(found)


def _backwards(
    steps: Sequence[TraceStep], later: Upcoming
) -> tuple[Upcoming, list[tuple[Place, Upcoming]]]:
    """Return the `Upcoming` before ``steps``, and the `Upcoming` of each step, the last first."""
    found = []
    for step in reversed(steps):
        upcoming = _from_step_on(step, later)
        found.append((step.place, upcoming))
        later = _before_step(step, upcoming)
    return later, found


def _from_step_on(step: TraceStep, later: Upcoming) -> Upcoming:
    """Return ``later`` with the observations of ``step`` added."""
    seen = step.observed
    if not isinstance(seen.commit_index, UnsetType):
        later = replace(later, commit_index=seen.commit_index)
    if isinstance(seen.base, LogBase):
        later = replace(later, base=seen.base.index)
    later = replace(later, committed=max(committed_by(step), default=later.committed))
    indexes = (applied.index for applied in step.applied)
    later = replace(later, applied=max((later.applied, *indexes)))
    terms = [term_of(sent.message) for sent in step.sent]
    if not isinstance(seen.current_term, UnsetType):
        terms = [seen.current_term]
    return replace(later, current_term=max(terms)) if any(terms) else later


def _before_step(step: TraceStep, upcoming: Upcoming) -> Upcoming:
    """Return ``upcoming``, which belongs to ``step``, as the previous step sees it."""
    seen = step.observed
    ends = upcoming.log_ends
    hints = upcoming.log_hints
    if (seen.log, seen.last_log_index) != (UNSET, UNSET):
        ends = hints = ()  # this step shows where the log ends, so later steps add nothing
    is_crash = isinstance(step.cause, Restart)
    return replace(
        upcoming,
        commit_index=None if is_crash else upcoming.commit_index,
        base=None if is_crash else upcoming.base,
        committed=upcoming.applied if is_crash else upcoming.committed,
        log_ends=_rising(log_ends(step), ends),
        log_hints=tuple(dict.fromkeys((*log_hints(step), *hints)))[:MAX_ENDS],
        next=step,
    )


def _rising(soon: Iterable[Index], later: Iterable[Index]) -> tuple[Index, ...]:
    """The strictly increasing subsequence of ``sorted(soon)`` followed by ``later``, cut to the
    first values and the highest, `MAX_ENDS` in all. For example, (5, 3) and (4, 7) give (3, 5,
    7)."""
    rising: list[Index] = []
    for end in (*sorted(soon), *later):
        if end > max(rising, default=0):
            rising.append(end)
    return tuple(rising if len(rising) <= MAX_ENDS else (*rising[: MAX_ENDS - 1], rising[-1]))


def committed_by(step: TraceStep) -> Iterator[Index]:
    """Indexes up to which the server must consider entries committed after a step."""
    if not isinstance(step.observed.commit_index, UnsetType):
        yield step.observed.commit_index
    yield from (applied.index for applied in step.applied)
    if isinstance(step.cause, Compact) and step.cause.index:
        yield step.cause.index
    claimed = (committed_in(sent.message) for sent in step.sent)
    yield from (index for index in claimed if index is not None)


def committed_in(message: ObservedMessage) -> Index | None:
    """The index up to which a message says that entries are committed, if it does."""
    match message:
        case AppendEntries(leader_commit=index) | InstallSnapshot(last_included_index=index):
            return index
        case ElidedEntries(request):
            return request.leader_commit
        case RequestVote() | RequestVoteReply() | AppendEntriesReply() | OpaqueMessage():
            return None
        case PreVote() | PreVoteReply() | TimeoutNow() | ReadIndex() | ReadIndexReply():
            return None  # a read index may be committed only later
        case _:
            assert_never(message)


def log_ends(step: TraceStep) -> Iterator[Index]:
    """Indexes that the server's log must have reached in a step."""
    seen = step.observed
    if not isinstance(seen.log, UnsetType):
        yield seen.log.start - 1
        yield seen.log.start - 1 + len(seen.log.entries)
    if not isinstance(seen.last_log_index, UnsetType):
        yield seen.last_log_index
    if isinstance(seen.base, LogBase):
        yield seen.base.index
    if isinstance(step.cause, WriteCompleted):
        yield last_index(step.stored) or 0
    # A step may have very many outputs. The log has reached the highest index of them all.
    yield max(committed_by(step), default=0)
    yield max((end_of(sent.message) for sent in step.sent), default=0)
    match _received(step):
        case AppendEntriesReply(success=True, match_index=index):
            yield index
        case RequestVote() | RequestVoteReply() | AppendEntries() | AppendEntriesReply():
            pass
        case ReadIndex() | ReadIndexReply():
            pass
        case InstallSnapshot():
            pass  # it is sent to a log that is too short
        case PreVote() | PreVoteReply() | TimeoutNow() | ElidedEntries() | OpaqueMessage() | None:
            pass


def log_hints(step: TraceStep) -> Iterator[Index]:
    """Indexes that the server's log must have reached, unless it rejects the request received."""
    match _received(step):
        case AppendEntries(prev_log_index=index) | ElidedEntries(
            AppendEntries(prev_log_index=index)
        ):
            yield index
        case InstallSnapshot(last_included_index=index):
            yield index
        case RequestVote() | RequestVoteReply() | AppendEntriesReply() | OpaqueMessage() | None:
            pass
        case PreVote() | PreVoteReply() | TimeoutNow() | ReadIndex() | ReadIndexReply():
            pass


def _received(step: TraceStep) -> ObservedMessage | None:
    return step.cause.message if isinstance(step.cause, MessageArrival) else None


def end_of(message: ObservedMessage) -> Index:
    """The index that the log of the sender of a message must have reached."""
    match message:
        case ElidedEntries(request, count):
            return request.prev_log_index + count
        case AppendEntries():
            return message.prev_log_index + len(message.entries)
        case RequestVote() | PreVote():
            return message.last_log_index
        case InstallSnapshot():
            return message.last_included_index
        case AppendEntriesReply(success=True):
            return message.match_index
        case RequestVoteReply() | AppendEntriesReply() | OpaqueMessage():
            return 0
        case PreVoteReply() | TimeoutNow() | ReadIndex() | ReadIndexReply():
            return 0
        case _:
            assert_never(message)


def _observed_entries(step: TraceStep) -> Iterator[tuple[Index, Entry]]:
    """The entries that a step shows, with their indexes."""
    for message in (*(sent.message for sent in step.sent), _received(step)):
        if isinstance(message, AppendEntries):
            yield from enumerate(message.entries, start=message.prev_log_index + 1)
    for log in (step.observed.log, step.stored.log):
        if not isinstance(log, UnsetType):
            yield from enumerate(log.entries, start=log.start)
    for applied in step.applied:
        if not isinstance(applied.entry, UnsetType):
            yield applied.index, applied.entry
