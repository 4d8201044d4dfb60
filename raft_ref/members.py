"""The members of a cluster: the servers whose votes and acknowledgements count (§5.2, §6).

Only `Members` decides what a quorum is; nothing else computes a majority. The members depend on the
configuration and on the log (§6). As long as membership does not change, they are the servers of
`Config`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cache

from raft_ref.types import Config, NodeId, NodeState


@dataclass(frozen=True, slots=True)
class Members:
    """The servers of a cluster, and which of them have a vote."""

    voters: frozenset[NodeId]
    """The servers whose votes and acknowledgements count."""
    outgoing: frozenset[NodeId] = frozenset()
    """In a joint configuration, the voters of the old configuration; otherwise empty (§6)."""
    learners: frozenset[NodeId] = frozenset()
    """Servers that receive the log but count towards no quorum (dissertation §4.2.1)."""

    @classmethod
    def all_voting(cls, servers: Iterable[NodeId]) -> Members:
        """Members that all have a vote."""
        return _all_voting(frozenset(servers))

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
        return tuple(sorted((self.voters | self.outgoing | self.learners) - {server}))


def members(config: Config, _state: NodeState) -> Members:
    """The members of the cluster, according to a server in this state."""
    return initial_members(config)


def initial_members(config: Config) -> Members:
    """The members with which a cluster starts: all its servers, each with a vote."""
    return _all_voting(config.servers)


@cache
def _all_voting(servers: frozenset[NodeId]) -> Members:
    return Members(servers)


def _is_majority(some: frozenset[NodeId], servers: frozenset[NodeId]) -> bool:
    return 2 * len(some & servers) > len(servers)
