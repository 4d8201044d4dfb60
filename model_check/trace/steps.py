"""The steps of a *trace*, a real Raft's log of what its servers did, in one form for all formats.

The readers in `native` and `etcd` turn lines into `TraceStep` values, and `judge` checks those
against the rules. A log seldom shows everything, so any field may be unobserved, and a message may
be known only in part, such as an AppendEntries with just the number of its entries.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import assert_never

from msgspec import UNSET, UnsetType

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
    RequestVote,
    RequestVoteReply,
    RoleName,
    Term,
    TimeoutNow,
)
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.types import Members


class TraceError(ValueError):
    """A trace cannot be read. The message says where, what was found, and what was expected."""

    def __init__(self, problem: str, place: Place | None = None) -> None:
        super().__init__(problem if place is None else f"{place}: {problem}")
        self.problem = problem
        self.place = place


class MissingHeader(TraceError):
    """A log has a step before the line that names the servers."""


class EmptyTrace(TraceError):
    """The input has no line of a trace."""


@dataclass(slots=True, order=True, unsafe_hash=True)
class Place:
    """The place of a line in a trace. It is never changed, but is not frozen: constructing a frozen
    dataclass takes longer than parsing the line."""

    rank: int = field(default=0, kw_only=True)
    """Orders records where line numbers cannot. It increases with each file of a rotated log, and
    with each further record on the same line."""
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


type ObservedMessage = Message | ElidedEntries | OpaqueMessage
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
    """An event that the rules do not cover."""

    feature: str


type Cause = Start | Shutdown | EnvironmentEvent | MessageArrival | UnmodelledEvent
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
    """For a `WriteCompleted`: the fields that the disk has now stored. For a `Restart` that may
    have torn a write: the term, vote and last index that the crash has left."""
    intermediate: tuple[ObservedFields, ...] = ()
    """States within the step, when only some of its changes were made."""
    last_line: Place | None = None
    """The place of the step's last line; None if the step has only one line."""
    restored: tuple[SnapshotLoaded, ...] = ()
    written_until: Place | None = None
    """With a torn write: the steps after this line may have replaced entries only in memory."""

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


type PlacedLines = Iterable[tuple[Place, bytes]]
"""The lines of one file, or of several files one after the other."""
