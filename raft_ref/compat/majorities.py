"""In d06e224 the core asked `Config.is_majority`, so a subclass could define other quorums."""

from __future__ import annotations

from dataclasses import dataclass

from raft_ref import members
from raft_ref.config import Config
from raft_ref.types import Members, NodeId

_present = members.initial_members


@dataclass(frozen=True, slots=True, kw_only=True)
class _MembersOfConfig(Members):
    """The servers of a `Config`, which decides what a quorum is."""

    config: Config

    def is_quorum(self, servers: frozenset[NodeId]) -> bool:
        """The answer of the `Config`."""
        return bool(self.config.is_majority(servers))  # type: ignore[attr-defined]


def _initial_members(config: Config) -> Members:
    if type(config).is_majority is Config.is_majority:  # type: ignore[attr-defined]
        return _present(config)
    return _MembersOfConfig(config.servers, config=config)


def ask_configs() -> None:
    """From now on, the core asks each `Config` that overrides ``is_majority``."""
    members.initial_members = _initial_members
