"""The steps of servers that a trace shows, as far as they were observed."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from heapq import merge
from typing import TypeAlias, assert_never

from msgspec import UNSET, UnsetType

from model_check.oracle.traces.claims import ALL_CLAIMS, NO_CLAIMS, Claims
from model_check.oracle.traces.reading import Reading
from model_check.oracle.traces.spilling import SpillingList
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Index,
    InstallSnapshot,
    Message,
    NodeId,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    ReadLost,
    ReadReady,
    ReadRequest,
    RequestVote,
    RequestVoteReply,
    RoleName,
    Term,
    TimeoutNow,
)
from raft_ref.event_kinds import (
    EnvironmentEvent,
)
from raft_ref.features import MEMBERSHIP
from raft_ref.types import Members, ReadRequestId
from spec.extensions.reads.rules import read_leader
from spec.extensions.snapshots.rules import snapshot_applied
from spec.rules import rules_of


class TraceError(ValueError):
    """A trace cannot be read. The message says where, what was found, and what was expected."""


class EmptyTrace(TraceError):
    """No line is one of a trace."""


@dataclass(frozen=True, slots=True, order=True)
class Place:
    """The place of a line in a trace."""

    rank: int = field(default=0, kw_only=True)
    """It rises where the number does not: in the next file of a log, and within a line."""
    number: int
    """The number of the line, from 1."""
    file: str = ""
    """The file; empty if the trace has only one."""

    def __str__(self) -> str:
        return f"line {self.number} of {self.file}" if self.file else f"line {self.number}"


# --- messages ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class ElidedEntries:
    """An AppendEntries of which only the number of entries was observed."""

    request: AppendEntries
    """The request without its entries."""
    count: int


@dataclass(frozen=True, slots=True)
class OpaqueMessage:
    """A message of a kind that the rules cannot read."""

    source: NodeId
    destination: NodeId
    kind: str


def elided(request: AppendEntries, count: int) -> AppendEntries | ElidedEntries:
    """A request that had ``count`` entries, given without them."""
    return ElidedEntries(request, count) if count else request


ObservedMessage: TypeAlias = Message | ElidedEntries | OpaqueMessage
"""A message, as far as it was observed."""


ELIDED_TERM: Term = -1
"""The ``last_included_term`` of an InstallSnapshot of which only the index was observed."""


def is_elided(message: ObservedMessage) -> bool:
    """Whether a message must be completed from the log of its sender."""
    if isinstance(message, InstallSnapshot):
        return message.last_included_term == ELIDED_TERM
    return isinstance(message, ElidedEntries)


def source_of(message: ObservedMessage) -> NodeId:
    """The server that a message names as its sender."""
    return endpoints_of(message)[0]


def endpoints_of(message: ObservedMessage) -> tuple[NodeId, NodeId]:
    """The source and the destination of a message."""
    known = message.request if isinstance(message, ElidedEntries) else message
    return known.source, known.destination


def is_to_itself(message: ObservedMessage) -> bool:
    """Whether a server sends a message to itself. That is an internal matter, and no promise."""
    source, destination = endpoints_of(message)
    return source == destination


def term_of(message: ObservedMessage) -> Term:
    """The term in which a message was made; 0 if it is not known."""
    match message:
        case ElidedEntries(request):
            return request.term
        case OpaqueMessage() | PreVoteReply(vote_granted=True):
            return 0
        case PreVote(term=proposed):
            return max(proposed - 1, 0)
        case PreVoteReply() | TimeoutNow() | InstallSnapshot():
            return message.term
        case RequestVote() | RequestVoteReply() | AppendEntries() | AppendEntriesReply():
            return message.term
        case ReadIndex() | ReadIndexReply():
            return message.term
        case _:
            assert_never(message)


# --- events --------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Start:
    """A server starts for the first time, or the trace begins."""


@dataclass(frozen=True, slots=True)
class Shutdown:
    """A server stops, such as one that was removed. Until it restarts, it owes no answer."""


@dataclass(frozen=True, slots=True)
class MessageArrival:
    """A message arrives."""

    message: ObservedMessage
    digest: str = ""
    """Identifies the message if more was observed of it than ``message`` holds. It is the same
    where the message is sent."""


@dataclass(frozen=True, slots=True)
class UnmodelledEvent:
    """Something happens that the rules do not cover."""

    feature: str


Cause: TypeAlias = Start | Shutdown | EnvironmentEvent | MessageArrival | UnmodelledEvent
"""The cause of a step."""


# --- states --------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class LogChange:
    """An observed log: as before up to ``start``, and from there on exactly these entries."""

    start: Index
    entries: tuple[Entry, ...] = ()


@dataclass(frozen=True, slots=True)
class LogBase:
    """The last entry that a snapshot has replaced."""

    index: Index
    term: Term
    members: Members | None = field(default=None, compare=False)
    """The members as of that entry, if they were observed and can change."""


@dataclass(frozen=True, slots=True)
class ObservedFields:
    """The state of a server after a step, as far as it was observed; `UNSET` where it was not."""

    current_term: Term | UnsetType = UNSET
    voted_for: NodeId | UnsetType | None = UNSET
    role: RoleName | UnsetType = UNSET
    commit_index: Index | UnsetType = UNSET
    log: LogChange | UnsetType = UNSET
    last_log_index: Index | UnsetType = UNSET
    last_log_term: Term | UnsetType = UNSET
    base: LogBase | UnsetType = UNSET
    """At a start, it may also stand for entries that are not shown, and not committed."""
    members: Members | None = None
    """The members in force, if the server reports them."""


NOTHING_OBSERVED = ObservedFields()


@dataclass(frozen=True, slots=True)
class MessageSent:
    """A server sends a message."""

    place: Place
    message: ObservedMessage
    digest: str = ""
    """See `MessageArrival.digest`."""


@dataclass(frozen=True, slots=True)
class EntryApplied:
    """A server hands an entry to its state machine."""

    place: Place
    index: Index
    entry: Entry | UnsetType = UNSET


@dataclass(frozen=True, slots=True)
class SnapshotLoaded:
    """A server replaces its state machine by a snapshot that ends with this entry."""

    place: Place
    index: Index
    term: Term | UnsetType = UNSET


@dataclass(frozen=True, slots=True)
class ClientRedirected:
    """A server names a leader to a client."""

    place: Place
    leader: NodeId


@dataclass(frozen=True, slots=True)
class ReadEnded:
    """A server answers a read, or gives it up."""

    place: Place
    answer: ReadReady | ReadLost


@dataclass(frozen=True, slots=True)
class TraceStep:
    """A step of a server, as far as it was observed."""

    place: Place
    server: NodeId
    cause: Cause
    observed: ObservedFields = NOTHING_OBSERVED
    """The state after the step."""
    sent: tuple[MessageSent, ...] = ()
    applied: tuple[EntryApplied, ...] = ()
    redirected: tuple[ClientRedirected, ...] = ()
    answered: tuple[ReadEnded, ...] = ()
    stored: ObservedFields = NOTHING_OBSERVED
    """The fields that its disk has stored now; if a `WriteCompleted` is the cause. In a `Restart`:
    the term, vote and last index that the crash has left, if it may have torn a write."""
    intermediate: tuple[ObservedFields, ...] = ()
    """States within the step, when only some of its changes were made."""
    last_line: Place | None = None
    """The place of its last line; None if it has only one."""
    restored: tuple[SnapshotLoaded, ...] = ()

    @property
    def to_state_machine(self) -> Sequence[EntryApplied | SnapshotLoaded]:
        """The entries that it applies and the snapshots that it loads, in their order."""
        if not self.restored:
            return self.applied
        both: list[EntryApplied | SnapshotLoaded] = [*self.applied, *self.restored]
        return sorted(both, key=lambda each: each.place)

    @property
    def messages(self) -> list[ObservedMessage]:
        """The messages that it sends, and the one that arrives."""
        messages = [sent.message for sent in self.sent]
        if isinstance(self.cause, MessageArrival):
            messages.append(self.cause.message)
        return messages

    @property
    def addresses(self) -> frozenset[NodeId]:
        """The sources and destinations of all its messages."""
        return frozenset(server for each in self.messages for server in endpoints_of(each))

    @property
    def snapshot(self) -> InstallSnapshot | None:
        """The snapshot that arrives, if one does."""
        message = self.cause.message if isinstance(self.cause, MessageArrival) else None
        return message if isinstance(message, InstallSnapshot) else None

    @property
    def end(self) -> Place:
        """The place of its last line."""
        return self.place if self.last_line is None else self.last_line


@dataclass(frozen=True, slots=True)
class PackedSteps(ABC):
    """Consecutive steps of a server, in a compact form."""

    previous: TraceStep
    """An earlier step of the server, which shows the same fields as these."""
    count: int

    @abstractmethod
    def unpacked(self) -> Iterator[TraceStep]:
        """The steps."""


def unpacked(items: Iterable[TraceStep | PackedSteps]) -> Iterator[TraceStep]:
    """All steps among ``items``."""
    for item in items:
        if isinstance(item, PackedSteps):
            yield from item.unpacked()
        else:
            yield item


class TraceSteps:
    """The steps of all servers, which may be more than fit into memory."""

    def __init__(self) -> None:
        self.by_server: dict[NodeId, SpillingList[TraceStep | PackedSteps]]
        self.by_server = defaultdict(SpillingList)
        self.starts: list[TraceStep] = []
        """The steps in which a server starts."""
        self.times_shown = dict.fromkeys(
            ("current_term", "voted_for", "role", "commit_index", "log"), 0
        )
        """By field of a server's state: the number of steps in which it was observed."""
        self.shows_bases = False
        """Whether a state shows a snapshot, other than at a start."""
        self.has_reads = False
        self.has_packed = False
        self.has_elided = False
        """Whether a request is shown without its entries."""
        self.has_restores = False

    def append(self, step: TraceStep) -> None:
        """Add the next step of a server."""
        self.by_server[step.server].append(step)
        if isinstance(step.cause, Start):
            self.starts.append(step)
        elif isinstance(step.observed.base, LogBase) and step.observed.base.index:
            self.shows_bases = True
        if step.answered or isinstance(step.cause, ReadRequest):
            self.has_reads = True
        self.has_elided |= any(isinstance(each, ElidedEntries) for each in step.messages)
        self.has_restores |= bool(step.restored)
        self._count_shown(step.observed, 1)

    def append_packed(self, steps: PackedSteps) -> None:
        """Add the next steps of a server."""
        self.by_server[steps.previous.server].append(steps, steps.count)
        self.has_packed = True
        self._count_shown(steps.previous.observed, steps.count)

    def _count_shown(self, observed: ObservedFields, times: int) -> None:
        for name in self.times_shown:
            self.times_shown[name] += times * (getattr(observed, name) is not UNSET)

    def __iter__(self) -> Iterator[TraceStep]:
        """In the order of their lines."""
        return merge(*map(unpacked, self.by_server.values()), key=lambda step: step.place)

    def __len__(self) -> int:
        return sum(map(len, self.by_server.values()))


@dataclass(frozen=True, slots=True)
class Trace:
    """A trace that has been read."""

    servers: frozenset[NodeId]
    """The servers that have a vote, as long as a log names no others."""
    steps: TraceSteps
    lines: int
    names: Mapping[NodeId, str]
    """The names, in the trace, of all servers of the first line and all addresses of messages."""
    learners: frozenset[NodeId] = frozenset()
    """The servers without a vote that have steps in the trace."""
    claims: Mapping[NodeId, Claims] = field(default_factory=dict)
    """By server, the claims of the trace; `ALL_CLAIMS` for servers that it does not name."""
    torn: tuple[Place, ...] = ()
    """Last lines of files that were cut off in the middle, and left out."""
    features: frozenset[str] = frozenset()
    """The features that the servers declare, whose rules bind them."""
    is_chronological: bool = False
    """Whether all lines before a read in its file show what happened before the read began."""
    joining: frozenset[NodeId] = frozenset()
    """The servers that have steps in the trace, and are no members at first."""
    notes: tuple[str, ...] = ()
    """Remarks on how it was read, as sentences."""
    reading: Reading = field(default_factory=Reading)
    has_unique_ids: bool = False
    """Whether the servers require that a removed one is never added again."""
    copies: Mapping[Place, ReadRequestId] = field(default_factory=dict)
    """The arrivals of replies that answer an earlier request for a read index than they seem to."""

    @property
    def listed(self) -> frozenset[NodeId]:
        """All servers that may have steps."""
        return self.servers | self.learners | self.joining

    @property
    def steps_by_server(self) -> dict[NodeId, int]:
        """The number of steps of each server that may have some."""
        return {each: len(self.steps.by_server.get(each, ())) for each in sorted(self.listed)}

    @property
    def changes_members(self) -> bool:
        """Whether the members can change."""
        return bool(self.features & MEMBERSHIP)

    @property
    def lacking_for_members(self) -> list[str]:
        """The claims that it lacks for the members in force to be known. Those of all servers
        count, since the entries of one are inferred from another."""
        claims = map(self.claims_of, self.steps.by_server if self.changes_members else ())
        return sorted({name for each in claims for name in each.lacking_for_members(self.features)})

    def claims_of(self, server: NodeId) -> Claims:
        """The claims of the trace about a server that has steps in it."""
        return self.claims.get(server, ALL_CLAIMS)

    @property
    def unjudged(self) -> dict[str, tuple[str, ...]]:
        """The rules of features, and of snapshots and reads if it has any, that cannot be checked
        of some server, each with the claims that it lacks."""
        of_servers = (self.claims_of(each).unjudged(self.features) for each in self.steps.by_server)
        lacking = {rule: claims for each in of_servers for rule, claims in each.items()}
        if not self.steps.shows_bases:
            lacking.pop(snapshot_applied.id, None)
        if self.steps.has_reads and not read_leader.applies_with(self.features):
            rules = rules_of(frozenset({"read_index"}))
            lacking |= {rule.id: ("read_index",) for rule in rules if rule.group == "read"}
        return lacking

    def without_claims(self) -> Trace:
        """The trace if any of its lines may be missing."""
        return replace(self, claims=dict.fromkeys(self.names, NO_CLAIMS))

    @property
    def unlisted(self) -> frozenset[NodeId]:
        """The addresses of messages that are not `listed`."""
        return frozenset(self.names) - self.listed


PlacedLines: TypeAlias = Iterable[tuple[Place, bytes]]
"""The lines of one file, or of several files one after the other."""
