"""The names and numbers of Figure 2, from which `raft_ref.types` builds a server's state."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import pairwise
from typing import Annotated

from raft_ref.schema import Kind

NodeId = Annotated[int, Kind.SERVER]
"""Identifies one server of the cluster."""

Term = Annotated[int, Kind.TERM]
"""A logical clock (§5.1). 0 before the first election."""

Index = Annotated[int, Kind.INDEX]
"""A position in the log. The first entry has index 1, as in the paper; 0 means "before the log"."""

Command = Annotated[str, Kind.COMMAND]
"""A command that a client wants applied to the state machine. Raft never interprets it."""


@dataclass(frozen=True, slots=True)
class IndexMap(Mapping[NodeId, Index]):
    """An index for each of some servers, as in Figure 2's ``nextIndex[]`` and ``matchIndex[]``.

    Raises:
        ValueError: if the servers are negative, not distinct, or not in ascending order.
    """

    pairs: tuple[tuple[NodeId, Index], ...] = ()

    def __post_init__(self) -> None:
        servers = [server for server, _ in self.pairs]
        if any(low >= high for low, high in pairwise([-1, *servers])):
            raise ValueError(f"servers must ascend from 0, each once, not {servers}")

    @classmethod
    def uniform(cls, servers: tuple[NodeId, ...], index: Index) -> IndexMap:
        """The same ``index`` for each of ``servers``."""
        return cls(tuple((server, index) for server in sorted(servers)))

    def with_index(self, server: NodeId, index: Index) -> IndexMap:
        """This map with ``index`` for ``server``, which must be in it."""
        return IndexMap(
            tuple((other, index if other == server else old) for other, old in self.pairs)
        )

    def raised(self, server: NodeId, index: Index) -> IndexMap:
        """This map with at least ``index`` for ``server``, which has 0 if it is not in it."""
        known = dict(self.pairs)
        known[server] = max(known.get(server, 0), index)
        return IndexMap(tuple(sorted(known.items())))

    def __getitem__(self, server: NodeId) -> Index:
        for other, index in self.pairs:
            if other == server:
                return index
        raise KeyError(server)

    def __iter__(self) -> Iterator[NodeId]:
        return (server for server, _ in self.pairs)

    def __len__(self) -> int:
        return len(self.pairs)
