"""The quorums of a subclass of `Config` that overrides ``is_majority``, as d06e224 allowed."""

from __future__ import annotations

from dataclasses import dataclass

from raft_ref.config import Config
from raft_ref.types import Members, NodeId


@dataclass(frozen=True, slots=True, kw_only=True)
class MembersOfConfig(Members):
    """The servers of a `Config`, which decides what a quorum is."""

    config: Config

    def is_quorum(self, servers: frozenset[NodeId]) -> bool:
        """Whether the `Config` takes ``servers`` for a majority."""
        return bool(self.config.is_majority(servers))
