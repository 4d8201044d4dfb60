"""The parts of a server's state that only extensions have. `raft_ref.types` exports them."""

from dataclasses import dataclass, field

from raft_ref.basic_types import Index, IndexMap, NodeId
from raft_ref.schema import EXTENSION

ReadId = int
"""Identifies a read among those that are pending at one server."""

Round = int
"""Numbers the rounds of heartbeats of one term, from 1; 0 means none (dissertation §6.4)."""

ReadRequestId = int
"""Numbers the requests of one server for a read index, from 1. They rise, even across restarts."""


@dataclass(frozen=True, slots=True)
class PreCandidate:
    """A server that asks whether it could win the next term; see `extensions.prevote`."""

    votes_granted: frozenset[NodeId]
    """The servers that granted it a pre-vote since its last election timeout.

    Invariant: they include itself, and are no quorum; with one, it would be a candidate."""


@dataclass(frozen=True, slots=True)
class WaitingRead:
    """A read that a leader has not answered yet."""

    id: ReadId
    round: Round
    """The round that a quorum must have answered first."""


@dataclass(frozen=True, slots=True)
class AskedRead:
    """A follower's request for a read index, to which the leader has not replied yet."""

    follower: NodeId
    request: ReadRequestId
    round: Round
    """The round that a quorum must have answered first."""


@dataclass(frozen=True, slots=True)
class ForwardedRead:
    """A read that a follower has not answered yet."""

    id: ReadId
    request: ReadRequestId
    """The first request that was sent after the read began."""
    index: Index | None = None
    """The index that the leader has given it; None until then."""


@dataclass(frozen=True, slots=True)
class Forwarding:
    """A server's state for `extensions.follower_reads`."""

    last_request: ReadRequestId = 0
    """The number of the last request that it has sent.

    Invariant: it never decreases. `step` keeps it in a restart. A driver need not store it: it may
    start a server with any number above those of its earlier runs, such as its count of starts
    times 2**32."""
    waiting: tuple[ForwardedRead, ...] = ()

    def __hash__(self) -> int:
        """As for `Log`, in constant time."""
        return hash((self.last_request, len(self.waiting), self.waiting[-8:]))


@dataclass(frozen=True, slots=True)
class Reads:
    """A leader's state for `extensions.reads` and `extensions.leases`."""

    waiting: tuple[WaitingRead, ...] = ()
    round: Round = 0
    """The last round that it has begun.

    Invariant: no other round here is later, not even that of a waiting read."""
    confirmed: Round = 0
    """The last round that a quorum has answered. It never decreases."""
    answered: IndexMap = IndexMap()
    """For some peers, the last round that they have answered.

    Invariant: each is later than ``confirmed``. Earlier answers no longer matter."""
    expired: Round = 0
    """The last round whose lease has expired."""
    has_transferred: bool = False
    """Whether it has given up leases, because it began a transfer."""
    revoked: Round = field(default=0, metadata=EXTENSION)
    """The last round that was confirmed before the voters changed; it gives no lease.

    Invariant: ``revoked <= confirmed``."""
    asked: tuple[AskedRead, ...] = field(default=(), metadata=EXTENSION)
    """The requests of followers that wait; see `extensions.follower_reads`."""
    served: IndexMap = field(default=IndexMap(), metadata=EXTENSION)
    """For some followers, the last request to which it has replied."""

    def __hash__(self) -> int:
        """As for `Log`, in constant time."""
        rounds = self.round, self.confirmed, self.expired, self.answered.pairs, self.served.pairs
        return hash((rounds, self.waiting[-8:], self.asked[-8:]))
