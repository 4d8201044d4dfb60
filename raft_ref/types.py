"""The data types of Raft: terms, members, entries, the log, the roles, and a server's state.

All values are immutable, and compare and hash by content. The names are those of Figure 2 in
Python's spelling (``currentTerm`` is ``current_term``).

The role is a sum type: only a `Candidate` has votes, and only a `Leader` has ``next_index`` and
``match_index``. So an illegal state, such as a follower that counts votes, cannot be constructed.

The invariants that types cannot express stand at their fields. They hold between the steps of a
server whose cluster obeys Raft. A field marked `EXTENSION` keeps its default in Figure 2.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import total_ordering
from typing import Annotated, Final, Literal, Self, assert_never

from raft_ref.basic_types import Command, Index, IndexMap, NodeId, Term
from raft_ref.extension_types import (
    AskedRead,
    ForwardedRead,
    Forwarding,
    PreCandidate,
    ReadId,
    ReadRequestId,
    Reads,
    Round,
    WaitingRead,
)
from raft_ref.schema import EXTENSION, JsonName

__all__ = [
    "NOOP",
    "AskedRead",
    "Candidate",
    "Command",
    "Entry",
    "Follower",
    "ForwardedRead",
    "Forwarding",
    "Index",
    "IndexMap",
    "Leader",
    "Log",
    "Members",
    "NodeId",
    "NodeState",
    "Payload",
    "PersistentState",
    "PreCandidate",
    "ReadId",
    "ReadRequestId",
    "Reads",
    "Role",
    "RoleName",
    "Round",
    "Term",
    "WaitingRead",
    "role_name",
]

# --- the log -----------------------------------------------------------------------------------

Payload = Command | None
"""The content of an entry: a command, or `NOOP`."""

NOOP: Final = None
"""The payload of an entry without a command; see `extensions.noop`."""


@total_ordering
@dataclass(frozen=True, slots=True)
class Entry:
    """One log entry: a command, and the term in which a leader received it (§5.3)."""

    term: Term
    payload: Annotated[Payload, JsonName("command")]
    members: Members | None = field(default=None, metadata=EXTENSION)
    """In a *configuration entry*, the new members (§6). The core gives it no command."""

    @property
    def size(self) -> int:
        """The number of characters of its command."""
        return len(self.payload or "")

    def __lt__(self, other: Entry) -> bool:
        """An arbitrary order, so that reports are deterministic: a no-op before any command."""
        return self._rank() < other._rank()

    def _rank(self) -> tuple[object, ...]:
        groups = (*self.members.halves, self.members.learners) if self.members else ()
        return self.term, self.payload is not NOOP, self.payload, [sorted(each) for each in groups]


@total_ordering
@dataclass(frozen=True, slots=True)
class Log:
    """The entries that a server holds, after the prefix that a snapshot has replaced (§7).

    The last entry of that prefix is the log's *base*, ``(snapshot_index, snapshot_term)``. Without
    a snapshot the base is ``(0, 0)``, and the log starts at index 1.
    """

    entries: tuple[Entry, ...] = ()
    """Invariant: their terms are at least 1 and at least ``snapshot_term``, and never decrease."""
    snapshot_index: Index = 0
    snapshot_term: Term = 0
    """Invariant: it is 0 exactly if ``snapshot_index`` is."""
    snapshot_members: Members | None = field(default=None, metadata=EXTENSION)
    """The members as of the base, so at first the initial ones; None if all servers vote."""

    def __hash__(self) -> int:
        """Of a tuple that may be long, only the length and the end are hashed."""
        last = self.last_index
        return hash((last, self.snapshot_index, self.snapshot_term, self.between(last - 8, last)))

    def __lt__(self, other: Log) -> bool:
        """An arbitrary order, so that reports are deterministic."""
        return (self.entries, self.base) < (other.entries, other.base)

    @property
    def base(self) -> tuple[Index, Term]:
        """Index and term of the last entry that a snapshot has replaced."""
        return self.snapshot_index, self.snapshot_term

    @property
    def last_index(self) -> Index:
        """Index of the last entry; the snapshot's index if there are no entries."""
        return self.snapshot_index + len(self.entries)

    @property
    def last_term(self) -> Term:
        """Term of the last entry; the snapshot's term if there are no entries."""
        return self.entries[-1].term if self.entries else self.snapshot_term

    def term_at(self, index: Index) -> Term | None:
        """Term of the entry at ``index``, or None if the log does not hold it.

        The base counts as an entry, so ``term_at(0)`` of a log without a snapshot is 0.
        """
        if index == self.snapshot_index:
            return self.snapshot_term
        entry = self.entry_at(index)
        return None if entry is None else entry.term

    def entry_at(self, index: Index) -> Entry | None:
        """The entry at ``index``, or None if the log does not hold it."""
        if self.snapshot_index < index <= self.snapshot_index + len(self.entries):
            return self.entries[index - self.snapshot_index - 1]
        return None

    def between(self, after: Index, until: Index) -> tuple[Entry, ...]:
        """The entries that the log holds with ``after < index <= until``."""
        start = max(after - self.snapshot_index, 0)
        return self.entries[start : max(until - self.snapshot_index, 0)]

    def first_index_of(self, term: Term) -> Index:
        """Index of the first entry of ``term`` or a later term; the index after the last entry if
        there is none. Terms never decrease along a log."""
        return self.snapshot_index + 1 + bisect_left(self.entries, term, key=_term_of)

    def last_index_of(self, term: Term) -> Index:
        """Index of the last entry of ``term`` or an earlier term; the base's if there is none."""
        return self.snapshot_index + bisect_right(self.entries, term, key=_term_of)

    def configuration_index(self, until: Index) -> Index:
        """Index of the last configuration entry up to ``until``; the base's if there is none."""
        for held in range(min(until - self.snapshot_index, len(self.entries)), 0, -1):
            if self.entries[held - 1].members:
                return self.snapshot_index + held
        return self.snapshot_index

    def members_at(self, index: Index) -> Members | None:
        """The members of the last configuration entry up to ``index``, or else of the base."""
        entry = self.entry_at(self.configuration_index(index))
        return self.snapshot_members if entry is None else entry.members

    def append(self, *entries: Entry) -> Log:
        """This log with ``entries`` appended."""
        return replace(self, entries=self.entries + entries)

    def truncate_from(self, index: Index) -> Log:
        """This log without the entry at ``index`` and all entries that follow it."""
        return replace(self, entries=self.between(self.snapshot_index, index - 1))

    def compacted(self, index: Index) -> Log:
        """This log with the entry at ``index`` as its base (§7).

        Raises:
            ValueError: if the log does not hold that entry.
        """
        term = self.term_at(index)
        if term is None:
            raise ValueError(f"the log has no entry {index}")
        return Log(self.between(index, self.last_index), index, term, self.members_at(index))


def _term_of(entry: Entry) -> Term:
    return entry.term


# --- Figure 2, State ---------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class PersistentState:
    """Figure 2, "Persistent state on all servers": updated on stable storage before any output of a
    step is carried out."""

    current_term: Term = 0
    """Invariant: it never decreases, and is at least the term of every entry in the log."""
    voted_for: NodeId | None = None
    """Invariant: once set, it stays until the term increases. A candidate or leader has voted for
    itself."""
    log: Log = Log()
    """Invariant: a leader only appends to it, and no server deletes an entry that it knows to be
    committed. A snapshot may replace such entries."""


@dataclass(frozen=True, slots=True)
class Follower:
    """A passive server: it only responds to leaders and candidates (§5.2)."""

    leader: NodeId | None = None
    """The leader of the current term, once known; clients are redirected to it (§8).

    Invariant: it is another server."""
    in_contact: bool = field(default=False, metadata=EXTENSION)
    """Whether it has heard from that leader recently; see `extensions.contact`."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """A server that requests votes in its current term (§5.2)."""

    votes_granted: frozenset[NodeId]
    """The servers that granted their vote. A set, since each vote counts once.

    Invariant: they include the candidate, and are no quorum; with one, it would be leader."""


@dataclass(frozen=True, slots=True)
class Leader:
    """A server that handles client requests and replicates its log (§5.3). Its indexes are
    reinitialized after election (Figure 2)."""

    next_index: IndexMap
    """For each peer, index of the next entry to send it.

    Invariant: ``match_index[peer] < next_index[peer] <= log.last_index + 1``."""
    match_index: IndexMap
    """For each peer, index of the highest entry known to be replicated on it.

    Invariant: it never decreases, however late a reply arrives. Both maps have all other servers of
    the `Config`, members or not."""
    active: frozenset[NodeId] = field(default=frozenset(), metadata=EXTENSION)
    """The peers that have answered since the last quorum check; see `extensions.contact`."""
    transferee: NodeId | None = field(default=None, metadata=EXTENSION)
    """The server to which it is handing over; see `extensions.transfer`. Never itself."""
    reads: Reads = field(default=Reads(), metadata=EXTENSION)
    """Its waiting reads, and its rounds of heartbeats; see `extensions.reads`."""


Role = Follower | Candidate | Leader | PreCandidate

RoleName = Literal["follower", "candidate", "leader", "pre_candidate"]


def role_name(role: Role) -> RoleName:
    """The name of a role."""
    match role:
        case Follower():
            return "follower"
        case Candidate():
            return "candidate"
        case Leader():
            return "leader"
        case PreCandidate():
            return "pre_candidate"
        case _:
            assert_never(role)


@dataclass(frozen=True, slots=True)
class NodeState:
    """The state of one server, persistent and volatile (Figure 2)."""

    persistent: PersistentState = PersistentState()
    role: Role = Follower()
    commit_index: Index = 0
    """Highest index known to be committed.

    Invariant: ``log.snapshot_index <= commit_index <= log.last_index``. Only a restart lowers it.
    """
    last_applied: Index = 0
    """Highest index applied to the state machine.

    Invariant: it equals ``commit_index``, since a step applies all that it commits."""
    forwarding: Forwarding | None = field(default=None, kw_only=True, metadata=EXTENSION)
    """The reads for which it has asked a leader; see `extensions.follower_reads`. None until it
    asks for the first time."""

    @property
    def current_term(self) -> Term:
        """Latest term this server has seen."""
        return self.persistent.current_term

    @property
    def voted_for(self) -> NodeId | None:
        """The candidate that received this server's vote in the current term, if any."""
        return self.persistent.voted_for

    @property
    def log(self) -> Log:
        """The log entries."""
        return self.persistent.log

    def with_log(self, log: Log) -> Self:
        """This state with another log."""
        return replace(self, persistent=replace(self.persistent, log=log))


# --- majorities --------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Members:
    """A configuration: the servers of a cluster, and which of them have a vote (§6).

    Only this class decides what a quorum is; nothing else computes a majority.
    """

    voters: frozenset[NodeId]
    """The servers whose votes and acknowledgements count."""
    outgoing: frozenset[NodeId] = frozenset()
    """In a joint configuration, the voters of the old configuration; otherwise empty (§6)."""
    learners: frozenset[NodeId] = frozenset()
    """Servers that receive the log but count towards no quorum (dissertation §4.2.1). One that is
    also among ``outgoing`` keeps its vote until the joint configuration is left."""

    @classmethod
    def all_voting(cls, servers: Iterable[NodeId]) -> Members:
        """Members that all have a vote."""
        return cls(frozenset(servers))

    @property
    def servers(self) -> frozenset[NodeId]:
        """All members, with or without a vote."""
        return self.voters | self.outgoing | self.learners

    @property
    def halves(self) -> tuple[frozenset[NodeId], frozenset[NodeId]]:
        """The new and the old voters: all that a quorum depends on."""
        return self.voters, self.outgoing

    def is_quorum(self, servers: frozenset[NodeId]) -> bool:
        """Whether ``servers`` include more than half of the voters; in a joint configuration, more
        than half of the old voters and more than half of the new ones (§5.2, §6)."""
        return _is_majority(servers, self.voters) and (
            not self.outgoing or _is_majority(servers, self.outgoing)
        )

    def reached_by_quorum(self, numbers: Mapping[NodeId, int]) -> int:
        """The highest number that all servers of some quorum have reached; 0 if there is none."""
        for number in sorted(numbers.values(), reverse=True):
            if self.is_quorum(frozenset(each for each in numbers if numbers[each] >= number)):
                return number
        return 0

    def is_voter(self, server: NodeId) -> bool:
        """Whether the votes and acknowledgements of ``server`` count."""
        return server in self.voters or server in self.outgoing

    def peers(self, server: NodeId) -> tuple[NodeId, ...]:
        """All members but ``server``, in ascending order."""
        return tuple(sorted(self.servers - {server}))


def _is_majority(some: frozenset[NodeId], servers: frozenset[NodeId]) -> bool:
    return 2 * len(some & servers) > len(servers)
