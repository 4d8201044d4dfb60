"""The parts of a server's state that only extensions have. `raft_ref.types` exports them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TypeAlias

from raft_ref.basic_types import IndexMap, NodeId
from raft_ref.schema import EXTENSION

ReadId: TypeAlias = int
"""Identifies a read among those that are pending at one server."""

Round: TypeAlias = int
"""Numbers the rounds of heartbeats of one term, from 1; 0 means none (dissertation §6.4)."""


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
